/* The bound on memory and the budget of work, as one member sees them. */
#include "service/kv/limits/kv_meter.h"

#include "service/kv/limits/kv_bound.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/kv_test.h"

enum { MIB = 1 << 20 };
static const uint32_t MEMBERS[] = {1, 2, 3};

#define expect_beginning(answer, beginning) assert_memory_equal(answer, beginning, strlen(beginning))

static void grant(struct kv_test *t, uint32_t node, uint64_t bytes, uint64_t share)
{
    const struct memory_grant grant = {.bytes = bytes,
                                       .share = share,
                                       .scratch = share / 8 > MIB ? share / 8 : MIB,
                                       .answers = t->kv->memory.wanted_index};
    buffer_clear(&t->command);
    assert_true(kv_grant_propose(&grant, &t->command));
    t->origin = node;
    kv_test_deliver(t, false);
    assert_string_equal(kv_test_text(t), "+OK|");
}

static struct kv_test *start(uint64_t bytes, uint64_t share)
{
    struct kv_test *t = kv_test_start();
    t->spec.members = MEMBERS;
    t->spec.member_count = 3;
    t->spec.self = 1;
    for (uint32_t node = 1; node <= 3; node++)
        grant(t, node, bytes, share);
    return t;
}

/* MULTI, `first`, `times` times `line`, EXEC. */
static const char *exec(struct kv_test *t, const char *first, const char *line, uint32_t times)
{
    struct buffer inner = {.heap = t->other};
    buffer_clear(&t->command);
    size_t at = command_begin(&t->command, OP_EXEC, 0, 2 + times);
    command_argument(&t->command, (struct span){0});
    for (uint32_t i = 0; i <= times; i++) {
        buffer_clear(&inner);
        kv_test_encode(&inner, i == 0 ? first : line);
        command_argument(&t->command, buffer_span(&inner));
    }
    command_end(&t->command, at);
    buffer_free(&inner);
    kv_test_deliver(t, false);
    return kv_test_text(t);
}

static void what_would_pass_the_bound_fails_whole(void **state)
{
    (void)state;
    struct kv_test *t = start(8 * MIB, 8 * MIB);
    expect(t, "SETRANGE big 5000000 x", ":5000001|");
    const char *const greedy[] = {"SETBIT other 4294967295 1", "SETRANGE other 5000000 x", "COPY big other",
                                  "BITOP NOT other big",
                                  "EVAL redis.call('set','half',1);redis.pcall('copy','big','other') 0"};
    for (size_t i = 0; i < sizeof greedy / sizeof greedy[0]; i++) {
        expect_beginning(kv_test_run(t, greedy[i]), "-OOM ");
        expect_beginning(exec(t, "SET half 1", greedy[i], 1), "-OOM ");
        expect(t, "EXISTS half other", ":0|");
    }
    expect_beginning(exec(t, "CONFIGURE maxmemory-samples 7", greedy[0], 1), "-OOM ");
    assert_int_equal(t->kv->settings[KV_SAMPLES], 5);
    assert_true(heap_extent(t->heap) < 8 * MIB);

    /* A smaller machine has come. What frees memory still runs. */
    grant(t, 3, MIB, MIB);
    expect_beginning(kv_test_run(t, "RPUSH list a"), "-OOM ");
    expect_beginning(exec(t, "DEL nothing", "DEL big", 1), "*2|:0|:1|");
    expect(t, "RPUSH list a", ":1|");
    kv_test_free(t);
}

/* That of maxmemory where no node admits the writes, and the size of the group where one does. */
static void a_limit_beside_the_bound_undoes_a_transaction_too(void **)
{
    for (int admitted = 0; admitted < 2; admitted++) {
        struct kv_test *t = start(64 * MIB, 64 * MIB);
        expect(t, "SETRANGE big 1000000 x", ":1000001|");
        t->admitted = admitted;
        *(admitted ? &t->kv->admitted_max : &t->kv->bytes_max) = t->kv->bytes + 100;
        expect_beginning(exec(t, "SET half 1", "RPUSH list 0123456789", 100), "-OOM ");
        expect_beginning(exec(t, "SET half 1", "APPEND big 0123456789", 100), "-OOM ");
        expect(t, "EXISTS half list", ":0|");
        expect(t, "STRLEN big", ":1000001|");
        expect_beginning(exec(t, "DEL big", "RPUSH list 0123456789", 100), "*101|:1|:1|:2|");
        kv_test_free(t);
    }
}

