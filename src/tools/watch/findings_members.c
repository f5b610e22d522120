/* Findings about who belongs to the cluster (findings.h): a second cluster, reconfigurations that were left half done,
 * and members that do not vote. */
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"
#include "contract/protocol.h"
#include "protocol/registry.h"
#include "service/broker/broker.h"
#include "service/names/names.h"

enum { TRANSFERS_MAX = 20 };
enum { MASKING_MEMBERS = 3 }; /* the fewest that tolerate a failure */

static const json_t *default_members(const struct exam *exam)
{
    return figure_at(figure_find(exam->groups, .group, 0), .member_ids);
}

static void step_set_aside(struct advice advice, uint32_t id, const char *directory)
{
    struct phrase word = shell_word(directory);
    remedy_step(advice, id, "mv %s/* \"$(mktemp -d %s.other-cluster.XXXXXX)\"", word.text, word.text);
}

static void look_at_foreign(const struct exam *exam, const json_t *place)
{
    uint32_t id = figure_id(place, .node);
    struct advice advice = {exam, finding_add(exam, FINDING_TWO_CLUSTERS, id,
                                              "%s, so the writes of clients that use this address do not reach this "
                                              "cluster\nThis happens when a node is started with an empty or wrong "
                                              "directory and without --join. Its directory is kept below, so that you "
                                              "can export what was written there.",
                                              figure_text(place, .silent))};
    if (figure_find(exam->nodes, .node, id) == place && ids_have(default_members(exam), id)) {
        if (data_path(figure_at(place, .foreign))[0] == '\0')
            return;
        json_t *process = json_copy(figure_at(place, .foreign));
        json_object_set(process, FIGURE_NAME(.node), figure_at(place, .node));
        remedy_begin(advice, "If it should be node %u of this cluster", id);
        step_stop(advice, process);
        if (figure_at(process, .mirror) == NULL)
            step_set_aside(advice, id, data_path(process));
        FOR_EACH (side, figure_list(process, .mirror)) /* the node would find the other cluster's data on either */
            step_set_aside(advice, id, figure_text(side, .path));
        step_rejoin(advice, id);
        json_decref(process);
    } else {
        remedy_begin(advice, "If it is meant to be a cluster of its own, leave its address out");
        step_lockstep(advice, "doctor");
    }
}

static json_t *ids_without(const json_t *ids, const json_t *others)
{
    json_t *rest = json_array();
    FOR_EACH (id, ids)
        if (!ids_have(others, id_in(id)))
            json_array_append(rest, id);
    return rest;
}

/* The words of the `lockstep member` that leads from a group's members to its planned ones; "" if no one command does.
 */
static struct phrase change_words(const json_t *group)
{
    const json_t *members = figure_at(group, .member_ids), *planned = figure_at(group, .planned_ids);
    json_t *come = ids_without(planned, members), *go = ids_without(members, planned);
    struct phrase words = {""};
    if (json_array_size(come) > 0 && json_array_size(come) == json_array_size(go)) {
        words = phrase_of("member replace");
        FOR_EACH (id, go)
            phrase_add(&words, " %u %u", id_in(id), id_in(json_array_get(come, id_place)));
    } else if ((json_array_size(come) == 0) != (json_array_size(go) == 0)) {
        words = phrase_of("member %s %s%s", json_array_size(go) == 0 ? "add" : "remove", tally_ids(come, " ").text,
                          tally_ids(go, " ").text);
    }
    json_decref(come);
    json_decref(go);
    return words;
}

/* ---- a `lockstep member` that has not ended, as its note at the nodes tells (front/resp/members/member_intent.h) ----
 */

static bool intends(const json_t *intent, const char *verb)
{
    return strcmp(figure_text(intent, .verb), verb) == 0;
}

/* The nodes of a replacement are pairs of an old and a new one. */
static bool is_newcomer(const json_t *intent, size_t place)
{
    return intends(intent, "add") || (intends(intent, "replace") && place % 2 == 1);
}

/* `member add` changes the groups that have all the earlier members of `default`, if their protocol allows it. */
static bool grows_with_cluster(const struct exam *exam, const json_t *intent, const json_t *group)
{
    const struct protocol *protocol = protocol_find(figure_text(group, .protocol));
    FOR_EACH (id, default_members(exam))
        if (!ids_have(figure_list(intent, .nodes), id_in(id)) && !ids_have(figure_list(group, .member_ids), id_in(id)))
            return false;
    return protocol != NULL && protocol_is_consensus(protocol);
}

