/* Findings about who belongs to the cluster (findings.h): a second cluster, reconfigurations that were left half done,
 * and members that do not vote. */
#include "cli/watch/quorums.h"
#include "cli/watch/remedies.h"
#include "cli/watch/survey.h"
#include "cli/watch/tally.h"

static const json_t *default_members(const struct exam *exam)
{
    return figure_at(figure_find(exam->groups, "group", 0), "member_ids");
}

static void look_at_foreign(const struct exam *exam, const json_t *place)
{
    uint32_t id = figure_id(place, "node");
    struct advice advice = {exam, finding_add(exam, FINDING_TWO_CLUSTERS, id,
                                              "%s, so the writes of clients that use this address do not reach this "
                                              "cluster\nThis happens when a node is started with an empty or wrong "
                                              "directory and without --join. Its directory is kept below, so that you "
                                              "can export what was written there.",
                                              figure_text(place, "silent"))};
    if (figure_find(exam->nodes, "node", id) == place && ids_have(default_members(exam), id)) {
        json_t *process = json_copy(figure_at(place, "foreign"));
        json_object_set(process, "node", figure_at(place, "node"));
        struct phrase data = shell_word(data_path(process));
        remedy_begin(advice, "If it should be node %u of this cluster", id);
        step_stop(advice, process);
        remedy_step(advice, id, "mv %s/* \"$(mktemp -d %s.other-cluster.XXXXXX)\"", data.text, data.text);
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
    const json_t *members = figure_at(group, "member_ids"), *planned = figure_at(group, "planned_ids");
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

static void look_at_plans(const struct exam *exam)
{
    json_t *tally = json_object();
    FOR_EACH (group, exam->groups)
        if (json_array_size(figure_at(group, "planned_ids")) > 0)
            tally_add(tally,
                      phrase_of("from the members %s to %s", tally_ids(figure_at(group, "member_ids"), ",").text,
                                tally_ids(figure_at(group, "planned_ids"), ",").text)
                          .text,
                      group);
    TALLY_EACH (change, groups, tally) {
        const json_t *group = json_array_get(groups, 0);
        struct advice advice = {exam, finding_add(exam, FINDING_UNFINISHED_CHANGE, figure_id(group, "leader"),
                                                  "the reconfiguration of %s %s is not finished\nIt ends by itself "
                                                  "when the new members are up and have the data. Until then no other "
                                                  "can begin.",
                                                  tally_groups(groups).text, change)};
        struct phrase words = change_words(group);
        if (words.text[0] != '\0') {
            if (json_array_size(groups) == 1 && figure_id(group, "group") != 0)
                phrase_add(&words, " --group %s", shell_word(figure_text(group, "name")).text);
            remedy_begin(advice, "To finish it");
            FOR_EACH (id, figure_at(group, "planned_ids"))
                if (node_is_down(exam->nodes, id_in(id)))
                    step_start(advice, id_in(id), NULL);
            step_lockstep(advice, words.text);
        }
        remedy_begin(advice, "To give it up");
        step_lockstep(advice, "member cancel");
    }
    json_decref(tally);
}

/* `member replace` changes `default` last. So if it was interrupted, the old node is still a member of `default`, but
 * of none of the groups that the new node has. Returns the only such member; 0 if there is not exactly one. */
static uint32_t half_replaced_by(const struct exam *exam, uint32_t learner)
{
    uint32_t old = 0, count = 0;
    FOR_EACH (id, default_members(exam)) {
        bool left = false, shares = false;
        FOR_EACH (group, exam->groups) {
            const json_t *members = figure_at(group, "member_ids");
            left |= ids_have(members, learner) && figure_holds(group, "instance");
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

static bool is_planned(const struct exam *exam, uint32_t id)
{
    FOR_EACH (group, exam->groups)
        if (ids_have(figure_at(group, "planned_ids"), id))
            return true;
    return false;
}

static void look_at_votes(const struct exam *exam, const json_t *node, uint32_t id)
{
    json_t *mute = json_array();
    FOR_EACH (own, figure_at(node, "groups")) {
        bool member = !json_is_false(figure_at(own, "member"));
        if (!member && figure_id(own, "group") == 0 && !figure_holds(node, "leaves") &&
            !(sees_others(exam) && is_planned(exam, id)))
            look_at_learner(exam, id);
        if (member && (!figure_holds(own, "voter") || figure_holds(own, "doubts")))
            json_array_append(mute, own);
    }
    if (json_array_size(mute) > 0) {
        const char *waits = figure_text(node, "waits");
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

void findings_of_members(const struct exam *exam)
{
    if (cluster_is_unformed(exam->nodes))
        return;
    look_at_plans(exam);
    FOR_EACH (node, exam->nodes) {
        if (figure_at(node, "foreign") != NULL)
            look_at_foreign(exam, node);
        else if (!figure_holds(node, "gateway") && !node_is_cut_off(exam->nodes, node))
            look_at_votes(exam, node, figure_id(node, "node"));
    }
}
