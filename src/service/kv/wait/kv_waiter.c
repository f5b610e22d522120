/* The rows of waiters (kv_waiter.h). */
#include "service/kv/wait/kv_waiter.h"

#include "base/panic.h"
#include "service/kv/store/kv_row.h"

enum { RECORD_HEAD_SIZE = 24, ASKER_SIZE = 12, PLACE_KEY_SIZE = 9, PLACE_LINE_SIZE = 10, PLACE_HEAD_SIZE = 18 };

static const char WAITERS[] = "waiters", LINES[] = "lines", TIMEOUTS[] = "timeouts";

static struct item_key asker_key(struct asker_id asker)
{
    struct item_key key = {0};
    item_key_add(&key, asker.node, 4);
    item_key_add(&key, asker.connection, 8);
    return key;
}

static struct item_key place_key(const struct spot *spot, uint8_t line, uint64_t index)
{
    struct item_key key = {.tail = spot->key};
    item_key_add(&key, spot->db, 1);
    item_key_add(&key, spot->hash, 8);
    item_key_add(&key, line, 1);
    item_key_add(&key, index, 8);
    return key;
}

enum { RECORD_NEEDS_KEY = 1, RECORD_RETRIES = 2, RETRY_SIZE = 8 };

static struct waiter waiter_of_record(struct asker_id asker, struct span value)
{
    const uint8_t *record = value.data;
    bool retries = (record[23] & RECORD_RETRIES) != 0;
    size_t head_size = RECORD_HEAD_SIZE + (retries ? RETRY_SIZE : 0), keys_size = load_u32(record + 16);
    return (struct waiter){
        .ticket = {asker, load_u64(record)},
        .deadline_ns = (int64_t)load_u64(record + 8),
        .retry_ns = retries ? (int64_t)load_u64(record + RECORD_HEAD_SIZE) : 0,
        .keys = span_of(record + head_size, keys_size),
        .command = kv_key_name(value, head_size + keys_size),
        .flags = load_u16(record + 20),
        .type = record[22],
        .needs_key = (record[23] & RECORD_NEEDS_KEY) != 0,
    };
}

static struct waiter waiter_in(struct item item)
{
    struct asker_id asker = {(uint32_t)item_key_number(item.key, 0, 4), item_key_number(item.key, 4, 8)};
    return waiter_of_record(asker, item.value);
}

void kv_wait_load(struct kv *kv)
{
    struct items waiters = kv_value_own(kv, WAITERS).items, timeouts = kv_value_own(kv, TIMEOUTS).items;
    kv->waiting.stirred.pool = kv->waiting.marked.pool = &kv->pool;
    kv->waiting.count = items_count(&waiters);
    kv_set_watcher(kv, WATCHER_WAITERS, kv->waiting.count > 0);
    kv->waiting.lines = kv_value_own(kv, LINES).items;
    kv->waiting.due_ns = items_count(&timeouts) == 0 ? SERVICE_NO_TICK
                                                     : (int64_t)item_key_number(items_at(&timeouts, 0).key, 0, 8);
}

/* ---- changing ---- */

/* Sees to it that the item is there, or with an empty value that it is not. A command may name a key twice. */
static void set_item(struct kv *kv, const char *name, struct item_key key, struct span value)
{
    struct kv_value row = kv_value_own(kv, name);
    uint64_t rank;
    bool found = items_search(&row.items, &key, &rank, NULL);
    if (!found && value.size > 0)
        items_insert(kv_value_edit(&row), rank, &key, value);
    if (found && value.size == 0)
        items_erase(kv_value_edit(&row), rank, 1);
    kv_value_done(&row, NULL);
}

/* The record comes last, since the waiter may lie in it. */
static void set_items(struct kv *kv, const struct waiter *waiter, struct span asker, struct span record)
{
    uint64_t index = waiter->ticket.index;
    for (struct span rest = waiter->keys, key; argument_next(&rest, &key);) {
        struct spot spot = kv_store_find(kv, waiter->flags & KV_FLAG_DATABASE, key);
        set_item(kv, LINES, place_key(&spot, waiter->type, index), asker);
        if (waiter->needs_key)
            set_item(kv, LINES, place_key(&spot, LINE_NEEDS_KEY, index), asker);
    }
    int64_t due_ns = waiter->retry_ns != 0 ? waiter->retry_ns : waiter->deadline_ns;
    if (due_ns != SERVICE_NO_TICK) {
        struct item_key key = {0};
        item_key_add(&key, (uint64_t)due_ns, 8);
        item_key_add(&key, index, 8);
        set_item(kv, TIMEOUTS, key, asker);
    }
    set_item(kv, WAITERS, asker_key(waiter->ticket.asker), record);
    kv_wait_load(kv);
}

