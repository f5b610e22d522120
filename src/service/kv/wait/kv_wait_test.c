/* Waiters: against a model that looks at all of them for everything, and one by one. */
#include "service/kv/store/kv_use.h"
#include "service/kv/wait/kv_ready.h"
#include "service/kv/wait/kv_wait_test.h"

enum { KEYS = 3, STEPS = 4000 };

static struct kv_test *test;
static struct kv_waiters clients;

static int set_up(void **state)
{
    (void)state;
    test = kv_test_start();
    kv_waiters_join(&clients, test);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_test_free(test);
    return 0;
}

struct model {
    unsigned pushed[KEYS], popped[KEYS]; /* the elements are these numbers */
    struct model_client {
        uint64_t since; /* 0: it does not wait */
        unsigned keys[2];
        int64_t deadline_ns;
        char answer[48];
    } clients[KV_WAITERS_MAX];
};

static bool model_serve_one(struct model *model, unsigned key)
{
    struct model_client *first = NULL;
    for (struct model_client *at = model->clients; at < model->clients + KV_WAITERS_MAX; at++)
        if (at->since != 0 && (at->keys[0] == key || at->keys[1] == key) && (first == NULL || at->since < first->since))
            first = at;
    if (first == NULL || model->popped[key] == model->pushed[key])
        return false;
    snprintf(first->answer, sizeof first->answer, "*2|$1|%u|$4|%04u|", key, model->popped[key]++);
    first->since = 0;
    return true;
}

static void step_push(struct model *model, unsigned key)
{
    char line[48];
    snprintf(line, sizeof line, "RPUSH %u %04u %04u", key, model->pushed[key], model->pushed[key] + 1);
    kv_test_run(test, line);
    for (model->pushed[key] += 2; model_serve_one(model, key);)
        ;
}

static void step_pop(struct model *model, uint64_t client, unsigned key, unsigned other, unsigned seconds)
{
    char line[48];
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_LEFT, .left = {1, client}});
    snprintf(line, sizeof line, "BLPOP %u %u %u", key, other, seconds);
    kv_waiters_ask(&clients, client, line);
    int64_t deadline_ns = seconds == 0 ? INT64_MAX : test->now_ns + seconds * NS_PER_S;
    model->clients[client] = (struct model_client){test->index, {key, other}, deadline_ns, ""};
    (void)(model_serve_one(model, key) || model_serve_one(model, other));
}

static void step_time(struct model *model)
{
    kv_test_pass(test, 500);
    if (test->tick_at_ns <= test->now_ns)
        kv_test_tick(test);
    for (struct model_client *at = model->clients; at < model->clients + KV_WAITERS_MAX; at++)
        if (at->since != 0 && at->deadline_ns <= test->now_ns)
            *at = (struct model_client){.answer = "*-1|"};
}

static void step_restore(void)
{
    struct buffer bytes = {.heap = test->other};
    uint64_t digest = kv_service.digest(test->kv);
    kv_test_checkpoint(test, &bytes, 100);
    assert_true(kv_test_restore(test, buffer_span(&bytes), 77));
    assert_int_equal(kv_service.digest(test->kv), digest);
}

static void waiters_follow_the_model(void **state)
{
    (void)state;
    struct model model = {0};
    for (uint64_t step = 1; step <= STEPS; step++) {
        uint8_t draws[8];
        store_u64(draws, hash_mix(step, 1));
        if (draws[0] < 50)
            step_push(&model, draws[1] % KEYS);
        else if (draws[0] < 210)
            step_pop(&model, 1u + draws[1] % (KV_WAITERS_MAX - 1u), draws[2] % KEYS, draws[3] % KEYS, draws[4] % 3);
        else if (draws[0] < 250)
            step_time(&model);
        else
            step_restore();
        for (int client = 1; client < KV_WAITERS_MAX; client++)
            expect_later(&clients, client, model.clients[client].answer);
    }
    for (uint64_t client = 1; client < KV_WAITERS_MAX; client++)
        kv_waiters_hear(&clients, (struct news){.kind = NEWS_LEFT, .left = {1, client}});
    expect(test, "FLUSHALL", "+OK|");
    assert_int_equal(test->kv->bytes, 0);
    assert_int_equal(test->tick_at_ns, SERVICE_NO_TICK);
}

static void a_push_looks_only_at_whom_it_serves(void **state)
{
    (void)state;
    for (uint64_t client = 1; client < KV_WAITERS_MAX; client++)
        kv_waiters_ask(&clients, client, "BLPOP k 0");
    expect(test, "SET k string", "+OK|");
    expect(test, "DEL k", ":1|");
    expect(test, "RPUSH k a", ":1|");
    assert_int_equal(clients.tries, 1);
}

static void moves_serve_each_other(void **state)
{
    (void)state;
    expect(test, "SET string x", "+OK|");
    kv_waiters_ask(&clients, 1, "BRPOPLPUSH a string 0");
    kv_waiters_ask(&clients, 2, "BRPOPLPUSH b a 0");
    kv_waiters_ask(&clients, 3, "BRPOPLPUSH a b 0");
    kv_waiters_ask(&clients, 4, "BLPOP a 0");
    expect(test, "RPUSH a x", ":1|");
    expect_later(&clients, 1, "-" KV_ERROR_TYPE "|");
    expect_later(&clients, 2, "$1|x|");
    expect_later(&clients, 3, "$1|x|");
    expect_later(&clients, 4, "*2|$1|a|$1|x|");
}

