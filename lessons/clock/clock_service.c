/* The service of the lessons on clocks. It only names their command, which the protocols answer themselves. */
#include "base/panic.h"
#include "contract/clock_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR NOW needs the protocol cristian, ntp or berkeley"),
              "there is room for an answer");
}

static const struct service_command commands[] = {{.name = "NOW", .op = CLOCK_OP_NOW}, {0}};

const struct service clock_service = {WITHOUT_STATE, .name = "clock", .commands = commands, .deliver = deliver};
