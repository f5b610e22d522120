/* Findings about groups that cannot serve their keys (findings.h). Groups with the same problem share one finding. */
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

enum { DROPS_MAX = 20, ELECTION_LONG_US = 10000000 };

static bool lists_as_shard(const json_t *node, const json_t *group)
{
    return figure_find(figure_list(node, .shards), .group, figure_id(group, .group)) != NULL;
}

bool group_is_shard(const json_t *nodes, const json_t *group)
{
    FOR_EACH (node, nodes)
        if (lists_as_shard(node, group))
            return true;
    return false;
}

/* Its members hear each other no more, even if they are all up. */
static bool is_being_repaired(const json_t *nodes, const json_t *group)
{
    FOR_EACH (node, nodes) {
        const json_t *shard = figure_find(figure_list(node, .shards), .group, figure_id(group, .group));
        if (strcmp(figure_text(shard, .state), "repairing") == 0 && !node_is_cut_off(nodes, node))
            return true;
    }
    return false;
}

/* The nodes are examined one after another, so some may have answered before a split ended. */
static bool answered_before_split(const json_t *nodes, const json_t *node, const json_t *group)
{
    return survey_answered(node) && group_at(node, group) == NULL && !lists_as_shard(node, group) &&
           group_is_shard(nodes, group) && !node_is_cut_off(nodes, node);
}

/* Why a member does not count towards its group's quorum; NULL if it does, or may. A node that the others hear is
 * presumed to work, even if it could not be examined. */
static const char *absence(const json_t *nodes, const json_t *group, uint32_t id)
{
    const json_t *node = figure_find(nodes, .node, id);
    if (answered_before_split(nodes, node, group))
        return NULL;
    if (survey_answered(node) || figure_at(node, .foreign) != NULL)
        return node_is_cut_off(nodes, node) ? "is cut off" : member_defect(node, group);
    FOR_EACH (other, nodes)
        if (survey_answered(other) && node_hears(other, id))
            return NULL;
    return node == NULL ? "is not connected" : node_is_down(nodes, id) ? "is down" : "does not answer";
}

/* Writes why the group has no quorum; false if it has one. */
static bool lacks_quorum(const json_t *nodes, const json_t *group, struct phrase *why)
{
    if (is_being_repaired(nodes, group)) {
        phrase_add(why, "a repair has begun and has not finished");
        return true;
    }
    json_t *present = json_array();
    bool all_examined = true;
    FOR_EACH (id, figure_list(group, .member_ids)) {
        const char *reason = absence(nodes, group, id_in(id));
        if (reason != NULL) {
            phrase_add(why, "%snode %u %s", why->text[0] != '\0' ? ", " : "", id_in(id), reason);
            continue;
        }
        json_array_append(present, id);
        all_examined = all_examined && survey_answered(figure_find(nodes, .node, id_in(id)));
    }
    uint32_t quorum = group_quorum(group);
    bool lacks = json_array_size(present) < quorum;
    if (!lacks && all_examined && quorum_linked(nodes, present, quorum) < quorum) {
        phrase_add(why, "%s%s cannot reach each other", why->text[0] != '\0' ? ", and " : "",
                   tally_nodes(present).text);
        lacks = true;
    }
    json_decref(present);
    return lacks;
}

bool group_has_quorum(const json_t *nodes, const json_t *group)
{
    return !lacks_quorum(nodes, group, &(struct phrase){""});
}

static const json_t *first_member(const json_t *nodes, const json_t *group)
{
    FOR_EACH (node, nodes)
        if (group_at(node, group) != NULL)
            return node;
    return NULL;
}

/* The members whose data may be gone: those that are down, and those that answer but have nothing to vote with. */
static json_t *possibly_lost(const json_t *nodes, const json_t *group)
{
    json_t *ids = json_array();
    FOR_EACH (id, figure_list(group, .member_ids)) {
        const json_t *node = figure_find(nodes, .node, id_in(id));
        bool has_data = figure_holds(group_at(node, group), .voter) || member_is_suspended(node, group);
        if (node_is_down(nodes, id_in(id)) || (survey_answered(node) && !has_data))
            json_array_append(ids, id);
    }
    return ids;
}

static bool may_be_beyond_repair(const json_t *nodes, const json_t *group)
{
    json_t *lost = possibly_lost(nodes, group);
    bool fatal = json_array_size(lost) + group_quorum(group) > json_array_size(figure_list(group, .member_ids));
    json_decref(lost);
    return fatal;
}

