/* lockstep status: every node and group of a running cluster.
 *
 * Asks one node, then all others that it names, by the addresses that they told it. Each row is what the node itself
 * says; suspicion is what the others think of it. */
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "base/escape.h"
#include "tools/cli.h"
#include "tools/reach_options.h"
#include "tools/watch/can_stop.h"
#include "tools/watch/clock_rows.h"
#include "tools/watch/findings.h"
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
    json_t *nodes;      /* of cluster_survey, each with its .shown_groups */
    json_t *shards;     /* shard_rows.h */
    const char *import; /* what is to be said of an unfinished one, or NULL */
};

static struct phrase escaped(const char *text)
{
    struct phrase phrase;
    (void)escape_text(phrase.text, sizeof phrase.text, span_string(text), "");
    return phrase;
}

/* A node's text, fit for a terminal. It lasts until the end of the statement. */
#define shown(object, path) escaped(figure_text(object, path)).text

static bool votes(const json_t *group)
{
    return figure(group, .voter) != 0;
}

/* Who suspects the node or does not reach it, as in "2,3". */
static struct phrase suspects_of(const struct cluster *cluster, const json_t *node, const char *nobody)
{
    struct phrase ids = {""};
    FOR_EACH (other, cluster->nodes) {
        const json_t *peer = figure_find(figure_list(other, .peers), .node, figure_id(node, .node));
        if (peer != NULL &&
            (!figure_holds(peer, .connected) || figure_holds(peer, .suspicion) || figure_holds(peer, .cut_off)))
            phrase_add(&ids, "%s%" PRIu32, ids.text[0] != '\0' ? "," : "", figure_id(other, .node));
    }
    return ids.text[0] != '\0' ? ids : phrase_of("%s", nobody);
}

static void add_row(struct table *table, const struct cluster *cluster, const json_t *node, const json_t *group)
{
    double sync_us = figure(node, .last_fsync_us);
    table_row(table, "%" PRIu32 "\t%s\t%lld\t%s\t%s\t%lld\t%lld\t%lld\t%lld\t%s\t%s%s", figure_id(node, .node),
              shown(node, .address), figure_integer(node, .pid), shown(group, .name), shown(group, .role),
              figure_integer(group, .term), figure_integer(group, .commit), figure_integer(group, .applied),
              figure_integer(group, .lag), sync_us >= 0 ? phrase_of("%.0f us", sync_us).text : "-",
              suspects_of(cluster, node, "-").text, votes(group) ? "" : " (does not vote)");
}

/* The first group, some that are in trouble, and a line for all. */
static void add_summary(struct table *table, const struct cluster *cluster, const json_t *node, const json_t *groups)
{
    uint32_t leads = 0, leaderless = 0, silent = 0, rows = 0;
    FOR_EACH (group, groups) {
        leads += figure_id(group, .leader) == figure_id(node, .node);
        leaderless += !figure_holds(group, .leader);
        silent += !votes(group);
        bool should_vote = !votes(group) && !figure_holds(group, .source);
        if (group_place == 0 || ((!figure_holds(group, .leader) || should_vote) && rows++ < TROUBLED_ROWS_MAX))
            add_row(table, cluster, node, group);
    }
    table_row(table,
              "%" PRIu32 "\thas %zu groups: leads %" PRIu32 ", knows no leader of %" PRIu32
              ", does not vote in %" PRIu32 "; --group NAME shows one",
              figure_id(node, .node), json_array_size(groups), leads, leaderless, silent);
}

