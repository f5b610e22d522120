/* An operator removes the last follower from the cluster for good, with the steps of `lockstep member remove`: it
 * drains the node, gives its seats to the founders, and dismisses it. The node must then stop by itself. */
#include "lab/mix/feature.h"

enum { DECIDES_MS = 2000, STEP_MS = 200 };

static struct {
    struct process *leaver; /* NULL: the operator has not begun */
    bool drains, is_drained;
    uint64_t learnt; /* the sum of the leaver's indices in the groups where it is behind */
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    char reply[SITE_ANSWER_SIZE];
    (void)which;
    if (run.leaver == NULL || run.leaver->removed || run.is_drained || line->site->process != mix->world->processes)
        return;
    if (line_hear(line, reply)) {
        run.is_drained = reply[0] != '-';
        run.drains = false;
    }
    run.drains &= !line_connects(line);
    if (line_is_open(line) && !run.drains && !run.is_drained && mix_is_due(STEP_MS)) {
        line_say(line, "SHARD.DRAIN %u\n", run.leaver->id);
        run.drains = true;
    }
}

/* False: the node has no seat in that group, as far as one member knows. */
static bool takes_seat_away(struct world *world, uint32_t group)
{
    struct member_plan plan = {
        .group = group, .members = {1, 2, 3}, .member_count = MIX_FOUNDERS, .k = 1, .stay = group == WORLD_GROUP};
    struct process *member = draw_member(world, group);
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (member == NULL || !node_roster(member->node, group, &roster) ||
        !roster_has(&roster, run.leaver->id, SEAT_MEMBER | SEAT_PLANNED))
        return false;
    if (roster_has(&roster, run.leaver->id, SEAT_PLANNED) || roster_list(&roster, SEAT_PLANNED, NULL) == 0)
        (void)node_plan(member->node, &plan, MIX_UNHEARD, why);
    return true;
}

static void take_step(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    struct process *voter = draw_member(world, WORLD_GROUP);
    char why[NODE_WHY_SIZE];
    if (voter == NULL)
        return;
    bool has_seats = false;
    for (uint32_t i = 0; i < directory->count; i++)
        has_seats |= takes_seat_away(world, directory->groups[i].number);
    if (!has_seats && !takes_seat_away(world, WORLD_GROUP))
        (void)node_dismiss(voter->node, run.leaver->id, MIX_UNHEARD, why);
    for (struct client *client = world->clients; client < world->clients + world->client_count; client++)
        if (!has_seats && client->wire != NULL && client->wire->place == run.leaver->place)
            world_do(world, &(struct plan_item){.kind = PLAN_LEAVE, .client = client->number});
}

/* A node leaves a group only when it has caught up. At a distance it gets one of the world's small batches in a round
 * trip, so a backlog of large values can take more than a minute. */
static void note_progress(struct mix *mix, const struct node *node)
{
    const struct directory *directory = node_directory(node);
    struct node_group_status status;
    uint64_t learnt = 0;
    for (uint32_t i = 0; i < directory->count; i++)
        if (node_group_status(node, directory->groups[i].number, &status) && !status.member.voter &&
            status.member.orderer == 0)
            learnt += status.state_index;
    if (learnt > run.learnt)
        mix->backlog_ns = mix->world->now_ns;
    run.learnt = learnt;
}

static void act(struct mix *mix)
{
    struct process *last = &mix->world->processes[MIX_FOUNDERS + mix->followers - 1];
    if (run.leaver == NULL && last->life > 0 && !mix->world->healed && mix_is_due(DECIDES_MS)) {
        run.leaver = last;
        mix->followers--;
    }
    if (run.leaver != NULL && !run.leaver->removed && mix_is_due(STEP_MS))
        take_step(mix->world);
    if (run.leaver != NULL && run.leaver->up && !run.leaver->removed)
        note_progress(mix, run.leaver->node);
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && run.leaver != NULL && run.leaver->removed;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    return run.leaver == NULL || run.leaver->removed || UNSETTLED("PROGRESS node %u does not leave", run.leaver->id);
}

const struct feature departures_feature = {.name = "departures",
                                           .evidence = "a node left the cluster before the faults ended",
                                           .percent = 30,
                                           .needs = FEATURE_BIT(followers),
                                           .configure = configure,
                                           .line_count = 1,
                                           .talk = talk,
                                           .act = act,
                                           .has_occurred = has_occurred,
                                           .has_settled = has_settled};