/* Groups that miss the same members may differ in size, so that some of them can still come back. */
static void remedy_drop(struct advice advice, const json_t *groups, const char *when)
{
    const json_t *nodes = advice.exam->nodes;
    json_t *doomed = json_array();
    FOR_EACH (group, groups)
        if (!group_is_shard(nodes, group) && may_be_beyond_repair(nodes, group))
            json_array_append(doomed, group);
    if (json_array_size(doomed) > 0)
        remedy_begin(advice, "%s, and you can do without the keys of %s", when, tally_groups(doomed).text);
    for (size_t i = 0; i < json_array_size(doomed) && i < DROPS_MAX; i++) {
        const json_t *group = json_array_get(doomed, i);
        step_redis(advice, first_member(nodes, group),
                   phrase_of("GROUP.DROP %s FORCE", shell_word(figure_text(group, .name)).text).text);
    }
    json_decref(doomed);
}

/* Returns whether all of the groups are shards. */
static bool remedy_repair(struct advice advice, const json_t *groups, const char *when)
{
    const json_t *nodes = advice.exam->nodes;
    json_t *doomed = json_array();
    bool all = true;
    FOR_EACH (group, groups) {
        all &= group_is_shard(nodes, group);
        if (group_is_shard(nodes, group) && (may_be_beyond_repair(nodes, group) || is_being_repaired(nodes, group)))
            json_array_append(doomed, group);
    }
    if (json_array_size(doomed) > 0)
        remedy_begin(advice, "%s, see what a repair of %s would lose. The command then says how to accept that", when,
                     tally_groups(doomed).text);
    for (size_t i = 0; i < json_array_size(doomed) && i < DROPS_MAX; i++) {
        const char *name = figure_text(json_array_get(doomed, i), .name);
        step_lockstep(advice, phrase_of("shard repair %s", shell_word(name).text).text);
    }
    json_decref(doomed);
    return all;
}

static void advise_on_loss(struct advice advice, const json_t *groups)
{
    const json_t *nodes = advice.exam->nodes, *group = json_array_get(groups, 0);
    const json_t *first = figure_find(advice.exam->groups, .group, 0);
    json_t *lost = possibly_lost(nodes, group);
    struct phrase when = phrase_of("If the data of %s is lost for good", tally_nodes(lost).text);
    bool has_default = first != NULL && group_has_quorum(nodes, first);
    if (is_being_repaired(nodes, group))
        when = phrase_of("If `lockstep shard repair` is not running any more");
    else
        remedy_start_down(advice, lost);
    bool are_repaired = has_default && remedy_repair(advice, groups, when.text);
    if (!are_repaired && may_be_beyond_repair(nodes, group) &&
        json_array_size(lost) < json_array_size(figure_list(group, .member_ids)))
        remedy_recover(advice, lost, when.text);
    if (has_default)
        remedy_drop(advice, groups, when.text);
    json_decref(lost);
}

/* The examined groups, and the shards of which no member answers. Only the directory knows of those. */
static json_t *with_silent_shards(const struct exam *exam)
{
    json_t *groups = json_copy((json_t *)exam->groups), *shards = shard_rows_of(exam->nodes);
    const char *protocol = figure_text(figure_find(exam->groups, .group, 0), .protocol);
    FOR_EACH (shard, shards) {
        json_t *members = figure_at(shard, .shard_row->members);
        bool silent = json_array_size(members) > 0;
        FOR_EACH (id, members) {
            const json_t *node = figure_find(exam->nodes, .node, id_in(id));
            silent &= node != NULL && !survey_answered(node);
        }
        if (silent && figure_find(groups, .group, figure_id(shard, .group)) == NULL)
            json_array_append_new(groups,
                                  json_pack("{s:O, s:O, s:s, s:O, s:I}", FIGURE_NAME(.group), figure_at(shard, .group),
                                            FIGURE_NAME(.name), figure_at(shard, .name), FIGURE_NAME(.protocol),
                                            protocol, FIGURE_NAME(.member_ids), members, FIGURE_NAME(.members),
                                            (json_int_t)json_array_size(members)));
    }
    json_decref(shards);
    return groups;
}

static const char *standby_hint(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes)
        if (figure_holds(node, .replica) &&
            (figure_text(node, .follows)[0] == '\0' || strcmp(figure_text(node, .follows), "*") == 0))
            return " If the whole main site is lost, stop the replicas and run `lockstep recover --promote` on their "
                   "directories.";
    return "";
}

