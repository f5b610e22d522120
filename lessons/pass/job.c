/* The service of a parallel job (job.h). */
#include "lessons/pass/job.h"

#include "base/panic.h"
#include "contract/lesson_ops.h"
#include "contract/reply.h"
#include "service/none/none.h"

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self;
    (void)delivery;
    invariant(reply_error(out->reply, "ERR only the protocol mpi runs jobs"), "there is room for an answer");
}

static const struct service_command commands[] = {{.name = "RUN", .op = MPI_OP_RUN}, {0}};

const struct service job_service = {WITHOUT_STATE, .name = "job", .commands = commands, .deliver = deliver};
