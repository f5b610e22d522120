/* The service of the lessons on architecture. It only names their commands, which the protocols answer themselves. */
#include "base/panic.h"
#include "contract/reply.h"
#include "contract/shape_ops.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR this service's commands need the protocol sockets, tuple-space, "
                                      "search-engine, file-server, tcp-handoff, tp-monitor, tunnel, n-version or "
                                      "tmr-circuit"),
              "there is room for an answer");
}

static const struct service_command commands[] = {
    {.name = "LISTEN", .op = SHAPE_OP_LISTEN},
    {.name = "CONNECT", .op = SHAPE_OP_CONNECT, .arguments = 1},
    {.name = "SEND", .op = SHAPE_OP_SEND, .arguments = 1, .optional = 1},
    {.name = "RECEIVED", .op = SHAPE_OP_RECEIVED},
    {.name = "CLOSE", .op = SHAPE_OP_CLOSE},
    {.name = "OUT", .op = SHAPE_OP_OUT, .arguments = 2},
    {.name = "RD", .op = SHAPE_OP_RD, .arguments = 2},
    {.name = "IN", .op = SHAPE_OP_IN, .arguments = 2},
    {.name = "SEARCH", .op = SHAPE_OP_SEARCH, .arguments = 1},
    {.name = "OPEN", .op = SHAPE_OP_OPEN, .optional = 1},
    {.name = "READ", .op = SHAPE_OP_READ, .optional = 1},
    {.name = "REPLACE", .op = SHAPE_OP_REPLACE, .arguments = 1},
    {.name = "GET", .op = SHAPE_OP_GET, .arguments = 1},
    {.name = "TRANSFER", .op = SHAPE_OP_TRANSFER, .arguments = 2, .optional = 1},
    {.name = "RESULT", .op = SHAPE_OP_RESULT, .arguments = 1},
    {.name = "BALANCE", .op = SHAPE_OP_BALANCE},
    {.name = "FORCE", .op = SHAPE_OP_FORCE, .arguments = 1},
    {.name = "TRAIN", .op = SHAPE_OP_TRAIN, .optional = 1},
    {.name = "JAM", .op = SHAPE_OP_JAM},
    {.name = "WEEKDAY", .op = SHAPE_OP_WEEKDAY, .arguments = 1},
    {.name = "INPUT", .op = SHAPE_OP_INPUT, .arguments = 1},
    {.name = "STICK", .op = SHAPE_OP_STICK, .arguments = 2},
    {0},
};

const struct service shapes_service = {WITHOUT_STATE, .name = "shapes", .commands = commands, .deliver = deliver};