static void mset_does_not_stop_at_a_large_list_that_it_replaces(void **state)
{
    (void)state;
    enum { VALUE_SIZE = 100000 };
    static char line[VALUE_SIZE + 64];
    struct kv_test *t = start(8 * MIB, 8 * MIB);
    snprintf(line, sizeof line, "RPUSH list %0*d", VALUE_SIZE, 0);
    while (t->kv->bytes < 6 * MIB)
        expect_beginning(kv_test_run(t, line), ":");
    snprintf(line, sizeof line, "MSET first 1 list %0*d", VALUE_SIZE, 0);
    expect(t, line, "+OK|");
    expect(t, "STRLEN list", ":100000|");
    kv_test_free(t);
}

/* `fill` runs for i from 1 to 20000, and leaves data that fills the bound. */
static struct kv_test *start_full(const char *fill)
{
    char line[256];
    struct kv_test *t = start(64 * MIB, 64 * MIB);
    expect(t, "XGROUP CREATE s g 0 MKSTREAM", "+OK|");
    (void)snprintf(line, sizeof line, "EVAL local\tr=redis.call;for\ti=1,20000\tdo\t%s\tend 0", fill);
    expect(t, line, "_|");
    uint64_t bound = t->kv->bytes + 4096;
    for (uint32_t node = 1; node <= 3; node++)
        grant(t, node, bound, bound);
    kv_test_pass(t, 1000);
    return t;
}

