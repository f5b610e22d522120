/* Two groups and their transactions, sentence by sentence. "GL" is Gray and Lamport, "Consensus on Transaction Commit",
 * TODS 2006: the home is their transaction manager, and each part a resource manager. Moss is "Nested Transactions",
 * 1981. */
#include "service/kv/tx/tx_test.h"

#include "contract/reply_read.h"
#include "service/directory/directory.h"

#define expect_error(answer, beginning) assert_memory_equal(answer, beginning, strlen(beginning))

static struct group home, away;

static int set_up(void **state)
{
    (void)state;
    group_join(&home, HOME, kv_test_start());
    group_join(&away, AWAY, kv_test_start());
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_test_free(home.test);
    kv_test_free(away.test);
    return 0;
}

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

/* What is in test->command, under TX_AWAIT. Its answer, whenever that comes, is for expect_later. */
static void await(struct group *group, uint64_t client)
{
    struct kv_test *test = group->test;
    struct buffer command = test->command;
    uint8_t times[8] = {0};
    store_u32(times + 4, PATIENCE_MS);
    buffer_init(&test->command, test->other);
    encode(test, OP_TX_AWAIT, (struct span[]){{times, sizeof times}, buffer_span(&command)}, 2, "");
    group->clients.answers[client][0] = '\0';
    group->clients.asking = client;
    kv_test_deliver(test, false);
    group->clients.asking = 0;
    kv_waiters_reply(&group->clients, &(struct ticket){.asker = {1, client}}, buffer_span(&test->reply));
}

static void await_line(struct group *group, uint64_t client, const char *line)
{
    buffer_clear(&group->test->command);
    kv_test_encode(&group->test->command, line);
    await(group, client);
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

/* ---- who waits ---- */

static void test_writers_take_their_turns_in_the_releasing_delivery(void **state)
{
    (void)state;
    expect_step(&home, "RPUSH l 0", ":1|", .id = 1, .flags = TX_FIRST);
    await_line(&home, 1, "RPUSH l 1");
    encode_step(home.test, (struct step){.id = 2, .flags = TX_FIRST}, "RPUSH l 2");
    await(&home, 2);
    await_line(&home, 3, "RPUSH l 3");
    group_restart(&home);
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    expect_later(&home.clients, 1, ":2|");
    expect_later(&home.clients, 2, "*2|:3|$0||");
    expect_later(&home.clients, 3, "");
    group_pass(&home, PATIENCE_MS);
    expect_error(home.clients.answers[3], "-TRYAGAIN a key is held by transaction 1-1-2,");
}

/* Rosenkrantz, Stearns and Lewis, TODS 1978, wait-die: the older waits, the younger dies. */
static void test_the_younger_yields(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= 2; id++)
        expect_step(&home, id == 1 ? "GET x" : "GET y", "_|", .id = id, .flags = TX_FIRST, .seniority = id);
    for (uint32_t id = 1; id <= 2; id++) {
        encode_step(home.test, (struct step){.id = id, .flags = TX_HOLDS, .seniority = id},
                    id == 1 ? "GET y" : "GET x");
        await(&home, id);
    }
    group_pass(&home, TX_DEADLOCK_MS);
    expect_later(&home.clients, 1, "");
    expect_error(home.clients.answers[2], "-DEADLOCK");
    tell(&home, 2, TX_ABORT);
    expect_later(&home.clients, 1, "*2|_|$0||");
}

static void test_a_step_that_meets_a_lock_half_way_has_done_nothing(void **state)
{
    (void)state;
    expect_step(&home, "SET hidden 1", "+OK|", .id = 1, .flags = TX_FIRST);
    encode_step(home.test, (struct step){.id = 2, .flags = TX_FIRST | TX_DECIDE},
                "INCR runs;EVAL return(redis.call('INCR','hidden')) 0");
    await(&home, 1);
    expect(home.test, "INCR runs", ":1|");
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    expect_later(&home.clients, 1, "*3|:2|:2|$0||");
}

