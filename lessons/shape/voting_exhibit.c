/* Replicas of different design under a voter, and the circuit with triple modular redundancy (shapes.h). */
#include "lessons/shape/shapes_exhibit.h"
#include "lessons/shape/n_version.h"
#include "lessons/shape/tmr_circuit.h"

static struct explore_command weekday_command(uint32_t request)
{
    return (struct explore_command){SHAPE_OP_WEEKDAY, 1, {(uint8_t)('1' + request)}};
}

static const struct explore_property versions_property = {
    .name = "n-version", SHAPE_WITHOUT_FACTS, .command = weekday_command, .by_place = true};

const struct exhibit n_version_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &n_version_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"first-believed", "TMR-1", MISSED_IN_RUNS}, {0}},
    .spares = shape_volatile_spares,
    .property = &versions_property,
    .usual = {.nodes = 4, .requests = 2, .request_at = 1, .timers = {1}, .synchronous = true},
};

static struct explore_command circuit_command(uint32_t request)
{
    return request % 2 == 0 ? (struct explore_command){SHAPE_OP_STICK, 2, {'d', '1'}}
                            : (struct explore_command){SHAPE_OP_INPUT, 1, {'1'}};
}

static const struct explore_property circuit_property = {
    .name = "tmr-circuit", SHAPE_WITHOUT_FACTS, .command = circuit_command, .by_place = true};

const struct exhibit tmr_circuit_exhibit = {
    SHAPE_EXHIBIT,
    .protocol = &tmr_circuit_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"own-lane-believed", "TMR-1", MISSED_IN_RUNS}, {0}},
    .spares = shape_volatile_spares,
    .property = &circuit_property,
    .usual = {.nodes = 2, .requests = 2, .timers = {1}, .fifo = true, .synchronous = true},
};
