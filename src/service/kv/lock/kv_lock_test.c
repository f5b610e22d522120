/* What docs/using/locks.md promises, of the service alone. Time stands at second 1700000000 until it is passed. */
#include "service/kv/wait/kv_wait_test.h"

#define T(number) "170000000000000" #number /* the tokens that are given before any time has passed */
#define NOT_GRANTED "*-1|"
#define FREE "%5|$7|permits|:0|$7|holders|*0|$7|waiting|:0|$9|observing|:0|$7|arrived|:0|"

static struct kv_test *t;
static struct kv_waiters clients;

static int begin(void **state)
{
    static const uint32_t members[] = {1, 2, 3};
    (void)state;
    t = kv_test_start();
    t->spec.members = members;
    t->spec.member_count = 3;
    t->origin = 1;
    kv_waiters_join(&clients, t);
    return 0;
}

static int end(void **state)
{
    (void)state;
    kv_test_free(t);
    return 0;
}

#define expect_part(line, part) assert_non_null(strstr(kv_test_run(t, line), part))

static void leaves(uint64_t client)
{
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_LEFT, .left = {1, client}});
}

/* Of the nodes from 1 to `count`. */
static void view(uint32_t count, uint64_t incarnation)
{
    const struct view_member members[] = {{1, incarnation}, {2, incarnation}, {3, incarnation}};
    kv_waiters_hear(&clients, (struct news){.kind = NEWS_VIEW, .level = t->level, .view = {members, count}});
}

static void jump(int64_t ms)
{
    kv_test_pass(t, ms);
    kv_test_tick(t);
}

/* With the ticks that are asked for, each up to a millisecond late. Returns their number. */
static uint32_t pass(int64_t ms)
{
    uint32_t ticks = 0;
    for (; ms > 0; ms--) {
        kv_test_pass(t, 1);
        if (t->tick_at_ns <= t->now_ns) {
            kv_test_tick(t);
            ticks++;
        }
    }
    return ticks;
}

static void test_a_lock_has_one_holder_until_it_is_released(void **state)
{
    (void)state;
    expect(t, "LOCK.INFO a", FREE);
    expect(t, "LOCK.ACQUIRE a TTL 500 VALUE me", ":" T(0) "|");
    expect(t, "LOCK.ACQUIRE a TTL 500", NOT_GRANTED);
    expect(t, "LOCK.INFO a",
           "%5|$7|permits|:1|$7|holders|*1|%4|$5|token|:" T(0) "|$3|ttl|:500|$4|node|:0|$5|value|$2|me|"
                                                               "$7|waiting|:0|$9|observing|:0|$7|arrived|:0|");
    expect(t, "LOCK.ACQUIRE b TTL 500", ":" T(1) "|");
    expect(t, "LOCK.RELEASE a " T(1), ":0|");
    expect(t, "LOCK.RELEASE a " T(0), ":1|");
    expect(t, "LOCK.RELEASE a " T(0), ":0|");
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(2) "|");
    t->flags = 1;
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(3) "|");
}

static void test_a_name_is_no_key(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE job:a TTL 500", ":" T(0) "|");
    expect(t, "EXISTS job:a", ":0|");
    expect(t, "SET job:a 1", "+OK|");
    expect(t, "FLUSHALL", "+OK|");
    expect(t, "LOCK.ACQUIRE job:a TTL 500", NOT_GRANTED);
    assert_true(kv_holds_prefix(t->kv, span_string("job:")));
    assert_false(kv_holds_prefix(t->kv, span_string("job:ab")));
    expect(t, "LOCK.RELEASE job:a " T(0), ":1|");
    assert_false(kv_holds_prefix(t->kv, span_string("job:")));
    kv_waiters_ask(&clients, 1, "LOCK.BARRIER job:a 2 WAIT 0");
    assert_true(kv_holds_prefix(t->kv, span_string("job:")));
    expect(t, "LOCK.ACQUIRE job:a TTL 500", ":" T(1) "|");
}

static void test_a_lease_ends_on_time_unless_it_is_renewed(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(0) "|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE a TTL 70 WAIT 0");
    pass(499);
    expect(t, "LOCK.RENEW a " T(0) " TTL 100", ":1|");
    pass(99);
    expect_later(&clients, 1, "");
    kv_test_pass(t, 1);
    expect(t, "LOCK.RENEW a " T(0) " TTL 100", ":0|");
    expect_later(&clients, 1, ":1700000000599000|");
    expect_part("LOCK.INFO a", "ttl|:70|"); /* from the grant on */
    pass(70);
    expect(t, "LOCK.INFO a", FREE);
    assert_int_equal(t->tick_at_ns, SERVICE_NO_TICK);
}

