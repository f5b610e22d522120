/* lockstep status: every node and group of a running cluster.
 *
 * Asks one node, then all others that it names, by the addresses that they told it. Each row is what the node itself
 * says; suspicion is what the others think of it. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "admin/node_view.h"
#include "base/escape.h"
#include "tools/cli.h"
#include "tools/reach_options.h"
#include "tools/watch/can_stop.h"
#include "tools/watch/clock_rows.h"
#include "tools/watch/quorums.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/site_lacks.h"
#include "tools/watch/survey.h"
#include "host/real/clock.h"
#include "admin/table.h"

enum { TIMEOUT_MS = 1000, AGAIN_US = 250000 };
enum { ROWS_MAX = 17, TROUBLED_ROWS_MAX = 5 }; /* of a node; of one that has more groups than that */
enum { SHARD_ROWS_MAX = 64 };

struct cluster {
    struct node_view *nodes;
    size_t count;
    json_t *shards;  /* shard_rows.h */
    json_t *figures; /* of the nodes, in their order */
};

/* "2,3" or "-": who suspects the node, or does not reach it. */
static void suspects_print(const struct cluster *cluster, uint32_t node, char *out, size_t size)
{
    size_t length = 0;
    snprintf(out, size, "-");
    for (size_t i = 0; i < cluster->count; i++) {
        const struct node_view *view = &cluster->nodes[i];
        for (uint32_t j = 0; view->reachable && j < view->peer_count; j++) {
            const struct peer_view *peer = &view->peers[j];
            bool trusts = peer->connected && peer->suspicion == 0 && !peer->cut_off;
            if (peer->node != node || trusts || length + 12 > size)
                continue;
            length += (size_t)snprintf(out + length, size - length, "%s%" PRIu32, length > 0 ? "," : "", view->node);
        }
    }
}

static void add_row(struct table *table, const struct cluster *cluster, const struct node_view *node,
                    const struct group_view *group)
{
    char suspects[128], sync[32] = "-";
    suspects_print(cluster, node->node, suspects, sizeof suspects);
    if (node->last_fsync_us >= 0)
        snprintf(sync, sizeof sync, "%" PRId64 " us", node->last_fsync_us);
    table_row(table,
              "%" PRIu32 "\t%s\t%" PRId64 "\t%s\t%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%s\t%s%s",
              node->node, node->address, node->pid, group->name, group->role, group->term, group->commit,
              group->applied, group->lag, sync, suspects, group->voter ? "" : " (does not vote)");
}

/* The first group, some that are in trouble, and a line for all. */
static void add_summary(struct table *table, const struct cluster *cluster, const struct node_view *node)
{
    uint32_t leads = 0, leaderless = 0, silent = 0, rows = 0;
    for (const struct group_view *group = node->groups; group < node->groups + node->group_count; group++) {
        leads += group->leader == node->node;
        leaderless += group->leader == 0;
        silent += !group->voter;
        bool should_vote = !group->voter && group->source == 0;
        if (group == node->groups || ((group->leader == 0 || should_vote) && rows++ < TROUBLED_ROWS_MAX))
            add_row(table, cluster, node, group);
    }
    table_row(table,
              "%" PRIu32 "\thas %" PRIu32 " groups: leads %" PRIu32 ", knows no leader of %" PRIu32
              ", does not vote in %" PRIu32 "; --group NAME shows one",
              node->node, node->group_count, leads, leaderless, silent);
}

