/* Findings about a cluster that serves, but would not survive the failures that it was set up to survive (findings.h).
 * A member that is down or does not vote has a finding of its own, so these are about who the members are. */
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

/* ---- too few members ---- */

static void remedy_undrain(struct advice advice, const json_t *balancer)
{
    FOR_EACH (node, figure_list(balancer, .nodes)) {
        if (!figure_holds(node, .drained))
            continue;
        remedy_begin(advice, "If the drain of node %u is no longer needed", figure_id(node, .node));
        step_lockstep(advice, phrase_of("member undrain %u", figure_id(node, .node)).text);
    }
}

static void remedy_rebalance(struct advice advice, const json_t *balancer)
{
    if (json_array_size(figure_list(balancer, .nodes)) == 0 || figure_holds(balancer, .automatic))
        return;
    remedy_begin(advice, "If the balancer is paused, but may move shards now");
    step_lockstep(advice, "shard rebalance");
}

static void look_at_voters(const struct exam *exam, const json_t *balancer)
{
    const json_t *first = figure_find(exam->groups, .group, 0);
    uint32_t k = figure_id(first, .k), asked_k = figure_id(first, .asked_k);
    if (asked_k <= k)
        return;
    struct advice advice = {exam, finding_add(exam, FINDING_DEGRADED, 0,
                                              "group default survives %u failure%s with its %zu voters, but was set up "
                                              "to survive %u\nThe balancer restores that when %u nodes are up and not "
                                              "drained, unless one zone or machine would then have half of the votes.",
                                              k, k == 1 ? "" : "s", json_array_size(figure_list(first, .member_ids)),
                                              asked_k, 2 * asked_k + 1)};
    remedy_undrain(advice, balancer);
    remedy_begin(advice, "If the cluster need not survive more");
    step_lockstep(advice, phrase_of("member tolerate %u", k).text);
}

static void look_at_copies(const struct exam *exam, const json_t *balancer)
{
    const json_t *shards = shards_listed(exam->nodes);
    json_t *lacking = json_array();
    size_t wanted = figure_id(balancer, .copies), fewest = wanted;
    FOR_EACH (shard, shards) {
        size_t count = json_array_size(figure_list(shard, .shard_row->members));
        if (count == 0 || count >= wanted)
            continue;
        json_array_append(lacking, shard);
        fewest = count < fewest ? count : fewest;
    }
    if (json_array_size(lacking) > 0) {
        struct advice advice = {exam, finding_add(exam, FINDING_DEGRADED, 0,
                                                  "there are fewer than %zu copies of %s\nThe balancer adds them when "
                                                  "enough nodes are up, are not drained and have room. `lockstep shard "
                                                  "status` shows what it is doing.",
                                                  wanted, tally_groups(lacking).text)};
        remedy_rebalance(advice, balancer);
        remedy_undrain(advice, balancer);
        remedy_begin(advice, "If fewer copies are enough");
        step_lockstep(advice, phrase_of("shard set copies %zu", fewest).text);
    }
    json_decref(lacking);
}

/* Only a shard's leader knows that a copy is behind. Most other findings would explain that, and then it is left out.
 */
static void look_at_lag(const struct exam *exam)
{
    json_t *degraded = json_array();
    const json_t *shards = json_array_size(exam->found) == 0 ? shards_listed(exam->nodes) : NULL;
    FOR_EACH (shard, shards)
        if (strcmp(figure_text(shard, .state), "degraded") == 0)
            json_array_append(degraded, shard);
    if (json_array_size(degraded) > 0) {
        struct advice advice = {exam, finding_add(exam, FINDING_DEGRADED, 0,
                                                  "a copy of %s has not caught up, or shares a machine with another\n"
                                                  "`lockstep status` shows the lag of each member.",
                                                  tally_groups(degraded).text)};
        remedy_begin(advice, "If a node has just returned or is slow, wait");
        step_lockstep(advice, "doctor --wait 1h");
    }
    json_decref(degraded);
}

