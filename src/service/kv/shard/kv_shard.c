/* The state of a shard, and its refusals (kv_shard.h).
 *
 * The state is one item of the row "shard" in the service's own database: the fields of FIELDS below, a u64 each, and
 * then the nodes that are ready, a u32 each. A group that has never been split has no such row. */
#include "service/kv/shard/kv_shard.h"

#include "contract/text.h"
#include "service/directory/directory_keys.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/transfer/transfer_rules.h"
#include "service/kv/tx/tx.h"

#define ROW "shard"

#define FIELDS(X)                                                                                                      \
    X(uint32_t, group)                                                                                                 \
    X(bool, has_range)                                                                                                 \
    X(uint32_t, first_slot)                                                                                            \
    X(uint32_t, end_slot)                                                                                              \
    X(uint64_t, epoch)                                                                                                 \
    X(uint64_t, born)                                                                                                  \
    X(bool, sheds)                                                                                                     \
    X(uint32_t, shed_db)                                                                                               \
    X(uint64_t, shed_position)                                                                                         \
    X(enum split_phase, split.phase)                                                                                   \
    X(uint32_t, split.heir)                                                                                            \
    X(uint32_t, split.first_slot)                                                                                      \
    X(uint32_t, split.end_slot)                                                                                        \
    X(uint64_t, split.index)                                                                                           \
    X(int64_t, split.closed_until_ms)

enum { FIELDS_SIZE = 15 * 8 };

void kv_shard_store(struct kv *kv)
{
    const struct kv_shard *shard = &kv->shard;
    uint8_t bytes[FIELDS_SIZE + 4 * SPLIT_MEMBERS_MAX], *at = bytes;
#define STORE(type, field) store_u64(at, (uint64_t)shard->field), at += 8;
    FIELDS(STORE)
#undef STORE
    for (uint32_t i = 0; i < shard->split.ready.count; i++, at += 4)
        store_u32(at, shard->split.ready.nodes[i]);
    kv_row_put(kv, ROW, (struct item_key){0}, span_of(bytes, (size_t)(at - bytes)));
}

void kv_shard_load(struct kv *kv)
{
    struct kv_shard *shard = &kv->shard;
    struct span rest;
    bool begins_empty = spec_begins_empty(kv->spec);
    *shard = (struct kv_shard){.group = kv->spec->is_shard && !begins_empty ? 0 : kv->spec->group,
                               .has_range = begins_empty};
    transfer_load(kv);
    kv_set_watcher(kv, WATCHER_TRANSFER, shard->transfer.number != 0);
    kv_claims_load(kv);
    if (!kv_row_get(kv, ROW, (struct item_key){0}, &rest) || rest.size < FIELDS_SIZE)
        return;
#define LOAD(type, field) shard->field = (type)load_u64(span_take(&rest, 8));
    FIELDS(LOAD)
#undef LOAD
    struct split_nodes *ready = &shard->split.ready;
    while (rest.size >= 4 && ready->count < SPLIT_MEMBERS_MAX)
        ready->nodes[ready->count++] = load_u32(span_take(&rest, 4));
}

const struct kv_shard *kv_shard_of(const struct kv *kv)
{
    return &kv->shard;
}

void kv_shard_assign(struct kv *kv, uint32_t group, uint32_t first_slot, uint32_t end_slot)
{
    struct kv_shard *shard = &kv->shard;
    bool has_range = group != 0 || end_slot < SLOT_COUNT;
    if (!has_range && !shard->has_range && shard->split.heir == 0)
        return; /* it has never been split */
    if (shard->has_range != has_range || shard->first_slot != first_slot || shard->end_slot != end_slot) {
        shard->sheds = has_range;
        shard->shed_db = 0;
        shard->shed_position = 0;
    }
    shard->group = group;
    shard->has_range = has_range;
    shard->first_slot = first_slot;
    shard->end_slot = has_range ? end_slot : 0;
    shard->split = (struct kv_split){0};
    kv_shard_store(kv);
}

void kv_shard_settle_splits(struct kv *kv, uint32_t heir_max)
{
    kv->shard.split = (struct kv_split){.phase = SPLIT_NONE, .heir = heir_max};
    kv_shard_store(kv);
}

bool kv_shard_drop_keys(struct kv *kv)
{
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        if (!kv_database_flush(kv, db))
            return false;
    return true;
}

/* ---- refusals ---- */

static void print_refusal(const struct kv *kv, uint32_t slot, struct text *text)
{
    const struct kv_split *split = &kv->shard.split;
    const struct kv_transfer *transfer = &kv->shard.transfer;
    text_add(text, SHARD_REFUSAL);
    if (transfer->number == 0) {
        text_add_u64(text, slot >= split->first_slot && slot < split->end_slot ? kv_shard_latest_heir(&kv->shard) : 0);
        return;
    }
    text_add(text, "0/");
    text_add_u64(text, transfer->number);
    text_add(text, "/");
    text_add_u64(text, transfer_edge(transfer));
}