static void print_table(const struct cluster *cluster)
{
    struct table table = {.alignment = ""};
    table_row(&table, "NODE\tADDRESS\tPID\tGROUP\tROLE\tTERM\tCOMMIT\tAPPLIED\tLAG\tFSYNC\tSUSPECTED BY");
    for (size_t i = 0; i < cluster->count; i++) {
        const struct node_view *node = &cluster->nodes[i];
        char suspects[128];
        suspects_print(cluster, node->node, suspects, sizeof suspects);
        if (node->foreign)
            table_row(&table, "%" PRIu32 "\t%s\t%s", node->node, node->address, node->why);
        else if (node->portless)
            table_row(&table, "%" PRIu32 "\t-\tup  %s, so it was not asked (suspected by %s)", node->node, node->why,
                      suspects);
        else if (node->refuses)
            table_row(&table, "%" PRIu32 "\t%s\tup  login refused: %s (suspected by %s)", node->node, node->address,
                      node->why, suspects);
        else if (!node->reachable)
            table_row(&table, "%" PRIu32 "\t%s\tdown  %s (suspected by %s)", node->node,
                      node->address[0] != '\0' ? node->address : "?", node->why, suspects);
        else if (node->group_count > ROWS_MAX)
            add_summary(&table, cluster, node);
        else
            for (uint32_t j = 0; j < node->group_count; j++)
                add_row(&table, cluster, node, &node->groups[j]);
    }
    table_write(&table, false, stdout);
    table_clear(&table);
}

/* The group in which a replica is furthest behind; one whose lag is not known comes first. NULL: it has no copy. */
static const struct group_view *latest_copy(const struct node_view *node)
{
    const struct group_view *worst = NULL;
    for (const struct group_view *group = node->groups; group < node->groups + node->group_count; group++)
        if (strcmp(group->role, "replica") == 0 && (worst == NULL || (uint64_t)group->lag_ms > (uint64_t)worst->lag_ms))
            worst = group;
    return worst;
}

static void print_replicas(const struct cluster *cluster)
{
    for (const struct node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        const struct group_view *group = node->reachable && node->replica ? latest_copy(node) : NULL;
        if (group == NULL)
            continue;
        printf("replica %" PRIu32 "%s%s ", node->node, node->site[0] != '\0' ? " at site " : "", node->site);
        int64_t tenths = group->lag_ms / 100 + 1;
        if (group->lag_ms < 0)
            printf("has not caught up with group %s yet\n", group->name);
        else
            printf("is at most %.1f s behind (group %s, fed by node %" PRIu32 ")\n", (double)tenths / 10, group->name,
                   group->source);
    }
}

static void print_builds(const struct cluster *cluster)
{
    for (const struct node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (!node->reachable)
            continue;
        printf("node %" PRIu32 " runs %s (commit %s, levels 1 to %" PRIu32 ")", node->node, node->release,
               node->commit[0] != '\0' ? node->commit : "unknown", node->level_newest);
        if (node->level != 0)
            printf(" at level %" PRIu32, node->level);
        bool holds = node->level_held_by == node->node && node->level < node->level_newest;
        puts(holds ? ", and holds it until `lockstep level raise`" : "");
    }
}

static void print_fronts(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->figures)
        FOR_EACH (front, figure_list(node, .fronts)) {
            uint32_t port = figure_id(front, .port), tls_port = figure_id(front, .tls_port);
            if (figure_at(front, .name_taken) != NULL) {
                printf("node %" PRIu32 " cannot serve %s, because the group %s runs another service\n",
                       figure_id(node, .node), figure_text(front, .name), figure_text(front, .name_taken));
                continue;
            }
            printf("node %" PRIu32 " serves %s on", figure_id(node, .node), figure_text(front, .name));
            if (port != 0)
                printf(" port %" PRIu32 "%s", port, tls_port != 0 ? " and" : "");
            if (tls_port != 0)
                printf(" TLS port %" PRIu32, tls_port);
            if (figure_at(front, .watches) != NULL)
                printf("; connections: %.0f, watches: %.0f", figure(front, .connections), figure(front, .watches));
            if (figure_at(front, .sessions) != NULL)
                printf("; connections: %.0f, sessions: %.0f, queued: %.0f, dropped: %.0f", figure(front, .connections),
                       figure(front, .sessions), figure(front, .queued), figure(front, .dropped));
            putchar('\n');
        }
}

static void print_routes(const struct cluster *cluster)
{
    const char *name;
    json_t *counts;
    FOR_EACH (node, cluster->figures)
        json_object_foreach (figure_at(node, .routes), name, counts) {
            char shown[1100];
            (void)escape_text(shown, sizeof shown, span_string(name), "");
            printf("node %" PRIu32 " runs the route %s; moved: %.0f, dropped: %.0f, dead letters: %.0f\n",
                   figure_id(node, .node), shown, figure(counts, .moved), figure(counts, .dropped),
                   figure(counts, .dead));
        }
}

