/* Can a node be stopped (can_stop.h)? The answer is yes only if the nodes themselves show it. A node that cannot be
 * examined counts as down.
 *
 * The nodes of a busy cluster are never read at the same instant, so their indexes always differ. The cluster is
 * therefore surveyed twice: a member has caught up if it has applied, by the second survey, all that was committed in
 * the first. */
#include "tools/watch/can_stop.h"

#include <string.h>

#include "tools/watch/findings.h"
#include "tools/watch/quorums.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

struct question {
    const json_t *nodes;
    const json_t *groups_before; /* of the first survey */
    uint32_t node;
    bool wary; /* a PBFT member that is changing view does not count */
};

static const char *unfitness(const struct question *question, const json_t *group, uint32_t id)
{
    const json_t *node = figure_find(question->nodes, .node, id), *own = group_at(node, group);
    const json_t *before = figure_find(question->groups_before, .group, figure_id(group, .group));
    if (member_defect(node, group) != NULL)
        return member_defect(node, group);
    if (group_quorum(group) == 0 && !figure_holds(own, .ordered))
        return NULL;
    if (figure_id(own, .leader) == 0)
        return "knows no leader";
    if (member_awaits_view(own) && figure_id(own, .leader) != question->node) /* else the stop ends this view anyway */
        return "votes only from the next view on (see `lockstep doctor`)";
    if (question->wary && strcmp(figure_text(own, .role), "changing view") == 0 &&
        figure_id(own, .leader) != question->node)
        return "is changing view";
    if (figure_holds(own, .adopting) || figure(own, .instance) < figure(group, .instance) ||
        figure(own, .applied) < figure(before, .commit))
        return "has not caught up";
    return figure_at(own, .read_failure) != NULL ? "cannot serve a read" : NULL;
}

/* Writes why the other members in `ids` are no quorum; false if they are one. */
static bool others_fail(const struct question *question, const json_t *group, const json_t *ids, uint32_t needed,
                        struct phrase *out)
{
    json_t *fit = json_array();
    struct phrase unfit = {""};
    FOR_EACH (each, ids) {
        uint32_t id = id_in(each);
        const char *reason = id != question->node ? unfitness(question, group, id) : NULL;
        if (reason != NULL)
            phrase_add(&unfit, "%snode %u %s", unfit.text[0] != '\0' ? ", " : ": ", id, reason);
        else if (id != question->node)
            json_array_append(fit, each);
    }
    uint32_t count = (uint32_t)json_array_size(fit);
    bool linked = quorum_linked(question->nodes, fit, needed) >= needed;
    json_decref(fit);
    if (count < needed)
        phrase_add(out, "a quorum is %u of %zu members, and %u would be left%s", needed, json_array_size(ids), count,
                   unfit.text);
    else if (!linked)
        phrase_add(out, "the other members are not connected with each other");
    return !linked;
}

/* A group without quorums may need every member, so at least it must lose no second one. */
static uint32_t members_needed(const json_t *group)
{
    uint32_t quorum = group_quorum(group), members = figure_id(group, .members);
    return quorum != 0 ? quorum : members > 1 ? members - 1 : 1;
}

static bool has_learning_member(const json_t *nodes, const json_t *group)
{
    FOR_EACH (id, figure_list(group, .member_ids))
        if (strcmp(figure_text(group_at(figure_find(nodes, .node, id_in(id)), group), .role), "learner") == 0)
            return true;
    return false;
}

/* The plan is gone as soon as the old members have stopped, but the new ones must still fetch the end of the log from
 * them. A former member cannot be told from other nodes that hold a copy. */
static bool may_be_handing_on(const struct question *question, const json_t *group)
{
    return group_at(figure_find(question->nodes, .node, question->node), group) != NULL &&
           has_learning_member(question->nodes, group);
}

static bool objects(const struct question *question, const json_t *group, struct phrase *out)
{
    const json_t *members = figure_at(group, .member_ids), *planned = figure_at(group, .planned_ids);
    if (!ids_have(members, question->node) && !ids_have(planned, question->node) && !may_be_handing_on(question, group))
        return false;
    if (json_array_size(planned) > 0) {
        phrase_add(out, "a reconfiguration is in progress; wait for it, or run `lockstep member cancel`");
        return true;
    }
    return others_fail(question, group, members, members_needed(group), out);
}

static void judge_groups(const struct question *question, json_t *reasons)
{
    json_t *groups = groups_of(question->nodes), *tally = json_object();
    FOR_EACH (group, groups) {
        struct phrase objection = {""};
        if (objects(question, group, &objection))
            tally_add(tally, objection.text, group);
    }
    TALLY_EACH (objection, alike, tally)
        json_array_append_new(reasons, json_sprintf("%s: %s", tally_groups(alike).text, objection));
    if (json_array_size(groups) == 0)
        json_array_append_new(reasons, json_string("no member answers"));
    json_decref(tally);
    json_decref(groups);
}

/* Such a node may be needed by groups that no other node hosts. */
static bool runs_unexamined(const json_t *nodes, const json_t *node)
{
    FOR_EACH (other, survey_answered(node) || figure_holds(node, .gateway) ? NULL : nodes)
        if (survey_answered(other) && node_hears(other, figure_id(node, .node)))
            return true;
    return false;
}

static json_t *judge(const struct question *question)
{
    json_t *reasons = json_array();
    const json_t *node = figure_find(question->nodes, .node, question->node);
    FOR_EACH (other, question->nodes)
        if (figure_at(other, .foreign) != NULL)
            json_array_append(reasons, figure_at(other, .silent));
    if (node == NULL)
        json_array_append_new(reasons, json_sprintf("the cluster has no node %u", question->node));
    else if (runs_unexamined(question->nodes, node))
        json_array_append_new(
            reasons, json_sprintf("it is running, but its groups are not known: %s", figure_text(node, .silent)));
    else
        judge_groups(question, reasons);
    return reasons;
}

enum cluster_outcome can_stop_ask(struct cluster_login login, const char *addresses, uint32_t node, json_t **reasons,
                                  json_t **pauses, char why[CLUSTER_WHY_SIZE])
{
    json_t *before, *nodes;
    enum cluster_outcome outcome = cluster_survey(login, addresses, cluster_status, &before, why);
    if (outcome != CLUSTER_OK)
        return outcome;
    outcome = cluster_survey(login, addresses, survey_member, &nodes, why);
    if (outcome == CLUSTER_OK) {
        json_t *groups_before = groups_of(before);
        survey_complete(nodes);
        *reasons = judge(&(struct question){nodes, groups_before, node, false});
        if (pauses != NULL)
            *pauses = json_array_size(*reasons) == 0 ? judge(&(struct question){nodes, groups_before, node, true})
                                                     : json_array();
        json_decref(groups_before);
    }
    json_decref(nodes);
    json_decref(before);
    return outcome;
}

void can_stop_print(FILE *out, uint32_t node, const json_t *reasons)
{
    fprintf(out, "node %u %s\n", node, json_array_size(reasons) == 0 ? "can be stopped" : "cannot be stopped now:");
    FOR_EACH (reason, reasons)
        fprintf(out, "  %s\n", json_string_value(reason));
}
