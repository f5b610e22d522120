/* Requests that a group has deferred, since a transaction has their keys or since their answers need more room.
 *
 * A deferred request stays in its slot with its command, and so do all that were behind it: updates because the group
 * defers them too (node/kernel/node_defer.c), reads because their answers are thrown away. When all are back, the first
 * goes alone, to wait at the group; then the rest go together. The connection takes nothing new meanwhile.
 *
 * A request that needs more room for its answer goes again when the reserve has that much (front_reserve.h) and its
 * client has read most of the earlier answers.
 *
 * A group's refusal of a key is a deferral too. So each deferred request is routed anew, and those that go
 * together are those of one group. */
#include "front/resp/block/block_state.h"
#include "front/resp/tx/span_wait.h"
#include "front/resp/listen/listen_unnoticed.h"
#include "front/resp/memory/front_memory.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/multi/multi_state.h"
#include "front/resp/shards/shards_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/tx.h"
#include "node/node_shards.h"
#include "node/node_tie.h"
#include "service/kv/kv_exec.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/tx/tx_driven.h"

/* The `key_slot` of a request whose script needs keys of several shards. */
enum { KEY_SLOT_DRIVEN = UINT16_MAX };

static bool is_blocking(struct connection *connection, uint32_t sequence)
{
    return connection->blocks && sequence == connection->tail - 1;
}

static bool keep_command(struct connection *connection, uint32_t sequence)
{
    struct slot *slot = connection_slot(connection, sequence);
    struct command command;
    if (slot->bytes != NULL)
        return true;
    if (!(is_blocking(connection, sequence) ? command_open(buffer_span(&connection->blocking), &command)
                                            : node_answered_command(connection->front->node, &command)) ||
        (slot->bytes = heap_alloc(connection->front->heap, command.whole.size)) == NULL)
        return false;
    slot->size = command.whole.size;
    memcpy(slot->bytes, command.whole.data, slot->size);
    return true;
}

static void forget_command(struct connection *connection, struct slot *slot)
{
    heap_free(connection->front->heap, slot->bytes);
    slot->bytes = NULL;
}

/* Answers a request that is not with the node, as the node would. */
static void refuse(struct connection *connection, uint32_t sequence, const char *error)
{
    struct front *front = connection->front;
    const struct answer answer = {
        .kind = ANSWER_REFUSED, .bytes = span_string(error), .taken_ns = front->now_ns, .now_ns = front->now_ns};
    connection->pending++;
    front_answer_for_node(front, connection_cookie(connection, sequence), &answer);
}

static bool went_to_other_shards(const struct slot *one, const struct slot *other)
{
    return one->group != other->group && one->group != 0 && other->group != 0;
}

/* One that is deferred behind it does not count: updates in between may have been executed. The same holds for
 * one that another shard has deferred. */
static bool has_overtaken(struct connection *connection, uint32_t sequence)
{
    const struct slot *slot = connection_slot(connection, sequence);
    if (connection->deferred == 0 || slot->awaits ||
        (slot->op != OP_WATCH && command_by_op(slot->op)->kind != COMMAND_READ))
        return false;
    while (sequence != connection->head) {
        const struct slot *earlier = connection_slot(connection, --sequence);
        if (earlier->deferred && !went_to_other_shards(earlier, slot))
            return true;
    }
    return false;
}

/* Returns the group that has the keys of that request now. */
static uint32_t group_of(struct connection *connection, const struct slot *slot)
{
    const struct directory *directory = node_directory(connection->front->node);
    uint32_t group = connection->caller.group;
    const struct directory_group *last = directory_find_number(directory, group);
    if (slot->key_slot == KEY_SLOT_DRIVEN)
        return 0;
    if (slot->key_slot > SLOT_COUNT) {
        uint32_t claim = slot->key_slot - (SLOT_COUNT + 1u);
        return claim < directory->claims.count ? directory->claim_owners[claim] : 0;
    }
    if (slot->key_slot > 0)
        return directory_slot_owner(directory, slot->key_slot - 1u);
    bool goes_by_keys = command_by_op(slot->op)->kind != COMMAND_FRONT || slot->meaning == MEANING_EXEC;
    if (goes_by_keys && (last == NULL || directory_is_shard(last) || front_group_has_keys(last)))
        group = 0; /* one without keys must not follow the last one into its shard */
    (void)route_group_of_command(directory, span_of(slot->bytes, slot->size), &group);
    return group;
}

