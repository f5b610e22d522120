/* What a step lends, receives and returns (tx_loan.h). */
#include "service/kv/tx/tx_loan.h"

#include "base/compare.h"
#include "base/panic.h"
#include "service/kv/limits/kv_meter.h"

/* For larger inputs it is worth one more step to find the shard that has most of them. */
enum { KEPT_BYTES_MIN = 16 << 10 };

struct stash_change {
    struct tx_parcelled name;
    bool is_incoming; /* it has been unpacked, and is dropped */
    bool is_hashed;
    struct kv_record_value value; /* of an outgoing one. The row is a copy */
};

struct loans loans_begin(struct kv *kv, const struct tx_step *step)
{
    const struct items empty = {.pool = &kv->pool};
    return (struct loans){.step = step, .needs = empty, .members = empty, .excerpts = empty, .stashes.heap = kv->heap};
}

static struct item_key name_of(uint32_t db, struct span key)
{
    struct item_key name = {.tail = key};
    item_key_add(&name, db, 1);
    return name;
}

static bool has_scratch(struct kv *kv, uint64_t bytes)
{
    return kv_meter_allows(kv, kv->bytes, 0, bytes) && kv_store_has_room(kv, 2 * bytes + KV_ROOM_MIN);
}

/* ---- needs ---- */

static struct need need_in(struct item item)
{
    struct need need;
    memcpy(&need, item.value.data, sizeof need);
    return need;
}

static void add_once(struct items *row, const struct item_key *key)
{
    uint64_t rank;
    if (!items_search(row, key, &rank, NULL))
        items_insert(row, rank, key, (struct span){0});
}

void loans_note_need(struct loans *loans, struct tx_parcelled item)
{
    invariant(loan_is_need(item.value), "TX-LOAN each need has a bit");
    const struct item_key name = name_of(item.db, item.key);
    struct need need = {.number = (uint32_t)items_count(&loans->needs), .members = &loans->members};
    struct item known;
    uint64_t rank;
    if (items_search(&loans->needs, &name, &rank, &known))
        need = need_in(known);
    else
        items_insert(&loans->needs, rank, &name, span_of(&need, sizeof need));
    need.words |= 1u << loan_word_of(item.value);
    if (loan_word_of(item.value) == NEED_ENDS && item.value.size == 9) {
        need.left += load_u32(item.value.data + 1);
        need.right += load_u32(item.value.data + 5);
    } else if (loan_word_of(item.value) == NEED_MEMBER) {
        struct item_key member = {.tail = kv_key_name(item.value, 1)};
        item_key_add(&member, need.number, 4);
        add_once(&loans->members, &member);
    }
    items_assign(&loans->needs, rank, span_of(&need, sizeof need));
}

static bool needs(const struct need *need, enum loan_word word)
{
    return (need->words >> word & 1) != 0;
}

static bool needs_all(const struct need *need)
{
    return needs(need, NEED_WHOLE) || needs(need, NEED_INPUT);
}

/* ---- packing ---- */

/* At least as many bytes as kv_record_write_piece gives. */
static uint64_t size_of(const struct kv_record_value *value)
{
    return value->bytes.size + items_bytes(&value->row) + RECORD_ITEM_HEAD_SIZE * items_count(&value->row);
}

/* The old form passes only between groups with the same hash key. */
static bool is_hashed(const struct kv_record *record)
{
    return record->form == RECORD_FORM && record->encoding == ENCODING_INDEXED &&
           (record->type == TYPE_HASH || record->type == TYPE_SET || record->type == TYPE_ZSET);
}

/* The host's step takes the parcels of many shards. Short values still go along, since each stash costs two steps. */
static bool goes_along(const struct kv *kv, const struct buffer *parcel, uint64_t size)
{
    return size == 0 || parcel->size + size <= kv->command_max / (size <= kv->command_max / 1024 ? 2 : 16);
}

/* The record is left without its string or items. */
static bool plan_stash(struct loans *loans, struct kv *kv, const struct spot *spot, struct kv_record *record)
{
    struct stash_change change = {.name = {spot->db, spot->key, {0}},
                                  .is_hashed = is_hashed(record),
                                  .value = {record->value.bytes, items_copy(&record->value.row)}};
    record->value = (struct kv_record_value){0};
    if (has_scratch(kv, change.value.bytes.size) && buffer_append(&loans->stashes, &change, sizeof change))
        return true;
    items_clear(&change.value.row);
    return false;
}

