/* CLIENT UNBLOCK, of a client that waits for a key in one group or in several, or in WAIT. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/block/block_state.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/span_wait.h"

static struct connection *client_of(const struct front *front, uint64_t id)
{
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL && connection->caller.id == id && !connection->broken)
            return connection;
    }
    return NULL;
}

static bool add_number(struct buffer *out, uint64_t number)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    return command_argument(out, span_of(digits, number_print_i64(digits, (int64_t)number)));
}

/* Whether it still waits, or was served a moment ago, only the order can say. */
static enum front_outcome submit_unblock(struct front_call *call, const struct connection *waiter, struct span how)
{
    struct node *node = call->front->node;
    uint32_t group = waiter->caller.group;
    if (!front_may_submit(call->connection, group, false))
        return FRONT_STALL;
    struct buffer *bundle = node_request_begin(node, group, false);
    size_t at = command_begin(bundle, OP_UNBLOCK, 0, 3);
    bool ok = at != SIZE_MAX && add_number(bundle, node_id(node)) && add_number(bundle, waiter->tie) &&
              command_argument(bundle, how);
    uint32_t sequence = ok ? connection_slot_add(call->connection, SLOT_UPDATE, MEANING_PLAIN, &ok) : 0;
    if (!ok) {
        node_request_abandon(node, group, false);
        return front_group_error(call, "OOM no memory left to hold the request");
    }
    command_end(bundle, at);
    node_request_commit(node, group, false, connection_cookie(call->connection, sequence));
    front_submitted(call->connection, group, true);
    return FRONT_DONE;
}

enum front_outcome front_client_unblock(struct front_call *call)
{
    struct span how = call->words.count > 3 ? call_argument(call, 3) : span_string("timeout");
    bool error = front_same(how, "error");
    int64_t id;
    if (call->words.count > 4)
        return front_group_error(call, "ERR syntax error");
    if (!error && !front_same(how, "timeout"))
        return front_group_error(call, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    if (!number_parse_i64(call_argument(call, 2), &id))
        return front_group_error(call, "ERR value is not an integer or out of range");
    struct connection *waiter = client_of(call->front, (uint64_t)id);
    if (waiter != NULL && block_client_of(waiter)->span_wait != NULL) {
        if (!span_wait_unblock(waiter, error))
            return front_postpone(call->connection, call->front->now_ns + NS_PER_MS);
        connection_answer_new(call->connection, span_string(":1\r\n"));
        return FRONT_DONE;
    }
    if (waiter != NULL && waiter->blocks && waiter->caller.updates > 0)
        return submit_unblock(call, waiter, how);
    bool waited = waiter != NULL && front_wait_unblock(waiter, error);
    connection_answer_new(call->connection, span_string(waited ? ":1\r\n" : ":0\r\n"));
    return FRONT_DONE;
}
