/* Two operators work on one sharded cluster, and do not know of each other. Each adds a voter, so that `default` has
 * five and is to survive two failures. Then they drain and undrain nodes and replace voters, at once or long after they
 * have looked at the cluster. In some runs one of them finally removes a voter, and asks for k = 1.
 *
 *     VOTERS  once no node is drained any more, `default` has as many voters as its k needs, and the k that was asked for
 *
 * With `members` or `departures` a third operator asks for other numbers of voters, so this feature does nothing. */
#include "lab/mix/feature.h"
#include "node/node_balance.h"
#include "node/node_transfers.h"

enum { NODES = MIX_FOUNDERS + MIX_FOLLOWERS_MAX, OPERATORS = 2, STEP_MS = 250, LATE_MS_MAX = 1500 };
enum { RIVALRY_MS = 4000, REMOVES_ONE_IN = 4 };

enum stage { IDLE, ADDING, RIVALRY, REMOVING, UNDRAINING };

/* What an operator has decided by its last look at the cluster. */
struct decision {
    int64_t due_ns; /* 0: nothing */
    uint64_t version;
    struct member_plan plan; /* no members: it drains or undrains `node` */
    uint32_t node;
    bool drains;
};

static struct {
    enum stage stage;
    int64_t rivalry_ns; /* when that stage began */
    uint32_t asked_k;
    bool has_lost_votes;
    struct decision decisions[OPERATORS];
} run;

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    if (mix_has(mix, FEATURE_members) || mix_has(mix, FEATURE_departures))
        return;
    mix->followers = MIX_FOLLOWERS_MAX;
    run.stage = ADDING;
    run.asked_k = mix_setting(mix, FEATURE_rivals, REMOVES_ONE_IN) == 0 ? 1 : 2;
}

/* ---- what the operators send ---- */

static void set_drain(struct process *process, uint32_t id, bool drains)
{
    struct node *node = process->node;
    struct buffer list = {.heap = process->world->heap};
    uint8_t cluster[8];
    store_u64(cluster, node_cluster_number(node));
    if (!node_request_room(node, WORLD_GROUP, false))
        return;
    struct buffer *out = node_request_begin(node, WORLD_GROUP, false);
    if (goal_append(&list, (struct goal_entry){GOAL_DRAIN, id, span_of(cluster, drains ? sizeof cluster : 0)}) &&
        goals_command(out, buffer_span(&list)))
        node_request_commit(node, WORLD_GROUP, false, MIX_UNHEARD);
    else
        node_request_abandon(node, WORLD_GROUP, false);
    buffer_free(&list);
}

/* The present voters without `old` and with `new`, each of which may be 0. */
static struct member_plan exchange(const struct roster *roster, uint32_t old, uint32_t new)
{
    struct member_plan plan = {.group = WORLD_GROUP, .k = PLAN_K_KEPT, .stay = true};
    for (uint32_t id = 1; id <= NODES; id++)
        if (id == new || (id != old && roster_has(roster, id, SEAT_MEMBER)))
            plan.members[plan.member_count++] = id;
    return plan;
}

static struct decision decide(const struct mix *mix, const struct roster *roster, uint32_t which)
{
    uint32_t id = 1 + draw(NODES), other = 1 + draw(NODES);
    struct decision decision = {.due_ns = mix->world->now_ns + 1, .version = roster->version, .node = id};
    if (draw(3) == 0)
        decision.due_ns += draw(LATE_MS_MAX) * NS_PER_MS;
    if (run.stage == ADDING)
        decision.plan = exchange(roster, 0, roster_has(roster, NODES - which, SEAT_MEMBER) ? id : NODES - which);
    else if (roster_has(roster, id, SEAT_MEMBER) && !roster_has(roster, other, SEAT_MEMBER))
        decision.plan = exchange(roster, id, other);
    else
        decision.drains = roster_has(roster, id, SEAT_MEMBER) && draw(2) == 0 && mix_has_room(mix);
    return decision;
}

/* As with `lockstep member`, a plan names the version of the roster that its operator has seen. */
static void carry_out(struct process *process, const struct roster *roster, const struct decision *decision)
{
    char why[NODE_WHY_SIZE];
    if (decision->plan.member_count == 0)
        set_drain(process, decision->node, decision->drains);
    else if (decision->version == roster->version && roster_list(roster, SEAT_PLANNED, NULL) == 0)
        (void)node_plan(process->node, &decision->plan, MIX_UNHEARD, why);
}

