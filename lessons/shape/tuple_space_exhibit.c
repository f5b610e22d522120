/* The tuple space: each tuple is taken once, as it was written (shapes.h). */
#include "lessons/shape/tuple_space.h"

#include "base/hash.h"
#include "lessons/shape/shapes_exhibit.h"

enum {
    HOLDS,   /* by tuple; the value is a digest of its fields */
    TAKES,   /* by tuple; the value names an IN */
    REMOVES, /* by IN; the value is a tuple */
};

/* The space's word counts once it is durable. */
static void tell_tuples(const void *member, struct fact_rows *rows)
{
    const struct tuple_space *self = member;
    const struct tuple_call *call = &self->plain.answered;
    if (call->tuple.id != 0) {
        const struct tuple *fields = call->type == TUPLE_ADDED && call->ticket == self->plain.asked.ticket
                                         ? &self->plain.asked.tuple
                                         : &call->tuple;
        fact_state(rows, HOLDS, call->tuple.id, 0, hash_mix(fields->name, fields->value));
    }
    if (call->type == TUPLE_TAKEN)
        fact_state(rows, TAKES, call->tuple.id, 0, shape_name(call->ticket, self->clerk.place));
    for (uint32_t client = 0; client < self->clerk.count && self->clerk.written <= self->clerk.stored; client++) {
        call = &self->kept.answers[client];
        if (call->type == TUPLE_TAKEN)
            fact_state(rows, REMOVES, shape_name(call->ticket, client), 0, call->tuple.id);
    }
}

static struct explore_command tuples_command(uint32_t request)
{
    return request % 3 == 0 ? (struct explore_command){SHAPE_OP_OUT, 2, {'j', (uint8_t)('1' + request)}}
                            : (struct explore_command){SHAPE_OP_IN, 2, {'j', '?'}};
}

static const struct explore_property tuples_property = {
    .name = "tuple-space",
    .kinds = (const struct fact_kind[]){[HOLDS] = {.name = "holds", .differ = "TS-2 a tuple is not what its OUT wrote"},
                                        [TAKES] = {.name = "takes", .differ = "TS-1 a tuple was taken twice"},
                                        [REMOVES] = {.name = "removes", .differ = "TS-3 one IN has removed two tuples"},
                                        {0}},
    .tell = tell_tuples,
    .command = tuples_command,
    .by_place = true,
};

const struct exhibit tuple_space_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &tuple_space_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"removes-late", "TS-1", MISSED_IN_RUNS},
                                           {"repeats-executed", "TS-[13]", MISSED_IN_RUNS},
                                           {"waiters-not-woken", "TS-4", MISSED_IN_RUNS},
                                           {0}},
    .spares = shape_spares,
    .property = &tuples_property,
    .usual = {.nodes = 2, .requests = 3, .timers = {1}, .settings = "patience=1", .synchronous = true},
};