/* Who does not take part yet, and what it waits for. */
static void print_waits(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->nodes[i].reachable && cluster->nodes[i].waits[0] != '\0')
            printf("node %" PRIu32 " waits: %s\n", cluster->nodes[i].node, cluster->nodes[i].waits);
}

/* Who refuses whom, who speaks something else, whose address is wrong. */
static void print_troubles(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const struct node_view *node = &cluster->nodes[i];
        if (node->reachable && node->trouble[0] != '\0')
            printf("node %" PRIu32 ": %s\n", node->node, node->trouble);
        for (uint32_t j = 0; node->reachable && j < node->peer_count; j++)
            if (node->peers[j].trouble[0] != '\0')
                printf("node %" PRIu32 ": %s\n", node->node, node->peers[j].trouble);
    }
}

static void print_clocks(const struct cluster *cluster)
{
    clock_summary_print(stdout, cluster->figures);
    for (size_t i = 0; i < cluster->count; i++) {
        int64_t error_ms = cluster->nodes[i].clock_error_ms;
        if (error_ms != 0)
            printf("node %" PRIu32 "'s clock is %.1f s %s the others'\n", cluster->nodes[i].node,
                   (double)(error_ms < 0 ? -error_ms : error_ms) / 1000, error_ms < 0 ? "behind" : "ahead of");
    }
}

/* What gateways found out about nodes. */
static void print_wrong_answers(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const struct node_view *view = &cluster->nodes[i];
        for (uint32_t j = 0; view->reachable && j < view->peer_count; j++)
            if (view->peers[j].wrong_answers > 0)
                printf("gateway %" PRIu32 ": node %" PRIu32 " gave a wrong answer to %" PRIu64 " requests\n", view->node,
                       view->peers[j].node, view->peers[j].wrong_answers);
    }
}

/* A node that lags or is cut off still has transactions that have ended. */
static const struct node_view *furthest_in(const struct cluster *cluster, const char *name)
{
    const struct node_view *furthest = NULL;
    uint64_t applied = 0;
    for (const struct node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++)
        for (const struct group_view *group = node->groups; group < node->groups + node->group_count; group++)
            if (node->reachable && strcmp(group->name, name) == 0 && group->applied > applied) {
                furthest = node;
                applied = group->applied;
            }
    return furthest;
}

static void print_transactions(const struct cluster *cluster)
{
    for (const struct node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++)
        for (uint32_t i = 0; i < node->transaction_count; i++) {
            const struct transaction_view *it = &node->transactions[i];
            if (furthest_in(cluster, it->group) == node)
                printf("transaction %s in group %s: %s, %.1f s old, waits for %s; keys held: %" PRIu64
                       ", commands waiting: %" PRIu64 "\n",
                       it->id, it->group, it->state, (double)it->age_ms / 1000, it->waits_for, it->keys, it->waiters);
        }
}

static json_t *transactions_json(const struct node_view *node)
{
    json_t *transactions = json_array();
    for (uint32_t i = 0; i < node->transaction_count; i++) {
        const struct transaction_view *it = &node->transactions[i];
        json_array_append_new(transactions, json_pack("{s:s, s:s, s:s, s:I, s:s, s:I, s:I}", "id", it->id, "group",
                                                      it->group, "state", it->state, "age_ms", (json_int_t)it->age_ms,
                                                      "waits_for", it->waits_for, "keys", (json_int_t)it->keys,
                                                      "waiters", (json_int_t)it->waiters));
    }
    return transactions;
}

static json_t *wrong_answers_json(const struct node_view *view)
{
    json_t *wrong = json_object();
    for (uint32_t i = 0; i < view->peer_count; i++) {
        char node[16];
        snprintf(node, sizeof node, "%" PRIu32, view->peers[i].node);
        if (view->peers[i].wrong_answers > 0)
            json_object_set_new(wrong, node, json_integer((json_int_t)view->peers[i].wrong_answers));
    }
    return wrong;
}

