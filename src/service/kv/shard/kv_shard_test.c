/* A keyspace as a shard. A parent and its twin get the same commands until they divide at slot 8192.
 *
 * The keys b and c have slots below that, and a and d above. */
#include "service/directory/directory.h"
#include "service/kv/limits/kv_evict.h"
#include "service/kv/kv_exec.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/transfer/transfer_settle.h"
#include "service/kv/tx/tx_test.h"
#include "service/kv/tx/tx_driven.h"

enum { MIDDLE = 8192, PARENT = 0, TWIN = 1, SIDES = 2 };

static void say(struct kv_test *test, uint16_t op, const uint32_t *numbers, uint32_t count)
{
    buffer_clear(&test->command);
    assert_true(split_command_encode(&test->command, op, numbers, count));
    kv_test_deliver(test, false);
    assert_string_equal(kv_test_text(test), "+OK|");
}

static void split(struct kv_test *test, uint32_t heir, uint32_t slot)
{
    say(test, OP_SPLIT_NOW, (uint32_t[]){heir, slot, 1, 2, 3}, 5);
    say(test, OP_SPLIT_DIVIDE, (uint32_t[]){1}, 1);
}

static void confirm(struct kv_test *test)
{
    say(test, OP_SPLIT_CONFIRM, &test->kv->shard.split.heir, 1);
}

static void shed(struct kv_test *test)
{
    say(test, OP_SPLIT_SHED, (uint32_t[]){0}, 1);
}

/* With the hidden keys. */
static uint64_t stored(const struct kv_test *test)
{
    return test->kv->databases[0]->table->count + test->kv->databases[1]->table->count;
}

static struct kv_test *start_default(void)
{
    static const uint32_t members[] = {1, 2, 3};
    struct kv_test *test = kv_test_start();
    test->spec.member_count = 3;
    test->spec.members = members;
    return test;
}

/* The shard that has taken all slots from `default`. */
static struct kv_test *start(int side)
{
    struct kv_test *test = start_default();
    test->spec.is_shard = true;
    test->spec.first_slot = side == TWIN ? MIDDLE : 0;
    split(test, 1, 0);
    shed(test);
    expect(test, "MSET a 1 b 2 c 3", "+OK|");
    return test;
}

static const char *for_all_shards(struct kv_test *test, uint16_t op, const char *line)
{
    struct buffer inner = {.heap = test->other};
    kv_test_encode(&inner, line);
    buffer_clear(&test->command);
    size_t at = command_begin(&test->command, op, 0, 1);
    command_argument(&test->command, buffer_span(&inner));
    command_end(&test->command, at);
    kv_test_deliver(test, op == OP_SHARD_READ);
    return kv_test_text(test);
}

static void test_each_side_refuses_the_others_keys(void **state)
{
    (void)state;
    struct kv_test *parent = start(PARENT), *heir = start(TWIN);
    split(parent, 2, MIDDLE);
    split(heir, 2, MIDDLE);
    expect(parent, "GET b", "$1|2|");
    expect(parent, "GET a", "?moved 2");
    expect(parent, "DEL b a", "?moved 2");
    expect(parent, "EXISTS b", ":1|");
    expect(heir, "GET a", "$1|1|");
    expect(heir, "SET b 0", "?moved 0");
    kv_test_free(parent);
    kv_test_free(heir);
}

static void test_a_refused_command_is_not_overtaken(void **state)
{
    static const char *const without[] = {SHARD_REFUSAL_OVERTAKEN, NULL};
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        struct kv_test *parent = start(PARENT);
        parent->spec.rules_off = broken ? without : NULL;
        split(parent, 2, MIDDLE);
        expect(parent, "SET a data", "?moved 2");
        parent->flags = KV_FLAG_FOLLOWS;
        expect(parent, "SET b ready", broken ? "+OK|" : SERVICE_DEFERRED);
        kv_test_free(parent);
    }
}

static void test_a_waiter_for_a_key_of_the_heir_is_handed_back(void **state)
{
    static const char *const without[] = {SHARD_WAITERS_KEPT, NULL};
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        struct kv_waiters clients;
        struct kv_test *parent = start(PARENT);
        parent->spec.rules_off = broken ? without : NULL;
        kv_waiters_join(&clients, parent);
        kv_waiters_ask(&clients, 1, "BLPOP {a}queue 0");
        kv_waiters_ask(&clients, 2, "BLPOP {b}queue 0");
        split(parent, 2, MIDDLE);
        assert_int_equal(shard_is_refusal(span_string(clients.answers[1])), !broken);
        expect_later(&clients, 2, "");
        kv_test_free(parent);
    }
}

