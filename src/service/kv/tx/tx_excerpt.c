/* Excerpts of queues (tx_excerpt.h). */
#include "service/kv/tx/tx_excerpt.h"

#include "base/panic.h"
#include "service/kv/dump/kv_dump.h"
#include "service/kv/dump/rdb_queue.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/queue/kv_queue.h"

enum { DEPTH_FIRST = 4, DEPTH_FACTOR = 8, DEPTH_MAX = 256 }; /* a greater depth asks for the whole queue */
#define EXCERPT_MARK (UINT64_C(1) << 63)                     /* no deadline has this value */

static bool label_append(struct buffer *out, struct span wish)
{
    uint8_t mark[8];
    store_u64(mark, EXCERPT_MARK);
    return buffer_append(out, mark, sizeof mark) && command_argument(out, wish);
}

static bool is_wish(struct span bytes)
{
    return bytes.size >= 8 && bytes.size % 8 == 0;
}

struct span excerpt_take_label(struct span *value)
{
    struct span rest = *value, wish;
    const uint8_t *mark = span_take(&rest, 8);
    if (mark == NULL || load_u64(mark) != EXCERPT_MARK || !argument_next(&rest, &wish) || !is_wish(wish))
        return (struct span){0};
    *value = rest;
    return wish;
}

/* ---- at the owner ---- */

/* With NULL it only returns the size. */
static uint64_t cut(const struct items *row, struct span wish, struct items *out)
{
    const uint8_t *depth = span_take(&wish, 8);
    invariant(depth != NULL, "TX-EXCERPT a wish begins with its depth");
    return kv_queue_excerpt(row, load_u64(depth), wish, out);
}

static bool has_room_for(struct kv *kv, uint64_t excerpt_bytes)
{
    enum { COPIES = 4 }; /* as a row, in a value, in a parcel and in the answer */
    return kv_meter_allows(kv, kv->bytes, 0, COPIES * excerpt_bytes) &&
           kv_store_has_room(kv, COPIES * excerpt_bytes + KV_ROOM_MIN);
}

/* Makes one of all wishes for that key. */
static bool gather_wishes(struct kv *kv, struct span parcel, const struct spot *queue, struct buffer *out)
{
    uint64_t depth = 0;
    bool whole = buffer_grow(out, 8) != NULL;
    kv_work(kv, parcel.size / 8);
    for (struct tx_parcelled item; whole && tx_parcel_next(&parcel, &item);) {
        if (item.db != queue->db || !span_equal(item.key, queue->key) || !is_wish(item.value))
            continue;
        depth = load_u64(item.value.data) > depth ? load_u64(item.value.data) : depth;
        whole = buffer_append(out, item.value.data + 8, item.value.size - 8);
    }
    if (whole)
        store_u64(out->data, depth);
    return whole;
}

static bool write_excerpt(const struct kv_value *queue, struct span wish, struct buffer *out)
{
    struct items excerpt = {.pool = &queue->kv->pool};
    struct rdb_writer writer = {.out = out, .failed = !label_append(out, wish)};
    kv_work(queue->kv, cut(&queue->items, wish, &excerpt) / 4);
    rdb_write_unsigned(&writer, (uint64_t)spot_deadline_ms(&queue->spot), 8);
    size_t begin = rdb_write_position(&writer);
    rdb_write_unsigned(&writer, RDB_QUEUE, 1);
    rdb_write_queue(&writer, &excerpt);
    rdb_write_trailer(&writer, begin, RDB_VERSION_WRITTEN);
    items_clear(&excerpt);
    return !writer.failed;
}

bool excerpt_lend(struct kv *kv, struct span parcel, const struct spot *queue, struct buffer *out)
{
    const struct kv_value value = kv_value_at(kv, queue, TYPE_QUEUE);
    struct buffer wish = {.heap = kv->heap};
    bool works = gather_wishes(kv, parcel, queue, &wish);
    uint64_t bytes = works && load_u64(wish.data) <= DEPTH_MAX ? cut(&value.items, buffer_span(&wish), NULL)
                                                               : UINT64_MAX;
    if (bytes <= kv->command_max / 4)
        works = has_room_for(kv, bytes) && write_excerpt(&value, buffer_span(&wish), out);
    buffer_free(&wish);
    return works;
}