static void test_a_script_that_is_undone_leaves_the_draft_before_it(void **state)
{
    (void)state;
    expect(home.test, "CONFIGURE script-max-steps 100000", "+OK|");
    expect(home.test, "RPUSH l a", ":1|");
    expect_step(&home, "SET s 1", "+OK|", .id = 1, .flags = TX_FIRST);
    const char *endless = "EVAL redis.call('DEL','l')redis.call('INCR','s')redis.call('SET','n',1)while(1)do\tend 0";
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_DECIDE}, endless), "*2|-ERR the script went over");
    expect(home.test, "MGET s n", "*2|$1|1|_|");
    expect(home.test, "LLEN l", ":1|");
}

static void test_waiters_leave_locked_keys_alone(void **state)
{
    (void)state;
    expect(home.test, "XGROUP CREATE s g 0 MKSTREAM", "+OK|");
    kv_waiters_ask(&home.clients, 1, "BLMOVE from to LEFT LEFT 0");
    kv_waiters_ask(&home.clients, 2, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    expect_step(&home, "RPUSH to t;XADD s 1-1 f v", ":1|$3|1-1|", .id = 1, .flags = TX_FIRST);
    expect(home.test, "RPUSH from f", ":1|");
    await_line(&home, 3, "BLPOP to 0");
    group_restart(&home);
    for (int client = 1; client <= 3; client++)
        expect_later(&home.clients, client, "");
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    expect_later(&home.clients, 1, "$1|f|");
    assert_non_null(strstr(home.clients.answers[2], "1-1"));
    expect_later(&home.clients, 3, "*2|$2|to|$1|f|");
}

/* Two connections end together. The transaction runs out when the service hears of the first, and the second can then
 * no longer be reached. */
static void test_a_line_goes_on_behind_clients_that_leave_together(void **state)
{
    (void)state;
    for (uint64_t client = 1; client <= 3; client++)
        kv_waiters_ask(&home.clients, client, "BLPOP list 0");
    expect_step(&home, "RPUSH list a", ":1|", .id = 1, .flags = TX_FIRST, .lease_ms = PATIENCE_MS / 2);
    await_line(&home, 4, "RPUSH list b");
    kv_test_pass(home.test, PATIENCE_MS / 2);
    home.clients.doubted = 2;
    for (uint64_t client = 1, index = home.test->index; client <= 2; client++) {
        home.test->index = index;
        kv_waiters_hear(&home.clients, (struct news){.kind = NEWS_LEFT, .left = {1, client}});
    }
    expect_later(&home.clients, 4, ":1|");
    expect_later(&home.clients, 3, "*2|$4|list|$1|b|");
}

static void note_op(void *last, uint16_t op, bool executed, bool failed)
{
    if (executed && !failed)
        *(uint16_t *)last = op;
}

/* The tally of the delivery before may be gone by then: a job's is (node/kernel/node_ahead.h). */
static void test_a_script_that_news_releases_is_counted_with_that_news(void **state)
{
    uint16_t op = 0;
    struct service_out out = {.voice = &home.clients.voice,
                              .tally = &(struct service_tally){.context = &op, .command = note_op}};
    (void)state;
    home.test->spec.self = 1;
    expect_step(&home, "INCR n", ":1|", .id = 1, .flags = TX_FIRST, .lease_ms = PATIENCE_MS / 2);
    await_line(&home, 1, "EVAL return(redis.call('FLUSHDB')) 0");
    kv_test_pass(home.test, PATIENCE_MS / 2);
    const struct news news = {.kind = NEWS_VIEW, .index = ++home.test->index, .time_ns = home.test->now_ns};
    kv_service.hear(home.test->kv, &news, &out);
    expect_later(&home.clients, 1, "+OK|");
    assert_int_equal(op, OP_FLUSHDB);
}

static void test_once_records_nothing_of_waiting(void **state)
{
    (void)state;
    const struct span token[] = {span_string("token"), span_string("default")};
    expect_step(&home, "INCR n", ":1|", .id = 1, .flags = TX_FIRST);
    for (uint64_t client = 1; client <= 2; client++) {
        encode(home.test, OP_ONCE, token, 2, "EVAL return(redis.call('INCR','n')) 0");
        await(&home, client);
    }
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    expect_later(&home.clients, 1, ":2|");
    expect_later(&home.clients, 2, ":2|");
}

static const char *run_once_exec(struct group *group, const char *lines)
{
    struct kv_test *test = group->test;
    encode(test, OP_EXEC, &(struct span){0}, 1, lines);
    struct buffer exec = test->command;
    buffer_init(&test->command, test->other);
    encode(test, OP_ONCE, (struct span[]){span_string("token"), span_string("default"), buffer_span(&exec)}, 3, "");
    buffer_free(&exec);
    return deliver(group);
}

static void test_a_multi_whose_script_meets_a_lock_leaves_its_token_unused(void **state)
{
    (void)state;
    static const char lines[] = "INCR runs;EVAL return(redis.call('INCR','n')) 0";
    expect_step(&home, "INCR n", ":1|", .id = 1, .flags = TX_FIRST);
    expect_error(run_once_exec(&home, lines), "-TRYAGAIN");
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    for (int attempt = 0; attempt < 2; attempt++)
        assert_string_equal(run_once_exec(&home, lines), "*2|:1|:2|");
}

static void test_a_guard_is_judged_when_its_command_has_its_turn(void **state)
{
    (void)state;
    char token[32];
    assert_int_equal(sscanf(kv_test_run(home.test, "LOCK.ACQUIRE door TTL 50"), ":%31[0-9]", token), 1);
    expect_step(&home, "GET n", "_|", .id = 1, .flags = TX_FIRST);
    encode(home.test, OP_GUARD, (struct span[]){span_string("door"), span_string(token)}, 2, "INCR n");
    await(&home, 1);
    group_pass(&home, 100);
    tell(&home, 1, TX_ABORT);
    expect_error(home.clients.answers[1], "-STALE");
}

/* ---- expiry, eviction, memory ---- */

/* Else a reader would see it gone, and then back. */
static void test_nobody_sees_the_expiry_that_a_transaction_prevents(void **state)
{
    (void)state;
    expect(home.test, "SET key v PX 100", "+OK|");
    expect(home.test, "HSET hash field v other w", ":2|");
    expect(home.test, "HPEXPIRE hash 100 FIELDS 1 field", "*1|:1|");
    expect_step(&home, "PERSIST key;HPERSIST hash FIELDS 1 field", ":1|*1|:1|", .id = 1, .flags = TX_FIRST);
    expect(home.test, "HGET hash field", "$1|v|");
    group_pass(&home, 100);
    expect(home.test, "GET key", SERVICE_DEFERRED);
    expect(home.test, "HGET hash field", SERVICE_DEFERRED);
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    expect(home.test, "GET key", "$1|v|");
    expect(home.test, "HGET hash field", "$1|v|");
}

static void test_a_failed_piece_of_a_command_fails_its_step(void **state)
{
    (void)state;
    enum { VALUE_SIZE = 8000 };
    static char lines[VALUE_SIZE + 32] = "MSET a 1;MSET b ";
    memset(lines + strlen(lines), 'x', VALUE_SIZE);
    home.test->kv->bytes_max = home.test->kv->bytes + VALUE_SIZE / 2;
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | TX_DECIDE | TX_PIECES}, lines), "-OOM");
    expect(home.test, "EXISTS a b", ":0|");
    expect_error(run_step(&home, (struct step){.id = 2, .flags = TX_FIRST | TX_DECIDE}, lines), "*3|+OK|-OOM");
    expect(home.test, "EXISTS a b", ":1|");
}