static void test_any_key_of_a_waiting_command_counts(void **state)
{
    static const char *const lines[] = {"BLMOVE {b}list {a}list LEFT RIGHT 0",
                                        "BRPOPLPUSH {b}list {a}list 0",
                                        "BLMOVE {a}list {b}list LEFT RIGHT 0",
                                        "BLMPOP 0 2 {b}list {a}list LEFT",
                                        "BZPOPMIN {b}zset {a}zset 0",
                                        "XREAD BLOCK 0 STREAMS {b}stream {a}stream $ $",
                                        "XREADGROUP GROUP g c BLOCK 0 STREAMS {a}stream >",
                                        "QUEUE.GET {a}queue WAIT 0",
                                        "LOCK.OBSERVE {a}lock 0 WAIT 0",
                                        "LOCK.BARRIER {a}lock 2 WAIT 0"};
    enum { COUNT = sizeof lines / sizeof lines[0], STAYS = COUNT + 1 };
    (void)state;
    struct kv_waiters clients;
    struct kv_test *parent = start(PARENT);
    kv_waiters_join(&clients, parent);
    expect(parent, "XGROUP CREATE {a}stream g $ MKSTREAM", "+OK|");
    for (uint64_t client = 1; client <= STAYS; client++) {
        kv_waiters_ask(&clients, client, client == STAYS ? "BLMOVE {b}list {c}list LEFT RIGHT 0" : lines[client - 1]);
        expect_later(&clients, client, "");
    }
    split(parent, 2, MIDDLE);
    for (uint64_t client = 1; client <= COUNT; client++)
        assert_int_equal(shard_refusal_heir(span_string(clients.answers[client])), 2);
    expect_later(&clients, STAYS, "");
    kv_test_free(parent);
}

/* The split aborts a transaction, which stirs all databases, and then hands the last waiter back. */
static void test_a_restored_parent_serves_the_next_waiter_alike(void **state)
{
    (void)state;
    struct group parents[2];
    for (int restored = 0; restored < 2; restored++) {
        struct group *parent = &parents[restored];
        group_join(parent, AWAY, start(PARENT));
        expect(parent->test, "CONFIGURE maxmemory-policy 2 lfu-log-factor 0", "+OK|");
        expect(parent->test, "XGROUP CREATE {b}stream g $ MKSTREAM", "+OK|");
        kv_waiters_ask(&parent->clients, 1, "BLMOVE {a}from {a}to LEFT LEFT 0");
        expect_step(parent, "RPUSH {a}to x", ":1|", .id = 1, .flags = TX_FIRST);
        expect(parent->test, "RPUSH {a}from y", ":1|");
        split(parent->test, 2, MIDDLE);
        assert_int_equal(parent->test->kv->waiting.count, 0);
        if (restored)
            group_restart(parent);
        kv_waiters_ask(&parent->clients, 2, "XREADGROUP GROUP g c BLOCK 0 STREAMS {b}stream >");
    }
    assert_int_equal(kv_service.digest(parents[0].test->kv), kv_service.digest(parents[1].test->kv));
    kv_test_free(parents[0].test);
    kv_test_free(parents[1].test);
}

static void test_a_cancelled_split_never_divides(void **state)
{
    (void)state;
    struct kv_test *test = start(PARENT);
    say(test, OP_SPLIT_CANCEL, (uint32_t[]){2, MIDDLE}, 2);
    split(test, 2, MIDDLE);
    expect(test, "GET a", "$1|1|");
    split(test, 3, MIDDLE);
    expect(test, "GET a", "?moved 3");
    kv_test_free(test);
}

