/* Stashes, and the steps that carry a value from one to another in pieces (tx_loan.h).
 *
 * A stash has no deadline, and its row counts as a list, so no field of it expires. An outgoing one has
 * ENCODING_INDEXED if the row is hashed. A piece may end inside an item. The receiver therefore appends each piece to a
 * string, and moves the items that are complete from there to a row. */
#include "base/compare.h"
#include "base/panic.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/tx/tx_loan.h"

static const char STASHES[] = "tx stashes";

enum stash_kind { OUTGOING = 1 << 4, INCOMING_ROW = 2 << 4, INCOMING_BYTES = 3 << 4 };
enum { PIECE_BYTES_MAX = 1 << 20 };

/* An item that comes twice is left out, so the row falls short of its count. */
struct span loan_read_items(const struct kv *kv, struct span bytes, enum kv_record_form form, bool is_hashed,
                            struct items *row)
{
    if (!is_hashed)
        return kv_record_read_items(bytes, form, row);
    for (struct item item; kv_record_next_item(&bytes, form, &item);) {
        bool is_named = item.key.size >= NAMED_HEAD_SIZE && item.key.data[0] == SECTION_NAMED;
        const struct item_key key = is_named ? kv_named_key(kv, kv_key_name(item.key, NAMED_HEAD_SIZE))
                                             : (struct item_key){.tail = item.key};
        uint64_t rank;
        if (!items_search(row, &key, &rank, NULL))
            items_insert(row, rank, &key, item.value);
    }
    return bytes;
}

/* ---- stashes ---- */

struct stash {
    struct item_key listed; /* its key in the row of stashes */
    struct buffer name;
    struct spot spot;
};

/* It ends with buffer_free of its name. `place` is the kind and the database. */
static struct stash stash_open(struct kv *kv, struct tx_id id, uint32_t place, struct span key)
{
    const uint8_t epoch_and_place[] = {0, 0, 0, 0, (uint8_t)place};
    struct stash stash = {.listed = tx_key(id), .name.heap = kv->heap};
    bool whole = buffer_append(&stash.name, "T", 1) && buffer_append(&stash.name, stash.listed.head, TX_ID_SIZE) &&
                 buffer_append(&stash.name, epoch_and_place, sizeof epoch_and_place) &&
                 buffer_append(&stash.name, key.data, key.size);
    invariant(whole, "KV-TX room for a key was seen to");
    item_key_add(&stash.listed, place, 1);
    stash.listed.tail = key;
    stash.spot = kv_store_find(kv, KV_OWN, buffer_span(&stash.name));
    return stash;
}

static void stash_close(struct kv *kv, struct stash *stash, uint64_t shared_bytes)
{
    uint8_t shared[8];
    store_u64(shared, shared_bytes);
    kv_row_put(kv, STASHES, stash->listed, span_of(shared, sizeof shared));
    buffer_free(&stash->name);
}

/* Returns the bytes that it has shared. */
static uint64_t drop(struct kv *kv, struct tx_id id, uint32_t place, struct span key)
{
    struct stash stash = stash_open(kv, id, place, key);
    struct span shared;
    uint64_t shared_bytes = kv_row_get(kv, STASHES, stash.listed, &shared) ? load_u64(shared.data) : 0;
    invariant(kv_store_drop(kv, &stash.spot) == NULL, "KV-TX the heap has the room that the limit of the data leaves");
    (void)kv_row_remove(kv, STASHES, stash.listed);
    buffer_free(&stash.name);
    return shared_bytes;
}

/* Its value is empty if there is no such stash. */
static struct kv_record stashed(struct kv *kv, struct tx_id id, uint32_t place, struct span key)
{
    struct stash stash = stash_open(kv, id, place, key);
    buffer_free(&stash.name);
    return stash.spot.entry != NULL ? kv_record_of(kv, stash.spot.entry, RECORD_FORM)
                                    : (struct kv_record){.value.row.pool = &kv->pool};
}

