/* The end of a job: what its client is answered (coordinator.h). */
#include "front/resp/block/block_state.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/coordinator.h"

/* Frees `value`. The connection may be gone afterwards. */
static void end_job(struct coordinator *coordinator, struct buffer *value)
{
    struct front *front = coordinator->front;
    bool whole = value->size > 0 && resp_value_size(buffer_span(value)) == value->size;
    const struct answer answer = {
        .kind = whole ? ANSWER_VALUE : ANSWER_INDETERMINATE,
        .bytes = whole ? buffer_span(value) : span_string("INDETERMINATE there is no memory for the answer"),
        .index = coordinator->index,
        .unnoticed = true,
        .taken_ns = coordinator->patience.since_ns < front->now_ns ? coordinator->patience.since_ns : front->now_ns,
        .now_ns = front->now_ns};
    /* A batch has the commands of several connections. A blocking command and a driven script were shown earlier. */
    bool is_shown = block_client_of(coordinator->connection)->span_wait != NULL ||
                    (coordinator->lessons.drive.drives && coordinator->job != JOB_EXEC);
    if (coordinator->connection->stretch == 0 && !is_shown)
        listen_show_spanning(coordinator->connection, buffer_span(&coordinator->whole),
                             coordinator->outcome == TX_COMMIT || coordinator->outcome == TX_ASK);
    coordinator->connection->caller.group = coordinator->parties[coordinator->home].group;
    if (coordinator->job != JOB_COMMAND && coordinator->job != JOB_ENLIST)
        tx_abandon(coordinator->connection);
    coordinator->job = JOB_NONE;
    front_answer_for_node(front, coordinator->cookie, &answer);
    buffer_free(value);
}

/* A client has not asked for a transaction over several groups, unless it said TX.BEGIN. So it
 * gets the error word that Redis' clients know for a command that has had no effect. */
static void hide_abort(const struct coordinator *coordinator, struct buffer *value)
{
    static const char word[] = "-ABORTED";
    size_t size = sizeof word - 1;
    if (coordinator->depth > 0 || value->size < size || memcmp(value->data, word, size) != 0)
        return;
    struct buffer renamed = {.heap = value->heap};
    front_print(&renamed, "-TRYAGAIN%.*s", (int)(value->size - size), (const char *)value->data + size);
    buffer_free(value);
    *value = renamed;
}

/* Under ONCE an earlier attempt may have committed, and may be the very reason why a watched key has changed. So the
 * home is asked for its record first, unless the failed move has already done that. */
void coordinator_end_failed(struct coordinator *coordinator, struct buffer *value)
{
    struct move *move = &coordinator->moves[coordinator->move];
    coordinator_abort(coordinator);
    hide_abort(coordinator, value);
    if (!coordinator_has_token(coordinator) || (move->flags & (TX_DECIDE | MOVE_LOOK)) != 0) {
        end_job(coordinator, value);
        return;
    }
    coordinator->once.failure = *value;
    *move = (struct move){coordinator->home, MOVE_LOOK};
    coordinator->patience.again_ns = 0;
    coordinator_list(coordinator);
}

void coordinator_succeed(struct coordinator *coordinator)
{
    struct buffer value = {.heap = coordinator->front->heap};
    if (coordinator->job == JOB_EXEC)
        (void)reply_array(&value, coordinator->command_count);
    else if (coordinator->job == JOB_COMMIT)
        (void)reply_simple(&value, "OK");
    else if (coordinator->job == JOB_ENLIST)
        outside_reply_id(coordinator->front, coordinator->enlisted, coordinator->parties[coordinator->home].group,
                         coordinator->id, &value);
    cut_join_all(coordinator, &value);
    /* A full node refuses a plain write, which aborts the transaction. A script's write fails only when it is run. */
    if (coordinator->job == JOB_COMMAND && tx_text_begins(buffer_span(&value), "-OOM ")) {
        coordinator_abort(coordinator);
        end_job(coordinator, &value);
        return;
    }
    struct command exec;
    if (coordinator_slot(coordinator)->meaning == MEANING_EXEC && command_open(buffer_span(&coordinator->whole), &exec))
        front_count_transaction(coordinator->front, exec, buffer_span(&value));
    end_job(coordinator, &value);
}

void coordinator_end_reading(struct coordinator *coordinator)
{
    struct buffer error = coordinator->reading.error;
    coordinator->reading.error = (struct buffer){.heap = error.heap};
    connection_slot(coordinator->connection, coordinator->sequence)->meaning = MEANING_PLAIN; /* WAIT ignores it */
    if (error.size > 0)
        end_job(coordinator, &error);
    else
        coordinator_succeed(coordinator);
}

/* For one that stays open the error must say that more than this command is undone. */
void coordinator_fail(struct coordinator *coordinator, struct span error)
{
    struct buffer value = {.heap = coordinator->front->heap};
    bool says_so = coordinator->depth == 0 || tx_text_begins(error, "ABORTED") || tx_text_begins(error, "DEADLOCK");
    front_print(&value, "-%s%.*s\r\n",
                says_so ? "" : "ABORTED nothing of the transaction has taken effect: ", (int)error.size,
                (const char *)error.data);
    coordinator_end_failed(coordinator, &value);
}

void coordinator_lose_answer(struct coordinator *coordinator, const struct move *move)
{
    struct front *front = coordinator->front;
    struct buffer value = {.heap = front->heap};
    const char *name = front_name_of_group(front, coordinator->parties[move->party].group);
    char id[TX_ID_TEXT_SIZE];
    struct text text = text_begin(id, sizeof id);
    tx_id_print(&text, coordinator->id);
    if ((move->flags & TX_DECIDE) != 0)
        front_print(&value,
                    "-INDETERMINATE transaction %s is in doubt, since group '%s' has not answered in time; it will "
                    "take effect whole or not at all: %s\r\n",
                    id, name,
                    coordinator_has_token(coordinator) ? "send it again with the same token"
                                                       : "it has no token of ONCE, so a retry may execute it twice");
    else
        front_print(&value,
                    "-ABORTED group '%s' has not answered in time; nothing of the transaction has taken effect\r\n",
                    name);
    coordinator_conclude(coordinator, (move->flags & TX_DECIDE) != 0 ? TX_ASK : TX_ABORT);
    coordinator_end_failed(coordinator, &value);
}
