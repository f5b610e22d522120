/* Retained messages (mix_retain.h). The broker's headers and the world's cannot stand in one file. */
#include "lab/mix/mix_retain.h"

#include <stdio.h>

#include "base/panic.h"
#include "service/broker/broker_wire.h"

static void need(bool done)
{
    invariant(done, "the world's region has room for a command");
}

static void compose_steps(struct buffer *steps, const struct retaining *retaining)
{
    struct broker_step step = {.kind = BROKER_CONNECT,
                               .connection = 1,
                               .connect = {.client = span_string("keeper"), .receive_max = 1, .queue_max = 1}};
    need(broker_step_append(steps, &step));
    for (uint32_t number = retaining->first; number <= retaining->last; number++) {
        char topic[64];
        snprintf(topic, sizeof topic, "%s%u", retaining->prefix, number);
        step = (struct broker_step){
            .kind = BROKER_PUBLISH,
            .connection = 1,
            .message = {.topic = span_string(topic), .payload = retaining->payload, .retain = true}};
        need(broker_step_append(steps, &step));
    }
}

void mix_retain(struct node *node, uint32_t group, struct heap *heap, const struct retaining *retaining)
{
    struct buffer open = {.heap = heap}, steps = {.heap = heap};
    uint64_t tie = retaining->tie;
    command_end(&open, command_begin(&open, BROKER_OP_OPEN, 0, 0));
    compose_steps(&steps, retaining);
    if (node_speaks(node, group) && node_request_listening(node, group, tie, buffer_span(&open), tie)) {
        if (node_request_room(node, group, false)) {
            struct buffer *out = node_request_begin(node, group, false);
            need(broker_batch_append(out, BROKER_OP_STEPS, tie, 0, buffer_span(&steps)));
            node_request_commit(node, group, false, tie);
        }
        node_untie(node, tie);
    }
    buffer_free(&open);
    buffer_free(&steps);
}