/* The key holds the changed excerpt. Takes over `whole`. */
static const char *splice(struct kv_call *call, struct span key, struct span wish, struct kv_value *whole)
{
    struct spot spot = kv_call_find(call, key);
    struct items lent = {.pool = &call->kv->pool};
    bool fits = spot.entry != NULL && spot.entry->type == TYPE_QUEUE;
    if (fits) {
        const struct kv_value changed = kv_value_at(call->kv, &spot, TYPE_QUEUE);
        (void)cut(&whole->items, wish, &lent);
        fits = kv_queue_splice(kv_value_edit(whole), &lent, &changed.items);
        items_clear(&lent);
    }
    if (fits)
        kv_value_store(call, key, whole, spot_deadline_ms(&spot), NULL);
    else
        kv_value_free(whole);
    return fits || spot.entry == NULL ? NULL : TX_ERROR_MALFORMED; /* its new deadline may have passed */
}

const char *excerpt_take_back(struct kv_call *call, struct span key, struct span wish, struct span payload,
                              int64_t deadline_ms)
{
    struct spot spot = kv_call_find(call, key);
    if (spot.entry == NULL || spot.entry->type != TYPE_QUEUE)
        return TX_ERROR_ENDED ": one of its queues has expired; nothing of it has taken effect";
    const struct kv_value queue = kv_value_at(call->kv, &spot, TYPE_QUEUE);
    if (!has_room_for(call->kv, cut(&queue.items, wish, NULL) + payload.size))
        return KV_ERROR_MEMORY;
    struct kv_value whole = kv_value_fresh(call->kv, TYPE_QUEUE);
    whole.items = items_copy(&queue.items);
    const char *error = kv_dump_restore(call, key, payload, deadline_ms);
    if (error == NULL)
        return splice(call, key, wish, &whole);
    kv_value_free(&whole);
    return error;
}

/* ---- at the host ---- */

struct borrowed {
    struct span wish;
    uint64_t spent; /* commands that may have taken one of the lent messages from its run */
    uint64_t depth_wished;
};

static struct item_key borrowed_key(uint32_t db, struct span key)
{
    struct item_key name = {.tail = key};
    item_key_add(&name, db, 1);
    return name;
}

static bool find(const struct excerpts *excerpts, uint32_t db, struct span key, struct borrowed *out)
{
    struct item_key name = borrowed_key(db, key);
    struct item item;
    uint64_t rank;
    if (!items_search(&excerpts->borrowed, &name, &rank, &item))
        return false;
    memcpy(out, item.value.data, sizeof *out);
    return true;
}

static void store(struct excerpts *excerpts, uint32_t db, struct span key, const struct borrowed *borrowed)
{
    struct item_key name = borrowed_key(db, key);
    uint64_t rank;
    if (items_search(&excerpts->borrowed, &name, &rank, NULL))
        items_assign(&excerpts->borrowed, rank, span_of(borrowed, sizeof *borrowed));
    else
        items_insert(&excerpts->borrowed, rank, &name, span_of(borrowed, sizeof *borrowed));
}

void excerpts_add(struct excerpts *excerpts, uint32_t db, struct span key, struct span wish)
{
    store(excerpts, db, key, &(struct borrowed){.wish = wish});
}

bool excerpts_label(const struct excerpts *excerpts, const struct spot *spot, struct buffer *out)
{
    struct borrowed borrowed;
    return spot->entry == NULL || !find(excerpts, spot->db, spot->key, &borrowed) || label_append(out, borrowed.wish);
}