static void copies_of_what_is_overwritten_in_place_are_counted(void **state)
{
#define SCATTERED(command) "EVAL for\ti=1,20000,20\tdo\tredis.call(" command ")end 0"
    static const struct {
        const char *fill, *few, *many[4];
    } cases[] = {
        {"r('xadd','s',i,'f','v')if\ti==20000\tthen\tr('xreadgroup','group','g','a','streams','s','>')end",
         "XAUTOCLAIM s g a 0 0",
         {"XAUTOCLAIM s g a 0 0 COUNT 20000 JUSTID", "XREADGROUP GROUP g a STREAMS s 0",
          SCATTERED("'xclaim','s','g','a',0,i,'justid'")}},
        {"r('hset','h',i,1e13)", "HINCRBY h 1 1", {SCATTERED("'hset','h',i,2e13"), SCATTERED("'hincrby','h',i,1")}},
        {"r('rpush','l',1e13..1e13)", "LSET l 0 x", {SCATTERED("'lset','l',i,2e13..2e13")}},
        {"r('zadd','z',i,i)", "ZINCRBY z 1 1", {SCATTERED("'zincrby','z',0.5,i")}},
        {"r('hset','h',i,1e13)", "HDEL h 1", {SCATTERED("'hdel','h',i"), SCATTERED("'hgetdel','h','fields',1,i")}},
        {"r('zadd','z',i,i)", "ZREM z 1", {SCATTERED("'zrem','z',i")}},
        {"r('sadd','m',i..1e13)", "SREM m 1", {SCATTERED("'srem','m',i..1e13")}},
        {"r('xadd','s',i,'f','v')if\ti==20000\tthen\tr('xreadgroup','group','g','a','streams','s','>')end",
         "XACK s g 1 2 3 4 5",
         {SCATTERED("'xack','s','g',i"), SCATTERED("'xdel','s',i")}},
        {"r('sadd','m',i..1e13)", "SPOP m 2", {"SPOP m 1000", SCATTERED("'spop','m'")}},
        {"r('zadd','z',i,i)",
         "ZPOPMIN z 2",
         {"ZPOPMIN z 1000", "ZMPOP 1 z MAX COUNT 1000", SCATTERED("'zpopmax','z'")}},
        {"r('zadd','z',i,i)", "ZREMRANGEBYRANK z 5 6", {"ZREMRANGEBYRANK z 5 1000", "ZREMRANGEBYSCORE z 5 1000"}},
        {"r('rpush','l',i%20<1\tand\t0\tor\t1e13..1e13)", "LREM l 2 0", {"LREM l 0 0", "LREM l -900 0"}},
        {"r('xadd','s',i,'f','v')r('xreadgroup','group','g',i%1000,'streams','s','>')",
         "XTRIM s MAXLEN 19990 DELREF",
         {"XTRIM s MAXLEN 19000 DELREF", "XTRIM s MINID 1000 DELREF", "XADD s DELREF MAXLEN 19000 * f v"}},
        {"if\ti<=100\tthen\tr('xadd','s',i,'f','v')elseif\ti<=400\tthen\t"
         "r('xgroup','create','s',i,0)r('xreadgroup','group',i,'a','streams','s','>')end",
         "XDELEX s KEEPREF IDS 2 1 2",
         {"XDELEX s DELREF IDS 2 5 95", "XACKDEL s 101 DELREF IDS 2 5 95"}},
        {"r('queue.put','q',1e13..1e13,'delay',i*1000)",
         "QUEUE.POLL q",
         {SCATTERED("'queue.put','q','','delay',i*1000")}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct kv_test *t = start_full(cases[i].fill), *loaded = start(8 * MIB, 8 * MIB);
        struct buffer bytes = {.heap = t->other};
        kv_test_checkpoint(t, &bytes, 1 << 16);
        assert_true(kv_test_restore(loaded, buffer_span(&bytes), 1 << 16));
        loaded->index = t->index;
        for (const char *const *line = cases[i].many; *line != NULL; line++) {
            kv_test_pass(t, 1000);
            loaded->now_ns = t->now_ns;
            expect_beginning(exec(t, "SET half 1", *line, 1), "-OOM ");
            expect_beginning(exec(loaded, "SET half 1", *line, 1), "-OOM ");
            assert_memory_equal(&t->usage, &loaded->usage, sizeof t->usage);
            expect(t, "EXISTS half", ":0|");
        }
        expect_beginning(exec(t, "GET half", cases[i].few, 10), "*11|");
        loaded->level = LEVEL_REDIS_8;
        kv_test_pass(loaded, 1000);
        expect_beginning(exec(loaded, "SET half 1", cases[i].many[0], 1), "*2|+OK|");
        kv_test_free(t);
        kv_test_free(loaded);
    }
}

/* It is never undone, so it copies nothing. */
static void a_multi_that_only_removes_members_is_not_refused(void **state)
{
    (void)state;
    static char line[16384] = "ZREM z";
    for (int i = 1; i < 20000; i += 20)
        (void)snprintf(line + strlen(line), sizeof line - strlen(line), " %d", i);
    struct kv_test *t = start_full("r('zadd','z',i,i)");
    assert_string_equal(exec(t, "DEL other", line, 1), "*2|:0|:1000|");
    kv_test_free(t);
}

static void removals_that_copy_little_are_not_refused(void **state)
{
    (void)state;
    struct kv_test *t = start_full("r('zadd','z',i,i)r('sadd','m',i)r('rpush','l',i..1e13..1e13)");
    assert_string_equal(exec(t, "LREM l 0 none", "LREM l 0 71000000000000010000000000000", 1), "*2|:0|:1|");
    kv_test_pass(t, 1000);
    assert_string_equal(exec(t, "DEL other", "ZREMRANGEBYRANK z 0 -1", 1), "*2|:0|:20000|");
    kv_test_pass(t, 1000);
    expect_beginning(kv_test_run(t, "SPOP m 10000"), "~10000|");
    kv_test_free(t);
}

static void scattered_receipts_are_charged_for_their_leaves(void **state)
{
    static const char *const commands[] = {"ack", "nack", "extend"};
    (void)state;
    struct kv_test *t = start_full("r('queue.put','q',i)local\tm=r('queue.poll','q')"
                                   "if\ti%20<1\tthen\tr('rpush','receipts',m[1])end");
    for (size_t i = 0; i < 2 * 3; i++) {
        char line[256];
        (void)snprintf(line, sizeof line,
                       "EVAL for\t_,m\tin\tipairs(redis.call('lrange','receipts',%d,%d))do\t"
                       "redis.call('queue.%s','q',m)end 0",
                       i < 3 ? 0 : (int)i * 10, i < 3 ? -1 : (int)i * 10 + 9, commands[i % 3]);
        kv_test_pass(t, 1000);
        expect_beginning(kv_test_run(t, line), i < 3 ? "-OOM " : "_|");
    }
    kv_test_free(t);
}

/* The answer does not fit its room, so the command is only rehearsed. */
static void spop_measures_its_answer_without_a_copy_of_the_set(void **state)
{
    (void)state;
    struct kv_test *t[2];
    for (int i = 0; i < 2; i++) {
        t[i] = start_full("r('sadd','m',i..('x'):rep(i%200))");
        t[i]->level = i == 0 ? LEVEL_REDIS_8 : LEVEL_SHARDS;
        t[i]->flags = kv_room_flags(KV_ROOM_SMALLEST);
    }
    size_t before = heap_extent(t[1]->heap);
    for (int i = 0; i < 2; i++)
        expect_beginning(kv_test_run(t[i], "SPOP m 5000"), SERVICE_DEFERRED);
    assert_in_range(heap_extent(t[1]->heap), 0, before + MIB / 4);
    assert_true(span_equal(buffer_span(&t[0]->reply), buffer_span(&t[1]->reply)));
    for (int i = 0; i < 2; i++) {
        kv_test_pass(t[i], 1000);
        expect_beginning(kv_test_run(t[i], "SPOP m 10"), "~10|");
    }
    assert_true(span_equal(buffer_span(&t[0]->reply), buffer_span(&t[1]->reply)));
    kv_test_free(t[0]);
    kv_test_free(t[1]);
}

static void a_value_is_charged_for_one_copy_at_most(void **state)
{
    (void)state;
    static char line[16384] = "ZADD z";
    for (int i = 0; i < 1000; i++)
        (void)snprintf(line + strlen(line), sizeof line - strlen(line), " 0 %d", i);
    struct kv_test *t = start_full("r('zadd','z',i,i)");
    uint64_t bound = 2 * t->kv->bytes;
    for (uint32_t node = 1; node <= 3; node++)
        grant(t, node, bound, bound);
    expect_beginning(exec(t, "ZCARD z", line, 2), "*3|:20000|:1|:0|");
    kv_test_free(t);
}

static void a_member_that_restarts_with_a_lower_limit_replays_by_the_one_in_the_log(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_new((size_t)1 << 30, 4096);
    t->spec.members = MEMBERS;
    t->spec.member_count = 3;
    expect_beginning(kv_test_run(t, "SETRANGE big 100000 x"), "-OOM ");
    grant(t, 1, MIB, MIB);
    expect(t, "SETRANGE big 100000 x", ":100001|");
    kv_test_free(t);
}

static void a_command_waits_while_a_quorum_can_grant_more(void **state)
{
    (void)state;
    struct kv_test *t = start(MIB, 64 * MIB);
    expect(t, "SETRANGE big 5000000 x", SERVICE_DEFERRED);
    assert_true(t->kv->memory.wanted_bytes > 5000000);
    grant(t, 1, 8 * MIB, 64 * MIB);
    expect(t, "SETRANGE big 5000000 x", SERVICE_DEFERRED);
    grant(t, 2, 6 * MIB, 64 * MIB);
    assert_int_equal(t->kv->memory.bound, 6 * MIB);
    expect(t, "SETRANGE big 5000000 x", ":5000001|");

    expect(t, "COPY big other", SERVICE_DEFERRED);
    grant(t, 1, 8 * MIB, 64 * MIB);
    grant(t, 2, 6 * MIB, 64 * MIB);
    expect_beginning(kv_test_run(t, "COPY big other"), "-OOM ");
    kv_test_pass(t, 1100);
    expect(t, "COPY big other", SERVICE_DEFERRED);

    grant(t, 1, 5 * MIB + MIB / 2, 64 * MIB);
    assert_int_equal(t->kv->memory.bound, 5 * MIB + MIB / 2);
    kv_test_free(t);
}

static void a_refusal_names_the_node_that_alone_lacks_room(void **state)
{
    (void)state;
    struct kv_test *t = start(MIB, 64 * MIB);
    grant(t, 2, MIB, 2 * MIB);
    assert_non_null(strstr(kv_test_run(t, "SETRANGE big 5000000 x"), "group; node 2 has no room: "));
    assert_non_null(strstr(kv_test_run(t, "SETRANGE big 100000000 x"), "give the nodes more memory"));
    t->level = LEVEL_SHARDS - 1;
    assert_non_null(strstr(kv_test_run(t, "SETRANGE big 5000000 x"), "give the nodes more memory"));
    kv_test_free(t);
}

static void cap(struct kv_test *t, uint32_t node)
{
    buffer_clear(&t->command);
    uint64_t bytes = t->kv->bytes + 1000;
    assert_true(kv_grant_propose(&(struct memory_grant){bytes, bytes, 8 * MIB, .answers = 0}, &t->command));
    t->origin = node;
    kv_test_deliver(t, false);
}

static const char *sort_list(struct kv_test *t, bool read)
{
    buffer_clear(&t->command);
    kv_test_encode(&t->command, "SORT_RO list LIMIT 0 1");
    kv_test_deliver(t, read);
    return kv_test_text(t);
}

static void a_cap_takes_working_memory_only_from_the_reads_of_its_own_node(void **state)
{
    (void)state;
    struct kv_test *t = start(MIB, 64 * MIB);
    for (int i = 0; i < 200; i++)
        (void)kv_test_run(t, "RPUSH list 1 2 3 4 5 6 7 8 9");
    cap(t, 2);
    assert_string_equal(sort_list(t, true), "*1|$1|1|");
    expect_beginning(sort_list(t, false), "-OOM "); /* node 2 executes this one too */
    cap(t, 1);
    expect_beginning(sort_list(t, true), "-OOM ");
    kv_test_free(t);
}

static void a_node_withdraws_a_refusal(void **state)
{
    (void)state;
    struct kv_test *t = start(MIB, 64 * MIB);
    expect(t, "SETRANGE big 5000000 x", SERVICE_DEFERRED);
    grant(t, 1, MIB, 64 * MIB);
    grant(t, 2, MIB, 64 * MIB);
    expect_beginning(kv_test_run(t, "SETRANGE big 5000000 x"), "-OOM ");
    buffer_clear(&t->command);
    assert_true(kv_grant_propose(&(struct memory_grant){MIB, 64 * MIB, 8 * MIB, .answers = 0}, &t->command));
    kv_test_deliver(t, false);
    expect(t, "SETRANGE big 5000000 x", SERVICE_DEFERRED);
    grant(t, 1, 8 * MIB, 64 * MIB);
    grant(t, 2, 8 * MIB, 64 * MIB);
    expect(t, "SETRANGE big 5000000 x", ":5000001|");

    /* Memory that is taken back is asked for again at once. */
    expect(t, "DEL big", ":1|");
    grant(t, 1, MIB, 64 * MIB);
    expect(t, "SETRANGE big 5000000 x", SERVICE_DEFERRED);
    kv_test_free(t);
}

static void a_checkpoint_is_given_up_rather_than_take_too_much(void **state)
{
    (void)state;
    struct kv_test *t = start(8 * MIB, 8 * MIB);
    struct buffer piece = {.heap = t->other};
    expect(t, "SETRANGE big 5000000 x", ":5000001|");
    t->kv->memory.heap_max = 9 * MIB;
    kv_service.checkpoint_begin(t->kv);
    assert_true(kv_service.checkpoint_next(t->kv, &piece, 1000));
    assert_true(piece.size < MIB);
    expect(t, "SETBIT big 0 1", ":0|");
    assert_true(t->kv->memory.checkpoint_given_up && heap_extent(t->heap) < 6 * MIB);
    kv_service.checkpoint_end(t->kv);
    piece.size = 0;
    kv_test_checkpoint(t, &piece, 1000);
    uint64_t digest = kv_service.digest(t->kv);
    assert_true(kv_test_restore(t, buffer_span(&piece), 4096));
    assert_int_equal(kv_service.digest(t->kv), digest);
    assert_int_equal(t->kv->memory.bound, 8 * MIB);
    kv_test_free(t);
}

static void a_transaction_has_one_budget_and_small_commands_are_free(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "CONFIGURE script-max-steps 100000", "+OK|");
    expect_beginning(exec(t, "DEL list", "RPUSH list 1", 50000), "*50001|");
    expect_beginning(exec(t, "DEL stream", "XADD stream * a b", 50000), "*50001|");
    expect_beginning(exec(t, "SORT list STORE sorted", "EXPIRE sorted 10", 1), "*2|:50000|:1|");
    expect_beginning(exec(t, "SET half 1", "LPOS list 2", 10), "-EXECABORT the transaction went over its budget");
    expect_beginning(exec(t, "SET half 1", "EVAL repeat(pcall)(type,1)until(false) 0", 600), "-EXECABORT");
    expect(t, "EXISTS half", ":0|");
    /* Below the default budget a script fails alone, as long as the transaction can afford that. */
    expect_beginning(exec(t, "SET half 1", "EVAL repeat(redis.call)('incr','half')until(false) 0", 2),
                     "*3|+OK|-ERR the script went over its budget");
    expect(t, "GET half", "$1|1|");
    kv_test_free(t);
}

