/* The edits of all types but streams (difference.h). */
#include "tools/copy/difference.h"

#include "base/compare.h"
#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/types/zset/kv_zset.h"
#include "tools/common/moving.h"
#include "tools/copy/difference_internal.h"

enum { BODY_BYTES_MAX = 1 << 20 }; /* of one group */
enum { PATCHED_BYTES_MIN = 64 << 10, PATCH_STEP_BYTES = 64, PIECE_BYTES = 1 << 20 };
/* In the middle of a list, an insertion may cost Redis the list's length, and any other edit a part of that. So beyond
 * so many, or so large a part of the list, its rest is written anew. */
enum { MIDDLE_INSERTIONS_MAX = 256, MIDDLE_EDITS_MIN = 1024, MIDDLE_PARTS = 16 };

bool value_relieve(struct value value)
{
    if (value.entry == nullptr || value.kv->cold.body_bytes <= BODY_BYTES_MAX)
        return false;
    while (cold_drop_body(&value.kv->cold))
        continue;
    return true;
}

/* ---- rows ---- */

static struct row_reader reader_of(struct value value)
{
    struct row_reader reader = {value, .row = entry_items_view(value.kv, value.entry)};
    reader.count = items_count(&reader.row);
    reader.cursor = items_from(&reader.row, 0);
    return reader;
}

static struct item item_at(struct row_reader *reader, uint64_t rank)
{
    struct item item;
    reader->cursor.rank = rank;
    (void)items_next(&reader->cursor, &item);
    return item;
}

static struct kv_value kv_value_of(const struct row_reader *reader)
{
    const struct entry *entry = reader->value.entry;
    return (struct kv_value){.kv = reader->value.kv,
                             .items = reader->row,
                             .type = (enum kv_type)entry->type,
                             .encoding = (enum kv_encoding)entry->encoding};
}

struct editing editing_begin(struct value old, struct value new, edit_visitor *visit, void *context)
{
    struct editing editing = {reader_of(old), reader_of(new), .visit = visit, .context = context};
    if (old.kv == new.kv && editing.old.count > 0 && items_is_tree(&editing.old.row))
        moving_require_memory(items_shared(&editing.old.row, &editing.new.row, moving_heap(), &editing.runs));
    return editing;
}

bool editing_end(struct editing *editing, bool result)
{
    heap_free(moving_heap(), editing->runs.list);
    buffer_free(&editing->scratch);
    return result;
}

/* Call it while no item is in use. */
static void relieve(struct editing *editing)
{
    bool has_freed = value_relieve(editing->old.value);
    if (value_relieve(editing->new.value) || has_freed) {
        editing->old.cursor = items_from(&editing->old.row, 0);
        editing->new.cursor = items_from(&editing->new.row, 0);
    }
}

static bool tell(struct editing *editing, const struct edit *edit)
{
    return editing->visit(editing->context, edit);
}

static uint64_t rank_of(const struct row_reader *reader, const struct item_key *key)
{
    uint64_t rank = 0;
    if (reader->count > 0)
        (void)items_search(&reader->row, key, &rank, nullptr);
    return rank;
}

bool editing_merge(struct editing *editing, struct item_key from, struct item_key to, item_visitor *visit)
{
    uint64_t a = rank_of(&editing->old, &from), a_end = rank_of(&editing->old, &to);
    uint64_t b = rank_of(&editing->new, &from), b_end = rank_of(&editing->new, &to);
    for (uint32_t passed = 0; a < a_end || b < b_end;) {
        const struct shared_run *run = passed < editing->runs.count ? &editing->runs.list[passed] : nullptr;
        if (run != nullptr && run->one + run->count <= a) {
            passed++;
            continue;
        }
        if (run != nullptr && a >= run->one && a - run->one == b - run->other) {
            b += run->one + run->count - a;
            a = run->one + run->count;
            continue;
        }
        relieve(editing);
        const struct item old = a < a_end ? item_at(&editing->old, a) : (struct item){};
        const struct item new = b < b_end ? item_at(&editing->new, b) : (struct item){};
        int order = a >= a_end ? 1 : b >= b_end ? -1 : span_compare(old.key, new.key);
        if ((order != 0 || !span_equal(old.value, new.value)) &&
            !visit(editing, order <= 0 ? &old : nullptr, order >= 0 ? &new : nullptr))
            return false;
        a += order <= 0;
        b += order >= 0;
    }
    return true;
}