static void add_silent(struct table *table, const struct cluster *cluster, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    struct phrase address = escaped(figure_text(node, .address)), why = escaped(figure_text(node, .silent)),
                  suspects = suspects_of(cluster, node, "-");
    if (figure_at(node, .foreign) != NULL)
        table_row(table, "%" PRIu32 "\t%s\t%s", id, address.text, why.text);
    else if (figure_holds(node, .portless))
        table_row(table, "%" PRIu32 "\t-\tup  %s, so it was not asked (suspected by %s)", id, why.text, suspects.text);
    else if (figure_holds(node, .refuses))
        table_row(table, "%" PRIu32 "\t%s\tup  login refused: %s (suspected by %s)", id, address.text, why.text,
                  suspects.text);
    else
        table_row(table, "%" PRIu32 "\t%s\tdown  %s (suspected by %s)", id,
                  address.text[0] != '\0' ? address.text : "?", why.text, suspects.text);
}

static void print_table(const struct cluster *cluster)
{
    struct table table = {.alignment = ""};
    table_row(&table, "NODE\tADDRESS\tPID\tGROUP\tROLE\tTERM\tCOMMIT\tAPPLIED\tLAG\tFSYNC\tSUSPECTED BY");
    FOR_EACH (node, cluster->nodes) {
        const json_t *groups = figure_list(node, .shown_groups);
        if (!survey_answered(node))
            add_silent(&table, cluster, node);
        else if (json_array_size(groups) > ROWS_MAX)
            add_summary(&table, cluster, node, groups);
        else
            FOR_EACH (group, groups)
                add_row(&table, cluster, node, group);
    }
    table_write(&table, false, stdout);
    table_clear(&table);
}

static long long lag_ms_of(const json_t *copy)
{
    return figure_at(copy, .lag_ms) != NULL ? figure_integer(copy, .lag_ms) : LLONG_MAX;
}

/* The group in which a replica is furthest behind; one whose lag is not known comes first. NULL: it has no copy. */
static const json_t *latest_copy(const json_t *node)
{
    const json_t *worst = NULL;
    FOR_EACH (group, figure_list(node, .shown_groups))
        if (strcmp(figure_text(group, .role), "replica") == 0 && (worst == NULL || lag_ms_of(group) > lag_ms_of(worst)))
            worst = group;
    return worst;
}

static void print_replicas(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes) {
        const json_t *group = figure_holds(node, .replica) ? latest_copy(node) : NULL;
        if (group == NULL)
            continue;
        printf("replica %" PRIu32 "%s%s ", figure_id(node, .node),
               figure_text(node, .site)[0] != '\0' ? " at site " : "", shown(node, .site));
        long long tenths = lag_ms_of(group) / 100 + 1;
        if (lag_ms_of(group) == LLONG_MAX)
            printf("has not caught up with group %s yet\n", shown(group, .name));
        else
            printf("is at most %.1f s behind (group %s, fed by node %" PRIu32 ")\n", (double)tenths / 10,
                   shown(group, .name), figure_id(group, .source));
    }
}

/* One read can fetch several blocks, and updates fetch values too, so the quotient may exceed 1. */
static struct phrase cold_share_of(const json_t *node)
{
    double reads = figure(node, .data.keys_read);
    return reads > 0 ? phrase_of("%.0f%%", 100 * fmin(figure(node, .data.cold_reads) / reads, 1)) : phrase_of("-");
}

static void print_data(const struct cluster *cluster)
{
    struct table table = {.alignment = ""};
    bool any = false;
    table_row(&table, "NODE\tDATA\tIN MEMORY\tMUST STAY THERE\tDISK ALLOWS\tCOLD READS\tFULL AT");
    FOR_EACH (node, cluster->nodes) {
        if (!data_exceeds_memory(node))
            continue;
        any = true;
        bool by_maxmemory = figure_holds(node, .effective_maxmemory);
        double keys_max = by_maxmemory ? figure(node, .effective_maxmemory) : figure(node, .key_bytes_max);
        table_row(&table, "%" PRIu32 "\t%s\t%s\t%s of %s\t%s\t%s\t%s (%s)", figure_id(node, .node),
                  amount_of_bytes(figure(node, .data.bytes)).text,
                  amount_of_bytes(figure(node, .data.in_memory_bytes)).text,
                  amount_of_bytes(figure(node, .data.resident_bytes)).text,
                  amount_of_bytes(figure(node, .data.resident_bytes_max)).text,
                  amount_of_bytes(figure(node, .data.disk_bytes_max)).text, cold_share_of(node).text,
                  amount_of_bytes(keys_max + figure(node, .service_bytes)).text,
                  by_maxmemory                              ? "maxmemory"
                  : figure_holds(node, .data.disk_is_first) ? "disk"
                                                            : "memory");
    }
    if (any) {
        putchar('\n');
        table_write(&table, false, stdout);
    }
    table_clear(&table);
}

