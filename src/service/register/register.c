/* The service of registers (register.h). */
#include "service/register/register.h"

#include "base/panic.h"
#include "contract/copies_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR only the group's protocol can read and write its registers"),
              "there is room for an answer");
}

const struct service register_service = {WITHOUT_STATE, .name = "register", .needs_reads = READS_WITH_BYTES,
                                         .deliver = deliver};

static const struct service_command copies_commands[] = {
    {.name = "GET", .op = COPIES_OP_GET, .arguments = 1, .read = true},
    {.name = "SET", .op = COPIES_OP_SET, .arguments = 2},
    {.name = "ADD", .op = COPIES_OP_ADD, .arguments = 2},
    {.name = "MULTIPLY", .op = COPIES_OP_MULTIPLY, .arguments = 3},
    {.name = "SYNC", .op = COPIES_OP_SYNC},
    {.name = "ACQUIRE", .op = COPIES_OP_ACQUIRE, .arguments = 1},
    {.name = "RELEASE", .op = COPIES_OP_RELEASE, .arguments = 1},
    {.name = "MOVE", .op = COPIES_OP_MOVE, .arguments = 1},
    {0},
};

const struct service copies_service = {WITHOUT_STATE, .name = "copies", .commands = copies_commands,
                                       .needs_reads = READS_WITH_BYTES, .deliver = deliver};
