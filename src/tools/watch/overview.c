/* What is shown of a cluster (overview.h). */
#include "tools/watch/overview.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "tools/watch/findings.h"
#include "tools/watch/quorums.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

enum { SLOW_MAX = 10, QUEUES_MAX = 20 };

struct pick {
    struct figure name, source;
};
#define PICK(name, source) {FIGURE_ENTRY(name), FIGURE_ENTRY(source)}

/* Adds a row with those of the figures that are there, and returns it. */
static json_t *add_row(json_t *rows, const json_t *from, const struct pick *picks)
{
    json_t *row = json_object();
    for (; picks->name.path != NULL; picks++) {
        const json_t *value = figure_in(from, picks->source);
        if (json_is_string(value))
            json_object_set_new(row, figure_name(picks->name),
                                printable(json_string_value(value), json_string_length(value)));
        else if (json_is_number(value) && fabs(json_number_value(value)) < 0x1p63)
            json_object_set_new(row, figure_name(picks->name), json_integer((json_int_t)json_number_value(value)));
    }
    return json_array_append_new(rows, row) == 0 ? row : NULL;
}

static const char *role_of(const json_t *node)
{
    if (!survey_answered(node))
        return figure_holds(node, .refuses) ? "login refused" : survey_finds_up(node) ? "not asked" : "no answer";
    return figure_holds(node, .gateway) ? "gateway" : figure_text(json_array_get(figure_list(node, .groups), 0), .role);
}

static void add_member(json_t *rows, const json_t *node, const json_t *balancer)
{
    static const struct pick picks[] = {
        PICK(.node, .node),
        PICK(.address, .address),
        PICK(.silent, .silent),
        PICK(.queues_unread, .queues_unread),
        PICK(.version, .version),
        PICK(.uptime_ms, .uptime_ms),
        PICK(.overview->clients, .info.connected_clients),
        PICK(.commands_per_s, .info.instantaneous_ops_per_sec),
        PICK(.memory_bytes, .info.used_memory_rss),
        PICK(.write_usual_us, .disk.writes.usual_us),
        PICK(.write_worst_us, .disk.writes.worst_us),
        PICK(.free_bytes, .disk.free_bytes),
        {},
    };
    json_t *row = add_row(rows, node, picks);
    if (data_exceeds_memory(node))
        figure_set(row, .data, json_incref(figure_at(node, .data)));
    figure_set(row, .role, printable_text(role_of(node)));
    json_object_set_new(row, "up", json_boolean(survey_finds_up(node)));
    figure_set(
        row, .drain,
        json_incref(figure_at(figure_find(figure_list(balancer, .nodes), .node, figure_id(node, .node)), .drain)));
    if (!figure_holds(row, .write_worst_us))
        json_object_del(row, FIGURE_NAME(.write_worst_us));
}

static const json_t *member_of(const json_t *node, uint32_t group)
{
    return figure_holds(node, .gateway) ? NULL : figure_find(figure_list(node, .groups), .group, group);
}

/* Who votes, since the others remember a leader that is gone; then who knows a leader, then who has seen most
 * committed. Terms come last: they begin anew with new members. */
static bool knows_better(const json_t *member, const json_t *other)
{
    if (figure_holds(member, .voter) != figure_holds(other, .voter))
        return figure_holds(member, .voter);
    if (figure_holds(member, .leader) != figure_holds(other, .leader))
        return figure_holds(member, .leader);
    if (figure(member, .commit) != figure(other, .commit))
        return figure(member, .commit) > figure(other, .commit);
    return figure(member, .term) > figure(other, .term);
}

/* Those that run, but do not tell whether they vote. */
static json_t *unexamined_members(const json_t *nodes, const json_t *group)
{
    json_t *ids = json_array();
    FOR_EACH (id, figure_list(group, .member_ids)) {
        const json_t *node = figure_find(nodes, .node, id_in(id));
        if (!survey_answered(node) && survey_finds_up(node))
            json_array_append_new(ids, json_integer(id_in(id)));
    }
    return ids;
}

