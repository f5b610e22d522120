/* The figures of queues: QUEUE.INFO of one, and QUEUE_SURVEY of a group's, for the dashboard. */
#include "base/crc32c.h"
#include "base/hex.h"
#include "service/kv/types/queue/kv_queue.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/wait/kv_waiter.h"

static void answer_figures(struct kv_call *call, const struct kv_value *queue)
{
    struct queue_tally live = kv_queue_tally(&queue->items, LANE_LIVE, call->time_ms);
    struct queue_tally dead = kv_queue_tally(&queue->items, LANE_DEAD, call->time_ms);
    uint64_t waiting = kv_waiter_count(call->kv, &queue->spot, TYPE_QUEUE) +
                       kv_waiter_count(call->kv, &queue->spot, LINE_DEAD_LETTERS);
    const struct {
        const char *name;
        uint64_t value;
    } figures[] = {
        {"ready", live.ready},
        {"delayed", live.delayed},
        {"leased", live.leased + dead.leased},
        {"dead", dead.ready + dead.delayed},
        {"age", (uint64_t)live.age_ms},
        {"added", kv_queue_head(&queue->items).last_id},
        {"waiting", waiting},
    };
    (void)reply_map(call->reply, sizeof figures / sizeof figures[0]);
    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++) {
        kv_call_bulk(call, span_string(figures[i].name));
        kv_call_count(call, (int64_t)figures[i].value);
    }
}

void kv_queue_info(struct kv_call *call)
{
    struct kv_value queue;
    if (kv_value_find(call, kv_call_next(call), TYPE_QUEUE, &queue))
        answer_figures(call, &queue);
}

/* The middle of a long key is replaced by a checksum, so that keys which differ only there can still be told apart. */
static void answer_key(struct kv_call *call, struct span key)
{
    enum { SHOWN_MAX = 256, END_SIZE = 120, CHARACTER_SIZE_MAX = 4 };
    if (key.size <= SHOWN_MAX) {
        kv_call_bulk(call, key);
        return;
    }
    size_t head = END_SIZE, tail = END_SIZE;
    while (head > END_SIZE - CHARACTER_SIZE_MAX && (key.data[head] & 0xc0) == 0x80) /* not within a character */
        head--;
    while (tail > END_SIZE - CHARACTER_SIZE_MAX && (key.data[key.size - tail] & 0xc0) == 0x80)
        tail--;
    char shown[SHOWN_MAX], middle[] = "...01234567...";
    uint32_t sum = crc32c(0, key.data, key.size);
    for (char *digit = middle + sizeof "..." - 1; *digit != '.'; digit++, sum <<= 4)
        *digit = hex_digit(sum >> 28);
    memcpy(shown, key.data, head);
    memcpy(shown + head, middle, sizeof middle - 1);
    memcpy(shown + head + sizeof middle - 1, key.data + key.size - tail, tail);
    kv_call_bulk(call, span_of(shown, head + sizeof middle - 1 + tail));
}

/* False: that queue has expired, or belongs to another shard. */
static bool survey_one(struct kv_call *call, uint32_t db, uint64_t hash)
{
    struct kv *kv = call->kv;
    struct table_cursor cursor;
    kv_table_seek(kv->databases[db]->table, hash, &cursor);
    const struct entry *entry = kv_table_next(kv->databases[db]->table, &cursor);
    struct spot spot = entry != NULL ? kv_store_find(kv, db, entry_key(entry)) : (struct spot){0};
    if (spot.entry == NULL || spot.entry->type != TYPE_QUEUE || kv_shard_hides(&kv->shard, spot.key))
        return false;
    struct kv_value queue = kv_value_at(kv, &spot, TYPE_QUEUE);
    kv_call_array(call, 3);
    kv_call_count(call, db);
    answer_key(call, spot.key);
    answer_figures(call, &queue);
    return true;
}

void kv_queue_survey(struct kv_call *call)
{
    int64_t left;
    uint64_t count = 0;
    if (!kv_call_integer(call, kv_call_next(call), &left))
        return;
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        struct items_cursor cursor = items_from(&call->kv->databases[db]->queues, 0);
        for (struct item item; left > 0 && items_next(&cursor, &item); left--)
            count += survey_one(call, db, item_key_number(item.key, 0, 8));
    }
    kv_call_array_insert(call, call->reply_begin, count);
}

void kv_knows_queues(struct kv_call *call)
{
    kv_call_ok(call);
}