static void operate(struct mix *mix, uint32_t which)
{
    struct decision *decision = &run.decisions[which];
    bool is_due = decision->due_ns != 0 ? decision->due_ns <= mix->world->now_ns : mix_is_due(STEP_MS);
    struct process *process = is_due ? draw_member(mix->world, WORLD_GROUP) : NULL;
    struct roster roster;
    if (process == NULL || !node_roster(process->node, WORLD_GROUP, &roster))
        return;
    if (decision->due_ns == 0) {
        *decision = decide(mix, &roster, which);
        return;
    }
    carry_out(process, &roster, decision);
    decision->due_ns = 0;
}

/* Returns true once it has taken effect. If a drain has taken the vote already, only the lower k is left to ask for. */
static bool remove_voter(struct process *process, const struct roster *roster)
{
    uint32_t voters = roster_list(roster, SEAT_MEMBER, NULL);
    struct member_plan plan = exchange(roster, voters == NODES ? 1 + draw(NODES) : 0, 0);
    char why[NODE_WHY_SIZE];
    plan.k = run.asked_k;
    if (roster_list(roster, SEAT_PLANNED, NULL) > 0)
        return false;
    if (voters < NODES && node_asked_k(process->node) == run.asked_k)
        return true;
    (void)node_plan(process->node, &plan, MIX_UNHEARD, why);
    return false;
}

/* ---- the stages ---- */

static void undrain_all(struct process *process)
{
    for (uint32_t id = 1; id <= NODES; id++)
        if (node_is_drained(process->node, id))
            set_drain(process, id, false);
}

/* The balancer needs shards. */
static void advance(struct mix *mix, struct process *process, const struct roster *roster)
{
    const struct world *world = mix->world;
    uint32_t voters = roster_list(roster, SEAT_MEMBER, NULL);
    char why[NODE_WHY_SIZE];
    if (run.stage == ADDING && voters == NODES && roster_list(roster, SEAT_PLANNED, NULL) == 0) {
        run.stage = RIVALRY;
        run.rivalry_ns = world->now_ns;
    }
    if (run.stage == RIVALRY && !directory_is_sharded(node_directory(process->node)) && mix_has_room(mix))
        (void)node_transfer_split(process->node, 0, 0, MIX_UNHEARD, why);
    run.has_lost_votes |= run.stage == RIVALRY && voters < NODES;
    if (run.stage == RIVALRY && world->healed && world->now_ns > run.rivalry_ns + RIVALRY_MS * NS_PER_MS)
        run.stage = run.asked_k == 1 ? REMOVING : UNDRAINING;
    if (run.stage == REMOVING && remove_voter(process, roster))
        run.stage = UNDRAINING;
    if (run.stage == ADDING || run.stage == UNDRAINING) /* `slips` drains too */
        undrain_all(process);
}

static void act(struct mix *mix)
{
    for (uint32_t which = 0; which < OPERATORS && (run.stage == ADDING || run.stage == RIVALRY); which++)
        operate(mix, which);
    uint32_t leader = run.stage != IDLE && mix_is_due(STEP_MS) ? world_orderer(mix->world) : 0;
    struct process *process = leader != 0 ? &mix->world->processes[leader - 1] : NULL;
    struct roster roster;
    if (process == NULL || !process->up || !node_roster(process->node, WORLD_GROUP, &roster))
        return;
    advance(mix, process, &roster);
    process_wake(process, mix->world->now_ns);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.has_lost_votes;
}

static bool has_settled(struct mix *mix)
{
    struct roster roster;
    if (run.stage != IDLE && run.stage != UNDRAINING)
        return UNSETTLED("PROGRESS the rival operators do not get the voters that they have planned");
    for (uint32_t id = 1; id <= NODES && run.stage != IDLE; id++) {
        const struct process *process = &mix->world->processes[id - 1];
        if (!process->up || !node_roster(process->node, WORLD_GROUP, &roster) ||
            roster_list(&roster, SEAT_PLANNED, NULL) > 0)
            return UNSETTLED("PROGRESS node %u is down, or knows of a change of the voters that does not end", id);
        uint32_t voters = roster_list(&roster, SEAT_MEMBER, NULL);
        if (roster.k != run.asked_k || (voters - 1) / 2 != run.asked_k || node_asked_k(process->node) != run.asked_k)
            return UNSETTLED("VOTERS default has %u voters and k = %u, but the operators have asked for k = %u", voters,
                             roster.k, run.asked_k);
    }
    return true;
}

const struct feature rivals_feature = {.name = "rivals",
                                       .evidence = "a drain took a vote from default",
                                       .percent = 100,
                                       .needs = FEATURE_BIT(shards) | FEATURE_BIT(followers),
                                       .configure = configure,
                                       .act = act,
                                       .has_occurred = has_occurred,
                                       .has_settled = has_settled};
