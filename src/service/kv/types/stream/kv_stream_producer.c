/* The idempotent producers of a stream, and their iids (kv_stream.h).
 *
 * Nothing is removed at the moment when it expires, because that would be a write to the key that no client has asked
 * for. Readers skip what has expired, and later writes to the stream free it. */
#include "base/hash.h"
#include "service/kv/types/stream/kv_stream_key.h"

static struct item_key producer_key(struct span name)
{
    return key_with_name(key_of_subsection(STREAM_PRODUCERS), name);
}

static struct item_key producer_prefix(enum stream_subsection subsection, uint64_t producer)
{
    return key_with_number(key_of_subsection(subsection), producer);
}

static struct item_key iid_key(uint64_t producer, struct span iid)
{
    return key_with_name(producer_prefix(STREAM_IIDS, producer), iid);
}

static struct item_key order_key(uint64_t producer, uint64_t time_ms, uint64_t turn)
{
    return key_with_number(key_with_number(producer_prefix(STREAM_IID_ORDER, producer), time_ms), turn);
}

static struct stream_walk walk_producer(const struct items *row, enum stream_subsection subsection, uint64_t producer)
{
    return walk_between(row, producer_prefix(subsection, producer), producer_prefix(subsection, producer + 1));
}

/* The earliest time of an iid that has not expired. */
static uint64_t kept_from_ms(const struct stream_idmp *idmp, int64_t now_ms)
{
    uint64_t duration_ms = 1000 * idmp->duration_s;
    return (uint64_t)now_ms >= duration_ms ? (uint64_t)now_ms - duration_ms + 1 : 0;
}

/* ---- reading ---- */

static struct stream_producer producer_of(struct span name, struct span value)
{
    return (struct stream_producer){name, value_number(value, 0), value_number(value, 1), value_number(value, 2)};
}

struct stream_walk kv_stream_producers(const struct items *row)
{
    return walk_between(row, key_of_subsection(STREAM_PRODUCERS), key_of_subsection(STREAM_IIDS));
}

bool kv_stream_next_producer(struct stream_walk *walk, struct stream_producer *out)
{
    struct item item;
    if (!walk_next(walk, &item))
        return false;
    *out = producer_of(key_name_at(item.key, 2), item.value);
    return true;
}

struct stream_walk kv_stream_iids(const struct items *row, const struct stream_idmp *idmp, uint64_t producer,
                                  int64_t now_ms)
{
    return walk_between(row, order_key(producer, kept_from_ms(idmp, now_ms), 0),
                        producer_prefix(STREAM_IID_ORDER, producer + 1));
}

bool kv_stream_next_iid(struct stream_walk *walk, struct stream_iid *out)
{
    struct item item;
    size_t offset = 2;
    if (!walk_next(walk, &item))
        return false;
    struct span value = value_of(walk->row, iid_key(key_next_number(item.key, &offset), item.value));
    *out = (struct stream_iid){item.value, {value_number(value, 0), value_number(value, 1)}};
    return true;
}

bool kv_stream_iid_find(const struct items *row, const struct stream_idmp *idmp, struct span producer, struct span iid,
                        int64_t now_ms, struct stream_id *out)
{
    uint64_t number = value_number(value_of(row, producer_key(producer)), 0);
    struct span value = value_of(row, iid_key(number, iid));
    *out = (struct stream_id){value_number(value, 0), value_number(value, 1)};
    return value.size > 0 && value_number(value, 2) >= kept_from_ms(idmp, now_ms);
}

/* ---- changing ---- */

/* Every stored producer has an iid, so the last iid has the highest number. */
static uint64_t unused_number(const struct items *row)
{
    struct stream_walk all = stream_walk_reversed(
        walk_between(row, key_of_subsection(STREAM_IID_ORDER), key_of_subsection(STREAM_SUBSECTIONS_END)));
    struct item last;
    size_t offset = 2;
    return walk_next(&all, &last) ? key_next_number(last.key, &offset) + 1 : 1;
}

