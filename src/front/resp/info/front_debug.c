/* Those subcommands of DEBUG that change nothing. Digests are of this node's copy, so that nodes can be compared. */
#include <stdio.h>

#include "base/number.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"

static const char NO_COPY[] = "ERR this needs a copy of the data; ask a node that has one";

/* Adds the digest of a group's keys, or of the value of the key at `place` if that is not 0. */
static bool digest_add(const struct front_call *call, uint32_t group, uint32_t place, uint8_t sum[KV_DIGEST_SIZE])
{
    struct front *front = call->front;
    struct resp_command words = call->words;
    words.count = place == 0 ? 0 : place + 1;
    buffer_clear(&front->other);
    buffer_clear(&front->text);
    if (!front_encode(&front->other, OP_CONTENTS, call->connection->caller.db, &words, place) ||
        !node_read_local(front->node, group, buffer_span(&front->other), &front->text))
        return false;
    struct span digest = resp_content(buffer_span(&front->text));
    if (digest.size != KV_DIGEST_SIZE || front->text.data[0] != '$')
        return false;
    for (size_t i = 0; i < KV_DIGEST_SIZE; i++)
        sum[i] ^= digest.data[i];
    return true;
}

static void digest_all(struct front_call *call, struct buffer *reply)
{
    uint8_t sum[KV_DIGEST_SIZE] = {0};
    uint32_t groups[FRONT_GROUPS_MAX], count = front_key_groups(call->front, groups), done = 0;
    while (done < count && digest_add(call, groups[done], 0, sum))
        done++;
    if (done == count)
        front_reply_digest(reply, sum);
    else
        (void)reply_error(reply, NO_COPY);
}

static void digest_values(struct front_call *call, struct buffer *reply)
{
    (void)reply_array(reply, call->words.count - 2);
    for (uint32_t place = 2; place < call->words.count; place++) {
        uint8_t digest[KV_DIGEST_SIZE] = {0};
        if (digest_add(call, front_group_of_key(call->front, call_argument(call, place)), place, digest))
            front_reply_digest(reply, digest);
        else
            (void)reply_error(reply, NO_COPY);
    }
}

enum front_outcome front_debug_digest(struct front_call *call)
{
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, &for_answers);
    return front_execute_plain(call, call->spec->op == OP_DEBUG_DIGEST ? digest_all : digest_values);
}

/* A node that slept would be taken for dead. */
enum front_outcome front_debug_sleep(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    double seconds;
    if (!number_parse_double(call_argument(call, 2), &seconds) || !(seconds >= 0 && seconds <= 3600))
        return front_refuse(call, "ERR the time is 0 to 3600 seconds");
    if (connection->until_ns == 0)
        connection->until_ns = front_clock_ns(front, front->now_ns) + (int64_t)(seconds * (double)NS_PER_S);
    if (front->now_ns < connection->until_ns)
        return front_postpone(connection, connection->until_ns);
    connection->until_ns = 0;
    connection_answer_new(connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}
