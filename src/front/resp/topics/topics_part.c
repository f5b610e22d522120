/* Where the front calls the part `topics` (core/part.h). */
#include "front/resp/topics/topics.h"

static bool init(struct front *front)
{
    front->door.topics = &topic_door;
    return true;
}

static bool attends_op(const struct command_spec *spec)
{
    return spec->op == OP_PUBLISH;
}

static enum front_outcome divert(struct front_call *call)
{
    struct topic topic;
    return topic_of_call(call, &topic) ? topic_publish(call, &topic) : FRONT_PASSED;
}

const struct front_part topics_front_part = {
    .name = "topics",
    .init = init,
    .attends_op = attends_op,
    .gate[GATE_DIVERT] = divert,
};
