/* Talking to systemd (systemd.h). Nobody else is told when that fails: it then says that the start timed out. */
#include "cli/systemd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <systemd/sd-daemon.h>

enum { STATUS_SIZE = 512, PATIENCE_US = 60000000 };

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
