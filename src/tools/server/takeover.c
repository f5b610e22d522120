/* Taking a node over (takeover.h). A message is one packet, whose first byte is its kind. Kinds keep their meaning
 * between releases; ASK may grow at its end. */
#define _GNU_SOURCE /* accept4, struct ucred, O_PATH */
#include "tools/server/takeover.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/error.h"
#include "tools/server/systemd.h"
#include "front/resp/handover/handover.h"
#include "host/real/acceptor.h"
#include "host/real/activation.h"
#include "host/real/disk_home.h"

#define SOCKET_NAME ".handover" /* with a dot, no build takes it for data */

enum kind { ASK = 'A', REFUSED = 'R', DESCRIPTORS = 'D', ALL = 'E', TAKEN = 'T', SERVING = 'S' };
enum { ASK_ID_AT = 1, ASK_LEVEL_AT = 5, ASK_FORMAT_MIN_AT = 9, ASK_FORMAT_MAX_AT = 13, ASK_SIZE = 17 };
enum { MESSAGE_SIZE_MAX = 512, ASK_MS = 100, ASK_TRIES = 20, SILENCE_MS = 5000, STOP_MS = 60000 };
enum { MOVE_MS = 10000 }; /* how long a successor waits for the socket to appear on one side of a mirror */

/* By way of the directory's descriptor: its path may be longer than that of a socket can be. */
static struct sockaddr_un address_in(int directory)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/" SOCKET_NAME, directory);
    return address;
}

static struct ucred other_side(int fd)
{
    struct ucred who = {.uid = (uid_t)-1};
    (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &(socklen_t){sizeof who});
    return who;
}

static bool becomes(int fd, short events, int timeout_ms)
{
    int count;
    while ((count = poll(&(struct pollfd){.fd = fd, .events = events}, 1, timeout_ms)) < 0 && errno == EINTR)
        continue;
    return count > 0;
}

static bool say(int fd, char kind)
{
    return becomes(fd, POLLOUT, SILENCE_MS) && send(fd, &kind, 1, MSG_NOSIGNAL) == 1;
}

/* The size of the next message, which gets a zero behind it, or ERROR_TIMEOUT or ERROR_CLOSED; ERROR_TOO_LARGE: its
 * descriptors found no room. */
static int hear(int fd, int timeout_ms, uint8_t out[MESSAGE_SIZE_MAX], struct parcel *parcel)
{
    if (!becomes(fd, POLLIN, timeout_ms))
        return ERROR_TIMEOUT;
    ssize_t size = parcel_receive(parcel, fd, out, MESSAGE_SIZE_MAX - 1, 0);
    if (size <= 0)
        return size < 0 && errno == EMFILE ? ERROR_TOO_LARGE : ERROR_CLOSED;
    out[size] = '\0';
    return (int)size;
}

/* ---- the predecessor ---- */

static bool fits(struct real_host *host, const uint8_t *ask, char *why, size_t why_size)
{
    uint32_t id = node_id(real_host_node(host)), level = node_levels(real_host_node(host)).agreed;
    uint32_t asked = load_u32(ask + ASK_ID_AT); /* 0: the directory says */
    if (asked != 0 && asked != id)
        snprintf(why, why_size, "it is node %u; give the right --data or --id", id);
    else if (load_u32(ask + ASK_LEVEL_AT) < level)
        snprintf(why, why_size, "the cluster is at level %u, which the new program does not speak", level);
    else if (load_u32(ask + ASK_FORMAT_MIN_AT) > HANDOVER_FORMAT || load_u32(ask + ASK_FORMAT_MAX_AT) < HANDOVER_FORMAT)
        snprintf(why, why_size, "the new program does not read connections in format %d; stop the node and start it",
                 HANDOVER_FORMAT);
    else if (systemd_is_there())
        snprintf(why, why_size, "systemd runs it; `systemctl restart` keeps the connections too");
    else if (activation_at(0) != NULL)
        snprintf(why, why_size, "socket activation has given it its ports; restart it through what holds them");
    else if (!real_host_hand_over(host))
        snprintf(why, why_size, "it is stopping already");
    else
        return true;
    return false;
}

static bool admit(struct real_host *host, int fd)
{
    uint8_t ask[MESSAGE_SIZE_MAX];
    char refusal[MESSAGE_SIZE_MAX] = {REFUSED};
    struct ucred who = other_side(fd);
    /* The node stands still for this, so only briefly, and only for its own user; who was too slow comes again. */
    if (who.uid != geteuid() || hear(fd, ASK_MS, ask, NULL) < ASK_SIZE || ask[0] != ASK || becomes(fd, POLLRDHUP, 0))
        return false;
    if (!fits(host, ask, refusal + 1, sizeof refusal - 1)) {
        (void)send(fd, refusal, strlen(refusal), MSG_NOSIGNAL);
        return false;
    }
    report(real_host_report(host), REPORT_NOTICE, "node %u stops: process %d takes it over",
           node_id(real_host_node(host)), (int)who.pid);
    real_host_stop(host);
    return true;
}

static void on_knock(void *context, int fd, const struct socket_address *from)
{
    (void)from;
    struct takeover_door *door = context;
    if (door->successor < 0 && admit(door->host, fd))
        door->successor = fd;
    else
        close(fd);
}

