/* TCP handoff: one back end owns each connection (shapes.h). */
#include "lessons/shape/tcp_handoff.h"

#include "lessons/shape/shapes_exhibit.h"

/* The number of each is the front end's for a connection. */
enum {
    OWNS,      /* the value is the owner */
    HAS,       /* now; the part is the client */
    WAS_RESET, /* the same */
};

static void tell_handoff(const void *member, struct fact_rows *rows)
{
    const struct tcp_handoff *self = member;
    for (uint32_t client = 0; client < self->clerk.count; client++) {
        uint64_t first = self->plain.adopted[client].first;
        if (first == 0)
            continue;
        fact_state(rows, OWNS, first, 0, self->clerk.place);
        fact_state(rows, HAS, first, client, 0);
    }
    if (self->plain.reset != 0)
        fact_state(rows, WAS_RESET, self->plain.reset, self->clerk.place, 0);
}

static const char *is_gone(struct facts *facts, struct fact fact)
{
    for (uint32_t place = 0; place < facts->member_count && facts->sight != FACTS_RECORDED; place++) {
        const struct fact *has = fact_row(&facts->now[place], HAS, fact.part);
        if (has != NULL && has->number == fact.number)
            return "HO-3 a connection was reset while a back end had it";
    }
    return NULL;
}

static struct explore_command handoff_command(uint32_t request)
{
    return (struct explore_command){SHAPE_OP_GET, 1, {(uint8_t)('a' + request)}};
}

static const struct explore_property handoff_property = {
    .name = "tcp-handoff",
    .kinds = (const struct fact_kind[]){[OWNS] = {.name = "owns",
                                                  .differ = "HO-1 two back ends have adopted one connection"},
                                        [HAS] = {.name = "has", .momentary = true},
                                        [WAS_RESET] = {.name = "was reset", .momentary = true, .rule = is_gone},
                                        {0}},
    .tell = tell_handoff,
    .command = handoff_command,
    .by_place = true,
};

const struct exhibit tcp_handoff_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &tcp_handoff_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"chosen-again", "HO-[13]", MISSED_IN_RUNS},
                                           {"bytes-dropped", "HO-2", MISSED_IN_RUNS},
                                           {"table-not-rebuilt", "HO-3", MISSED_IN_RUNS},
                                           {0}},
    .spares = shape_volatile_spares,
    .property = &handoff_property,
    .usual = {.nodes = 4,
              .requests = 2,
              .request_at = 1,
              .timers = {1},
              .crashes = 1,
              .crash_at = 2,
              .restarts = true,
              .synchronous = true},
};