/* The ranks of both rows between which they differ. */
struct gap {
    uint64_t old, old_end, new, new_end;
};

static bool is_same_item(struct editing *editing, uint64_t old_rank, uint64_t new_rank)
{
    relieve(editing);
    const struct item old = item_at(&editing->old, old_rank), new = item_at(&editing->new, new_rank);
    return span_equal(old.key, new.key) && span_equal(old.value, new.value);
}

static struct gap narrowed(struct editing *editing, struct gap gap)
{
    for (; gap.old < gap.old_end && gap.new < gap.new_end &&is_same_item(editing, gap.old, gap.new); gap.new ++)
        gap.old++;
    for (; gap.old < gap.old_end && gap.new < gap.new_end &&is_same_item(editing, gap.old_end - 1, gap.new_end - 1);
         gap.new_end--)
        gap.old_end--;
    return gap;
}

/* ---- strings ---- */

static bool tell_bytes(struct editing *editing, struct span string, size_t from, size_t to)
{
    do {
        size_t size = smaller(to - from, PIECE_BYTES);
        if (!tell(editing, &(struct edit){{PART_STRING, .name = span_of(string.data + from, size)}, .at = from}))
            return false;
        from += size;
    } while (from < to);
    return true;
}

static bool is_same_string(struct value old, struct value new)
{
    if (entry_is_stub(old.entry) && entry_cold_value(old.entry) == entry_cold_value(new.entry))
        return true;
    return entry_value_size(old.entry) == entry_value_size(new.entry) &&
           span_equal(entry_string(old.kv, old.entry), entry_string(new.kv, new.entry));
}

static bool is_same_step(struct span old, struct span new, size_t at)
{
    size_t size = smaller(new.size - at, PATCH_STEP_BYTES);
    return at + size <= old.size && memcmp(old.data + at, new.data + at, size) == 0;
}

static bool string_edits(struct editing *editing)
{
    const struct value before = editing->old.value, after = editing->new.value;
    if (before.entry != nullptr && is_same_string(before, after))
        return true;
    const struct span new = entry_string(after.kv, after.entry);
    if (before.entry == nullptr)
        return tell_bytes(editing, new, 0, new.size);
    const struct span old = entry_string(before.kv, before.entry);
    for (size_t at = 0; at < new.size; at += PATCH_STEP_BYTES) {
        size_t from = at;
        while (at < new.size && !is_same_step(old, new, at))
            at += PATCH_STEP_BYTES;
        if (at > from && !tell_bytes(editing, new, from, smaller(at, new.size)))
            return false;
    }
    return true;
}

/* ---- lists ---- */

static struct edit element_edit(struct editing *editing, uint64_t rank, uint64_t at, uint64_t length)
{
    relieve(editing);
    return (struct edit){{PART_ELEMENT, .name = item_at(&editing->new, rank).value}, .at = at, .length = length};
}

/* The list is the new one up to the gap, and the old one from there on. */
static bool close_gap(struct editing *editing, struct gap gap)
{
    uint64_t behind = editing->old.count - gap.old_end;
    for (; gap.new > 0 && behind > 0 && gap.old < gap.old_end &&gap.new < gap.new_end; gap.old++, gap.new ++) {
        if (is_same_item(editing, gap.old, gap.new))
            continue;
        struct edit edit = element_edit(editing, gap.new, gap.new, 0);
        edit.replaces = true;
        if (!tell(editing, &edit))
            return false;
    }
    uint64_t removed = gap.old_end - gap.old, length = gap.new + behind;
    const struct edit removal = {
        .part.kind = PART_ELEMENT, .removes = true, .at = gap.new, .count = removed, .length = length + removed};
    if (removed > 0 && !tell(editing, &removal))
        return false;
    for (uint64_t done = 0; done < gap.new_end - gap.new; done++) {
        uint64_t rank = behind == 0 ? gap.new + done : gap.new_end - 1 - done;
        struct edit edit = element_edit(editing, rank, behind == 0 ? rank : gap.new, length + done);
        if (behind > 0)
            edit.part.value =
                item_at(done == 0 ? &editing->old : &editing->new, done == 0 ? gap.old_end : rank + 1).value;
        if (!tell(editing, &edit))
            return false;
    }
    return true;
}