/* The calls that a script gets for its budget must be few where each looks through much. */
static void scripts_pay_for_what_their_commands_look_through(void **state)
{
    static const char *const calls[] = {"'XAUTOCLAIM','jobs','g','two',3600000,0,'COUNT',1000",
                                        "'XPENDING','jobs','g','IDLE',3600000,'-','+',10",
                                        "'GEOSEARCH','places','FROMLONLAT',1,1,'BYRADIUS',90,'km','COUNT',1",
                                        "'XTRIM','jobs','MINID',0", "'HGET','none','a'"};
    (void)state;
    struct kv_test *t = kv_test_start();
    char line[256];
    for (int i = 0; i < 5000; i++) {
        (void)snprintf(line, sizeof line, "GEOADD places 1.%04d 1 %d", i, i);
        kv_test_run(t, line);
        kv_test_run(t, "XADD jobs * a b");
    }
    kv_test_run(t, "XGROUP CREATE jobs g 0");
    kv_test_run(t, "XREADGROUP GROUP g one STREAMS jobs >");
    expect(t, "CONFIGURE script-max-steps 1000000", "+OK|");
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        (void)snprintf(line, sizeof line, "EVAL local\tn=0;repeat(redis.call)(%s)n=n+1;until(n==200) 0", calls[i]);
        expect_beginning(kv_test_run(t, line), i < 3 ? "-ERR the script went over its budget" : "_|");
    }
    kv_test_free(t);
}