/* The refusal of a script without declared keys ends with the slot of the first key that it has named, and maybe with a
 * blank and the beginning of that key. `key_slot` becomes 1 plus that slot, or, if a prefix claims the key, 1 plus
 * SLOT_COUNT plus the place of that claim. */
static void note_key_slot(const struct directory *directory, struct slot *slot, struct span refusal)
{
    struct span digits = shard_refusal_command(refusal), key = {0};
    const uint8_t *blank = digits.size > 0 ? memchr(digits.data, ' ', digits.size) : NULL;
    uint64_t number;
    if (blank != NULL) {
        key = span_from(digits, (size_t)(blank + 1 - digits.data));
        digits.size -= key.size + 1;
    }
    if (!front_runs_script(command_by_op(slot->op)) || !front_number(digits, &number) || number >= SLOT_COUNT)
        return;
    const struct prefix_claim *claim = prefix_claims_find(&directory->claims, key, (uint32_t)number);
    slot->key_slot =
        (uint16_t)(1 + (claim != NULL ? SLOT_COUNT + (uint64_t)(claim - directory->claims.claims) : number));
}

/* The watched keys were unchanged when the EXEC began, and undoing it has given them these versions. */
static void note_straying(struct slot *slot, struct span versions)
{
    struct command command = {0};
    struct span watched = {0}, key;
    slot->key_slot = KEY_SLOT_DRIVEN;
    (void)command_open(span_of(slot->bytes, slot->size), &command);
    while (command_unwrap(&command, &command))
        ;
    if (command.op == OP_EXEC)
        (void)argument_next(&command.arguments, &watched);
    for (uint64_t version; versions.size >= 8 && kv_watched_next(&watched, &version, &key);)
        memcpy(slot->bytes + (key.data - slot->bytes) - KV_WATCHED_HEAD_SIZE, span_take(&versions, 8), 8);
}

/* Pushes must not stay behind an answer that is thrown away, or the next attempt's answer would show changes whose
 * invalidations have not left. They stay only if a value from a group is kept, which they may make stale. */
static void release_pushes(struct connection *connection)
{
    if (connection->listener == NULL || !connection->listener->defers)
        return;
    for (uint32_t at = connection->head; at != connection->tail; at++) {
        const struct slot *slot = connection_slot(connection, at);
        bool is_value = slot->answered && slot->bytes != NULL && slot->bytes[0] != '-';
        if (is_value && (slot->kind == SLOT_READ || slot->kind == SLOT_UPDATE))
            return;
    }
    listener_release(connection);
}

/* A node that has been cut off may still send requests to a group that has been dropped or merged away. */
static bool met_dropped_shard(const struct connection *connection, const struct answer *answer)
{
    static const char dropped[] = "TRYAGAIN the group was dropped before the command was executed";
    const struct directory *directory = node_directory(connection->front->node);
    if (answer->kind != ANSWER_REFUSED)
        return false;
    const struct directory_group *listed = directory_find_number(directory, answer->group);
    return (listed == NULL || directory_is_shard(listed)) && span_equal(answer->bytes, span_string(dropped));
}