static void print_builds(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes) {
        uint32_t id = figure_id(node, .node), level = figure_id(node, .level), newest = figure_id(node, .level_newest);
        if (!survey_answered(node))
            continue;
        printf("node %" PRIu32 " runs %s (commit %s, levels 1 to %" PRIu32 ")", id, shown(node, .version),
               figure_text(node, .build_commit)[0] != '\0' ? shown(node, .build_commit) : "unknown", newest);
        if (level != 0)
            printf(" at level %" PRIu32, level);
        bool holds = figure_id(node, .level_held_by) == id && level < newest;
        puts(holds ? ", and holds it until `lockstep level raise`" : "");
    }
}

static void print_fronts(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes)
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
    FOR_EACH (node, cluster->nodes)
        json_object_foreach (figure_at(node, .routes), name, counts) {
            char route[1100];
            (void)escape_text(route, sizeof route, span_string(name), "");
            printf("node %" PRIu32 " runs the route %s; moved: %.0f, dropped: %.0f, dead letters: %.0f\n",
                   figure_id(node, .node), route, figure(counts, .moved), figure(counts, .dropped),
                   figure(counts, .dead));
        }
}

/* Who does not take part yet, and what it waits for. */
static void print_waits(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes)
        if (figure_text(node, .waits)[0] != '\0')
            printf("node %" PRIu32 " waits: %s\n", figure_id(node, .node), shown(node, .waits));
}

/* Sentences about who refuses whom, who speaks something else, and whose address is wrong. */
static json_t *troubles_of(const json_t *node)
{
    json_t *troubles = json_array();
    if (figure_text(node, .trouble)[0] != '\0')
        json_array_append_new(troubles, json_string(shown(node, .trouble)));
    FOR_EACH (peer, figure_list(node, .peers))
        if (figure_text(peer, .trouble)[0] != '\0')
            json_array_append_new(troubles, json_string(shown(peer, .trouble)));
    return troubles;
}

static void print_troubles(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes) {
        json_t *troubles = troubles_of(node);
        FOR_EACH (trouble, troubles)
            printf("node %" PRIu32 ": %s\n", figure_id(node, .node), json_string_value(trouble));
        json_decref(troubles);
    }
}

/* A gateway has no majority to compare its clock with. */
static long long clock_error_ms_of(const json_t *node)
{
    return figure_holds(node, .gateway) ? 0 : figure_integer(node, .clock_error_ms);
}

static void print_clocks(const struct cluster *cluster)
{
    clock_summary_print(stdout, cluster->nodes);
    FOR_EACH (node, cluster->nodes)
        if (clock_error_ms_of(node) != 0)
            printf("node %" PRIu32 "'s clock is %.1f s %s the others'\n", figure_id(node, .node),
                   (double)llabs(clock_error_ms_of(node)) / 1000, clock_error_ms_of(node) < 0 ? "behind" : "ahead of");
}

/* What gateways found out about nodes. */
static void print_wrong_answers(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes)
        FOR_EACH (peer, figure_list(node, .peers))
            if (figure_holds(peer, .wrong_answers))
                printf("gateway %" PRIu32 ": node %" PRIu32 " gave a wrong answer to %lld requests\n",
                       figure_id(node, .node), figure_id(peer, .node), figure_integer(peer, .wrong_answers));
}

