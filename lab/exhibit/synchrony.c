/* Virtual synchrony and its versions. Members state how their views ended; runs are judged by what is handed up, too
 * (judge_views.h). */
#include "lab/exhibit/exhibit.h"
#include "lab/judge/judge_views.h"
#include "protocol/cast/synchrony_member.h"
#include "protocol/cast/synchrony_versions.h"

/* Of a view, by its name. */
enum {
    ORDERS,      /* its first total messages, as many as the part says */
    ENDS_WITH,   /* these messages, for those who go on to the view that the part names, */
    ENDS_SORTED, /* and in this order */
    IS_AGREED,   /* the same, whatever follows, where a majority goes on */
    HAS_SAFE,    /* so many were delivered as safe, */
    ENDS_AFTER,  /* and so many by one who went on */
};

static const char *keeps_safe(struct facts *facts, struct fact fact)
{
    for (const struct fact *safe = facts_first(facts, HAS_SAFE, fact.number); safe != NULL;
         safe = facts_next(facts, safe)) {
        const struct fact *least = facts_first(facts, ENDS_AFTER, fact.number);
        if (least != NULL && least->value < safe->value)
            return "VS-7 a safe message was delivered that a survivor went on without";
    }
    return NULL;
}

static const struct fact_kind kinds[] = {
    [ORDERS] = {.name = "orders", .differ = "ORD-T two members have different total orders"},
    [ENDS_WITH] = {.name = "ends with", .differ = "VS-2 two members go on together and have not delivered the same"},
    [ENDS_SORTED] = {.name = "ends sorted", .differ = "ORD-T two members end a view in different orders"},
    [IS_AGREED] = {.name = "is agreed", .differ = "VS-7 two majorities end one view differently"},
    [HAS_SAFE] = {.name = "has safe", .rule = keeps_safe},
    [ENDS_AFTER] = {.name = "ends after", .rule = keeps_safe},
    {0},
};

static void tell(const void *member, struct fact_rows *out)
{
    const struct synchrony *self = member;
    bool safe = manner_has(self->version.manner, MANNER_SAFE);
    if (self->tally.totals > 0)
        fact_state(out, ORDERS, self->view.name, self->tally.totals, self->tally.order);
    if (safe && self->tally.totals > self->queue_count)
        fact_state(out, HAS_SAFE, self->view.name, 0, self->tally.totals - self->queue_count);
    if (self->former.name == 0)
        return;
    fact_state(out, ENDS_WITH, self->former.name, self->view.name, self->former.tally.set);
    fact_state(out, ENDS_SORTED, self->former.name, self->view.name, self->former.tally.order);
    if (safe)
        fact_state(out, ENDS_AFTER, self->former.name, 0, self->former.tally.totals);
    if (!self->version.partitionable && is_majority(self, synchrony_companions(self, &self->view)))
        fact_state(out, IS_AGREED, self->former.name, 0, self->former.tally.set + self->former.tally.order);
}

static const struct explore_property property = {
    .name = "virtual synchrony", .kinds = kinds, .tell = tell, .by_place = true};

static const struct exhibit_spare spares[] = {{"node", "nothing is stored, and a restart is a new member"}, {0}};

#define SHOWN(version)                                                                                                 \
    .protocol = &version##_protocol, .service = "topic", .spares = spares,                                             \
    .faults = WORLD_ALL_FAULTS & ~(WORLD_POWER | WORLD_AMNESIA), .property = &property,                                \
    .terms = {.purpose = PURPOSE_CARRIES},                                                                             \
    .usual = {.nodes = 2, .requests = 2, .crashes = 1, .restarts = true, .timers = {1, 0}, .fifo = true},              \
    .judge = {.create = judge_views_create,                                                                            \
              .clear = judge_views_clear,                                                                              \
              .watch = {.started = judge_views_started,                                                                \
                        .stopped = judge_views_stopped,                                                                \
                        .turned = judge_views_stopped,                                                                 \
                        .effect = judge_views_effect,                                                                  \
                        .stepped = judge_views_stepped},                                                               \
              .finish = judge_views_finish}

const struct exhibit reliable_multicast_exhibit = {
    SHOWN(reliable_multicast),
    .needs = (const struct exhibit_need[]){{"tail-unasked", "VS-2|PROGRESS", MISSED_IN_RUNS},
                                           {"nothing-fetched", "VS-2|VS-7", MISSED_IN_RUNS},
                                           {"delivers-in-flush", "VS-2|VS-7", MISSED_IN_RUNS},
                                           {0}},
};

const struct exhibit fifo_multicast_exhibit = {
    SHOWN(fifo_multicast),
    .needs = (const struct exhibit_need[]){{"fifo-not-held", "ORD-F", MISSED_IN_RUNS}, {0}},
};

const struct exhibit causal_multicast_exhibit = {
    SHOWN(causal_multicast),
    .needs = (const struct exhibit_need[]){{"causal-not-held", "ORD-C", MISSED_IN_RUNS}, {0}},
};

const struct exhibit atomic_multicast_exhibit = {
    SHOWN(atomic_multicast),
    .needs = (const struct exhibit_need[]){{"total-on-receipt", "ORD-T", MISSED_IN_RUNS},
                                           {"rest-unsorted", "ORD-T", MISSED_IN_RUNS},
                                           {0}},
};

const struct exhibit fifo_atomic_multicast_exhibit = {
    SHOWN(fifo_atomic_multicast),
    .needs = (const struct exhibit_need[]){{"fifo-not-held", "ORD-F", MISSED_IN_RUNS}, {0}},
};

const struct exhibit causal_atomic_multicast_exhibit = {
    SHOWN(causal_atomic_multicast),
    .needs = (const struct exhibit_need[]){{"total-on-receipt", "ORD-T", MISSED_IN_RUNS}, {0}},
};

const struct exhibit token_ring_multicast_exhibit = {
    SHOWN(token_ring_multicast),
    .needs = (const struct exhibit_need[]){{"token-kept", "VS-2|PROGRESS", MISSED_IN_RUNS}, {0}},
};

const struct exhibit lamport_multicast_exhibit = {
    SHOWN(lamport_multicast),
    .needs = (const struct exhibit_need[]){{"clocks-unheard", "ORD-T", MISSED_IN_RUNS}, {0}},
};

const struct exhibit virtual_synchrony_exhibit = {
    SHOWN(virtual_synchrony),
    .needs = (const struct exhibit_need[]){{"safe-on-receipt", "VS-7", MISSED_IN_RUNS},
                                           {"cut-not-adopted", "synchrony_flush_test", MISSED_IN_TEST},
                                           {"no-catching-up", "synchrony_flush_test", MISSED_IN_TEST},
                                           {"past-undoubted", "synchrony_flush_test", MISSED_IN_TEST},
                                           {0}},
};

const struct exhibit partitionable_synchrony_exhibit = {
    SHOWN(partitionable_synchrony),
    .needs = (const struct exhibit_need[]){{"nothing-fetched", "VS-2|ORD-T", MISSED_IN_RUNS}, {0}},
};
