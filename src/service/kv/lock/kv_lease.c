/* The rows of leases (kv_lease.h), and what ends a lease without its holder: time, and the loss of its node. */
#include "service/kv/lock/kv_lease.h"

#include "base/panic.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/wait/kv_wait.h"

enum { RECORD_HEAD_SIZE = 17, RECORD_HEAD_SIZE_MAX = 33, LISTING_HEAD_SIZE = 5, STEPS_A_DELIVERY_MAX = 64 };
enum { FLAG_DETACHED = 1, FLAG_GOES_ON = 2, FLAG_BOUND = 4 };
enum { TTL_STEPS = 8, STEP_MS_MIN = 50, TICK_LATE_MS_MAX = 20 }; /* so much counts, since no tick is punctual */

static const char LEASES[] = "leases", TOKEN[] = "token", AWAITED[] = "awaited nodes";

/* ---- names and tokens ---- */

void kv_lock_open(struct kv *kv, uint32_t db, struct span name, struct lock *out)
{
    invariant(name.size <= LOCK_NAME_SIZE_MAX, "KV-LOCK the size of a name was checked");
    out->kv = kv;
    out->key_size = LOCK_KEY_HEAD_SIZE + name.size;
    memcpy(out->key, "lock:", LOCK_KEY_HEAD_SIZE - 1);
    out->key[LOCK_KEY_HEAD_SIZE - 1] = (uint8_t)db;
    if (name.size > 0)
        memcpy(out->key + LOCK_KEY_HEAD_SIZE, name.data, name.size);
}

bool kv_lock_read(struct kv_call *call, struct lock *out)
{
    struct span name = kv_call_next(call);
    if (name.size > LOCK_NAME_SIZE_MAX) {
        kv_call_error(call, "ERR the name of a lock is over the limit of 1024 bytes");
        return false;
    }
    kv_lock_open(call->kv, call->db, name, out);
    return true;
}

bool kv_token_read(struct kv_call *call, uint64_t *out)
{
    return kv_argument_digits(kv_call_next(call), out) ||
           !kv_call_failed(call, "ERR the token is not a number; give the one that LOCK.ACQUIRE answered");
}

struct spot kv_lock_spot(const struct lock *lock)
{
    struct span name = span_of(lock->key + LOCK_KEY_HEAD_SIZE, lock->key_size - LOCK_KEY_HEAD_SIZE);
    return kv_store_find(lock->kv, lock->key[LOCK_KEY_HEAD_SIZE - 1], name);
}

static struct item_key token_key(uint64_t token)
{
    struct item_key key = {0};
    item_key_add(&key, token, 8);
    return key;
}

static uint64_t last_token_in(const struct items *row)
{
    return items_count(row) > 0 ? item_key_number(items_at(row, 0).key, 0, 8) : 0;
}

static void store_token(struct kv_value *row, uint64_t token)
{
    uint64_t count = items_count(&row->items);
    struct item_key key = token_key(token);
    items_insert(kv_value_edit(row), count, &key, (struct span){0});
    if (count > 0)
        items_erase(kv_value_edit(row), 0, count);
    kv_value_done(row, NULL);
}

uint64_t kv_token_next(struct kv *kv)
{
    struct kv_value row = kv_value_own(kv, TOKEN);
    uint64_t now_us = (uint64_t)(kv->now_ns / NS_PER_US), last = last_token_in(&row.items);
    uint64_t token = now_us > last ? now_us : last + 1;
    store_token(&row, token);
    return token;
}

uint64_t kv_token_last(const struct kv *kv)
{
    const struct items row = kv_row_items(kv, TOKEN);
    return last_token_in(&row);
}

void kv_token_raise(struct kv *kv, uint64_t token)
{
    struct kv_value row = kv_value_own(kv, TOKEN);
    if (token > last_token_in(&row.items))
        store_token(&row, token);
}

void kv_token_forget(struct kv *kv)
{
    kv_row_clear(kv, TOKEN);
}

/* ---- time ---- */

