/* What transactions do to expiry and eviction, and what their drafts and locks may take of the memory. */
#include "service/kv/tx/tx_pair_test.h"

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
    expect_error(run_step(&home, (struct step){.id = 3, .flags = TX_FIRST | TX_DECIDE}, lines), "-OOM");
    home.test->level = LEVEL_WHOLE_EXEC - 1; /* where only a piece did that */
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

/* The string fills most of the bound, so there is no room for a copy of it. */
static void test_a_step_deletes_a_string_without_copying_it(void **state)
{
    (void)state;
    expect(home.test, "SETRANGE s 1900000 x", ":1900001|");
    bound_memory();
    group_pass(&home, 1000);
    home.test->level = LEVEL_SHARDS - 1;
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, "DEL s"), "-OOM");
    home.test->level = 0;
    expect_step(&home, "DEL s none s;GET s", ":1|_|", .id = 1, .flags = TX_FIRST);
    tell(&home, 1, TX_ABORT);
    expect(home.test, "GETRANGE s 1900000 -1", "$1|x|");
    expect(home.test, "SET other v", "+OK|");
    expect_step(&home, "UNLINK s;GET other", ":1|$1|v|", .id = 2, .flags = TX_FIRST | TX_DECIDE);
    expect(home.test, "EXISTS s", ":0|");
    assert_in_range(kv_bytes(home.test->kv), 1, 4096);
}

static void test_a_step_asks_about_a_key_without_copying_its_string(void **state)
{
    (void)state;
    expect(home.test, "SETRANGE s 1900000 x", ":1900001|");
    expect(home.test, "EXPIRE s 101", ":1|");
    expect(home.test, "SET small v", "+OK|");
    bound_memory();
    group_pass(&home, 1000);
    home.test->level = LEVEL_SHARDS - 1;
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, "TOUCH s"), "-OOM");
    home.test->level = 0;
    expect_step(&home, "TOUCH s none small;EXISTS s s;TYPE s;TTL s", ":2|:2|+string|:100|", .id = 1, .flags = TX_FIRST);
    expect(home.test, "DEL s", SERVICE_DEFERRED);
    expect_step(&home, "EXISTS small;APPEND small w", ":1|:2|", .id = 1);
    expect_step(&home, "TOUCH small", ":1|", .id = 1, .flags = TX_DECIDE);
    expect_step(&home, "TOUCH s", ":1|", .id = 2, .flags = TX_FIRST | TX_DECIDE);
    expect(home.test, "GETRANGE s 1900000 -1", "$1|x|");
    expect(home.test, "GET small", "$2|vw|");
    expect_step(&home, "EXISTS s;DEL s;EXISTS s", ":1|:1|:0|", .id = 3, .flags = TX_FIRST | TX_DECIDE);
    expect(home.test, "EXISTS s", ":0|");
}

/* A pipeline whose batch is refused sends its commands alone. */
static void test_a_string_that_no_step_can_copy_gets_a_deadline_alone(void **state)
{
    (void)state;
    expect(home.test, "SETRANGE s 1900000 x", ":1900001|");
    bound_memory();
    group_pass(&home, 1000);
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, "EXPIRE s 100"), "-OOM");
    home.test->level = LEVEL_SHARDS - 1;
    expect_error(kv_test_run(home.test, "EXPIRE s 100"), "-OOM");
    home.test->level = 0;
    const struct entry *block = kv_store_find(home.test->kv, 0, span_string("s")).block;
    expect(home.test, "EXPIRE s 100", ":1|");
    assert_ptr_equal(kv_store_find(home.test->kv, 0, span_string("s")).block, block);
    expect(home.test, "TTL s", ":100|");
}

/* Deletes the keys 0 to 4999, 500 with each command. */
static const char *many_deletions(void)
{
    static char many[32768];
    strcpy(many, "DEL");
    for (int i = 0; i < 5000; i++)
        snprintf(many + strlen(many), sizeof many - strlen(many), i > 0 && i % 500 == 0 ? ";DEL %d" : " %d", i);
    return many;
}

static void test_a_refused_deletion_is_not_told_to_delete_keys(void **state)
{
    (void)state;
    const char *many = many_deletions();
    expect(home.test, "SETRANGE s 1900000 x", ":1900001|");
    bound_memory();
    for (int is_old = 0; is_old < 2; is_old++) {
        const char *advice = is_old ? "; delete keys" : "; name fewer keys";
        home.test->level = is_old ? LEVEL_SHARDS - 1 : LEVEL_SHARDS;
        group_pass(&home, 1000);
        assert_non_null(strstr(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, many), advice));
        assert_non_null(strstr(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST}, "EXPIRE s 9"), advice));
        assert_non_null(strstr(kv_test_run(home.test, "EVAL redis.call('del','s') 0"), advice));
        assert_non_null(strstr(kv_test_run(home.test, "EVAL redis.call('setbit','t',4e6,1) 0"), "; delete keys"));
    }
}

static void fill_beside_three_keys(struct group *group)
{
    struct service_memory *memory = &group->test->kv->memory;
    expect(group->test, "SETRANGE s 1900000 x", ":1900001|");
    expect(group->test, "MSET 1 a 2 b 4999 c", "+OK|");
    memory->bound = memory->share = BOUND;
    memory->scratch = BOUND / 4;
    group_pass(group, 1000);
}

#define COUNTS_OF_MANY ":2|:0|:0|:0|:0|:0|:0|:0|:0|:1|"

