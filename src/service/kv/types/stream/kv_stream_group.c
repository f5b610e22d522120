/* The groups of a stream, their consumers and their pending entries (kv_stream.h). Keys hold numbers in the place of
 * names, so that a pending entry is small however long those are. */
#include "service/kv/types/stream/kv_stream_key.h"

static struct item_key group_prefix(enum stream_section section, uint64_t group)
{
    return key_with_number(key_of_section(section), group);
}

static struct stream_walk walk_group(const struct items *row, enum stream_section section, uint64_t group)
{
    return walk_between(row, group_prefix(section, group), group_prefix(section, group + 1));
}

static struct item_key listed_prefix(uint64_t group)
{
    return key_with_number(key_of_subsection(STREAM_LISTED), group);
}

static struct item_key number_key(uint64_t group, uint64_t number)
{
    return key_with_number(group_prefix(STREAM_NUMBERS, group), number);
}

/* A number above those of the group's consumers; for group 0, above those of all groups. */
static uint64_t number_take(struct items *row, uint64_t group, struct span name)
{
    struct stream_walk taken = stream_walk_reversed(walk_group(row, STREAM_NUMBERS, group));
    uint64_t rank = taken.cursor.rank;
    size_t offset = group_prefix(STREAM_NUMBERS, group).head_size;
    struct item last;
    uint64_t number = walk_next(&taken, &last) ? key_next_number(last.key, &offset) + 1 : 1;
    struct item_key key = number_key(group, number);
    items_insert(row, rank, &key, name);
    return number;
}

/* ---- groups ---- */

static struct item_key group_key(struct span name)
{
    return key_with_name(key_of_section(STREAM_GROUPS), name);
}

static struct stream_group group_of(struct span name, struct span value)
{
    return (struct stream_group){.name = name,
                                 .number = value_number(value, 0),
                                 .delivered = {value_number(value, 1), value_number(value, 2)},
                                 .read = value.size == 0 ? STREAM_UNKNOWN : (int64_t)value_number(value, 3),
                                 .turn = value_number(value, 4) / 2,
                                 .listed = value_number(value, 4) % 2 != 0};
}

struct stream_walk kv_stream_groups(const struct items *row)
{
    return walk_between(row, key_of_section(STREAM_GROUPS), key_of_section(STREAM_NUMBERS));
}

bool kv_stream_next_group(struct stream_walk *walk, struct stream_group *out)
{
    struct item item;
    if (!walk_next(walk, &item))
        return false;
    *out = group_of(key_name_at(item.key, 1), item.value);
    return true;
}

bool kv_stream_group_at(const struct items *row, uint64_t place, struct stream_group *out)
{
    struct stream_walk groups = kv_stream_groups(row);
    if (place >= groups.count)
        return false;
    groups = stream_walk_skipped(groups, place);
    return kv_stream_next_group(&groups, out);
}

bool kv_stream_group_find(const struct items *row, struct span name, struct stream_group *out)
{
    *out = group_of(name, value_of(row, group_key(name)));
    return out->number != 0;
}

void kv_stream_group_put(struct items *row, struct stream_group *group)
{
    if (group->number == 0)
        group->number = number_take(row, 0, (struct span){0});
    uint64_t numbers[] = {group->number, group->delivered.ms, group->delivered.sequence, (uint64_t)group->read,
                          2 * group->turn + group->listed};
    put_numbers(row, group_key(group->name), numbers, numbers[4] == 0 ? 4 : 5);
}

void kv_stream_group_erase(struct items *row, const struct stream_group *group)
{
    erase_key(row, group_key(group->name));
    erase_key(row, number_key(0, group->number));
    for (enum stream_section section = STREAM_NUMBERS; section <= STREAM_OWNED; section++)
        kv_stream_erase(row, walk_group(row, section, group->number));
    if (group->turn != 0)
        kv_stream_erase(row, kv_stream_listed(row, group->number, INT64_MAX));
}

/* ---- consumers ---- */

static struct item_key consumer_key(uint64_t group, struct span name)
{
    return key_with_name(group_prefix(STREAM_CONSUMERS, group), name);
}

