/* Leases, and the clock on which they run.
 *
 * A lease must not run out because nobody could renew it. So while there are leases the service asks for a tick at
 * short intervals, and an update that comes long after that tick was due proves an outage. The *lease clock* follows
 * the agreed time, but leaves outages out. After a long one every lease also gets its whole time again, as in etcd
 * after an election, because clients need a while to come back. All this follows from the times in the log. */
#include "base/hash.h"
#include "service/names/names_state.h"

enum {
    MS_PER_S = 1000,
    LATE_MS = 100,     /* so much of a tick's delay counts as time */
    OUTAGE_MS = 1000,  /* a longer delay renews all leases */
    PACE_SHARE = 8,    /* a tick is due after this part of the time that the next lease has left, */
    PACE_MS_MIN = 250, /* but not sooner than this, unless the lease ends before */
    EXPIRED_AT_ONCE = 128,
    LEASE_BYTES = 128, /* more than its two items count for */
    LEASE_HEAD_SIZE = 32,
    LISTED_KEY_COST = 64, /* beside its bytes */
};

struct lease {
    int64_t id, ttl, deadline_ms;
};

/* ---- the rows ---- */

static struct lease lease_of(struct item item)
{
    struct wire value = {.rest = item.value};
    struct lease lease = {.id = (int64_t)item_key_number(item.key, 0, 8)};
    lease.ttl = wire_i64(&value);
    lease.deadline_ms = wire_i64(&value);
    return lease;
}

static bool find(struct names *names, int64_t id, struct lease *out)
{
    const struct item_key key = names_number_key(id);
    struct item item;
    uint64_t rank;
    bool found = items_search(names_row(names, ROW_LEASES), &key, &rank, &item);
    *out = found ? lease_of(item) : (struct lease){.id = id};
    return found;
}

bool names_lease_exists(struct names *names, int64_t id)
{
    struct lease lease;
    return find(names, id, &lease);
}

static struct item_key deadline_key(const struct lease *lease)
{
    struct item_key key = names_number_key(lease->deadline_ms);
    item_key_add(&key, (uint64_t)lease->id, 8);
    return key;
}

static void row_set(struct items *row, struct item_key key, struct span value)
{
    uint64_t rank;
    if (items_search(row, &key, &rank, NULL))
        items_assign(row, rank, value);
    else
        items_insert(row, rank, &key, value);
}

static void row_remove(struct items *row, struct item_key key)
{
    uint64_t rank;
    if (items_search(row, &key, &rank, NULL))
        items_erase(row, rank, 1);
}

/* Stores the lease, which has its whole time from that moment on. */
static void begin_at(struct names *names, struct lease lease, int64_t from_ms)
{
    uint8_t value[16];
    row_remove(names_row(names, ROW_DEADLINES), deadline_key(&lease));
    lease.deadline_ms = from_ms + lease.ttl * MS_PER_S;
    wire_put_i64(wire_put_i64(value, lease.ttl), lease.deadline_ms);
    row_set(names_row(names, ROW_LEASES), names_number_key(lease.id), span_of(value, sizeof value));
    row_set(names_row(names, ROW_DEADLINES), deadline_key(&lease), (struct span){0});
}

bool names_lease_next_key(struct items_cursor *cursor, int64_t id, struct span *out)
{
    struct item item;
    if (!items_next(cursor, &item) || (int64_t)item_key_number(item.key, 0, 8) != id)
        return false;
    *out = item.key;
    return span_take(out, 8) != NULL;
}

struct items_cursor names_lease_keys(struct names *names, int64_t id)
{
    const struct item_key first = names_number_key(id);
    uint64_t rank;
    (void)items_search(names_row(names, ROW_ATTACHED), &first, &rank, NULL);
    return items_from(names_row(names, ROW_ATTACHED), rank);
}

/* Is it more work than that to delete its keys? */
static bool is_larger(struct names *names, int64_t id, uint64_t most)
{
    struct items_cursor cursor = names_lease_keys(names, id);
    uint64_t cost = 0, count = 0;
    for (struct span key; names->takes_steps && names_lease_next_key(&cursor, id, &key); count++)
        if (!names_deletion_fits(names, names_ranks(names, key, (struct span){0}), &cost, most) && count > 0)
            return true;
    return false;
}

