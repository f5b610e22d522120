/* For tests: three whole nodes whose routes reach the MQTT broker. */
#ifndef LOCKSTEP_FRONT_ROUTES_NODES_TEST_H
#define LOCKSTEP_FRONT_ROUTES_NODES_TEST_H

#include "front/resp/routes/route_broker.h"
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"
#include "testing/front_nodes_testing.h"

static bool loses_acknowledgements;     /* as a node does that fails before it has sent them */
static size_t refused_bytes = SIZE_MAX; /* the broker refuses payloads of this size and more */

static void add_step(struct broker_link *link, const struct broker_step *step)
{
    struct broker_step added = *step;
    if (step->kind == BROKER_PUBLISH && step->message.payload.size >= refused_bytes)
        added.message.topic = span_string("#");
    if (!loses_acknowledgements || step->kind != BROKER_PUBACK)
        broker_link_add(link, &added);
}

static const struct route_broker broker = {.door = 9,
                                           .create = broker_link_create_on_demand,
                                           .destroy = broker_link_destroy,
                                           .add = add_step,
                                           .step_bytes_max = broker_link_step_bytes_max,
                                           .turn = broker_link_turn,
                                           .next_ns = broker_link_next_ns,
                                           .filter_append = broker_filter_append};

static inline void start_nodes(bool init)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        start(id, init);
        fronts[id]->options.broker = &broker;
    }
    bench_connect(bench, 1, 2);
    bench_connect(bench, 1, 3);
    bench_connect(bench, 2, 3);
}

/* After prepare(). */
static inline struct connection *found_as_prepared(void)
{
    refused_bytes = SIZE_MAX;
    start_nodes(true);
    pass(2000);
    return connect_to(1);
}

static inline struct connection *found(void)
{
    prepare(0);
    return found_as_prepared();
}

/* For a ROUTE.SET that waits until the broker's group has been created and has a leader. */
#define ask_new_broker(connection, commands, pattern)                                                                  \
    (send_to(connection, commands), pass(2000), hears(connection, pattern))

static inline struct front *leader_front(void)
{
    return fronts[node_group_leader(bench_machine(bench, 1)->node, 0)];
}

static inline struct broker_status broker_now(void)
{
    struct broker_status status;
    assert_true(broker_link_status(routes_of(leader_front())->link, &status));
    return status;
}

#endif