static void test_hidden_keys_are_invisible(void **state)
{
    (void)state;
    struct kv_test *test = start(TWIN), *plain = kv_test_start();
    char digest[64];
    expect(plain, "SET a 1", "+OK|");
    memcpy(digest, kv_test_run(plain, "contents"), KV_DIGEST_SIZE + 4);
    expect(test, "PEXPIRE c 1000", ":1|");
    split(test, 2, MIDDLE);
    for (int dropped = 0; dropped < 2; dropped++) {
        struct service_figures figures;
        kv_service.figures(test->kv, &figures);
        assert_int_equal(stored(test), dropped ? 1 : 3);
        assert_int_equal(kv_service.item_count(test->kv), 1);
        assert_int_equal(figures.databases[0].keys, 1);
        expect(test, "DBSIZE", ":1|");
        expect(test, "KEYS *", "*1|$1|a|");
        expect(test, "SCAN 0", "*2|$1|0|*1|$1|a|");
        for (test->random = 0; test->random < 20; test->random++)
            expect(test, "RANDOMKEY", "$1|a|");
        assert_memory_equal(kv_test_run(test, "contents"), digest, KV_DIGEST_SIZE + 4);
        assert_int_equal(kv_shard_count_keys(test->kv, 0).expiring, 0);
        shed(test);
    }
    kv_test_free(test);
    kv_test_free(plain);
}

static void test_only_the_owner_tells_of_an_expiry(void **state)
{
    (void)state;
    for (int side = 0; side < SIDES; side++) {
        struct kv_test *test = start(side);
        expect(test, "PEXPIRE a 1000", ":1|");
        expect(test, "HSET d field 1", ":1|");
        expect(test, "HPEXPIRE d 1000 FIELDS 1 field", "*1|:1|");
        split(test, 2, MIDDLE);
        test->kv->settings[KV_EVENTS] = NOTIFY_KEYSPACE | NOTIFY_EXPIRED | NOTIFY_HASH | NOTIFY_GENERIC;
        test->notices_wanted = WANTS_MESSAGES | WANTS_KEYS;
        kv_test_pass(test, 2000);
        kv_test_tick(test);
        assert_int_equal(stored(test), 2);
        assert_int_equal(test->kv->notices.size > 0, side == TWIN);
        assert_int_equal(test->kv->figures.expired, side == TWIN);
        kv_test_free(test);
    }
}

static void test_keys_are_counted_and_dropped_across_a_swap(void **state)
{
    (void)state;
    enum { MANY = 3000 };
    struct kv_test *test = start(PARENT);
    char line[64];
    test->flags = 1;
    for (int i = 0; i < MANY; i++) {
        snprintf(line, sizeof line, "SET {%s}%d x", i % 2 == 0 ? "a" : "b", i);
        expect(test, line, "+OK|");
    }
    test->flags = 0;
    split(test, 2, MIDDLE);
    shed(test);
    assert_int_equal(stored(test), MANY + 3); /* the heir is not confirmed */
    confirm(test);
    shed(test);
    assert_int_equal(test->kv->shard.shed_db, 1);
    expect(test, "SWAPDB 0 1", "+OK|");
    for (; test->kv->shard.sheds; shed(test))
        expect(test, "DBSIZE", ":1500|");
    assert_int_equal(stored(test), MANY / 2 + 2);
    kv_test_free(test);
}

static void test_hidden_keys_are_evicted_first_and_in_silence(void **state)
{
    (void)state;
    struct kv_test *test = start(TWIN);
    split(test, 2, MIDDLE);
    test->kv->settings[KV_POLICY] = POLICY_ALLKEYS_RANDOM;
    test->kv->settings[KV_EVENTS] = NOTIFY_KEYSPACE | NOTIFY_EVICTED | NOTIFY_GENERIC;
    test->notices_wanted = WANTS_MESSAGES | WANTS_KEYS;
    assert_true(kv_slots_build_some(test->kv));
    buffer_clear(&test->command);
    assert_true(kv_upkeep_propose(test->kv, kv_bytes(test->kv) - kv_shard_hidden_bytes(test->kv), &test->command));
    kv_test_deliver(test, false);
    assert_int_equal(stored(test), 1);
    assert_int_equal(test->kv->notices.size + test->kv->figures.evicted, 0);
    expect(test, "GET a", "$1|1|");
    kv_test_free(test);
}

