/* Two groups and their transactions, sentence by sentence. "GL" is Gray and Lamport, "Consensus on Transaction Commit",
 * TODS 2006: the home is their transaction manager, and each part a resource manager. Moss is "Nested Transactions",
 * 1981. */
#include "service/kv/tx/tx_pair_test.h"

#include "contract/reply_read.h"
#include "service/directory/directory.h"
#include "service/kv/kv.h"
#include "service/kv/transfer/transfer_rules.h"
#include "service/kv/tx/tx_driven.h"

/* The call of `from` is executed at `to`; its answer stays there. */
static void carry_call(struct group *from, struct group *to)
{
    assert_true(from->call.size > 0);
    buffer_clear(&to->test->command);
    assert_true(buffer_append(&to->test->command, from->call.data, from->call.size));
    kv_test_deliver(to->test, false);
}

static void hear_answer(struct group *caller, struct span value)
{
    buffer_clear(&caller->call);
    kv_waiters_hear(&caller->clients,
                    (struct news){.kind = NEWS_ANSWER, .answer = {caller == &home ? AWAY : HOME, 1, value}});
}

static void carry(struct group *from, struct group *to)
{
    carry_call(from, to);
    hear_answer(from, buffer_span(&to->test->reply));
}

static void prepare(void)
{
    expect_step(&away, "SET b new", "+OK|", .id = 1, .flags = TX_FIRST | TX_PREPARE);
}

static const char *decide(void)
{
    return run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | TX_DECIDE, .with_away = true}, "SET a new");
}

static void expect_ended(bool committed)
{
    expect(home.test, "GET a", committed ? "$3|new|" : "_|");
    expect(away.test, "GET b", committed ? "$3|new|" : "_|");
    assert_false(home.test->kv->tx.busy || away.test->kv->tx.busy);
}

/* ---- two-phase commit ---- */

/* GL 3.1: once all have prepared the manager commits, and tells them. */
static void test_all_prepare_and_commit(void **state)
{
    (void)state;
    prepare();
    expect(away.test, "GET b", SERVICE_DEFERRED);
    assert_string_equal(decide(), "*2|+OK|$0||");
    tell(&away, 1, TX_COMMIT);
    group_pass(&home, TX_SWEEP_MS);
    carry(&home, &away);
    expect_ended(true);
    assert_int_equal(home.test->kv->databases[KV_OWN]->bytes + away.test->kv->databases[KV_OWN]->bytes, 0);
}

/* GL 2: one that is working may abort by itself; none commits before it has prepared. */
static void test_a_part_that_is_not_prepared_only_aborts(void **state)
{
    (void)state;
    expect_step(&away, "SET b new", "+OK|", .id = 1, .flags = TX_FIRST);
    tell(&away, 1, TX_COMMIT);
    expect(away.test, "GET b", "_|");
    group_pass(&away, LEASE_MS);
    expect_error(run_step(&away, (struct step){.id = 1, .flags = TX_PREPARE}, ""), "-ABORTED");
    expect_ended(false);
}

/* A first step that is too large to be held comes without its connection, and so without a voice. */
static void test_a_part_that_began_before_any_view_ends_with_its_node(void **state)
{
    const struct view_member members[] = {{1, 1}, {2, 1}};
    (void)state;
    away.test->voice = NULL;
    expect_step(&away, "SET b new", "+OK|", .id = 1, .flags = TX_FIRST);
    away.test->voice = &away.clients.voice;
    kv_waiters_hear(&away.clients, (struct news){.kind = NEWS_VIEW, .view = {members + 1, 1}});
    group_restart(&away);
    kv_waiters_hear(&away.clients, (struct news){.kind = NEWS_VIEW, .view = {members, 2}});
    expect_step(&away, "GET b", "$3|new|", .id = 1);
    kv_waiters_hear(&away.clients, (struct news){.kind = NEWS_VIEW, .view = {members + 1, 1}});
    expect_ended(false);
}