static struct countdown count_down(int64_t left_ns, int64_t step_ns, int64_t now_ns)
{
    int64_t next_ns = left_ns < step_ns ? left_ns : step_ns;
    return (struct countdown){.due_ns = now_ns < SERVICE_NO_TICK - next_ns ? now_ns + next_ns : SERVICE_NO_TICK - 1,
                              .left_ns = left_ns - next_ns,
                              .step_ns = step_ns};
}

struct countdown kv_countdown_begin(int64_t ttl_ns, int64_t now_ns)
{
    int64_t step_ns = ttl_ns / TTL_STEPS;
    return count_down(ttl_ns, step_ns > STEP_MS_MIN * NS_PER_MS ? step_ns : STEP_MS_MIN * NS_PER_MS, now_ns);
}

int64_t kv_countdown_left_ns(const struct countdown *time, int64_t now_ns)
{
    int64_t late_ns = now_ns - time->due_ns;
    int64_t left_ns = time->left_ns - (late_ns < TICK_LATE_MS_MAX * NS_PER_MS ? late_ns : TICK_LATE_MS_MAX * NS_PER_MS);
    return left_ns > 0 ? left_ns : 0;
}

/* ---- the leases of a name ---- */

static struct kv_value row_of(const struct lock *lock)
{
    struct spot spot = kv_store_find(lock->kv, KV_OWN, span_of(lock->key, lock->key_size));
    return kv_value_at(lock->kv, &spot, TYPE_LIST);
}

static struct lease lease_in(struct item item)
{
    const uint8_t *record = item.value.data;
    bool goes_on = (record[16] & FLAG_GOES_ON) != 0;
    return (struct lease){.token = item_key_number(item.key, 0, 8),
                          .time.due_ns = (int64_t)load_u64(record),
                          .time.left_ns = goes_on ? (int64_t)load_u64(record + RECORD_HEAD_SIZE) : 0,
                          .time.step_ns = goes_on ? (int64_t)load_u64(record + RECORD_HEAD_SIZE + 8) : 0,
                          .permits = load_u32(record + 8),
                          .node = load_u32(record + 12),
                          .binding = (record[16] & FLAG_BOUND) != 0      ? BINDING_BOUND
                                     : (record[16] & FLAG_DETACHED) != 0 ? BINDING_DETACHED
                                                                         : BINDING_UNSAID,
                          .value = kv_key_name(item.value, goes_on ? RECORD_HEAD_SIZE_MAX : RECORD_HEAD_SIZE)};
}

static struct span lease_encode(const struct lease *lease, uint8_t record[RECORD_HEAD_SIZE_MAX + LOCK_VALUE_SIZE_MAX])
{
    bool goes_on = lease->time.left_ns > 0;
    size_t head_size = goes_on ? RECORD_HEAD_SIZE_MAX : RECORD_HEAD_SIZE;
    store_u64(record, (uint64_t)lease->time.due_ns);
    store_u32(record + 8, lease->permits);
    store_u32(record + 12, lease->node);
    record[16] = (lease->binding == BINDING_DETACHED ? FLAG_DETACHED : 0) |
                 (lease->binding == BINDING_BOUND ? FLAG_BOUND : 0) | (goes_on ? FLAG_GOES_ON : 0);
    store_u64(record + RECORD_HEAD_SIZE, (uint64_t)lease->time.left_ns);
    store_u64(record + RECORD_HEAD_SIZE + 8, (uint64_t)lease->time.step_ns);
    if (lease->value.size > 0)
        memcpy(record + head_size, lease->value.data, lease->value.size);
    return span_of(record, head_size + lease->value.size);
}

uint64_t kv_lease_count(const struct lock *lock)
{
    struct items row = row_of(lock).items;
    return items_count(&row);
}

struct lease kv_lease_at(const struct lock *lock, uint64_t rank)
{
    struct items row = row_of(lock).items;
    return lease_in(items_at(&row, rank));
}

static bool search(const struct items *row, uint64_t token, uint64_t *rank, struct lease *out)
{
    struct item_key key = token_key(token);
    struct item item;
    if (!items_search(row, &key, rank, &item))
        return false;
    *out = lease_in(item);
    return true;
}

