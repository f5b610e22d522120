/* Clients take turns at two locks, and count under GUARD: what docs/using/locks.md promises.
 *
 * A client takes a lock, writes once or twice, may renew it, and releases it or forgets to. Its pauses are often longer
 * than its lease. In a request, the word $token stands for the last token that the client was granted. So a plan goes
 * on making sense when the shrinker takes items out, which changes all tokens.
 *
 *     RISE    a token is higher than all that were answered before it was asked for, and no two get the same
 *     HOLDER  no two count on a lock without BOUND at once: from its grant until its release, for half the TTL at most
 *     FENCE   no write is made with a lower token than one before it, and no count is answered twice */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/time.h"
#include "lab/world/workload/workload.h"

enum { BOUND, DETACHED, SHARED_LOCKS, OWN = SHARED_LOCKS };
enum { TTL_MS = 600, WAIT_MS = 900, COUNT_MAX = 1 << 24 };
static const char *const names[SHARED_LOCKS] = {"bound", "detached"};

struct worker {
    enum { ACQUIRES, WRITES, RELEASES } step;
    uint32_t lock;
    int64_t token, counts_until_ns;
    char digits[NUMBER_INTEGER_SIZE_MAX + 1]; /* of the token */
};

struct lock {
    struct grant {
        int64_t token, heard_ns;
    } * grants;
    int64_t *writers; /* the token with which each count was written; 0: nobody has heard */
    uint32_t grant_count, grant_capacity, count, capacity;
    bool wanted_after_heal, granted_after_heal;
};

struct locks {
    struct worker workers[WORLD_CLIENTS_MAX];
    struct lock locks[SHARED_LOCKS];
};

/* ---- what clients ask ---- */

/* To show progress, a client writes under a lock that nobody else wants. */
static bool ask(struct world *world, struct client *client, uint32_t node)
{
    struct worker *worker = &((struct locks *)world->clients_own)->workers[client->number];
    char text[WORKLOAD_TEXT_SIZE], name[24];
    uint64_t drawn = random_below(&client->random, 8);
    if (worker->step == RELEASES && drawn < 4)
        worker->step = drawn == 0 ? ACQUIRES : WRITES;
    uint32_t lock = worker->lock;
    if (worker->step == ACQUIRES)
        lock = world->healed && !client->wrote_after_heal ? OWN : (uint32_t)random_below(&client->random, SHARED_LOCKS);
    if (lock == OWN)
        snprintf(name, sizeof name, "own-%u-%llu", client->number,
                 (unsigned long long)(client->value_number += worker->step == ACQUIRES) % 1000);
    else
        snprintf(name, sizeof name, "%s", names[lock]);
    int ttl_ms = lock == OWN ? 5 * TTL_MS : TTL_MS;
    if (worker->step == ACQUIRES)
        snprintf(text, sizeof text, "LOCK.ACQUIRE %s TTL %d WAIT %d%s", name, ttl_ms, WAIT_MS,
                 lock == BOUND ? " BOUND" : "");
    else if (worker->step == RELEASES)
        snprintf(text, sizeof text, "LOCK.RELEASE %s $token", name);
    else if (drawn == 1)
        snprintf(text, sizeof text, "LOCK.RENEW %s $token TTL %d", name, ttl_ms);
    else
        snprintf(text, sizeof text, "GUARD %s $token INCR %s:count", name, name);
    workload_say(world, client, node, text);
    return true;
}

static uint32_t lock_named(struct span name)
{
    uint32_t lock = 0;
    while (lock < SHARED_LOCKS && !span_equal(name, span_string(names[lock])))
        lock++;
    return lock;
}

static uint64_t asks(struct world *world, struct client *client, struct words *words)
{
    struct worker *worker = &((struct locks *)world->clients_own)->workers[client->number];
    if (words->count < 3 || !span_equal(words->list[2], span_string("$token")))
        return 0;
    snprintf(worker->digits, sizeof worker->digits, "%lld", (long long)worker->token);
    words->list[2] = span_string(worker->digits);
    if (word_is(words->list[0], "LOCK.RELEASE"))
        worker->counts_until_ns = 0;
    return (uint64_t)worker->token;
}

/* ---- what they hear ---- */

/* Each client asks for one at a time, so the highest of the earlier grants is among the last few. */
static void check_rise(struct world *world, struct lock *lock, int64_t token, int64_t asked_ns)
{
    for (uint32_t i = lock->grant_count, older = 0; i > 0 && older < WORLD_CLIENTS_MAX; i--) {
        const struct grant *grant = &lock->grants[i - 1];
        older += grant->heard_ns < asked_ns;
        if (grant->token == token || (grant->heard_ns < asked_ns && grant->token > token))
            world_fail(world, "RISE", "the token %lld is no higher than one before it", (long long)token);
    }
    workload_need_room(array_append(world->heap, &lock->grants, &lock->grant_count, &lock->grant_capacity,
                                    (struct grant){token, world->now_ns}));
}