/* `id` is 0 for none. */
static void wish_for(struct excerpts *excerpts, const struct kv *kv, const struct spot *spot, uint64_t depth,
                     uint64_t id)
{
    uint8_t wish[16];
    store_u64(wish, depth);
    store_u64(wish + 8, id);
    const struct tx_parcelled item = {spot->db, spot->key, span_of(wish, id != 0 ? 16 : 8)};
    excerpts->missed = true;
    excerpts->failed |= excerpts->wanted->size + spot->key.size > kv->command_max ||
                        !tx_parcel_add(excerpts->wanted, item);
}

static void wish_for_depth(struct excerpts *excerpts, const struct kv *kv, const struct spot *spot,
                           struct borrowed *borrowed, uint64_t depth)
{
    if (depth <= borrowed->depth_wished)
        return;
    borrowed->depth_wished = depth;
    wish_for(excerpts, kv, spot, depth, 0);
}

/* One that has expired here could be begun anew, and would then be taken for a part of the old queue. */
void excerpts_note_use(struct excerpts *excerpts, struct kv *kv, const struct spot *spot)
{
    struct borrowed borrowed;
    if ((excerpts->suit && spot->entry != NULL) || !find(excerpts, spot->db, spot->key, &borrowed))
        return;
    wish_for_depth(excerpts, kv, spot, &borrowed, UINT64_MAX);
    store(excerpts, spot->db, spot->key, &borrowed);
}

/* The id of the message with that receipt, if only the owner can tell whether it has a lease. Else 0. */
static uint64_t unknown_id(struct kv *kv, const struct spot *spot, struct span wish, struct span receipt)
{
    uint64_t id;
    if (spot->entry == NULL || spot->entry->type != TYPE_QUEUE || !kv_queue_receipt_id(receipt, &id))
        return 0;
    const struct kv_value queue = kv_value_at(kv, spot, TYPE_QUEUE);
    if (kv_queue_find_leased(&queue.items, id, &(struct queue_message){0}))
        return 0;
    kv_work(kv, wish.size / 8);
    for (size_t at = 8; at < wish.size; at += 8)
        if (load_u64(wish.data + at) == id)
            return 0;
    return id;
}

static bool takes(uint16_t op)
{
    return op == OP_QUEUE_GET || op == OP_QUEUE_POLL;
}

static bool has_receipt(uint16_t op)
{
    return op == OP_QUEUE_ACK || op == OP_QUEUE_NACK || op == OP_QUEUE_EXTEND;
}

static bool needs_no_message(uint16_t op)
{
    return op == OP_QUEUE_PUT || op == OP_TYPE || op == OP_EXISTS || op == OP_TTL || op == OP_PTTL ||
           op == OP_PERSIST || op == OP_EXPIRE || op == OP_PEXPIRE || op == OP_EXPIREAT || op == OP_PEXPIREAT;
}

/* The next message is the right one as long as each run still has one of those that were lent. An unknown receipt is
 * taken to be good, so that the commands go on, and one attempt finds all that they need. */
bool excerpts_admit(struct excerpts *excerpts, struct kv_call *call)
{
    uint16_t op = call->spec->op;
    struct span arguments = call->rest, key, receipt;
    struct borrowed borrowed;
    excerpts->suit = takes(op) || has_receipt(op) || needs_no_message(op) || call->spec->group == GROUP_SCRIPTING;
    if ((!takes(op) && !has_receipt(op)) || !argument_next(&arguments, &key) ||
        !find(excerpts, call->db, key, &borrowed))
        return true;
    const struct spot spot = kv_store_find(call->kv, call->db, key);
    uint64_t depth = load_u64(borrowed.wish.data), id = 0;
    if (takes(op) && borrowed.spent >= depth)
        wish_for_depth(excerpts, call->kv, &spot, &borrowed, depth == 0 ? DEPTH_FIRST : DEPTH_FACTOR * depth);
    else if (has_receipt(op) && argument_next(&arguments, &receipt))
        id = unknown_id(call->kv, &spot, borrowed.wish, receipt);
    borrowed.spent++;
    store(excerpts, call->db, key, &borrowed);
    if (id == 0)
        return true;
    wish_for(excerpts, call->kv, &spot, 0, id);
    kv_call_ok(call);
    return false;
}
