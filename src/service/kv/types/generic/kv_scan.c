/* Commands that walk through the keys: KEYS, SCAN, RANDOMKEY; and the scans of a value.
 *
 * SCAN's cursor is a position in hash order: the upper 53 bits of the next hash to look at, so that clients which keep
 * numbers as doubles do not spoil it. The order does not depend on the table's size, so a key that is there during the
 * whole walk is returned exactly once, whatever grows or shrinks meanwhile. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/call/kv_glob.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/limits/kv_hold.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/shard/kv_shard.h"

enum {
    CURSOR_SHIFT = 11, /* of a 64-bit hash */
    SCAN_COUNT = 10,
    SCAN_COUNT_MAX = 8192, /* keys looked at in one call, whatever the client asks for */
    RANDOM_CHOICE = 16,    /* keys among which RANDOMKEY chooses */
};

/* A walk in the order of hashes. It passes over the entries of other slots if the scope has one slot, or none. */
struct key_walk {
    const struct table *table;
    uint32_t slot_count;
    struct table_cursor all;
    struct slot_cursor in_slot;
};

static void walk_begin(const struct kv_call *call, uint64_t hash, struct key_walk *out)
{
    struct shard_area area = call->scope != NULL ? call->scope->area : (struct shard_area){.end_slot = SLOT_COUNT};
    out->table = call->kv->databases[call->db]->table;
    out->slot_count = area.end_slot - area.first_slot;
    if (out->slot_count == 1)
        kv_slots_seek(call->kv, call->db, area.first_slot, hash, &out->in_slot);
    else
        kv_table_seek(out->table, hash, &out->all);
}

static struct entry *walk_next(struct key_walk *walk)
{
    if (walk->slot_count == 0)
        return NULL;
    return walk->slot_count == 1 ? kv_slots_next(&walk->in_slot) : kv_table_next(walk->table, &walk->all);
}

static bool exists(const struct kv_call *call, const struct entry *entry)
{
    return entry_deadline_ms(entry) > kv_expired_until_ms(call->kv) && kv_shard_shows(call, entry_key(entry));
}

static bool matches(struct kv *kv, struct span pattern, struct span name)
{
    return (pattern.size == 1 && pattern.data[0] == '*') || kv_glob_match_counting(pattern, name, &kv->pool.usage.work);
}

/* Appends the key of an entry if it exists and matches; returns how many keys that were. */
static uint64_t answer_key(struct kv_call *call, const struct entry *entry, struct span pattern)
{
    kv_work(call->kv, KV_STEPS_A_KEY / 2);
    if (!exists(call, entry) || !matches(call->kv, pattern, entry_key(entry)))
        return 0;
    kv_call_bulk(call, entry_key(entry));
    return 1;
}

void kv_keys(struct kv_call *call)
{
    if (kv_shard_refuses_database(call))
        return;
    struct span pattern = kv_call_next(call);
    size_t begin = kv_answer_position(call);
    uint64_t count = 0;
    struct key_walk walk;
    walk_begin(call, 0, &walk);
    for (struct entry *entry; (entry = walk_next(&walk)) != NULL;)
        count += answer_key(call, entry, pattern);
    kv_call_array_insert(call, begin, count);
}

struct scan {
    uint64_t cursor;
    int64_t count;
    struct span pattern;
    bool by_type, bare;
    struct span type;
};

static bool scan_begin(struct kv_call *call, struct scan *scan)
{
    *scan = (struct scan){.count = SCAN_COUNT, .pattern = span_of("*", 1)};
    return kv_argument_digits(kv_call_next(call), &scan->cursor) || !kv_call_failed(call, KV_ERROR_CURSOR);
}

/* `scanner` is NULL for SCAN itself. */
static bool options_read(struct kv_call *call, const struct kv_scanner *scanner, struct scan *scan)
{
    while (call->rest.size > 0) {
        struct span word = kv_call_next(call);
        bool valued = call->rest.size > 0;
        if (valued && kv_argument_is(word, "COUNT")) {
            if (!kv_call_integer(call, kv_call_next(call), &scan->count))
                return false;
            valued = scan->count >= 1;
        } else if (valued && kv_argument_is(word, "MATCH")) {
            scan->pattern = kv_call_next(call);
        } else if (valued && scanner == NULL && kv_argument_is(word, "TYPE")) {
            scan->by_type = true;
            scan->type = kv_call_next(call);
        } else {
            valued = scan->bare = scanner != NULL && scanner->bare != NULL && kv_argument_is(word, scanner->bare);
        }
        if (!valued) {
            kv_call_error(call, KV_ERROR_SYNTAX);
            return false;
        }
    }
    return true;
}