void stash_put_outgoing(struct kv *kv, struct tx_part *part, struct tx_parcelled name, struct kv_record_value value,
                        bool is_hashed, uint64_t shared_bytes)
{
    struct kv_call call = kv_call_own(kv, KV_OWN);
    part->shared_bytes -= drop(kv, part->id, OUTGOING | name.db, name.key);
    struct stash stash = stash_open(kv, part->id, OUTGOING | name.db, name.key);
    if (items_count(&value.row) > 0)
        kv_store_give_row(kv, &stash.spot, value.row, TYPE_LIST, is_hashed ? ENCODING_INDEXED : ENCODING_PACKED,
                          KV_NEVER);
    else
        invariant(kv_call_put(&call, &stash.spot, value.bytes, KV_NEVER) == NULL,
                  "KV-TX the heap has the room that the limit of the data leaves");
    part->shared_bytes += shared_bytes;
    stash_close(kv, &stash, shared_bytes);
}

struct kv_record_value stash_incoming(struct kv *kv, struct tx_id id, struct tx_parcelled name)
{
    return (struct kv_record_value){stashed(kv, id, INCOMING_BYTES | name.db, name.key).value.bytes,
                                    stashed(kv, id, INCOMING_ROW | name.db, name.key).value.row};
}

void stash_drop_incoming(struct kv *kv, struct tx_part *part, struct tx_parcelled name)
{
    (void)drop(kv, part->id, INCOMING_BYTES | name.db, name.key);
    (void)drop(kv, part->id, INCOMING_ROW | name.db, name.key);
}

void stashes_end(struct kv *kv, struct tx_id id)
{
    if (kv_row_count(kv, STASHES) == 0)
        return;
    struct kv_row_walk walk = kv_row_walk(kv, STASHES, tx_key(id));
    for (struct item item; kv_row_next(&walk, &item);)
        (void)drop(kv, id, item.key.data[TX_ID_SIZE], kv_key_name(item.key, TX_ID_SIZE + 1));
}

/* ---- pieces ---- */

/* False: the answer is an error, or does not fit. */
static bool fetch(struct kv_call *call, enum kv_record_form form, struct tx_part *part, struct tx_parcelled item)
{
    struct kv *kv = call->kv;
    const struct kv_record stash = stashed(kv, part->id, OUTGOING | item.db, item.key);
    size_t size = (size_t)smaller(PIECE_BYTES_MAX, kv->command_max / 4);
    if (item.value.size != 1 + LOAN_POSITION_SIZE || stash.count == 0)
        return !kv_call_failed(call, TX_ERROR_MALFORMED);
    struct buffer piece = {.heap = kv->heap}, parcel = {.heap = kv->heap};
    bool whole = buffer_reserve(&piece, LOAN_PIECE_HEAD_SIZE + size), is_last = false;
    if (whole) {
        struct kv_record_position at = {load_u64(item.value.data + 1), load_u64(item.value.data + 9)};
        bool is_row = stash.type != TYPE_STRING, is_hashed = is_row && stash.encoding == ENCODING_INDEXED;
        bool is_first = form == RECORD_FORM && at.rank == 0 && at.offset == 0;
        piece.size = LOAN_PIECE_HEAD_SIZE;
        is_last = kv_record_write_piece(&stash.value, form, &at, stash.count, size, &piece);
        piece.data[0] = LOAN_PIECE;
        piece.data[1] = (uint8_t)((is_row ? LOAN_IS_OF_ROW : 0) | (is_hashed ? LOAN_IS_HASHED : 0) |
                                  (is_first ? LOAN_IS_FIRST : 0) | (is_last ? LOAN_IS_LAST : 0));
        store_u64(piece.data + 2, at.rank);
        store_u64(piece.data + 10, at.offset);
        whole = tx_parcel_add(&parcel, (struct tx_parcelled){item.db, item.key, buffer_span(&piece)});
    }
    kv_call_array(call, 1);
    kv_call_bulk(call, buffer_span(&parcel));
    buffer_free(&piece);
    buffer_free(&parcel);
    if (kv_call_failed(call, whole ? NULL : KV_ERROR_MEMORY) || !kv_answer_fits(call))
        return false;
    if (is_last)
        part->shared_bytes -= drop(kv, part->id, OUTGOING | item.db, item.key);
    return true;
}

