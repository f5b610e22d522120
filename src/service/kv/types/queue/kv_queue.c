/* The row of a queue (kv_queue.h). */
#include "service/kv/types/queue/kv_queue.h"

#include "base/panic.h"

enum { SECTION_HEAD, SECTION_LEASES, RUN_FIRST, RUNS_A_LANE = 2 * (QUEUE_PRIORITY_MAX + 1) };
enum { TIME_SIZE = 6, PLACE_SIZE = 1 + TIME_SIZE + 8, LEASE_SIZE = 1 + 8 + 1 + TIME_SIZE + 8 + 1, COUNTS_SIZE = 7 };

/* ---- keys ---- */

static unsigned first_run_of(enum queue_lane lane)
{
    return RUN_FIRST + (unsigned)lane * RUNS_A_LANE;
}

static unsigned run_of(const struct queue_message *message)
{
    return first_run_of(message->lane) + 2 * (QUEUE_PRIORITY_MAX - message->priority) + !message->leased;
}

static bool run_is_leased(unsigned run)
{
    return (run - RUN_FIRST) % 2 == 0;
}

static unsigned run_priority(unsigned run)
{
    return QUEUE_PRIORITY_MAX - (run - RUN_FIRST) % RUNS_A_LANE / 2;
}

/* As item_key_add, in one store. No key here comes within eight bytes of the end of its head. */
static inline void key_add(struct item_key *key, uint64_t number, unsigned bytes)
{
    store_u64(key->head + key->head_size, __builtin_bswap64(number << 8 * (8 - bytes)));
    key->head_size = (uint8_t)(key->head_size + bytes);
}

static inline uint64_t run_and_time(unsigned run, int64_t time_ms)
{
    return (uint64_t)run << 8 * TIME_SIZE | (uint64_t)(time_ms & QUEUE_TIME_MS_MAX);
}

/* It lies before all places of that run with that time. Its eighth byte, 0, lets it be compared as one word. */
static inline struct item_key time_key(unsigned run, int64_t time_ms)
{
    struct item_key key = {0};
    key_add(&key, run_and_time(run, time_ms) << 8, 8);
    return key;
}

static inline struct item_key place_key(const struct queue_message *message)
{
    struct item_key key = {0};
    key_add(&key, run_and_time(run_of(message), message->ready_ms), 1 + TIME_SIZE);
    key_add(&key, message->id, 8);
    return key;
}

static inline struct item_key lease_key(uint64_t id)
{
    struct item_key key = {0};
    key_add(&key, SECTION_LEASES, 1);
    key_add(&key, id, 8);
    return key;
}

struct item_key kv_queue_lease_key(uint64_t id)
{
    return lease_key(id);
}

void kv_queue_likely_keys(struct item_key out[QUEUE_LIKELY_KEYS])
{
    out[0] = time_key(first_run_of(LANE_LIVE), 0);
    out[1] = time_key(run_of(&(struct queue_message){.lane = LANE_LIVE}), 0);
    out[2] = time_key(first_run_of(LANE_DEAD), 0);
}

static int64_t time_of_place(struct span key)
{
    return (int64_t)item_key_number(key, 1, TIME_SIZE);
}

static inline uint64_t rank_from(const struct items *row, struct item_key key)
{
    uint64_t rank;
    (void)items_search(row, &key, &rank, NULL);
    return rank;
}

/* ---- reading ---- */

static void read_rest(struct item item, size_t offset, unsigned run, struct queue_message *out)
{
    out->lane = run >= first_run_of(LANE_DEAD) ? LANE_DEAD : LANE_LIVE;
    out->priority = run_priority(run);
    out->attempts = (uint32_t)item_key_number(item.key, offset, 4);
    out->attempts_max = (uint32_t)item_key_number(item.key, offset + 4, 2);
    out->hops = item.key.data[offset + 6];
    out->cause = span_of(item.key.data + offset + COUNTS_SIZE, item.key.size - offset - COUNTS_SIZE);
    out->body = item.value;
}

/* Leaves out the rank of its place. */
static bool read_lease(const struct items *row, uint64_t id, struct queue_message *out)
{
    uint64_t rank = rank_from(row, lease_key(id));
    if (rank == items_count(row))
        return false;
    struct item item = items_at(row, rank);
    if (item_key_number(item.key, 0, 1) != SECTION_LEASES || item_key_number(item.key, 1, 8) != id)
        return false;
    *out = (struct queue_message){.id = id,
                                  .ready_ms = (int64_t)item_key_number(item.key, 10, TIME_SIZE),
                                  .leased = true,
                                  .stamp = item_key_number(item.key, 10 + TIME_SIZE, 8),
                                  .was_dead = item.key.data[LEASE_SIZE - 1] != 0,
                                  .lease_rank = rank};
    read_rest(item, LEASE_SIZE, item.key.data[9], out);
    return true;
}