static void test_a_full_group_decides_the_deletion_of_many_keys(void **state)
{
    (void)state;
    static char twice[65536];
    fill_beside_three_keys(&home);
    snprintf(twice, sizeof twice, "%s 4999;UNLINK 1 s s", many_deletions());
    home.test->level = LEVEL_MAXMEMORY - 1;
    expect_error(run_step(&home, (struct step){.id = 1, .flags = TX_FIRST | TX_DECIDE}, twice), "-OOM");
    home.test->level = 0;
    group_pass(&home, 1000);
    expect_step(&home, twice, COUNTS_OF_MANY ":1|", .id = 2, .flags = TX_FIRST | TX_DECIDE);
    expect(home.test, "DBSIZE", ":0|");
    expect(home.test, "SET 1 again", "+OK|");
}

static void test_a_full_group_prepares_the_deletion_of_many_keys(void **state)
{
    (void)state;
    fill_beside_three_keys(&away);
    const uint64_t before = kv_bytes(away.test->kv);
    expect_step(&away, many_deletions(), COUNTS_OF_MANY, .id = 1, .flags = TX_FIRST | TX_PREPARE);
    assert_in_range(kv_bytes(away.test->kv), before, before + 65536);
    tell(&away, 1, TX_ABORT);
    expect(away.test, "MGET 1 4999", "*2|$1|a|$1|c|");
    expect_step(&away, many_deletions(), COUNTS_OF_MANY, .id = 2, .flags = TX_FIRST | TX_PREPARE);
    group_restart(&away);
    expect(away.test, "GET 2", SERVICE_DEFERRED);
    expect(away.test, "SET 3 absent", SERVICE_DEFERRED);
    expect(away.test, "SET 5000 free", "+OK|");
    assert_true(tx_holds_prefix(away.test->kv, span_string("499")));
    assert_false(tx_holds_prefix(away.test->kv, span_string("s")));
    static char others[16384] = "DEL";
    for (int i = 0; i < 2000; i++)
        snprintf(others + strlen(others), sizeof others - strlen(others), i % 500 == 499 ? ";DEL x%d" : " x%d", i);
    assert_string_equal(run_step(&away, (struct step){.id = 3, .flags = TX_FIRST | TX_PREPARE}, others),
                        SERVICE_DEFERRED);
    tell(&away, 2, TX_COMMIT);
    expect(away.test, "EXISTS 1 2 4999 5000 s", ":2|");
    expect_step(&away, others, ":0|:0|:0|:0|:0|", .id = 3, .flags = TX_FIRST | TX_PREPARE);
}

/* The second member is writing a checkpoint, which wants the block too. Both must end in the same state. */
static void test_a_script_deletes_a_string_without_copying_it(void **state)
{
    (void)state;
    static const char undone[] = "EVAL redis.call('del','s')redis.call('set','s','v')redis.call('setbit','t',2e7,1) 0";
    uint64_t digests[2];
    for (int saves = 0; saves < 2; saves++) {
        kv_test_free(home.test);
        group_join(&home, HOME, kv_test_start());
        expect(home.test, "SETRANGE s 1900000 x", ":1900001|");
        expect(home.test, "EXPIRE s 101", ":1|");
        bound_memory();
        group_pass(&home, 1000);
        const struct entry *block = kv_store_find(home.test->kv, 0, span_string("s")).block;
        if (saves)
            kv_service.checkpoint_begin(home.test->kv);
        expect_error(kv_test_run(home.test, undone), "-OOM");
        assert_int_equal(kv_store_find(home.test->kv, 0, span_string("s")).block != block, saves);
        expect(home.test, "GETRANGE s 1900000 -1", "$1|x|");
        expect(home.test, "TTL s", ":100|");
        digests[saves] = kv_service.digest(home.test->kv) + kv_bytes(home.test->kv) + home.test->kv->memory.steps;
        if (saves)
            kv_service.checkpoint_end(home.test->kv);
        group_pass(&home, 1000);
        expect(home.test, "EVAL return\tredis.call('del','s') 0", ":1|");
        assert_in_range(kv_bytes(home.test->kv), 0, 4096);
        heap_check(home.test->heap);
    }
    assert_int_equal(digests[0], digests[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_nobody_sees_the_expiry_that_a_transaction_prevents),
        TEST(test_a_failed_piece_of_a_command_fails_its_step),
        TEST(test_locked_keys_are_evicted_last_and_with_their_transaction),
        TEST(test_keys_of_a_prepared_part_are_not_evicted),
        TEST(test_a_step_pays_for_what_it_adds),
        TEST(test_locks_do_not_fill_the_heap),
        TEST(test_what_a_draft_no_longer_shares_is_counted),
        TEST(test_a_step_is_charged_only_for_the_leaves_that_it_copies),
        TEST(test_many_removals_cannot_pass_the_bound_together),
        TEST(test_an_open_transaction_cannot_pass_the_bound_by_reading),
        TEST(test_a_step_deletes_a_string_without_copying_it),
        TEST(test_a_step_asks_about_a_key_without_copying_its_string),
        TEST(test_a_string_that_no_step_can_copy_gets_a_deadline_alone),
        TEST(test_a_refused_deletion_is_not_told_to_delete_keys),
        TEST(test_a_full_group_decides_the_deletion_of_many_keys),
        TEST(test_a_full_group_prepares_the_deletion_of_many_keys),
        TEST(test_a_script_deletes_a_string_without_copying_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
