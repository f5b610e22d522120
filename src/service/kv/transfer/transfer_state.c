/* The state of a transfer in its rows, and what the steps of both sides share (transfer_internal.h). */
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/once/kv_once_move.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer_internal.h"
#include "service/kv/transfer/transfer_outflow.h"
#include "service/kv/tx/tx_history.h"

static const char ROW[] = "transfer", PREFIX_ROW[] = "transfer prefix", TURN_ROW[] = "transfer turn";

#define FIELDS(X)                                                                                                      \
    X(uint64_t, generation)                                                                                            \
    X(uint32_t, transfer.number)                                                                                       \
    X(enum transfer_role, transfer.role)                                                                               \
    X(uint32_t, transfer.partner)                                                                                      \
    X(uint32_t, transfer.first_slot)                                                                                   \
    X(uint32_t, transfer.end_slot)                                                                                     \
    X(bool, transfer.downward)                                                                                         \
    X(uint64_t, transfer.attempt)                                                                                      \
    X(enum slice_phase, transfer.phase)                                                                                \
    X(uint32_t, transfer.slice_first)                                                                                  \
    X(uint32_t, transfer.slice_end)                                                                                    \
    X(int64_t, transfer.until_ms)                                                                                      \
    X(uint64_t, transfer.decided)                                                                                      \
    X(int64_t, transfer.time_ns)                                                                                       \
    X(uint64_t, transfer.token)                                                                                        \
    X(uint64_t, transfer.pieces)                                                                                       \
    X(uint64_t, transfer.digest)                                                                                       \
    X(bool, transfer.has_leftovers)                                                                                    \
    X(uint32_t, transfer.drop_slot)                                                                                    \
    X(uint32_t, transfer.drop_db)                                                                                      \
    X(uint64_t, transfer.drop_hash)                                                                                    \
    X(bool, transfer.sweeps)                                                                                           \
    X(uint64_t, transfer.sweep_hash)                                                                                   \
    X(bool, transfer.founded)                                                                                          \
    X(bool, transfer.retired)

enum { FIELDS_SIZE = 25 * 8, WORD_COUNT = sizeof(struct transfer_words) / 8 };

/* ---- the rows ---- */

void transfer_store(struct kv *kv)
{
    const struct kv_shard *shard = &kv->shard;
    uint8_t bytes[FIELDS_SIZE + KEY_PREFIX_SIZE_MAX], *at = bytes;
#define STORE(type, field) store_u64(at, (uint64_t)shard->field), at += 8;
    FIELDS(STORE)
#undef STORE
    memcpy(at, shard->transfer.prefix.bytes, KEY_PREFIX_SIZE_MAX);
    kv_row_put(kv, ROW, (struct item_key){0}, span_of(bytes, FIELDS_SIZE + (size_t)shard->transfer.prefix.size));
    kv_set_watcher(kv, WATCHER_TRANSFER, shard->transfer.number != 0);
    kv_leases_load(kv); /* those of a closed slice are not counted down */
}

void transfer_load_claims(struct kv *kv)
{
    struct prefix_claims *list = &kv->shard.claims;
    const struct items row = kv_row_items(kv, TRANSFER_CLAIMS);
    struct items_cursor cursor = items_from(&row, 0);
    list->count = 0;
    for (struct item item; list->count < KEY_PREFIXES_MAX && items_next(&cursor, &item);)
        if (item.key.size > 0 && item.value.size == 2)
            list->claims[list->count++] = (struct prefix_claim){key_prefix_of(item.key), load_u16(item.value.data)};
}

void transfer_load(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    struct span rest;
    outflow_end(kv);
    if (!kv_row_get(kv, ROW, (struct item_key){0}, &rest) || rest.size < FIELDS_SIZE)
        return;
#define LOAD(type, field) shard->field = (type)load_u64(span_take(&rest, 8));
    FIELDS(LOAD)
#undef LOAD
    shard->transfer.prefix = key_prefix_of(rest);
    if (kv_row_get(kv, PREFIX_ROW, (struct item_key){0}, &rest))
        shard->prefix = key_prefix_of(rest);
    transfer_load_claims(kv);
}

