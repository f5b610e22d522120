/* The health check of `lockstep name register` (name.h). Of an HTTP response it reads only the status. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/error.h"
#include "base/time.h"
#include "tools/name/name.h"
#include "host/real/clock.h"

enum { PATH_SIZE_MAX = 2048, INTERIM_SIZE_MAX = 16384, STATUS_AT = sizeof "HTTP/1.1", STATUS_END = STATUS_AT + 3 };

bool name_check_read(const char *url, struct name_check *out)
{
    static const char *const schemes[] = {"tcp://", "http://", "https://"}, *const ports[] = {"", ":80", ":443"};
    char host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    *out = (struct name_check){.reach.tls = true};
    while (strncmp(url, schemes[out->kind], strlen(schemes[out->kind])) != 0)
        if (out->kind++ == CHECK_HTTPS)
            return false;
    const char *authority = url + strlen(schemes[out->kind]);
    size_t size = strcspn(authority, "/");
    for (const char *at = url; *at != '\0'; at++)
        if (*at <= ' ' || *at > '~')
            return false;
    out->path = authority[size] != '\0' ? authority + size : "/";
    if (size == 0 || size >= sizeof out->authority || strlen(out->path) > PATH_SIZE_MAX ||
        strcspn(authority, "@?#") < size)
        return false;
    memcpy(out->authority, authority, size);
    bool has_port = authority[size - 1] != ']' && strchr(out->authority, ':') != NULL;
    snprintf(out->address, sizeof out->address, "%s%s", out->authority, has_port ? "" : ports[out->kind]);
    return socket_address_fault(out->address, host, port) == NULL;
}

struct probe {
    int fd;
    struct tls_stream *tls;
    int64_t until_ns;
};

static int left_ms(const struct probe *probe)
{
    int64_t left_ns = probe->until_ns - clock_monotone_ns();
    return left_ns > 0 ? (int)(left_ns / NS_PER_MS) + 1 : 0;
}

/* False, and errno says why. */
static bool await(const struct probe *probe, short events)
{
    int left = left_ms(probe);
    if (left > 0 && poll(&(struct pollfd){.fd = probe->fd, .events = events}, 1, left) > 0)
        return true;
    errno = ETIMEDOUT;
    return false;
}

static bool send_request(const struct probe *probe, const struct name_check *check)
{
    char request[PATH_SIZE_MAX + 2 * NAME_TEXT_SIZE];
    size_t size = (size_t)snprintf(request, sizeof request,
                                   "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: lockstep\r\nConnection: close\r\n\r\n",
                                   check->path, check->authority);
    for (size_t at = 0; at < size;) {
        ssize_t sent = wire_send(probe->fd, probe->tls, request + at, size - at);
        if (sent < 0 && (errno != EAGAIN || !await(probe, POLLOUT)))
            return false;
        at += sent > 0 ? (size_t)sent : 0;
    }
    return true;
}

static bool is_status(const char *line)
{
    return memcmp(line, "HTTP/1.", strlen("HTTP/1.")) == 0 && strspn(line + STATUS_AT, "0123456789") >= 3;
}

/* The size of the interim responses (RFC 9110, 15.2) with which the text begins. What follows 101 is not HTTP. */
static size_t interim_size(const char *text)
{
    const char *at = text;
    while (strnlen(at, STATUS_END) == STATUS_END && is_status(at) && at[STATUS_AT] == '1' &&
           memcmp(at + STATUS_AT, "101", 3) != 0) {
        const char *end = strchr(at, '\n');
        while (end != NULL && end[1 + (end[1] == '\r')] != '\n')
            end = strchr(end + 1, '\n');
        if (end == NULL)
            return strlen(text); /* the rest of it is still to come */
        at = strchr(end + 1, '\n') + 1;
    }
    return (size_t)(at - text);
}

static bool status_is_good(const struct probe *probe, const struct name_check *check, char *why, size_t why_size)
{
    char head[INTERIM_SIZE_MAX + STATUS_END + TLS_RECORD_SIZE + 1];
    size_t size = 0, at = 0;
    for (bool going = send_request(probe, check); size < at + STATUS_END;) {
        ssize_t got = going ? wire_receive(probe->fd, probe->tls, head + size, sizeof head - 1 - size) : -1;
        if (got == 0 || (got < 0 && (!going || errno != EAGAIN || !await(probe, POLLIN)))) {
            snprintf(why, why_size, "%s", got == 0 ? "it has closed the connection" : wire_error(probe->tls, errno));
            return false;
        }
        size += got > 0 ? (size_t)got : 0;
        head[size] = '\0';
        if ((at = interim_size(head)) > INTERIM_SIZE_MAX) {
            snprintf(why, why_size, "its responses of 1xx are over the limit of %d bytes", INTERIM_SIZE_MAX);
            return false;
        }
    }
    if (!is_status(head + at)) {
        snprintf(why, why_size, "its answer is not HTTP");
        return false;
    }
    snprintf(why, why_size, "it answers with the status %.3s", head + at + STATUS_AT);
    return head[at + STATUS_AT] == '2';
}

bool name_check_passes(struct name_check *check, int timeout_ms, char *why, size_t why_size)
{
    struct socket_address address;
    if (socket_address_resolve(check->address, &address, why, why_size) != OK)
        return false;
    struct probe probe = {.fd = socket_dial(&address), .until_ns = clock_monotone_ns() + timeout_ms * NS_PER_MS};
    bool passes = probe.fd >= 0 && await(&probe, POLLOUT) && (errno = socket_error(probe.fd)) == 0;
    if (!passes)
        snprintf(why, why_size, "%s", strerror(errno));
    if (passes && check->kind == CHECK_HTTPS)
        passes = reach_secure(&check->reach, probe.fd, check->address, left_ms(&probe), &probe.tls, why, why_size) ==
                 OK;
    if (passes && check->kind != CHECK_TCP)
        passes = status_is_good(&probe, check, why, why_size);
    tls_stream_close(probe.tls);
    if (probe.fd >= 0)
        close(probe.fd);
    return passes;
}