/* Would the command still change this group? */
static bool remains(const struct exam *exam, const json_t *intent, const json_t *group)
{
    FOR_EACH (id, figure_list(intent, .nodes)) {
        bool member = ids_have(figure_list(group, .member_ids), id_in(id));
        if (intends(intent, "add") ? !member && grows_with_cluster(exam, intent, group)
                                   : member && !is_newcomer(intent, id_place))
            return true;
    }
    return false;
}

/* The first node that the command is to remove and that is still in the cluster, or 0. It may be in no group. */
static uint32_t lingering_node(const struct exam *exam, const json_t *intent)
{
    const json_t *leaving = figure_at(figure_find(exam->groups, .group, 0), .leaving_ids);
    FOR_EACH (id, figure_list(intent, .nodes)) {
        const json_t *node = figure_find(exam->nodes, .node, id_in(id));
        if (!is_newcomer(intent, id_place) && node != NULL && !figure_holds(node, .leaves) &&
            !ids_have(leaving, id_in(id)))
            return id_in(id);
    }
    return 0;
}

/* A node that has been cut off may still have the note of a command that has ended. Such a note leaves nothing to
 * change, or names a new node that has been removed since. */
static bool is_unfinished(const struct exam *exam, const json_t *intent)
{
    FOR_EACH (id, figure_list(intent, .nodes))
        if (is_newcomer(intent, id_place) && figure_find(exam->nodes, .node, id_in(id)) == NULL)
            return false;
    FOR_EACH (group, exam->groups)
        if (remains(exam, intent, group))
            return true;
    return lingering_node(exam, intent) != 0;
}

/* The first of them, or NULL. */
static const json_t *unfinished_intent(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes) {
        if (figure_holds(node, .gateway)) /* it may be told of the beginning, but not of the end */
            continue;
        FOR_EACH (intent, figure_list(node, .intents))
            if (is_unfinished(exam, intent))
                return intent;
    }
    return NULL;
}

static void add_intent(const struct exam *exam, const json_t *intent)
{
    const json_t *ids = figure_at(intent, .nodes);
    json_t *left = json_array();
    FOR_EACH (group, exam->groups)
        if (remains(exam, intent, group))
            json_array_append(left, group);
    struct phrase words = phrase_of("member %s %s", shell_word(figure_text(intent, .verb)).text,
                                    tally_ids(ids, " ").text);
    if (figure_at(intent, .k) != NULL)
        phrase_add(&words, " --k %u", figure_id(intent, .k));
    struct phrase rest = json_array_size(left) > 0 ? phrase_of("changed %s", tally_groups(left).text)
                                                   : phrase_of("removed node %u", lingering_node(exam, intent));
    struct advice advice = {exam, finding_add(exam, FINDING_UNFINISHED_CHANGE, id_in(json_array_get(ids, 0)),
                                              "`lockstep %s` has begun, and has not %s yet\n"
                                              "If that command is still running, wait for it.",
                                              words.text, rest.text)};
    remedy_begin(advice, "If it was interrupted, finish it");
    FOR_EACH (id, ids)
        if (is_newcomer(intent, id_place) && node_is_down(exam->nodes, id_in(id)))
            step_start(advice, id_in(id), NULL);
    step_lockstep(advice, words.text);
    remedy_begin(advice, "To give it up, and leave the groups as they are now");
    step_lockstep(advice, "member cancel");
    json_decref(left);
}

/* ---- single groups and nodes ---- */

static bool is_sharded(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes)
        if (figure_at(node, .shards) != NULL)
            return true;
    return false;
}

/* A sharded cluster moves copies and leaders by itself all the time. That needs nobody's help unless a node is down. */
static bool is_routine(const struct exam *exam, const json_t *group)
{
    FOR_EACH (id, figure_list(group, .planned_ids))
        if (node_is_down(exam->nodes, id_in(id)))
            return false;
    return is_sharded(exam);
}

static bool is_made_by_cluster(const json_t *group)
{
    const char *name = figure_text(group, .name), *service = figure_text(group, .service);
    return (strcmp(name, "names") == 0 && strcmp(service, NAMES_SERVICE) == 0) ||
           (strcmp(name, "mqtt") == 0 && strcmp(service, BROKER_SERVICE) == 0);
}

/* An operator's group that still has its first members, in a cluster that has not. They may have been chosen on
 * purpose. */
static bool may_be_outgrown(const struct exam *exam, const json_t *group)
{
    const struct protocol *protocol = protocol_find(figure_text(group, .protocol));
    return figure_holds(figure_find(exam->groups, .group, 0), .instance) && !figure_holds(group, .instance) &&
           protocol != NULL && protocol_is_consensus(protocol) &&
           figure_find(shards_listed(exam->nodes), .group, figure_id(group, .group)) == NULL;
}