static void test_a_jump_of_the_time_takes_an_eighth_of_a_lease(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 8000 DETACHED", ":" T(0) "|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE a TTL 8000 WAIT 0");
    assert_int_equal(pass(1000), 1);
    kv_test_pass(t, 3600000);
    expect_part("LOCK.INFO a", "ttl|:5980|"); /* also before a tick has come */
    expect(t, "LOCK.ACQUIRE a TTL 8000", NOT_GRANTED);
    assert_int_equal(pass(5979), 5);
    expect_later(&clients, 1, "");
    pass(1);
    expect_later(&clients, 1, ":1700003606980000|");
}

static void test_a_lease_ends_though_each_tick_is_late(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 8000", ":" T(0) "|");
    for (int step = 0; step < 8; step++) {
        expect_part("LOCK.INFO a", T(0));
        jump(3600000);
    }
    expect(t, "LOCK.INFO a", FREE);
}

static void test_many_leases_end_in_pieces_and_leave_nothing(void **state)
{
    (void)state;
    char line[64];
    expect(t, "LOCK.ACQUIRE a TTL 1", ":" T(0) "|");
    pass(1);
    uint64_t bytes = t->kv->bytes;
    for (int i = 0; i < 1000; i++) {
        snprintf(line, sizeof line, "LOCK.ACQUIRE name%d TTL 1", i);
        kv_test_run(t, line);
    }
    pass(1);
    assert_true(t->tick_at_ns <= t->now_ns);
    expect(t, "LOCK.RENEW name999 1700000000001999 TTL 5", ":0|");
    while (t->tick_at_ns != SERVICE_NO_TICK)
        kv_test_tick(t);
    assert_int_equal(t->kv->bytes, bytes);
}

static void test_waiters_are_served_in_turn_and_only_if_they_are_there(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(0) "|");
    for (uint64_t client = 1; client <= 4; client++)
        kv_waiters_ask(&clients, client, "LOCK.ACQUIRE a TTL 500 WAIT 0");
    expect_part("LOCK.INFO a", "waiting|:4|");
    expect(t, "LOCK.RELEASE a " T(0), ":1|");
    expect_later(&clients, 1, ":" T(1) "|");
    clients.doubted = 2;
    expect(t, "LOCK.RELEASE a " T(1), ":1|");
    expect(t, "LOCK.ACQUIRE a TTL 500", NOT_GRANTED);
    expect_later(&clients, 3, "");
    leaves(2);
    expect_later(&clients, 2, "");
    expect_later(&clients, 3, ":" T(2) "|");
    clients.doubted = 4;
    expect(t, "LOCK.RELEASE a " T(2), ":1|");
    clients.doubted = 0;
    view(3, 1);
    expect_later(&clients, 4, ":" T(3) "|");
}

static void test_a_semaphore_has_so_many_holders(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE s TTL 500 PERMITS 2", ":" T(0) "|");
    expect(t, "LOCK.ACQUIRE s TTL 500 PERMITS 3", NOT_GRANTED);
    expect(t, "LOCK.ACQUIRE s TTL 500 PERMITS 2", ":" T(1) "|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE s TTL 500 PERMITS 2 WAIT 0");
    kv_waiters_ask(&clients, 2, "LOCK.ACQUIRE s TTL 500 PERMITS 2 WAIT 0");
    expect(t, "LOCK.RELEASE s " T(1), ":1|");
    expect_later(&clients, 1, ":" T(2) "|");
    expect_later(&clients, 2, "");
}

