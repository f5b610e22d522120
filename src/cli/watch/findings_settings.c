/* Findings about settings that hurt (findings.h): by themselves, as things are now, or beside another node's. */
#include <math.h>
#include <string.h>

#include "cli/watch/findings.h"

static const double NEARLY = 0.9;

static void look_at_timeouts(json_t *found, const json_t *nodes, const json_t *node, uint32_t id)
{
    double election_us = figure(node, "settings.election_timeout_us");
    double request_us = figure(node, "settings.request_timeout_us"), heartbeat_us = 0;
    if (request_us < 2 * election_us)
        finding_add(found, FINDING_SETTING, id,
                    "request-timeout of node %u is %s, but with an election-timeout of %s a failover can take longer: "
                    "its clients get errors instead of a pause\nRaise --request-timeout to %s, or lower "
                    "--election-timeout.",
                    id, amount_of_us(request_us).text, amount_of_us(election_us).text,
                    amount_of_us(4 * election_us).text);
    if (figure_holds(node, "gateway"))
        return;
    FOR_EACH (other, nodes)
        if (!figure_holds(other, "gateway"))
            heartbeat_us = fmax(heartbeat_us, figure(other, "settings.heartbeat_us"));
    if (election_us < 2 * heartbeat_us)
        finding_add(found, FINDING_SETTING, id,
                    "election-timeout of node %u is %s, but another node's heartbeat is %s: as a leader that one is "
                    "taken for dead\nGive all nodes the same --heartbeat and --election-timeout.",
                    id, amount_of_us(election_us).text, amount_of_us(heartbeat_us).text);
}

static void look_at_memory(json_t *found, const json_t *nodes, const json_t *node, uint32_t id)
{
    double limit = figure(node, "info.maxmemory"), used = figure(node, "info.used_memory_dataset");
    double machine = figure(node, "info.total_system_memory");
    if (limit > machine || (limit == 0 && figure(node, "info.used_memory_rss") > NEARLY * machine))
        finding_add(found, FINDING_SETTING, id,
                    "maxmemory of node %u lets it outgrow its machine's %s: it is killed before it refuses a write\n"
                    "CONFIG SET maxmemory to about half of that.",
                    id, amount_of_bytes(machine).text);
    if (!(limit > 0))
        return;
    if (used > NEARLY * limit && strcmp(figure_text(node, "info.maxmemory_policy"), "noeviction") == 0)
        finding_add(
            found, FINDING_SETTING, id,
            "maxmemory of node %u is %s, its data takes %s, and nothing is evicted: at the limit writes get OOM\n"
            "Raise maxmemory, delete keys, or choose a maxmemory-policy.",
            id, amount_of_bytes(limit).text, amount_of_bytes(used).text);
    FOR_EACH (other, nodes) {
        double others = figure(other, "info.maxmemory");
        if (figure_holds(other, "gateway") || !(others == 0 || others > limit))
            continue;
        finding_add(found, FINDING_SETTING, id,
                    "maxmemory of node %u is %s, but node %u lets in more, and all hold the same data\n"
                    "Give all nodes the same maxmemory.",
                    id, amount_of_bytes(limit).text, figure_id(other, "node"));
        return;
    }
}

static void look_at_others(json_t *found, const json_t *node, uint32_t id)
{
    double clients = figure(node, "info.connected_clients"), clients_max = figure(node, "info.maxclients");
    if (clients > NEARLY * clients_max)
        finding_add(found, FINDING_SETTING, id,
                    "maxclients of node %u is %.0f, and %.0f are connected\n"
                    "Raise maxclients and ulimit -n, or find who keeps connections open (CLIENT LIST).",
                    id, clients_max, clients);
    if (figure_holds(node, "settings.record"))
        finding_add(found, FINDING_SETTING, id,
                    "record is set at node %u: the recording grows without limit\nRestart it without --record.", id);
    if (figure_holds(node, "disk.in_memory") && !figure_holds(node, "gateway"))
        finding_add(found, FINDING_SETTING, id,
                    "data of node %u is %.300s, on tmpfs: a reboot loses it\nMove the directory to a disk.", id,
                    figure_text(node, "disk.directory"));
}

void findings_of_settings(json_t *found, const json_t *nodes)
{
    FOR_EACH (node, nodes) {
        uint32_t id = figure_id(node, "node");
        if (json_array_size(figure_at(node, "peers")) > 0)
            look_at_timeouts(found, nodes, node, id);
        look_at_memory(found, nodes, node, id);
        look_at_others(found, node, id);
    }
}
