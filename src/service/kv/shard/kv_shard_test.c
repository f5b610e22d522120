/* A keyspace as a shard. A parent and its twin get the same commands until they divide at slot 8192.
 *
 * The keys b and c have slots below that, and a and d above. */
#include "service/directory/directory.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/wait/kv_wait_test.h"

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
        assert_int_equal(kv_service.item_count(test->kv), dropped ? 1 : 3);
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
        assert_int_equal(kv_service.item_count(test->kv), 2);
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
    assert_int_equal(kv_service.item_count(test->kv), MANY + 3); /* the heir is not confirmed */
    confirm(test);
    shed(test);
    assert_int_equal(test->kv->shard.shed_db, 1);
    expect(test, "SWAPDB 0 1", "+OK|");
    for (; test->kv->shard.sheds; shed(test))
        expect(test, "DBSIZE", ":1500|");
    assert_int_equal(kv_service.item_count(test->kv), MANY / 2 + 2);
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
    assert_non_null(strstr(kv_test_run(first, "DBSIZE"), "-TRYAGAIN"));
    assert_non_null(strstr(kv_test_run(first, "FLUSHALL"), "-TRYAGAIN"));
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
    assert_int_not_equal(acquire(test, "LOCK.ACQUIRE b TTL 60000"), 0);
    uint64_t token = acquire(test, "LOCK.ACQUIRE a TTL 60000");
    assert_non_null(strstr(kv_test_run(test, "LOCK.INFO a"), "node|:2|"));
    split(test, 2, MIDDLE);
    const struct view_member first_heard = {1, 1};
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW, .view = {&first_heard, 1}});
    shed(test);
    assert_int_equal(acquire(test, "LOCK.ACQUIRE a TTL 60000"), 0);
    snprintf(line, sizeof line, "LOCK.RENEW a %llu TTL 60000", (unsigned long long)token);
    expect(test, line, ":1|");
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW, .view = {&first_heard, 1}});
    assert_true(test->kv->lease_due_ns == SERVICE_NO_TICK); /* it was bound again, and b is the parent's */
    assert_true(acquire(test, "LOCK.ACQUIRE a TTL 60000") > token);
    kv_test_free(test);
}

static void test_a_script_that_strays_is_undone(void **state)
{
    (void)state;
    struct kv_test *test = start(PARENT);
    struct directory directory;
    directory_init(&directory, test->other);
    kv_follow_directory(test->kv, &directory);
    split(test, 2, MIDDLE);
    const char *answer = kv_test_run(test, "EVAL redis.call('incr',KEYS[1]);pcall(redis.pcall,'get','a') 1 b");
    assert_non_null(strstr(answer, "-CROSSGROUP the script named a key of another shard"));
    expect(test, "GET b", "$1|2|");
    expect(test, "EVAL return(redis.call('get','c')) 1 b", "$1|3|");
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_side_refuses_the_others_keys),
        cmocka_unit_test(test_a_cancelled_split_never_divides),
        cmocka_unit_test(test_a_refused_command_is_not_overtaken),
        cmocka_unit_test(test_a_waiter_for_a_key_of_the_heir_is_handed_back),
        cmocka_unit_test(test_hidden_keys_are_invisible),
        cmocka_unit_test(test_only_the_owner_tells_of_an_expiry),
        cmocka_unit_test(test_keys_are_counted_and_dropped_across_a_swap),
        cmocka_unit_test(test_an_answer_names_its_slots),
        cmocka_unit_test(test_a_bound_lock_outlives_the_split),
        cmocka_unit_test(test_a_script_that_strays_is_undone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