static void test_readers_share_and_do_not_starve_a_writer(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 500 SHARED", ":" T(0) "|");
    expect(t, "LOCK.ACQUIRE a TTL 500 SHARED", ":" T(1) "|");
    expect_part("LOCK.INFO a", "permits|:-1|$7|holders|*2|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE a TTL 500 WAIT 0");
    kv_waiters_ask(&clients, 2, "LOCK.ACQUIRE a TTL 500 SHARED WAIT 0");
    kv_waiters_ask(&clients, 3, "LOCK.ACQUIRE a TTL 500 SHARED WAIT 0");
    kv_waiters_ask(&clients, 4, "LOCK.ACQUIRE a TTL 500 WAIT 10");
    kv_waiters_ask(&clients, 5, "LOCK.ACQUIRE a TTL 500 SHARED WAIT 0");
    expect(t, "LOCK.RELEASE a " T(0), ":1|");
    expect_later(&clients, 1, "");
    expect(t, "LOCK.RELEASE a " T(1), ":1|");
    expect_later(&clients, 1, ":" T(2) "|");
    expect_later(&clients, 2, "");
    expect(t, "LOCK.RELEASE a " T(2), ":1|");
    expect_later(&clients, 3, ":" T(4) "|");
    expect_later(&clients, 5, "");
    pass(10);
    expect_later(&clients, 4, NOT_GRANTED);
    expect_later(&clients, 5, ":1700000000010000|");
}

static void test_observers_hear_of_each_leader(void **state)
{
    (void)state;
    expect(t, "LOCK.OBSERVE boss 0", NOT_GRANTED);
    kv_waiters_ask(&clients, 1, "LOCK.OBSERVE boss 0 WAIT 0");
    expect(t, "LOCK.ACQUIRE boss TTL 500 VALUE ann", ":" T(0) "|");
    expect_later(&clients, 1, "*2|:" T(0) "|$3|ann|");
    expect(t, "LOCK.OBSERVE boss 0", "*2|:" T(0) "|$3|ann|");
    kv_waiters_ask(&clients, 1, "LOCK.OBSERVE boss " T(0) " WAIT 0");
    kv_waiters_ask(&clients, 2, "LOCK.OBSERVE boss " T(0) " WAIT 0");
    kv_waiters_ask(&clients, 3, "LOCK.ACQUIRE boss TTL 500 VALUE bob WAIT 0");
    expect(t, "LOCK.RENEW boss " T(0) " TTL 900", ":1|");
    expect_part("LOCK.INFO boss", "observing|:2|");
    expect(t, "LOCK.RELEASE boss " T(0), ":1|");
    expect_later(&clients, 2, "*2|:" T(1) "|$3|bob|");
    kv_waiters_ask(&clients, 1, "LOCK.OBSERVE boss " T(1) " WAIT 0");
    pass(500);
    expect_later(&clients, 1, "*2|:0|$0||");
}

static void test_a_barrier_opens_when_all_are_there(void **state)
{
    (void)state;
    for (uint64_t client = 1; client <= 2; client++)
        kv_waiters_ask(&clients, client, "LOCK.BARRIER b 3 WAIT 0");
    expect_part("LOCK.BARRIER b 2 WAIT 0", "-ERR those who wait at that barrier have named another number");
    leaves(1);
    clients.doubted = 2;
    for (uint64_t client = 3; client <= 4; client++)
        kv_waiters_ask(&clients, client, "LOCK.BARRIER b 3 WAIT 0");
    expect_part("LOCK.INFO b", "arrived|:3|");
    clients.doubted = 0;
    view(3, 1);
    for (uint64_t client = 2; client <= 4; client++)
        expect_later(&clients, client, ":" T(0) "|");
    kv_waiters_ask(&clients, 1, "LOCK.BARRIER b 2 WAIT 10");
    pass(10);
    expect_later(&clients, 1, NOT_GRANTED);
    expect(t, "LOCK.INFO b", FREE);
}

static void test_a_lease_outlasts_the_node_that_was_asked(void **state)
{
    (void)state;
    t->origin = 3;
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(0) "|");
    expect(t, "LOCK.RENEW a " T(0) " TTL 500", ":1|");
    view(3, 2);
    view(2, 2);
    expect(t, "LOCK.ACQUIRE a TTL 500", NOT_GRANTED);
}

static void test_a_lease_is_bound_by_default_only_until_the_level_rises(void **state)
{
    (void)state;
    t->level = LEVEL_LASTING_LEASES - 1;
    expect_part("LOCK.ACQUIRE a TTL 500 BOUND", "[VALUE text] [DETACHED]|");
    t->origin = 3;
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(0) "|");
    t->origin = 2;
    expect(t, "LOCK.ACQUIRE b TTL 500", ":" T(1) "|");
    view(2, 2);
    expect(t, "LOCK.INFO a", FREE);
    expect_part("LOCK.INFO b", "node|:2|");
    t->level = LEVEL_LASTING_LEASES;
    view(1, 2);
    expect(t, "LOCK.ACQUIRE b TTL 500", NOT_GRANTED);
    expect_part("LOCK.INFO b", "node|:0|");
}