/* MULTI, a command whose answer is too large to be built at other members, EXEC. */
static void members_count_alike_whether_or_not_they_build_the_answer(void **state)
{
    static const char *const lines[] = {
        "DUMP list",  "DUMP zset",       "LRANGE list 0 -1", "ZRANGE zset 0 -1 WITHSCORES", "SORT list",
        "HGETALL hash", "SRANDMEMBER set -20000", "KEYS *", "XRANGE stream - +", "XINFO STREAM stream FULL COUNT 0",
        "XREADGROUP GROUP g c STREAMS stream >", "XREADGROUP GROUP g c STREAMS stream 0",
        "XAUTOCLAIM stream g d 0 0 COUNT 20000", "SPOP set 15000", "ZPOPMIN zset 15000", "LPOP list 15000"};
    (void)state;
    struct kv_test *members[] = {start(64 * MIB, 64 * MIB), start(64 * MIB, 64 * MIB)};
    members[1]->elsewhere = members[1]->unawaited = true;
    for (int i = 0; i < 2; i++) {
        expect(members[i], "XGROUP CREATE stream g 0 MKSTREAM", "+OK|");
        expect(
            members[i],
            "EVAL for\ti=1,20000\tdo\tredis.call('rpush','list',i*1000)redis.call('zadd','zset',i,i)redis.call('set',i,i)"
            "redis.call('hset','hash',i,i)redis.call('sadd','set',i)redis.call('xadd','stream','*','a',i)end 0",
            "_|");
    }
    for (size_t line = 0; line < sizeof lines / sizeof lines[0]; line++) {
        for (int i = 0; i < 2; i++) {
            kv_test_pass(members[i], 1000);
            exec(members[i], "INCR n", lines[line], 1);
        }
        if (members[0]->reply.size <= members[1]->reply.size)
            fail_msg("both members have built the answer of %s", lines[line]);
        if (memcmp(&members[0]->usage, &members[1]->usage, sizeof members[0]->usage) != 0)
            fail_msg("members count differently in %s", lines[line]);
    }
    assert_int_equal(kv_service.digest(members[0]->kv), kv_service.digest(members[1]->kv));
    kv_test_free(members[0]);
    kv_test_free(members[1]);
}