/* `old`, unless NULL, is the same waiter as it is stored now. */
static void put(struct kv *kv, const struct waiter *waiter, const struct waiter *old)
{
    size_t head_size = RECORD_HEAD_SIZE + (waiter->retry_ns != 0 ? RETRY_SIZE : 0);
    size_t size = head_size + waiter->keys.size + waiter->command.size;
    uint8_t asker[ASKER_SIZE], *record = heap_alloc(kv->heap, size);
    invariant(record != NULL, "KV-WAIT room for a waiter was seen to");
    store_u32(asker, waiter->ticket.asker.node);
    store_u64(asker + 4, waiter->ticket.asker.connection);
    store_u64(record, waiter->ticket.index);
    store_u64(record + 8, (uint64_t)waiter->deadline_ns);
    store_u32(record + 16, (uint32_t)waiter->keys.size);
    store_u16(record + 20, waiter->flags);
    record[22] = waiter->type;
    record[23] = (waiter->needs_key ? RECORD_NEEDS_KEY : 0) | (waiter->retry_ns != 0 ? RECORD_RETRIES : 0);
    if (waiter->retry_ns != 0)
        store_u64(record + RECORD_HEAD_SIZE, (uint64_t)waiter->retry_ns);
    memcpy(record + head_size, waiter->keys.data, waiter->keys.size);
    memcpy(record + head_size + waiter->keys.size, waiter->command.data, waiter->command.size);
    struct waiter copy = waiter_of_record(waiter->ticket.asker, span_of(record, size));
    if (old != NULL)
        set_items(kv, old, (struct span){0}, (struct span){0});
    set_items(kv, &copy, span_of(asker, sizeof asker), span_of(record, size));
    heap_free(kv->heap, record);
}

void kv_waiter_add(struct kv *kv, const struct waiter *waiter)
{
    put(kv, waiter, NULL);
}

void kv_waiter_set_retry(struct kv *kv, const struct waiter *waiter, int64_t retry_ns)
{
    struct waiter changed = *waiter;
    changed.retry_ns = retry_ns;
    put(kv, &changed, waiter);
}

/* Who leaves the line for a lock may have kept those behind from it, as a writer does readers. Who leaves that of a
 * queue may have been the one with the retry. */
static void stir_behind(struct kv *kv, const struct waiter *waiter)
{
    struct span rest = waiter->keys, name = {0};
    (void)argument_next(&rest, &name);
    struct spot spot = kv_store_find(kv, waiter->flags & KV_FLAG_DATABASE, name);
    if (kv_waiter_behind(kv, &spot, waiter->type, waiter->ticket.index, &(struct waiter){0}))
        kv_wait_stir(kv, &spot);
}

void kv_waiter_remove(struct kv *kv, const struct waiter *waiter)
{
    if (waiter->type == LINE_CLAIMS || line_is_of_queue(waiter->type))
        stir_behind(kv, waiter);
    set_items(kv, waiter, (struct span){0}, (struct span){0});
}

/* ---- finding ---- */

struct waiter kv_waiter_at(struct kv *kv, uint64_t rank)
{
    struct items waiters = kv_value_own(kv, WAITERS).items;
    return waiter_in(items_at(&waiters, rank));
}

bool kv_waiter_of(struct kv *kv, struct asker_id asker, struct waiter *out)
{
    struct items waiters = kv_value_own(kv, WAITERS).items;
    struct item_key key = asker_key(asker);
    struct item item;
    uint64_t rank;
    if (!items_search(&waiters, &key, &rank, &item))
        return false;
    *out = waiter_in(item);
    return true;
}

