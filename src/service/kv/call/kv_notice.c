/* Notices (kv_notice.h). What is done here differs from member to member, so it changes neither state nor answers. */
#include "contract/text.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/transfer/slots_notice.h"

enum {
    NOTICES_BYTES_MAX = 256 << 20, /* of one delivery, */
    NOTICES_HEAP_SHARE = 16,       /* and this part of the heap */
    NOTICES_KEPT_MAX = 1 << 20,
};

void kv_notices_forget(struct kv *kv)
{
    buffer_clear(&kv->notices);
    if (kv->notices.capacity > NOTICES_KEPT_MAX)
        buffer_free(&kv->notices);
}

/* The first argument is `head` and `first` together. */
static void append(struct kv *kv, enum notice_kind kind, unsigned flags, struct span head, struct span first,
                   struct span second)
{
    struct buffer *out = &kv->notices;
    size_t size = COMMAND_HEADER_SIZE + 2 * ARGUMENT_HEADER_SIZE + head.size + first.size + second.size;
    kv->telling.missed = kv->telling.missed || out->size + size > NOTICES_BYTES_MAX ||
                         out->size + size > heap_size(kv->heap) / NOTICES_HEAP_SHARE || !buffer_reserve(out, size);
    if (kv->telling.missed)
        return;
    size_t at = command_begin(out, (uint16_t)kind, (uint16_t)flags, 2);
    store_u32(buffer_grow(out, ARGUMENT_HEADER_SIZE), (uint32_t)(head.size + first.size));
    (void)buffer_append(out, head.data, head.size);
    (void)buffer_append(out, first.data, first.size);
    (void)command_argument(out, second);
    command_end(out, at);
}

void kv_notice(struct kv *kv, enum notice_kind kind, unsigned flags, struct span first, struct span second)
{
    append(kv, kind, flags, (struct span){0}, first, second);
}

/* A transaction's workspace has keys of other shards too, but never hidden ones. */
static bool is_visible(const struct kv *kv, const struct spot *spot)
{
    return spot->db != KV_OWN && (!kv_shard_hides(&kv->shard, spot->key) || kv->overlay != NULL);
}

/* ---- keyspace notifications ---- */

static void publish(struct kv *kv, const char *space, uint32_t db, struct span name, struct span message)
{
    char head[sizeof "__keyspace@__:" + NUMBER_INTEGER_SIZE_MAX];
    struct text text = text_begin(head, sizeof head);
    text_add(&text, space);
    text_add_u64(&text, db);
    text_add(&text, "__:");
    append(kv, NOTICE_MESSAGE, TOPIC_CHANNEL, span_string(head), name, message);
}

void kv_notice_event(struct kv *kv, const struct spot *spot, const char *event)
{
    if ((kv->telling.wanted & WANTS_MESSAGES) == 0 || !is_visible(kv, spot))
        return;
    if ((kv->settings[KV_EVENTS] & NOTIFY_KEYSPACE) != 0)
        publish(kv, "__keyspace@", spot->db, spot->key, span_string(event));
    if ((kv->settings[KV_EVENTS] & NOTIFY_KEYEVENT) != 0)
        publish(kv, "__keyevent@", spot->db, span_string(event), spot->key);
}

/* ---- keys, for caches ---- */

void kv_notice_change(struct kv *kv, const struct spot *spot)
{
    enum notice_kind kind = kv->telling.phase == BEFORE_COMMAND                      ? NOTICE_OVERDUE
                            : kv->telling.phase == IN_COMMAND && spot->entry != NULL ? NOTICE_WRITTEN
                                                                                     : NOTICE_CHANGED;
    if (is_visible(kv, spot))
        kv_notice(kv, kind, 0, spot->key, (struct span){0});
}

void kv_notice_database(struct kv *kv, uint32_t db)
{
    if (db != KV_OWN)
        kv_notice(kv, NOTICE_FLUSHED, 0, (struct span){0}, (struct span){0});
}

