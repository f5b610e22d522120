/* The services of the lessons on recovery and on overlays (lessons.h). */
#include "lessons/services.h"

#include "base/panic.h"
#include "contract/lesson_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR this service's commands need its own protocol"),
              "there is room for an answer");
}

static const struct service_command letters_commands[] = {
    {.name = "SEND", .op = CHECKPOINTS_OP_SEND, .arguments = 1},
    {.name = "CHECKPOINT", .op = CHECKPOINTS_OP_CHECKPOINT},
    {0},
};
static const struct service_command coffee_commands[] = {{.name = "ORDER", .op = COFFEE_OP_ORDER, .arguments = 2}, {0}};
static const struct service_command overlay_commands[] = {
    {.name = "LOOKUP", .op = OVERLAY_OP_LOOKUP, .arguments = 1},
    {.name = "GET", .op = OVERLAY_OP_GET, .arguments = 1},
    {.name = "PUT", .op = OVERLAY_OP_PUT, .arguments = 2},
    {0},
};

const struct service overlay_service = {WITHOUT_STATE, .name = "overlay", .commands = overlay_commands,
                                        .deliver = deliver};
const struct service letters_service = {WITHOUT_STATE, .name = "letters", .commands = letters_commands,
                                        .deliver = deliver};
const struct service coffee_service = {WITHOUT_STATE, .name = "coffee", .commands = coffee_commands,
                                       .deliver = deliver};
