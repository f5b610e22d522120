/* Deleting entries with regard to the consumer groups (KEEPREF, DELREF and ACKED): XDELEX, XACKDEL, and trims.
 *
 * No index leads from an entry to the groups in which it is pending, so each of these looks into every group. */
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/stream/kv_stream_call.h"

bool kv_stream_policy_take(const struct kv_call *call, struct span word, enum stream_policy *policy)
{
    static const char *const words[] = {"KEEPREF", "DELREF", "ACKED"};
    if (*policy != STREAM_NO_POLICY || !kv_has_redis_8(call->kv))
        return false;
    unsigned place = kv_argument_place(word, words, 3);
    if (place < 3)
        *policy = (enum stream_policy)(STREAM_KEEPREF + place);
    return place < 3;
}

/* Every group has read the entries up to this id. */
static struct stream_id read_by_all(const struct items *row)
{
    struct stream_walk groups = kv_stream_groups(row);
    struct stream_id least = STREAM_ID_MAX;
    for (struct stream_group group; kv_stream_next_group(&groups, &group);)
        if (stream_id_less(group.delivered, least))
            least = group.delivered;
    return least;
}

struct stream_walk kv_stream_read_by_all(const struct items *row)
{
    return kv_stream_entries(row, STREAM_ID_MIN, read_by_all(row));
}

uint64_t kv_stream_pending_count(const struct items *row)
{
    struct stream_walk groups = kv_stream_groups(row);
    uint64_t count = 0;
    for (struct stream_group group; kv_stream_next_group(&groups, &group);)
        count += kv_stream_pending(row, group.number, 0, STREAM_ID_MIN, STREAM_ID_MAX).count;
    return count;
}

/* Takes the ids of a range out of the pending entries of all groups. With `existing`, only those of the stream's
 * entries. */
static void erase_references(struct kv_value *stream, struct stream_id first, struct stream_id last, bool existing)
{
    const struct items *row = &stream->items;
    struct stream_group group;
    for (uint64_t place = 0; kv_stream_group_at(row, place, &group); place++) {
        struct stream_pending pending;
        struct stream_id id = first;
        do {
            struct stream_walk rest = kv_stream_pending(row, group.number, 0, id, last);
            if (!kv_stream_next_pending(&rest, &pending))
                break;
            id = pending.id;
            if (!existing || kv_stream_entries(row, id, id).count > 0)
                kv_stream_pending_erase(kv_value_edit(stream), group.number, &pending);
        } while (stream_id_raise(&id));
    }
}

/* ---- trims ---- */

enum { WINDOW_MIN = 16, WINDOW_MAX = 1024 };

/* Consecutive entries. Each group is searched once for a whole window. */
struct window {
    size_t count;
    struct stream_id ids[WINDOW_MAX];
    bool pending[WINDOW_MAX];
};

static void window_mark(struct window *window, struct stream_id id)
{
    size_t low = 0;
    for (size_t high = window->count - 1; low < high;) {
        size_t middle = (low + high) / 2;
        if (stream_id_less(window->ids[middle], id))
            low = middle + 1;
        else
            high = middle;
    }
    window->pending[low] |= stream_id_equal(window->ids[low], id);
}

/* The walk has from 1 to WINDOW_MAX entries. */
static void window_fill(struct window *window, struct stream_walk entries)
{
    window->count = 0;
    for (struct stream_entry entry; kv_stream_next_entry(&entries, &entry); window->count++) {
        window->ids[window->count] = entry.id;
        window->pending[window->count] = false;
    }
    struct stream_walk groups = kv_stream_groups(entries.row);
    for (struct stream_group group; kv_stream_next_group(&groups, &group);) {
        struct stream_walk inside = kv_stream_pending(entries.row, group.number, 0, window->ids[0],
                                                      window->ids[window->count - 1]);
        for (struct stream_pending pending; kv_stream_next_pending(&inside, &pending);)
            window_mark(window, pending.id);
    }
}

/* Erases at most so many of its entries that are not pending, and returns how many. */
static uint64_t window_erase(struct kv_value *stream, const struct window *window, uint64_t count_max)
{
    uint64_t count = 0;
    for (size_t begin = 0, end = 0; begin < window->count && count < count_max; begin = end + 1) {
        for (end = begin; end < window->count && !window->pending[end] && count < count_max; end++)
            count++;
        if (end > begin) {
            struct items *row = kv_value_edit(stream);
            kv_stream_erase(row, kv_stream_entries(row, window->ids[begin], window->ids[end - 1]));
        }
    }
    return count;
}