void kv_notice_slots(struct kv *kv, uint32_t first_slot, uint32_t end_slot)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    uint8_t slots[SLOTS_NOTICE_SIZE];
    slots_notice_store(slots, &(struct slots_notice){transfer->role == TRANSFER_GIVES ? SLOTS_GIVEN : SLOTS_TAKEN,
                                                     first_slot, end_slot, transfer->number, transfer->partner});
    if ((kv->telling.wanted & (WANTS_KEYS | WANTS_MESSAGES)) != 0)
        kv_notice(kv, NOTICE_FLUSHED, 0, span_of(slots, sizeof slots), (struct span){0});
}

static bool is_overdue(struct kv *kv, const struct spot *spot)
{
    const struct entry *entry = spot->entry;
    if (entry == NULL)
        return spot->block != NULL;
    struct items row = entry_items(kv, entry);
    struct item_usage usage = kv->pool.usage;
    int64_t first_ms = kv_value_first_deadline_ms(&row, (enum kv_type)entry->type, (enum kv_encoding)entry->encoding);
    kv->pool.usage = usage;
    return first_ms <= kv_expired_until_ms(kv);
}

void kv_notice_found(struct kv *kv, struct spot spot)
{
    if (!kv->asked_here || spot.db == KV_OWN)
        return;
    if (is_overdue(kv, &spot))
        kv_notice(kv, NOTICE_OVERDUE, 0, spot.key, (struct span){0});
    if (kv->telling.tracked && kv->telling.reading)
        kv_notice(kv, NOTICE_READ, 0, spot.key, (struct span){0});
}

/* ---- commands ---- */

/* A change of scripts or functions goes to all groups. `default`, which every node has, tells of it for them. */
static bool is_told_by_default(const struct kv_call *call)
{
    return call->kv->spec->group != 0 && call->spec->kind == COMMAND_UPDATE &&
           (call->spec->key_flags & KEYS_OF_GROUPS_HERE) != 0;
}

void kv_notice_command(struct kv *kv, struct span command, unsigned flags)
{
    uint8_t origin[4];
    store_u32(origin, kv->audit.origin);
    kv_notice(kv, NOTICE_COMMAND, flags, command, span_of(origin, kv->tx.ticket != NULL ? sizeof origin : 0));
}

static void tell_command(const struct kv_call *call)
{
    struct kv *kv = call->kv;
    if (kv->overlay != NULL)
        kv->overlay->tell(kv, call->command->whole, kv->telling.scripted);
    else if ((kv->telling.wanted & WANTS_COMMANDS) != 0 && !is_told_by_default(call))
        kv_notice_command(kv, call->command->whole, kv->telling.scripted ? COMMAND_OF_SCRIPT : 0);
}

/* Another client's command, which has waited and was told of when it came. What it consists of was not. */
static void execute_held(struct kv_call *call, void (*function)(struct kv_call *call))
{
    struct kv_telling *telling = &call->kv->telling, outer = *telling;
    if (call->nested && !outer.wraps && call->kv->tx.ticket != NULL)
        tell_command(call);
    telling->wraps = command_wraps(call->spec->op);
    telling->scripted |= call->spec->group == GROUP_SCRIPTING;
    function(call);
    telling->scripted = outer.scripted;
    telling->wraps = outer.wraps;
}

void kv_notice_execute(struct kv_call *call, void (*function)(struct kv_call *call))
{
    struct kv_telling *telling = &call->kv->telling, outer = *telling;
    if (telling->phase == AFTER_COMMAND) {
        execute_held(call, function);
        return;
    }
    bool is_hurried = kv_call_is_hurried(call); /* it comes again if it is deferred */
    if (!outer.wraps && !is_hurried)            /* else it was told of as a part of that one */
        tell_command(call);
    telling->wraps = command_wraps(call->spec->op);
    telling->phase = IN_COMMAND;
    telling->tracked |= (call->command->flags & KV_FLAG_TRACKED) != 0;
    telling->scripted |= call->spec->group == GROUP_SCRIPTING;
    telling->reading = (call->spec->flags & CMD_READONLY) != 0;
    function(call);
    if (is_hurried && call->kv->tx.hindrance.kind == HINDERED_NOT)
        tell_command(call);
    telling->tracked = outer.tracked;
    telling->scripted = outer.scripted;
    telling->wraps = outer.wraps;
    telling->reading = false;
    telling->phase = outer.phase == IN_COMMAND ? IN_COMMAND : AFTER_COMMAND;
}
