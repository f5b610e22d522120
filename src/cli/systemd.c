/* Talking to systemd (systemd.h). Nobody else is told when that fails: it then says that the start timed out. */
#include "cli/systemd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <systemd/sd-daemon.h>

/* The names of all descriptors come back in one variable, and no process starts with one of more than 128 KiB. */
#define STORED_NAME "c"
enum { STORED_MAX = 60000, BATCH_MAX = 250 };
enum { STATUS_SIZE = 512, PATIENCE_US = 60000000, BARRIER_US = 5000000 };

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

void systemd_store(const struct parcel *parcel)
{
    for (size_t at = 0; at < parcel->count && at < STORED_MAX;) {
        int fds[BATCH_MAX];
        unsigned count = 0;
        while (count < BATCH_MAX && at < parcel->count)
            fds[count++] = parcel->items[at++].fd;
        (void)sd_pid_notify_with_fds(0, 0, "FDSTORE=1\nFDNAME=" STORED_NAME, fds, count);
    }
    /* It would not know whose the messages of a process are that has ended. */
    (void)sd_notify_barrier(0, BARRIER_US);
}

void systemd_fetch(struct parcel *parcel)
{
    for (int i = 0, count = sd_listen_fds(1); i < count; i++)
        (void)parcel_add(parcel, SD_LISTEN_FDS_START + i);
}

void systemd_forget(void)
{
    (void)sd_notify(0, "FDSTOREREMOVE=1\nFDNAME=" STORED_NAME);
}