static json_t *groups_json(const struct node_view *node)
{
    json_t *groups = json_array();
    for (uint32_t i = 0; i < node->group_count; i++) {
        const struct group_view *group = &node->groups[i];
        json_array_append_new(groups, json_pack("{s:I, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:b, s:I}", "group",
                                                (json_int_t)group->group, "name", group->name, "role", group->role,
                                                "term", (json_int_t)group->term, "leader", (json_int_t)group->leader,
                                                "commit", (json_int_t)group->commit, "applied",
                                                (json_int_t)group->applied, "lag", (json_int_t)group->lag, "voter",
                                                (int)group->voter, "instance", (json_int_t)group->instance));
        if (group->source != 0)
            json_object_set_new(json_array_get(groups, i), "source", json_integer(group->source));
        if (group->lag_ms >= 0)
            json_object_set_new(json_array_get(groups, i), "lag_ms", json_integer(group->lag_ms));
    }
    return groups;
}

static json_t *shards_json(const struct cluster *cluster, uint32_t node)
{
    json_t *shards = json_array();
    FOR_EACH (shard, cluster->shards)
        if (ids_have(figure_list(shard, .shard_row->members), node))
            json_array_append(shards, shard);
    return shards;
}

/* The same sentences as print_troubles. */
static json_t *troubles_json(const struct node_view *node)
{
    json_t *troubles = json_array();
    if (node->trouble[0] != '\0')
        json_array_append_new(troubles, json_string(node->trouble));
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].trouble[0] != '\0')
            json_array_append_new(troubles, json_string(node->peers[i].trouble));
    return troubles;
}

static void print_json(const struct cluster *cluster)
{
    json_t *nodes = json_array();
    for (size_t i = 0; i < cluster->count; i++) {
        const struct node_view *node = &cluster->nodes[i];
        char suspects[128];
        suspects_print(cluster, node->node, suspects, sizeof suspects);
        json_t *object = json_pack("{s:I, s:s, s:b, s:s}", "node", (json_int_t)node->node, "address", node->address,
                                   "reachable", (int)node->reachable, "suspected_by",
                                   strcmp(suspects, "-") == 0 ? "" : suspects);
        if (node->reachable) {
            json_object_set_new(object, "pid", json_integer(node->pid));
            json_object_set_new(object, "release", json_string(node->release));
            json_object_set_new(object, "build_commit", json_string(node->commit));
            json_object_set_new(object, "level", json_integer(node->level));
            json_object_set_new(object, "level_newest", json_integer(node->level_newest));
            json_object_set_new(object, "level_held_by", json_integer(node->level_held_by));
            json_object_set_new(object, "last_fsync_us", json_integer(node->last_fsync_us));
            if (node->replica)
                json_object_set_new(object, "site", json_string(node->site));
            json_t *lacks = site_lacks_of(cluster->figures, json_array_get(cluster->figures, i));
            if (lacks != NULL)
                json_object_set_new(object, "site_lacks", lacks);
            json_object_set_new(object, "groups", groups_json(node));
            json_object_set_new(object, "transactions", transactions_json(node));
            json_object_set_new(object, "clock_error_ms", json_integer(node->clock_error_ms));
            json_object_set(object, "clock", figure_at(json_array_get(cluster->figures, i), .clock));
            json_object_set(object, "fronts", figure_at(json_array_get(cluster->figures, i), .fronts));
            json_object_set(object, "routes", figure_at(json_array_get(cluster->figures, i), .routes));
            json_object_set_new(object, "troubles", troubles_json(node));
            json_object_set_new(object, "waits", json_string(node->waits));
            if (figure_holds(json_array_get(cluster->figures, i), .superseded))
                json_object_set_new(object, "superseded", json_true());
            json_object_set_new(object, "wrong_answers_of", wrong_answers_json(node));
        } else {
            json_object_set_new(object, "why", json_string(node->why));
            if (node->refuses)
                json_object_set_new(object, "refuses", json_true());
            if (node->portless)
                json_object_set_new(object, "portless", json_true());
        }
        if (json_array_size(cluster->shards) > 0)
            json_object_set_new(object, "shards", shards_json(cluster, node->node));
        json_array_append_new(nodes, object);
    }
    json_dumpf(nodes, stdout, JSON_INDENT(2));
    putchar('\n');
    json_decref(nodes);
}