/* GL 3.3: without the manager one that is prepared blocks. 3.2: its state is on stable storage (AC-D). */
static void test_a_prepared_part_never_decides_alone(void **state)
{
    (void)state;
    prepare();
    assert_int_equal(decide()[0], '*');
    for (int i = 0; i < 3; i++) {
        group_restart(&away);
        group_pass(&away, 100 * LEASE_MS);
        hear_answer(&away, span_string("-INDETERMINATE nobody has answered\r\n"));
        expect(away.test, "GET b", SERVICE_DEFERRED);
    }
    group_restart(&home);
    group_pass(&away, TX_SWEEP_MS);
    carry(&away, &home);
    expect(away.test, "GET b", "$3|new|");
}

static bool emptied_home_may_be_dropped(void)
{
    struct kv_test *test = home.test;
    kv_shard_assign(test->kv, AWAY + 1, 0, 0);
    buffer_clear(&test->command);
    assert_true(transfer_command_encode(&test->command, OP_TRANSFER_RETIRE, &(struct transfer_words){.number = 1},
                                        (struct span){0}));
    return strcmp(deliver(&home), ":0|") == 0;
}

/* A part presumes abort when its home has been dropped. */
static void test_an_emptied_shard_stays_until_its_decisions_are_confirmed(void **state)
{
    for (int broken = 0; broken <= 1; broken++) {
        static const char *const without[] = {TRANSFER_LETTERS_LOST, NULL};
        home.test->spec.rules_off = broken ? without : NULL;
        prepare();
        assert_int_equal(decide()[0], '*');
        group_pass(&home, TX_SWEEP_MS);
        group_pass(&away, 2 * LEASE_MS);
        if (emptied_home_may_be_dropped())
            hear_answer(&away, span_string(SPEECH_DROPPED));
        else
            carry(&home, &away);
        expect(away.test, "GET b", broken ? "_|" : "$3|new|");
        assert_true(emptied_home_may_be_dropped());
        assert_int_equal(tear_down(state) + set_up(state), 0);
    }
}

/* The decision is lost on its way, and so is the confirmation: the home must not forget, or it would presume abort. */
static void test_the_home_remembers_until_it_is_confirmed(void **state)
{
    (void)state;
    prepare();
    assert_int_equal(decide()[0], '*');
    group_pass(&home, TX_SWEEP_MS);
    hear_answer(&home, span_string("-ERR lost\r\n"));
    group_restart(&home);
    group_pass(&home, 100 * LEASE_MS);
    carry_call(&home, &away);
    hear_answer(&home, span_string("-ERR lost\r\n"));
    group_pass(&home, TX_SWEEP_MS);
    carry(&home, &away);
    expect_ended(true);
}

/* Who answers "abort" for want of a record must never commit afterwards (AC1), also after a restart. */
static void test_a_decision_behind_the_inquiry_is_refused(void **state)
{
    (void)state;
    prepare();
    group_pass(&away, LEASE_MS);
    carry(&away, &home);
    group_restart(&home);
    expect_error(decide(), "-ABORTED");
    expect_ended(false);
    expect_step(&home, "GET a", "_|", .id = 2, .flags = TX_FIRST | TX_DECIDE);
}

/* The same for an inquiry that comes while votes are being collected. */
static void test_an_inquiry_ends_the_open_part_of_the_home(void **state)
{
    (void)state;
    expect_step(&home, "SET a new", "+OK|", .id = 1, .flags = TX_FIRST);
    prepare();
    group_pass(&away, LEASE_MS);
    carry(&away, &home);
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_DECIDE, .with_away = true}, ""), "-ABORTED");
    expect_ended(false);
}

/* GL 2, stability: an inquiry that is overtaken by the outcome gets "abort", which changes nothing. */
static void test_a_stale_inquiry_changes_nothing(void **state)
{
    (void)state;
    prepare();
    group_pass(&away, LEASE_MS);
    assert_int_equal(decide()[0], '*');
    group_pass(&home, TX_SWEEP_MS);
    carry(&home, &away);
    carry(&away, &home);
    expect_ended(true);
}