static bool list_edits(struct editing *editing)
{
    struct gap gap = {};
    uint64_t insertions = 0, edits = 0;
    for (uint32_t i = 0; i <= editing->runs.count; i++) {
        const struct shared_run run = i < editing->runs.count
                                          ? editing->runs.list[i]
                                          : (struct shared_run){editing->old.count, editing->new.count, 0};
        gap = narrowed(editing, (struct gap){gap.old, run.one, gap.new, run.other});
        if (gap.new > 0 && gap.old_end < editing->old.count) {
            insertions += beyond(gap.new_end - gap.new, gap.old_end - gap.old);
            edits += gap.old_end - gap.old;
        }
        if (insertions > MIDDLE_INSERTIONS_MAX || edits > MIDDLE_EDITS_MIN + editing->old.count / MIDDLE_PARTS)
            return close_gap(editing, (struct gap){gap.old, editing->old.count, gap.new, editing->new.count});
        if (!close_gap(editing, gap))
            return false;
        gap = (struct gap){.old = run.one + run.count, .new = run.other + run.count};
    }
    return true;
}

/* ---- hashes, sets and sorted sets ---- */

static bool is_indexed(const struct row_reader *reader)
{
    return reader->value.entry->encoding == ENCODING_INDEXED;
}

/* Of an indexed value, the item is one of SECTION_NAMED. */
static struct rdb_part part_in(const struct row_reader *reader, struct item item)
{
    const struct span name = is_indexed(reader) ? kv_key_name(item.key, NAMED_HEAD_SIZE) : item.key;
    const struct kv_value value = kv_value_of(reader);
    struct kv_field field;
    if (value.type == TYPE_SET)
        return (struct rdb_part){PART_MEMBER, .name = name};
    if (value.type == TYPE_ZSET)
        return (struct rdb_part){PART_SCORED, name, .score = kv_zset_short_score(item.value)};
    (void)kv_hash_field(&value, item, &field);
    return (struct rdb_part){PART_FIELD, field.name, field.value, .deadline_ms = field.deadline_ms};
}

static bool tell_member(struct editing *editing, const struct item *old, const struct item *new)
{
    return tell(editing,
                &(struct edit){part_in(new != nullptr ? &editing->new : &editing->old, new != nullptr ? *new : *old),
                               .removes = new == nullptr});
}

enum presence { IS_ABSENT, IS_OTHER, IS_SAME };

static enum presence presence_in(const struct row_reader *reader, const struct rdb_part *part)
{
    struct kv_field field;
    double score;
    if (reader->value.entry == nullptr)
        return IS_ABSENT;
    const struct kv_value value = kv_value_of(reader);
    if (part->kind == PART_MEMBER)
        return kv_set_has(&value, part->name) ? IS_SAME : IS_ABSENT;
    if (part->kind == PART_SCORED)
        return !kv_zset_score(&value, part->name, &score) ? IS_ABSENT : score == part->score ? IS_SAME : IS_OTHER;
    if (!kv_hash_get(&value, part->name, &field))
        return IS_ABSENT;
    return span_equal(field.value, part->value) && field.deadline_ms == part->deadline_ms ? IS_SAME : IS_OTHER;
}

static bool tell_unless_there(struct editing *editing, bool is_old, struct rdb_part part)
{
    enum presence presence = presence_in(is_old ? &editing->new : &editing->old, &part);
    return (is_old ? presence != IS_ABSENT : presence == IS_SAME) ||
           tell(editing, &(struct edit){part, .removes = is_old});
}