static struct stream_consumer consumer_of(struct span name, struct span value)
{
    return (struct stream_consumer){.name = name,
                                    .number = value_number(value, 0),
                                    .seen_ms = (int64_t)value_number(value, 1),
                                    .active_ms = value.size == 0 ? STREAM_UNKNOWN : (int64_t)value_number(value, 2)};
}

struct stream_walk kv_stream_consumers(const struct items *row, uint64_t group)
{
    return walk_group(row, STREAM_CONSUMERS, group);
}

bool kv_stream_next_consumer(struct stream_walk *walk, struct stream_consumer *out)
{
    struct item item;
    size_t offset = 1;
    if (!walk_next(walk, &item))
        return false;
    (void)key_next_number(item.key, &offset);
    *out = consumer_of(key_name_at(item.key, offset), item.value);
    return true;
}

bool kv_stream_consumer_find(const struct items *row, uint64_t group, struct span name, struct stream_consumer *out)
{
    *out = consumer_of(name, value_of(row, consumer_key(group, name)));
    return out->number != 0;
}

struct span kv_stream_consumer_name(const struct items *row, uint64_t group, uint64_t consumer)
{
    return value_of(row, number_key(group, consumer));
}

void kv_stream_consumer_put(struct items *row, uint64_t group, struct stream_consumer *consumer)
{
    if (consumer->number == 0)
        consumer->number = number_take(row, group, consumer->name);
    uint64_t numbers[] = {consumer->number, (uint64_t)consumer->seen_ms, (uint64_t)consumer->active_ms};
    put_numbers(row, consumer_key(group, consumer->name), numbers, 3);
}

static struct item_key owner_prefix(uint64_t group, uint64_t consumer)
{
    return key_with_number(group_prefix(STREAM_OWNED, group), consumer);
}

static bool is_of_another(const void *consumer, struct item pending)
{
    return value_number(pending.value, 0) != *(const uint64_t *)consumer;
}

/* Returns how many it has erased: all of the consumer's, or none if they are too few among the group's, or may be
 * listed by time. */
static uint64_t sift_pending(struct items *row, uint64_t group, uint64_t consumer)
{
    struct stream_walk all = walk_group(row, STREAM_PENDING, group);
    struct stream_walk owned = walk_between(row, owner_prefix(group, consumer), owner_prefix(group, consumer + 1));
    if (owned.count <= all.count / SIFTED_SHARE ||
        kv_stream_listed(row, group, INT64_MAX).count > kv_stream_released(row, group).count)
        return 0;
    items_erase(row, owned.cursor.rank, owned.count);
    if (owned.count == all.count)
        items_erase(row, all.cursor.rank, all.count);
    else
        items_sift(row, all.cursor.rank, all.count, (struct item_sieve){is_of_another, &consumer});
    return owned.count;
}

uint64_t kv_stream_consumer_erase(struct items *row, uint64_t group, const struct stream_consumer *consumer,
                                  bool may_sift)
{
    erase_key(row, consumer_key(group, consumer->name));
    erase_key(row, number_key(group, consumer->number));
    for (uint64_t count = may_sift ? sift_pending(row, group, consumer->number) : 0;; count++) {
        struct stream_walk owned = kv_stream_pending(row, group, consumer->number, STREAM_ID_MIN, STREAM_ID_MAX);
        struct stream_pending pending;
        if (!kv_stream_next_pending(&owned, &pending))
            return count;
        kv_stream_pending_erase(row, group, &pending);
    }
}

/* ---- pending entries ---- */

static struct item_key pending_key(uint64_t group, struct stream_id id)
{
    return key_with_id(group_prefix(STREAM_PENDING, group), id);
}

static struct item_key owned_key(uint64_t group, const struct stream_pending *pending)
{
    return key_with_id(owner_prefix(group, pending->consumer), pending->id);
}

static struct item_key listed_key(uint64_t group, const struct stream_pending *pending)
{
    uint64_t time = pending->consumer == 0 ? 0 : (uint64_t)pending->delivered_ms + 1;
    return key_with_id(key_with_number(key_with_number(listed_prefix(group), time), pending->turn), pending->id);
}

static struct stream_pending pending_of(struct stream_id id, struct span value)
{
    return (struct stream_pending){.id = id,
                                   .consumer = value_number(value, 0),
                                   .delivered_ms = (int64_t)value_number(value, 1),
                                   .deliveries = value_number(value, 2),
                                   .turn = value_number(value, 3) / 2,
                                   .listed = value_number(value, 3) % 2 != 0};
}