/* `oldest` is the rank of the producer's first item in STREAM_IID_ORDER. */
static void erase_oldest(struct items *row, uint64_t producer, uint64_t oldest)
{
    struct item_key key = iid_key(producer, items_at(row, oldest).value);
    uint64_t rank;
    bool found = items_search(row, &key, &rank, NULL);
    items_erase(row, oldest, 1);
    if (found)
        items_erase(row, rank, 1);
}

void kv_stream_iid_put(struct items *row, struct stream_idmp *idmp, struct span name, struct stream_iid iid)
{
    struct stream_producer producer = producer_of(name, value_of(row, producer_key(name)));
    if (producer.number == 0)
        producer.number = unused_number(row);
    if (iid.id.ms > producer.newest_ms)
        producer.newest_ms = iid.id.ms < INT64_MAX ? iid.id.ms : INT64_MAX;
    if (producer.newest_ms >= idmp->newest_ms)
        idmp->newest_ms = producer.newest_ms + 1;

    struct span old = value_of(row, iid_key(producer.number, iid.name));
    if (old.size > 0)
        erase_key(row, order_key(producer.number, value_number(old, 2), value_number(old, 3)));
    uint64_t of_iid[] = {iid.id.ms, iid.id.sequence, producer.newest_ms, producer.turn};
    uint64_t of_producer[] = {producer.number, producer.turn + 1, producer.newest_ms};
    put_numbers(row, iid_key(producer.number, iid.name), of_iid, 4);
    put_numbers(row, producer_key(name), of_producer, 3);

    struct stream_walk order = walk_producer(row, STREAM_IID_ORDER, producer.number);
    struct item_key key = order_key(producer.number, producer.newest_ms, producer.turn);
    items_insert(row, order.cursor.rank + order.count, &key, iid.name);
    if (order.count >= idmp->size_max)
        erase_oldest(row, producer.number, order.cursor.rank);
}

/* `rank` is that of the producer's own item. */
static void reclaim_of_producer(struct items *row, uint64_t rank, uint64_t from_ms)
{
    enum { IIDS_MAX = 2 };
    struct stream_producer producer = producer_of((struct span){0}, items_at(row, rank).value);
    if (producer.newest_ms < from_ms) {
        items_erase(row, rank, 1);
        kv_stream_erase(row, walk_producer(row, STREAM_IIDS, producer.number));
        kv_stream_erase(row, walk_producer(row, STREAM_IID_ORDER, producer.number));
        return;
    }
    for (int i = 0; i < IIDS_MAX; i++) {
        struct stream_walk expired = walk_between(row, producer_prefix(STREAM_IID_ORDER, producer.number),
                                                  order_key(producer.number, from_ms, 0));
        if (expired.count == 0)
            return;
        erase_oldest(row, producer.number, expired.cursor.rank);
    }
}

/* A write adds at most one producer and looks at two, so about half of the stored producers have not expired. */
void kv_stream_iids_reclaim(struct items *row, struct stream_idmp *idmp, int64_t now_ms, uint64_t seed)
{
    enum { LOOKS = 2 };
    uint64_t from_ms = kept_from_ms(idmp, now_ms);
    if (idmp->newest_ms <= from_ms)
        kv_stream_iids_clear(row, idmp);
    for (uint64_t look = 0; look < LOOKS && idmp->newest_ms != 0; look++) {
        struct stream_walk producers = kv_stream_producers(row);
        if (look < producers.count)
            reclaim_of_producer(row, producers.cursor.rank + hash_mix(seed, look) % producers.count, from_ms);
    }
}

void kv_stream_iids_clear(struct items *row, struct stream_idmp *idmp)
{
    if (idmp->newest_ms != 0)
        kv_stream_erase(
            row, walk_between(row, key_of_subsection(STREAM_PRODUCERS), key_of_subsection(STREAM_SUBSECTIONS_END)));
    idmp->newest_ms = 0;
}