static void set_policy(struct group *group, enum kv_policy policy)
{
    char line[64];
    snprintf(line, sizeof line, "CONFIGURE maxmemory-policy %d", policy);
    expect(group->test, line, "+OK|");
}

static void evict_to(struct group *group, uint64_t bytes_max)
{
    buffer_clear(&group->test->command);
    assert_true(kv_service.upkeep(group->test->kv, bytes_max, &group->test->command));
    kv_test_deliver(group->test, false);
}

static void test_locked_keys_are_evicted_last_and_with_their_transaction(void **state)
{
    (void)state;
    static const enum kv_policy policies[] = {POLICY_ALLKEYS_LRU, POLICY_VOLATILE_TTL};
    for (uint32_t id = 1; id <= 2; id++) {
        set_policy(&home, policies[id - 1]);
        expect(home.test, "SET read v EX 100", "+OK|");
        group_pass(&home, 5000);
        expect(home.test, "SET other v EX 200", "+OK|");
        expect_step(&home, "GET read", "$1|v|", .id = id, .flags = TX_FIRST);
        evict_to(&home, kv_bytes(home.test->kv) - 1);
        expect_step(&home, "MGET read", "*1|$1|v|", .id = id);
        expect(home.test, "EXISTS other", ":0|");
        evict_to(&home, 0);
        expect_error(run_step(&home, (struct step){.id = id, .flags = TX_DECIDE}, ""), "-ABORTED");
    }
}

