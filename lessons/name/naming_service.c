/* The service of the lessons on naming. It only names their commands, which the protocols answer themselves. */
#include "base/panic.h"
#include "contract/name_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR this service's commands need the protocol of a lesson on naming"),
              "there is room for an answer");
}

static const struct service_command commands[] = {
    {.name = "LOCATE", .op = NAME_OP_LOCATE, .arguments = 1},
    {.name = "MOVE", .op = NAME_OP_MOVE, .arguments = 2},
    {.name = "SPOOF", .op = NAME_OP_SPOOF, .arguments = 1},
    {.name = "COPY", .op = NAME_OP_COPY, .arguments = 1},
    {.name = "DROP", .op = NAME_OP_DROP, .arguments = 1},
    {.name = "RESOLVE", .op = NAME_OP_RESOLVE, .arguments = 1},
    {.name = "CD", .op = NAME_OP_CD, .arguments = 1},
    {.name = "MKDIR", .op = NAME_OP_MKDIR, .arguments = 1},
    {.name = "BIND", .op = NAME_OP_BIND, .arguments = 2},
    {.name = "LINK", .op = NAME_OP_LINK, .arguments = 2},
    {.name = "SYMLINK", .op = NAME_OP_SYMLINK, .arguments = 2},
    {.name = "MOUNT", .op = NAME_OP_MOUNT, .arguments = 2, .optional = 1},
    {.name = "UNLINK", .op = NAME_OP_UNLINK, .arguments = 1},
    {0},
};

const struct service naming_service = {WITHOUT_STATE, .name = "naming", .commands = commands, .deliver = deliver};