static void test_a_group_closes_only_when_nobody_needs_it(void **state)
{
    (void)state;
    prepare();
    assert_int_equal(decide()[0], '*');
    await_line(&home, 1, "tx_close");
    group_pass(&home, TX_SWEEP_MS);
    expect_later(&home.clients, 1, "");
    carry(&home, &away);
    expect_later(&home.clients, 1, "+OK|");
    expect_error(run_step(&home, (struct step){.id = 2, .flags = TX_FIRST}, "GET a"), "-ABORTED");
}

/* Both the parts and the letters are more than fit into one answer. */
static void test_reports_go_on_behind_the_last_of_an_answer(void **state)
{
    (void)state;
    enum { EACH = TX_REPORTS_MAX + 100 };
    struct kv_test *test = home.test;
    for (uint32_t id = 1; id <= 2 * EACH; id++)
        expect_step(&home, "", "", .id = id, .flags = TX_FIRST | (id > EACH ? TX_DECIDE : 0), .with_away = id > EACH);
    kv_test_pass(test, 3 * TX_SWEEP_MS);
    struct span last = {0};
    uint32_t seen = 0;
    for (uint32_t answers = 1; answers <= 3; answers++) {
        encode(test, OP_TX_PARTS, &last, 1, "");
        kv_test_deliver(test, true);
        struct span rest = resp_content(buffer_span(&test->reply)), key;
        struct tx_report report;
        for (struct span from = rest; tx_report_next(&rest, &report, &key); last = from, from = rest)
            assert_int_equal(report.id.number, ++seen);
        assert_int_equal(seen, answers < 3 ? answers * TX_REPORTS_MAX : 2 * EACH);
    }
}

static void test_reports_in_the_log_take_an_argument_from_level_10_on(void **state)
{
    (void)state;
    struct kv_test *test = home.test;
    for (test->level = LEVEL_SHARDS - 1; test->level <= LEVEL_SHARDS; test->level++)
        for (int read = 0; read <= 1; read++) {
            encode(test, OP_TX_PARTS, (struct span[]){span_of("\1\0\0\0", 4)}, 1, "");
            kv_test_deliver(test, read);
            assert_int_equal(test->reply.data[0], read || test->level == LEVEL_SHARDS ? '$' : '-');
        }
    test->level = LEVEL_SHARDS;
}

/* ---- children ---- */

/* Moss: a child sees what its ancestors have done, and its abort leaves no trace (NT-1), of its own children neither.
 */
static void test_an_aborted_child_leaves_no_trace(void **state)
{
    (void)state;
    expect_step(&home, "RPUSH trip train;SET gone 1", ":1|+OK|", .id = 1, .flags = TX_FIRST);
    expect_step(&home, "RPUSH trip plane;DEL gone", ":2|:1|", .id = 1, .epoch = 1);
    expect_step(&home, "RPUSH trip taxi;SET fare 9", ":3|+OK|", .id = 1, .epoch = 2);
    group_restart(&home);
    expect_step(&home, "RPUSH trip ship", ":2|", .id = 1, .epoch = 3, .undo_from = 1);
    expect_step(&home, "", "", .id = 1, .epoch = 3, .flags = TX_DECIDE);
    expect(home.test, "LRANGE trip 0 -1", "*2|$5|train|$4|ship|");
    expect(home.test, "MGET gone fare", "*2|$1|1|_|");
}

/* Moss: a child's commit is relative to its parent, which inherits its locks (NT-2). */
static void test_a_committed_child_depends_on_its_parent(void **state)
{
    (void)state;
    expect_step(&home, "SET a new", "+OK|", .id = 1, .flags = TX_FIRST, .epoch = 1);
    expect_step(&home, "GET a", "$3|new|", .id = 1, .epoch = 1);
    expect(home.test, "GET a", "_|");
    expect(home.test, "SET a other", SERVICE_DEFERRED);
    tell(&home, 1, TX_ABORT);
    expect_ended(false);
}

/* ---- what no front sends ---- */

