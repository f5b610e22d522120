/* The nodes of a cluster, for a repair (repair_internal.h). */
#include <unistd.h>

#include "base/ids.h"
#include "host/real/clock.h"
#include "service/directory/directory_shards.h"
#include "tools/shards/repair_internal.h"

enum { ANSWER_MS = 5000, WORDS_MAX = 5 + ROSTER_MEMBERS_MAX };

enum cluster_outcome witness_ask(struct witness *witness, const char *command, const uint64_t *numbers, uint32_t count,
                                 const struct span *bytes, struct resp_value *out)
{
    char texts[WORDS_MAX][24];
    const char *words[WORDS_MAX + 1] = {command};
    size_t sizes[WORDS_MAX] = {strlen(command)};
    for (uint32_t i = 0; i < count; i++) {
        sizes[1 + i] = (size_t)snprintf(texts[i], sizeof texts[i], "%" PRIu64, numbers[i]);
        words[1 + i] = texts[i];
    }
    if (bytes != NULL) {
        words[1 + count] = bytes->size > 0 ? (const char *)bytes->data : "";
        sizes[1 + count] = bytes->size;
    }
    return cluster_ask_sized(&witness->link, words, sizes, out);
}

enum cluster_outcome witness_look(struct witness *witness, uint32_t group)
{
    struct resp_value answer;
    enum cluster_outcome outcome = witness_ask(witness, "REPAIR.LOOK", &(uint64_t){group}, 1, NULL, &answer);
    const struct resp_value *at = answer.items;
    if (outcome == CLUSTER_OK && (answer.count < LOOK_PLACES || at[LOOK_NODE].integer != witness->id))
        outcome = cluster_fail(&witness->link, CLUSTER_UNREACHABLE, "%s is another node now", witness->link.address);
    witness->answers = outcome == CLUSTER_OK;
    if (witness->answers) {
        witness->has_copy = at[LOOK_HAS_COPY].integer != 0;
        witness->copy = (struct repair_copy){.instance = (uint32_t)at[LOOK_INSTANCE].integer,
                                             .index = (uint64_t)at[LOOK_INDEX].integer,
                                             .time_ns = at[LOOK_TIME].integer,
                                             .votes = at[LOOK_VOTES].integer != 0,
                                             .leads = at[LOOK_LEADS].integer != 0,
                                             .is_suspended = at[LOOK_IS_SUSPENDED].integer != 0};
        witness->progress = (struct repair_progress){.transfer = (uint32_t)at[LOOK_TRANSFER].integer,
                                                     .edge = (uint32_t)at[LOOK_EDGE].integer,
                                                     .sealed_edge = (uint32_t)at[LOOK_SEALED_EDGE].integer,
                                                     .sealed_attempt = (uint64_t)at[LOOK_SEALED_ATTEMPT].integer,
                                                     .generation = (uint64_t)at[LOOK_GENERATION].integer,
                                                     .may_decide = at[LOOK_MAY_DECIDE].integer != 0};
        witness->is_unfinished = at[LOOK_IS_UNFINISHED].integer != 0;
        if (!repair_record_decode(span_of(at[LOOK_RECORD].text, at[LOOK_RECORD].size), &witness->record))
            witness->record = (struct repair_record){0};
    }
    resp_value_free(&answer);
    return outcome;
}

bool repair_look_at(struct repair *repair, uint32_t group, struct witness *leader, struct witness *latest)
{
    *leader = *latest = (struct witness){0};
    for (struct witness *at = repair->witnesses; at < repair->witnesses + repair->witness_count; at++) {
        struct witness other = *at;
        bool answers = at->answers && witness_look(&other, group) == CLUSTER_OK;
        at->link = other.link;
        if (answers && other.copy.leads && other.copy.index >= leader->copy.index)
            *leader = other;
        if (answers && other.record.index >= latest->record.index)
            *latest = other;
    }
    return leader->copy.leads;
}

/* The goals of `default` may change between a node's look and its write, and then nothing is recorded. */
void repair_record(struct witness *first, const struct repair_wish *wish, const char *name)
{
    uint64_t numbers[3 + ROSTER_MEMBERS_MAX] = {wish->group, wish->after, wish->ticket};
    for (uint32_t i = 0; i < wish->count; i++)
        numbers[3 + i] = wish->nodes[i];
    for (int64_t until_ns = clock_monotone_ns() + PATIENCE_S * NS_PER_S;; usleep(LOOK_US)) {
        struct resp_value answer;
        enum cluster_outcome outcome = witness_ask(first, "REPAIR.BEGIN", numbers, 3 + wish->count, NULL, &answer);
        struct phrase why = phrase_of("%s", outcome != CLUSTER_OK ? first->link.why : "the cluster is too busy");
        resp_value_free(&answer);
        if (witness_look(first, wish->group) == CLUSTER_OK && first->record.ticket == wish->ticket)
            return;
        if ((outcome != CLUSTER_OK && !cluster_may_pass(outcome)) || clock_monotone_ns() > until_ns)
            moving_fail("the repair of %s has not begun: %s", name, why.text);
    }
}

const char *repair_name_of(const struct repair *repair, uint32_t number)
{
    const struct directory_group *group = directory_find_number(&repair->directory, number);
    return number == 0 ? "default" : group != NULL ? group->name : "a group that was dropped";
}

/* ---- the survey ---- */