/* The value is that of the key, or a fresh one that stands for it. */
static struct kv_record record_for(const struct loans *loans, const struct spot *spot, const struct kv_value *value)
{
    struct kv_record record = {.form = loan_form_of(loans->step),
                               .type = (uint8_t)value->type,
                               .encoding = (uint8_t)value->encoding,
                               .deadline_ms = spot_deadline_ms(spot),
                               .value.row = value->items};
    if (value->type == TYPE_STRING && value->spot.entry != NULL)
        record.value.bytes = entry_string(value->kv, value->spot.entry);
    record.value_size = value->type == TYPE_STRING ? (uint32_t)record.value.bytes.size : RECORD_COUNT_SIZE;
    record.count = record.value.bytes.size + items_count(&value->items);
    return record;
}

static const char *pack(struct loans *loans, const struct spot *spot, const struct kv_value *value, unsigned marks,
                        struct buffer *parcel)
{
    struct kv *kv = value->kv;
    struct kv_record record = record_for(loans, spot, value);
    bool in_pieces = !goes_along(kv, parcel, size_of(&record.value));
    size_t size = in_pieces ? 0 : (size_t)size_of(&record.value);
    const uint8_t words[] = {LOAN_VALUE, (uint8_t)(marks | (in_pieces ? LOAN_IN_PIECES : 0))};
    struct buffer bytes = {.heap = kv->heap};
    bool whole = has_scratch(kv, size) &&
                 buffer_reserve(&bytes, sizeof words + kv_record_head_size(record.form) + RECORD_COUNT_SIZE + size) &&
                 buffer_append(&bytes, words, sizeof words) && (!in_pieces || plan_stash(loans, kv, spot, &record)) &&
                 kv_record_write(&record, &bytes) &&
                 (record.type == TYPE_STRING ||
                  kv_record_write_piece(&record.value, record.form, &(struct kv_record_position){0}, record.count, size,
                                        &bytes)) &&
                 tx_parcel_add(parcel, (struct tx_parcelled){spot->db, spot->key, buffer_span(&bytes)});
    buffer_free(&bytes);
    return whole ? NULL : KV_ERROR_MEMORY;
}

static const char *pack_key(struct loans *loans, struct kv *kv, const struct spot *spot, unsigned marks,
                            struct buffer *parcel)
{
    if (spot->entry == NULL)
        return tx_parcel_add(parcel, (struct tx_parcelled){spot->db, spot->key, {0}}) ? NULL : KV_ERROR_MEMORY;
    const struct kv_value value = kv_value_at(kv, spot, (enum kv_type)spot->entry->type);
    return pack(loans, spot, &value, marks, parcel);
}

const char *loans_pack_guest(struct loans *loans, struct kv *kv, const struct spot *spot, struct buffer *parcel)
{
    const struct item_key name = name_of(spot->db, spot->key);
    bool is_excerpt = items_search(&loans->excerpts, &name, &(uint64_t){0}, NULL);
    return pack_key(loans, kv, spot, is_excerpt ? LOAN_IS_EXCERPT : 0, parcel);
}

/* ---- lending ---- */

static struct spot find_needed(struct kv *kv, struct item item)
{
    const struct need need = need_in(item);
    return (needs_all(&need) ? tx_workspace_find : workspace_find_bare)(kv, item.key.data[0], kv_key_name(item.key, 1));
}

/* The empty string also has the wrong type for all commands that take elements. If one of those and one that overwrites
 * name the same key, the owner could not tell what comes back, so then it lends the whole value. */
static const char *lend(struct loans *loans, struct kv *kv, struct item item, struct buffer *parcel)
{
    const struct need need = need_in(item);
    if (need.words == 1u << NEED_LOCK)
        return NULL;
    const struct spot spot = find_needed(kv, item);
    if (spot.entry == NULL || needs_all(&need))
        return pack_key(loans, kv, &spot, 0, parcel);
    enum kv_type type = (enum kv_type)spot.entry->type;
    struct kv_value lent = kv_value_fresh(kv, TYPE_STRING);
    bool has_elements = type == TYPE_LIST || type == TYPE_SET || type == TYPE_ZSET;
    if (!has_elements || (!needs(&need, NEED_ENDS) && !needs(&need, NEED_MEMBER)))
        return pack(loans, &spot, &lent, 0, parcel);
    const struct kv_value whole = kv_value_at(kv, &spot, type);
    const char *error = !needs(&need, NEED_PRESENCE) && loan_excerpt_cut(&whole, &need, &lent)
                            ? pack(loans, &spot, &lent, LOAN_IS_EXCERPT, parcel)
                            : pack_key(loans, kv, &spot, 0, parcel);
    kv_value_free(&lent);
    return error;
}

