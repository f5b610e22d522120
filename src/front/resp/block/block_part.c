/* Where the front calls the part `block` (core/part.h). */
#include "front/resp/block/block_state.h"
#include "front/resp/block/span_wait.h"

static bool init(struct front *front)
{
    front->door.tied = front_tied;
    return true;
}

const struct front_part block_front_part = {
    .name = "block",
    .connection_size = sizeof(struct block_client),
    .init = init,
    .on_connection[CONNECTION_FREED] = span_wait_free,
};