static void a_command_that_names_one_key_thousands_of_times_is_ended(void **state)
{
    static const char *const heads[] = {"SUNIONSTORE out", "ZUNIONSTORE out 2000", "SINTERCARD 2000",
                                        "ZINTERCARD 2000"};
    (void)state;
    struct kv_test *t = kv_test_start();
    char line[8192];
    expect(t, "EVAL for\ti=1,5000\tdo\tredis.call('sadd','s','m'..i)end 0", "_|");
    expect(t, "CONFIGURE script-max-steps 100000", "+OK|");
    expect(t, "SUNIONSTORE all s s", ":5000|");
    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++) {
        char *end = stpcpy(line, heads[i]);
        for (int key = 0; key < 2000; key++)
            end = stpcpy(end, " s");
        expect_beginning(kv_test_run(t, line), "-ERR the command took far more work");
    }
    expect(t, "EXISTS out", ":0|");
    kv_test_free(t);
}

static void cheap_commands_get_between_expensive_ones(void **state)
{
    static const char endless[] = "EVAL repeat(redis.call)('BITCOUNT','bits')until(false) 0";
    (void)state;
    struct kv_test *t = start(8 * MIB, 8 * MIB);
    expect(t, "SETRANGE bits 1000000 x", ":1000001|");
    expect_beginning(kv_test_run(t, endless), "-ERR the script went over its budget");
    expect(t, endless, SERVICE_DEFERRED);
    expect(t, "BITOP NOT other bits", SERVICE_DEFERRED);
    expect(t, "SETBIT other 40000000 1", SERVICE_DEFERRED);
    expect(t, "INCR n", ":1|");
    expect(t, "EVAL return(redis.call('INCR','n')) 0", ":2|");

    struct buffer bytes = {.heap = t->other};
    kv_test_checkpoint(t, &bytes, 1000);
    assert_true(kv_test_restore(t, buffer_span(&bytes), 4096));
    expect(t, endless, SERVICE_DEFERRED);
    kv_test_pass(t, 1000);
    expect(t, "BITOP NOT other bits", ":1000001|");
    kv_test_free(t);
}