static void test_an_answer_names_its_slots(void **state)
{
    (void)state;
    struct kv_test *test = start(PARENT), *first = start_default();
    assert_string_equal(for_all_shards(test, OP_SHARD_READ, "DBSIZE"), "*4|:0|:16384|:0|:3|");
    split(test, 2, MIDDLE);
    assert_string_equal(for_all_shards(test, OP_SHARD_READ, "DBSIZE"), "*4|:0|:8192|:2|:2|");
    assert_non_null(strstr(for_all_shards(test, OP_SHARD_READ, "FLUSHALL"), "malformed"));
    assert_non_null(strstr(for_all_shards(test, OP_SHARD_UPDATE, "SET a 2"), "malformed"));
    assert_string_equal(for_all_shards(test, OP_SHARD_UPDATE, "FLUSHALL"), "*4|:0|:8192|:2|+OK|");
    expect(test, "DBSIZE", ":0|");

    expect(first, "SET a 1", "+OK|");
    assert_string_equal(for_all_shards(first, OP_SHARD_READ, "DBSIZE"), "*4|:0|:16384|:0|:1|");
    split(first, 1, 0);
    assert_string_equal(for_all_shards(first, OP_SHARD_READ, "DBSIZE"), "*4|:0|:0|:1|:0|");
    expect(first, "DBSIZE", SHARD_REFUSAL "1");
    expect(first, "FLUSHALL", SHARD_REFUSAL "1");
    expect(first, "SCRIPT LOAD return", SHARD_REFUSAL "1");
    expect(first, "FUNCTION FLUSH", SHARD_REFUSAL "1");
    kv_test_free(test);
    kv_test_free(first);
}

static uint64_t acquire(struct kv_test *test, const char *line)
{
    const char *answer = kv_test_run(test, line);
    return answer[0] == ':' ? strtoull(answer + 1, NULL, 10) : 0;
}

static void test_a_bound_lock_outlives_the_split(void **state)
{
    (void)state;
    struct kv_test *test = start(TWIN);
    struct kv_waiters clients;
    char line[64];
    kv_waiters_join(&clients, test);
    test->origin = 2;
    assert_int_not_equal(acquire(test, "LOCK.ACQUIRE b TTL 60000 BOUND"), 0);
    uint64_t token = acquire(test, "LOCK.ACQUIRE a TTL 60000 BOUND");
    assert_non_null(strstr(kv_test_run(test, "LOCK.INFO a"), "node|:2|"));
    split(test, 2, MIDDLE);
    const struct view_member first_heard = {1, 1};
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW, .view = {&first_heard, 1}});
    shed(test);
    assert_int_equal(acquire(test, "LOCK.ACQUIRE a TTL 60000 BOUND"), 0);
    snprintf(line, sizeof line, "LOCK.RENEW a %llu TTL 60000", (unsigned long long)token);
    expect(test, line, ":1|");
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW, .view = {&first_heard, 1}});
    assert_true(test->kv->lease_due_ns == SERVICE_NO_TICK); /* it was bound again, and b is the parent's */
    assert_true(acquire(test, "LOCK.ACQUIRE a TTL 60000 BOUND") > token);
    kv_test_free(test);
}

static struct kv_test *start_heir_without(const char *const *rules, bool broken)
{
    struct kv_test *test = start(TWIN);
    test->spec.rules_off = broken ? rules : NULL;
    return test;
}

/* Within one microsecond only the last token makes the next one higher. */
static void test_tokens_go_on_rising(void **state)
{
    static const char *const without[] = {SHARD_TOKEN_FORGOTTEN, NULL};
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        struct kv_test *test = start_heir_without(without, broken);
        uint64_t token = acquire(test, "LOCK.ACQUIRE a TTL 60000 SHARED");
        split(test, 2, MIDDLE);
        assert_int_equal(acquire(test, "LOCK.ACQUIRE a TTL 60000 SHARED") > token, !broken);
        kv_test_free(test);
    }
}

/* The heir's first leader has a clock that is behind. */
static void test_time_does_not_go_back(void **state)
{
    static const char *const without[] = {SHARD_TIME_FORGOTTEN, NULL};
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        struct kv_test *test = start_heir_without(without, broken);
        expect(test, "PEXPIRE a 1000", ":1|");
        split(test, 2, MIDDLE);
        kv_test_pass(test, -5000);
        expect(test, "SET d 1", "+OK|");
        expect(test, "PTTL a", broken ? ":6000|" : ":1000|");
        kv_test_free(test);
    }
}

