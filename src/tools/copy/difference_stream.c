/* The edits of a stream (difference.h), in an order in which Redis' commands can make them. Each section of its row is
 * compared by itself (service/kv/types/stream/kv_stream.h). */
#include "contract/command.h"
#include "service/kv/types/stream/kv_stream_key.h"
#include "tools/common/moving.h"
#include "tools/copy/difference_internal.h"

static bool merge_section(struct editing *editing, enum stream_section section, item_visitor *visit)
{
    return editing_merge(editing, key_of_section(section), key_of_section((enum stream_section)(section + 1)), visit);
}

/* Entries that were trimmed away are not looked at. */
static bool merge_entries(struct editing *editing, item_visitor *visit)
{
    const struct items *new = &editing->new.row;
    return kv_stream_length(new) == 0 ||
           editing_merge(editing, key_with_id(key_of_section(STREAM_ENTRIES), kv_stream_first_id(new)),
                         key_of_section((enum stream_section)(STREAM_ENTRIES + 1)), visit);
}

static bool tell(struct editing *editing, const struct edit *edit)
{
    return editing->visit(editing->context, edit);
}

static bool find_group(const struct row_reader *reader, uint64_t number, struct stream_group *out)
{
    if (reader->count == 0)
        return false;
    for (struct stream_walk walk = kv_stream_groups(&reader->row); kv_stream_next_group(&walk, out);)
        if (out->number == number)
            return true;
    return false;
}

static bool has_entry(const struct row_reader *reader, struct stream_id id)
{
    return kv_stream_entry_find(&reader->row, id, &(struct stream_entry){});
}

/* ---- what no edits can do ---- */

static bool keeps_number(struct editing *editing, const struct item *old, const struct item *new)
{
    if (new == nullptr)
        return true;
    uint64_t number = value_number(new->value, 0);
    return old != nullptr ? value_number(old->value, 0) == number
                          : !find_group(&editing->old, number, &(struct stream_group){});
}

static bool has_its_entry(struct editing *editing, const struct item *, const struct item *new)
{
    size_t offset = 1;
    if (new == nullptr)
        return true;
    (void)key_next_number(new->key, &offset);
    return has_entry(&editing->new, key_id_at(new->key, offset)) ||
           has_entry(&editing->old, key_id_at(new->key, offset));
}

static bool is_appended(struct editing *editing, const struct item *old, const struct item *new)
{
    if (new == nullptr) /* XDEL raises that id, which a trim need not have done */
        return !stream_id_less(kv_stream_head(&editing->new.row).deleted_max, key_id_at(old->key, 1));
    editing->added++;
    return old == nullptr && stream_id_less(kv_stream_head(&editing->old.row).last, key_id_at(new->key, 1));
}

bool stream_is_editable(struct editing *editing)
{
    const struct items *old = &editing->old.row, *new = &editing->new.row;
    const struct stream_head before = kv_stream_head(old), after = kv_stream_head(new);
    if (stream_id_less(after.last, before.last) || stream_id_less(after.deleted_max, before.deleted_max) ||
        !merge_entries(editing, is_appended) || after.added < kv_stream_length(old) + editing->added)
        return false;
    /* Entries that are stored alike mean something else under other usual names. */
    if (editing->added < kv_stream_length(new) &&
        !span_equal(items_at(old, STREAM_NAMES).value, items_at(new, STREAM_NAMES).value))
        return false;
    return merge_section(editing, STREAM_GROUPS, keeps_number) && merge_section(editing, STREAM_PENDING, has_its_entry);
}

/* ---- groups ---- */

static bool tell_removed_group(struct editing *editing, const struct item *old, const struct item *new)
{
    return new != nullptr ||
           tell(editing, &(struct edit){{PART_GROUP, .name = key_name_at(old->key, 1)}, .removes = true});
}

static bool tell_group(struct editing *editing, const struct item *old, const struct item *new)
{
    struct stream_group group;
    if (new == nullptr || !kv_stream_group_find(&editing->new.row, key_name_at(new->key, 1), &group))
        return true;
    return tell(editing, &(struct edit){{PART_GROUP, group.name, .group = group}, .replaces = old != nullptr});
}