/* The balancer gives new nodes votes and shards, so no `learner` reminds the operator of the other groups. */
static void look_at_growth(const struct exam *exam, const json_t *group)
{
    const json_t *members = figure_at(group, .member_ids);
    size_t count = json_array_size(members);
    bool is_own = !is_made_by_cluster(group);
    if ((is_own && !may_be_outgrown(exam, group)) || count == 0 ||
        json_array_size(figure_list(group, .planned_ids)) > 0)
        return;
    json_t *come = json_array();
    FOR_EACH (id, default_members(exam))
        if (count + json_array_size(come) < MASKING_MEMBERS && !ids_have(members, id_in(id)) &&
            !node_is_down(exam->nodes, id_in(id)))
            json_array_append(come, id);
    if (count < MASKING_MEMBERS && count + json_array_size(come) == MASKING_MEMBERS) {
        const char *name = figure_text(group, .name);
        struct advice advice = {exam, finding_add(exam, is_own ? FINDING_SMALL_GROUP : FINDING_UNFINISHED_CHANGE,
                                                  id_in(json_array_get(members, 0)),
                                                  "group %s is only on %s, so it tolerates no failure\nThe balancer "
                                                  "adds new nodes only to default and the shards.",
                                                  name, tally_nodes(members).text)};
        remedy_begin(advice, "To give it three members");
        step_lockstep(advice, phrase_of("member add %s --group %s", tally_ids(come, " ").text, name).text);
    }
    json_decref(come);
}

static void look_at_plans(const struct exam *exam, const json_t *intent)
{
    json_t *tally = json_object();
    FOR_EACH (group, exam->groups)
        if (json_array_size(figure_list(group, .planned_ids)) > 0 && !remains(exam, intent, group) &&
            !is_routine(exam, group))
            tally_add(tally,
                      phrase_of("from the members %s to %s", tally_ids(figure_at(group, .member_ids), ",").text,
                                tally_ids(figure_at(group, .planned_ids), ",").text)
                          .text,
                      group);
    TALLY_EACH (change, groups, tally) {
        const json_t *group = json_array_get(groups, 0);
        struct advice advice = {exam, finding_add(exam, FINDING_UNFINISHED_CHANGE, figure_id(group, .leader),
                                                  "the reconfiguration of %s %s is not finished\nIt ends by itself "
                                                  "when the new members are up and have the data. Until then no other "
                                                  "can begin.",
                                                  tally_groups(groups).text, change)};
        struct phrase words = change_words(group);
        if (words.text[0] != '\0') {
            if (json_array_size(groups) == 1 && figure_id(group, .group) != 0)
                phrase_add(&words, " --group %s", shell_word(figure_text(group, .name)).text);
            remedy_begin(advice, "To finish it");
            FOR_EACH (id, figure_list(group, .planned_ids))
                if (node_is_down(exam->nodes, id_in(id)))
                    step_start(advice, id_in(id), NULL);
            step_lockstep(advice, words.text);
        }
        remedy_begin(advice, "To give it up");
        step_cancel(advice, groups);
    }
    json_decref(tally);
}

/* `member replace` changes `default` last. So if it was interrupted, the old node is still a member of `default`, but
 * of none of the groups that the new node has. That shows even where no node has a note of the command. Returns the
 * only such member; 0 if there is not exactly one. */
static uint32_t half_replaced_by(const struct exam *exam, uint32_t learner)
{
    uint32_t old = 0, count = 0;
    FOR_EACH (id, default_members(exam)) {
        bool left = false, shares = false;
        FOR_EACH (group, exam->groups) {
            const json_t *members = figure_at(group, .member_ids);
            left |= ids_have(members, learner) && figure_holds(group, .instance);
            shares |= ids_have(members, learner) && ids_have(members, id_in(id));
        }
        if (left && !shares && count++ == 0)
            old = id_in(id);
    }
    return count == 1 ? old : 0;
}

/* False for the probes, where a learner must get the finding `learner` even in the middle of a reconfiguration. */
static bool sees_others(const struct exam *exam)
{
    return json_array_size(exam->nodes) > 1;
}

