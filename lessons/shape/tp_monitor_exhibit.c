/* The TP monitor: each request commits once, and a heuristic mismatch is reported (shapes.h). */
#include "lessons/shape/tp_monitor.h"

#include "lessons/shape/shapes_exhibit.h"

enum {
    DECIDES, /* by transaction; the value of this and the next two is a state */
    FORCES,
    REPORTS, /* that it has ended so everywhere */
    COMMITS, /* by request; the value is a transaction */
};

/* A member's word counts once it is durable. */
static void tell_monitor(const void *member, struct fact_rows *rows)
{
    const struct tp_monitor *self = member;
    const struct monitor_transaction *transaction = &self->kept.transaction;
    const struct monitor_part *part = &self->kept.part;
    if (self->clerk.written > self->clerk.stored)
        return;
    if (part->state > MACHINE_READY)
        fact_state(rows, part->forced ? FORCES : DECIDES, part->number, 0, part->state);
    if (transaction->state > MACHINE_READY)
        fact_state(rows, DECIDES, transaction->number, 0, transaction->state);
    if (transaction->state == MACHINE_COMMIT)
        fact_state(rows, COMMITS, transaction->request.number, 0, transaction->number);
    if (self->kept.clean != 0)
        fact_state(rows, REPORTS, self->kept.clean, 0, self->kept.clean_state);
}

static const char *nobody_differs(struct facts *facts, struct fact report)
{
    for (const struct fact *at = facts_first(facts, FORCES, report.number); at != NULL; at = facts_next(facts, at))
        if (at->value != report.value)
            return "HEUR-1 an operator has decided otherwise than the monitor, and that is not reported";
    return NULL;
}

static struct explore_command monitor_command(uint32_t request)
{
    if (request % 2 == 1)
        return (struct explore_command){SHAPE_OP_FORCE, 1, {'a'}};
    return (struct explore_command){SHAPE_OP_TRANSFER, 2, {'2', '3'}};
}

static void finish_monitor(void *self, struct world *world)
{
    const struct tp_monitor *monitor = (const void *)((const struct clerk_judge *)self)->members[0].self;
    if (monitor != NULL && monitor->kept.count > 0)
        world_violate(world, "PROGRESS", "a request is still in the queue, long after everything healed");
}

static const struct explore_property monitor_property = {
    .name = "tp-monitor",
    .kinds =
        (const struct fact_kind[]){[DECIDES] = {.name = "decides", .differ = "AC1 a transaction was decided both ways"},
                                   [FORCES] = {.name = "forces"},
                                   [REPORTS] = {.name = "reports", .rule = nobody_differs},
                                   [COMMITS] = {.name = "commits", .differ = "MON-1 a request has committed twice"},
                                   {0}},
    .tell = tell_monitor,
    .command = monitor_command,
    .by_place = true,
};

const struct exhibit tp_monitor_exhibit = {
    SHAPE_EXHIBIT_ENDING(finish_monitor),
    .protocol = &tp_monitor_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"dequeued-early", "MON-2", MISSED_IN_RUNS},
                                           {"commit-repeated", "MON-1", MISSED_IN_RUNS},
                                           {"mismatch-hidden", "HEUR-1", MISSED_IN_RUNS},
                                           {0}},
    .spares = shape_spares,
    .property = &monitor_property,
    .usual = {.nodes = 3,
              .requests = 2,
              .timers = {0, 1},
              .crashes = 1,
              .crash_at = 1,
              .restarts = true,
              .synchronous = true},
};