/* Nothing is said of what has gone with its group. */
static bool tell_consumer(struct editing *editing, struct span key, bool removes)
{
    struct stream_group group;
    size_t offset = 1;
    return !find_group(&editing->new, key_next_number(key, &offset), &group) ||
           tell(editing,
                &(struct edit){{PART_CONSUMER, .name = key_name_at(key, offset)}, removes, .group = group.name});
}

static bool tell_removed_consumer(struct editing *editing, const struct item *old, const struct item *new)
{
    return new != nullptr || tell_consumer(editing, old->key, true);
}

static bool tell_new_consumer(struct editing *editing, const struct item *old, const struct item *new)
{
    return old != nullptr || tell_consumer(editing, new->key, false);
}

static bool tell_pending(struct editing *editing, const struct item *old, const struct item *new)
{
    const struct span key = (new != nullptr ? new : old)->key;
    const struct items *row = &editing->new.row;
    struct stream_group group;
    size_t offset = 1;
    if (!find_group(&editing->new, key_next_number(key, &offset), &group))
        return true;
    struct edit edit = {{PART_PENDING, .pending.id = key_id_at(key, offset)}, new == nullptr, .group = group.name};
    if (new != nullptr) {
        (void)kv_stream_pending_find(row, group.number, edit.part.pending.id, &edit.part.pending);
        if (edit.part.pending.consumer == 0)
            edit.part.kind = PART_RELEASED;
        else
            edit.part.name = kv_stream_consumer_name(row, group.number, edit.part.pending.consumer);
    }
    return tell(editing, &edit);
}

/* ---- entries ---- */

static bool tell_new_entry(struct editing *editing, const struct item *, const struct item *new)
{
    struct stream_entry entry;
    if (new == nullptr || !kv_stream_entry_find(&editing->new.row, key_id_at(new->key, 1), &entry))
        return true;
    editing->scratch.heap = moving_heap();
    editing->scratch.size = 0;
    for (struct span name, value; kv_stream_next_field(&entry, &name, &value);)
        moving_require_memory(command_argument(&editing->scratch, name) && command_argument(&editing->scratch, value));
    return tell(editing, &(struct edit){.part = {PART_ENTRY, .value = buffer_span(&editing->scratch), .id = entry.id}});
}

static bool tell_removed_entry(struct editing *editing, const struct item *old, const struct item *new)
{
    return new != nullptr || tell(editing, &(struct edit){{PART_ENTRY, .id = key_id_at(old->key, 1)}, .removes = true});
}

/* It comes last, so what stays is the new value. */
static bool tell_trim(struct editing *editing)
{
    const struct items *old = &editing->old.row, *new = &editing->new.row;
    struct stream_walk walk = kv_stream_entries(old, STREAM_ID_MIN, STREAM_ID_MAX);
    struct stream_entry last;
    if (kv_stream_length(new) > 0)
        walk.count -= kv_stream_entries(old, kv_stream_first_id(new), STREAM_ID_MAX).count;
    struct edit edit = {.removes = true, .count = walk.count, .length = kv_stream_length(new)};
    walk = stream_walk_reversed(walk);
    if (!kv_stream_next_entry(&walk, &last))
        return true;
    edit.part = (struct rdb_part){PART_ENTRY, .id = last.id};
    return tell(editing, &edit);
}

static bool tell_head(struct editing *editing)
{
    const struct stream_head before = kv_stream_head(&editing->old.row), after = kv_stream_head(&editing->new.row);
    bool is_same = editing->old.count > 0 && stream_id_equal(before.last, after.last) && before.added == after.added &&
                   stream_id_equal(before.deleted_max, after.deleted_max);
    return is_same || tell(editing, &(struct edit){.part = {PART_HEAD, .head = after}});
}

bool stream_edits(struct editing *editing)
{
    return merge_section(editing, STREAM_GROUPS, tell_removed_group) &&
           merge_section(editing, STREAM_CONSUMERS, tell_removed_consumer) && merge_entries(editing, tell_new_entry) &&
           tell_head(editing) && merge_section(editing, STREAM_GROUPS, tell_group) &&
           merge_section(editing, STREAM_CONSUMERS, tell_new_consumer) &&
           merge_section(editing, STREAM_PENDING, tell_pending) &&
           (editing->old.count == 0 || (merge_entries(editing, tell_removed_entry) && tell_trim(editing)));
}