/* A node that lags or is cut off still has transactions that have ended. */
static const json_t *furthest_in(const struct cluster *cluster, const char *name)
{
    const json_t *furthest = NULL;
    double applied = 0;
    FOR_EACH (node, cluster->nodes)
        FOR_EACH (group, figure_list(node, .shown_groups))
            if (strcmp(figure_text(group, .name), name) == 0 && figure(group, .applied) > applied) {
                furthest = node;
                applied = figure(group, .applied);
            }
    return furthest;
}

static void print_transactions(const struct cluster *cluster)
{
    FOR_EACH (node, cluster->nodes)
        FOR_EACH (it, figure_list(node, .transactions))
            if (furthest_in(cluster, figure_text(it, .transaction->group)) == node)
                printf("transaction %s in group %s: %s, %.1f s old, waits for %s; keys held: %lld, commands waiting: "
                       "%lld\n",
                       shown(it, .id), shown(it, .transaction->group), shown(it, .state), figure(it, .age_ms) / 1000,
                       shown(it, .waits_for), figure_integer(it, .keys), figure_integer(it, .waiters));
}

/* ---- JSON ---- */

/* Gives `to` those figures of `from`, as texts or whole numbers. Those that are missing become "" or 0. */
static json_t *copied(json_t *to, const json_t *from, const struct figure *figures)
{
    for (; figures->path != NULL; figures++) {
        const json_t *value = figure_in(from, *figures);
        json_object_set_new(to, figure_name(*figures),
                            (figures->kind & FIGURE_TEXT) != 0 ? json_string(escaped(figure_text_of(value)).text)
                                                               : json_integer(figure_integer_of(value)));
    }
    return to;
}
#define COPY(to, from, ...) copied(to, from, (const struct figure[]){__VA_ARGS__, {}})

static json_t *transactions_json(const json_t *node)
{
    json_t *transactions = json_array();
    FOR_EACH (it, figure_list(node, .transactions))
        json_array_append_new(transactions,
                              COPY(json_object(), it, FIGURE(.id), FIGURE(.transaction->group), FIGURE(.state),
                                   FIGURE(.age_ms), FIGURE(.waits_for), FIGURE(.keys), FIGURE(.waiters)));
    return transactions;
}

static json_t *wrong_answers_json(const json_t *node)
{
    json_t *wrong = json_object();
    FOR_EACH (peer, figure_list(node, .peers))
        if (figure_holds(peer, .wrong_answers))
            json_object_set_new(wrong, amount_of_count(figure(peer, .node)).text,
                                json_integer(figure_integer(peer, .wrong_answers)));
    return wrong;
}