static void take_items(struct kv *kv, enum kv_record_form form, struct tx_id id, struct tx_parcelled item,
                       struct spot *bytes)
{
    struct kv_call call = kv_call_own(kv, KV_OWN);
    struct stash stash = stash_open(kv, id, INCOMING_ROW | item.db, item.key);
    struct kv_value row = kv_value_at(kv, &stash.spot, TYPE_LIST);
    struct span rest = loan_read_items(kv, entry_string(kv, bytes->entry), form,
                                       loan_has_mark(item.value, LOAN_IS_HASHED), kv_value_edit(&row));
    kv_value_done(&row, NULL);
    stash_close(kv, &stash, 0);
    /* If any item was complete, the rest is the end of this piece. */
    if (rest.size < entry_value_size(bytes->entry))
        invariant(kv_call_put(&call, bytes, kv_key_name(item.value, item.value.size - rest.size), KV_NEVER) == NULL,
                  "KV-TX the heap has the room that the limit of the data leaves");
}

static const char *append(struct kv *kv, enum kv_record_form form, struct tx_id id, struct tx_parcelled item,
                          struct spot *bytes)
{
    struct kv_call call = kv_call_own(kv, KV_OWN);
    struct span piece = kv_key_name(item.value, LOAN_PIECE_HEAD_SIZE);
    uint64_t before = bytes->entry != NULL ? entry_value_size(bytes->entry) : 0, after = before + piece.size;
    if (!kv_meter_allows(kv, kv->bytes, 2 * piece.size, 0) || !kv_store_has_room(kv, 2 * after + KV_ROOM_MIN))
        return KV_ERROR_MEMORY;
    const char *error = kv_call_patch(&call, bytes, after, before, piece.size);
    if (error != NULL)
        return error;
    memcpy(entry_string_bytes(kv, bytes->entry) + before, piece.data, piece.size);
    if (loan_has_mark(item.value, LOAN_IS_OF_ROW))
        take_items(kv, form, id, item, bytes);
    return NULL;
}

/* False: the answer is an error. */
static bool store(struct kv_call *call, enum kv_record_form form, struct tx_part *part, struct tx_parcelled item)
{
    if (item.value.size < LOAN_PIECE_HEAD_SIZE)
        return !kv_call_failed(call, TX_ERROR_MALFORMED);
    if (loan_has_mark(item.value, LOAN_IS_FIRST))
        stash_drop_incoming(call->kv, part, item);
    struct stash stash = stash_open(call->kv, part->id, INCOMING_BYTES | item.db, item.key);
    if (kv_call_failed(call, append(call->kv, form, part->id, item, &stash.spot))) {
        buffer_free(&stash.name);
        return false;
    }
    stash_close(call->kv, &stash, 0);
    kv_call_array(call, 1);
    kv_call_bulk(call, (struct span){0});
    return true;
}

static struct tx_parcelled first_item(const struct tx_step *step)
{
    struct span rest = step->parcel;
    struct tx_parcelled item;
    return tx_parcel_next(&rest, &item) ? item : (struct tx_parcelled){0};
}

bool stash_suits(const struct tx_step *step)
{
    if ((step->head.flags & (TX_LOANS | TX_PREPARE | TX_DECIDE)) != TX_LOANS || step->count > 0)
        return false;
    unsigned word = loan_word_of(first_item(step).value);
    return word == LOAN_FETCH || word == LOAN_PIECE;
}

bool stash_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    const struct tx_parcelled item = first_item(step);
    enum kv_record_form form = loan_form_of(step);
    return loan_word_of(item.value) == LOAN_FETCH ? fetch(call, form, part, item) : store(call, form, part, item);
}