void transfer_set_claim(struct kv *kv, const struct key_prefix *prefix, uint32_t end_slot)
{
    struct item_key key = {.tail = key_prefix_span(prefix)};
    uint8_t value[2];
    store_u16(value, (uint16_t)end_slot);
    if (end_slot == 0)
        (void)kv_row_remove(kv, TRANSFER_CLAIMS, key);
    else
        kv_row_put(kv, TRANSFER_CLAIMS, key, span_of(value, sizeof value));
    transfer_load_claims(kv);
}

void transfer_set_prefix(struct kv *kv, const struct key_prefix *prefix)
{
    kv->shard.prefix = *prefix;
    if (prefix->size == 0)
        kv_row_clear(kv, PREFIX_ROW);
    else
        kv_row_put(kv, PREFIX_ROW, (struct item_key){0}, key_prefix_span(prefix));
}

/* ---- commands ---- */

bool transfer_command_encode(struct buffer *out, uint16_t op, const struct transfer_words *words, struct span bytes)
{
    uint8_t stored[sizeof *words];
    uint64_t numbers[WORD_COUNT];
    memcpy(numbers, words, sizeof numbers);
    for (size_t i = 0; i < WORD_COUNT; i++)
        store_u64(stored + 8 * i, numbers[i]);
    size_t command = command_begin(out, op, 0, 2);
    if (command == SIZE_MAX || !command_argument(out, span_of(stored, sizeof stored)) || !command_argument(out, bytes))
        return false;
    command_end(out, command);
    return true;
}

bool transfer_command_decode(const struct command *command, struct transfer_words *words, struct span *bytes)
{
    struct span rest = command->arguments, stored;
    uint64_t numbers[WORD_COUNT];
    if (!argument_next(&rest, &stored) || stored.size != sizeof numbers)
        return false;
    for (size_t i = 0; i < WORD_COUNT; i++)
        numbers[i] = load_u64(stored.data + 8 * i);
    memcpy(words, numbers, sizeof numbers);
    return argument_next(&rest, bytes) && words->number <= UINT32_MAX && words->group <= UINT32_MAX &&
           words->partner <= UINT32_MAX && words->first_slot <= words->end_slot && words->end_slot <= SLOT_COUNT &&
           words->time_ns <= INT64_MAX / 2;
}

bool transfer_read(struct kv_call *call, struct transfer_words *words, struct span *bytes)
{
    bool is_sound = !call->nested && transfer_command_decode(call->command, words, bytes) && words->number != 0;
    kv_meter_stand_down(call->kv);
    return !kv_call_failed(call, is_sound ? NULL : "ERR a malformed step of a transfer");
}

bool transfer_read_as(struct kv_call *call, enum transfer_role role, struct transfer_words *words, struct span *bytes)
{
    const struct kv_transfer *transfer = &call->kv->shard.transfer;
    return transfer_read(call, words, bytes) &&
           !kv_call_failed(call, words->number == transfer->number && transfer->role == role ? NULL
                                                                                             : TRANSFER_ERROR_OUTDATED);
}

void transfer_answer_again(struct kv_call *call)
{
    kv_answer_append(call, span_string(TRANSFER_AGAIN));
}

struct quiet quiet_begin(struct kv *kv)
{
    struct quiet quiet = {kv->figures, kv->telling.wanted};
    kv->telling.wanted = 0;
    return quiet;
}

void quiet_end(struct kv *kv, struct quiet quiet)
{
    quiet.figures.freed = kv->figures.freed;
    kv->figures = quiet.figures;
    kv->telling.wanted = quiet.wanted;
    kv->pool.usage = (struct item_usage){0};
}

/* ---- beginning ---- */

static bool is_busy(const struct kv *kv)
{
    const struct kv_shard *shard = &kv->shard;
    return shard->transfer.role != TRANSFER_ENDED || shard->sheds || shard->split.phase == SPLIT_FILLING ||
           shard->split.phase == SPLIT_DIVIDED || kv->tx.exclusive.held;
}