static void test_malformed_words_get_errors(void **state)
{
    (void)state;
    static const char *const lines[] = {"tx_step", "tx_step a b c d", "tx_mail a b", "tx_told a b"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        expect_error(kv_test_run(home.test, lines[i]), "-ERR");
    encode(home.test, OP_TX_AWAIT, (struct span[]){span_string("12345678"), span_string("x")}, 2, "");
    expect_error(deliver(&home), "-ERR malformed");
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | TX_PREPARE}, ""), "-ERR malformed");
    expect_error(run_step(&away, (struct step){.id = 1, .flags = TX_FIRST | TX_DECIDE}, ""), "-ERR malformed");
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST, .watched = span_string("x")}, ""), "-ERR");
    struct buffer parcel = {.heap = home.test->other};
    assert_true(tx_parcel_add(&parcel, (struct tx_parcelled){0, span_string("k"), span_string("deadline, no dump")}));
    for (uint32_t flag = TX_HOST; flag <= TX_RETURN; flag *= 2)
        expect_error(
            run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | flag, .parcel = buffer_span(&parcel)}, "GET k"),
            "-ERR");
    assert_int_equal(home.test->kv->bytes + away.test->kv->bytes, 0);
    prepare();
    expect_error(run_step(&away, (struct step){.id = 1}, "SET b late"), "-ERR malformed");
}

/* A restore needs to know, because its own limit may differ from the one that the members had. */
static void test_a_refusal_for_a_limit_that_no_grant_states_is_noted(void **state)
{
    struct kv *kv = away.test->kv;
    struct buffer parcel = {.heap = away.test->other};
    (void)state;
    assert_string_equal(kv_test_run(away.test, "SETRANGE k 2000 x"), ":2001|");
    assert_true(tx_parcel_add(&parcel, (struct tx_parcelled){0, span_string("k"), {0}}));
    const struct step lend = {.id = 1, .flags = TX_FIRST, .parcel = buffer_span(&parcel)};
    kv->command_max = 1000;
    for (int granted = 1; granted >= 0; granted--) {
        kv->memory.bound = kv->memory.share = kv->memory.scratch = granted ? 1 << 20 : 0;
        expect_error(run_step(&away, lend, ""), "-ERR the values that must travel");
        assert_int_equal(kv->tx.refused_by_own_limit, !granted);
    }
}

/* The front has not heard of the group, and takes its key for one of `default`. */
static void test_a_script_with_a_key_of_a_new_group_does_nothing(void **state)
{
    static struct directory_group group = {.number = 2, .prefix = "b:", .prefix_size = 2};
    static struct directory_prefix prefix = {.head = UINT64_C(0x623a) << 48};
    static const struct directory directory = {.count = 1, .groups = &group, .prefix_count = 1, .prefixes = &prefix};
    (void)state;
    kv_follow_directory(home.test->kv, &directory);
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | TX_HOST},
                          "EVAL redis.call('INCR',KEYS[1])redis.call('INCR',KEYS[2]) 2 k b:k"),
                 TX_SCRIPT_STRAYS);
    assert_int_equal(home.test->kv->tx.parts, 0);
}

/* ---- parts that hold their whole group ---- */

static void test_an_exclusive_part_changes_databases_only_when_it_commits(void **state)
{
    (void)state;
    expect(away.test, "MSET a 1 b 2", "+OK|");
    for (uint32_t id = 1; id <= 2; id++) {
        expect_step(&away, "DEL a;SET c 3", ":1|+OK|", .id = id, .flags = TX_FIRST | TX_EXCLUSIVE);
        expect_step(&away, "DBSIZE;SWAPDB 0 1;DBSIZE", ":2|+OK|:0|", .id = id, .flags = TX_EXCLUSIVE);
        expect_step(&away, "SET d 4", "+OK|", .id = id, .flags = TX_EXCLUSIVE);
        expect(away.test, "EXISTS a b c d", ":2|");
        expect(away.test, "SET other 1", SERVICE_DEFERRED);
        group_restart(&away);
        expect_step(&away, "FLUSHDB;SWAPDB 0 2", "+OK|+OK|", .id = id, .flags = TX_EXCLUSIVE | TX_PREPARE);
        expect(away.test, "GET b", SERVICE_DEFERRED);
        group_restart(&away);
        tell(&away, id, id == 1 ? TX_ABORT : TX_COMMIT);
        expect(away.test, "EXISTS a b c d", id == 1 ? ":2|" : ":0|");
    }
    away.test->flags = 1;
    expect(away.test, "MGET a b c d", "*4|_|$1|2|$1|3|_|");
    away.test->flags = 2;
    expect(away.test, "DBSIZE", ":0|");
}