static void read_place(const struct items *row, struct item place, uint64_t rank, struct queue_message *out)
{
    *out = (struct queue_message){.id = item_key_number(place.key, 1 + TIME_SIZE, 8),
                                  .ready_ms = time_of_place(place.key)};
    if (run_is_leased(place.key.data[0]))
        invariant(read_lease(row, out->id, out), "KV-QUEUE a message in a run of leases has a lease");
    else
        read_rest(place, PLACE_SIZE, place.key.data[0], out);
    out->rank = rank;
}

struct queue_head kv_queue_head(const struct items *row)
{
    if (items_count(row) == 0)
        return (struct queue_head){0};
    const uint8_t *bytes = items_at(row, 0).value.data;
    return (struct queue_head){load_u64(bytes), load_u64(bytes + 8)};
}

bool kv_queue_find_leased(const struct items *row, uint64_t id, struct queue_message *out)
{
    if (!read_lease(row, id, out))
        return false;
    out->rank = rank_from(row, place_key(out));
    return true;
}

/* The first item of the lane's first run from `run` on that is not empty. */
static bool run_head(const struct items *row, enum queue_lane lane, unsigned run, uint64_t *rank, struct item *out)
{
    *rank = rank_from(row, time_key(run, 0));
    if (*rank == items_count(row))
        return false;
    *out = items_at(row, *rank);
    return out->key.data[0] < first_run_of(lane) + RUNS_A_LANE;
}

bool kv_queue_first(const struct items *row, enum queue_lane lane, int64_t now_ms, struct queue_message *out)
{
    struct item head, best = {0};
    uint64_t rank, best_rank = 0;
    out->ready_ms = INT64_MAX;
    for (unsigned run = first_run_of(lane); run_head(row, lane, run, &rank, &head); run++) {
        run = head.key.data[0];
        if (best_rank != 0 && run_priority(run) != run_priority(best.key.data[0]))
            break;
        int64_t time_ms = time_of_place(head.key);
        if (time_ms > now_ms) {
            out->ready_ms = time_ms < out->ready_ms ? time_ms : out->ready_ms;
        } else if (best_rank == 0 || memcmp(head.key.data + 1, best.key.data + 1, PLACE_SIZE - 1) < 0) {
            best = head;
            best_rank = rank;
        }
        if (best_rank != 0 && !run_is_leased(run))
            break;
    }
    if (best_rank != 0)
        read_place(row, best, best_rank, out);
    return best_rank != 0;
}

struct queue_tally kv_queue_tally(const struct items *row, enum queue_lane lane, int64_t now_ms)
{
    struct queue_tally tally = {0};
    struct item head;
    uint64_t begin;
    for (unsigned run = first_run_of(lane); run_head(row, lane, run, &begin, &head); run++) {
        run = head.key.data[0];
        uint64_t later = rank_from(row, time_key(run, now_ms + 1)), end = rank_from(row, time_key(run + 1, 0));
        tally.ready += later - begin;
        *(run_is_leased(run) ? &tally.leased : &tally.delayed) += end - later;
        if (now_ms - time_of_place(head.key) > tally.age_ms)
            tally.age_ms = now_ms - time_of_place(head.key);
    }
    return tally;
}

struct items_cursor kv_queue_walk(const struct items *row, uint64_t *count)
{
    uint64_t begin = rank_from(row, time_key(RUN_FIRST, 0));
    *count = items_count(row) - begin;
    return items_from(row, begin);
}

struct items_cursor kv_queue_walk_lane(const struct items *row, enum queue_lane lane, uint64_t skipped, uint64_t *count)
{
    uint64_t begin = rank_from(row, time_key(first_run_of(lane), 0));
    uint64_t end = rank_from(row, time_key(first_run_of(lane) + RUNS_A_LANE, 0));
    *count = end - begin > skipped ? end - begin - skipped : 0;
    return items_from(row, end - *count);
}

bool kv_queue_next(const struct items *row, struct items_cursor *cursor, struct queue_message *out)
{
    struct item place;
    if (!items_next(cursor, &place))
        return false;
    read_place(row, place, cursor->rank - 1, out);
    return true;
}

/* ---- changing ---- */