bool kv_lease_find(const struct lock *lock, uint64_t token, struct lease *out)
{
    struct items row = row_of(lock).items;
    uint64_t rank;
    return search(&row, token, &rank, out) && kv_countdown_left_ns(&out->time, lock->kv->now_ns) > 0;
}

/* Puts a lease into the row of all, or takes it out. */
static void list(const struct lock *lock, const struct lease *lease, bool listed)
{
    struct kv_value all = kv_value_own(lock->kv, LEASES);
    struct item_key key = {0};
    uint64_t rank;
    item_key_add(&key, (uint64_t)lease->time.due_ns, 8);
    item_key_add(&key, lease->token, 8);
    invariant(items_search(&all.items, &key, &rank, NULL) != listed, "KV-LOCK each lease is listed once");
    if (listed) {
        uint8_t listing[LISTING_HEAD_SIZE + LOCK_NAME_SIZE_MAX];
        size_t size = lock->key_size - (LOCK_KEY_HEAD_SIZE - 1);
        store_u32(listing, lease->node);
        memcpy(listing + 4, lock->key + LOCK_KEY_HEAD_SIZE - 1, size);
        items_insert(kv_value_edit(&all), rank, &key, span_of(listing, 4 + size));
    } else {
        items_erase(kv_value_edit(&all), rank, 1);
    }
    kv_value_done(&all, NULL);
    kv_leases_load(lock->kv);
}

static void stir(const struct lock *lock)
{
    struct spot spot = kv_lock_spot(lock);
    kv_wait_stir(lock->kv, &spot);
}

/* Shards give out tokens independently, so after a transfer two leases may have the same one. They are then kept apart
 * by a nanosecond of their time. */
static struct lease with_own_listing(const struct lock *lock, struct lease lease)
{
    for (struct span other; lock->kv->shard.transfer.number != 0;
         lease.time.due_ns += lease.time.due_ns < SERVICE_NO_TICK / 2 ? 1 : -1) {
        struct item_key key = {0};
        item_key_add(&key, (uint64_t)lease.time.due_ns, 8);
        item_key_add(&key, lease.token, 8);
        if (!kv_row_get(lock->kv, LEASES, key, &other) ||
            span_equal(kv_key_name(other, 4), kv_key_name(span_of(lock->key, lock->key_size), LOCK_KEY_HEAD_SIZE - 1)))
            break;
    }
    return lease;
}

void kv_lease_store(const struct lock *lock, const struct lease *wanted)
{
    const struct lease unique = with_own_listing(lock, *wanted), *lease = &unique;
    uint8_t record[RECORD_HEAD_SIZE_MAX + LOCK_VALUE_SIZE_MAX];
    struct span bytes = lease_encode(lease, record);
    struct kv_value row = row_of(lock);
    struct item_key key = token_key(lease->token);
    struct lease old;
    uint64_t rank;
    bool replaces = search(&row.items, lease->token, &rank, &old);
    if (replaces)
        items_assign(kv_value_edit(&row), rank, bytes);
    else
        items_insert(kv_value_edit(&row), rank, &key, bytes);
    kv_value_done(&row, NULL);
    if (replaces)
        list(lock, &old, false);
    else
        stir(lock);
    list(lock, lease, true);
}

void kv_lease_end(const struct lock *lock, const struct lease *lease)
{
    struct kv_value row = row_of(lock);
    struct item_key key = token_key(lease->token);
    uint64_t rank;
    invariant(items_search(&row.items, &key, &rank, NULL), "KV-LOCK a lease ends once");
    items_erase(kv_value_edit(&row), rank, 1);
    kv_value_done(&row, NULL);
    list(lock, lease, false);
    stir(lock);
}

/* ---- the leases of all names ---- */

static uint32_t listed_node(struct item listing)
{
    return load_u32(listing.value.data);
}

static struct lease listed_lease(struct kv *kv, struct item listing, struct lock *lock)
{
    kv_lock_open(kv, listing.value.data[4], kv_key_name(listing.value, LISTING_HEAD_SIZE), lock);
    struct items row = row_of(lock).items;
    struct lease lease = {0};
    uint64_t rank;
    invariant(search(&row, item_key_number(listing.key, 8, 8), &rank, &lease), "KV-LOCK what is listed is a lease");
    return lease;
}