const char *loans_lend(struct loans *loans, struct kv *kv, struct buffer *parcel)
{
    uint32_t flags = loans->step->head.flags;
    uint64_t input_bytes = 0;
    struct items_cursor cursor = items_from(&loans->needs, 0);
    if ((flags & TX_RETURN) != 0)
        return NULL;
    for (struct item item; items_next(&cursor, &item);) {
        const struct entry *entry = find_needed(kv, item).entry;
        const struct need need = need_in(item);
        input_bytes += needs(&need, NEED_INPUT) ? kv_store_charge(kv, entry) : 0;
    }
    if ((flags & TX_LEND) == 0 || tx_is_hindered(kv))
        return NULL;
    if ((flags & TX_MAY_KEEP) != 0 && input_bytes >= KEPT_BYTES_MIN) {
        uint8_t kept[9] = {LOAN_KEPT};
        store_u64(kept + 1, input_bytes);
        return tx_parcel_add(parcel, (struct tx_parcelled){.value = {kept, sizeof kept}}) ? NULL : KV_ERROR_MEMORY;
    }
    const char *error = NULL;
    cursor = items_from(&loans->needs, 0);
    for (struct item item; error == NULL && items_next(&cursor, &item);)
        error = lend(loans, kv, item, parcel);
    return error;
}

/* ---- unpacking ---- */

/* The caller clears the row in any case. */
static const char *read_value(struct loans *loans, struct kv *kv, struct tx_parcelled item, struct kv_record *out)
{
    struct span bytes = item.value;
    bool in_pieces = loan_has_mark(item.value, LOAN_IN_PIECES);
    if (loan_word_of(bytes) != LOAN_VALUE || span_take(&bytes, 2) == NULL ||
        !kv_record_read(bytes, loan_form_of(loans->step), out))
        return TX_ERROR_MALFORMED;
    struct kv_record_value *value = &out->value;
    value->row.pool = &kv->pool;
    if (in_pieces) {
        const struct stash_change change = {.name = item, .is_incoming = true};
        if (!buffer_append(&loans->stashes, &change, sizeof change))
            return KV_ERROR_MEMORY;
        *value = stash_incoming(kv, loans->step->head.id, item);
        value->row = items_copy(&value->row);
    }
    if (!has_scratch(kv, value->bytes.size))
        return KV_ERROR_MEMORY;
    if (out->type != TYPE_STRING && !in_pieces)
        value->bytes = loan_read_items(kv, value->bytes, out->form, is_hashed(out), &value->row);
    return kv_record_is_whole(out) ? NULL : TX_ERROR_MALFORMED;
}

/* A key that has expired since it was lent stays away. One without needs was lent by its former owner. */
static const char *take_back(const struct loans *loans, struct kv *kv, const struct spot *spot,
                             const struct kv_record *excerpt)
{
    struct kv_value changed = kv_value_fresh(kv, (enum kv_type)excerpt->type);
    changed.items = excerpt->value.row;
    changed.encoding = (enum kv_encoding)excerpt->encoding;
    const struct item_key name = name_of(spot->db, spot->key);
    struct item item;
    if (!items_search(&loans->needs, &name, &(uint64_t){0}, &item))
        return TX_ERROR_STRAYS;
    const struct need need = need_in(item);
    if (spot->entry == NULL)
        return NULL;
    if (spot->entry->type != changed.type)
        return TX_ERROR_MALFORMED;
    if (!has_scratch(kv, items_bytes(&changed.items)))
        return KV_ERROR_MEMORY;
    struct kv_value whole = kv_value_at(kv, spot, changed.type);
    bool fits = loan_excerpt_apply(&whole, &need, &changed);
    kv_value_done(&whole, NULL);
    return fits ? NULL : TX_ERROR_MALFORMED;
}

/* An excerpt that has expired here is none: what the commands make of its key replaces the value. */
static const char *put(struct loans *loans, struct kv_call *call, struct spot *spot, struct span lent,
                       const struct kv_record *record)
{
    struct meter_step *meter = tx_step_meter(call->kv);
    if (record->deadline_ms <= kv_expired_until_ms(call->kv))
        return kv_store_drop(call->kv, spot);
    if (record->type == TYPE_STRING)
        return kv_call_put(call, spot, record->value.bytes, record->deadline_ms);
    kv_store_give_row(call->kv, spot, items_copy(&record->value.row), (enum kv_type)record->type,
                      (enum kv_encoding)record->encoding, record->deadline_ms);
    if (loan_has_mark(lent, LOAN_IN_PIECES) && meter != NULL) /* it shares the row with a stash */
        meter->rows += items_bytes(&record->value.row);
    const struct item_key name = name_of(spot->db, spot->key);
    if (loan_has_mark(lent, LOAN_IS_EXCERPT))
        add_once(&loans->excerpts, &name);
    return NULL;
}

