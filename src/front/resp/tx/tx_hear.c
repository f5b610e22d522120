/* What the answer to a move leads to: the next move, the same one again, a new attempt, or the end of the job
 * (coordinator.h). */
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards_rules.h"
#include "front/resp/tx/tx_loans.h"
#include "node/shard/shard_leaders.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/once/kv_once.h"

enum { TIMEOUTS_BEHIND_TRANSFERS_MAX = 8 };

const char *coordinator_take_step(struct coordinator *coordinator, const struct move *move, struct span values)
{
    struct party *party = &coordinator->parties[move->party];
    struct span answers = values;
    party->undo_from = 0;
    buffer_clear(&party->watched);
    for (; party->count > 0; party->count--)
        (void)resp_next(&values);
    buffer_clear(&party->commands);
    buffer_clear(&party->parcel);
    (void)buffer_append(&party->answers, answers.data, answers.size - values.size);
    drive_count_work(coordinator, span_from(values, resp_value_size(values)));
    if ((move->flags & TX_DECIDE) == 0)
        return coordinator->loans != NULL ? loans_take(coordinator, resp_content(values)) : NULL;
    coordinator_conclude(coordinator, TX_COMMIT);
    return NULL;
}

static bool may_repeat(struct coordinator *coordinator, struct span error)
{
    return (tx_text_begins(error, TX_ERROR_STRAYS) || tx_text_begins(error, TX_ERROR_ENDED)) &&
           await_left_ms(&coordinator->front->access, &coordinator->patience) > 0;
}

/* A transfer lets one transaction that holds all shards pass for each slice (transfer_give_turn). So such transactions
 * form a queue, and their timeout begins again for as long as slices move. */
static void follow_transfers(struct coordinator *coordinator)
{
    struct front *front = coordinator->front;
    uint32_t changes = node_slot_changes(front->node);
    int64_t timeout_ns = node_request_timeout_ns(front->node);
    struct patience renewed = await_begin(&front->access, timeout_ns);
    if (changes == coordinator->lessons.slot_changes ||
        renewed.until_ns - coordinator->patience.since_ns > TIMEOUTS_BEHIND_TRANSFERS_MAX * timeout_ns)
        return;
    coordinator->lessons.slot_changes = changes;
    coordinator->lessons.drive.troubled_ns = 0;
    if (renewed.until_ns > coordinator->patience.until_ns)
        coordinator->patience.until_ns = renewed.until_ns;
}

/* A split refuses steps, and aborts the parts that are not prepared. No step is sent elsewhere: the transaction is
 * aborted, and its command is repeated as a new one for as long as its client's patience lasts. */
static bool is_repeated(struct coordinator *coordinator, struct span error)
{
    if (coordinator->stages.holds_shards && tx_text_begins(error, TX_ERROR_STRAYS))
        follow_transfers(coordinator);
    if (coordinator->whole.size == 0 || coordinator->outcome != 0 ||
        !(coordinator->lessons.drive.drives ? drive_may_repeat : may_repeat)(coordinator, error))
        return false;
    coordinator->repeats = true;
    coordinator_abort(coordinator);
    return true;
}

/* Returns an error, or nothing. */
static struct span pass_move(struct coordinator *coordinator)
{
    if (coordinator->loans != NULL) {
        const char *error = loans_go_on(coordinator);
        return error != NULL ? span_string(error) : (struct span){0};
    }
    if (coordinator->checks_pieces && coordinator->move + 2 == coordinator->move_count) {
        struct span error = cut_first_error(coordinator);
        if (error.size > 0)
            return span_of(error.data + 1, error.size - strlen("-\r\n"));
    }
    coordinator->move++;
    return (struct span){0};
}

static void next_move(struct coordinator *coordinator)
{
    struct span error = pass_move(coordinator);
    coordinator->patience.again_ns = 0;
    bool ends_stage = coordinator->move == coordinator->move_count && coordinator->stages.kind != STAGE_NONE;
    if (ends_stage)
        error = stages_go_on(coordinator);
    if (error.size > 0 && is_repeated(coordinator, error))
        return;
    if (error.size > 0)
        coordinator_fail(coordinator, error);
    else if (coordinator->repeats)
        coordinator_abort(coordinator);
    else if (coordinator->move < coordinator->move_count)
        coordinator_list(coordinator);
    else
        coordinator_succeed(coordinator);
}

