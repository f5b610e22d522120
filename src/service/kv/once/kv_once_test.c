/* ONCE and ONCE.ACK, as the service gets them. RIFL is the paper that kv_once.c names. */
#include "service/kv/once/kv_once.h"

#include "service/kv/kv_test.h"

static const char *const REUSED = "-TOKENUSED ";

/* Wraps t->command. */
static void wrap(struct kv_test *t, const char *token, const char *user)
{
    struct buffer out = {.heap = t->other};
    size_t at = command_begin(&out, OP_ONCE, 0, 3);
    command_argument(&out, span_string(token));
    command_argument(&out, span_string(user));
    command_argument(&out, buffer_span(&t->command));
    command_end(&out, at);
    buffer_free(&t->command);
    t->command = out;
}

static const char *deliver(struct kv_test *t)
{
    kv_test_deliver(t, false);
    buffer_append(&t->reply, "", 1);
    return (const char *)t->reply.data;
}

static const char *once_as(struct kv_test *t, const char *token, const char *user, uint16_t flags, const char *line)
{
    buffer_clear(&t->command);
    kv_test_encode(&t->command, line);
    store_u16(t->command.data + 6, flags | t->flags);
    wrap(t, token, user);
    return deliver(t);
}

static const char *once(struct kv_test *t, const char *token, const char *line)
{
    return once_as(t, token, "u", 0, line);
}

/* A transaction of one command, which watches the key "w" at that version. */
static const char *once_exec(struct kv_test *t, const char *token, uint64_t version, const char *line)
{
    uint8_t watched[13] = {[8] = 1, [12] = 'w'};
    struct buffer inner = {.heap = t->other};
    store_u64(watched, version);
    kv_test_encode(&inner, line);
    buffer_clear(&t->command);
    size_t at = command_begin(&t->command, OP_EXEC, 0, 2);
    command_argument(&t->command, span_of(watched, sizeof watched));
    command_argument(&t->command, buffer_span(&inner));
    command_end(&t->command, at);
    wrap(t, token, "u");
    return deliver(t);
}

#define begins(answer, text) assert_memory_equal(answer, text, strlen(text))

static int start(void **state)
{
    *state = kv_test_start();
    return 0;
}

static int end(void **state)
{
    kv_test_free(*state);
    return 0;
}

/* RIFL: a retry gets the result of the completion record, whatever has happened since. */
static void a_repetition_gets_the_first_answer(void **state)
{
    struct kv_test *t = *state;
    begins(once(t, "a", "INCR n"), ":1\r\n");
    begins(once(t, "b", "INCR n"), ":2\r\n");
    begins(once(t, "a", "INCR n"), ":1\r\n");
    begins(once(t, "c", "SETNX lock me"), ":1\r\n");
    begins(once(t, "c", "SETNX lock me"), ":1\r\n"); /* alone it is idempotent in its effect, not in its answer */
    expect(t, "GET n", "$1|2|");
    expect(t, "DBSIZE", ":2|");
    expect(t, "FLUSHALL", "+OK|");
    begins(once(t, "b", "INCR n"), ":2\r\n");
    expect(t, "DBSIZE", ":0|");
}

static void a_token_is_of_one_command_and_user(void **state)
{
    struct kv_test *t = *state;
    begins(once(t, "a", "SET k vv"), "+OK");
    begins(once(t, "a", "SET k v"), REUSED);
    begins(once(t, "a", "SET kv v"), REUSED);
    begins(once(t, "a", "APPEND k vv"), REUSED);
    begins(once_as(t, "a", "u", 1, "SET k vv"), REUSED);
    begins(once_as(t, "a", "other", 0, "SET k vv"), REUSED);
    begins(once_as(t, "a", "u", KV_FLAG_RESP3 | KV_FLAG_TRACKED | KV_FLAG_EVICT, "SET k vv"), "+OK");
    expect(t, "GET k", "$2|vv|");

    begins(once(t, "s", "EVAL return(7) 0"), ":7");
    begins(once_as(t, "s", "u", KV_FLAG_BORDERS | KV_FLAG_RIGHTS, "EVAL return(7) 0 borders rights"), ":7");
    begins(once(t, "s", "EVAL return(7) 0 more"), REUSED);
}