/* A transfer has closed its name, which must not change now. */
static bool is_closed(const struct kv *kv, struct item listing)
{
    return kv->shard.transfer.phase == SLICE_CLOSED &&
           transfer_freezes(kv, kv_key_name(listing.value, LISTING_HEAD_SIZE));
}

static void end_listed(struct kv *kv, struct item listing)
{
    struct lock lock;
    struct lease lease = listed_lease(kv, listing, &lock);
    kv_lease_end(&lock, &lease);
}

static void end_step(struct kv *kv, struct item listing)
{
    struct lock lock;
    struct lease lease = listed_lease(kv, listing, &lock);
    int64_t left_ns = kv_countdown_left_ns(&lease.time, kv->now_ns);
    if (left_ns == 0) {
        kv_lease_end(&lock, &lease);
        return;
    }
    lease.time = count_down(left_ns, lease.time.step_ns, kv->now_ns);
    kv_lease_store(&lock, &lease);
}

void kv_leases_load(struct kv *kv)
{
    struct items all = kv_row_items(kv, LEASES);
    kv->lease_due_ns = items_count(&all) == 0 ? SERVICE_NO_TICK : (int64_t)item_key_number(items_at(&all, 0).key, 0, 8);
    int64_t opens_ns = kv->shard.transfer.until_ms * NS_PER_MS;
    if (kv->lease_due_ns < opens_ns && is_closed(kv, items_at(&all, 0)))
        kv->lease_due_ns = opens_ns;
}

void kv_leases_expire(struct kv *kv)
{
    for (int i = 0; i < STEPS_A_DELIVERY_MAX && kv->lease_due_ns <= kv->now_ns; i++) {
        struct items all = kv_row_items(kv, LEASES);
        if (items_count(&all) > 0) /* else the time has reached its very end */
            end_step(kv, items_at(&all, 0));
    }
}

static struct item_key node_key(uint32_t node)
{
    struct item_key key = {0};
    item_key_add(&key, node, 4);
    return key;
}

void kv_leases_await_node(struct kv *kv, uint32_t node)
{
    kv_row_put(kv, AWAITED, node_key(node), (struct span){0});
}

bool kv_leases_need_view(const struct kv *kv)
{
    return kv_row_count(kv, AWAITED) > 0;
}

bool kv_leases_node_is_awaited(const struct kv *kv, uint32_t node)
{
    return kv_leases_need_view(kv) && kv_row_get(kv, AWAITED, node_key(node), &(struct span){0});
}

static bool is_in_view(const struct news *news, uint32_t node)
{
    for (uint32_t i = 0; i < news->view.count; i++)
        if (news->view.members[i].node == node)
            return true;
    return false;
}

/* Another start of a node ends nothing: its clients may have kept their connections, or be about to come back. */
void kv_leases_hear(struct kv *kv, const struct news *news)
{
    if (news->kind != NEWS_VIEW)
        return;
    for (uint32_t i = 0; i < news->view.count && kv_leases_need_view(kv); i++)
        (void)kv_row_remove(kv, AWAITED, node_key(news->view.members[i].node));
    struct kv_row_walk walk = kv_row_walk(kv, LEASES, (struct item_key){0});
    for (struct item listing; kv_row_next(&walk, &listing);) {
        uint32_t node = listed_node(listing);
        if (node == 0 || is_in_view(news, node) || kv_leases_node_is_awaited(kv, node) || is_closed(kv, listing))
            continue;
        struct lock lock;
        struct lease lease = listed_lease(kv, listing, &lock);
        if (kv_lease_may_end_with_node(kv, &lease))
            kv_lease_end(&lock, &lease);
    }
}

bool kv_leases_have_prefix(const struct kv *kv, struct span prefix)
{
    struct items all = kv_row_items(kv, LEASES);
    struct items_cursor cursor = items_from(&all, 0);
    for (struct item listing; items_next(&cursor, &listing);) {
        struct span name = kv_key_name(listing.value, LISTING_HEAD_SIZE);
        if (name.size >= prefix.size && memcmp(name.data, prefix.data, prefix.size) == 0)
            return true;
    }
    return false;
}

