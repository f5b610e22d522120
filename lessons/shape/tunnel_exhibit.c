/* The tunnel with its signalmen (shapes.h). */
#include "lessons/shape/tunnel.h"

#include "lessons/shape/shapes_exhibit.h"

static struct explore_command tunnel_command(uint32_t request)
{
    return (struct explore_command){.op = request == 0 ? SHAPE_OP_JAM : SHAPE_OP_TRAIN};
}

static const struct explore_property tunnel_property = {
    .name = "tunnel", SHAPE_WITHOUT_FACTS, .command = tunnel_command, .by_place = true};

const struct exhibit tunnel_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &tunnel_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"telegrams-unnumbered", "COR-1", MISSED_IN_RUNS}, {0}},
    .spares = shape_spares,
    .property = &tunnel_property,
    .usual = {.nodes = 3, .requests = 4, .request_at = 1, .timers = {0, 0, 3}, .synchronous = true},
};