/* ---- too many members in one zone or on one machine; `kind` is the setting that names it ---- */

/* "" if the operator has named none, and NULL if the node does not tell, or can be no member. */
static const char *domain_of(const json_t *node, struct figure kind)
{
    if (figure_holds(node, .gateway) || figure_holds(node, .replica) || figure_holds(node, .leaves))
        return NULL;
    return json_string_value(figure_in(node, kind));
}

/* Otherwise the cluster was not set up to survive the loss of one. */
static bool has_several_domains(const json_t *nodes, struct figure kind)
{
    const char *first = NULL;
    FOR_EACH (node, nodes) {
        const char *domain = domain_of(node, kind);
        if (first != NULL && domain != NULL && strcmp(domain, first) != 0)
            return true;
        first = first != NULL ? first : domain;
    }
    return false;
}

/* The last member in a domain whose loss would leave the group no quorum; NULL if there is none. */
static const json_t *crowded_member(const json_t *nodes, const json_t *group, struct figure kind)
{
    const json_t *ids = figure_at(group, .member_ids), *found = NULL;
    FOR_EACH (id, figure_holds(group, .k) ? ids : NULL) {
        const json_t *node = figure_find(nodes, .node, id_in(id));
        const char *domain = domain_of(node, kind);
        size_t elsewhere = 0;
        if (domain == NULL || domain[0] == '\0')
            continue;
        FOR_EACH (other, ids) {
            const char *its = domain_of(figure_find(nodes, .node, id_in(other)), kind);
            elsewhere += its == NULL || strcmp(its, domain) != 0;
        }
        found = elsewhere < group_quorum(group) ? node : found;
    }
    return found;
}

static void add_crowded(const struct exam *exam, const json_t *balancer, struct figure kind, const json_t *groups)
{
    const json_t *node = crowded_member(exam->nodes, json_array_get(groups, 0), kind);
    uint32_t id = figure_id(node, .node);
    struct advice advice = {exam, finding_add(exam, FINDING_FAILURE_DOMAIN, id,
                                              "the loss of %s %s would leave no quorum in %s\nEach group needs members "
                                              "in at least three %ss, and a quorum without any one of them. The "
                                              "balancer arranges that only for shards and for a sharded default.",
                                              figure_name(kind), domain_of(node, kind), tally_groups(groups).text,
                                              figure_name(kind))};
    remedy_rebalance(advice, balancer);
    remedy_replace(advice, id, phrase_of("If node %u can move to another %s", id, figure_name(kind)).text);
}

/* A machine is part of its zone, so it is named only for the groups whose zones are sound. */
static void look_at_domains(const struct exam *exam, const json_t *balancer)
{
    static const struct figure kinds[] = {FIGURE_ENTRY(.settings.zone), FIGURE_ENTRY(.settings.machine)};
    json_t *groups = json_copy((json_t *)exam->groups);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (!has_several_domains(exam->nodes, kinds[i]))
            continue;
        json_t *tally = json_object(), *sound = json_array();
        FOR_EACH (group, groups) {
            const json_t *node = crowded_member(exam->nodes, group, kinds[i]);
            if (node != NULL)
                tally_add(tally, domain_of(node, kinds[i]), group);
            else
                json_array_append(sound, group);
        }
        TALLY_EACH (domain, crowded, tally)
            add_crowded(exam, balancer, kinds[i], crowded);
        json_decref(tally);
        json_decref(groups);
        groups = sound;
    }
    json_decref(groups);
}

void findings_of_tolerance(const struct exam *exam)
{
    json_t *balancer = shard_balancer_of(exam->nodes);
    look_at_voters(exam, balancer);
    look_at_copies(exam, balancer);
    look_at_domains(exam, balancer);
    look_at_lag(exam);
    json_decref(balancer);
}
