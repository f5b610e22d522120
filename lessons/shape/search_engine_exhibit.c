/* The search engine in three tiers (shapes.h). */
#include "lessons/shape/search_engine.h"

#include "lessons/shape/shapes_exhibit.h"

static struct explore_command search_command(uint32_t request)
{
    return (struct explore_command){SHAPE_OP_SEARCH, 1, {request % 2 == 0 ? 'c' : 'v'}};
}

static const struct explore_property search_property = {
    .name = "search-engine", SHAPE_WITHOUT_FACTS, .command = search_command, .by_place = true};

const struct exhibit search_engine_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &search_engine_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"failure-is-empty", "TIER-1", MISSED_IN_RUNS},
                                           {"answers-unmatched", "TIER-1", MISSED_IN_RUNS},
                                           {0}},
    .spares = shape_volatile_spares,
    .property = &search_property,
    .usual = {.nodes = 3, .requests = 2, .request_at = 1, .timers = {1, 3}, .synchronous = true},
};