/* Takes the answers that only a transaction under ONCE can get. Returns false for all others. */
static bool hear_of_token(struct coordinator *coordinator, const struct move *move, const struct answer *answer)
{
    struct span value = answer->kind == ANSWER_VALUE ? answer->bytes : (struct span){0};
    struct buffer *failure = &coordinator->once.failure, reply = {.heap = coordinator->front->heap};
    if ((move->flags & TX_HOST) != 0 && coordinator->once.of_script && once_reply_asks_again(resp_elements(value))) {
        value = resp_elements(value);
        (void)reply_append(&reply, resp_next(&value));
    } else if ((move->flags & (TX_DECIDE | MOVE_LOOK)) == 0) {
        return false;
    } else if (tx_text_begins(value, "$")) {
        coordinator->index = answer->index;
        once_answer_from(coordinator, resp_content(value), &reply);
    } else if (move->flags != MOVE_LOOK) {
        return false;
    } else if (tx_text_begins(value, "-TOKENUSED")) {
        (void)reply_append(&reply, value);
    } else if (tx_text_begins(value, "_") || tx_text_begins(buffer_span(failure), "-")) {
        (void)reply_append(&reply, buffer_span(failure));
    } else { /* null would tell the client that the token is still unused */
        front_print(&reply,
                    "-ABORTED group '%s' has not said whether the token is used; send the transaction again\r\n",
                    front_name_of_group(coordinator->front, coordinator->parties[move->party].group));
    }
    coordinator_end_failed(coordinator, &reply);
    return true;
}

/* A step was deferred since its answer needs that many bytes. It is made again, with more room if the reserve has it.
 */
static void widen(struct coordinator *coordinator, uint64_t needed)
{
    struct connection *connection = coordinator->connection;
    coordinator_slot(coordinator)->room_needed = (uint8_t)kv_room_holding(needed);
    if (reserve_never_fits(connection, coordinator_slot(coordinator), needed))
        coordinator_fail(coordinator, span_string(reserve_error_answer(connection, needed)));
    else if (!reserve_widen(connection, coordinator_slot(coordinator)) &&
             await_left_ms(&coordinator->front->access, &coordinator->patience) == 0)
        coordinator_fail(coordinator, span_string(reserve_error_full(coordinator->front)));
    else
        coordinator_list(coordinator);
}

/* What a front does without that rule. */
static bool is_rerouted(struct coordinator *coordinator, struct party *party, struct span value)
{
    const struct directory *directory = node_directory(coordinator->front->node);
    if ((!tx_text_begins(value, "-" TX_ERROR_STRAYS) && !tx_text_begins(value, "-" TX_ERROR_ENDED)) ||
        !front_rule_is_off(coordinator->front, SHARD_STEP_REROUTED))
        return false;
    for (uint32_t i = directory->count; i-- > 0;) {
        if (directory->groups[i].shard.standing == SHARD_NONE || directory->groups[i].shard.parent != party->group)
            continue;
        party->group = directory->groups[i].number;
        party->joined = false;
        coordinator_list(coordinator);
        return true;
    }
    return false;
}

/* The host has named more keys that it needs. They are taken in a new attempt, since groups are taken in order. */
static void want(struct coordinator *coordinator, struct span parcel)
{
    if (await_left_ms(&coordinator->front->access, &coordinator->patience) == 0) {
        coordinator_fail(coordinator,
                         span_string("TRYAGAIN the keys that the command needs from other shards have been changing "
                                     "for all of request-timeout; nothing was executed"));
    } else if (!buffer_append(&coordinator->lessons.wanted, parcel.data, parcel.size)) {
        coordinator_fail(coordinator, span_string("OOM no memory left to hold the request"));
    } else {
        coordinator->repeats = true;
        coordinator_abort(coordinator);
    }
}