static void test_a_bound_lease_ends_with_the_node_that_took_or_renewed_it(void **state)
{
    (void)state;
    t->origin = 3;
    expect(t, "LOCK.ACQUIRE bound TTL 500 BOUND", ":" T(0) "|");
    expect(t, "LOCK.ACQUIRE moved TTL 500 BOUND", ":" T(1) "|");
    expect(t, "LOCK.ACQUIRE detached TTL 500 DETACHED", ":" T(2) "|");
    expect(t, "LOCK.RENEW detached " T(2) " TTL 500", ":1|");
    t->origin = 9;
    expect(t, "LOCK.ACQUIRE gateway TTL 500 BOUND", ":" T(3) "|");
    t->origin = 2;
    expect(t, "LOCK.RENEW moved " T(1) " TTL 500", ":1|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE bound TTL 500 WAIT 0 BOUND");
    view(3, 2);
    expect_later(&clients, 1, "");
    view(2, 2);
    expect_later(&clients, 1, ":" T(4) "|");
    expect_part("LOCK.INFO moved", "node|:2|");
    view(1, 2);
    expect(t, "LOCK.INFO moved", FREE);
    expect_part("LOCK.INFO bound", "node|:1|");
    expect_part("LOCK.INFO detached", "node|:0|");
    expect_part("LOCK.INFO gateway", "node|:0|");
}

static void test_a_lease_from_before_any_view_waits_for_its_node_to_enter(void **state)
{
    (void)state;
    t->voice = NULL;
    t->origin = 3;
    expect(t, "LOCK.ACQUIRE a TTL 500 BOUND", ":" T(0) "|");
    view(2, 1);
    expect_part("LOCK.INFO a", "node|:0|");
    view(3, 1);
    expect_part("LOCK.INFO a", "node|:3|");
    view(2, 1);
    expect(t, "LOCK.INFO a", FREE);
}

/* A moment later, that timeout would be out of range. */
static void test_the_longest_wait_does_not_stop_the_line(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 50", ":" T(0) "|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE a TTL 50 WAIT 9223370336854775807");
    pass(50);
    expect_later(&clients, 1, ":1700000000050000|");
}

/* Members of older builds grant nothing here, so a grant would give the lock a holder that they do not know. */
static void test_the_longest_wait_stops_the_line_at_a_released_level(void **state)
{
    (void)state;
    t->level = LEVEL_TRANSACTIONS;
    expect(t, "LOCK.ACQUIRE a TTL 50", ":" T(0) "|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE a TTL 50 WAIT 9223370336854775807");
    pass(50);
    expect_later(&clients, 1, "");
    expect_part("LOCK.INFO a", "holders|*0|$7|waiting|:1|");
}

static void test_bad_arguments_and_a_low_level_change_nothing(void **state)
{
    static const char *const wrong[][2] = {
        {"LOCK.ACQUIRE a WAIT 5", "syntax"},
        {"LOCK.ACQUIRE a TTL 5 TTL 5", "syntax"},
        {"LOCK.ACQUIRE a TTL 5 VALUE", "syntax"},
        {"LOCK.ACQUIRE a TTL 5 SHARED PERMITS 2", "syntax"},
        {"LOCK.ACQUIRE a TTL 5 BOUND DETACHED", "syntax"},
        {"LOCK.ACQUIRE a TTL 5 FAIR", "syntax"},
        {"LOCK.ACQUIRE a TTL 0", "TTL of a lease"},
        {"LOCK.ACQUIRE a TTL 31536000001", "TTL of a lease"},
        {"LOCK.ACQUIRE a TTL 5 WAIT -1", "negative"},
        {"LOCK.ACQUIRE a TTL 5 PERMITS 0", "PERMITS is"},
        {"LOCK.RENEW a 1 PX 5", "syntax"},
        {"LOCK.RELEASE a -1", "token is not a number"},
        {"LOCK.OBSERVE a 1 WAIT", "syntax"},
        {"LOCK.OBSERVE a 1 WAIT 1 2", "syntax"},
        {"LOCK.BARRIER a 0 WAIT 1", "parties"},
    };
    char line[5000];
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        expect_part(wrong[i][0], wrong[i][1]);
    snprintf(line, sizeof line, "LOCK.ACQUIRE %01025d TTL 5", 0);
    expect_part(line, "limit of 1024 bytes");
    snprintf(line, sizeof line, "LOCK.ACQUIRE a TTL 5 VALUE %04097d", 0);
    expect_part(line, "limit of 4096 bytes");
    t->level = LEVEL_TRANSACTIONS - 1;
    expect(t, "LOCK.ACQUIRE a TTL 5", "-" KV_ERROR_UNKNOWN "|");
    view(1, 1);
    assert_int_equal(t->kv->bytes, 0);
}

