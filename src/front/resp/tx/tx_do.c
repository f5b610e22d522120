/* Commands that are marked as part of a transaction (tx_do.h). */
#include "front/resp/tx/tx_do.h"

#include "front/resp/clients/clients_state.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/tx/coordinator.h"

bool tx_do_may_reconnect(const struct connection *connection)
{
    return client_wishes_of(connection)->library_name != NULL &&
           known_group_has_level(&connection->front->access, 0, LEVEL_TX_DO);
}

static enum front_outcome refuse_outside(struct front_call *call)
{
    buffer_clear(&call->front->value);
    (void)reply_error(&call->front->value,
                      call->spec->op == OP_TX_COMMIT
                          ? "INDETERMINATE this connection has no transaction. If the client has reconnected and sent "
                            "TX.COMMIT again, the first one may have committed"
                          : "ABORTED this connection has no transaction, and the command was not executed. If the "
                            "client has reconnected, nothing of its transaction has taken effect; begin it again");
    return front_refuse_value(call);
}

/* A nested TX.BEGIN counts although it is refused, or its end would be taken for its parent's. */
static enum front_outcome refuse_unmarked(struct front_call *call, struct coordinator *coordinator)
{
    coordinator->depth += call->spec->op == OP_TX_BEGIN && coordinator->depth < UINT32_MAX;
    buffer_clear(&call->front->value);
    front_print(
        &call->front->value,
        "-ABORTED if this client library reconnected, '%s' would be executed outside the transaction. Put TX.DO "
        "before each command, or turn reconnection off and say TX.BEGIN PINNED\r\n",
        call->spec->name);
    return front_refuse_value(call);
}

enum front_outcome tx_do_admit(struct front_call *call)
{
    struct coordinator *coordinator = call->connection->coordinator;
    bool is_open = coordinator != NULL && coordinator->depth > 0;
    if (front_has_tx_do(call))
        return is_open ? FRONT_PASSED : refuse_outside(call);
    if (is_open && coordinator->needs_do && (call->spec->op == OP_TX_BEGIN || tx_takes(call)))
        return refuse_unmarked(call, coordinator);
    return FRONT_PASSED;
}