/* RIFL: records are reclaimed when their client acknowledges them, or is given up. */
static void a_record_ends_when_acknowledged_or_after_a_day(void **state)
{
    struct kv_test *t = *state;
    begins(once(t, "a", "DEL n"), ":0");
    assert_true(t->kv->bytes > 0);
    expect(t, "ONCE.ACK n other a", ":0|");
    expect(t, "ONCE.ACK n u a a none \"\"", ":1|");
    assert_int_equal(t->kv->bytes, 0);

    enum { COUNT = 100 };
    for (int i = 0; i < COUNT; i++)
        begins(once(t, (char[]){(char)(1 + i), 0}, "DEL n"), ":0");
    uint64_t bytes = t->kv->bytes;
    assert_int_equal(t->tick_at_ns, t->now_ns + ONCE_KEPT_MS * NS_PER_MS);
    kv_test_pass(t, ONCE_KEPT_MS - 1);
    begins(once(t, "a", "DEL m"), REUSED);
    kv_test_pass(t, 1);
    begins(once(t, "a", "DEL m"), ":0");
    assert_in_range(t->kv->bytes, bytes / 2, bytes - 1); /* in pieces */
    while (t->tick_at_ns <= t->now_ns)
        kv_test_tick(t);
    assert_int_equal(t->kv->bytes, bytes / COUNT);
    assert_int_equal(t->kv->figures.expired, 0);
}

static void answers_of_any_size_are_in_checkpoints(void **state)
{
    struct kv_test *t = *state, *twin = kv_test_start();
    struct buffer first = {.heap = t->other}, checkpoint = {.heap = t->other};
    expect(t, "SETRANGE big 3000000 end", ":3000003|");
    begins(once(t, "a", "GETDEL big"), "$3000003\r\n");
    buffer_append(&first, t->reply.data, t->reply.size);
    uint64_t digest = kv_service.digest(t->kv);
    kv_service.checkpoint_begin(t->kv);
    expect(t, "ONCE.ACK big u a", ":1|");
    while (kv_service.checkpoint_next(t->kv, &checkpoint, 1000))
        ;
    kv_service.checkpoint_end(t->kv);
    assert_true(kv_test_restore(twin, buffer_span(&checkpoint), 777));
    assert_int_equal(kv_service.digest(twin->kv), digest);
    twin->index = t->index;
    (void)once(twin, "a", "GETDEL big");
    assert_true(span_equal(buffer_span(&twin->reply), buffer_span(&first)));
    assert_int_equal(twin->tick_at_ns, twin->now_ns + ONCE_KEPT_MS * NS_PER_MS);
    kv_test_free(twin);
}

static void an_answer_beyond_the_heap_still_uses_its_token(void **state)
{
    struct kv_test *t = kv_test_new(16 << 20, 0);
    (void)state;
    expect(t, "SETRANGE big 3000000 x", ":3000001|");
    begins(once(t, "a", "MGET big big big"), "*3\r\n");
    begins(once(t, "a", "MGET big big big"), "-ERR the command was executed, but");
    kv_test_free(t);
}

static void an_error_is_an_outcome_unless_it_asks_for_another_try(void **state)
{
    struct kv_test *t = *state;
    expect(t, "RPUSH k x", ":1|");
    begins(once(t, "a", "INCR k"), "-WRONGTYPE");
    expect(t, "DEL k", ":1|");
    begins(once(t, "a", "INCR k"), "-WRONGTYPE");

    begins(once(t, "b", "EVALSHA 0000000000000000000000000000000000000000 0"), "-NOSCRIPT");
    begins(once(t, "b", "FCALL none 0"), "-ERR Function not found");
    begins(once(t, "b", "SETRANGE k 500000000 x"), "-OOM");
    begins(once(t, "b", "INCR k"), ":1");

    for (int i = 0; i < 2; i++)
        begins(once(t, "c", "EVAL redis.call('incr','k');redis.call('get','k');return{err='OOM\\32x'} 0"), "-OOM x");
    expect(t, "GET k", "$1|2|");
}

static void only_new_tokens_need_memory(void **state)
{
    struct kv_test *t = kv_test_new(1 << 30, 10000);
    int count = 0;
    (void)state;
    expect(t, "CONFIGURE maxmemory-policy 3", "+OK|");
    begins(once(t, "first", "INCR n"), ":1");
    t->flags = KV_FLAG_FULL;
    begins(once(t, "second", "INCR n"), "-OOM");
    begins(once(t, "first", "INCR n"), ":1");
    t->flags = 0;
    while (count < 100 && once(t, (char[]){(char)(1 + count), 0}, "DEL none")[0] == ':')
        count++;
    assert_in_range(count, 10, 99);
    expect(t, "DBSIZE", ":0|"); /* keys are evicted, records never */
    begins(once(t, "first", "INCR n"), ":1");
    kv_test_free(t);
}

static void nothing_waits_and_the_null_is_the_askers(void **state)
{
    struct kv_test *t = *state;
    begins(once(t, "a", "BLPOP q 0"), "*-1\r\n");
    expect(t, "RPUSH q x", ":1|");
    t->flags = KV_FLAG_RESP3;
    begins(once(t, "a", "BLPOP q 0"), "_\r\n");
    begins(once(t, "b", "BLPOP q 0"), "*2\r\n");
}