static void add_group(json_t *rows, const json_t *nodes, const json_t *best)
{
    static const struct pick picks[] = {
        PICK(.group, .group),     PICK(.name, .name),     PICK(.protocol, .protocol),
        PICK(.leader, .leader),   PICK(.term, .term),     PICK(.keys, .items),
        PICK(.members, .members), PICK(.commit, .commit), PICK(.bytes, .bytes),       {},
    };
    char voting[CLUSTER_NODES_MAX * 12] = "";
    size_t length = 0;
    FOR_EACH (node, nodes) {
        const json_t *member = member_of(node, figure_id(best, .group));
        if (member != NULL && knows_better(member, best))
            best = member;
        if (figure_holds(member, .voter))
            length += (size_t)snprintf(voting + length, sizeof voting - length, "%s%u", length > 0 ? "," : "",
                                       figure_id(node, .node));
    }
    json_t *row = add_row(rows, best, picks);
    figure_set(row, .voting, json_string(voting));
    json_object_set_new(row, "unexamined", unexamined_members(nodes, best));
    const json_t *leader = figure_find(nodes, .node, figure_id(best, .leader));
    bool only_remembered = !figure_holds(best, .voter) && leader != NULL && !survey_finds_up(leader);
    if (!figure_holds(best, .leader) || only_remembered || figure(best, .ordered) == 0)
        json_object_del(row, FIGURE_NAME(.leader));
}

/* The new shard of a split is not listed until the split has ended. Until then its keys count for the giver. */
static bool is_part_of_split(const json_t *nodes, const json_t *group)
{
    const json_t *shards = shards_listed(nodes);
    uint32_t number = figure_id(group, .group);
    return number != 0 && figure_find(shards, .receiver, number) != NULL && figure_find(shards, .group, number) == NULL;
}

static void add_link(json_t *rows, const json_t *node, const json_t *peer)
{
    static const struct pick picks[] = {
        PICK(.to, .node), PICK(.usual_us, .round_trips.usual_us), PICK(.worst_us, .round_trips.worst_us), {}};
    json_t *row = add_row(rows, peer, picks);
    figure_set(row, .from, json_integer(figure_id(node, .node)));
    figure_set(row, .fault, json_string(link_fault(node, peer).text));
    if (!figure_holds(peer, .connected) || !figure_holds(peer, .round_trips.count)) {
        json_object_del(row, FIGURE_NAME(.usual_us));
        json_object_del(row, FIGURE_NAME(.worst_us));
    }
}

static void add_doubt(json_t *rows, const json_t *node, const json_t *group, double count, const char *what)
{
    if (!(count > 0 && count < 0x1p63))
        return;
    json_t *row = add_row(rows, group, (const struct pick[]){PICK(.overview->group, .name), {}});
    figure_set(row, .node, json_integer(figure_id(node, .node)));
    figure_set(row, .count, json_integer((json_int_t)count));
    figure_set(row, .what, json_string(what));
}

static void add_doubts(json_t *rows, const json_t *node)
{
    add_doubt(rows, node, NULL, figure(node, .counters.indeterminate), "answered INDETERMINATE since its start");
    FOR_EACH (group, figure_list(node, .groups)) {
        add_doubt(rows, node, group, figure(group, .doubts), "last write unreadable; the others are asked for it");
        add_doubt(rows, node, group, figure(group, .pending_updates), "writes not yet answered");
        add_doubt(rows, node, group, figure(group, .last) - figure(group, .commit), "in the log, not yet committed");
    }
}

static bool is_later(const json_t *command, const json_t *other)
{
    return figure(command, .time_s) > figure(other, .time_s);
}

/* The queue whose messages have waited longest comes first, then the one with more dead letters. */
static bool is_more_urgent(const json_t *queue, const json_t *other)
{
    if (figure(queue, .queue->age) != figure(other, .queue->age))
        return figure(queue, .queue->age) > figure(other, .queue->age);
    if (figure(queue, .queue->dead) != figure(other, .queue->dead))
        return figure(queue, .queue->dead) > figure(other, .queue->dead);
    return strcmp(figure_text(queue, .key), figure_text(other, .key)) < 0;
}

static bool has_failed_read(const json_t *node)
{
    FOR_EACH (group, figure_list(node, .groups))
        if (figure_at(group, .read_failure) != NULL)
            return true;
    return false;
}

