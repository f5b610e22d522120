/* A topic (topic.h). */
#include "service/topic/topic.h"

#include "base/panic.h"
#include "contract/reply.h"
#include "service/commands.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    bool written = delivery->command.op == OP_PUBLISH && delivery->command.argc == 2
                       ? reply_simple(out->reply, "OK")
                       : reply_error(out->reply, "ERR a topic takes PUBLISH with a channel and a message");
    invariant(written, "there is room for an answer");
}

static const struct service_command commands[] = {
    {.name = "PUBLISH", .op = OP_PUBLISH, .arguments = 2},
    {0},
};

const struct service topic_service = {WITHOUT_STATE, .name = "topic", .commands = commands, .deliver = deliver};