/* Groups with other members fail for other reasons, but once `default` has no quorum the cause is the same for all. */
static void look_at_quorums(const struct exam *exam)
{
    json_t *tally = json_object(), *all = with_silent_shards(exam);
    struct phrase of_default = {""};
    FOR_EACH (group, all) {
        struct phrase why = {""};
        if (!lacks_quorum(exam->nodes, group, &why))
            continue;
        if (figure_id(group, .group) == 0)
            of_default = why;
        tally_add(tally, of_default.text[0] != '\0' ? of_default.text : why.text, group);
    }
    TALLY_EACH (why, groups, tally) {
        uint32_t id = figure_id(first_member(exam->nodes, json_array_get(groups, 0)), .node);
        bool can_repair = of_default.text[0] == '\0' && group_is_shard(exam->nodes, json_array_get(groups, 0));
        json_t *finding = finding_add(exam, FINDING_NO_QUORUM, id,
                                      "there is no quorum, and so no writes, in %s: %s\n"
                                      "Bring back or reconnect a quorum of the members; then nothing is lost. Use "
                                      "`lockstep %s` only if their data is gone for good.%s",
                                      tally_groups(groups).text, why, can_repair ? "shard repair" : "recover",
                                      standby_hint(exam));
        advise_on_loss((struct advice){exam, finding}, groups);
    }
    json_decref(tally);
    json_decref(all);
}

/* The nodes whose messages this one drops for lack of a valid proof, and those that drop its messages. */
static json_t *at_odds_with(const json_t *nodes, uint32_t id)
{
    json_t *own = figure_at(figure_find(nodes, .node, id), .unproven_ids);
    json_t *ids = json_is_array(own) ? json_copy(own) : json_array();
    FOR_EACH (other, nodes)
        if (ids_have(figure_list(other, .unproven_ids), id) && !ids_have(ids, figure_id(other, .node)))
            json_array_append(ids, figure_at(other, .node));
    return ids;
}

static size_t count_at_odds(const json_t *nodes, uint32_t id)
{
    json_t *ids = at_odds_with(nodes, id);
    size_t count = json_array_size(ids);
    json_decref(ids);
    return count;
}

static void remedy_keys(struct advice advice, uint32_t id)
{
    const json_t *node = figure_find(advice.exam->nodes, .node, id);
    if (!survey_answered(node))
        return;
    remedy_begin(advice, "When you have corrected the keys of node %u", id);
    step_restart(advice, node, NULL);
}

/* A wrong secret spoils the MACs in both directions. So of two nodes, the one that is at odds with more is named. */
static void look_at_keys(const struct exam *exam, uint32_t id)
{
    json_t *ids = at_odds_with(exam->nodes, id), *others = json_array();
    FOR_EACH (other, ids) {
        size_t own = json_array_size(ids), theirs = count_at_odds(exam->nodes, id_in(other));
        if (own > theirs || (own == theirs && id < id_in(other)) ||
            figure_find(exam->nodes, .node, id_in(other)) == NULL)
            json_array_append(others, other);
    }
    if (json_array_size(others) > 0) {
        struct advice advice = {exam,
                                finding_add(exam, FINDING_WRONG_KEYS, id,
                                            "messages between node %u and %s are dropped, because they bear no "
                                            "valid proof\nCompare their --keys and --signatures. Each secret must "
                                            "belong to the public key that the others have in a file, or have "
                                            "recorded. If all that is right, one of them is lying.",
                                            id, tally_nodes(others).text)};
        remedy_keys(advice, id);
        if (json_array_size(others) == 1)
            remedy_keys(advice, id_in(json_array_get(others, 0)));
    }
    json_decref(others);
    json_decref(ids);
}

/* Does another finding explain why this member cannot serve? */
static bool is_explained(const struct exam *exam, const json_t *node, const json_t *own)
{
    const json_t *group = figure_find(exam->groups, .group, figure_id(own, .group));
    if (group != NULL && !group_has_quorum(exam->nodes, group))
        return true;
    if (node_is_cut_off(exam->nodes, node) || figure_holds(node, .leaves) ||
        count_at_odds(exam->nodes, figure_id(node, .node)) > 0 ||
        (!figure_holds(node, .gateway) && member_defect(node, own) != NULL))
        return true;
    FOR_EACH (other, exam->nodes) {
        uint32_t leader = figure_id(group_at(other, own), .leader);
        if (leader != 0 && !node_hears(node, leader))
            return true;
    }
    return false;
}

static void add_no_leader(const struct exam *exam, const json_t *node, const json_t *groups)
{
    uint32_t id = figure_id(node, .node);
    double election_us = figure(node, .settings.election_timeout_us);
    struct advice advice = {exam, finding_add(exam, FINDING_NO_LEADER, id,
                                              "node %u knows no leader of %s, although a quorum is up\n"
                                              "An election should be over after a few election timeouts (%s), so ask "
                                              "again first.",
                                              id, tally_groups(groups).text, amount_of_us(election_us).text)};
    remedy_begin(advice, "If it lasts, restart the node");
    step_restart(advice, node, election_us > ELECTION_LONG_US ? SETTINGS("election-timeout", "2s") : NULL);
}

