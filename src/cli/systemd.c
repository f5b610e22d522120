/* Talking to systemd (systemd.h). Nobody else is told when that fails: it then says that the start timed out. */
#define _GNU_SOURCE /* memfd_create */
#include "cli/systemd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <systemd/sd-daemon.h>

#define STORED_NAME "clients"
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

void systemd_fetch(struct parcel *parcel)
{
    for (int fd = SD_LISTEN_FDS_START, end = fd + sd_listen_fds(1); fd < end; fd++) {
        if (sd_is_socket_unix(fd, SOCK_DGRAM, -1, NULL, 0) <= 0) {
            failed_starts += sd_is_socket(fd, AF_UNSPEC, 0, -1) == 0;
            continue;
        }
        envelopes++;
        (void)parcel_receive(parcel, fd, &(char){0}, 1, MSG_PEEK); /* it stays there, should this start fail */
        close(fd);
    }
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
