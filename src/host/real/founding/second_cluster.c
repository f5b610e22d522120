/* A node whose cluster was founded empty at the addresses of an older one (node/node_founding.h). */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "host/real/founding/founding.h"
#include "host/real/host_internal.h"
#include "node/node_founding.h"
#include "node/node_members.h"

/* Every running node that misses this one dials it within that time. */
enum { LISTEN_MS = TRANSPORT_DIAL_MAX_MS * 3 / 2, LOOK_US = 2000 };

static void explain(const char *directory, char *why, size_t why_size)
{
    snprintf(why, why_size,
             "its cluster was founded with empty directories, but nodes of an older cluster with the same name and "
             "addresses still have data. If this node has lost its disk, move %s aside, and start it with --join and "
             "--id; if most nodes have, run `lockstep recover` on the directories that are left. To keep the new "
             "cluster instead, stop the older nodes for good, and delete %s/" SECOND_CLUSTER_FILE,
             directory, directory);
}

static bool has_mark(const char *directory, char *why, size_t why_size)
{
    char path[HOST_PATH_SIZE];
    if (directory == NULL || directory[0] == '\0')
        return false;
    snprintf(path, sizeof path, "%s/" SECOND_CLUSTER_FILE, directory);
    if (access(path, F_OK) != 0)
        return false;
    explain(directory, why, why_size);
    return true;
}

bool second_cluster_is_marked(const struct host_options *options, char *why, size_t why_size)
{
    return has_mark(options->data, why, why_size) || has_mark(options->mirror, why, why_size);
}

/* An older cluster has another peer secret, so only a certificate can prove its greeting. Without one, an outsider must
 * not be able to stop a cluster with a login at any time of its life. */
static bool heeds_strangers(const struct real_host *host)
{
    enum { YOUNG_S = 24 * 3600 };
    uint64_t number = node_cluster_number(host->node);
    return number == 0 || clock_wall_ns() - founding_time_ns(number) < YOUNG_S * NS_PER_S ||
           host->tls->cluster == TLS_YES || !users_demand_login(front_users(host->front));
}

void second_cluster_hear(void *context, struct span greeting, const char *from)
{
    struct real_host *host = context;
    char path[HOST_PATH_SIZE], text[256], why[1024];
    if (host->failed || !heeds_strangers(host) || !node_meet_stranger(host->node, greeting))
        return;
    snprintf(text, sizeof text, "Node %u of an older cluster with this name has connected from %s.\n",
             node_greeting_sender(greeting), from);
    if (durable_replace(host_home_file(host, SECOND_CLUSTER_FILE, path), span_string(text), 0600))
        host_mirror_share(host, SECOND_CLUSTER_FILE);
    else
        report(&host->report, REPORT_WARNING,
               "cannot write %s: %s. After a restart the node runs until the older cluster reaches it again", path,
               strerror(errno));
    report(&host->report, REPORT_WARNING, "%.*s", (int)strlen(text) - 2, text);
    explain(host->home, why, sizeof why);
    host_fail(host, why);
}

int second_cluster_listen(struct real_host *host, bool was_empty, char *why, size_t why_size)
{
    char unused[512];
    /* A cluster of one needs that port for nothing else, so it does without if the port is taken or not allowed. */
    if (host->peer_listen[0] == '\0' && node_may_give_way(host->node))
        (void)host_expect_nodes(host, "", unused, sizeof unused);
    bool founds = host->node_options.init || host->node_options.founds;
    if (!was_empty || !founds || host->peer_listen[0] == '\0')
        return OK;
    for (int64_t end_ns = clock_monotone_ns() + LISTEN_MS * NS_PER_MS; !host->failed && clock_monotone_ns() < end_ns;) {
        usleep(LOOK_US);
        uv_run(&host->loop, UV_RUN_NOWAIT);
    }
    if (!host->failed)
        return OK;
    explain(host->home, why, why_size);
    return ERROR_WRONG_CLUSTER;
}