static void test_keys_of_a_prepared_part_are_not_evicted(void **state)
{
    (void)state;
    set_policy(&away, POLICY_ALLKEYS_RANDOM);
    expect(away.test, "SET read v", "+OK|");
    expect_step(&away, "GET read", "$1|v|", .id = 1, .flags = TX_FIRST | TX_PREPARE);
    assert_true(kv_service.evicts(away.test->kv));
    evict_to(&away, 0);
    expect(away.test, "GET read", "$1|v|");
}

/* A draft shares its items with the value. */
static void test_a_step_pays_for_what_it_adds(void **state)
{
    (void)state;
    char line[64];
    for (int i = 0; i < 2000; i++) {
        snprintf(line, sizeof line, "RPUSH large %040d", i);
        (void)kv_test_run(home.test, line);
        snprintf(line, sizeof line, "SET %d v EX 100", i);
        (void)kv_test_run(home.test, line);
    }
    set_policy(&home, POLICY_VOLATILE_RANDOM);
    home.test->flags = KV_FLAG_EVICT;
    expect_step(&home, "RPUSH large x", ":2001|", .id = 1, .flags = TX_FIRST);
    assert_in_range(home.test->kv->figures.evicted, 1, 50);
}

/* Reading takes memory here, for locks. */
static void test_locks_do_not_fill_the_heap(void **state)
{
    (void)state;
    enum { NAME_SIZE = 20000 };
    static char line[NAME_SIZE + 64];
    kv_test_free(home.test);
    group_join(&home, HOME, kv_test_new(16 << 20, 0));
    for (int i = 0; i < 2000; i++) {
        snprintf(line, sizeof line, "RPUSH l %d", i);
        (void)kv_test_run(home.test, line);
    }
    const uint64_t before = home.test->kv->bytes;
    snprintf(line, sizeof line, "SORT l BY %0*d* STORE sorted", NAME_SIZE, 0);
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, line), "-OOM");
    assert_int_equal(home.test->kv->bytes, before);
    int taken = 0;
    do
        snprintf(line, sizeof line, "GET %0*d", NAME_SIZE, taken++);
    while (run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, line)[0] == '*');
    assert_true(taken > 100 && home.test->kv->bytes < home.test->kv->admitted_max * 5 / 4);
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE);
    assert_int_equal(home.test->kv->bytes, before);
}

enum { BOUND = 2 << 20 };

static void bound_memory(void)
{
    struct service_memory *memory = &home.test->kv->memory;
    memory->bound = memory->share = BOUND;
    memory->scratch = BOUND / 4;
}

