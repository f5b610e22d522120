/* The service of registers (register.h). */
#include "service/register/register.h"

#include "base/panic.h"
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
