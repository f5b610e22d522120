/* Making moves: encoding steps, and submitting them to their groups (coordinator.h). */
#include "access/known_group.h"
#include "base/time.h"
#include "front/resp/memory/front_memory.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/shards/shards_rules.h"
#include "front/resp/tx/coordinator.h"
#include "node/node_shards.h"
#include "service/directory/directory_shards.h"

static struct tx_head head_of(const struct coordinator *coordinator, const struct move *move)
{
    const struct party *party = &coordinator->parties[move->party];
    struct tx_head head = {.id = coordinator->id,
                           .flags = move->flags | (party->joined ? 0 : TX_FIRST) |
                                    (coordinator->has_pieces ? TX_PIECES : 0),
                           .home = coordinator->parties[coordinator->home].group,
                           .epoch = coordinator->epoch,
                           .undo_from = party->undo_from,
                           .seniority = coordinator->seniority,
                           .end_slot = party->end_slot};
    head.flags |= (party->held ? TX_EXCLUSIVE : 0u) | (coordinator->stages.guarded ? TX_GUARDED : 0u) |
                  (coordinator->queues && move == coordinator->moves && move->flags == TX_PREPARE ? TX_QUEUES : 0u);
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        head.flags |= coordinator->parties[i].joined ? TX_HOLDS : 0;
    if (coordinator->depth == 0 || coordinator->job == JOB_COMMIT)
        head.lease_ms = await_left_ms(&coordinator->front->access, &coordinator->patience) + TX_GRACE_MS +
                        (uint32_t)(node_travel_ns(coordinator->front->node) / NS_PER_MS);
    else if (!party->joined)
        head.lease_ms = await_left_ms(&coordinator->front->access, &coordinator->lease) + 1;
    return head;
}

/* `out` has room for all groups and outsiders. */
static size_t list_others(const struct coordinator *coordinator, const struct move *move, uint8_t *out)
{
    size_t count = 0;
    for (uint32_t i = 0; move->party == coordinator->home && i < coordinator->outsider_count; i++)
        store_u32(out + 4 * count++, coordinator->outsiders[i]);
    for (uint32_t i = 0; (move->flags & TX_DECIDE) != 0 && i < coordinator->party_count; i++)
        if (coordinator->parties[i].joined && i != coordinator->home)
            store_u32(out + 4 * count++, coordinator->parties[i].group);
    return 4 * count;
}

static bool encode_step(const struct coordinator *coordinator, const struct move *move, struct buffer *out)
{
    const struct party *party = &coordinator->parties[move->party];
    const struct tx_head head = head_of(coordinator, move);
    uint8_t bytes[TX_HEAD_SIZE + TX_DRIVEN_SIZE], numbers[4 * (FRONT_GROUPS_MAX + TX_OUTSIDERS_MAX)];
    struct span others = span_of(numbers, list_others(coordinator, move, numbers));
    size_t head_size = TX_HEAD_SIZE + drive_extend_head(coordinator, bytes + TX_HEAD_SIZE);
    tx_head_store(bytes, &head);
    if (move->flags == MOVE_TOLD)
        return access_compose(out, OP_TX_TOLD, (struct span[]){{bytes, TX_ID_SIZE}, others}, 2);
    uint16_t flags = front_memory_flags(coordinator->front, party->group);
    bool whole = command_begin(out, OP_TX_STEP, flags, 4 + party->count) == 0 &&
                 command_argument(out, span_of(bytes, head_size)) && command_argument(out, others) &&
                 command_argument(out, buffer_span(&party->watched)) &&
                 command_argument(out, buffer_span(&party->parcel)) &&
                 buffer_append(out, party->commands.data, party->commands.size);
    if (whole)
        command_end(out, 0);
    return whole;
}

static bool encode(const struct coordinator *coordinator, const struct move *move, struct buffer *out)
{
    if (!coordinator_has_token(coordinator) || (move->flags & (TX_DECIDE | MOVE_LOOK)) == 0)
        return encode_step(coordinator, move, out);
    struct buffer step = {.heap = out->heap};
    bool whole = (move->flags == MOVE_LOOK || encode_step(coordinator, move, &step)) &&
                 once_encode(coordinator, buffer_span(&step), out);
    buffer_free(&step);
    return whole;
}

static void hear_of_move(const struct ask *ask, const struct answer *answer)
{
    struct coordinator *coordinator = ask->context;
    coordinator->asks = false;
    await_answered(&coordinator->front->access, &coordinator->patience);
    coordinator_hear(coordinator, answer);
}

