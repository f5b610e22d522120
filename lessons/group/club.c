/* A club (club.h). */
#include "lessons/group/club.h"

#include "base/panic.h"
#include "contract/lesson_ops.h"
#include "contract/reply.h"
#include "service/commands.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_simple(out->reply, "OK"), "there is room for an answer");
}

static const struct service_command commands[] = {
    {.name = "PUBLISH", .op = OP_PUBLISH, .arguments = 2},
    {.name = "JOIN", .op = MEMBERSHIP_OP_JOIN},
    {.name = "LEAVE", .op = MEMBERSHIP_OP_LEAVE},
    {0},
};

const struct service club_service = {WITHOUT_STATE, .name = "club", .commands = commands, .deliver = deliver};
