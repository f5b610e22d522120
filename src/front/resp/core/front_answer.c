/* An answer of the node, on its way to its slot. Called inside node_turn, so nothing here hands requests in: a
 * connection that can go on now is only put in a list. */
#include "base/panic.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_parts.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_trial.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/core/resp_writer.h"

/* True: a part has ended the stage. */
static bool parts_hear(enum answer_stage stage, struct connection *connection, uint32_t sequence,
                       const struct answer *answer)
{
    struct front *front = connection->front;
    FOR_FRONT_PARTS_IN(front, front->parts.at_stage[stage],
                       if (part->hear[stage](connection, sequence, answer)) return true);
    return false;
}

static bool may_write(const struct slot *slot)
{
    return (slot->meaning == MEANING_WRITE || slot->meaning == MEANING_EXEC || slot->meaning == MEANING_WITHDRAWN) &&
           !slot->only_reads;
}

/* The slot's request is no longer with the node. An answer without an index stands for no entry that WAIT could ask
 * about. */
static void settle(struct connection *connection, const struct slot *slot, const struct answer *answer)
{
    caller_answered(&connection->caller, slot->kind != SLOT_READ);
    uint32_t group = slot->group != 0 ? slot->group : connection->caller.group;
    if (may_write(slot) && answer->kind == ANSWER_VALUE && answer->index != 0 &&
        (group != connection->last_write_group || answer->index > connection->last_write_index)) {
        connection->last_write_index = answer->index;
        connection->last_write_group = group;
    }
}

static bool is_last(struct connection *connection, const struct slot *slot)
{
    return slot == connection_slot(connection, connection->tail - 1);
}

/* The answer as a RESP3 value, in place or in front->value. */
static struct span value_of(struct connection *connection, const struct slot *slot, const struct answer *answer)
{
    struct front *front = connection->front;
    if (answer->kind != ANSWER_VALUE) {
        buffer_clear(&front->value);
        (void)resp_error_write(&front->value, answer->bytes);
    }
    struct span value = answer->kind == ANSWER_VALUE ? answer->bytes : buffer_span(&front->value);
    if (slot->meaning == MEANING_PLAIN || slot->meaning == MEANING_WRITE)
        return value;
    FOR_FRONT_PARTS_WITH(interpret, value = part->interpret(connection, slot, answer, value));
    return value;
}

void front_ordered(void *context, uint64_t cookie)
{
    struct front *front = context;
    struct connection *connection = connection_of_cookie(front, cookie);
    uint32_t sequence;
    if (connection == NULL || connection->gone || !connection_find_slot(connection, cookie, &sequence))
        return;
    struct slot *slot = connection_slot(connection, sequence);
    if (slot->kind != SLOT_READ)
        return;
    slot->kind = SLOT_UPDATE;
    if (slot->meaning == MEANING_WRITE)
        connection->caller.trials--;
    connection->caller.reads--;
    connection->caller.updates++;
    if (connection->stall.reason != NULL)
        front_unstall(connection);
}

static bool command_of(struct connection *connection, const struct slot *slot, struct command *out)
{
    if (connection->blocks && is_last(connection, slot))
        return command_open(buffer_span(&connection->blocking), out);
    if (!node_answered_command(connection->front->node, out))
        return false;
    front_script_strip(out);
    return command_by_op(out->op) != NULL;
}

static void note_answered(struct connection *connection, const struct slot *slot, enum command_log_kind kind,
                          int64_t amount)
{
    struct command command;
    if (!command_of(connection, slot, &command))
        return;
    struct buffer room = {.heap = connection->front->heap};
    front_wrapper_flatten(&command, &room);
    front_commandlog_note(connection, kind, &command, slot->upper, amount);
    buffer_free(&room);
}