/* A step that is deferred is encoded anew, since its lease and its room depend on the moment. */
static const char *hand_in_move(struct coordinator *coordinator, uint32_t group, struct buffer *step)
{
    front_set_room(step->data, coordinator_slot(coordinator)->room);
    const struct ask ask = {.group = group,
                            .command = buffer_span(step),
                            .done = hear_of_move,
                            .context = coordinator,
                            .waiter = coordinator->cookie};
    return ask_once(&coordinator->front->access, &ask, &coordinator->patience);
}

static void make_move(struct coordinator *coordinator)
{
    struct front *front = coordinator->front;
    const struct move *move = &coordinator->moves[coordinator->move];
    uint32_t group = coordinator->parties[move->party].group;
    struct buffer step = {.heap = front->heap};
    const char *error = !node_reach_group(front->node, group)
                            ? "TRYAGAIN a group of the transaction is no longer on this node; nothing was executed"
                        : !encode(coordinator, move, &step) ? "OOM no memory left to hold the request"
                                                            : hand_in_move(coordinator, group, &step);
    buffer_free(&step);
    coordinator->asks = error == NULL;
    if (error != NULL)
        coordinator_hear(coordinator, &(struct answer){.kind = ANSWER_REFUSED, .bytes = span_string(error)});
}

/* ---- preparing all groups at once ----
 *
 * These steps never wait for a lock, so they cannot be part of a deadlock. If one fails for any reason, the transaction
 * is aborted and repeated in the order of groups, which also finds the error to report. The deciding step may wait,
 * because the home is the last group of that order. So may the first step of one that queues, which holds nothing. */

static void end_preparing(struct coordinator *coordinator)
{
    coordinator->asks = false;
    if (coordinator->repeats)
        coordinator_abort(coordinator);
    else
        coordinator->move = coordinator->move_count - 1;
    coordinator_list(coordinator);
}

static void hear_of_preparing(const struct ask *ask, const struct answer *answer)
{
    struct coordinator *coordinator = ask->context;
    const struct move *move = &coordinator->moves[ask->note];
    coordinator->parties[move->party].joined |= answer->kind != ANSWER_REFUSED;
    if (answer->kind != ANSWER_VALUE || !tx_text_begins(answer->bytes, "*") ||
        coordinator_take_step(coordinator, move, resp_elements(answer->bytes)) != NULL)
        coordinator->repeats = true;
    if (--coordinator->preparing == 0)
        end_preparing(coordinator);
}

static bool may_prepare_at_once(const struct coordinator *coordinator)
{
    struct node *node = coordinator->front->node;
    if (coordinator->whole.size == 0 || coordinator->in_order || coordinator->loans != NULL ||
        coordinator->move != (coordinator->queues ? 1 : 0) || coordinator->move_count < coordinator->move + 3)
        return false;
    for (uint32_t i = coordinator->move; i < coordinator->move_count - 1; i++) {
        uint32_t group = coordinator->parties[coordinator->moves[i].party].group;
        if (coordinator->moves[i].flags != TX_PREPARE || !node_reach_group(node, group) ||
            !node_request_room(node, group, false))
            return false;
    }
    return true;
}

static bool hand_in_preparing(struct coordinator *coordinator, uint32_t place, struct buffer *step)
{
    struct access *access = &coordinator->front->access;
    const struct move *move = &coordinator->moves[place];
    buffer_clear(step);
    if (!encode_step(coordinator, move, step) || step->size > access->command_bytes_max)
        return false;
    front_set_room(step->data, coordinator_slot(coordinator)->room);
    const struct ask ask = {.group = coordinator->parties[move->party].group,
                            .command = buffer_span(step),
                            .done = hear_of_preparing,
                            .context = coordinator,
                            .note = place,
                            .waiter = coordinator->cookie};
    if (front_rule_is_off(coordinator->front, SHARD_FIRST_ATTEMPT_WAITS))
        return ask_begin(access, &ask);
    return ask_once(access, &ask, NULL) == NULL;
}

static void prepare_at_once(struct coordinator *coordinator)
{
    struct buffer step = {.heap = coordinator->front->heap};
    for (uint32_t i = coordinator->move; i < coordinator->move_count - 1 && !coordinator->repeats; i++) {
        coordinator->repeats = !hand_in_preparing(coordinator, i, &step);
        coordinator->preparing += !coordinator->repeats;
    }
    buffer_free(&step);
    coordinator->asks = true;
    if (coordinator->preparing == 0)
        end_preparing(coordinator);
}

void coordinator_submit(struct coordinator *coordinator)
{
    if (coordinator->reading.active)
        read_round(coordinator);
    else if (may_prepare_at_once(coordinator))
        prepare_at_once(coordinator);
    else
        make_move(coordinator);
}