static void a_list_may_come_from_another_database(void **state)
{
    (void)state;
    static const char *const ways[] = {"MOVE k 3", "SWAPDB 0 3", "COPY k k DB 3"};
    for (size_t way = 0; way < 3; way++) {
        test->flags = 3;
        kv_waiters_ask(&clients, 1, "BLPOP k 0");
        test->flags = 0;
        expect(test, "RPUSH k x", ":1|");
        expect_later(&clients, 1, "");
        kv_test_run(test, ways[way]);
        expect_later(&clients, 1, "*2|$1|k|$1|x|");
    }
}

static void a_waiter_in_doubt_keeps_its_place(void **state)
{
    (void)state;
    kv_waiters_ask(&clients, 1, "BLPOP k 0");
    kv_waiters_ask(&clients, 2, "BLPOP k 0");
    clients.doubted = 1;
    expect(test, "RPUSH k x", ":1|");
    expect(test, "LLEN k", ":1|");
    clients.doubted = 0;
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW});
    expect_later(&clients, 1, "*2|$1|k|$1|x|");
}

static void timeouts_and_who_cannot_wait(void **state)
{
    (void)state;
    expect(test, "BLPOP k -inf", "-ERR timeout is negative|");
    expect(test, "BLPOP k 1e300", "-ERR timeout is out of range|");
    assert_non_null(strstr(kv_test_run(test, "BLPOP k 0"), "cannot wait here"));
    kv_waiters_ask(&clients, 1, "BLPOP key 9e15");
    assert_int_equal(test->tick_at_ns, SERVICE_NO_TICK);
    kv_waiters_ask(&clients, 2, "BLPOP key 1e-9");
    assert_int_equal(test->tick_at_ns, test->now_ns + NS_PER_MS);
    assert_true(kv_holds_prefix(test->kv, span_string("ke")));
    expect(test, "UNBLOCK 1 1 TIMEOUT", ":1|");
    expect(test, "UNBLOCK 1 1 TIMEOUT", ":0|");
    expect_later(&clients, 1, "*-1|");
}

/* A blocking command over several shards waits in each with KEY_READY. */
static void an_internal_waiter_holds_the_prefix_of_its_key(void **state)
{
    (void)state;
    kv_waiters_ask(&clients, 1, "KEY_READY a:jobs " READY_KIND_LIST " 0 - - -");
    assert_true(kv_holds_prefix(test->kv, span_string("a:")));
    assert_false(kv_holds_prefix(test->kv, span_string("b:")));
}

static void an_element_wakes_one_lookout_and_the_next_after_a_grace(void **state)
{
    (void)state;
    for (uint64_t client = 1; client <= 4; client++)
        kv_waiters_ask(&clients, client, "KEY_READY jobs " READY_KIND_LIST " 0 " READY_FOR_MANY " - -");
    expect(test, "RPUSH jobs a", ":1|");
    expect_later(&clients, 1, "*1|:1|");
    expect_later(&clients, 2, "");
    assert_int_equal(test->tick_at_ns, test->now_ns + READY_GRACE_MS * NS_PER_MS);
    test->now_ns = test->tick_at_ns;
    expect(test, "SET other 1", "+OK|");
    expect_later(&clients, 2, "*1|:1|");
    expect(test, "LPOP jobs", "$1|a|");
    assert_int_equal(test->tick_at_ns, SERVICE_NO_TICK);
    expect_later(&clients, 3, "");
    expect(test, "RPUSH jobs a b c", ":3|");
    expect_later(&clients, 3, "*1|:3|");
    expect_later(&clients, 4, "*1|:3|");
}

/* A checkpoint has no stirred keys. One that was left would have the next waiter executed twice, but not everywhere. */
static void no_key_stays_stirred_when_the_last_waiter_leaves(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start(), *restored = kv_test_start();
    struct buffer bytes = {.heap = t->other};
    kv_waiters_join(&clients, t);
    expect(t, "CONFIGURE maxmemory-policy 2 lfu-log-factor 0", "+OK|");
    assert_true(kv_use_is_counted(t->kv));
    expect(t, "XGROUP CREATE name group $ MKSTREAM", "+OK|");
    kv_test_run(t, "LOCK.ACQUIRE name TTL 10");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE name TTL 10 WAIT 0");
    expect_later(&clients, 1, "");
    kv_test_pass(t, 100);
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_LEFT, .left = {1, 1}});

    kv_test_checkpoint(t, &bytes, 1 << 20);
    assert_true(kv_test_restore(restored, buffer_span(&bytes), 1 << 20));
    restored->index = t->index;
    restored->now_ns = t->now_ns;
    for (struct kv_test *each = t; each != NULL; each = each == t ? restored : NULL) {
        kv_waiters_join(&clients, each);
        kv_waiters_ask(&clients, 2, "XREADGROUP GROUP group one BLOCK 0 STREAMS name >");
    }
    assert_int_equal(kv_service.digest(restored->kv), kv_service.digest(t->kv));
    kv_test_free(t);
    kv_test_free(restored);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(waiters_follow_the_model, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_push_looks_only_at_whom_it_serves, set_up, tear_down),
        cmocka_unit_test_setup_teardown(moves_serve_each_other, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_list_may_come_from_another_database, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_waiter_in_doubt_keeps_its_place, set_up, tear_down),
        cmocka_unit_test_setup_teardown(timeouts_and_who_cannot_wait, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_internal_waiter_holds_the_prefix_of_its_key, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_element_wakes_one_lookout_and_the_next_after_a_grace, set_up, tear_down),
        cmocka_unit_test(no_key_stays_stirred_when_the_last_waiter_leaves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