bool defer_hears(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    if (block_client_of(connection)->span_wait != NULL)
        return span_wait_hears(connection, answer);
    if (connection->stretch > 0 && !connection->gathers) {
        batch_hear(connection, answer);
        return true;
    }
    struct slot *slot = connection_slot(connection, sequence);
    bool deferred = answer->kind == ANSWER_VALUE &&
                    (await_is_deferred(answer->bytes) || has_overtaken(connection, sequence));
    deferred |= answer->kind == ANSWER_INDETERMINATE && front_rule_is_off(connection->front, SHARD_UNANSWERED_REROUTED);
    deferred |= met_dropped_shard(connection, answer);
    if (slot->awaits) {
        await_answered(&connection->front->access, &connection->patience);
        if (!deferred)
            listen_unnoticed(connection, sequence);
        connection->head_awaited = !deferred;
        if (!deferred && answer->bytes.size > 0 && answer->bytes.data[0] != '-')
            connection->patience = (struct patience){0}; /* an error leaves less for those behind */
    }
    slot->awaits = false;
    if (deferred)
        release_pushes(connection);
    if (!deferred || connection->broken) {
        const char *error = slot->bytes != NULL && !is_blocking(connection, sequence)
                                ? span_wait_error_for(connection->front, span_of(slot->bytes, slot->size), answer)
                                : NULL;
        forget_command(connection, slot);
        if (error != NULL)
            refuse(connection, sequence, error);
        return error != NULL;
    }
    if (shard_is_refusal(answer->bytes) && connection->blocks && connection_unanswered(connection) == 1) {
        forget_command(connection, slot); /* connection->blocking has it too */
        if (span_wait_adopt(connection, answer->bytes))
            return true;
    }
    const char *lost = shard_is_refusal(answer->bytes)
                           ? await_refused(&connection->front->access, answer->bytes, &connection->patience)
                           : NULL;
    if (lost != NULL) {
        forget_command(connection, slot);
        refuse(connection, sequence, lost);
        return true;
    }
    note_key_slot(node_directory(connection->front->node), slot, answer->bytes);
    uint64_t needed = await_room_needed(answer->bytes);
    if (reserve_never_fits(connection, slot, needed)) {
        forget_command(connection, slot);
        refuse(connection, sequence, reserve_error_answer(connection, needed));
        return true;
    }
    if (needed > 0) {
        slot->room_needed = (uint8_t)kv_room_holding(needed);
        connection->answer_size = needed;
        if (slot->meaning == MEANING_EXEC)
            multi_client_of(connection)->exec_room = slot->room_needed;
        connection->patience = (struct patience){0};
        if (connection->held && is_blocking(connection, sequence)) { /* another client may take the element first */
            block_shorten_timeout(connection);
            forget_command(connection, slot);
        }
    }
    if (!keep_command(connection, sequence)) { /* such as a MULTI that subscribes; a deferral does not say its reason */
        refuse(connection, sequence,
               "TRYAGAIN this cannot wait for more memory, for a busy group or for a key that a transaction holds; "
               "nothing was executed, send it again");
        return true;
    }
    if (tx_script_strays(answer->bytes)) {
        note_straying(slot, span_from(answer->bytes, strlen(TX_SCRIPT_STRAYS)));
        connection->patience = (struct patience){0}; /* the time that the script takes is not lost to those behind it */
    }
    connection->scatters = false;
    connection->gathers = false; /* what has gathered behind it goes shard by shard */
    connection->stretch = 0;
    connection->caller.reads -= slot->kind == SLOT_READ;
    connection->caller.updates += slot->kind == SLOT_READ;
    slot->kind = SLOT_UPDATE;
    if (slot->meaning == MEANING_EXEC) /* the requests before it may take the connection to another group */
        slot->group = connection->caller.group;
    slot->deferred = true;
    connection->deferred++;
    connection->barrier = true;
    defer_go_on(connection);
    return true;
}

/* ---- handing in again ---- */

