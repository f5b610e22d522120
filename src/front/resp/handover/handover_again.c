/* Commands that wait are taken back, and put in front of their connection's input with the time that they have left.
 *
 * A waiter is taken back as if its connection had ended. The order of the group decides whether it was served first:
 * then its client gets that answer, and nothing is asked again. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/block/block_state.h"
#include "front/resp/block/span_words.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/node_copy.h"

static void put_integer(struct buffer *out, int64_t value)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    (void)reply_bulk(out, span_of(digits, number_print_i64(digits, value)));
}

/* The request stands for the last one, of whose answer the client hears nothing. */
static void ask_again(struct connection *connection, struct buffer *request)
{
    struct slot *slot = connection_slot(connection, connection->tail - 1);
    if (slot->silent && !connection->silent)
        connection->silent_next = 1;
    slot->silent = true;
    if (request->size > 0 && resp_value_size(buffer_span(request)) == request->size)
        connection_put_back(connection, buffer_span(request));
    else
        connection_break(connection);
    buffer_free(request);
}

void handover_withdraw_wait(struct connection *connection)
{
    const struct wait *wait = connection->wait;
    struct buffer request = {.heap = connection->front->heap};
    int64_t left_ms = (wait->deadline_ns - connection->front->now_ns) / NS_PER_MS + 1;
    front_print(&request, "%s", wait->with_local ? "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n" : "*3\r\n$4\r\nWAIT\r\n");
    put_integer(&request, wait->target);
    put_integer(&request, wait->deadline_ns == INT64_MAX ? 0 : left_ms);
    ask_again(connection, &request);
    (void)front_wait_unblock(connection, false);
}

/* ---- waiting for keys; the service has found these commands faultless ---- */

/* A copy that is still being filled would give an old id. */
static bool has_copy(const struct connection *connection)
{
    return node_copy_index(connection->front->node, connection->caller.group, &(uint64_t){0});
}

/* The reader still waits, so no entry has come since it asked. If the id cannot be read, the request stays
 * incomplete, which closes the connection. */
static void put_newest_id(const struct connection *connection, struct span key, struct buffer *out)
{
    struct front *front = connection->front;
    const struct span words[] = {key, span_string("+"), span_string("-"), span_string("COUNT"), span_string("1")};
    buffer_clear(&front->other);
    bool whole = command_begin(&front->other, OP_XREVRANGE, connection->caller.db | KV_FLAG_NO_TOUCH, 5) == 0;
    for (size_t i = 0; i < 5; i++)
        whole = whole && command_argument(&front->other, words[i]);
    if (!whole || !has_copy(connection))
        return;
    command_end(&front->other, 0);
    struct buffer reply = {.heap = front->heap}; /* front.value holds the answer that is being delivered */
    if (node_read_local(front->node, connection->caller.group, buffer_span(&front->other), &reply) &&
        !await_is_deferred(buffer_span(&reply))) {
        struct span entries = resp_elements(buffer_span(&reply));
        struct span entry = entries.size > 0 ? resp_elements(entries) : span_string("$1\r\n0\r\n");
        (void)reply_append(out, resp_next(&entry));
    }
    buffer_free(&reply);
}

static struct span copy_word(struct span *words, struct buffer *out)
{
    struct span word = span_string("");
    if (argument_next(words, &word))
        (void)reply_bulk(out, word);
    return word;
}

static void put_stream_words(const struct connection *connection, struct span words, struct buffer *out)
{
    for (struct span word; words.size > 0 && !front_same(word = copy_word(&words, out), "streams");)
        for (int names = front_same(word, "group") ? 2 : 0; names > 0; names--)
            copy_word(&words, out);
    struct span keys = words, key, id;
    for (struct span pairs = words; argument_next(&pairs, &key) && argument_next(&pairs, &id);)
        copy_word(&words, out);
    while (argument_next(&keys, &key) && argument_next(&words, &id)) {
        if (span_words_mean_newest(id))
            put_newest_id(connection, key, out);
        else
            (void)reply_bulk(out, id);
    }
}

static void put_request(const struct connection *connection, struct command command, struct buffer *out)
{
    const struct command_spec *spec = command_by_op(command.op);
    (void)reply_array(out, command.argc + 1);
    (void)reply_bulk(out, span_string(spec->name));
    if ((spec->key_flags & KEYS_AFTER_STREAMS) != 0) {
        put_stream_words(connection, command.arguments, out);
        return;
    }
    for (struct span word; argument_next(&command.arguments, &word);)
        (void)reply_bulk(out, word);
}

/* ---- taking a waiter back ---- */

void handover_withdrawn(struct connection *connection, const struct answer *answer)
{
    if (answer->kind != ANSWER_REFUSED)
        return;
    struct buffer request = {.heap = connection->front->heap};
    struct command command;
    block_shorten_timeout(connection);
    if (command_open(buffer_span(&connection->blocking), &command))
        put_request(connection, command, &request);
    ask_again(connection, &request);
    connection->asks_again = true;
}
