/* Talking to systemd (systemd.h). Nobody else is told when that fails: it then says that the start timed out. */
#define _GNU_SOURCE /* memfd_create */
#include "tools/server/systemd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <systemd/sd-daemon.h>

#include "base/error.h"
#include "host/real/activation.h"

#define STORED_NAME "clients"
#define NO_NAME "unknown" /* as sd_listen_fds_with_names has it */
enum { STATUS_SIZE = 512, PATIENCE_US = 60000000, BARRIER_US = 5000000, FAILED_STARTS_MAX = 20 };

/* What was in the store at this start. Each start that failed has left an empty file there. */
static unsigned envelopes, failed_starts;

bool systemd_is_there(void)
{
    return getenv("NOTIFY_SOCKET") != NULL;
}

void systemd_starting(const char *doing)
{
    (void)sd_notifyf(0, "EXTEND_TIMEOUT_USEC=%d\nSTATUS=%s", PATIENCE_US, doing);
}

void systemd_status(const struct node *node)
{
    static char told[STATUS_SIZE];
    char text[STATUS_SIZE] = "";
    struct node_group_status status;
    if (!node_waits(node, text, sizeof text) && node_group_status(node, 0, &status))
        snprintf(text, sizeof text, "%s%s", status.member.role, status.member.orderer == 0 ? ", knows no leader" : "");
    text[strcspn(text, "\n")] = '\0'; /* another line would be another message */
    if (strcmp(text, told) != 0)
        (void)sd_notifyf(0, "STATUS=node %u: %s", node_id(node), text);
    memcpy(told, text, sizeof told);
}

void systemd_ready(const struct node *node)
{
    systemd_status(node);
    (void)sd_notify(0, "READY=1");
}

void systemd_stopping(void)
{
    (void)sd_notify(0, "STOPPING=1\nSTATUS=");
}

/* systemd compares each descriptor with all that it has, which takes seconds for thousands. So it gets *envelopes*:
 * sockets in which a message with many descriptors lies unread. */
void systemd_store(const struct parcel *parcel)
{
    int pair[2];
    for (size_t at = 0; at < parcel->count && socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0; at += PARCEL_BATCH) {
        if (parcel_send(parcel, at, pair[0], 0))
            (void)sd_pid_notify_with_fds(0, 0, "FDSTORE=1\nFDNAME=" STORED_NAME, &pair[1], 1);
        close(pair[0]);
        close(pair[1]);
    }
    /* It would not know whose the messages of a process are that has ended. */
    if (parcel->count > 0)
        (void)sd_notify_barrier(0, BARRIER_US);
}

/* A socket unit may have any name, that of the store too. So what a descriptor is counts before its name. */
static bool fetch_one(struct parcel *parcel, int fd, const char *name, char *why, size_t why_size)
{
    int status = activation_add(fd, name);
    bool stored = strcmp(name, STORED_NAME) == 0 || strcmp(name, NO_NAME) == 0;
    if (status == OK)
        return true;
    if (stored && sd_is_socket_unix(fd, SOCK_DGRAM, -1, NULL, 0) > 0) {
        envelopes++;
        (void)parcel_receive(parcel, fd, &(char){0}, 1, MSG_PEEK); /* it stays there, should this start fail */
        close(fd);
        return true;
    }
    if (stored && sd_is_socket(fd, AF_UNSPEC, 0, -1) == 0) {
        failed_starts++;
        return true;
    }
    if (status == ERROR_TOO_LARGE)
        snprintf(why, why_size, "socket activation passes more than %d sockets; list fewer in the socket unit",
                 ACTIVATED_MAX);
    else
        snprintf(why, why_size,
                 "socket activation passes descriptor %d (%s), which is neither a TCP socket that listens nor a UDP "
                 "socket; the socket unit needs Accept=no, and addresses such as ListenStream=127.0.0.1:7001",
                 fd, name);
    return false;
}

bool systemd_fetch(struct parcel *parcel, char *why, size_t why_size)
{
    char **names = NULL;
    const char *number = getenv("LISTEN_FDS");
    bool none = number != NULL && strcmp(number, "0") == 0; /* which libsystemd takes for an error */
    int count = sd_listen_fds_with_names(1, &names);
    bool good = count >= 0 || none;
    if (!good)
        snprintf(why, why_size,
                 "LISTEN_PID, LISTEN_FDS and LISTEN_FDNAMES do not describe the descriptors of this process (%s); "
                 "correct them or unset them",
                 strerror(-count));
    for (int i = 0; i < count; i++) {
        good &= fetch_one(parcel, SD_LISTEN_FDS_START + i, names[i], why, why_size);
        free(names[i]);
    }
    free(names);
    return good;
}

bool systemd_sockets_fit(bool started, char *why, size_t why_size)
{
    const struct activated *at;
    for (size_t place = 0; (at = activation_at(place)) != NULL; place++) {
        char address[SOCKET_ADDRESS_TEXT_SIZE_MAX], blocked[SOCKET_ADDRESS_TEXT_SIZE_MAX];
        const char *kind = at->type == SOCK_STREAM ? "TCP" : "UDP";
        if (at->used || (!started && at->blocked.size == 0))
            continue;
        socket_address_print(&at->address, address, sizeof address);
        if (at->blocked.size == 0) {
            snprintf(why, why_size,
                     "socket activation passes the %s socket %s (%s), but no option opens that port, so its clients "
                     "would wait for ever; name it in --listen or another option, or take it out of the socket unit",
                     kind, address, at->name);
            return false;
        }
        socket_address_print(&at->blocked, blocked, sizeof blocked);
        snprintf(why, why_size,
                 "socket activation passes the %s socket %s (%s), but the options name %s; give both the same address",
                 kind, address, at->name, blocked);
        return false;
    }
    return true;
}

void systemd_forget(void)
{
    envelopes = 0;
    (void)sd_notify(0, "FDSTOREREMOVE=1\nFDNAME=" STORED_NAME);
}

void systemd_start_failed(void)
{
    if (envelopes == 0)
        return;
    int mark = failed_starts + 1 < FAILED_STARTS_MAX ? memfd_create("failed start", MFD_CLOEXEC) : -1;
    if (mark >= 0) {
        (void)sd_pid_notify_with_fds(0, 0, "FDSTORE=1\nFDNAME=" STORED_NAME, &mark, 1);
        close(mark);
    } else {
        systemd_forget();
    }
    (void)sd_notify_barrier(0, BARRIER_US);
}