static void test_an_exclusive_part_has_no_other_beside_it(void **state)
{
    (void)state;
    expect_step(&away, "GET a", "_|", .id = 1, .flags = TX_FIRST);
    assert_string_equal(run_step(&away, (struct step){.id = 2, .flags = TX_FIRST | TX_EXCLUSIVE}, ""),
                        SERVICE_DEFERRED);
    tell(&away, 1, TX_ABORT);
    expect_step(&away, "", "", .id = 2, .flags = TX_FIRST | TX_EXCLUSIVE);
    assert_string_equal(run_step(&away, (struct step){.id = 3, .flags = TX_FIRST}, ""), SERVICE_DEFERRED);
}

static void test_a_front_that_has_missed_a_split_cannot_hold_the_shard(void **state)
{
    (void)state;
    away.test->kv->shard.has_range = true;
    away.test->kv->shard.end_slot = SLOT_COUNT / 2;
    expect_error(run_step(&away, (struct step){.id = 1, .flags = TX_FIRST | TX_EXCLUSIVE}, "FLUSHALL"), "-TRYAGAIN");
}

static void test_readers_wait_while_tokens_are_checked(void **state)
{
    (void)state;
    expect_step(&away, "SET b new", "+OK|", .id = 1, .flags = TX_FIRST | TX_GUARDED);
    expect(away.test, "GET b", SERVICE_DEFERRED);
    expect(away.test, "DBSIZE", SERVICE_DEFERRED);
}

static void test_a_refused_command_has_the_name_that_the_client_knows(void **state)
{
    (void)state;
    const char *line = "users_set allchannels ann on";
    assert_non_null(
        strstr(run_step(&away, (struct step){.id = 1, .flags = TX_FIRST | TX_PREPARE}, line), "'acl|setuser' cannot"));
    away.test->level = LEVEL_SHARDS - 1;
    assert_non_null(
        strstr(run_step(&away, (struct step){.id = 2, .flags = TX_FIRST | TX_PREPARE}, line), "'users_set' cannot"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_all_prepare_and_commit),
        TEST(test_a_part_that_is_not_prepared_only_aborts),
        TEST(test_a_part_that_began_before_any_view_ends_with_its_node),
        TEST(test_a_prepared_part_never_decides_alone),
        TEST(test_the_home_remembers_until_it_is_confirmed),
        TEST(test_an_emptied_shard_stays_until_its_decisions_are_confirmed),
        TEST(test_a_decision_behind_the_inquiry_is_refused),
        TEST(test_an_inquiry_ends_the_open_part_of_the_home),
        TEST(test_a_stale_inquiry_changes_nothing),
        TEST(test_a_group_closes_only_when_nobody_needs_it),
        TEST(test_reports_go_on_behind_the_last_of_an_answer),
        TEST(test_reports_in_the_log_take_an_argument_from_level_10_on),
        TEST(test_an_aborted_child_leaves_no_trace),
        TEST(test_a_committed_child_depends_on_its_parent),
        TEST(test_a_refused_command_has_the_name_that_the_client_knows),
        TEST(test_malformed_words_get_errors),
        TEST(test_a_refusal_for_a_limit_that_no_grant_states_is_noted),
        TEST(test_a_script_with_a_key_of_a_new_group_does_nothing),
        TEST(test_an_exclusive_part_changes_databases_only_when_it_commits),
        TEST(test_an_exclusive_part_has_no_other_beside_it),
        TEST(test_a_front_that_has_missed_a_split_cannot_hold_the_shard),
        TEST(test_readers_wait_while_tokens_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