/* A large lease cannot end while a deletion is pending (names_pending.c). */
static bool must_wait(struct names *names, int64_t id)
{
    return names_has_pending(names) && is_larger(names, id, names->step_bytes);
}

static void delete_keys(struct names *names, int64_t id)
{
    for (;;) {
        struct items_cursor cursor = names_lease_keys(names, id);
        struct span key;
        if (!names_lease_next_key(&cursor, id, &key))
            return;
        const struct ranks ranks = names_ranks(names, key, (struct span){0});
        items_erase(names_row(names, ROW_ATTACHED), cursor.rank - 1, 1);
        (void)names_delete(names, ranks);
    }
}

static void revoke(struct names *names, const struct lease *lease)
{
    if (!names_has_pending(names) && is_larger(names, lease->id, names_tick_bytes(names)))
        names_mark_lease_dead(names, lease->id);
    else
        delete_keys(names, lease->id);
    names_commit(names);
    row_remove(names_row(names, ROW_DEADLINES), deadline_key(lease));
    row_remove(names_row(names, ROW_LEASES), names_number_key(lease->id));
}

/* ---- the clock ---- */

static void advance(const struct names *names, struct names_numbers *numbers, int64_t now_ms)
{
    if (now_ms <= numbers->seen_ms)
        return;
    if (numbers->due_ms != 0) {
        int64_t late_ms = rule_is_off(names->store.spec, SAFEGUARD_NAMES_OUTAGE) ? 0 : now_ms - numbers->due_ms;
        numbers->clock_ms += now_ms - numbers->seen_ms - (late_ms > LATE_MS ? late_ms - LATE_MS : 0);
        if (late_ms > OUTAGE_MS)
            numbers->renewed_ms = numbers->clock_ms;
    }
    numbers->seen_ms = now_ms;
}

void names_clock_advance(struct names *names, int64_t now_ms)
{
    advance(names, &names->state.numbers, now_ms);
}

void names_leases_renew_all(struct names *names)
{
    names->state.numbers.renewed_ms = names->state.numbers.clock_ms;
}

/* The lease with the first stored deadline, without its ttl. */
static bool first_due(struct names *names, struct lease *out)
{
    const struct items *deadlines = names_row(names, ROW_DEADLINES);
    if (items_count(deadlines) == 0)
        return false;
    struct span key = items_at(deadlines, 0).key;
    *out = (struct lease){.deadline_ms = (int64_t)item_key_number(key, 0, 8),
                          .id = (int64_t)item_key_number(key, 8, 8)};
    return true;
}

void names_clock_plan(struct names *names)
{
    struct names_numbers *numbers = &names->state.numbers;
    struct lease first;
    numbers->due_ms = 0;
    if (!first_due(names, &first))
        return;
    int64_t left_ms = first.deadline_ms > numbers->clock_ms ? first.deadline_ms - numbers->clock_ms : 0;
    int64_t pace_ms = left_ms / PACE_SHARE > PACE_MS_MIN ? left_ms / PACE_SHARE : PACE_MS_MIN;
    numbers->due_ms = numbers->seen_ms + (pace_ms < left_ms ? pace_ms : left_ms);
}

/* The renewal after an outage is one number, and reaches a lease's items only when its stored deadline comes. */
static int64_t left_ms_of(const struct names_numbers *numbers, const struct lease *lease)
{
    int64_t renewed_end_ms = numbers->renewed_ms + lease->ttl * MS_PER_S;
    return (renewed_end_ms > lease->deadline_ms ? renewed_end_ms : lease->deadline_ms) - numbers->clock_ms;
}

void names_leases_expire(struct names *names)
{
    const struct names_numbers *numbers = &names->state.numbers;
    struct lease first, lease;
    for (int i = 0; i < EXPIRED_AT_ONCE && first_due(names, &first) && first.deadline_ms <= numbers->clock_ms; i++) {
        bool goes_on = find(names, first.id, &lease) && left_ms_of(numbers, &lease) > 0;
        if (names->deleted_bytes > names_tick_bytes(names) || (!goes_on && must_wait(names, first.id)))
            return;
        items_erase(names_row(names, ROW_DEADLINES), 0, 1);
        if (goes_on)
            begin_at(names, lease, numbers->renewed_ms);
        else
            revoke(names, &lease);
    }
}

