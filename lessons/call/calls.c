/* The service of remote calls (calls.h). */
#include "lessons/call/calls.h"

#include "base/panic.h"
#include "contract/lesson_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR only the protocol remote-call makes calls"), "there is room for an answer");
}

static const struct service_command commands[] = {
    {.name = "CALL", .op = REMOTE_CALL_OP_CALL, .arguments = 3, .optional = 1},
    {.name = "CLAIM", .op = REMOTE_CALL_OP_CLAIM},
    {0},
};

const struct service calls_service = {WITHOUT_STATE, .name = "calls", .commands = commands, .deliver = deliver};