static bool is_bound(struct item listing, struct span node)
{
    return span_equal(span_of(listing.value.data, 4), node);
}

void kv_lock_bound(struct kv_call *call)
{
    struct span node = kv_call_next(call);
    struct items all = kv_row_items(call->kv, LEASES);
    struct items_cursor cursor = items_from(&all, 0);
    bool bound = false;
    for (struct item listing; !bound && items_next(&cursor, &listing);)
        bound = is_bound(listing, node);
    kv_call_count(call, bound);
}

static void unbind(struct kv *kv, struct item listing)
{
    struct lock lock;
    struct lease lease = listed_lease(kv, listing, &lock);
    lease.node = 0;
    kv_lease_store(&lock, &lease);
}

void kv_leases_unbind_all(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, LEASES, (struct item_key){0});
    for (struct item listing; kv_row_next(&walk, &listing);)
        if (listed_node(listing) != 0)
            unbind(kv, listing);
}

void kv_leases_shed(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, LEASES, (struct item_key){0});
    for (struct item listing; kv_row_next(&walk, &listing);)
        if (!kv_shard_owns(&kv->shard, kv_key_name(listing.value, LISTING_HEAD_SIZE)))
            end_listed(kv, listing);
}

void kv_lock_unbind(struct kv_call *call)
{
    struct span node = kv_call_next(call);
    struct kv_row_walk walk = kv_row_walk(call->kv, LEASES, (struct item_key){0});
    for (struct item listing; kv_row_next(&walk, &listing);)
        if (is_bound(listing, node) && !is_closed(call->kv, listing))
            unbind(call->kv, listing);
    kv_call_ok(call);
}

/* ---- transfers ---- */

bool kv_lock_name_in(struct span row, struct span *name)
{
    bool is_lock = row.size >= LOCK_KEY_HEAD_SIZE && row.size <= LOCK_KEY_HEAD_SIZE + LOCK_NAME_SIZE_MAX &&
                   memcmp(row.data, "lock:", LOCK_KEY_HEAD_SIZE - 1) == 0 &&
                   row.data[LOCK_KEY_HEAD_SIZE - 1] < KV_DATABASES;
    if (is_lock)
        *name = kv_key_name(row, LOCK_KEY_HEAD_SIZE);
    return is_lock;
}

static bool open_emptied(struct kv *kv, struct span row, struct lock *lock)
{
    struct span name;
    if (!kv_lock_name_in(row, &name))
        return false;
    kv_lock_open(kv, row.data[LOCK_KEY_HEAD_SIZE - 1], name, lock);
    while (kv_lease_count(lock) > 0) {
        struct lease lease = kv_lease_at(lock, 0);
        kv_lease_end(lock, &lease);
    }
    return true;
}

bool kv_lock_forget(struct kv *kv, struct span row)
{
    return open_emptied(kv, row, &(struct lock){0});
}

static bool is_lease(struct item item)
{
    size_t size = item.value.size;
    return item.key.size == 8 && size >= RECORD_HEAD_SIZE &&
           size >= ((item.value.data[16] & FLAG_GOES_ON) != 0 ? RECORD_HEAD_SIZE_MAX : RECORD_HEAD_SIZE) &&
           lease_in(item).value.size <= LOCK_VALUE_SIZE_MAX && lease_in(item).time.due_ns >= 0;
}

/* A step keeps the time that it had left, whatever the two groups' clocks say. */
bool kv_lock_adopt(struct kv *kv, struct span row, const struct items *leases, int64_t now_ns)
{
    struct items_cursor cursor = items_from(leases, 0);
    struct lock lock;
    if (now_ns < 0 || !open_emptied(kv, row, &lock))
        return false;
    for (struct item item; items_next(&cursor, &item);) {
        if (!is_lease(item))
            return false;
        struct lease lease = lease_in(item);
        int64_t step_left_ns = lease.time.due_ns > now_ns ? lease.time.due_ns - now_ns : 0;
        lease.time.due_ns = count_down(step_left_ns, step_left_ns, kv->now_ns).due_ns;
        lease.node = 0;
        kv_lease_store(&lock, &lease);
    }
    return true;
}