struct span kv_shard_refusal(const struct kv *kv, struct span key, char out[SHARD_REFUSAL_SIZE])
{
    struct text text = text_begin(out, SHARD_REFUSAL_SIZE);
    print_refusal(kv, slot_of_key(key), &text);
    return span_string(out);
}

/* MONITOR shows the script in the shard that runs it. Undoing it has removed the notices that came after its own. */
static void withdraw_notice(struct kv *kv)
{
    struct span rest = buffer_span(&kv->notices);
    for (struct command notice; command_next(&rest, &notice);)
        if (rest.size == 0 && notice.op == NOTICE_COMMAND && kv->telling.phase == IN_COMMAND)
            kv->notices.size -= notice.whole.size;
}

void kv_shard_refuses_script(struct kv_call *call, uint32_t slot, const struct key_prefix *beginning)
{
    char refusal[SHARD_REFUSAL_SIZE + sizeof " 16383"];
    struct text text = text_begin(refusal, sizeof refusal);
    print_refusal(call->kv, slot, &text);
    text_add(&text, " ");
    text_add_u64(&text, slot);
    kv_answer_cut(call, call->reply_begin);
    (void)reply_append(call->reply, span_string(refusal));
    if (call->kv->shard.transfer.number != 0 && reply_append(call->reply, span_string(" ")))
        (void)reply_append(call->reply, key_prefix_span(beginning));
    tx_defer_followers(call);
    withdraw_notice(call->kv);
}

struct span shard_refusal_command(struct span answer)
{
    size_t word = sizeof SHARD_REFUSAL - 1;
    const uint8_t *blank = shard_is_refusal(answer) ? memchr(answer.data + word, ' ', answer.size - word) : NULL;
    return blank != NULL ? span_of(blank + 1, answer.size - (size_t)(blank + 1 - answer.data)) : (struct span){0};
}

struct shard_pointer shard_refusal_pointer(struct span answer)
{
    uint32_t numbers[3] = {0}, place = 0;
    for (size_t at = sizeof SHARD_REFUSAL - 1; shard_is_refusal(answer) && at < answer.size && place < 3; at++) {
        if (answer.data[at] == '/')
            place++;
        else if (answer.data[at] >= '0' && answer.data[at] <= '9')
            numbers[place] = 10 * numbers[place] + (uint32_t)(answer.data[at] - '0');
        else
            break;
    }
    return (struct shard_pointer){numbers[0], numbers[1], numbers[2]};
}

bool kv_shard_is_foreign(const struct kv *kv, struct span key)
{
    bool is_own = kv_shard_owns(&kv->shard, key) ||
                  (rule_is_off(kv->spec, TRANSFER_NOT_CLOSED) && kv_shard_has(&kv->shard, key, slot_of_key(key)));
    return !is_own || kv_key_is_claimed(kv, key);
}

static bool is_foreign(void *context, struct span key)
{
    return kv_shard_is_foreign(context, key);
}

/* A script can publish without naming a key, but nothing may have an effect in a shard that is ready to be dropped. */
static bool is_script_after_retirement(const struct kv *kv, struct command command)
{
    while (kv->shard.transfer.retired && command_unwrap(&command, &command))
        ;
    return kv->shard.transfer.retired && (command.op == OP_EVAL || command.op == OP_EVALSHA || command.op == OP_FCALL);
}

bool kv_shard_refuses(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    struct span key = span_string("");
    char refusal[SHARD_REFUSAL_SIZE];
    if (!(command_find_key(command, is_foreign, kv, &key) || kv_shard_misses_heirs(kv, command) ||
          is_script_after_retirement(kv, *command) ||
          (kv->shard.others.take_all && tx_is_over_database(command->op))) ||
        rule_is_off(kv->spec, SHARD_OWNER_UNCHECKED))
        return false;
    (void)reply_append(call->reply, kv_shard_refusal(kv, key, refusal));
    return true;
}

/* ---- commands ---- */

bool split_command_encode(struct buffer *out, uint16_t op, const uint32_t *numbers, uint32_t count)
{
    size_t command = command_begin(out, op, 0, 1);
    uint8_t *at = command != SIZE_MAX ? buffer_grow(out, ARGUMENT_HEADER_SIZE + 4 * (size_t)count) : NULL;
    if (at == NULL)
        return false;
    store_u32(at, 4 * count);
    for (size_t i = 0; i < count; i++)
        store_u32(at + ARGUMENT_HEADER_SIZE + 4 * i, numbers[i]);
    command_end(out, command);
    return true;
}

uint32_t split_command_decode(const struct command *command, uint32_t *numbers, uint32_t capacity)
{
    struct span rest = command->arguments, bytes;
    if (!argument_next(&rest, &bytes) || bytes.size % 4 != 0 || bytes.size / 4 > capacity)
        return 0;
    for (size_t i = 0; i < bytes.size / 4; i++)
        numbers[i] = load_u32(bytes.data + 4 * i);
    return (uint32_t)(bytes.size / 4);
}
