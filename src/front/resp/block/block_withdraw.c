/* Taking a waiter back, so that its command can be given again after a handover (handover/handover_again.c). A reader
 * of streams first asks its group for the ids that `$` stands for. */
#include "front/resp/block/block_state.h"
#include "front/resp/block/span_words.h"

/* Puts the id into the reader's command. Returns whether it lacks further ids that may still come. */
static bool take_newest_id(struct connection *connection, uint32_t place, struct span id)
{
    struct span_words words;
    bool taken = span_words_read(&words, connection->front->heap, buffer_span(&connection->blocking)), lacks = false;
    if (taken) {
        words.keys[place].id = id;
        buffer_clear(&connection->blocking);
        taken = span_words_encode(&words, true, &connection->blocking);
    }
    for (uint32_t i = 0; taken && i < words.key_count; i++)
        lacks |= span_words_mean_newest(words.keys[i].id);
    span_words_free(&words);
    return lacks;
}

/* The reader is taken back only after these reads. If it still waits then, no entry has come before them either. */
static void hear_newest_id(const struct ask *ask, const struct answer *answer)
{
    struct connection *connection = front_asker(ask->context, ask->waiter, &(uint32_t){0});
    struct span id = answer->kind == ANSWER_VALUE ? resp_bulk(answer->bytes) : (struct span){0};
    if (connection != NULL && connection->blocks && !connection->broken &&
        (id.size == 0 || !take_newest_id(connection, (uint32_t)ask->note, id)))
        front_untie(connection);
}

/* Unlike a read of the node's copy, that question can wait for a transaction that holds the stream. False: there is
 * nothing to wait for. */
static bool ask_newest_ids(struct connection *connection)
{
    struct front *front = connection->front;
    struct buffer command = {.heap = front->heap};
    struct span_words words;
    bool whole = span_words_read(&words, front->heap, buffer_span(&connection->blocking)), asks = false;
    for (uint32_t place = 0; whole && place < words.key_count; place++) {
        if (!span_words_mean_newest(words.keys[place].id))
            continue;
        words.keys[place].id = span_string("$");
        buffer_clear(&command);
        asks = whole = span_words_ask(&words, &words.keys[place], (struct span){0}, &command) &&
                       ask_begin(&front->access,
                                 &(struct ask){.group = connection->caller.group,
                                               .read = true,
                                               .command = buffer_span(&command),
                                               .done = hear_newest_id,
                                               .context = front,
                                               .note = place,
                                               .waiter = connection_cookie(connection, connection->tail - 1)});
    }
    span_words_free(&words);
    buffer_free(&command);
    return asks;
}

void block_withdraw(struct connection *connection)
{
    struct slot *slot = connection_slot(connection, connection->tail - 1);
    if (slot->meaning == MEANING_WITHDRAWN)
        return;
    slot->meaning = MEANING_WITHDRAWN;
    bool lacks_ids = slot->op == OP_XREAD && block_client_of(connection)->span_wait == NULL;
    if (!lacks_ids || !ask_newest_ids(connection))
        front_untie(connection);
    connection->front->access.handed_in = true;
}