static bool knows_all_leaders(const struct node_view *node)
{
    for (uint32_t i = 0; i < node->group_count; i++)
        if (node->groups[i].ordered && node->groups[i].leader == 0)
            return false;
    return true;
}

/* Of a node without a port for clients, only the others can tell. */
static bool is_up(const struct cluster *cluster, const struct node_view *node)
{
    char suspects[128];
    if (!node->portless)
        return node->reachable;
    suspects_print(cluster, node->node, suspects, sizeof suspects);
    return strcmp(suspects, "-") == 0;
}

static int verdict(const struct cluster *cluster)
{
    bool leader = false;
    FOR_EACH (node, cluster->figures)
        if (figure_holds(node, .superseded))
            return CLI_FAILED;
    for (size_t i = 0; i < cluster->count; i++) {
        if (!is_up(cluster, &cluster->nodes[i]) || !knows_all_leaders(&cluster->nodes[i]) ||
            cluster->nodes[i].lacks_quorum)
            return CLI_FAILED;
        for (uint32_t j = 0; j < cluster->nodes[i].group_count; j++)
            leader = leader || cluster->nodes[i].groups[j].leader != 0;
    }
    return leader ? CLI_OK : CLI_FAILED;
}

/* Such a cluster serves, so the exit status does not change. */
static void print_degraded(const struct cluster *cluster)
{
    json_t *groups = groups_of(cluster->figures);
    FOR_EACH (group, groups)
        if (figure(group, .asked_k) > figure(group, .k))
            printf("group %s is degraded: it has k = %.0f, and was set up with k = %.0f; `lockstep doctor` says what "
                   "to do\n",
                   figure_text(group, .name), figure(group, .k), figure(group, .asked_k));
    json_decref(groups);
}

static void print_verdict(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->figures)
        if (figure_holds(node, .superseded))
            printf("node %" PRIu32 " refuses all reads and writes, because a standby site was promoted; send the "
                   "clients there\n",
                   figure_id(node, .node));
    for (const struct node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++)
        if (node->lacks_quorum)
            printf("gateway %" PRIu32 " is connected with too few nodes to serve; `lockstep doctor` says why\n",
                   node->node);
        else if (!knows_all_leaders(node))
            printf("node %" PRIu32 " knows no leader of one or more groups; `lockstep doctor` says why\n", node->node);
}

/* A member that is cut off knows nothing of what it has missed, so its lag is measured against the other members.
 * True: in some group, that is more than the node has reported. */
static bool measure_lag(const json_t *node, const json_t *groups)
{
    bool is_more = false;
    FOR_EACH (own, figure_list(node, .groups)) {
        double lag = figure(figure_find(groups, .group, figure_id(own, .group)), .commit) - figure(own, .applied);
        if (figure_holds(own, .ordered) && lag > figure(own, .lag)) {
            json_object_set_new(own, "lag", json_real(lag));
            is_more = true;
        }
    }
    return is_more;
}

static void read_groups_again(json_t *node)
{
    struct cluster_link link;
    json_t *again = NULL;
    cluster_link_init(&link, cluster_login_of_process(TIMEOUT_MS), figure_text(node, .address));
    if (cluster_status(&link, &again) == CLUSTER_OK && figure(again, .node) == figure(node, .node))
        json_object_set(node, "groups", figure_at(again, .groups));
    cluster_close(&link);
    json_decref(again);
}

static bool was_asked_first(const json_t *node)
{
    const char *addresses = addresses_of_process();
    for (char address[CLUSTER_ADDRESS_SIZE]; addresses_next(&addresses, address, sizeof address);)
        if (strcmp(address, figure_text(node, .address)) == 0)
            return true;
    return false;
}

/* The answer that named the other nodes is older than theirs. What was committed in between is no lag. */
static void measure_lags(const json_t *nodes)
{
    json_t *groups = groups_of(nodes);
    FOR_EACH (node, nodes)
        if (measure_lag(node, groups) && was_asked_first(node)) {
            read_groups_again(node);
            (void)measure_lag(node, groups);
        }
    json_decref(groups);
}