/* Looks up in the other value each member that has a rank in that range. */
static bool look_up_members(struct editing *editing, bool is_old, uint64_t rank, uint64_t end)
{
    struct row_reader *reader = is_old ? &editing->old : &editing->new;
    if (rank == end || reader->value.entry == nullptr)
        return true;
    if (reader->value.entry->encoding == ENCODING_INTEGERS) {
        const struct kv_value set = kv_value_of(reader);
        struct kv_set_cursor cursor = kv_set_from(&set, 0);
        for (struct span member; kv_set_next(&cursor, &member);)
            if (!tell_unless_there(editing, is_old, (struct rdb_part){PART_MEMBER, .name = member}))
                return false;
        return true;
    }
    if (is_indexed(reader))
        rank = rank_of(reader, &(struct item_key){.head_size = 1, .head = {SECTION_NAMED}});
    for (; rank < end; rank++) {
        relieve(editing);
        if (!tell_unless_there(editing, is_old, part_in(reader, item_at(reader, rank))))
            return false;
    }
    return true;
}

/* Indexed values of two groups have the same order only if the groups have the same key for hashing. */
static bool member_edits(struct editing *editing)
{
    const struct value old = editing->old.value, new = editing->new.value;
    struct gap gap = {.old_end = editing->old.count, .new_end = editing->new.count};
    bool is_alike = old.entry != nullptr && old.entry->encoding == new.entry->encoding;
    if (is_alike && is_indexed(&editing->new) &&
        memcmp(old.kv->spec->hash_key, new.kv->spec->hash_key, sizeof new.kv->spec->hash_key) == 0)
        return editing_merge(editing, (struct item_key){.head_size = 1, .head = {SECTION_NAMED}},
                             (struct item_key){.head_size = 1, .head = {SECTION_NAMED + 1}}, tell_member);
    if (is_alike && !is_indexed(&editing->new))
        gap = narrowed(editing, gap);
    return look_up_members(editing, false, gap.new, gap.new_end) &&
           look_up_members(editing, true, gap.old, gap.old_end);
}

/* ---- values ---- */

bool value_edits(struct value old, struct value new, edit_visitor *visit, void *context)
{
    static bool (*const edits[TYPE_COUNT])(struct editing *) = {
        [TYPE_STRING] = string_edits, [TYPE_LIST] = list_edits,   [TYPE_SET] = member_edits,
        [TYPE_ZSET] = member_edits,   [TYPE_HASH] = member_edits, [TYPE_STREAM] = stream_edits};
    struct editing editing = editing_begin(old, new, visit, context);
    return editing_end(&editing, edits[new.entry->type](&editing));
}

uint64_t value_length(struct value value)
{
    const struct row_reader reader = reader_of(value);
    const struct kv_value set = kv_value_of(&reader);
    if (set.type == TYPE_SET)
        return kv_set_count(&set);
    if (set.type == TYPE_LIST || !is_indexed(&reader))
        return reader.count;
    return reader.count - rank_of(&reader, &(struct item_key){.head_size = 1, .head = {SECTION_NAMED}});
}

bool value_is_editable(struct value old, struct value new)
{
    if (old.entry == nullptr || new.entry == nullptr || old.entry->type != new.entry->type ||
        new.entry->type == TYPE_QUEUE)
        return false;
    if (new.entry->type == TYPE_STRING)
        return (entry_value_size(old.entry) >= PATCHED_BYTES_MIN &&
                entry_value_size(new.entry) >= entry_value_size(old.entry)) ||
               is_same_string(old, new);
    if (new.entry->type != TYPE_STREAM)
        return true;
    struct editing editing = editing_begin(old, new, nullptr, nullptr);
    return editing_end(&editing, stream_is_editable(&editing));
}

static bool stop(void *, const struct edit *)
{
    return false;
}

static bool stop_at_item(struct editing *, const struct item *, const struct item *)
{
    return false;
}

bool values_differ(struct value old, struct value new)
{
    if (old.entry == new.entry)
        return false;
    if (old.entry == nullptr || new.entry == nullptr || old.entry->type != new.entry->type ||
        entry_deadline_ms(old.entry) != entry_deadline_ms(new.entry) || new.entry->type == TYPE_QUEUE)
        return true;
    if (new.entry->type == TYPE_STRING)
        return !is_same_string(old, new);
    if (new.entry->type != TYPE_STREAM)
        return !value_edits(old, new, stop, nullptr);
    struct editing editing = editing_begin(old, new, nullptr, nullptr);
    return !editing_end(&editing, editing_merge(&editing, (struct item_key){},
                                                (struct item_key){.head_size = 1, .head = {UINT8_MAX}}, stop_at_item));
}