static const char *exec_watching(struct kv_test *test, const char *key, uint64_t version)
{
    uint8_t watched[KV_WATCHED_HEAD_SIZE + 1];
    store_u64(watched, version);
    store_u32(watched + 8, 1);
    watched[KV_WATCHED_HEAD_SIZE] = (uint8_t)key[0];
    buffer_clear(&test->command);
    size_t at = command_begin(&test->command, OP_EXEC, 0, 1);
    command_argument(&test->command, span_of(watched, sizeof watched));
    command_end(&test->command, at);
    kv_test_deliver(test, false);
    return kv_test_text(test);
}

static void test_a_watch_from_before_fails_its_exec(void **state)
{
    static const char *const without[] = {SHARD_WATCH_KEPT, NULL};
    (void)state;
    for (int broken = 0; broken < 2; broken++) {
        struct kv_test *test = start_heir_without(without, broken);
        uint64_t version = strtoull(strchr(kv_test_run(test, "WATCH a"), ':') + 1, NULL, 10);
        assert_string_equal(exec_watching(test, "a", version), "*0|");
        split(test, 2, MIDDLE);
        assert_int_equal(strcmp(exec_watching(test, "a", version), "*0|") == 0, broken);
        kv_test_free(test);
    }
}

static bool watches_all(void *context, uint32_t node)
{
    (void)context, (void)node;
    return true;
}

/* `default` does not bind a lock to node 4, which is no member. If its twin did, the heir would grant it again. */
static void test_a_twin_does_not_release_a_lock_that_its_parent_keeps(void **state)
{
    (void)state;
    const struct view_member without_it = {1, 1};
    for (int side = 0; side < SIDES; side++) {
        struct kv_test *test = start_default();
        struct kv_waiters clients;
        test->spec.is_shard = side == TWIN;
        kv_waiters_join(&clients, test);
        clients.voice.watches = watches_all;
        test->origin = 4;
        assert_int_not_equal(acquire(test, "LOCK.ACQUIRE a TTL 60000 BOUND"), 0);
        kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW, .view = {&without_it, 1}});
        if (side == TWIN)
            split(test, 1, 0);
        assert_int_equal(acquire(test, "LOCK.ACQUIRE a TTL 60000 BOUND"), 0);
        assert_int_not_equal(acquire(test, "LOCK.ACQUIRE b TTL 60000 BOUND"), 0);
        assert_int_equal(strstr(kv_test_run(test, "LOCK.INFO b"), "node|:4|") != NULL, side == TWIN);
        kv_test_free(test);
    }
}

/* `recover` makes a shard of a state of `default` if no copy of the shard is left. */
static void test_a_shard_that_no_split_has_made_binds_locks(void **state)
{
    (void)state;
    struct kv_test *test = start_default();
    struct kv_waiters clients;
    kv_shard_assign(test->kv, 1, 0, SLOT_COUNT);
    kv_waiters_join(&clients, test);
    clients.voice.watches = watches_all;
    test->origin = 4;
    assert_int_not_equal(acquire(test, "LOCK.ACQUIRE a TTL 60000 BOUND"), 0);
    assert_non_null(strstr(kv_test_run(test, "LOCK.INFO a"), "node|:4|"));
    kv_test_free(test);
}

static void settle(struct kv_test *test, uint32_t first_slot, uint32_t end_slot, uint64_t generation)
{
    kv_shard_settle(
        test->kv,
        &(struct kv_shard){.group = 1, .first_slot = first_slot, .end_slot = end_slot, .generation = generation});
}

/* As in a recovery just after the first transfer out of `default` has begun. */
static void test_default_keeps_its_keys_when_it_gets_all_slots_back(void **state)
{
    (void)state;
    struct kv_test *test = start_default();
    expect(test, "SET a 1", "+OK|");
    kv_shard_assign(test->kv, 0, 0, SLOT_COUNT - 1);
    shed(test);
    kv_shard_settle(test->kv, &(struct kv_shard){.end_slot = SLOT_COUNT, .generation = 10});
    shed(test);
    expect(test, "GET a", "$1|1|");
    kv_test_free(test);
}

static void test_slots_that_come_back_have_their_keys_only_before_the_heir_is_confirmed(void **state)
{
    (void)state;
    for (int confirmed = 0; confirmed < 2; confirmed++) {
        struct kv_test *test = start(PARENT);
        split(test, 2, MIDDLE);
        if (confirmed)
            confirm(test);
        settle(test, 0, SLOT_COUNT, 10);
        expect(test, "GET a", confirmed ? "_|" : "$1|1|");
        expect(test, "GET b", "$1|2|");
        kv_test_free(test);
    }
}