/* False: no node has it. */
static bool keep_group(struct cluster *cluster, const char *name)
{
    bool found = false;
    for (struct node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < node->group_count; i++)
            if (strcmp(node->groups[i].name, name) == 0)
                node->groups[kept++] = node->groups[i];
        node->group_count = kept;
        found |= kept > 0;
    }
    for (size_t i = json_array_size(cluster->shards); i-- > 0;)
        if (strcmp(figure_text(json_array_get(cluster->shards, i), .name), name) != 0)
            json_array_remove(cluster->shards, i);
    return found;
}

struct wish {
    const char *group; /* NULL: all */
    uint32_t can_stop; /* 0: the table is wanted */
    int64_t wait_ns;
    bool json, clocks;
};

static int complain(enum cluster_outcome outcome, const char *why)
{
    bool runs = outcome == CLUSTER_BUSY || outcome == CLUSTER_BAD_TLS || outcome == CLUSTER_DENIED ||
                outcome == CLUSTER_REFUSED;
    const char *advice = runs ? "" : "; is a node running there? -p PORT or -a HOST:PORT names another";
    fprintf(stderr, "lockstep status: %s%s\n", why, outcome == CLUSTER_TIMEOUT ? CLUSTER_TIMEOUT_ADVICE : advice);
    return CLI_FAILED;
}

/* The caller frees the nodes, the shards and the figures. */
static enum cluster_outcome read_cluster(struct cluster *out, char why[CLUSTER_WHY_SIZE])
{
    json_t *nodes;
    enum cluster_outcome outcome = cluster_survey(cluster_login_of_process(TIMEOUT_MS), addresses_of_process(),
                                                  cluster_status, &nodes, why);
    if (outcome != CLUSTER_OK)
        return outcome;
    measure_lags(nodes);
    out->count = json_array_size(nodes);
    out->nodes = calloc(out->count, sizeof *out->nodes);
    for (size_t i = 0; out->nodes != NULL && i < out->count; i++)
        node_view_read(&out->nodes[i], json_array_get(nodes, i));
    out->shards = out->nodes != NULL ? shard_rows_of(nodes) : NULL;
    out->figures = out->nodes != NULL ? json_incref(nodes) : NULL;
    json_decref(nodes);
    snprintf(why, CLUSTER_WHY_SIZE, "there is no memory for the answers");
    return out->nodes != NULL ? CLUSTER_OK : CLUSTER_REFUSED;
}

static void print_cluster(const struct cluster *cluster)
{
    print_table(cluster);
    shard_rows_print(stdout, cluster->shards, SHARD_ROWS_MAX);
    print_replicas(cluster);
    site_lacks_print(stdout, cluster->figures);
    print_builds(cluster);
    print_fronts(cluster);
    print_routes(cluster);
    print_waits(cluster);
    print_troubles(cluster);
    print_clocks(cluster);
    print_wrong_answers(cluster);
    print_transactions(cluster);
    print_degraded(cluster);
    print_verdict(cluster);
}

/* The result of an attempt that has failed and printed nothing, because --wait allows another. */
enum { TRY_AGAIN = -1 };

static int show(const struct wish *wish, bool last)
{
    struct cluster cluster;
    char why[CLUSTER_WHY_SIZE];
    enum cluster_outcome outcome = read_cluster(&cluster, why);
    if (outcome != CLUSTER_OK)
        return !last && cluster_may_pass(outcome) ? TRY_AGAIN : complain(outcome, why);
    bool found = wish->group == NULL || keep_group(&cluster, wish->group);
    int result = verdict(&cluster);
    if (result != CLI_OK && !last)
        result = TRY_AGAIN;
    else if (!found)
        fprintf(stderr, "lockstep status: no node that answers has a group '%s'; GROUP.LIST names them\n", wish->group);
    else if (wish->clocks && !wish->json)
        clock_rows_print(stdout, cluster.figures);
    else
        (wish->json ? print_json : print_cluster)(&cluster);
    free(cluster.nodes);
    json_decref(cluster.shards);
    json_decref(cluster.figures);
    return result;
}