/* Returns the answer that the client gets, which is in `amended` if there is an objection. */
static const struct answer *count_answer(struct connection *connection, uint32_t sequence, const struct slot *slot,
                                         const struct answer *answer, struct answer *amended)
{
    struct front *front = connection->front;
    enum front_fate fate = answer->kind == ANSWER_REFUSED         ? FATE_REJECTED
                           : answer->kind == ANSWER_INDETERMINATE ? FATE_FAILED
                                                                  : front_fate_of(answer->bytes);
    if (fate == FATE_REJECTED && answer->kind != ANSWER_REFUSED && front_runs_script(command_by_op(slot->op)))
        fate = FATE_FAILED; /* it is a command inside that lacked memory */
    int64_t end_ns = answer->now_ns;
    if (front_takes_long(front, slot->op)) {
        end_ns = front_clock_ns(front, answer->now_ns);
        const char *objection = NULL;
        FOR_FRONT_PARTS_IN(front, fate == FATE_DONE ? front->parts.with_objection : 0,
                           objection = objection != NULL ? objection : part->objection(front, slot->op));
        if (objection != NULL) {
            *amended = *answer;
            amended->bytes = span_string(objection);
            answer = amended;
            fate = FATE_FAILED;
        }
        (void)parts_hear(ANSWER_FINAL, connection, sequence, answer);
    }
    int64_t took_ns = end_ns - answer->taken_ns;
    front_count_command(front, slot->op, fate, took_ns);
    struct command exec;
    if (slot->meaning == MEANING_EXEC && node_answered_command(front->node, &exec))
        front_count_transaction(front, exec, answer->bytes);
    if (took_ns >= front->command_logs[LOG_OF_SLOW].threshold && fate != FATE_REJECTED)
        note_answered(connection, slot, LOG_OF_SLOW, took_ns);
    if ((int64_t)answer->bytes.size >= front->command_logs[LOG_OF_REPLIES].threshold && fate != FATE_REJECTED)
        note_answered(connection, slot, LOG_OF_REPLIES, (int64_t)answer->bytes.size);
    return answer;
}

/* Deferred requests are submitted again before failed trials, which are behind them. */
static inline void park_the_rest(struct connection *connection)
{
    if (connection->deferred > 0)
        connection_tell_parts(connection, CONNECTION_DEFERS);
    else if (connection->has_failed_trials)
        trials_go_on(connection);
}

void front_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    struct front *front = context;
    if (ask_has_cookie(cookie)) { /* that of a connection has a generation, which is never 0 */
        FOR_FRONT_PARTS_IN(front, front->parts.with_hear_ask, part->hear_ask(front, cookie, answer));
        ask_answered(&front->access, cookie, answer);
        return;
    }
    struct connection *connection = connection_of_cookie(front, cookie);
    invariant(connection != NULL && connection->pending > 0, "the node answers what the front has asked, once");
    connection->pending--;
    uint32_t sequence;
    const struct slot *slot = connection_find_slot(connection, cookie, &sequence)
                                  ? connection_slot(connection, sequence)
                                  : NULL;
    if (answer->group != 0 || connection->session != NULL || front->script_unclaimed)
        (void)parts_hear(ANSWER_ARRIVES, connection, slot != NULL ? sequence : connection->tail, answer);
    struct answer amended;
    if (slot != NULL && connection->errand == NULL && slot->kind != SLOT_WAIT) {
        if (connection->caller.trials > 0 && slot->kind == SLOT_READ && trial_failed(connection, sequence, answer)) {
            park_the_rest(connection);
            return;
        }
        if ((slot->bytes != NULL || slot->awaits || connection->deferred > 0 || await_is_deferred(answer->bytes) ||
             answer->kind == ANSWER_REFUSED) &&
            parts_hear(ANSWER_DOUBTED, connection, sequence, answer))
            return;
        answer = count_answer(connection, sequence, slot, answer, &amended);
    }
    if (connection->gone) {
        if (slot != NULL && slot->kind == SLOT_ERRAND && connection->errand->alone != NULL)
            errand_answer(connection, sequence, answer);
        if (connection->pending == 0)
            errand_release(connection);
        return;
    }
    park_the_rest(connection);
    if (slot == NULL)
        return; /* a count for a WAIT that has timed out */
    bool is_plain = answer->kind == ANSWER_VALUE && !answer->unnoticed && connection->listener == NULL;
    if (slot->kind == SLOT_ERRAND) {
        errand_answer(connection, sequence, answer);
    } else if ((is_plain && slot->kind != SLOT_WAIT) || !parts_hear(ANSWER_LEAVES, connection, sequence, answer)) {
        bool subscribed_perhaps = answer->kind == ANSWER_INDETERMINATE && front_op_subscribes(slot->op);
        settle(connection, slot, answer);
        connection_answer(connection, sequence, value_of(connection, slot, answer));
        if (subscribed_perhaps) {
            connection_end(connection);
            front_untie(connection);
        }
    }
    if (connection->stall.reason != NULL)
        front_unstall(connection);
}
