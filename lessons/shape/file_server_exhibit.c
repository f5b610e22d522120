/* The file server, with and without state (shapes.h). */
#include "lessons/shape/file_server.h"

#include "lessons/shape/shapes_exhibit.h"

static struct explore_command file_command(uint32_t request)
{
    if (request % 3 == 2)
        return (struct explore_command){SHAPE_OP_REPLACE, 1, {'a'}};
    return (struct explore_command){request == 0 ? SHAPE_OP_OPEN : SHAPE_OP_READ, 1, {'1'}};
}

static const struct explore_property file_property = {
    .name = "file-server", SHAPE_WITHOUT_FACTS, .command = file_command, .by_place = true};

const struct exhibit file_server_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &file_server_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"handle-unchecked", "FS-1", MISSED_IN_RUNS},
                                           {"repeats-executed", "FS-1", MISSED_IN_RUNS},
                                           {"replaces-at-once", "FS-1|MOD-1", MISSED_IN_RUNS},
                                           {"state-dropped", "MOD-1", MISSED_IN_RUNS},
                                           {0}},
    .spares = shape_volatile_spares,
    .property = &file_property,
    .usual = {.nodes = 2, .requests = 4, .timers = {1, 0, EXPLORE_UNLIMITED}, .synchronous = true},
};