/* Where the slots of the transfer's keys begin and end in this shard. */
static void find_range(const struct kv_shard *shard, const struct key_prefix *prefix, uint32_t *first, uint32_t *end)
{
    *first = shard->first_slot;
    *end = shard->has_range ? shard->end_slot : SLOT_COUNT;
    for (uint32_t i = 0; i < shard->claims.count && shard->prefix.size == 0; i++) {
        const struct prefix_claim *claim = &shard->claims.claims[i];
        if (key_prefix_equal(&claim->prefix, prefix) && claim->end_slot > *first)
            *first = claim->end_slot < *end ? claim->end_slot : *end;
    }
}

/* The directory has checked this too, but a shard that has lost data may have other slots than are listed. */
static bool suits(const struct kv_shard *shard, enum transfer_role role, const struct transfer_words *words,
                  const struct key_prefix *prefix)
{
    uint32_t first, end;
    find_range(shard, prefix, &first, &end);
    if (words->first_slot == words->end_slot || shard->transfer.retired ||
        (shard->prefix.size > 0 && !key_prefix_equal(&shard->prefix, prefix)))
        return false;
    if (role == TRANSFER_GIVES)
        return words->first_slot >= first && words->end_slot <= end &&
               (words->downward ? words->end_slot == end : words->first_slot == first);
    if (shard->first_slot == shard->end_slot)
        return shard->has_range && shard->group != 0;
    return words->downward ? words->end_slot == first : words->first_slot == end;
}

void transfer_take_up(struct kv_call *call, enum transfer_role role)
{
    struct kv *kv = call->kv;
    struct kv_shard *shard = &kv->shard;
    struct transfer_words words;
    struct span bytes;
    if (!transfer_read(call, &words, &bytes))
        return;
    const struct key_prefix prefix = key_prefix_of(bytes);
    if (words.number <= shard->transfer.number) {
        if (!kv_call_failed(call, words.number == shard->transfer.number ? NULL : TRANSFER_ERROR_OUTDATED))
            kv_call_count(call, 0);
        return;
    }
    if (is_busy(kv)) {
        transfer_answer_again(call);
        return;
    }
    if (kv_call_failed(call,
                       suits(shard, role, &words, &prefix) ? NULL : "ERR the shard has other slots than are listed"))
        return;
    bool is_new = shard->has_range && shard->first_slot == shard->end_slot;
    if (is_new && prefix.size > 0)
        transfer_set_prefix(kv, &prefix);
    if (!shard->has_range)
        shard->end_slot = SLOT_COUNT;
    shard->has_range = true;
    shard->generation = kv_shard_generation(shard);
    shard->transfer = (struct kv_transfer){.number = (uint32_t)words.number,
                                           .role = role,
                                           .partner = (uint32_t)words.partner,
                                           .prefix = prefix,
                                           .first_slot = (uint32_t)words.first_slot,
                                           .end_slot = (uint32_t)words.end_slot,
                                           .downward = words.downward != 0,
                                           .founded = !is_new};
    kv_shard_store(kv);
    transfer_store(kv);
    kv_call_count(call, 0);
}

/* ---- slices ---- */

bool transfer_is_next_slice(const struct kv_transfer *transfer, const struct transfer_words *words)
{
    return words->first_slot < words->end_slot && words->first_slot >= transfer->first_slot &&
           words->end_slot <= transfer->end_slot &&
           (transfer->downward ? words->end_slot : words->first_slot) == transfer_edge(transfer);
}

/* Once a claim covers all of the shard's slots, or none, it says so for any slots that the shard may get later. */
void transfer_move_claim(struct kv *kv, const struct key_prefix *prefix, uint32_t edge)
{
    const struct kv_shard *shard = &kv->shard;
    transfer_set_claim(kv, prefix, edge >= shard->end_slot ? SLOT_COUNT : edge <= shard->first_slot ? 0 : edge);
}