static void add_queues(json_t *rows, json_t *seen, const json_t *node)
{
    FOR_EACH (queue, figure_list(node, .queues)) {
        struct phrase name = phrase_of("%u %s", figure_id(queue, .db), figure_text(queue, .key));
        if (json_object_get(seen, name.text) != NULL)
            continue;
        json_object_set_new_nocheck(seen, name.text, json_true());
        insert_in_order(rows, queue, is_more_urgent, QUEUES_MAX);
    }
}

/* Several nodes have a copy of each queue. The first that lists it is believed, but a node whose reads fail may have
 * old copies, so it comes last. */
static void set_queues(json_t *overview, const json_t *nodes)
{
    json_t *rows = json_array(), *seen = json_object();
    bool is_cut = false;
    for (int failed = 0; failed <= 1; failed++)
        FOR_EACH (node, nodes) {
            is_cut |= figure_holds(node, .queues_cut);
            if (has_failed_read(node) == failed)
                add_queues(rows, seen, node);
        }
    size_t count = json_object_size(seen);
    struct phrase more = {""};
    if (count > QUEUES_MAX)
        more = phrase_of("and %s%zu more%s", is_cut ? "at least " : "", count - QUEUES_MAX,
                         is_cut ? "; QUEUE.LIST shows up to 1000 of each node" : "; QUEUE.LIST shows them");
    figure_set(overview, .queues, rows);
    figure_set(overview, .queue_count, json_integer((json_int_t)count));
    figure_set(overview, .queues_more, json_string(more.text));
    json_decref(seen);
}

/* Sentences that say at which nodes a list could not be read, and why. */
static json_t *unread_lists(const json_t *nodes, struct figure field, const char *list, bool with_silent)
{
    json_t *sentences = json_array(), *tally = json_object();
    FOR_EACH (node, nodes) {
        const char *why = survey_answered(node) ? figure_text_of(figure_in(node, field))
                          : with_silent         ? role_of(node)
                                                : "";
        if (why[0] != '\0')
            tally_add(tally, why, figure_at(node, .node));
    }
    TALLY_EACH (why, ids, tally)
        json_array_append_new(sentences,
                              json_sprintf("%s of %s could not be read: %s", list, tally_nodes(ids).text, why));
    json_decref(tally);
    return sentences;
}

json_t *overview_of(const json_t *nodes)
{
    json_t *members = json_array(), *groups = json_array(), *links = json_array();
    json_t *doubts = json_array(), *slow = json_array(), *balancer = shard_balancer_of(nodes);
    const char *cluster = "";
    FOR_EACH (node, nodes) {
        if (survey_answered(node))
            cluster = figure_text(node, .cluster);
        add_member(members, node, balancer);
        add_doubts(doubts, node);
        FOR_EACH (command, figure_list(node, .slow))
            insert_in_order(slow, command, is_later, SLOW_MAX);
        if (figure_holds(node, .gateway))
            continue;
        FOR_EACH (group, figure_list(node, .groups))
            if (figure_find(groups, .group, figure_id(group, .group)) == NULL && !is_part_of_split(nodes, group))
                add_group(groups, nodes, group);
        FOR_EACH (peer, figure_list(node, .peers))
            if (!figure_holds(peer, .gateway))
                add_link(links, node, peer);
    }
    json_t *overview = json_object();
    figure_set(overview, .cluster, printable_text(cluster));
    figure_set(overview, .findings, findings_of(nodes));
    figure_set(overview, .overview->members, members);
    figure_set(overview, .groups, groups);
    figure_set(overview, .links, links);
    figure_set(overview, .overview->doubts, doubts);
    figure_set(overview, .slow, slow);
    figure_set(overview, .shards, shard_rows_of(nodes));
    figure_set(overview, .balancer, balancer);
    set_queues(overview, nodes);
    figure_set(overview, .overview->slow_unread, unread_lists(nodes, FIGURE(.slow_unread), "The slow log", true));
    figure_set(overview, .overview->queues_unread,
               unread_lists(nodes, FIGURE(.queues_unread), "The queues", figure_holds(overview, .queue_count)));
    return overview;
}