/* Appends the keys of one call; returns the next cursor, 0 at the end. It stops only between different cursors. */
static uint64_t scan_walk(struct kv_call *call, const struct scan *scan, uint64_t *found)
{
    const struct table *table = call->kv->databases[call->db]->table;
    int64_t count = scan->count < SCAN_COUNT_MAX ? scan->count : SCAN_COUNT_MAX;
    uint64_t last = scan->cursor, end = call->scope != NULL ? call->scope->end_position : 0;
    struct key_walk walk;
    if (scan->cursor > UINT64_MAX >> CURSOR_SHIFT)
        return 0;
    walk_begin(call, scan->cursor << CURSOR_SHIFT, &walk);
    struct entry *entry = walk_next(&walk);
    for (int64_t seen = 0; entry != NULL; seen++) {
        if (end != 0 || seen >= count) {
            uint64_t position = kv_table_hash(table, entry_key(entry)) >> CURSOR_SHIFT;
            if (end != 0 ? position >= end : position != last)
                return position;
        }
        if (seen + 1 >= count)
            last = kv_table_hash(table, entry_key(entry)) >> CURSOR_SHIFT;
        kv_work(call->kv, scan->by_type ? KV_STEPS_A_KEY / 2 : 0);
        if (!scan->by_type || kv_argument_is(scan->type, kv_type_name((enum kv_type)entry->type)))
            *found += answer_key(call, entry, scan->pattern);
        entry = walk_next(&walk);
    }
    return 0;
}

/* The cursor comes first in the answer, but is known last. */
static void scan_end(struct kv_call *call, uint64_t next, uint64_t found)
{
    size_t end = kv_answer_position(call);
    char text[NUMBER_INTEGER_SIZE_MAX];
    kv_call_array(call, 2);
    kv_call_bulk(call, span_of(text, number_print_u64(text, next)));
    kv_call_array(call, found);
    kv_answer_insert_head(call, call->reply_begin, end);
}

void kv_scan(struct kv_call *call)
{
    struct scan scan;
    if (kv_shard_refuses_database(call) || !scan_begin(call, &scan) || !options_read(call, NULL, &scan))
        return;
    uint64_t found = 0;
    uint64_t next = scan_walk(call, &scan, &found);
    scan_end(call, next, found);
}

/* The rank at which the scan of an indexed value goes on. */
static uint64_t rank_of_cursor(const struct items *items, uint64_t cursor)
{
    struct item_key key = {0};
    uint64_t rank = items_count(items);
    item_key_add(&key, SECTION_NAMED, 1);
    item_key_add(&key, cursor, NAMED_HEAD_SIZE - 1);
    if (cursor <= UINT32_MAX)
        (void)items_search(items, &key, &rank, NULL);
    return rank;
}

/* Its members are no items. */
static void scan_integers(struct kv_call *call, const struct kv_value *set, struct span pattern)
{
    struct kv_set_cursor cursor = kv_set_from(set, 0);
    uint64_t found = 0;
    for (struct span member; kv_set_next(&cursor, &member);) {
        if (matches(call->kv, pattern, member)) {
            kv_call_bulk(call, member);
            found++;
        }
    }
    scan_end(call, 0, found);
}

void kv_value_scan(struct kv_call *call, const struct kv_scanner *scanner)
{
    struct span key = kv_call_next(call);
    struct scan scan;
    struct kv_value value;
    if (!scan_begin(call, &scan) || !kv_value_look(call, key, scanner->type, &value) ||
        (value.spot.entry != NULL && !options_read(call, scanner, &scan)))
        return;
    if (value.encoding == ENCODING_INTEGERS) {
        scan_integers(call, &value, scan.pattern);
        return;
    }
    bool indexed = value.encoding == ENCODING_INDEXED;
    struct items_cursor cursor = items_from(&value.items, indexed ? rank_of_cursor(&value.items, scan.cursor) : 0);
    int64_t left = scan.count < SCAN_COUNT_MAX ? scan.count : SCAN_COUNT_MAX;
    uint64_t found = 0, last = 0;
    for (struct item item; items_next(&cursor, &item); left--) {
        uint64_t position = indexed ? item_key_number(item.key, 1, NAMED_HEAD_SIZE - 1) : 0;
        if (left <= 0 && position != last) {
            scan_end(call, position, found);
            return;
        }
        if (!kv_may_hold_item(call, &value, item))
            return;
        last = position;
        struct span name = kv_key_name(item.key, indexed ? NAMED_HEAD_SIZE : scanner->packed_head_size);
        if (matches(call->kv, scan.pattern, name))
            found += scanner->answer(call, &value, name, item, scan.bare);
    }
    scan_end(call, 0, found);
}

void kv_randomkey(struct kv_call *call)
{
    if (kv_shard_refuses_database(call))
        return;
    const struct table *table = call->kv->databases[call->db]->table;
    const struct entry *choice[RANDOM_CHOICE];
    uint32_t count = 0;
    uint64_t owned = kv_shard_count_shown(call, call->db).keys;
    /* Where most keys are hidden, the first that is found is as good as any. */
    uint32_t wanted = owned == 0 ? 0 : owned < table->count / RANDOM_CHOICE ? 1 : RANDOM_CHOICE;
    struct table_cursor cursor;
    kv_table_seek(table, call->typed ? kv_call_random(call, UINT64_MAX) : call->random, &cursor);
    /* Once around the table at most, beginning at a place drawn at random; expired and hidden keys are passed over. */
    for (uint64_t seen = 0; seen < table->count && count < wanted; seen++) {
        struct entry *entry = kv_table_next(table, &cursor);
        kv_work(call->kv, KV_STEPS_A_KEY);
        if (entry == NULL) {
            kv_table_seek(table, 0, &cursor);
            entry = kv_table_next(table, &cursor);
        }
        if (entry != NULL && exists(call, entry))
            choice[count++] = entry;
    }
    if (count == 0)
        (void)reply_null(call->reply);
    else
        kv_call_bulk(call, entry_key(choice[hash_mix(call->random, 0) % count]));
}