uint64_t kv_stream_trim_acked(struct kv_value *stream, struct stream_id last, uint64_t count_max)
{
    struct stream_id first = STREAM_ID_MIN, read = read_by_all(&stream->items);
    struct window window;
    uint64_t count = 0;
    if (stream_id_less(read, last))
        last = read;
    for (int64_t size = WINDOW_MIN; count < count_max; size = size < WINDOW_MAX ? 2 * size : size) {
        struct stream_walk entries = stream_walk_limited(kv_stream_entries(&stream->items, first, last), size);
        if (entries.count == 0)
            break;
        window_fill(&window, entries);
        count += window_erase(stream, &window, count_max - count);
        first = window.ids[window.count - 1];
        if (!stream_id_raise(&first))
            break;
    }
    return count;
}

/* The newest among so many of the oldest entries. */
static bool last_of_oldest(const struct items *row, uint64_t count, struct stream_entry *out)
{
    struct stream_walk old = kv_stream_entries(row, STREAM_ID_MIN, STREAM_ID_MAX);
    old.count = count < old.count ? count : old.count;
    old = stream_walk_reversed(old);
    return kv_stream_next_entry(&old, out);
}

/* The references lie together in each group and in each consumer, but anywhere among those that are listed by time. */
uint64_t kv_stream_referenced_places(const struct items *row, uint64_t count)
{
    struct stream_entry last;
    if (!last_of_oldest(row, count, &last))
        return 0;
    struct stream_id first = kv_stream_first_id(row);
    struct stream_walk groups = kv_stream_groups(row);
    uint64_t places = 0;
    for (struct stream_group group; kv_stream_next_group(&groups, &group);) {
        uint64_t pending = kv_stream_pending(row, group.number, 0, first, last.id).count;
        if (pending == 0)
            continue;
        uint64_t consumers = kv_stream_consumers(row, group.number).count;
        uint64_t listed = group.listed ? pending : kv_stream_released(row, group.number).count;
        places += 1 + (pending < consumers ? pending : consumers) + (pending < listed ? pending : listed);
    }
    return places;
}

void kv_stream_trim_referenced(struct kv_value *stream, uint64_t count)
{
    struct stream_entry last;
    if (!last_of_oldest(&stream->items, count, &last))
        return;
    erase_references(stream, kv_stream_first_id(&stream->items), last.id, true);
    struct items *row = kv_value_edit(stream);
    kv_stream_erase(row, kv_stream_entries(row, STREAM_ID_MIN, last.id));
}

/* ---- XDELEX and XACKDEL ---- */

enum outcome { OUTCOME_ABSENT = -1, OUTCOME_DELETED = 1, OUTCOME_REFERENCED = 2 };

struct deletion {
    struct kv_value stream;
    enum stream_policy policy;
    struct stream_ids ids;
    struct stream_id read_by_all; /* for ACKED */
    bool deleted;                 /* an entry has been */
};

static bool deletion_read(struct kv_call *call, struct deletion *deletion)
{
    while (kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (kv_stream_policy_take(call, word, &deletion->policy))
            continue;
        if (kv_call_failed(call, stream_option_is(call, word, "IDS") ? NULL : KV_ERROR_SYNTAX) ||
            !kv_stream_ids_take(call, INT64_MAX, "ERR Number of IDs must be a positive integer",
                                "ERR The `numids` parameter must match the number of arguments", &deletion->ids))
            return false;
    }
    return deletion->ids.count > 0 || !kv_call_failed(call, "ERR IDS option is required");
}

/* Asks the meter for the references that DELREF erases. Each lies in its group and in its consumer. */
static bool may_erase_references(struct kv_call *call, const struct deletion *deletion)
{
    if (deletion->policy != STREAM_DELREF || !kv_meter_counts_rewrites(call->kv))
        return true;
    const struct items *row = &deletion->stream.items;
    struct stream_walk groups = kv_stream_groups(row);
    uint64_t references = 0;
    for (struct stream_group group; kv_stream_next_group(&groups, &group);) {
        struct stream_pending pending;
        struct stream_id id;
        for (struct span rest = deletion->ids.words, word; argument_next(&rest, &word);)
            references += kv_stream_id_parse(word, 0, &id) && kv_stream_pending_find(row, group.number, id, &pending);
    }
    return kv_meter_allows_scattered(call, deletion->stream.spot.entry, 2 * references);
}

