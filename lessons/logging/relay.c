/* The service of message logging (relay.h). */
#include "lessons/logging/relay.h"

#include "base/panic.h"
#include "contract/lesson_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR only the protocols of message logging relay"),
              "there is room for an answer");
}

static const struct service_command commands[] = {{.name = "RELAY", .op = RELAY_OP, .arguments = 1}, {0}};

const struct service relay_service = {WITHOUT_STATE, .name = "relay", .commands = commands, .deliver = deliver};
