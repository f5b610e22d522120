/* A node of a cluster whose standby site was promoted (promotion.h). */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "front/resp/info/front_superseded.h"
#include "host/real/datagram.h"
#include "host/real/durable.h"
#include "host/real/host_internal.h"
#include "host/real/promotion/promotion.h"
#include "node/capabilities.h"
#include "node/node_members.h"

static void explain(const struct host_options *options, const char *directory, char *why, size_t why_size)
{
    snprintf(why, why_size,
             "its cluster is superseded, because a standby site was promoted; send the clients there. Keep %s, which "
             "may have writes that the new cluster lacks: `lockstep recover` reads them. To make this node a standby, "
             "start it with an empty --data, %s--join and --replica",
             directory, host_has_mirror(options) ? "an empty --mirror, " : "");
}

static bool has_mark(const struct host_options *options, const char *directory, char *why, size_t why_size)
{
    char path[HOST_PATH_SIZE];
    if (directory == NULL || directory[0] == '\0')
        return false;
    snprintf(path, sizeof path, "%s/" SUPERSEDED_FILE, directory);
    if (access(path, F_OK) != 0)
        return false;
    explain(options, directory, why, why_size);
    return true;
}

bool superseded_is_marked(const struct host_options *options, char *why, size_t why_size)
{
    return has_mark(options, options->data, why, why_size) || has_mark(options, options->mirror, why, why_size);
}

static void mark(struct real_host *host, const char *from)
{
    char path[HOST_PATH_SIZE], text[256];
    host_home_file(host, SUPERSEDED_FILE, path);
    snprintf(text, sizeof text, "A node at %s has announced that a standby site of this cluster was promoted.\n", from);
    if (durable_replace(path, span_string(text), 0600))
        host_mirror_share(host, SUPERSEDED_FILE);
    else
        report(&host->report, REPORT_WARNING,
               "cannot write %s: %s. After a restart the node runs until it is told again", path, strerror(errno));
}

uint8_t superseded_hear(void *context, const uint8_t *notice, const char *from)
{
    struct real_host *host = context;
    uint64_t own = node_cluster_number(host->node);
    bool knows_name = load_u64(notice + NOTICE_NAME_AT) == notice_name_hash(host->options.cluster_name);
    if (own != 0 && own == load_u64(notice + NOTICE_SUCCESSOR_AT))
        return NOTICE_AT_SUCCESSOR;
    /* Where lies are masked no single node is believed, and there are no replicas to promote. */
    if (own == 0 || own != load_u64(notice + NOTICE_FORMER_AT) || !knows_name ||
        !group_can(&host->spec)->trust_one_node)
        return NOTICE_IGNORED;
    mark(host, from);
    host->heard_of_promotion = true;
    return NOTICE_OBEYED;
}

/* The first front is that of RESP. The others close their ports, so that their clients try other addresses. */
void superseded_begin(struct real_host *host)
{
    char why[1024];
    host->heard_of_promotion = false;
    explain(&host->options, host->home, why, sizeof why);
    report(&host->report, REPORT_ERROR, "node %u refuses all reads and writes: %s", host->options.id, why);
    transport_close(host->transport);
    front_supersede(host->front);
    for (struct front_sockets *at = host->sockets + 1; at < host->sockets + host->front_count; at++) {
        if (at->clients != NULL)
            clients_dismiss(at->clients);
        if (at->datagrams != NULL)
            datagram_stop(at->datagrams);
    }
}
