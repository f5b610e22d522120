/* Pending entries that have been idle for some time, the oldest first: what XREADGROUP takes with the option CLAIM.
 *
 * A pending entry that has left the stream cannot be claimed, and would stay the oldest for ever. So that it is not
 * looked at by every later call, it is taken off the group's list by time; it stays pending. Its id can come back only
 * after XSETID has lowered the stream's last id, and then the lists are made again. It stays on them while its id is
 * above the last one. */
#include "service/kv/types/stream/kv_stream_call.h"

/* The listed entries after the released ones. */
static struct stream_walk listed_with_owners(const struct items *row, uint64_t group)
{
    struct stream_walk all = kv_stream_listed(row, group, INT64_MAX);
    return stream_walk_skipped(all, kv_stream_released(row, group).count);
}

static bool is_gone(const struct kv_value *stream, struct stream_id id)
{
    bool older = stream->kv->level != 0 && stream->kv->level < LEVEL_SHARDS;
    return kv_stream_entries(&stream->items, id, id).count == 0 &&
           (older || !stream_id_less(kv_stream_head(&stream->items).last, id));
}

void kv_stream_idle_prepare(struct kv_value *stream, struct stream_group *group)
{
    const struct items *row = &stream->items;
    if (!group->listed)
        kv_stream_group_list(kv_value_edit(stream), group);
    for (;;) {
        struct stream_walk owned = listed_with_owners(row, group->number);
        struct stream_pending oldest;
        if (!kv_stream_next_pending(&owned, &oldest) || !is_gone(stream, oldest.id))
            break;
        oldest.listed = false;
        kv_stream_pending_put(kv_value_edit(stream), group->number, &oldest);
    }
    kv_value_done_quietly(stream, NULL);
}

void kv_stream_idle_reset(struct kv_value *stream)
{
    struct stream_walk groups;
    struct stream_group group;
    struct items before = items_copy(kv_value_edit(stream)); /* the groups' names must not lie in the changing row */
    for (groups = kv_stream_groups(&before); kv_stream_next_group(&groups, &group);) {
        if (!group.listed)
            continue;
        group.listed = false;
        kv_stream_group_put(kv_value_edit(stream), &group);
    }
    items_clear(&before);
}

struct stream_idle kv_stream_idle(const struct kv_value *stream, uint64_t group, int64_t idle_ms_min)
{
    struct stream_idle idle = {.row = &stream->items, .group = group, .until_ms = stream->kv->now_ms - idle_ms_min};
    if (idle.until_ms >= 0)
        idle.left = kv_stream_listed(idle.row, group, idle.until_ms).count;
    return idle;
}

bool kv_stream_next_idle(struct stream_idle *idle, bool moves, struct stream_pending *pending,
                         struct stream_entry *entry)
{
    if (idle->left == 0)
        return false;
    struct stream_walk rest = stream_walk_skipped(kv_stream_listed(idle->row, idle->group, idle->until_ms),
                                                  idle->passed);
    while (idle->left > 0 && kv_stream_next_pending(&rest, pending)) {
        bool exists = kv_stream_entry_find(idle->row, pending->id, entry);
        idle->left--;
        idle->passed += !exists || !moves;
        if (exists)
            return true;
    }
    return false;
}

int64_t kv_stream_idle_at_ms(const struct items *row, uint64_t group, int64_t idle_ms_min)
{
    struct stream_walk listed = kv_stream_listed(row, group, INT64_MAX);
    for (struct stream_pending oldest; kv_stream_next_pending(&listed, &oldest);)
        if (kv_stream_entries(row, oldest.id, oldest.id).count > 0)
            return oldest.delivered_ms < KV_NEVER - idle_ms_min ? oldest.delivered_ms + idle_ms_min : KV_NEVER;
    return KV_NEVER;
}