static void listen_at_home(struct takeover_door *door)
{
    struct real_host *host = door->host;
    const char *data = real_host_home(host);
    int directory = open(data, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = address_in(directory);
    door->directory = directory;
    (void)unlinkat(directory, SOCKET_NAME, 0);
    bool listens = fchmod(fd, 0600) == 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0 &&
                   listen(fd, 8) == 0;
    if (listens)
        door->acceptor = acceptor_open(real_host_loop(host), fd, (struct acceptor_handler){door, on_knock, NULL, 1});
    if (door->acceptor != NULL)
        return;
    report(real_host_report(host), REPORT_NOTICE, "--take-over will not work: cannot make the socket %s/%s: %s", data,
           SOCKET_NAME, strerror(errno));
    if (!listens)
        close(fd);
    close(directory);
}

static void stop_listening(struct takeover_door *door)
{
    if (door->acceptor == NULL)
        return;
    (void)unlinkat(door->directory, SOCKET_NAME, 0);
    acceptor_close(door->acceptor);
    door->acceptor = NULL;
    close(door->directory);
}

static void on_moved(void *context)
{
    stop_listening(context);
    listen_at_home(context);
}

void takeover_open(struct takeover_door *door, struct real_host *host)
{
    *door = (struct takeover_door){.host = host, .successor = -1};
    listen_at_home(door);
    real_host_follow_home(host, on_moved, door);
}

void takeover_close(struct takeover_door *door)
{
    real_host_follow_home(door->host, NULL, NULL);
    stop_listening(door);
}

void takeover_send(int successor, const struct parcel *parcel)
{
    bool sent = true;
    for (size_t at = 0; sent && at < parcel->count; at += PARCEL_BATCH)
        sent = becomes(successor, POLLOUT, SILENCE_MS) && parcel_send(parcel, at, successor, DESCRIPTORS);
    if (!sent || !say(successor, ALL))
        (void)shutdown(successor, SHUT_RDWR); /* each side finds the other gone */
}

int takeover_wait(int successor, struct parcel *parcel)
{
    uint8_t message[MESSAGE_SIZE_MAX];
    int size;
    while ((size = hear(successor, SILENCE_MS, message, NULL)) > 0 && message[0] != SERVING)
        if (message[0] == TAKEN)
            parcel_close(parcel);
    return size > 0 ? OK : size == ERROR_TIMEOUT ? ERROR_TIMEOUT : ERROR_CLOSED;
}

/* ---- the successor ---- */

static int knock(const char *data, char *why, size_t why_size)
{
    int directory = open(data, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return ERROR_NOT_FOUND;
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = address_in(directory);
    int error = connect(fd, (struct sockaddr *)&address, sizeof address) != 0 ? errno : 0;
    close(directory);
    /* Nor root: the node's own user could not open the files that it would make. */
    if (error == 0 && other_side(fd).uid == geteuid())
        return fd;
    close(fd);
    snprintf(why, why_size, "%s",
             error == 0 || error == EACCES ? "it runs as another user; start this one as the same" : strerror(error));
    return error == ENOENT || error == ECONNREFUSED ? ERROR_NOT_FOUND : ERROR_PERMISSION;
}

static bool is_locked(const char *path)
{
    int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int lock = openat(directory, DISK_LOCK_NAME, O_RDONLY | O_CLOEXEC);
    bool locked = lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(lock);
    close(directory);
    return locked;
}

/* The socket is in the mirror only while the data directory is away. It is on neither side while the node moves it, or
 * has not yet noticed that the data directory is gone. At those times the node holds the lock of the mirror. */
static int knock_at_either_side(const struct host_options *options, char *why, size_t why_size)
{
    for (int waited_ms = 0;; waited_ms += ASK_MS) {
        int at_mirror = host_has_mirror(options) ? knock(options->mirror, why, why_size) : ERROR_NOT_FOUND;
        int fd = at_mirror < 0 ? knock(options->data, why, why_size) : at_mirror;
        if (fd != ERROR_NOT_FOUND || !host_has_mirror(options) || waited_ms >= MOVE_MS || !is_locked(options->mirror))
            return fd;
        if (at_mirror == ERROR_PERMISSION) /* once more, so that `why` tells of this side */
            return knock(options->mirror, why, why_size);
        usleep(ASK_MS * 1000);
    }
}

static int receive(int fd, const struct host_options *options, char *why, size_t why_size)
{
    uint8_t message[MESSAGE_SIZE_MAX] = {ASK};
    store_u32(message + ASK_ID_AT, options->id_given || !real_host_joins(options) ? options->id : 0);
    store_u32(message + ASK_LEVEL_AT, LEVEL_NEWEST);
    store_u32(message + ASK_FORMAT_MIN_AT, HANDOVER_FORMAT);
    store_u32(message + ASK_FORMAT_MAX_AT, HANDOVER_FORMAT);
    (void)send(fd, message, ASK_SIZE, MSG_NOSIGNAL);
    int size;
    while ((size = hear(fd, STOP_MS, message, options->parcel)) > 0 && message[0] == DESCRIPTORS)
        continue;
    if (size > 0 && message[0] == ALL)
        return OK;
    snprintf(why, why_size, "%s",
             size > 0                  ? (const char *)message + 1
             : size == ERROR_TOO_LARGE ? "it has more connections than this one may have open files (ulimit -n)"
             : size == ERROR_TIMEOUT   ? "it has not stopped within 60 s"
                                       : "it hangs up");
    return size > 0 ? ERROR_PERMISSION : size;
}

int takeover_ask(const struct host_options *options, char *why, size_t why_size)
{
    int status = ERROR_CLOSED; /* if it has died, the next try finds nobody */
    for (int try = 0; try < ASK_TRIES && status == ERROR_CLOSED; try++) {
        int fd = knock_at_either_side(options, why, why_size);
        if (fd < 0 || (status = receive(fd, options, why, why_size)) == OK)
            return fd;
        close(fd);
        parcel_close(options->parcel);
        usleep(ASK_MS * 1000);
    }
    return status;
}

void takeover_taken(int predecessor)
{
    (void)say(predecessor, TAKEN);
}

void takeover_serving(int predecessor)
{
    (void)say(predecessor, SERVING);
    close(predecessor);
}