/* ---- commands ---- */

/* Returns where the lease begins in the answer. */
static size_t answer(struct names_call *call, const struct lease *lease, int64_t ttl)
{
    size_t at = call->reply->size;
    uint8_t *to = names_reply(call, LEASE_HEAD_SIZE);
    if (to != NULL)
        wire_put_i64(wire_put_i64(wire_put_i64(wire_put_i64(to, lease->id), ttl), lease->ttl), 0);
    return at;
}

static void add_bytes(struct names_call *call, struct span bytes)
{
    uint8_t *to = names_reply(call, 4 + bytes.size);
    if (to != NULL)
        wire_put_bytes(to, bytes);
}

/* A piece of a list: where it begins, and how much work it may be. */
struct listing {
    struct span from;
    uint64_t most;
};

static struct listing read_listing(struct names_call *call, int64_t manner)
{
    if (manner != WIRE_LIST_IN_STEPS || !call->names->takes_steps)
        return (struct listing){.most = UINT64_MAX};
    return (struct listing){.from = call->argument.rest.size > 0 ? wire_bytes(&call->argument) : (struct span){0},
                            .most = call->names->step_bytes};
}

/* Adds the keys of the lease that was answered at that place. */
static void add_keys(struct names_call *call, size_t at, int64_t id, struct listing listing)
{
    struct items *attached = names_row(call->names, ROW_ATTACHED);
    struct item_key first = names_number_key(id);
    struct names_runs dead = {.next = 0};
    struct span key;
    uint64_t rank, cost = 0;
    uint32_t count = 0;
    bool has_more;
    first.tail = listing.from;
    (void)items_search(attached, &first, &rank, NULL);
    struct items_cursor cursor = items_from(attached, rank);
    while ((has_more = names_lease_next_key(&cursor, id, &key)) && cost < listing.most && !call->unbuilt) {
        cost += LISTED_KEY_COST + key.size;
        if (names_runs_have(call->names, &dead, key))
            continue;
        add_bytes(call, key);
        count++;
    }
    if (call->unbuilt)
        return;
    store_u32(call->reply->data + at + LEASE_HEAD_SIZE - 8, count);
    store_u32(call->reply->data + at + LEASE_HEAD_SIZE - 4, (uint32_t)(call->reply->size - at - LEASE_HEAD_SIZE));
    if (has_more)
        add_bytes(call, key);
}

/* Whole seconds, and a moment after a renewal one less than were granted. */
static int64_t seconds_left(const struct names_call *call, const struct lease *lease)
{
    struct names_numbers numbers = call->names->state.numbers;
    advance(call->names, &numbers, call->delivery->time_ns / 1000000);
    int64_t left_ms = left_ms_of(&numbers, lease);
    return left_ms > 0 ? (left_ms - 1) / MS_PER_S : 0;
}

/* The time is part of it, so that a cluster that was restored from a backup gives out no id a second time. */
static int64_t fresh_id(const struct names_call *call)
{
    uint64_t bits = hash_mix((uint64_t)call->delivery->time_ns, call->delivery->index);
    while (bits >> 1 == 0 || names_lease_exists(call->names, (int64_t)(bits >> 1)))
        bits = hash_mix(bits, 1);
    return (int64_t)(bits >> 1);
}

