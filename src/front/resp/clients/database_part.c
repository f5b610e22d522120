/* The part `database` (core/part.h): after a SELECT that was refused, commands must not reach the database that was
 * selected before. */
#include "front/resp/core/front_internal.h"

/* What a connection without a database may still say. */
static bool needs_no_database(uint16_t op)
{
    return op == OP_SELECT || op == OP_RESET || op == OP_QUIT || op == OP_AUTH;
}

static enum front_outcome admit(struct front_call *call)
{
    if ((call->connection->lacks & LACKS_DATABASE) == 0 || needs_no_database(call->spec->op))
        return FRONT_PASSED;
    if (call->spec->op == OP_DISCARD)
        front_multi_reset(call->connection); /* its transaction is over for the client, whatever the answer is */
    (void)reply_error(&call->front->value, "ERR no database is selected, since the last SELECT of this connection was "
                                           "refused. SELECT 0 to 15 or RESET lets it go on");
    return front_refuse_value(call);
}

static bool attends_connection(const struct connection *connection)
{
    return (connection->lacks & LACKS_DATABASE) != 0;
}

const struct front_part database_front_part = {
    .name = "database",
    .gate[GATE_ADMIT] = admit,
    .attends_connection = attends_connection,
};
