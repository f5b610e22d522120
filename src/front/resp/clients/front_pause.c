/* CLIENT PAUSE and UNPAUSE.
 *
 * A pause holds the clients of this node. Those of other nodes go on, and so do expiry and eviction, which are the
 * group's. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"

static bool declares_no_writes(struct front *front, uint16_t op, struct span script)
{
    buffer_clear(&front->text);
    return access_read_here(&front->access, 0, op == OP_FCALL ? OP_FUNCTION_READS : OP_SCRIPT_READS, &script,
                            &front->text) &&
           span_equal(buffer_span(&front->text), span_string(":1\r\n"));
}

/* The commands that Redis holds; its PFCOUNT writes the count into the key. */
static bool may_write(struct front *front, const struct command_spec *spec, struct span first)
{
    if (spec->group == GROUP_SCRIPTING && command_has_keys(spec))
        return (spec->flags & CMD_READONLY) == 0 && !declares_no_writes(front, spec->op, first);
    return (spec->flags & CMD_WRITE) != 0 || spec->op == OP_PUBLISH || spec->op == OP_SPUBLISH ||
           spec->op == OP_PFCOUNT || spec->op == OP_TX_COMMIT;
}

static bool transaction_may_write(const struct connection *connection)
{
    struct span rest = buffer_span(&connection->transaction->queued);
    for (struct command command; command_next(&rest, &command);) {
        struct span first = {0};
        (void)argument_next(&command.arguments, &first);
        if (may_write(connection->front, command_of_service(command.op), first))
            return true;
    }
    return false;
}

int64_t front_paused_until_ns(const struct front_call *call)
{
    struct front *front = call->front;
    if (clients_of(front)->writes_paused_ns == 0 || call->spec->op == OP_CLIENT_UNPAUSE)
        return 0;
    if (clients_of(front)->all_paused_ns > front->now_ns)
        return clients_of(front)->all_paused_ns;
    bool writes = front_multi_open(call->connection)
                      ? front_is_exec(call) && transaction_may_write(call->connection)
                      : may_write(front, call->spec, call_argument(call, call->words.count > 1));
    return writes ? clients_of(front)->writes_paused_ns : 0;
}

/* CLIENT PAUSE milliseconds [WRITE | ALL]. No pause shortens another. */
void front_client_pause(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    bool all = call->words.count == 3 || front_same(call_argument(call, 3), "all");
    int64_t now_ns = front_clock_ns(front, front->now_ns), ms;
    if (call->words.count > 4) {
        front_wrong_subcommand(call, reply);
    } else if (!all && !front_same(call_argument(call, 3), "write")) {
        (void)reply_error(reply, "ERR CLIENT PAUSE mode must be WRITE or ALL");
    } else if (!number_parse_i64(call_argument(call, 2), &ms)) {
        (void)reply_error(reply, "ERR timeout is not an integer or out of range");
    } else if (ms < 0) {
        (void)reply_error(reply, "ERR timeout is negative");
    } else {
        int64_t until_ns = ms < (INT64_MAX - now_ns) / NS_PER_MS ? now_ns + ms * NS_PER_MS : INT64_MAX;
        front_wake(front, FRONT_PART_clients);
        if (until_ns > clients_of(front)->writes_paused_ns)
            clients_of(front)->writes_paused_ns = until_ns;
        front_attend(front, FRONT_PART_clients);
        if (all && until_ns > clients_of(front)->all_paused_ns)
            clients_of(front)->all_paused_ns = until_ns;
        (void)reply_simple(reply, "OK");
    }
}

void front_client_unpause(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    clients_of(front)->all_paused_ns = clients_of(front)->writes_paused_ns = 0;
    park_wake_all(front, PARK_TIME);
    (void)reply_simple(reply, "OK");
}