static void look_at_learner(const struct exam *exam, uint32_t id)
{
    uint32_t old = sees_others(exam) ? half_replaced_by(exam, id) : 0;
    struct advice advice = {.exam = exam};
    if (old != 0) {
        advice.finding = finding_add(exam, FINDING_UNFINISHED_CHANGE, id,
                                     "node %u has taken the place of node %u in some groups, but not in default\n"
                                     "The replacement was interrupted. Run it again.",
                                     id, old);
        remedy_begin(advice, "To finish it");
        step_lockstep(advice, phrase_of("member replace %u %u", old, id).text);
        return;
    }
    advice.finding = finding_add(exam, FINDING_LEARNER, id,
                                 "node %u has joined, and is no member yet\nMake it one with `lockstep member add %u`.",
                                 id, id);
    FOR_EACH (member, default_members(exam)) {
        if (!node_is_down(exam->nodes, id_in(member)))
            continue;
        remedy_begin(advice, "If it should take the place of node %u", id_in(member));
        step_lockstep(advice, phrase_of("member replace %u %u", id_in(member), id).text);
    }
    remedy_begin(advice, "If it should be another member");
    step_lockstep(advice, phrase_of("member add %u", id).text);
    remedy_begin(advice, "If it is not needed");
    step_lockstep(advice, phrase_of("member remove %u", id).text);
}

static bool is_planned(const struct exam *exam, const json_t *intent, uint32_t id)
{
    if (ids_have(figure_list(intent, .nodes), id))
        return true;
    FOR_EACH (group, exam->groups)
        if (ids_have(figure_list(group, .planned_ids), id))
            return true;
    return false;
}

static void look_at_votes(const struct exam *exam, const json_t *intent, const json_t *node, uint32_t id)
{
    json_t *mute = json_array();
    FOR_EACH (own, figure_list(node, .groups)) {
        bool member = !json_is_false(figure_at(own, .member));
        /* A node that joined before the first split is given shards just as a follower is. */
        bool needs_no_vote = figure_holds(own, .follower) || figure_at(node, .shards) != NULL;
        if (!member && figure_id(own, .group) == 0 && !figure_holds(node, .leaves) && !needs_no_vote &&
            !(sees_others(exam) && is_planned(exam, intent, id)))
            look_at_learner(exam, id);
        if (member && (!figure_holds(own, .voter) || figure_holds(own, .doubts)))
            json_array_append(mute, own);
    }
    if (json_array_size(mute) > 0) {
        const char *waits = figure_text(node, .waits);
        struct advice advice = {exam, finding_add(exam, FINDING_NO_VOTE, id,
                                                  "node %u does not count in %s: %s\n"
                                                  "Keep all other nodes running until it does.",
                                                  id, tally_groups(mute).text,
                                                  waits[0] != '\0' ? waits : "it is being filled from the others")};
        remedy_begin(advice, "If there is no other finding, wait");
        step_lockstep(advice, "doctor --wait 1h");
    }
    json_decref(mute);
}

/* Not for the probes: such a node serves its clients, and the view may last for ever. */
static void look_at_views(const struct exam *exam, const json_t *node, uint32_t id)
{
    json_t *groups = json_array();
    FOR_EACH (own, sees_others(exam) ? figure_at(node, .groups) : NULL)
        if (member_awaits_view(own))
            json_array_append(groups, own);
    if (json_array_size(groups) > 0) {
        struct advice advice = {exam, finding_add(exam, FINDING_NO_VOTE, id,
                                                  "node %u has been refilled, but votes in %s only from the next view "
                                                  "on\nIf its vote is needed before that, writes wait for a change of "
                                                  "view.",
                                                  id, tally_groups(groups).text)};
        remedy_begin(advice, "To begin a new view now");
        for (size_t i = 0; i < json_array_size(groups) && i < TRANSFERS_MAX; i++) {
            struct phrase name = shell_word(figure_text(json_array_get(groups, i), .name));
            step_lockstep(advice, phrase_of("leader transfer --group %s", name.text).text);
        }
    }
    json_decref(groups);
}

void findings_of_members(const struct exam *exam)
{
    if (cluster_is_unformed(exam->nodes))
        return;
    const json_t *intent = unfinished_intent(exam);
    if (intent != NULL)
        add_intent(exam, intent);
    look_at_plans(exam, intent);
    FOR_EACH (group, intent == NULL && is_sharded(exam) ? exam->groups : NULL)
        look_at_growth(exam, group);
    FOR_EACH (node, exam->nodes) {
        if (figure_at(node, .foreign) != NULL)
            look_at_foreign(exam, node);
        else if (!figure_holds(node, .gateway) && !node_is_cut_off(exam->nodes, node))
            look_at_votes(exam, intent, node, figure_id(node, .node));
        look_at_views(exam, node, figure_id(node, .node));
    }
}
