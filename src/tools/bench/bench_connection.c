/* Connections of lockstep bench, and a scanner of replies that looks at as few bytes as it can: the generator shares
 * the machine with what it measures. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "admin/cluster.h"
#include "base/error.h"
#include "base/time.h"
#include "tools/bench/bench_internal.h"
#include "host/real/socket.h"

enum { LOGIN_MS = 10000, LOGIN_FAILOVER_MS = 1000 };

uint64_t bench_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * (uint64_t)NS_PER_S + (uint64_t)now.tv_nsec;
}

static int dial(const char *text, char why[BENCH_ERROR_SIZE])
{
    struct socket_address address;
    if (socket_address_resolve(text, &address, why, BENCH_ERROR_SIZE) != OK)
        return -1;
    int fd = socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        snprintf(why, BENCH_ERROR_SIZE, "connecting failed: %s", strerror(errno));
        return -1;
    }
    int yes = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    /* An immediate refusal is told by the poll as well. */
    (void)!connect(fd, (const struct sockaddr *)&address.storage, address.size);
    return fd;
}

bool bench_connect(const struct bench_options *options, const char *address, struct bench_wire *out,
                   char why[BENCH_ERROR_SIZE])
{
    struct cluster_login login = cluster_login_of_process(options->failover ? LOGIN_FAILOVER_MS : LOGIN_MS);
    *out = (struct bench_wire){.fd = -1};
    if (!reach_has_tls(login.reach) && login.user == NULL && login.password == NULL) {
        out->fd = dial(address, why);
        return out->fd >= 0;
    }
    struct cluster_link link;
    cluster_link_init(&link, login, address);
    if (cluster_open(&link) != CLUSTER_OK) {
        snprintf(why, BENCH_ERROR_SIZE, "%.*s", BENCH_ERROR_SIZE - 1, link.why);
        return false;
    }
    out->client = link.client;
    out->fd = resp_client_descriptor(out->client);
    out->tls = resp_client_tls(out->client);
    return true;
}

void bench_close(struct bench_wire *wire)
{
    if (wire->client != NULL)
        resp_client_close(wire->client);
    else
        close(wire->fd);
    *wire = (struct bench_wire){.fd = -1};
}

/* The bytes of a line, from where the reader stands in it to its end or to that of the bytes. */
static size_t read_line(struct bench_reader *reader, const char *bytes, size_t size, bool *ended)
{
    const char *end = memchr(bytes, '\n', size);
    size_t length = end == NULL ? size : (size_t)(end - bytes);
    *ended = end != NULL;
    if (reader->type == '$' || reader->type == '*')
        for (size_t at = 0; at < length; at++) {
            if (bytes[at] == '-')
                reader->negative = true;
            else if (bytes[at] >= '0' && bytes[at] <= '9' && reader->number < INT64_C(1) << 40)
                reader->number = reader->number * 10 + (bytes[at] - '0');
        }
    if (reader->type == '-')
        for (size_t at = 0; at < length && reader->error_size + 1 < sizeof reader->error; at++)
            if (bytes[at] != '\r')
                reader->error[reader->error_size++] = bytes[at];
    return length + (end != NULL);
}

static void end_value(struct bench_reader *reader, struct bench_replies *replies)
{
    if (++reader->values <= reader->preludes + reader->elements)
        return;
    replies->count++;
    replies->errors += reader->failed;
    reader->values = reader->elements = 0;
    reader->failed = false;
}

static void end_line(struct bench_reader *reader, struct bench_replies *replies)
{
    if (reader->type == '$' && !reader->negative) {
        reader->skip = (uint64_t)reader->number + 2;
    } else {
        if (reader->type == '*' && !reader->negative)
            reader->elements += (uint64_t)reader->number;
        if (reader->type == '-') {
            reader->error[reader->error_size] = '\0';
            reader->failed = true;
            replies->error = reader->error;
        }
        end_value(reader, replies);
    }
    reader->type = 0;
}

struct bench_replies bench_read(struct bench_reader *reader, const char *bytes, size_t size)
{
    struct bench_replies replies = {.count = 0};
    size_t at = 0;
    while (at < size) {
        if (reader->skip > 0) {
            size_t step = reader->skip < size - at ? (size_t)reader->skip : size - at;
            at += step;
            reader->skip -= step;
            if (reader->skip == 0)
                end_value(reader, &replies);
            continue;
        }
        if (reader->type == 0) {
            reader->type = bytes[at++];
            reader->number = 0;
            reader->negative = false;
            reader->error_size = 0;
            if (strchr("+-:$_,#*", reader->type) == NULL) {
                replies.damaged = true;
                break;
            }
        }
        bool ended;
        at += read_line(reader, bytes + at, size - at, &ended);
        if (ended)
            end_line(reader, &replies);
    }
    return replies;
}