struct stream_walk kv_stream_pending(const struct items *row, uint64_t group, uint64_t consumer, struct stream_id first,
                                     struct stream_id last)
{
    struct item_key prefix = consumer == 0 ? group_prefix(STREAM_PENDING, group) : owner_prefix(group, consumer);
    return walk_ids(row, prefix, first, last);
}

bool kv_stream_next_pending(struct stream_walk *walk, struct stream_pending *out)
{
    struct item item;
    if (!walk_next(walk, &item))
        return false;
    bool by_time = item.key.data[0] == STREAM_NAMES;
    size_t offset = by_time ? 2 : 1;
    uint64_t group = key_next_number(item.key, &offset);
    if (item.key.data[0] == STREAM_PENDING) {
        *out = pending_of(key_id_at(item.key, offset), item.value);
        return true;
    }
    for (int skipped = by_time ? 2 : 1; skipped > 0; skipped--)
        (void)key_next_number(item.key, &offset);
    return kv_stream_pending_find(walk->row, group, key_id_at(item.key, offset), out);
}

bool kv_stream_pending_find(const struct items *row, uint64_t group, struct stream_id id, struct stream_pending *out)
{
    struct span value = value_of(row, pending_key(group, id));
    *out = pending_of(id, value);
    return value.size > 0;
}

void kv_stream_pending_put(struct items *row, uint64_t group, const struct stream_pending *pending)
{
    struct stream_pending old;
    if (kv_stream_pending_find(row, group, pending->id, &old) && old.consumer != pending->consumer)
        erase_key(row, owned_key(group, &old));
    if (old.consumer != pending->consumer && pending->consumer != 0)
        put_numbers(row, owned_key(group, pending), NULL, 0);
    if (old.listed)
        erase_key(row, listed_key(group, &old));
    if (pending->listed)
        put_numbers(row, listed_key(group, pending), NULL, 0);
    uint64_t numbers[] = {pending->consumer, (uint64_t)pending->delivered_ms, pending->deliveries,
                          2 * pending->turn + pending->listed};
    put_numbers(row, pending_key(group, pending->id), numbers, numbers[3] == 0 ? 3 : 4);
}

void kv_stream_pending_deliver(struct items *row, struct stream_group *group, struct stream_pending pending)
{
    pending.turn = group->turn;
    pending.listed = group->listed;
    group->turn += group->turn != 0;
    kv_stream_pending_put(row, group->number, &pending);
}

void kv_stream_pending_release(struct items *row, uint64_t group, struct stream_id id, uint64_t deliveries)
{
    struct stream_walk released = stream_walk_reversed(kv_stream_released(row, group));
    struct stream_pending last = {0};
    (void)kv_stream_next_pending(&released, &last);
    struct stream_pending pending = {.id = id, .deliveries = deliveries, .turn = last.turn + 1, .listed = true};
    kv_stream_pending_put(row, group, &pending);
}

void kv_stream_pending_erase(struct items *row, uint64_t group, const struct stream_pending *pending)
{
    erase_key(row, pending_key(group, pending->id));
    erase_key(row, owned_key(group, pending));
    if (pending->listed)
        erase_key(row, listed_key(group, pending));
}

/* ---- pending entries by time ---- */

struct stream_walk kv_stream_released(const struct items *row, uint64_t group)
{
    return kv_stream_listed(row, group, -1);
}

struct stream_walk kv_stream_listed(const struct items *row, uint64_t group, int64_t delivered_ms_max)
{
    return walk_between(row, listed_prefix(group),
                        key_with_number(listed_prefix(group), (uint64_t)delivered_ms_max + 2));
}

void kv_stream_group_list(struct items *row, struct stream_group *group)
{
    struct items before = items_copy(row); /* its cursor stays valid while the row changes */
    struct stream_walk all = kv_stream_pending(&before, group->number, 0, STREAM_ID_MIN, STREAM_ID_MAX);
    for (struct stream_pending pending; kv_stream_next_pending(&all, &pending);) {
        pending.listed = true;
        kv_stream_pending_put(row, group->number, &pending);
    }
    items_clear(&before);
    group->listed = true;
    kv_stream_group_put(row, group);
}
