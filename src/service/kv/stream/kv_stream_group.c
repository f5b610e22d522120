/* The groups of a stream, their consumers and their pending entries (kv_stream.h). Keys hold numbers in the place of
 * names, so that a pending entry is small however long those are. */
#include "service/kv/stream/kv_stream_key.h"

static struct item_key group_prefix(enum stream_section section, uint64_t group)
{
    return key_with_number(key_of_section(section), group);
}

static struct item_key key_with_name(struct item_key key, struct span name)
{
    key.tail = name;
    return key;
}

static struct span key_name_at(struct span key, size_t offset)
{
    return span_of(key.data + offset, key.size - offset);
}

static struct stream_walk walk_group(const struct items *row, enum stream_section section, uint64_t group)
{
    return walk_between(row, group_prefix(section, group), group_prefix(section, group + 1));
}

/* Empty where the key is absent. */
static struct span value_of(const struct items *row, struct item_key key)
{
    struct item item;
    uint64_t rank;
    return items_search(row, &key, &rank, &item) ? item.value : (struct span){0};
}

static void erase_key(struct items *row, struct item_key key)
{
    uint64_t rank;
    if (items_search(row, &key, &rank, NULL))
        items_erase(row, rank, 1);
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
                                 .read = value.size == 0 ? STREAM_UNKNOWN : (int64_t)value_number(value, 3)};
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

bool kv_stream_group_find(const struct items *row, struct span name, struct stream_group *out)
{
    *out = group_of(name, value_of(row, group_key(name)));
    return out->number != 0;
}

void kv_stream_group_put(struct items *row, struct stream_group *group)
{
    if (group->number == 0)
        group->number = number_take(row, 0, (struct span){0});
    uint64_t numbers[] = {group->number, group->delivered.ms, group->delivered.sequence, (uint64_t)group->read};
    put_numbers(row, group_key(group->name), numbers, 4);
}

void kv_stream_group_erase(struct items *row, const struct stream_group *group)
{
    erase_key(row, group_key(group->name));
    erase_key(row, number_key(0, group->number));
    for (enum stream_section section = STREAM_NUMBERS; section <= STREAM_OWNED; section++)
        kv_stream_erase(row, walk_group(row, section, group->number));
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

uint64_t kv_stream_consumer_erase(struct items *row, uint64_t group, const struct stream_consumer *consumer)
{
    erase_key(row, consumer_key(group, consumer->name));
    erase_key(row, number_key(group, consumer->number));
    for (uint64_t count = 0;; count++) {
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

static struct item_key owner_prefix(uint64_t group, uint64_t consumer)
{
    return key_with_number(group_prefix(STREAM_OWNED, group), consumer);
}

static struct item_key owned_key(uint64_t group, const struct stream_pending *pending)
{
    return key_with_id(owner_prefix(group, pending->consumer), pending->id);
}

static struct stream_pending pending_of(struct stream_id id, struct span value)
{
    return (struct stream_pending){id, value_number(value, 0), (int64_t)value_number(value, 1), value_number(value, 2)};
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
    size_t offset = 1;
    if (!walk_next(walk, &item))
        return false;
    uint64_t group = key_next_number(item.key, &offset);
    if (item.key.data[0] == STREAM_PENDING) {
        *out = pending_of(key_id_at(item.key, offset), item.value);
        return true;
    }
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
    if (old.consumer != pending->consumer)
        put_numbers(row, owned_key(group, pending), NULL, 0);
    uint64_t numbers[] = {pending->consumer, (uint64_t)pending->delivered_ms, pending->deliveries};
    put_numbers(row, pending_key(group, pending->id), numbers, 3);
}

void kv_stream_pending_erase(struct items *row, uint64_t group, const struct stream_pending *pending)
{
    erase_key(row, pending_key(group, pending->id));
    erase_key(row, owned_key(group, pending));
}
