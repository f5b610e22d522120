/* Drafts: what a transaction has made of keys, until it ends. Their values are entries of the own database, which share
 * rows with what they were made from.
 *
 * Children (Moss, "Nested Transactions", 1981) run one at a time, so they are savepoints. Each begins an *epoch*. The
 * first change of a key in an epoch saves the draft before it; a child's abort goes back to those, and its commit is
 * nothing at all. */
#include "base/panic.h"
#include "service/kv/route/kv_spool.h"
#include "service/kv/tx/tx_loan.h"

static const char DRAFTS[] = "tx drafts", SAVED[] = "tx saved", MESSAGES[] = "tx messages";
enum { DRAFT_SIZE = 20, EPOCH_AT = TX_ID_SIZE, SAVED_DB_AT = TX_ID_SIZE + 4 };

struct place {
    struct tx_id id;
    uint32_t db;
    struct span key;
};

static struct item_key key_in(struct item_key key, struct place place)
{
    item_key_add(&key, place.db, 1);
    key.tail = place.key;
    return key;
}

static struct item_key key_of_epoch(struct tx_id id, uint32_t epoch)
{
    struct item_key key = tx_key(id);
    item_key_add(&key, epoch, 4);
    return key;
}

static struct place place_in(struct item item, size_t db_at)
{
    return (struct place){tx_id_load(item.key.data), item.key.data[db_at], kv_key_name(item.key, db_at + 1)};
}

static struct draft draft_in(struct span bytes)
{
    return (struct draft){load_u32(bytes.data), (int64_t)load_u64(bytes.data + 4), load_u64(bytes.data + 12)};
}

static void draft_put(struct kv *kv, const char *row, struct item_key key, const struct draft *draft)
{
    uint8_t bytes[DRAFT_SIZE] = {0};
    if (draft != NULL) {
        store_u32(bytes, draft->epoch);
        store_u64(bytes + 4, (uint64_t)draft->outdated_ms);
        store_u64(bytes + 12, draft->shared_bytes);
    }
    kv_row_put(kv, row, key, span_of(bytes, draft != NULL ? sizeof bytes : 0));
}

bool draft_find(const struct kv *kv, struct tx_id id, uint32_t db, struct span key, struct draft *out)
{
    struct span bytes;
    if (!kv_row_get(kv, DRAFTS, key_in(tx_key(id), (struct place){id, db, key}), &bytes))
        return false;
    *out = draft_in(bytes);
    return true;
}

/* ---- values ---- */

/* Its key lies in `name`. */
static struct spot value_spot(struct kv *kv, struct place place, uint32_t epoch, struct buffer *name)
{
    struct item_key key = key_in(key_of_epoch(place.id, epoch), place);
    *name = (struct buffer){.heap = kv->heap};
    bool whole = buffer_append(name, "T", 1) && buffer_append(name, key.head, key.head_size) &&
                 buffer_append(name, place.key.data, place.key.size);
    invariant(whole, "KV-TX room for a key was seen to");
    return kv_store_find(kv, KV_OWN, buffer_span(name));
}

const struct entry *draft_value(struct kv *kv, struct tx_id id, uint32_t db, struct span key, uint32_t epoch)
{
    struct buffer name;
    const struct entry *entry = value_spot(kv, (struct place){id, db, key}, epoch, &name).entry;
    buffer_free(&name);
    return entry;
}

static void assign(struct kv *kv, struct spot *spot, const struct entry *value)
{
    const char *error = value != NULL ? kv_store_assign(kv, spot, value, entry_deadline_ms(value), UINT64_MAX)
                                      : kv_store_drop(kv, spot);
    invariant(error == NULL, "KV-TX the heap has the room that the limit of the data leaves");
}

static void set_value(struct kv *kv, struct place place, uint32_t epoch, const struct entry *value)
{
    struct buffer name;
    struct spot spot = value_spot(kv, place, epoch, &name);
    assign(kv, &spot, value);
    buffer_free(&name);
}

static uint64_t shared_bytes(struct kv *kv, const struct entry *value, const struct entry *committed)
{
    if (value == NULL || committed == NULL || value->type == TYPE_STRING)
        return 0;
    uint64_t one = kv_store_charge(kv, value), other = kv_store_charge(kv, committed);
    return one < other ? one : other;
}

