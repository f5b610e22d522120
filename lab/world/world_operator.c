/* An operator who keeps changing the members, in runs where only some nodes found the group (world_options.founders).
 *
 * It admits the others, names any of them as members, never fewer than there were founders, and hands the lead on.
 * It looks at no fault: what is unwise the nodes must refuse. No more nodes are faulty at
 * once than the founders mask, and some are struck in the very moment in which they change instances.
 *
 * With world_options.followers the others are admitted as followers, members that are left out become followers, and
 * nobody leaves. */
#include "base/time.h"
#include "lab/world/world_state.h"
#include "node/node_members.h"

enum { STRUCK_ONE_IN = 8, VOTERS_MAX = 5 };
#define COOKIE_OF_NOBODY ((uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT)

static place_set bit(uint32_t id)
{
    return place_set_of(id - 1);
}

/* The newest that a node knows whose word counts. */
static bool newest_roster(const struct world *world, struct roster *out)
{
    struct roster roster;
    bool any = false;
    for (const struct process *process = world->processes; process < world->processes + world->member_count;
         process++) {
        if (!process->up || process->turned ||
            (any && node_roster_version(process->node, WORLD_GROUP) <= out->version) ||
            !node_roster(process->node, WORLD_GROUP, &roster))
            continue;
        *out = roster;
        any = true;
    }
    return any;
}

void operator_introduce(struct process *process)
{
    struct roster roster = {0};
    uint32_t count = 0;
    if (!newest_roster(process->world, &roster) || roster.instance == 0)
        return;
    for (uint32_t i = 0; i < roster.seat_count; i++)
        if ((roster.seats[i].flags & SEAT_MEMBER) != 0 && roster.seats[i].node != process->id)
            process->introduced[count++] = roster.seats[i].node;
    if (count == 0)
        return;
    process->options.peers = process->spec.members = process->introduced;
    process->options.peer_count = process->spec.member_count = count;
    process->spec.k = world_k_of(process->spec.protocol, count);
}

/* ---- items ---- */

static void ask(struct process *process, const struct plan_item *item)
{
    bool followers = process->world->options.followers;
    struct member_plan plan = {.group = WORLD_GROUP, .first = (uint32_t)item->amount, .stay = followers};
    const struct seat seat = {.node = item->node, .flags = followers ? SEAT_FOLLOWS : 0};
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1; id <= process->world->member_count; id++)
        if ((item->set & bit(id)) != 0)
            plan.members[plan.member_count++] = id;
    if (plan.member_count > 0)
        plan.k = world_k_of(process->spec.protocol, plan.member_count);
    if (!(item->kind == PLAN_ADMIT ? node_admit(process->node, &seat, COOKIE_OF_NOBODY, why)
                                   : node_plan(process->node, &plan, COOKIE_OF_NOBODY, why)))
        trace_line(process->world, process, "refuses: %s", why);
}

bool operator_do(struct world *world, const struct plan_item *item)
{
    if (world->options.founders == 0 || (item->kind != PLAN_MEMBERS && item->node > world->member_count))
        return false;
    for (struct process *process = world->processes; process < world->processes + world->member_count; process++) {
        if (!process->up)
            continue;
        if (item->kind == PLAN_ADMIT && process->id == item->node && !operator_seats(world, process->place)) {
            process_crash(process, 0, 0); /* it is started with what the cluster is now */
            continue;
        }
        if (node_member(process->node, WORLD_GROUP) != NULL)
            ask(process, item);
        process_wake(process, world->now_ns);
    }
    return true;
}

/* ---- drawing ---- */