/* Begins the reply, unless there is an error. False also if the key or the group is absent: then the reply is whole. */
static bool deletion_begin(struct kv_call *call, struct deletion *deletion, bool absent)
{
    enum { STEPS_A_GROUP = 64 };
    const struct items *row = &deletion->stream.items;
    uint64_t groups = deletion->policy > STREAM_KEEPREF ? kv_stream_groups(row).count : 0;
    call->rest = deletion->ids.words;
    if (!absent &&
        (!kv_stream_ids_check(call) || !kv_meter_allows_work(call, STEPS_A_GROUP * groups * deletion->ids.count) ||
         !may_erase_references(call, deletion)))
        return false;
    kv_call_array(call, deletion->ids.count);
    for (uint64_t i = 0; absent && i < deletion->ids.count; i++)
        kv_call_count(call, OUTCOME_ABSENT);
    if (deletion->policy == STREAM_ACKED)
        deletion->read_by_all = read_by_all(row);
    return !absent;
}

static bool is_referenced(const struct deletion *deletion, struct stream_id id)
{
    const struct items *row = &deletion->stream.items;
    if (stream_id_less(deletion->read_by_all, id))
        return true;
    struct stream_walk groups = kv_stream_groups(row);
    struct stream_pending pending;
    for (struct stream_group group; kv_stream_next_group(&groups, &group);)
        if (kv_stream_pending_find(row, group.number, id, &pending))
            return true;
    return false;
}

static enum outcome delete_entry(struct deletion *deletion, struct stream_id id)
{
    struct kv_value *stream = &deletion->stream;
    if (deletion->policy == STREAM_ACKED && is_referenced(deletion, id))
        return OUTCOME_REFERENCED;
    if (deletion->policy == STREAM_DELREF)
        erase_references(stream, id, id, false);
    struct stream_walk entry = kv_stream_entries(&stream->items, id, id);
    if (entry.count == 0)
        return OUTCOME_ABSENT;
    kv_stream_erase(kv_value_edit(stream), entry);
    struct stream_head head = kv_stream_head(&stream->items);
    if (stream_id_less(head.deleted_max, id)) {
        head.deleted_max = id;
        kv_stream_head_set(kv_value_edit(stream), &head);
    }
    deletion->deleted = true;
    return OUTCOME_DELETED;
}

void kv_xdelex(struct kv_call *call)
{
    struct deletion deletion = {0};
    if (!kv_value_find(call, kv_call_next(call), TYPE_STREAM, &deletion.stream) || !deletion_read(call, &deletion) ||
        !deletion_begin(call, &deletion, deletion.stream.spot.entry == NULL))
        return;
    for (struct stream_id id; kv_stream_id_parse(kv_call_next(call), 0, &id);)
        kv_call_count(call, delete_entry(&deletion, id));
    kv_value_done_quietly(&deletion.stream, deletion.deleted ? "xdel" : NULL);
}

void kv_xackdel(struct kv_call *call)
{
    struct span key = kv_call_next(call), name = kv_call_next(call);
    struct deletion deletion = {0};
    struct stream_group group;
    if (!kv_value_find(call, key, TYPE_STREAM, &deletion.stream) || !deletion_read(call, &deletion) ||
        !deletion_begin(call, &deletion, !kv_stream_group_find(&deletion.stream.items, name, &group)))
        return;
    for (struct stream_id id; kv_stream_id_parse(kv_call_next(call), 0, &id);) {
        struct stream_pending pending;
        if (!kv_stream_pending_find(&deletion.stream.items, group.number, id, &pending)) {
            kv_call_count(call, OUTCOME_ABSENT);
            continue;
        }
        kv_stream_pending_erase(kv_value_edit(&deletion.stream), group.number, &pending);
        /* A pending entry that had left the stream before counts as deleted. */
        kv_call_count(call, delete_entry(&deletion, id) == OUTCOME_REFERENCED ? OUTCOME_REFERENCED : OUTCOME_DELETED);
    }
    kv_value_done_quietly(&deletion.stream, deletion.deleted ? "xdel" : NULL);
}