static void add_no_read(const struct exam *exam, const json_t *node, const json_t *groups)
{
    uint32_t id = figure_id(node, .node);
    if (figure_holds(node, .info.loading)) {
        (void)finding_add(exam, FINDING_NO_READ, id,
                          "node %u is replaying its log after a restart, and does not serve %s yet\n"
                          "Wait, as with `lockstep doctor --wait 10m`. Another restart would begin the replay again.",
                          id, tally_groups(groups).text);
        return;
    }
    struct advice advice = {exam, finding_add(exam, FINDING_NO_READ, id,
                                              "a read through node %u fails in %s, although it knows a leader: %s\n"
                                              "The node may be catching up, or its disk or network is slow. Look at "
                                              "the other findings first, and ask again.",
                                              id, tally_groups(groups).text,
                                              figure_text(json_array_get(groups, 0), .read_failure))};
    remedy_begin(advice, "If it lasts, restart the node, which renews its connections");
    step_restart(advice, node, NULL);
}

/* The balancer's moves and transfers each leave a shard without a leader for a moment. The node's status was read after
 * a read had succeeded in the group, so that moment has only just begun. */
static bool changes_leader(const json_t *node, const json_t *own)
{
    return figure_at(node, .shards) != NULL && figure_holds(node, .reads_tried) &&
           figure_at(own, .read_failure) == NULL;
}

static void look_at_service(const struct exam *exam, const json_t *node)
{
    json_t *leaderless = json_array(), *unread = json_array();
    FOR_EACH (own, figure_list(node, .groups)) {
        bool no_leader = figure_holds(own, .ordered) && figure_id(own, .leader) == 0 && !changes_leader(node, own);
        if ((no_leader || figure_at(own, .read_failure) != NULL) && !is_explained(exam, node, own))
            json_array_append(no_leader ? leaderless : unread, own);
    }
    if (json_array_size(leaderless) > 0)
        add_no_leader(exam, node, leaderless);
    if (json_array_size(unread) > 0)
        add_no_read(exam, node, unread);
    json_decref(leaderless);
    json_decref(unread);
}

static void look_at_pause(const struct exam *exam, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    if (!figure_holds(node, .writes_paused_ms))
        return;
    struct advice advice = {exam, finding_add(exam, FINDING_PAUSED, id,
                                              "node %u holds back all writes for another %s, because of CLIENT PAUSE\n"
                                              "Wait, or end the pause.",
                                              id, amount_of_us(figure(node, .writes_paused_ms) * 1000).text)};
    remedy_begin(advice, "If the pause is no longer needed");
    step_redis(advice, node, "CLIENT UNPAUSE");
}

static void look_for_hidden_keys(const struct exam *exam, const json_t *group)
{
    FOR_EACH (node, exam->nodes) {
        uint32_t number = figure_id(group_at(node, group), .hidden_by);
        const json_t *inner = number != 0 ? figure_find(exam->groups, .group, number) : NULL;
        if (inner == NULL)
            continue;
        const char *name = figure_text(inner, .name);
        struct advice advice = {
            exam,
            finding_add(exam, FINDING_HIDDEN_KEYS, 0,
                        "the group %s has keys that no command shows, because the group %s took their prefix\n"
                        "Copy the keys of %s to another prefix, and drop that group. The hidden keys then return.",
                        figure_text(group, .name), name, name)};
        remedy_begin(advice, "If all data that is still in the group %s may be deleted", name);
        step_redis(advice, node, phrase_of("GROUP.DROP %s", shell_word(name).text).text);
        return;
    }
}

bool cluster_is_unformed(const json_t *nodes)
{
    FOR_EACH (node, nodes)
        if (!figure_holds(node, .gateway) && !node_is_empty(node))
            return false;
    return strstr(figure_text(json_array_get(nodes, 0), .waits), "start one of them with --init") != NULL;
}

void findings_of_groups(const struct exam *exam)
{
    if (cluster_is_unformed(exam->nodes)) {
        const json_t *first = json_array_get(exam->nodes, 0);
        struct advice advice = {exam, finding_add(exam, FINDING_NOT_FORMED, figure_id(first, .node),
                                                  "all nodes have empty data directories, and none has --init\n"
                                                  "If they should have data, check --data and the mounts, or restore a "
                                                  "backup.")};
        remedy_begin(advice, "If this is a new cluster");
        step_stop(advice, first);
        step_start(advice, figure_id(first, .node), SETTINGS("init", "yes"));
        return;
    }
    look_at_quorums(exam);
    FOR_EACH (group, exam->groups)
        look_for_hidden_keys(exam, group);
    FOR_EACH (node, exam->nodes) {
        look_at_keys(exam, figure_id(node, .node));
        look_at_service(exam, node);
        look_at_pause(exam, node);
    }
}