void kv_queue_set_head(struct items *row, struct queue_head head)
{
    uint8_t bytes[16];
    store_u64(bytes, head.last_id);
    store_u64(bytes + 8, head.last_serial);
    if (items_count(row) == 0)
        items_insert(row, 0, &(struct item_key){.head_size = 1, .head = {SECTION_HEAD}}, span_of(bytes, sizeof bytes));
    else
        items_assign(row, 0, span_of(bytes, sizeof bytes));
}

void kv_queue_insert(struct items *row, const struct queue_message *message)
{
    struct item_key key = place_key(message);
    uint64_t rank = rank_from(row, key);
    if (message->leased) {
        items_insert(row, rank, &key, (struct span){0});
        key = lease_key(message->id);
        rank = rank_from(row, key);
        key_add(&key, run_and_time(run_of(message), message->ready_ms), 1 + TIME_SIZE);
        key_add(&key, message->stamp, 8);
        key_add(&key, message->was_dead, 1);
    }
    key_add(&key, message->attempts, 4);
    key_add(&key, message->attempts_max, 2);
    key_add(&key, message->hops, 1);
    key.tail = message->cause;
    items_insert(row, rank, &key, message->body);
}

void kv_queue_erase(struct items *row, const struct queue_message *message)
{
    items_erase(row, message->rank, 1);
    if (message->leased)
        items_erase(row, message->lease_rank, 1);
}

static struct span copy_to(uint8_t *place, struct span bytes)
{
    if (bytes.size > 0)
        memcpy(place, bytes.data, bytes.size);
    return span_of(place, bytes.size);
}

void kv_queue_replace(struct items *row, const struct queue_message *found, struct queue_message changed)
{
    uint8_t small[512];
    size_t size = changed.cause.size + changed.body.size;
    uint8_t *copy = size <= sizeof small ? small : heap_alloc(row->pool->heap, size);
    invariant(copy != NULL, "KV-QUEUE room for a message was seen to");
    changed.cause = copy_to(copy, changed.cause);
    changed.body = copy_to(copy + changed.cause.size, changed.body);
    kv_queue_erase(row, found);
    kv_queue_insert(row, &changed);
    if (copy != small)
        heap_free(row->pool->heap, copy);
}

/* ---- excerpts ---- */

static uint64_t copy_message(const struct queue_message *message, struct items *out)
{
    enum { ITEMS_EXTRA_SIZE = 16 };
    if (out != NULL)
        kv_queue_insert(out, message);
    return PLACE_SIZE + LEASE_SIZE + COUNTS_SIZE + ITEMS_EXTRA_SIZE + message->cause.size + message->body.size;
}

uint64_t kv_queue_excerpt(const struct items *row, uint64_t depth, struct span ids, struct items *out)
{
    struct queue_message message;
    uint64_t bytes = 2 * sizeof(struct queue_head);
    if (out != NULL)
        kv_queue_set_head(out, kv_queue_head(row));
    for (uint64_t rank = rank_from(row, time_key(RUN_FIRST, 0)), end; rank < items_count(row); rank = end) {
        end = rank_from(row, time_key(items_at(row, rank).key.data[0] + 1u, 0));
        struct items_cursor cursor = items_from(row, rank);
        while (cursor.rank < end && cursor.rank - rank < depth && kv_queue_next(row, &cursor, &message))
            bytes += copy_message(&message, out);
    }
    for (const uint8_t *id; (id = span_take(&ids, 8)) != NULL;)
        if ((out == NULL || !read_lease(out, load_u64(id), &message)) && read_lease(row, load_u64(id), &message))
            bytes += copy_message(&message, out);
    return bytes;
}

bool kv_queue_splice(struct items *row, const struct items *excerpt, const struct items *changed)
{
    uint64_t last_id = kv_queue_head(row).last_id, count, rank;
    struct items lent = {.pool = row->pool};
    struct queue_message message;
    for (struct items_cursor cursor = kv_queue_walk(excerpt, &count); kv_queue_next(excerpt, &cursor, &message);) {
        struct item_key id = lease_key(message.id);
        message.rank = rank_from(row, place_key(&message));
        message.lease_rank = rank_from(row, id);
        kv_queue_erase(row, &message);
        items_insert(&lent, rank_from(&lent, id), &id, (struct span){0});
    }
    bool fits = kv_queue_head(changed).last_id >= last_id;
    for (struct items_cursor cursor = kv_queue_walk(changed, &count);
         fits && kv_queue_next(changed, &cursor, &message);) {
        struct item_key id = lease_key(message.id);
        fits = message.id > last_id || items_search(&lent, &id, &rank, NULL);
        if (fits)
            kv_queue_insert(row, &message);
    }
    kv_queue_set_head(row, kv_queue_head(changed));
    items_clear(&lent);
    return fits;
}