static const char *hand_in_alone(struct connection *connection, uint32_t sequence, struct span command)
{
    struct front *front = connection->front;
    bool blocking = is_blocking(connection, sequence);
    if (blocking && connection->tie == 0)
        return NODE_TIE_ENDED;
    if (connection->patience.until_ns == 0)
        connection->patience = await_begin(&front->access, node_request_timeout_ns(front->node));
    listen_note_keys(connection, sequence, command);
    const char *error = await_hand_in(&front->access, connection->caller.group, command, &connection->patience,
                                      blocking ? connection->tie : 0, connection_cookie(connection, sequence));
    connection_slot(connection, sequence)->awaits = error == NULL;
    return error;
}

/* A read needs no place in the log when no update is before it. */
static const char *hand_in_as_read(struct connection *connection, uint32_t sequence, struct span command)
{
    if (!access_hand_in(&connection->front->access, connection->caller.group, true, command,
                        connection_cookie(connection, sequence)))
        return "OOM no memory left to hold the request";
    connection_slot(connection, sequence)->kind = SLOT_READ;
    connection->caller.updates--;
    connection->caller.reads++;
    return NULL;
}

static bool goes_as_read(struct connection *connection, uint32_t sequence)
{
    const struct slot *slot = connection_slot(connection, sequence);
    return slot->room_needed > slot->room && slot->meaning == MEANING_PLAIN && !is_blocking(connection, sequence) &&
           node_request_room(connection->front->node, connection->caller.group, true);
}

/* A split can leave the keys of one command in several shards. */
static bool spans_shards(struct connection *connection, uint32_t sequence)
{
    const struct directory *directory = node_directory(connection->front->node);
    const struct slot *slot = connection_slot(connection, sequence);
    if (slot->key_slot == KEY_SLOT_DRIVEN)
        return true;
    return slot->op != OP_WATCH && !is_blocking(connection, sequence) &&
           tx_command_spans(directory, span_of(slot->bytes, slot->size));
}

/* False: it must wait for space in the reserve. */
static bool hand_in(struct connection *connection, uint32_t sequence, bool alone, bool among_reads)
{
    struct front *front = connection->front;
    struct slot *slot = connection_slot(connection, sequence);
    struct span command = span_of(slot->bytes, slot->size);
    const char *error = NULL;
    bool read = alone ? goes_as_read(connection, sequence) : among_reads;
    enum reserve_verdict verdict = alone                             ? reserve_widen_or_wait(connection, slot)
                                   : reserve_widen(connection, slot) ? RESERVE_GRANTED
                                                                     : RESERVE_WAIT;
    if (verdict == RESERVE_WAIT)
        return false;
    bool spans = spans_shards(connection, sequence);
    front_set_room(slot->bytes, slot->room);
    slot->group = spans ? 0 : connection->caller.group;
    slot->deferred = false;
    connection->deferred--;
    front_set_follows(slot->bytes, connection->pending > 0 && !read);
    if (!node_reach_group(front->node, connection->caller.group))
        error = "TRYAGAIN the group is no longer on this node; nothing was executed";
    else if (verdict == RESERVE_REFUSED)
        error = reserve_error_full(front);
    else if (!front_renew_memory_flags(connection, connection->caller.group, slot->bytes, slot->size))
        error = FRONT_ERROR_MAXMEMORY;
    else if (spans && connection->coordinator != NULL) /* such as SCRIPT LOAD after TX.BEGIN, at the first split */
        error = "TRYAGAIN the keys have just moved to shards; nothing was executed, send it again";
    else if (spans)
        error = (slot->key_slot == KEY_SLOT_DRIVEN ? tx_span_driven : tx_span)(connection, sequence, command);
    else if (read)
        error = hand_in_as_read(connection, sequence, command);
    else if (alone)
        error = hand_in_alone(connection, sequence, command);
    else if (!access_hand_in(&front->access, connection->caller.group, false, command,
                             connection_cookie(connection, sequence)))
        error = "OOM no memory left to hold the request";
    if (error == NULL)
        connection->pending++;
    else
        refuse(connection, sequence, error);
    return true;
}