enum names_error names_lease_grant(struct names_call *call)
{
    struct names *names = call->names;
    struct lease lease = {.id = wire_i64(&call->argument)};
    lease.ttl = wire_i64(&call->argument);
    if (!wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    if (lease.ttl > NAMES_TTL_MAX)
        return NAMES_TTL_TOO_LARGE;
    if (names_lease_exists(names, lease.id))
        return NAMES_LEASE_EXISTS;
    if (lease.id != 0 && lease.id == names_dead_lease(names, NULL))
        return names_wait(call);
    if (!names_has_room(call, LEASE_BYTES))
        return NAMES_NO_SPACE;
    lease.id = lease.id != 0 ? lease.id : fresh_id(call);
    lease.ttl = lease.ttl > NAMES_TTL_MIN ? lease.ttl : NAMES_TTL_MIN;
    begin_at(names, lease, names->state.numbers.clock_ms);
    (void)answer(call, &lease, lease.ttl);
    return NAMES_OK;
}

/* It looks at the changes since then if the history has them and the lease has many keys, and else at those keys. */
static bool has_key_put_after(struct names *names, int64_t id, int64_t revision)
{
    if (revision >= names->state.numbers.revision)
        return false;
    struct names_kv kv;
    if (revision >= names->state.numbers.compacted && is_larger(names, id, names->step_bytes)) {
        struct items_cursor cursor = items_from(names_row(names, ROW_HISTORY), names_history_rank(names, revision + 1));
        for (struct item item; items_next(&cursor, &item);) {
            const struct names_change change = names_change_of(item);
            if (change.kind != CHANGE_DELETED && names_get(names, change.key, &kv) && kv.lease == id)
                return true;
        }
        return false;
    }
    struct items_cursor cursor = names_lease_keys(names, id);
    for (struct span key; names_lease_next_key(&cursor, id, &key);)
        if (names_get(names, key, &kv) && kv.mod_revision > revision)
            return true;
    return false;
}

enum names_error names_lease_revoke(struct names_call *call)
{
    struct lease lease;
    bool found = find(call->names, wire_i64(&call->argument), &lease);
    int64_t as_of = call->argument.rest.size > 0 ? wire_i64(&call->argument) : INT64_MAX;
    if (!wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    if (!found)
        return NAMES_LEASE_NOT_FOUND;
    if (has_key_put_after(call->names, lease.id, as_of))
        return NAMES_LEASE_CHANGED;
    if (must_wait(call->names, lease.id))
        return names_wait(call);
    revoke(call->names, &lease);
    return NAMES_OK;
}

enum names_error names_lease_renew(struct names_call *call)
{
    struct lease lease;
    bool found = find(call->names, wire_i64(&call->argument), &lease);
    if (!wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    if (found)
        begin_at(call->names, lease, call->names->state.numbers.clock_ms);
    (void)answer(call, &lease, lease.ttl);
    return NAMES_OK;
}

enum names_error names_lease_time(struct names_call *call)
{
    struct lease lease;
    bool found = find(call->names, wire_i64(&call->argument), &lease);
    int64_t manner = wire_i64(&call->argument);
    const struct listing listing = read_listing(call, manner);
    if (!wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    size_t at = answer(call, &lease, found ? seconds_left(call, &lease) : -1);
    if (found && manner != 0)
        add_keys(call, at, lease.id, listing);
    return NAMES_OK;
}

/* The row has the negative ids last. So the list begins in its middle, and goes round. */
enum names_error names_lease_list(struct names_call *call)
{
    const struct items *leases = names_row(call->names, ROW_LEASES);
    const struct listing listing = read_listing(call, call->argument.rest.size > 0 ? wire_i64(&call->argument) : 0);
    int64_t from = listing.from.size == 8 ? (int64_t)item_key_number(listing.from, 0, 8) : INT64_MIN;
    const struct item_key lowest = names_number_key(INT64_MIN), sought = names_number_key(from);
    uint64_t all = items_count(leases), negative, first;
    (void)items_search(leases, &lowest, &negative, NULL);
    (void)items_search(leases, &sought, &first, NULL);
    uint64_t left = (from < 0 ? all : 0) + negative - first;
    uint64_t count = left < listing.most / LEASE_BYTES ? left : listing.most / LEASE_BYTES;
    count += count == 0 && left > 0;
    uint8_t *to = names_reply(call, 4);
    if (to != NULL)
        store_u32(to, (uint32_t)count);
    for (uint64_t i = 0; i < count && !call->unbuilt; i++) {
        const struct lease lease = lease_of(items_at(leases, (first + i) % all));
        (void)answer(call, &lease, seconds_left(call, &lease));
    }
    if (count < left)
        add_bytes(call, items_at(leases, (first + count) % all).key);
    return NAMES_OK;
}
