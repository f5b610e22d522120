/* OP_CONTENTS [key]: a digest of all keys, or of one value, for DEBUG DIGEST. Unlike the service's own it is equal for
 * equal data in any cluster: encodings, versions and the times of deadlines do not count, only that there is one. Of a
 * stream the entries count, and of a queue the messages without their times. What has no order is summed by exclusive
 * or, so nothing at all is zeros. */
#include "base/sha256.h"
#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/types/queue/kv_queue.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/types/stream/kv_stream.h"
#include "service/kv/types/zset/kv_zset.h"

static void mix(uint8_t *sum, uint64_t number, struct span first, struct span second)
{
    uint8_t head[16], digest[SHA256_SIZE];
    store_u64(head, number);
    store_u64(head + 8, first.size);
    struct sha256 sha;
    sha256_begin(&sha);
    sha256_add(&sha, head, sizeof head);
    if (first.size > 0)
        sha256_add(&sha, first.data, first.size);
    if (second.size > 0)
        sha256_add(&sha, second.data, second.size);
    sha256_end(&sha, digest);
    for (size_t i = 0; i < KV_DIGEST_SIZE; i++)
        sum[i] ^= digest[i];
}

static void mix_stream(uint8_t *sum, const struct items *row)
{
    struct stream_walk walk = kv_stream_entries(row, STREAM_ID_MIN, STREAM_ID_MAX);
    for (struct stream_entry entry; kv_stream_next_entry(&walk, &entry);) {
        uint64_t place = hash_mix(hash_mix(0, entry.id.ms), entry.id.sequence);
        for (struct span name, value; kv_stream_next_field(&entry, &name, &value);)
            mix(sum, place++, name, value);
    }
}

static void mix_queue(uint8_t *sum, const struct items *row)
{
    struct items_cursor cursor = kv_queue_walk(row, &(uint64_t){0});
    for (struct queue_message message; kv_queue_next(row, &cursor, &message);)
        mix(sum, hash_mix(message.id, 2 * message.priority + message.lane), message.body, message.cause);
}

static void mix_elements(uint8_t *sum, const struct kv_value *value, enum kv_type type)
{
    struct items_cursor cursor = type == TYPE_HASH ? kv_hash_walk(value) : items_from(&value->items, 0);
    const struct span none = {0};
    uint64_t number = 0;
    if (type == TYPE_HASH) {
        for (struct kv_field field; kv_hash_next(value, &cursor, &field);)
            mix(sum, field.deadline_ms != KV_NEVER, field.name, field.value);
    } else if (type == TYPE_SET) {
        struct kv_set_cursor members = kv_set_from(value, 0);
        for (struct span member; kv_set_next(&members, &member);)
            mix(sum, 0, member, none);
    } else if (type == TYPE_ZSET) {
        for (struct kv_scored scored; kv_zset_next(value, &cursor, &scored);) {
            memcpy(&number, &scored.score, sizeof number);
            mix(sum, scored.score == 0 ? 0 : number, scored.member, none);
        }
    } else if (type == TYPE_STREAM) {
        mix_stream(sum, &value->items);
    } else if (type == TYPE_QUEUE) {
        mix_queue(sum, &value->items);
    } else {
        for (struct item item; items_next(&cursor, &item);)
            mix(sum, number++, item.value, none);
    }
}

static void mix_key(uint8_t *sum, struct kv *kv, struct spot spot, bool named)
{
    if (spot.entry == NULL)
        return;
    enum kv_type type = (enum kv_type)spot.entry->type;
    uint8_t elements[KV_DIGEST_SIZE] = {0};
    if (type != TYPE_STRING) {
        struct kv_value value = kv_value_at(kv, &spot, type);
        mix_elements(elements, &value, type);
    }
    uint64_t kind = (named ? spot.db << 16 : 0) | (uint64_t)type << 1 | (spot_deadline_ms(&spot) != KV_NEVER);
    mix(sum, kind, named ? spot.key : (struct span){0},
        type == TYPE_STRING ? entry_string(kv, spot.entry) : span_of(elements, sizeof elements));
}

void kv_contents(struct kv_call *call)
{
    struct kv *kv = call->kv;
    uint8_t sum[KV_DIGEST_SIZE] = {0};
    if (call->argc > 0)
        mix_key(sum, kv, kv_store_find(kv, call->db, kv_call_next(call)), false);
    for (uint32_t db = 0; call->argc == 0 && db < KV_DATABASES; db++) {
        struct table_cursor cursor;
        kv_table_seek(kv->databases[db]->table, 0, &cursor);
        for (struct entry *entry; (entry = kv_table_next(kv->databases[db]->table, &cursor)) != NULL;)
            if (kv_shard_shows(call, entry_key(entry)))
                mix_key(sum, kv, kv_store_find(kv, db, entry_key(entry)), true);
    }
    kv_call_bulk(call, span_of(sum, sizeof sum));
}