static int answer_can_stop(const struct wish *wish, bool last)
{
    char why[CLUSTER_WHY_SIZE];
    json_t *reasons, *pauses;
    enum cluster_outcome outcome = can_stop_ask(cluster_login_of_process(SURVEY_TIMEOUT_MS), addresses_of_process(),
                                                wish->can_stop, &reasons, &pauses, why);
    if (outcome != CLUSTER_OK)
        return !last && cluster_may_pass(outcome) ? TRY_AGAIN : complain(outcome, why);
    int result = json_array_size(reasons) == 0 ? CLI_OK : last ? CLI_FAILED : TRY_AGAIN;
    json_t *answer = json_pack("{s:I, s:b, s:o}", "node", (json_int_t)wish->can_stop, "can_stop", result == CLI_OK,
                               "reasons", reasons);
    if (result != TRY_AGAIN && wish->json) {
        json_dumpf(answer, stdout, JSON_INDENT(2));
        putchar('\n');
    } else if (result != TRY_AGAIN) {
        can_stop_print(stdout, wish->can_stop, reasons);
    }
    fflush(stdout);
    FOR_EACH (each, pauses)
        fprintf(stderr, "lockstep status: note: writes may pause until the view has changed in %s\n",
                json_string_value(each));
    json_decref(pauses);
    json_decref(answer);
    return result;
}

static int status(int argc, char **argv)
{
    struct wish wish = {0};
    subcommand_read(&cli_status, &wish, argc, argv);
    if (wish.can_stop != 0 && wish.group != NULL)
        subcommand_refuse(&cli_status, "--can-stop looks at all groups of the node, so it takes no --group");
    if (wish.clocks && (wish.can_stop != 0 || wish.group != NULL))
        subcommand_refuse(&cli_status, "--clocks shows nodes, so it takes neither --group nor --can-stop");
    int64_t until_ns = clock_monotone_ns() + wish.wait_ns;
    for (bool first = true;; first = false) {
        int result = (wish.can_stop != 0 ? answer_can_stop : show)(&wish, clock_monotone_ns() >= until_ns);
        if (result != TRY_AGAIN)
            return result;
        if (first)
            fputs("lockstep status: not yet; waiting\n", stderr);
        usleep(AGAIN_US);
    }
}

static const struct option options[] = {
    ADDRESS_OPTIONS,
    {"group", 'g', OPTION_TEXT, "NAME", OPTION_AT(struct wish, group), 1, .help = "show only this group"},
    {"clocks", 0, OPTION_ON, NULL, OPTION_AT(struct wish, clocks),
     .help = "show each node's offset, drift and error bound against the other clocks instead"},
    {"can-stop", 0, OPTION_NUMBER, "NODE", OPTION_AT(struct wish, can_stop), 1, 999999999,
     .help = "say only whether all groups keep a quorum if this node is stopped now, and if not, why"},
    {"wait", 0, OPTION_SECONDS, "TIME", OPTION_AT(struct wish, wait_ns), 0, 86400 * NS_PER_S,
     .help = "keep asking until the exit status would be 0, for at most this long"},
    {"output", 'o', OPTION_WORD, "table|json", OPTION_AT(struct wish, json), .help = "the output format"},
    REACH_OPTIONS,
    {0}};

const struct subcommand cli_status = {
    "status", "show every node and group of a running cluster", status, .options = options,
    .about =
        "Shows every node and group of a running cluster: node, process, role, term, commit and applied index, lag,\n"
        "duration of the last durable write, and by whom a node is suspected; of gateways, which node gave wrong\n"
        "answers; and transactions that have lasted a second. Of a node with more than 17 groups the table has the first,\n"
        "five that are in trouble, and a sum. The exit status is 0 if all nodes answer, belong to one cluster, and know\n"
        "the leader of each of their groups. A gateway must be connected with a quorum. A node without a port for\n"
        "clients need only be connected and not suspected. With --can-stop it is 0 if that node can be stopped.\n"
        "Otherwise it is 1."};
