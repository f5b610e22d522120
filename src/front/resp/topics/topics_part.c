/* Where the front calls the part `topics` (core/part.h). */
#include "front/resp/topics/topics.h"

static bool init(struct front *front)
{
    front->door.topics = &topic_door;
    return true;
}

const struct front_part topics_front_part = {
    .name = "topics",
    .init = init,
};