/* Each child writes to every leaf, and so keeps a copy of the whole value. */
static void test_what_a_draft_no_longer_shares_is_counted(void **state)
{
    (void)state;
    static char line[8192] = "HSET h";
    for (int i = 1; i < 10000; i += 20)
        snprintf(line + strlen(line), sizeof line - strlen(line), " %d x", i);
    expect(home.test, "EVAL for\ti=1,10000\tdo\tredis.call('hset','h',i,1e13)end 0", "_|");
    bound_memory();
    group_pass(&home, 1000);
    const uint64_t before = kv_bytes(home.test->kv);
    expect_step(&home, "HSET h 1 y", ":0|", .id = 1, .flags = TX_FIRST);
    assert_in_range(kv_bytes(home.test->kv), before, before + 4096);
    uint32_t epoch = 1;
    while (epoch < 30 && run_step(&home, (struct step){.id = 1, .epoch = epoch}, line)[0] == '*')
        epoch++;
    expect_error(kv_test_text(home.test), "-OOM");
    assert_in_range(epoch, 3, BOUND / before + 1);
    tell(&home, 1, TX_ABORT);
    assert_int_equal(kv_bytes(home.test->kv), before);
}

/* The value fills most of the bound, so there is no room for a second copy of it. */
static void test_a_step_is_charged_only_for_the_leaves_that_it_copies(void **state)
{
    (void)state;
    static char lines[32768] = "SCARD s";
    for (int i = 0; i < 1000; i++)
        snprintf(lines + strlen(lines), sizeof lines - strlen(lines), ";SREM s %d", i);
    expect(home.test, "EVAL for\ti=1,14000\tdo\tredis.call('sadd','s',i..('x'):rep(80))end 0", "_|");
    assert_in_range(home.test->kv->bytes, BOUND * 3 / 5, BOUND * 2 / 3);
    bound_memory();
    home.test->kv->memory.scratch = BOUND / 16;
    group_pass(&home, 1000);
    home.test->level = LEVEL_SHARDS - 1;
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, "SCARD s;SET a 1"), "-OOM");
    home.test->level = 0;
    expect_step(&home, "SCARD s;SET a 1;SADD s a;SADD s b", ":14000|+OK|:1|:1|", .id = 1, .flags = TX_FIRST);
    expect_step(&home, "EVAL redis.call('sadd','s','c')redis.call('sadd','s','d') 0", "_|", .id = 1);
    tell(&home, 1, TX_ABORT);
    const char *const greedy[] = {lines, "SPOP s 1000", "SCARD s;COPY s t", "SCARD s;SETRANGE a 1000000 x",
                                  "DEL s;SETRANGE a 500000 x;SETRANGE b 500000 x"};
    for (size_t i = 0; i < sizeof greedy / sizeof greedy[0]; i++) {
        group_pass(&home, 1000);
        expect_error(run_step(&home, (struct step){.id = 2, .flags = TX_FIRST}, greedy[i]), "-OOM");
    }
    expect(home.test, "SCARD s", ":14000|");
}

/* The copies of each fit into the scratch memory, but they stay until it ends. */
static void test_many_removals_cannot_pass_the_bound_together(void **state)
{
    (void)state;
    enum { SETS = 20 };
    char line[64];
    expect(home.test, "EVAL for\ti=0,19999\tdo\tredis.call('sadd','s'..i%20,i..('x'):rep(80))end 0", "_|");
    assert_in_range(home.test->kv->bytes, BOUND * 7 / 8, BOUND);
    bound_memory();
    uint32_t id = 0;
    do {
        group_pass(&home, 100);
        snprintf(line, sizeof line, "SPOP s%u 40", id++);
    } while (id < SETS && run_step(&home, (struct step){.id = id, .flags = TX_FIRST}, line)[0] == '*');
    assert_in_range(kv_bytes(home.test->kv), BOUND, BOUND * 5 / 4);
    expect_error(kv_test_text(home.test), "-OOM");
    assert_int_equal(run_step(&home, (struct step){.id = id, .flags = TX_FIRST | TX_DECIDE}, line)[0], '*');
    tell(&home, 1, TX_ABORT);
    assert_int_equal(run_step(&home, (struct step){.id = id + 1, .flags = TX_FIRST}, "SPOP s0 40")[0], '*');
}