/* Gives the connection the group that has the keys of that request now. False: requests of another group are still
 * with the node, and it must wait for them. */
static bool route_anew(struct connection *connection, uint32_t sequence, bool scatters)
{
    struct slot *slot = connection_slot(connection, sequence);
    uint32_t group = group_of(connection, slot);
    if (slot->meaning == MEANING_EXEC)
        front_watch_check_group(connection->front, slot->group, slot->bytes, slot->size);
    if (group != connection->caller.group && connection->pending > 0 && !scatters)
        return false;
    connection->caller.group = group;
    return true;
}

/* TOUCH does not count as a read, because the use of a key is replicated. */
static bool only_reads_are_left(struct connection *connection)
{
    for (uint32_t at = connection->head; at != connection->tail; at++)
        if (connection_slot(connection, at)->meaning != MEANING_PLAIN ||
            connection_slot(connection, at)->op == OP_TOUCH)
            return false;
    return true;
}

/* What is handed in together has no RESUME in between. */
static void hand_in_some(struct connection *connection)
{
    if (hurry_takes_back(connection))
        return;
    bool gathered = connection->gathers && !connection->broken;
    enum stretch_way way = gathered ? stretch_run(connection) : STRETCH_IN_TURN;
    if (way == STRETCH_BATCHED)
        return;
    bool scatters = way == STRETCH_SCATTERED, together = connection->head_awaited || gathered;
    bool reads = gathered && only_reads_are_left(connection);
    connection->head_awaited = false;
    for (uint32_t at = connection->head; connection->deferred > 0 && !connection->broken; at++) {
        if (!connection_slot(connection, at)->deferred)
            continue;
        bool alone = !together || is_blocking(connection, at) || spans_shards(connection, at);
        if ((alone && connection->pending > 0) || !route_anew(connection, at, scatters))
            return;
        if (!node_request_room(connection->front->node, connection->caller.group, reads && !alone)) {
            defer_go_on(connection);
            return;
        }
        bool handed_in = hand_in(connection, at, alone, reads);
        if (!handed_in && !alone)
            defer_go_on(connection); /* it goes alone, when those before it are back */
        if (!handed_in || alone)
            return;
    }
}

void defer_resume(struct connection *connection)
{
    if (connection->pending > 0)
        return;
    unpark(connection, PARK_DEFERRED);
    if (node_request_room(connection->front->node, connection->caller.group, false))
        hand_in_some(connection);
    else
        defer_go_on(connection);
}

static bool awaits_reader(const struct connection *connection)
{
    return connection->deferred > 0 &&
           reserve_awaits_reader(connection, &connection->slots[connection->head & (connection->slot_capacity - 1)]);
}

/* A client may send all its commands before it reads. So while the front waits for it to read, it must be able to send.
 */
static void read_on(struct connection *connection)
{
    const struct wait_reason *reason = connection->stall.reason;
    if (reason != &for_answers && reason != &for_pipeline && reason != &for_reads)
        return;
    connection->stall.reason = &for_output;
    connection_list_add(connection, LIST_RESUMED);
}

static bool is_held_up(const struct connection *connection)
{
    return awaits_reader(connection) || !node_request_room(connection->front->node, connection->caller.group, false);
}

static void resume(struct connection *connection)
{
    if (!is_held_up(connection)) {
        unpark(connection, PARK_DEFERRED);
        hand_in_some(connection);
    } else if (awaits_reader(connection)) {
        read_on(connection);
    }
}

void defer_go_on(struct connection *connection)
{
    static const struct wait_reason deferred = {
        .queue = PARK_DEFERRED, .of_requests = true, .resume = resume, .is_held_up = is_held_up};
    if (connection->pending == 0 && !connection->broken)
        park(connection, &deferred, connection->head_awaited ? PARK_AT_ONCE : connection->patience.again_ns);
}