/* Redis calls these commands fast, but their time grows with the value. */
static void digests_and_trims_of_large_values_wait_their_turn(void **state)
{
    (void)state;
    struct kv_test *t = start(8 * MIB, 8 * MIB);
    expect(t, "SETRANGE big 4000000 x", ":4000001|");
    expect(t, "SET small 0123456789012345678901234567890123456789", "+OK|");
    for (int i = 0; i < 10000; i++)
        expect_beginning(kv_test_run(t, "XADD s 1-* field 0123456789012345678901234567890123456789"), "$");
    expect_beginning(kv_test_run(t, "EVAL repeat(redis.call)('DIGEST','big')until(false) 0"),
                     "-ERR the script went over its budget");
    for (int i = 0; i < 200; i++) /* reads are paced by their own work */
        (void)kv_test_run(t, "DIGEST big");
    expect(t, "DIGEST big", SERVICE_DEFERRED);
    expect(t, "SET big x IFDNE 0123456789abcdef GET", SERVICE_DEFERRED);
    expect(t, "DELEX big IFDNE 0123456789abcdef", SERVICE_DEFERRED);
    expect_beginning(exec(t, "SET half 1", "DELEX big IFDNE 0123456789abcdef", 1), SERVICE_DEFERRED);
    expect(t, "XADD s MAXLEN 1 ACKED 2-0 a b", SERVICE_DEFERRED);
    expect(t, "EXISTS big half", ":1|");
    expect(t, "DELEX small IFDNE 0123456789abcdef", ":1|");
    expect(t, "XADD s 2-0 a b", "$3|2-0|");
    kv_test_pass(t, 1000);
    expect(t, "DELEX big IFDNE 0123456789abcdef", ":1|");
    expect(t, "XADD s MAXLEN 1 ACKED 3-0 a b", "$3|3-0|");
    kv_test_free(t);
}

