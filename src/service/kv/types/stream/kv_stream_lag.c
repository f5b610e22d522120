/* How many entries a consumer group has read, and how many it has still to read: `entries-read` and `lag` of XINFO.
 *
 * From LEVEL_REDIS_8 on the rules are those of Redis 8.8. Below that level they are those of Redis 7.0, which goes on
 * counting when a trim has removed entries that the group never read, so that the lag stays too high. Logs of those
 * levels must give the same counts when they are executed again; the count is corrected when it is next used. */
#include "service/kv/types/stream/kv_stream_call.h"

/* Is an entry known to have been deleted from the stream at or after that id? */
static bool has_gap_from(const struct items *row, struct stream_id id)
{
    struct stream_id deleted = kv_stream_head(row).deleted_max;
    return !stream_id_less(deleted, id) && stream_id_less(STREAM_ID_MIN, deleted) && kv_stream_length(row) > 0;
}

/* A read outside the log changes nothing, so it can use the newer rules at any level. */
static bool has_newer_rules(const struct kv_call *call)
{
    return kv_has_redis_8(call->kv) || call->read;
}

static bool older_count_holds(const struct items *row, const struct stream_group *group)
{
    struct stream_id deleted = kv_stream_head(row).deleted_max;
    if (group->read == STREAM_UNKNOWN)
        return false;
    return stream_id_less(deleted, group->delivered) || stream_id_less(deleted, kv_stream_first_id(row)) ||
           kv_stream_length(row) == 0;
}

/* Does the count of the group go on without a jump with its next entry? */
static bool count_holds(const struct items *row, const struct stream_group *group)
{
    return group->read != STREAM_UNKNOWN && !stream_id_less(group->delivered, kv_stream_first_id(row)) &&
           !has_gap_from(row, group->delivered);
}

static int64_t estimated_count(const struct items *row, struct stream_id id)
{
    bool hidden = stream_id_less(STREAM_ID_MIN, id) && stream_id_less(id, kv_stream_head(row).deleted_max);
    return hidden && kv_stream_length(row) > 0 ? STREAM_UNKNOWN : kv_stream_added_until(row, id);
}

void kv_stream_group_renew(const struct kv_call *call, const struct items *row, struct stream_group *group)
{
    if (group->turn != 0 || !has_newer_rules(call))
        return;
    group->turn = 1;
    if (!count_holds(row, group))
        return;
    uint64_t unread = kv_stream_length(row) - kv_stream_entries(row, STREAM_ID_MIN, group->delivered).count;
    group->read = (int64_t)(kv_stream_head(row).added - unread);
}

void kv_stream_group_advance(const struct kv *kv, const struct items *row, struct stream_group *group,
                             struct stream_id id, bool *counting)
{
    bool newer = kv_has_redis_8(kv);
    if (!newer)
        group->delivered = id;
    *counting = *counting || (newer ? count_holds : older_count_holds)(row, group);
    group->delivered = id;
    if (*counting)
        group->read += group->read < INT64_MAX;
    else
        group->read = (newer ? estimated_count : kv_stream_added_until)(row, id);
}

bool kv_stream_lag(const struct kv_call *call, const struct items *row, const struct stream_group *group, int64_t *out)
{
    struct stream_head head = kv_stream_head(row);
    int64_t passed;
    if (!has_newer_rules(call)) {
        bool counted = head.added > 0 && older_count_holds(row, group);
        passed = counted ? group->read : kv_stream_added_until(row, group->delivered);
    } else {
        uint64_t length = kv_stream_length(row);
        struct stream_id first = kv_stream_first_id(row);
        if (length == 0 || (stream_id_less(group->delivered, first) && stream_id_less(head.deleted_max, first)))
            passed = (int64_t)(head.added - length);
        else
            passed = count_holds(row, group) ? group->read : estimated_count(row, group->delivered);
    }
    *out = (int64_t)(head.added - (uint64_t)passed);
    return passed != STREAM_UNKNOWN;
}