static void test_an_open_transaction_cannot_pass_the_bound_by_reading(void **state)
{
    (void)state;
    enum { NAME_SIZE = 20000 };
    static char line[NAME_SIZE + 64];
    int taken = 0;
    bound_memory();
    do
        snprintf(line, sizeof line, "GET %0*d", NAME_SIZE, taken++);
    while (taken < 200 && run_step(&home, (struct step){.id = 1, .flags = TX_FIRST, .seniority = 1}, line)[0] == '*');
    expect_error(kv_test_text(home.test), "-OOM");
    assert_in_range(kv_bytes(home.test->kv), BOUND, BOUND * 5 / 4);
    expect_step(&home, "DEL a", ":0|", .id = 2, .flags = TX_FIRST);
    expect_step(&home, "", "", .id = 1, .flags = TX_DECIDE, .seniority = 1);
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
    home.test->kv->directory = &directory;
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | TX_HOST},
                          "EVAL redis.call('INCR',KEYS[1])redis.call('INCR',KEYS[2]) 2 k b:k"),
                 "-TRYAGAIN");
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_all_prepare_and_commit),
        TEST(test_a_part_that_is_not_prepared_only_aborts),
        TEST(test_a_part_that_began_before_any_view_ends_with_its_node),
        TEST(test_a_prepared_part_never_decides_alone),
        TEST(test_the_home_remembers_until_it_is_confirmed),
        TEST(test_a_decision_behind_the_inquiry_is_refused),
        TEST(test_an_inquiry_ends_the_open_part_of_the_home),
        TEST(test_a_stale_inquiry_changes_nothing),
        TEST(test_a_group_closes_only_when_nobody_needs_it),
        TEST(test_an_aborted_child_leaves_no_trace),
        TEST(test_a_committed_child_depends_on_its_parent),
        TEST(test_writers_take_their_turns_in_the_releasing_delivery),
        TEST(test_the_younger_yields),
        TEST(test_a_refusal_for_a_limit_that_no_grant_states_is_noted),
        TEST(test_a_script_with_a_key_of_a_new_group_does_nothing),
        TEST(test_a_step_that_meets_a_lock_half_way_has_done_nothing),
        TEST(test_a_script_that_is_undone_leaves_the_draft_before_it),
        TEST(test_waiters_leave_locked_keys_alone),
        TEST(test_a_line_goes_on_behind_clients_that_leave_together),
        TEST(test_a_script_that_news_releases_is_counted_with_that_news),
        TEST(test_once_records_nothing_of_waiting),
        TEST(test_a_multi_whose_script_meets_a_lock_leaves_its_token_unused),
        TEST(test_a_guard_is_judged_when_its_command_has_its_turn),
        TEST(test_nobody_sees_the_expiry_that_a_transaction_prevents),
        TEST(test_locked_keys_are_evicted_last_and_with_their_transaction),
        TEST(test_keys_of_a_prepared_part_are_not_evicted),
        TEST(test_a_step_pays_for_what_it_adds),
        TEST(test_a_failed_piece_of_a_command_fails_its_step),
        TEST(test_locks_do_not_fill_the_heap),
        TEST(test_what_a_draft_no_longer_shares_is_counted),
        TEST(test_a_step_is_charged_only_for_the_leaves_that_it_copies),
        TEST(test_many_removals_cannot_pass_the_bound_together),
        TEST(test_an_open_transaction_cannot_pass_the_bound_by_reading),
        TEST(test_reports_go_on_behind_the_last_of_an_answer),
        TEST(test_malformed_words_get_errors),
        TEST(test_an_exclusive_part_changes_databases_only_when_it_commits),
        TEST(test_an_exclusive_part_has_no_other_beside_it),
        TEST(test_a_front_that_has_missed_a_split_cannot_hold_the_shard),
        TEST(test_readers_wait_while_tokens_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