void operator_draw(struct world *world)
{
    struct random *random = &world->faults.random;
    struct roster roster = {0};
    if (!newest_roster(world, &roster))
        return;
    struct plan_item item = {.kind = PLAN_MEMBERS, .at_ns = world->now_ns};
    uint32_t any = roster.seats[random_below(random, roster.seat_count)].node;
    if (roster.highest < world->member_count && random_chance(random, 1, 3)) {
        item.kind = PLAN_ADMIT;
        item.node = roster.highest + 1;
    } else if (world->options.followers) {
        int64_t most = roster.highest < VOTERS_MAX ? roster.highest : VOTERS_MAX;
        int64_t count = random_between(random, world->options.founders, most);
        for (item.set = bit(any); place_set_count(item.set) < count;)
            item.set |= place_set_of((uint32_t)random_below(random, roster.highest));
    } else {
        int64_t count = random_between(random, world->options.founders, roster.seat_count);
        item.amount = random_chance(random, 1, 2) ? any : 0;
        for (item.set = bit(any); place_set_count(item.set) < count;)
            item.set |= bit(roster.seats[random_below(random, roster.seat_count)].node);
    }
    world_do(world, &item);
}

void operator_succeeded(struct process *process, const struct group_spec *spec)
{
    struct world *world = process->world;
    process->orderer_seen = 0;
    process->counts_since[WORLD_GROUP] = 0;
    if (spec != NULL)
        trace_line(world, process, "begins in instance %u, of %u members", spec->instance, spec->member_count);
    else
        trace_line(world, process, "its instance has ended");
    if (world->options.plan == NULL && !process_is_gateway(process) &&
        random_chance(&world->faults.random, 1, STRUCK_ONE_IN))
        schedule_push_ranked(&world->schedule, RANK_ITEM, world->now_ns + faults_log(world, NS_PER_US, 8 * NS_PER_MS),
                             WORLD_FAULT, FAULT_SUCCESSOR, (void *)(uintptr_t)process->place);
}

/* ---- judging ---- */

void operator_stepped(struct process *process, const struct event *event)
{
    uint32_t instance = process_spec(process)->instance;
    if (instance == 0 || !process_is_believed(process) || world_disk_is_ill(&process->disk))
        return;
    if (event->kind == EVENT_START) {
        process->began_at = event->start.position;
        if (event->start.kind == START_FIRST && event->start.doubt_ns == 0 && instance == process->promised_in)
            world_fail(process->world, "SUCCESSION",
                       "node %u begins as a new member in instance %u, where it has promised before", process->id,
                       instance);
    }
    if (event->kind == EVENT_STORED && event->stored.position > process->began_at)
        process->promised_in = instance;
}

bool operator_seats(const struct world *world, uint32_t place)
{
    struct roster roster = {0};
    if (world->options.followers)
        return place < world->options.founders || world->processes[place].life > 0 ||
               (newest_roster(world, &roster) && place < roster.highest);
    return world->options.founders == 0 || (newest_roster(world, &roster) && roster_place(&roster, place + 1) >= 0);
}

bool operator_dismisses(const struct world *world, uint32_t place)
{
    struct roster roster;
    return world->options.founders > 0 && !world->options.followers && newest_roster(world, &roster) &&
           roster_has(&roster, place + 1, SEAT_LEAVES);
}

bool operator_needs(const struct world *world, uint32_t place)
{
    struct roster roster;
    return world->options.founders == 0 || !newest_roster(world, &roster) ||
           roster_has(&roster, place + 1, SEAT_MEMBER | SEAT_PLANNED);
}

void operator_end(struct world *world)
{
    struct roster roster;
    if (world->options.founders == 0 || !newest_roster(world, &roster))
        return;
    for (uint32_t place = 0; place < world->member_count; place++)
        if (roster_has(&roster, place + 1, SEAT_PLANNED) && !roster_has(&roster, place + 1, SEAT_MEMBER) &&
            process_is_shunned(&world->processes[place]))
            return;
    if (roster_list(&roster, SEAT_PLANNED, NULL) > 0)
        world_fail(world, "PROGRESS", "instance %u has no successor as planned, long after everything healed",
                   roster.instance);
}