const char *loans_unpack(struct loans *loans, struct kv_call *call, struct tx_parcelled item)
{
    struct spot spot = workspace_find_bare(call->kv, item.db, item.key);
    if (item.value.size == 0)
        return kv_store_drop(call->kv, &spot);
    struct kv_record record = {0};
    const char *error = read_value(loans, call->kv, item, &record);
    if (error == NULL && loan_has_mark(item.value, LOAN_IS_EXCERPT) && (loans->step->head.flags & TX_HOST) == 0)
        error = take_back(loans, call->kv, &spot, &record);
    else if (error == NULL)
        error = put(loans, call, &spot, item.value, &record);
    items_clear(&record.value.row);
    return error;
}

/* ---- notifications ---- */

/* False: it is no keyspace notification. */
static bool key_of_event(struct command notice, struct span *out)
{
    struct span channel;
    if (!argument_next(&notice.arguments, &channel) || !argument_next(&notice.arguments, out))
        return false;
    if (!span_begins_with(channel, "__keyspace@"))
        return span_begins_with(channel, "__keyevent@");
    const uint8_t *colon = memchr(channel.data, ':', channel.size);
    if (colon != NULL)
        *out = kv_key_name(channel, (size_t)(colon + 1 - channel.data));
    return colon != NULL;
}

static bool pack_event(struct kv *kv, struct span key, struct span notice, struct buffer *parcel)
{
    struct buffer value = {.heap = kv->heap};
    bool whole = buffer_append(&value, (uint8_t[]){LOAN_EVENT, 0}, 2) &&
                 buffer_append(&value, notice.data, notice.size) &&
                 tx_parcel_add(parcel, (struct tx_parcelled){0, key, buffer_span(&value)});
    buffer_free(&value);
    return whole;
}

const char *loans_pack_events(const struct loans *loans, struct kv *kv, struct buffer *parcel)
{
    if ((loans->step->head.flags & (TX_HOST | TX_MAY_KEEP)) != TX_HOST)
        return NULL;
    struct span rest = buffer_span(&kv->notices), key;
    size_t kept = 0;
    for (struct command notice; command_next(&rest, &notice);) {
        if (!key_of_event(notice, &key) || !tx_is_guest(kv, key)) {
            memmove(kv->notices.data + kept, notice.whole.data, notice.whole.size);
            kept += notice.whole.size;
        } else if (!pack_event(kv, key, notice.whole, parcel)) {
            return KV_ERROR_MEMORY;
        }
    }
    kv->notices.size = kept;
    return NULL;
}

const char *loans_unpack_event(struct kv *kv, struct span value)
{
    struct command notice;
    if (span_take(&value, 2) == NULL || !command_open(value, &notice))
        return TX_ERROR_MALFORMED;
    return buffer_append(&kv->notices, value.data, value.size) ? NULL : KV_ERROR_MEMORY;
}

/* ---- the end of the step ---- */

static struct stash_change *changes_of(const struct loans *loans, size_t *count)
{
    *count = loans->stashes.size / sizeof(struct stash_change);
    return (struct stash_change *)(void *)loans->stashes.data;
}

/* An outgoing row is taken to share as much as the step has found of rows in this shard's keys. */
void loans_keep(struct loans *loans, struct kv *kv, struct tx_part *part)
{
    const struct meter_step *meter = tx_step_meter(kv);
    uint64_t shareable = meter != NULL ? meter->rows : 0;
    size_t count;
    struct stash_change *changes = changes_of(loans, &count);
    for (size_t i = 0; i < count; i++) {
        if (!changes[i].is_incoming)
            continue;
        const struct kv_record_value value = stash_incoming(kv, part->id, changes[i].name);
        shareable = beyond(shareable, items_bytes(&value.row));
        stash_drop_incoming(kv, part, changes[i].name);
    }
    for (size_t i = 0; i < count; i++) {
        if (changes[i].is_incoming)
            continue;
        uint64_t shared = smaller(shareable, items_bytes(&changes[i].value.row));
        shareable -= shared;
        stash_put_outgoing(kv, part, changes[i].name, changes[i].value, changes[i].is_hashed, shared);
    }
    loans->stashes.size = 0;
}

void loans_free(struct loans *loans)
{
    size_t count;
    struct stash_change *changes = changes_of(loans, &count);
    for (size_t i = 0; i < count; i++)
        if (!changes[i].is_incoming)
            items_clear(&changes[i].value.row);
    buffer_free(&loans->stashes);
    items_clear(&loans->needs);
    items_clear(&loans->members);
    items_clear(&loans->excerpts);
}