/* In a transaction that stays open the step has only that script, and it has changed nothing. */
static const char *drive_in_place(struct coordinator *coordinator, struct party *party)
{
    struct buffer step = party->commands;
    struct span rest = buffer_span(&step), script = {0};
    party->commands = (struct buffer){.heap = step.heap};
    (void)argument_next(&rest, &script);
    const char *error = stages_begin(coordinator, script, (struct span){0});
    buffer_free(&step);
    coordinator_list(coordinator);
    return error;
}

/* A script of the step needs keys of other shards. */
static void drive_instead(struct coordinator *coordinator, struct party *party)
{
    const char *error = "TRYAGAIN the keys have just moved to shards; nothing was executed, send it again";
    coordinator->lessons.drive.drives = coordinator->repeats = coordinator->whole.size > 0;
    if (coordinator->repeats) {
        coordinator_abort(coordinator);
        return;
    }
    coordinator->lessons.drive.drives = coordinator->depth > 0;
    if (coordinator->depth == 0 || (error = drive_in_place(coordinator, party)) != NULL)
        coordinator_fail(coordinator, span_string(error));
}

/* The step was executed, but its answer was dropped. After a decision, the home tells the other groups the outcome. */
static void lose_values(struct coordinator *coordinator, const struct move *move)
{
    static const char executed[] = "INDETERMINATE the transaction was executed, but its answer is larger than the "
                                   "node's memory for clients allows; ask for less at once";
    static const char aborted[] = "ERR nothing was executed: the answer is larger than the node's memory for clients "
                                  "allows; ask for less at once";
    bool decides = (move->flags & TX_DECIDE) != 0;
    coordinator_conclude(coordinator, decides ? TX_ASK : TX_ABORT);
    coordinator_fail(coordinator, span_string(decides ? executed : aborted));
}

void coordinator_hear(struct coordinator *coordinator, const struct answer *answer)
{
    const struct move *move = &coordinator->moves[coordinator->move];
    struct span value = answer->bytes;
    const char *error = NULL;
    if (answer->kind == ANSWER_VALUE && await_is_deferred(value)) {
        if (tx_script_strays(value))
            drive_instead(coordinator, &coordinator->parties[move->party]);
        else if (await_room_needed(value) > 0)
            widen(coordinator, await_room_needed(value));
        else
            coordinator_list(coordinator);
        return;
    }
    if (is_rerouted(coordinator, &coordinator->parties[move->party], value))
        return;
    bool first = !coordinator->parties[move->party].joined;
    coordinator->parties[move->party].joined |= answer->kind != ANSWER_REFUSED;
    if (answer->kind == ANSWER_VALUE && tx_text_begins(value, "-") && is_repeated(coordinator, span_from(value, 1)))
        return;
    if (answer->kind == ANSWER_VALUE && (move->flags & TX_HOST) != 0 && tx_text_begins(value, "$")) {
        want(coordinator, resp_content(value));
        return;
    }
    if (coordinator_has_token(coordinator) && hear_of_token(coordinator, move, answer))
        return;
    if (move->flags == MOVE_TOLD) {
        next_move(coordinator);
    } else if (answer->kind == ANSWER_REFUSED) {
        coordinator_fail(coordinator, value);
    } else if (answer->kind != ANSWER_VALUE || value.size < 3 || tx_text_begins(value, "-INDETERMINATE")) {
        coordinator->parties[move->party].may_join_late = first;
        coordinator_lose_answer(coordinator, move);
    } else if (service_left_unbuilt(value)) {
        lose_values(coordinator, move);
    } else if (value.data[0] == '-') {
        coordinator_fail(coordinator, span_of(value.data + 1, value.size - 3));
    } else if (value.data[0] != '*') {
        struct buffer null = {.heap = coordinator->front->heap};
        (void)reply_null(&null);
        coordinator_end_failed(coordinator, &null);
    } else if ((error = coordinator_take_step(coordinator, move, resp_elements(value))) != NULL) {
        if (!is_repeated(coordinator, span_string(error))) /* a split has given a lent key another owner */
            coordinator_fail(coordinator, span_string(error));
    } else {
        coordinator->index = (move->flags & TX_DECIDE) != 0 ? answer->index : coordinator->index;
        next_move(coordinator);
    }
}