static bool waiter_named_by(struct kv *kv, struct item item, struct waiter *out)
{
    return kv_waiter_of(kv, (struct asker_id){load_u32(item.value.data), load_u64(item.value.data + 4)}, out);
}

bool kv_waiter_overdue(struct kv *kv, struct waiter *out)
{
    if (kv->waiting.due_ns > kv->now_ns || kv->waiting.due_ns == SERVICE_NO_TICK)
        return false;
    struct items timeouts = kv_value_own(kv, TIMEOUTS).items;
    return waiter_named_by(kv, items_at(&timeouts, 0), out);
}

/* The first place of the same key from `from` on, among those that share so many bytes with it. */
static bool find_place(const struct kv *kv, struct item_key from, size_t shared, struct item *out)
{
    uint64_t rank;
    (void)items_search(&kv->waiting.lines, &from, &rank, NULL);
    struct items_cursor cursor = items_from(&kv->waiting.lines, rank);
    while (items_next(&cursor, out) && memcmp(out->key.data, from.head, shared) == 0)
        if (span_equal(kv_key_name(out->key, PLACE_HEAD_SIZE), from.tail))
            return true;
    return false;
}

bool kv_waiter_behind(struct kv *kv, const struct spot *spot, uint8_t line, uint64_t index, struct waiter *out)
{
    struct item place;
    return find_place(kv, place_key(spot, line, index + 1), PLACE_LINE_SIZE, &place) && waiter_named_by(kv, place, out);
}

bool kv_waiter_wants(const struct kv *kv, const struct spot *spot)
{
    struct item place;
    return spot->db != KV_OWN && find_place(kv, place_key(spot, 0, 0), PLACE_KEY_SIZE, &place);
}

bool kv_waiter_wants_name(const struct kv *kv, const struct spot *spot)
{
    struct item place;
    return find_place(kv, place_key(spot, LINE_CLAIMS, 0), PLACE_KEY_SIZE, &place) &&
           place.key.data[PLACE_KEY_SIZE] != LINE_NEEDS_KEY;
}

uint64_t kv_waiter_count(const struct kv *kv, const struct spot *spot, uint8_t line)
{
    struct item_key first = place_key(spot, line, 0), last = place_key(spot, line, UINT64_MAX);
    uint64_t begin, end;
    (void)items_search(&kv->waiting.lines, &first, &begin, NULL);
    (void)items_search(&kv->waiting.lines, &last, &end, NULL);
    return end - begin;
}

/* ---- all of them ---- */

void kv_wait_count_keys(const struct kv *kv, struct service_figures *out)
{
    struct items_cursor cursor = items_from(&kv->waiting.lines, 0);
    const uint8_t *before = NULL;
    for (struct item place; items_next(&cursor, &place); before = place.key.data) {
        bool same_key = before != NULL && memcmp(before, place.key.data, PLACE_KEY_SIZE) == 0;
        bool same_line = same_key && before[PLACE_KEY_SIZE] == place.key.data[PLACE_KEY_SIZE];
        out->awaited += !same_key;
        out->needed += !same_line && place.key.data[PLACE_KEY_SIZE] == LINE_NEEDS_KEY;
    }
}

/* BLMOVE does not wait for its destination, but will write it. The table has no keys for internal commands. */
static bool waiter_has_prefix(const struct waiter *waiter, struct span prefix)
{
    struct command command = {0};
    (void)command_open(waiter->command, &command);
    const struct command_spec *spec = command_by_op(command.op);
    struct command_keys keys = spec != NULL ? command_keys_of(spec, &command) : (struct command_keys){0};
    for (struct span rest = waiter->keys, key;
         spec != NULL ? command_keys_next(&keys, &key) : argument_next(&rest, &key);)
        if (key.size >= prefix.size && memcmp(key.data, prefix.data, prefix.size) == 0)
            return true;
    return false;
}

bool kv_wait_has_prefix(const struct kv *kv, struct span prefix)
{
    const struct items waiters = kv_row_items(kv, WAITERS);
    struct items_cursor cursor = items_from(&waiters, 0);
    for (struct item item; items_next(&cursor, &item);) {
        const struct waiter waiter = waiter_in(item);
        if (waiter_has_prefix(&waiter, prefix))
            return true;
    }
    return false;
}