/* As a script calls it. */
static void run_nested(const char *line)
{
    struct kv_call call = kv_call_own(t->kv, 0);
    struct command command;
    buffer_clear(&t->command);
    buffer_clear(&t->reply);
    kv_test_encode(&t->command, line);
    assert_true(command_open(buffer_span(&t->command), &command));
    call.reply = &t->reply;
    call.nested = call.transacts = true;
    kv_execute(&call, &command);
}

static void test_what_is_undone_leaves_no_trace(void **state)
{
    (void)state;
    expect(t, "LOCK.ACQUIRE a TTL 500", ":" T(0) "|");
    kv_waiters_ask(&clients, 1, "LOCK.ACQUIRE a TTL 500 WAIT 0");
    uint64_t bytes = t->kv->bytes;
    kv_undo_begin(t->kv);
    run_nested("LOCK.RELEASE a " T(0));
    run_nested("LOCK.ACQUIRE a TTL 500 WAIT 0");
    assert_true(span_equal(buffer_span(&t->reply), span_string("*-1\r\n")));
    run_nested("LOCK.ACQUIRE b TTL 9000");
    kv_undo_end(t->kv, false);
    kv_test_tick(t);
    expect_later(&clients, 1, "");
    expect(t, "LOCK.INFO b", FREE);
    assert_int_equal(t->kv->bytes, bytes);
    assert_int_equal(t->tick_at_ns, t->now_ns + 500 * NS_PER_MS / 8);
    expect(t, "LOCK.RELEASE a " T(0), ":1|");
    expect_later(&clients, 1, ":" T(1) "|");
}

static void test_tokens_rise_when_the_state_goes_back(void **state)
{
    (void)state;
    struct buffer backup = {.heap = t->other};
    expect(t, "LOCK.ACQUIRE a TTL 5", ":" T(0) "|");
    kv_test_checkpoint(t, &backup, 100);
    pass(5);
    expect(t, "LOCK.ACQUIRE a TTL 5", ":1700000000005000|");
    assert_true(kv_test_restore(t, buffer_span(&backup), 7));
    expect_part("LOCK.INFO a", T(0));
    kv_test_pass(t, 1);
    expect(t, "LOCK.ACQUIRE a TTL 5", ":1700000000006000|");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_lock_has_one_holder_until_it_is_released),
        TEST(test_a_name_is_no_key),
        TEST(test_a_lease_ends_on_time_unless_it_is_renewed),
        TEST(test_a_jump_of_the_time_takes_an_eighth_of_a_lease),
        TEST(test_a_lease_ends_though_each_tick_is_late),
        TEST(test_many_leases_end_in_pieces_and_leave_nothing),
        TEST(test_waiters_are_served_in_turn_and_only_if_they_are_there),
        TEST(test_a_semaphore_has_so_many_holders),
        TEST(test_readers_share_and_do_not_starve_a_writer),
        TEST(test_observers_hear_of_each_leader),
        TEST(test_a_barrier_opens_when_all_are_there),
        TEST(test_a_lease_outlasts_the_node_that_was_asked),
        TEST(test_a_lease_is_bound_by_default_only_until_the_level_rises),
        TEST(test_a_bound_lease_ends_with_the_node_that_took_or_renewed_it),
        TEST(test_a_lease_from_before_any_view_waits_for_its_node_to_enter),
        TEST(test_the_longest_wait_does_not_stop_the_line),
        TEST(test_the_longest_wait_stops_the_line_at_a_released_level),
        TEST(test_bad_arguments_and_a_low_level_change_nothing),
        TEST(test_what_is_undone_leaves_no_trace),
        TEST(test_tokens_rise_when_the_state_goes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