static void test_only_the_same_recovery_finds_the_keys_that_it_has_hidden(void **state)
{
    (void)state;
    for (uint64_t later = 0; later < 2; later++) {
        struct kv_test *test = start(PARENT);
        settle(test, 0, MIDDLE, 10);
        settle(test, MIDDLE, SLOT_COUNT, 10 + later);
        expect(test, "GET a", later ? "_|" : "$1|1|");
        kv_test_free(test);
    }
}

static void test_a_script_that_strays_is_undone(void **state)
{
    (void)state;
    struct kv_test *test = start(PARENT);
    struct directory directory;
    directory_init(&directory, test->other);
    kv_follow_directory(test->kv, &directory);
    split(test, 2, MIDDLE);
    static const char strays[] = "EVAL redis.call('incr',KEYS[1]);pcall(redis.pcall,'get','a') 1 b";
    assert_string_equal(kv_test_run(test, strays), TX_SCRIPT_STRAYS);
    test->level = LEVEL_SHARDS;
    assert_non_null(strstr(kv_test_run(test, strays), "-CROSSGROUP the script named a key of another shard"));
    expect(test, "GET b", "$1|2|");
    expect(test, "EVAL return(redis.call('get','c')) 1 b", "$1|3|");
    kv_test_free(test);
}

/* Its own keys, and the subscriptions that it has inherited, would give a wrong answer. */
static void test_a_script_cannot_ask_a_shard_about_the_cluster(void **state)
{
    (void)state;
    struct kv_test *test = start(PARENT);
    struct directory directory;
    directory_init(&directory, test->other);
    kv_follow_directory(test->kv, &directory);
    split(test, 2, MIDDLE);
    assert_string_equal(kv_test_run(test, "EVAL return(redis.call('dbsize')) 1 b"), TX_SCRIPT_STRAYS);
    assert_string_equal(kv_test_run(test, "EVAL return(redis.call('pubsub','numpat')) 1 b"), TX_SCRIPT_STRAYS);
    test->level = LEVEL_SHARDS;
    assert_non_null(strstr(kv_test_run(test, "EVAL return(redis.call('dbsize')) 1 b"), "over a whole database"));
    assert_non_null(strstr(kv_test_run(test, "EVAL return(redis.call('pubsub','numpat')) 1 b"), "send PUBSUB alone"));
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_side_refuses_the_others_keys),
        cmocka_unit_test(test_a_cancelled_split_never_divides),
        cmocka_unit_test(test_a_refused_command_is_not_overtaken),
        cmocka_unit_test(test_a_waiter_for_a_key_of_the_heir_is_handed_back),
        cmocka_unit_test(test_any_key_of_a_waiting_command_counts),
        cmocka_unit_test(test_a_restored_parent_serves_the_next_waiter_alike),
        cmocka_unit_test(test_hidden_keys_are_invisible),
        cmocka_unit_test(test_only_the_owner_tells_of_an_expiry),
        cmocka_unit_test(test_keys_are_counted_and_dropped_across_a_swap),
        cmocka_unit_test(test_hidden_keys_are_evicted_first_and_in_silence),
        cmocka_unit_test(test_an_answer_names_its_slots),
        cmocka_unit_test(test_a_twin_does_not_release_a_lock_that_its_parent_keeps),
        cmocka_unit_test(test_a_shard_that_no_split_has_made_binds_locks),
        cmocka_unit_test(test_a_bound_lock_outlives_the_split),
        cmocka_unit_test(test_tokens_go_on_rising),
        cmocka_unit_test(test_time_does_not_go_back),
        cmocka_unit_test(test_a_watch_from_before_fails_its_exec),
        cmocka_unit_test(test_default_keeps_its_keys_when_it_gets_all_slots_back),
        cmocka_unit_test(test_slots_that_come_back_have_their_keys_only_before_the_heir_is_confirmed),
        cmocka_unit_test(test_only_the_same_recovery_finds_the_keys_that_it_has_hidden),
        cmocka_unit_test(test_a_script_that_strays_is_undone),
        cmocka_unit_test(test_a_script_cannot_ask_a_shard_about_the_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