static void move_range(struct kv_shard *shard, uint32_t edge)
{
    const struct kv_transfer *transfer = &shard->transfer;
    if (shard->first_slot == shard->end_slot) {
        shard->first_slot = transfer->slice_first;
        shard->end_slot = transfer->slice_end;
    } else if (transfer->downward == (transfer->role == TRANSFER_GIVES)) {
        shard->end_slot = edge;
    } else {
        shard->first_slot = edge;
    }
    if (shard->first_slot == shard->end_slot)
        shard->first_slot = shard->end_slot = 0;
}

void transfer_pass_slice(struct kv *kv, uint64_t generation)
{
    struct kv_shard *shard = &kv->shard;
    struct kv_transfer *transfer = &shard->transfer;
    if (transfer->downward)
        transfer->end_slot = transfer->slice_first;
    else
        transfer->first_slot = transfer->slice_end;
    if (transfer->prefix.size > 0 && shard->prefix.size == 0)
        transfer_move_claim(kv, &transfer->prefix, transfer_edge(transfer));
    else
        move_range(shard, transfer_edge(transfer));
    shard->generation = generation;
    if (kv->tx.history != NULL)
        kv->tx.history->moved_ms = kv->now_ms;
    transfer->decided = transfer->attempt;
    kv_shard_store(kv);
}

void transfer_interrupt(struct kv *kv)
{
    struct kv_transfer *transfer = &kv->shard.transfer;
    if (transfer->role == TRANSFER_ENDED)
        return;
    if (transfer->has_leftovers || transfer->phase == SLICE_STAGING) /* keys may change their database */
        leftovers_begin(transfer);
    if (transfer->phase != SLICE_DECIDED && transfer->phase != SLICE_SEALED)
        transfer->phase = SLICE_NONE;
    transfer_store(kv);
}

bool transfer_freezes(const struct kv *kv, struct span key)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    if (transfer->phase != SLICE_CLOSED && transfer->phase < SLICE_STAGING)
        return false;
    return transfer_slice_has(transfer, key, slot_of_key(key));
}

void transfer_give_turn(struct kv *kv)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    uint8_t turn[24];
    store_u64(turn, transfer->number);
    store_u64(turn + 8, transfer->decided);
    store_u64(turn + 16, (uint64_t)(kv->now_ms + SLICE_PATIENCE_MS));
    if (transfer->role != TRANSFER_ENDED)
        kv_row_put(kv, TURN_ROW, (struct item_key){0}, span_of(turn, sizeof turn));
}

static bool has_turn(const struct kv *kv)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    struct span turn;
    return transfer->first_slot < transfer->end_slot && kv_row_get(kv, TURN_ROW, (struct item_key){0}, &turn) &&
           turn.size == 24 && load_u64(turn.data) == transfer->number && load_u64(turn.data + 8) == transfer->decided &&
           kv->now_ms < (int64_t)load_u64(turn.data + 16);
}

bool transfer_refuses_part(const struct kv *kv, bool is_exclusive, uint16_t known)
{
    const struct kv_shard *shard = &kv->shard;
    const struct kv_transfer *transfer = &shard->transfer;
    if (transfer->retired)
        return true;
    if (!is_exclusive)
        return false;
    if (shard->group != 0 && shard->has_range && shard->first_slot == shard->end_slot && !transfer->founded)
        return true;
    if (transfer->phase == SLICE_SEALED && !rule_is_off(kv->spec, TRANSFER_HOLD_UNSETTLED))
        return true;
    if (has_turn(kv))
        return true;
    if ((known & TX_KNOWS_TRANSFERS) != 0)
        return transfer->number != 0 && !tx_knows_transfer(known, transfer->number);
    return transfer->number != 0 || known != (shard->has_range ? shard->end_slot : SLOT_COUNT);
}

bool own_route_of(struct kv *kv, struct span name, const struct entry *entry, struct own_route *out)
{
    if (kv_lock_name_in(name, &out->key)) {
        out->slot = slot_of_key(out->key);
        return !rule_is_off(kv->spec, TRANSFER_LOCKS_FORGOTTEN);
    }
    return entry != NULL && once_record_route(kv, entry, &out->slot, &out->key) &&
           !rule_is_off(kv->spec, TRANSFER_ONCE_FORGOTTEN);
}