static json_t *ask_cluster(const struct repair *repair, const char *command)
{
    json_t *reply = shard_ask(repair->client, (const char *const[]){command, NULL});
    if (reply == NULL)
        moving_fail("nothing was changed");
    return reply;
}

static const json_t *find_shard(const json_t *shards, const char *name)
{
    FOR_EACH (shard, shards)
        if (strcmp(figure_text(shard, .name), name) == 0)
            return shard;
    moving_fail("there is no shard of that name; `lockstep shard list` shows the names in its first column");
}

static void add_witness(struct repair *repair, const json_t *node, const json_t *shard)
{
    struct witness *witness = &repair->witnesses[repair->witness_count++];
    const char *address = figure_text(node, .client_address);
    witness->id = figure_id(node, .node);
    FOR_EACH (id, figure_list(shard, .shard_row->members))
        witness->is_member |= json_integer_value(id) == witness->id;
    cluster_link_init(&witness->link, cluster_login_of_process(ANSWER_MS), address);
    enum cluster_outcome outcome = address[0] != '\0' ? witness_look(witness, figure_id(shard, .group))
                                                      : CLUSTER_UNREACHABLE;
    if (outcome != CLUSTER_OK && !cluster_may_pass(outcome))
        moving_fail("node %u may have a copy, and cannot be asked: %s", witness->id, witness->link.why);
    if (witness->answers && (repair->latest == NULL || witness->record.index > repair->latest->record.index))
        repair->latest = witness;
}

static void read_directory(struct repair *repair)
{
    struct resp_value answer;
    directory_init(&repair->directory, moving_heap());
    struct witness *witness = &repair->witnesses[repair->latest - repair->witnesses];
    if (witness_ask(witness, "GROUP.DIRECTORY", NULL, 0, NULL, &answer) != CLUSTER_OK)
        moving_fail("%s; a repair needs a majority of the group default", witness->link.why);
    if (!directory_decode(span_of(answer.text, answer.size), &repair->directory))
        moving_fail("this build cannot read the cluster's list of groups; use the one that the nodes run");
    resp_value_free(&answer);
}

void repair_survey(struct repair *repair, const char *name)
{
    json_t *shards = ask_cluster(repair, "SHARD.LIST"), *text = ask_cluster(repair, "MEMBER.LIST");
    json_t *members = json_is_string(text) ? json_loads(json_string_value(text), JSON_DECODE_INT_AS_REAL, NULL) : NULL;
    const json_t *shard = find_shard(shards, name);
    FOR_EACH (node, figure_list(members, .nodes))
        if (repair->witness_count < ROSTER_NODES_MAX)
            add_witness(repair, node, shard);
    if (repair->latest == NULL)
        moving_fail("no node answers at the address that the cluster has for it");
    read_directory(repair);
    if ((repair->shard = directory_find(&repair->directory, span_string(name))) == NULL)
        moving_fail("%s has just been dropped", name);
    json_decref(members);
    json_decref(text);
    json_decref(shards);
}

/* ---- the new members ---- */

static bool shares_zone(const struct repair_wish *wish, const json_t *nodes, const json_t *node)
{
    for (uint32_t i = 0; i < wish->count; i++)
        if (strcmp(figure_text(figure_find(nodes, .node, wish->nodes[i]), .zone), figure_text(node, .zone)) == 0)
            return true;
    return false;
}

/* Lower is better; -1: it cannot be a member. The balancer improves on the choice later. */
static long long rank_of(const struct witness *witness, const json_t *nodes, const struct repair_wish *wish,
                         uint64_t bytes)
{
    const json_t *node = figure_find(nodes, .node, witness->id);
    long long used = figure_integer(node, .bytes), capacity = figure_integer(node, .capacity);
    bool has_room = witness->has_copy || capacity == 0 || used + (long long)bytes <= capacity;
    if (!witness->answers || node == NULL || figure_holds(node, .replica) || !has_room || witness->copy.is_suspended ||
        ids_have(wish->nodes, wish->count, witness->id))
        return -1;
    int drawbacks = 4 * (figure_integer(node, .draining) != 0) + 2 * shares_zone(wish, nodes, node) +
                    !witness->is_member;
    return (long long)drawbacks << 56 | used;
}

struct witness *repair_choose_members(struct repair *repair, const struct witness *source, uint64_t bytes,
                                      struct repair_wish *out)
{
    json_t *status = ask_cluster(repair, "SHARD.STATUS"), *nodes = figure_at(status, .nodes);
    struct witness *first = NULL;
    while (out->count < figure_integer(status, .copies) && out->count < ROSTER_MEMBERS_MAX) {
        struct witness *best = NULL;
        long long best_rank = 0;
        for (struct witness *at = repair->witnesses; at < repair->witnesses + repair->witness_count; at++) {
            long long rank = rank_of(at, nodes, out, bytes);
            rank = rank > 0 && at == source ? 0 : rank;
            if (rank >= 0 && (best == NULL || rank < best_rank)) {
                best = at;
                best_rank = rank;
            }
        }
        if (best == NULL)
            break;
        first = first != NULL ? first : best;
        out->nodes[out->count++] = best->id;
    }
    json_decref(status);
    if (first == NULL)
        moving_fail("no node has room for the shard's %s; add a machine", amount_of_bytes((double)bytes).text);
    return first;
}