static void on_grant(struct world *world, struct client *client, const struct expected *expected,
                     const struct words *words, int64_t token)
{
    struct locks *self = world->clients_own;
    struct worker *worker = &self->workers[client->number];
    int64_t ttl_ms = 0;
    *worker = (struct worker){.step = WRITES, .lock = lock_named(words->list[1]), .token = token};
    if (worker->lock == OWN)
        return;
    check_rise(world, &self->locks[worker->lock], token, expected->asked_ns);
    self->locks[worker->lock].granted_after_heal |= world->healed;
    if (worker->lock != DETACHED || words->count != 6 || !number_parse_i64(words->list[3], &ttl_ms) ||
        expected->asked_ns + ttl_ms * NS_PER_MS / 2 <= world->now_ns)
        return;
    for (uint32_t other = 0; other < world->client_count; other++)
        if (self->workers[other].counts_until_ns > world->now_ns)
            world_fail(world, "HOLDER", "clients %u and %u count on the same lock at once", other, client->number);
    worker->counts_until_ns = expected->asked_ns + ttl_ms * NS_PER_MS / 2;
}

/* The count says where the write stands among all others. It is compared with its nearest known neighbours. */
static void on_write(struct world *world, struct lock *lock, uint32_t count, int64_t token)
{
    while (lock->count <= count)
        workload_need_room(array_append(world->heap, &lock->writers, &lock->count, &lock->capacity, 0));
    uint32_t before = count, after = count;
    while (before > 0 && lock->writers[before] == 0)
        before--;
    while (after < lock->count - 1 && lock->writers[after] == 0)
        after++;
    if (lock->writers[count] != 0)
        world_fail(world, "FENCE", "two writes have been answered with the count %u", count);
    if (lock->writers[before] > token || (lock->writers[after] != 0 && lock->writers[after] < token))
        world_fail(world, "FENCE", "a former holder has written after a later one, at the count %u", count);
    lock->writers[count] = token;
}

static bool is_count_of(struct span key, struct span name)
{
    return key.size == name.size + strlen(":count") && memcmp(key.data, name.data, name.size) == 0 &&
           memcmp(key.data + name.size, ":count", strlen(":count")) == 0;
}

static void heard(struct world *world, struct client *client, const struct expected *expected, struct span answer)
{
    struct locks *self = world->clients_own;
    struct worker *worker = &self->workers[client->number];
    struct words words;
    int64_t number = 0;
    (void)words_split(expected->request, &words);
    bool acquires = word_is(words.list[0], "LOCK.ACQUIRE") && (words.count == 6 || words.count == 7);
    bool writes = word_is(words.list[0], "GUARD") && words.count == 5 && word_is(words.list[3], "INCR") &&
                  is_count_of(words.list[4], words.list[1]);
    bool renews = word_is(words.list[0], "LOCK.RENEW"), is_number = workload_number(answer, ':', &number);
    world->history_torn |= !acquires && !writes && !renews && !word_is(words.list[0], "LOCK.RELEASE");
    worker->step = is_number && writes ? RELEASES : is_number && renews && number == 1 ? WRITES : ACQUIRES;
    if (world->history_torn || !(acquires || writes))
        return;
    uint32_t lock = lock_named(words.list[1]);
    if (acquires && lock != OWN && expected->asked_ns - 5 * NS_PER_S > world->heal_at_ns)
        self->locks[lock].wanted_after_heal = true;
    if (acquires && is_number)
        on_grant(world, client, expected, &words, number);
    else if (is_number && lock != OWN && expected->note != 0 && number > 0 && number < COUNT_MAX)
        on_write(world, &self->locks[lock], (uint32_t)number, (int64_t)expected->note);
    client->wrote_after_heal |= writes && is_number && expected->asked_ns >= world->heal_at_ns;
}

static void judge(struct world *world)
{
    const struct locks *self = world->clients_own;
    for (uint32_t lock = 0; lock < SHARED_LOCKS; lock++)
        if (self->locks[lock].wanted_after_heal && !self->locks[lock].granted_after_heal)
            world_violate(world, "PROGRESS", "a lock is granted to nobody, long after everything healed");
}

static const struct dialogue dialogue = {.size = sizeof(struct locks), .asks = asks, .heard = heard, .judge = judge};
const struct workload locks_workload = {.service = "kv", .speaks_resp = true, .ask = ask, .dialogue = &dialogue};