static json_t *groups_json(const json_t *node)
{
    json_t *groups = json_array();
    FOR_EACH (group, figure_list(node, .shown_groups)) {
        json_t *row = COPY(json_object(), group, FIGURE(.group), FIGURE(.name), FIGURE(.role), FIGURE(.term),
                           FIGURE(.leader), FIGURE(.commit), FIGURE(.applied), FIGURE(.lag));
        figure_set(row, .voter, json_boolean(votes(group)));
        COPY(row, group, FIGURE(.instance));
        if (figure_holds(group, .source))
            COPY(row, group, FIGURE(.source));
        if (figure_at(group, .lag_ms) != NULL)
            COPY(row, group, FIGURE(.lag_ms));
        json_array_append_new(groups, row);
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

static void add_answer(json_t *object, const struct cluster *cluster, const json_t *node)
{
    COPY(object, node, FIGURE(.pid));
    json_object_set_new(object, "release", json_string(shown(node, .version)));
    COPY(object, node, FIGURE(.build_commit), FIGURE(.level), FIGURE(.level_newest), FIGURE(.level_held_by),
         FIGURE(.last_fsync_us));
    if (figure_holds(node, .replica))
        COPY(object, node, FIGURE(.site));
    json_object_set_new(object, "site_lacks", site_lacks_of(cluster->nodes, node));
    figure_set(object, .groups, groups_json(node));
    figure_set(object, .transactions, transactions_json(node));
    figure_set(object, .clock_error_ms, json_integer(clock_error_ms_of(node)));
    figure_set(object, .clock, json_incref(figure_at(node, .clock)));
    figure_set(object, .data, json_incref(figure_at(node, .data)));
    figure_set(object, .fronts, json_incref(figure_at(node, .fronts)));
    figure_set(object, .routes, json_incref(figure_at(node, .routes)));
    json_object_set_new(object, "troubles", troubles_of(node));
    COPY(object, node, FIGURE(.waits));
    figure_set(object, .superseded, figure_holds(node, .superseded) ? json_true() : NULL);
    if (cluster->import != NULL)
        json_object_set_new(object, "unfinished_import", json_true());
    json_object_set_new(object, "wrong_answers_of", wrong_answers_json(node));
}

static void print_json(const struct cluster *cluster)
{
    json_t *nodes = json_array();
    FOR_EACH (node, cluster->nodes) {
        json_t *object = COPY(json_object(), node, FIGURE(.node), FIGURE(.address));
        json_object_set_new(object, "reachable", json_boolean(survey_answered(node)));
        json_object_set_new(object, "suspected_by", json_string(suspects_of(cluster, node, "").text));
        if (survey_answered(node))
            add_answer(object, cluster, node);
        else
            figure_set(object, .why, json_string(shown(node, .silent)));
        figure_set(object, .refuses, figure_holds(node, .refuses) ? json_true() : NULL);
        figure_set(object, .portless, figure_holds(node, .portless) ? json_true() : NULL);
        if (json_array_size(cluster->shards) > 0)
            figure_set(object, .shards, shards_json(cluster, figure_id(node, .node)));
        json_array_append_new(nodes, object);
    }
    json_dumpf(nodes, stdout, JSON_INDENT(2));
    putchar('\n');
    json_decref(nodes);
}

/* ---- the verdict ---- */

/* A member of a group that has one log should know its leader. */
static bool knows_all_leaders(const json_t *node)
{
    FOR_EACH (group, figure_list(node, .shown_groups))
        if (figure_holds(group, .ordered) && figure(group, .member) != 0 && !figure_holds(group, .leader))
            return false;
    return true;
}

/* A gateway names itself as the leader of `default` for as long as it reaches enough members to serve. */
static bool lacks_quorum(const json_t *node)
{
    const json_t *first = json_array_get(figure_list(node, .groups), 0);
    return figure_holds(node, .gateway) && first != NULL && !figure_holds(first, .leader);
}

/* Of a node without a port for clients, only the others can tell. */
static bool is_up(const struct cluster *cluster, const json_t *node)
{
    return figure_holds(node, .portless) ? suspects_of(cluster, node, "").text[0] == '\0' : survey_answered(node);
}

static int verdict(const struct cluster *cluster)
{
    bool leader = false;
    FOR_EACH (node, cluster->nodes) {
        if (figure_holds(node, .superseded) || !is_up(cluster, node) || !knows_all_leaders(node) || lacks_quorum(node))
            return CLI_FAILED;
        FOR_EACH (group, figure_list(node, .shown_groups))
            leader |= figure_holds(group, .leader);
    }
    return leader && cluster->import == NULL ? CLI_OK : CLI_FAILED;
}

/* Such a cluster serves, so the exit status does not change. */
static void print_degraded(const struct cluster *cluster)
{
    json_t *groups = groups_of(cluster->nodes);
    FOR_EACH (group, groups)
        if (figure(group, .asked_k) > figure(group, .k))
            printf("group %s is degraded: it has k = %.0f, and was set up with k = %.0f; `lockstep doctor` says what "
                   "to do\n",
                   figure_text(group, .name), figure(group, .k), figure(group, .asked_k));
    json_decref(groups);
}

static void print_verdict(const struct cluster *cluster)
{
    if (cluster->import != NULL)
        printf("%s; unless it still runs, run `lockstep import` with --replace, --abandon or --accept\n",
               cluster->import);
    FOR_EACH (node, cluster->nodes)
        if (figure_holds(node, .superseded))
            printf("node %" PRIu32 " refuses all reads and writes, because a standby site was promoted; send the "
                   "clients there\n",
                   figure_id(node, .node));
    FOR_EACH (node, cluster->nodes)
        if (lacks_quorum(node))
            printf("gateway %" PRIu32 " is connected with too few nodes to serve; `lockstep doctor` says why\n",
                   figure_id(node, .node));
        else if (!knows_all_leaders(node))
            printf("node %" PRIu32 " knows no leader of one or more groups; `lockstep doctor` says why\n",
                   figure_id(node, .node));
}

/* A member that is cut off knows nothing of what it has missed, so its lag is measured against the other members.
 * True: in some group, that is more than the node has reported. */
static bool measure_lag(const json_t *node, const json_t *groups)
{
    bool is_more = false;
    FOR_EACH (own, figure_list(node, .groups)) {
        double lag = figure(figure_find(groups, .group, figure_id(own, .group)), .commit) - figure(own, .applied);
        if (figure_holds(own, .ordered) && lag > figure(own, .lag)) {
            figure_set(own, .lag, json_real(lag));
            is_more = true;
        }
    }
    return is_more;
}

static void read_groups_again(json_t *node)
{
    char why[CLUSTER_WHY_SIZE];
    json_t *again;
    if (cluster_status_at(figure_text(node, .address), TIMEOUT_MS, &again, why) == CLUSTER_OK &&
        figure(again, .node) == figure(node, .node))
        figure_set(node, .groups, json_incref(figure_at(again, .groups)));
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

/* Shows the group with that name, or all for NULL. False: no node has it. */
static bool show_only(struct cluster *cluster, const char *name)
{
    bool found = name == NULL;
    FOR_EACH (node, cluster->nodes) {
        json_t *groups = json_array();
        FOR_EACH (group, figure_list(node, .groups))
            if (name == NULL || strcmp(figure_text(group, .name), name) == 0)
                json_array_append(groups, group);
        found |= json_array_size(groups) > 0;
        figure_set(node, .shown_groups, groups);
    }
    for (size_t i = json_array_size(cluster->shards); name != NULL && i-- > 0;)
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

static void print_cluster(const struct cluster *cluster)
{
    print_table(cluster);
    shard_rows_print(stdout, cluster->shards, SHARD_ROWS_MAX);
    print_data(cluster);
    print_replicas(cluster);
    site_lacks_print(stdout, cluster->nodes);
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
    enum cluster_outcome outcome = cluster_survey(cluster_login_of_process(TIMEOUT_MS), addresses_of_process(),
                                                  cluster_status, &cluster.nodes, why);
    if (outcome != CLUSTER_OK)
        return !last && cluster_may_pass(outcome) ? TRY_AGAIN : complain(outcome, why);
    measure_lags(cluster.nodes);
    cluster.shards = shard_rows_of(cluster.nodes);
    json_t *groups = groups_of(cluster.nodes);
    cluster.import = unfinished_import(cluster.nodes, groups);
    json_decref(groups);
    bool found = show_only(&cluster, wish->group);
    int result = verdict(&cluster);
    if (result != CLI_OK && !last)
        result = TRY_AGAIN;
    else if (!found)
        fprintf(stderr, "lockstep status: no node that answers has a group '%s'; GROUP.LIST names them\n", wish->group);
    else if (wish->clocks && !wish->json)
        clock_rows_print(stdout, cluster.nodes);
    else
        (wish->json ? print_json : print_cluster)(&cluster);
    json_decref(cluster.shards);
    json_decref(cluster.nodes);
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
        "clients need only be connected and not suspected. It is 1 while an import is unfinished.\n"
        "With --can-stop it is 0 if that node can be stopped.\n"
        "Otherwise it is 1."};