static int64_t first_deadline_ms(struct kv *kv, const struct entry *entry)
{
    if (entry == NULL)
        return KV_NEVER;
    struct items row = entry_items(kv, entry);
    int64_t field_ms = kv_value_first_deadline_ms(&row, (enum kv_type)entry->type, (enum kv_encoding)entry->encoding);
    return field_ms < entry_deadline_ms(entry) ? field_ms : entry_deadline_ms(entry);
}

void draft_store(struct kv *kv, struct tx_part *part, uint32_t epoch, const struct spot *spot,
                 const struct entry *committed, uint64_t *copied)
{
    invariant(spot->db < KV_DATABASES && !part->blind,
              "KV-TX drafts are of keys of clients, and a blind part has none");
    const struct place place = {part->id, spot->db, spot->key};
    struct draft old = {.outdated_ms = first_deadline_ms(kv, committed)};
    bool known = draft_find(kv, part->id, spot->db, spot->key, &old);
    uint64_t shared = shared_bytes(kv, spot->entry, committed);
    if (known && old.epoch >= epoch) {
        epoch = old.epoch;
        if (copied != NULL && shared > old.shared_bytes)
            shared = old.shared_bytes;
        part->shared_bytes -= old.shared_bytes;
    } else if (epoch > 0) {
        draft_put(kv, SAVED, key_in(key_of_epoch(part->id, ~epoch), place), known ? &old : NULL);
    }
    if (copied != NULL) {
        uint64_t taken = *copied < shared ? *copied : shared;
        *copied -= taken;
        shared -= taken;
    }
    const struct draft draft = {epoch, old.outdated_ms, shared};
    part->shared_bytes += draft.shared_bytes;
    draft_put(kv, DRAFTS, key_in(tx_key(part->id), place), &draft);
    set_value(kv, place, epoch, spot->entry);
}

void drafts_add_messages(struct kv *kv, struct tx_id id, uint32_t epoch, struct span notices)
{
    struct item_key key = key_of_epoch(id, epoch);
    item_key_add(&key, kv->index, 8);
    if (notices.size > 0)
        kv_row_put(kv, MESSAGES, key, notices);
}

/* ---- going back, and ending ---- */

void drafts_undo(struct kv *kv, struct tx_part *part, uint32_t from_epoch)
{
    struct kv_row_walk walk = kv_row_walk(kv, SAVED, tx_key(part->id));
    struct item item;
    while (kv_row_next(&walk, &item) && (uint32_t)~item_key_number(item.key, EPOCH_AT, 4) >= from_epoch) {
        struct place place = place_in(item, SAVED_DB_AT);
        struct draft draft = {0};
        (void)draft_find(kv, place.id, place.db, place.key, &draft);
        part->shared_bytes -= draft.shared_bytes;
        set_value(kv, place, draft.epoch, NULL);
        if (item.value.size > 0)
            kv_row_put(kv, DRAFTS, key_in(tx_key(place.id), place), item.value);
        else
            (void)kv_row_remove(kv, DRAFTS, key_in(tx_key(place.id), place));
        (void)kv_row_remove(kv, SAVED, tx_name_key(item.key));
    }
    kv_row_stop(&walk);
    while (kv_row_from(kv, MESSAGES, key_of_epoch(part->id, from_epoch), &item) &&
           tx_id_equal(tx_id_load(item.key.data), part->id)) {
        struct item_key key = {.head_size = (uint8_t)item.key.size};
        memcpy(key.head, item.key.data, item.key.size);
        (void)kv_row_remove(kv, MESSAGES, key);
    }
}

/* Its events were noted when its commands ran. */
void draft_install(struct kv *kv, uint32_t db, struct span key, const struct entry *value)
{
    uint8_t wanted = kv->telling.wanted;
    struct spot spot = kv_store_find(kv, db, key);
    kv->telling.wanted &= (uint8_t)~WANTS_MESSAGES;
    assign(kv, &spot, value);
    kv->telling.wanted = wanted;
}

static void tell(struct kv *kv, struct span notices)
{
    for (struct command notice; command_next(&notices, &notice);) {
        struct span channel = {0}, message = {0};
        (void)argument_next(&notice.arguments, &channel);
        (void)argument_next(&notice.arguments, &message);
        kv_spool_publish(kv, (enum topic_kind)notice.flags, channel, message);
    }
}