static void below_the_level_a_transaction_goes_on_after_a_script_that_was_ended(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    t->level = LEVEL_BOUNDS - 1;
    expect(t, "CONFIGURE script-max-steps 100000", "+OK|");
    expect_beginning(exec(t, "SET half 1", "EVAL repeat(pcall)(type,1)until(false) 0", 1), "*2|+OK|-ERR the script");
    expect(t, "EXISTS half", ":1|");
    kv_test_free(t);
}

static void survivors_are_moved_together_and_the_rest_goes_back(void **state)
{
    enum { KEYS = 100000 };
    (void)state;
    struct kv_test *t = kv_test_start();
    char line[320];
    for (int i = 0; i < 2 * KEYS; i++) {
        int key = i % KEYS;
        (void)snprintf(line, sizeof line,
                       i >= KEYS      ? "DEL %d"
                       : key % 3 == 0 ? "RPUSH %d %0270d"
                                      : "SETEX %d 9 %0270d",
                       key, key);
        if (i < KEYS || key % 20 != 0)
            kv_test_run(t, line);
    }
    uint64_t digest = kv_service.digest(t->kv), before = heap_scattered(t->heap);
    while (kv_service.tidy(t->kv))
        continue;
    assert_true(before > 20 * MIB && heap_scattered(t->heap) < 2 * MIB);
    assert_int_equal(kv_service.digest(t->kv), digest);
    assert_true(heap_idle(t->heap) > 15 * MIB);
    heap_trim(t->heap);
    assert_int_equal(heap_idle(t->heap), 0);
    assert_int_equal(kv_service.digest(t->kv), digest);
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_would_pass_the_bound_fails_whole),
        cmocka_unit_test(a_limit_beside_the_bound_undoes_a_transaction_too),
        cmocka_unit_test(mset_does_not_stop_at_a_large_list_that_it_replaces),
        cmocka_unit_test(copies_of_what_is_overwritten_in_place_are_counted),
        cmocka_unit_test(a_multi_that_only_removes_members_is_not_refused),
        cmocka_unit_test(removals_that_copy_little_are_not_refused),
        cmocka_unit_test(scattered_receipts_are_charged_for_their_leaves),
        cmocka_unit_test(spop_measures_its_answer_without_a_copy_of_the_set),
        cmocka_unit_test(a_value_is_charged_for_one_copy_at_most),
        cmocka_unit_test(a_member_that_restarts_with_a_lower_limit_replays_by_the_one_in_the_log),
        cmocka_unit_test(a_command_waits_while_a_quorum_can_grant_more),
        cmocka_unit_test(a_refusal_names_the_node_that_alone_lacks_room),
        cmocka_unit_test(a_cap_takes_working_memory_only_from_the_reads_of_its_own_node),
        cmocka_unit_test(a_node_withdraws_a_refusal),
        cmocka_unit_test(a_checkpoint_is_given_up_rather_than_take_too_much),
        cmocka_unit_test(a_transaction_has_one_budget_and_small_commands_are_free),
        cmocka_unit_test(scripts_pay_for_what_their_commands_look_through),
        cmocka_unit_test(members_count_alike_whether_or_not_they_build_the_answer),
        cmocka_unit_test(a_command_that_names_one_key_thousands_of_times_is_ended),
        cmocka_unit_test(cheap_commands_get_between_expensive_ones),
        cmocka_unit_test(digests_and_trims_of_large_values_wait_their_turn),
        cmocka_unit_test(below_the_level_a_transaction_goes_on_after_a_script_that_was_ended),
        cmocka_unit_test(survivors_are_moved_together_and_the_rest_goes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