static void a_transaction_is_known_by_its_commands(void **state)
{
    struct kv_test *t = *state;
    begins(once_exec(t, "a", 77, "INCR other"), "_\r\n");
    begins(once_exec(t, "a", 0, "INCR w"), "*1\r\n:1\r\n");
    begins(once_exec(t, "a", 0, "INCR w"), "*1\r\n:1\r\n");
    begins(once_exec(t, "a", 77, "INCR w"), "*1\r\n:1\r\n");
    begins(once_exec(t, "a", 0, "INCR other"), REUSED);
    begins(once(t, "a", "INCR w"), REUSED);
}

static void what_no_front_sends_is_refused(void **state)
{
    struct kv_test *t = *state;
    char token[ONCE_TOKEN_SIZE_MAX + 2] = {0};
    begins(once(t, token, "INCR n"), "-" ONCE_ERROR_TOKEN);
    begins(once(t, memset(token, 't', sizeof token - 1), "INCR n"), "-" ONCE_ERROR_TOKEN);
    begins(once(t, token + 1, "INCR n"), ":1");
    wrap(t, "outer", "u");
    begins(deliver(t), "-ERR malformed");
    static const char *const lines[] = {"FLUSHALL", "PING", "SETTINGS", "SUBSCRIBE c", "MEMORY STATS", "NOSUCH"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        begins(once(t, "a", lines[i]), "-ERR malformed");
    expect(t, "ONCE a u bytes", "-ERR malformed ONCE|");
    t->level = LEVEL_TRANSACTIONS - 1;
    begins(once(t, "a", "INCR n"), "-" KV_ERROR_UNKNOWN);
    expect(t, "GET n", "$1|1|");
}

static void wrappers_nest_to_a_bound(void **state)
{
    struct kv_test *t = *state;
    kv_test_encode(&t->command, "INCR n");
    for (int count = 1; count <= COMMAND_WRAPPERS_MAX + 1; count++) {
        struct command command;
        wrap(t, "a", "u");
        assert_true(command_open(buffer_span(&t->command), &command));
        assert_int_equal(command_unwrap(&command, &command), count <= COMMAND_WRAPPERS_MAX);
    }
}

/* The first answer was lost. Asked again, a lock is refused to its own holder, who has no token to release it by. */
static void a_repeated_acquisition_needs_once(void **state)
{
    struct kv_test *t = *state;
    char token[32], release[64];
    begins(kv_test_run(t, "LOCK.ACQUIRE plain TTL 1000"), ":");
    expect(t, "LOCK.ACQUIRE plain TTL 1000", "*-1|");
    snprintf(token, sizeof token, "%s", once(t, "a", "LOCK.ACQUIRE safe TTL 1000"));
    kv_test_pass(t, 500);
    assert_string_equal(once(t, "a", "LOCK.ACQUIRE safe TTL 1000"), token);
    begins(once(t, "b", "LOCK.ACQUIRE safe TTL 1000"), "*-1\r\n");
    snprintf(release, sizeof release, "LOCK.RELEASE safe %lld", atoll(token + 1));
    expect(t, release, ":1|");
    /* The answers stay, whatever has become of the lock. */
    assert_string_equal(once(t, "a", "LOCK.ACQUIRE safe TTL 1000"), token);
    begins(once(t, "b", "LOCK.ACQUIRE safe TTL 1000"), "*-1\r\n");
    expect(t, release, ":0|");
}

static void a_record_from_an_earlier_level_is_recognised(void **state)
{
    struct kv_test *t = *state;
    t->level = LEVEL_SHARDS;
    begins(once(t, "single", "INCR n"), ":1");
    begins(once_exec(t, "multi", 0, "INCR n"), "*1\r\n:2");
    t->level = LEVEL_ROUTE_RESULTS;
    begins(once(t, "single", "INCR n"), ":1");
    begins(once_exec(t, "multi", 0, "INCR n"), "*1\r\n:2");
    begins(once(t, "single", "INCR other"), REUSED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, end)
    const struct CMUnitTest tests[] = {
        TEST(a_repetition_gets_the_first_answer),
        TEST(a_record_from_an_earlier_level_is_recognised),
        TEST(a_repeated_acquisition_needs_once),
        TEST(a_token_is_of_one_command_and_user),
        TEST(a_record_ends_when_acknowledged_or_after_a_day),
        TEST(answers_of_any_size_are_in_checkpoints),
        TEST(an_answer_beyond_the_heap_still_uses_its_token),
        TEST(an_error_is_an_outcome_unless_it_asks_for_another_try),
        TEST(only_new_tokens_need_memory),
        TEST(nothing_waits_and_the_null_is_the_askers),
        TEST(a_transaction_is_known_by_its_commands),
        TEST(what_no_front_sends_is_refused),
        TEST(wrappers_nest_to_a_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