struct span drafts_first_key(const struct kv *kv, struct tx_id id)
{
    struct item item;
    bool found = kv_row_from(kv, DRAFTS, tx_key(id), &item) && tx_id_equal(tx_id_load(item.key.data), id);
    return found ? place_in(item, TX_ID_SIZE).key : blind_first_key(kv, id);
}

void drafts_install(struct kv *kv, struct tx_id id)
{
    struct item item;
    for (struct kv_row_walk walk = kv_row_walk(kv, DRAFTS, tx_key(id)); kv_row_next(&walk, &item);) {
        struct place place = place_in(item, TX_ID_SIZE);
        draft_install(kv, place.db, place.key, draft_value(kv, id, place.db, place.key, draft_in(item.value).epoch));
    }
}

void drafts_list_writes(struct kv *kv, struct tx_id id, tx_write_visitor *visit, void *context)
{
    struct item item;
    for (struct kv_row_walk walk = kv_row_walk(kv, DRAFTS, tx_key(id)); kv_row_next(&walk, &item);) {
        struct place place = place_in(item, TX_ID_SIZE);
        const struct entry *value = draft_value(kv, id, place.db, place.key, draft_in(item.value).epoch);
        visit(context, &(struct tx_write){place.db, place.key, value != nullptr ? TX_WRITE_ENTRY : TX_WRITE_DELETES,
                                          .entry = value});
    }
}

uint64_t drafts_preview_bytes(struct kv *kv, struct tx_id id)
{
    enum { KEY_ROOM = 256 };
    struct item item;
    uint64_t bytes = 0;
    for (struct kv_row_walk walk = kv_row_walk(kv, DRAFTS, tx_key(id)); kv_row_next(&walk, &item);) {
        struct place place = place_in(item, TX_ID_SIZE);
        const struct entry *old = kv_store_find(kv, place.db, place.key).block;
        const struct entry *value = draft_value(kv, id, place.db, place.key, draft_in(item.value).epoch);
        bytes += KEY_ROOM + 2 * place.key.size + (old != NULL ? entry_value_size(old) : 0) +
                 (value != NULL ? entry_value_size(value) : 0);
    }
    return bytes;
}

void drafts_drop(struct kv *kv, struct tx_part *part, uint32_t databases)
{
    struct item item;
    for (struct kv_row_walk walk = kv_row_walk(kv, DRAFTS, tx_key(part->id)); kv_row_next(&walk, &item);) {
        struct place place = place_in(item, TX_ID_SIZE);
        if ((databases >> place.db & 1) == 0)
            continue;
        part->shared_bytes -= draft_in(item.value).shared_bytes;
        set_value(kv, place, draft_in(item.value).epoch, NULL);
        (void)kv_row_remove(kv, DRAFTS, tx_name_key(item.key));
    }
}

void drafts_end(struct kv *kv, struct tx_id id, bool commits)
{
    struct item item;
    stashes_end(kv, id);
    for (struct kv_row_walk walk = kv_row_walk(kv, DRAFTS, tx_key(id)); kv_row_next(&walk, &item);) {
        struct place place = place_in(item, TX_ID_SIZE);
        struct buffer name;
        struct spot value = value_spot(kv, place, draft_in(item.value).epoch, &name);
        if (commits)
            draft_install(kv, place.db, place.key, value.entry);
        assign(kv, &value, NULL);
        buffer_free(&name);
        (void)kv_row_remove(kv, DRAFTS, tx_name_key(item.key));
    }
    for (struct kv_row_walk walk = kv_row_walk(kv, SAVED, tx_key(id)); kv_row_next(&walk, &item);) {
        if (item.value.size > 0)
            set_value(kv, place_in(item, SAVED_DB_AT), draft_in(item.value).epoch, NULL);
        (void)kv_row_remove(kv, SAVED, tx_name_key(item.key));
    }
    for (struct kv_row_walk walk = kv_row_walk(kv, MESSAGES, tx_key(id)); kv_row_next(&walk, &item);) {
        if (commits)
            tell(kv, item.value);
        (void)kv_row_remove(kv, MESSAGES, tx_name_key(item.key));
    }
}
