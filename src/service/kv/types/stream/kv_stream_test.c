/* Streams: ids, trimming, groups, waiting; and pending entries beside a plain array. */
#include "service/kv/types/stream/kv_stream.h"

#include "base/test_seed.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/wait/kv_wait_test.h"

#define ENTRY(ms) "*2|$3|" #ms "-0|*2|$1|f|$1|v|"
#define ONE_OF_S(entry) "*1|*2|$1|s|*1|" entry
#define TOP "18446744073709551615"
#define expect_part(test, line, part) assert_non_null(strstr(kv_test_run(test, line), part))

/* With a stream s of the entries 1-0 to `count`-0, and a group g that has read none. */
static struct kv_test *start_with(unsigned count)
{
    struct kv_test *t = kv_test_start();
    expect(t, "XGROUP CREATE s g 0 MKSTREAM", "+OK|");
    for (unsigned ms = 1; ms <= count; ms++) {
        char line[32];
        snprintf(line, sizeof line, "XADD s %u f v", ms);
        assert_int_equal(kv_test_run(t, line)[0], '$');
    }
    return t;
}

static void test_ids_only_rise(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect_part(t, "XADD s 0-0 f v", "greater than 0-0");
    expect_part(t, "XADD s 1-1-* f v", "Invalid stream ID");
    expect_part(t, "XADD s 18446744073709551616 f v", "Invalid stream ID");
    expect(t, "XADD s NOMKSTREAM * f v", "_|");
    expect(t, "XADD s 0-* f v", "$3|0-1|");
    expect(t, "XADD s * f v", "$15|1700000000000-0|");
    expect(t, "XADD s MAXLEN 0 * f v", "$15|1700000000000-1|");
    expect_part(t, "XADD s 1700000000000-1 f v", "equal or smaller");
    expect(t, "XSETID s 1800000000000-" TOP, "+OK|");
    expect_part(t, "XADD s 1800000000000-* f v", "equal or smaller");
    expect(t, "XADD s * f v", "$15|1800000000001-0|");
    expect_part(t, "XSETID s 5", "smaller than the target stream top item");
    expect_part(t, "XADD s " TOP "-" TOP " f v", TOP);
    expect_part(t, "XADD s * f v", "exhausted");
    expect(t, "XREAD STREAMS s $", "*-1|");
    kv_test_free(t);
}

static void test_ranges_and_names(void **state)
{
    (void)state;
    struct kv_test *t = start_with(3);
    expect(t, "XADD s 256-256 f \"\" \"\" w", "$7|256-256|");
    expect(t, "XRANGE s (2 256", "*2|" ENTRY(3) "*2|$7|256-256|*4|$1|f|$0||$0||$1|w|");
    expect(t, "XREVRANGE s (256-256 - COUNT 2", "*2|" ENTRY(3) ENTRY(2));
    expect(t, "XRANGE s 3 1", "*0|");
    expect_part(t, "XDEL s 1 x", "Invalid stream ID");
    expect(t, "XDEL s 1 1 9 256-256", ":2|");
    expect(t, "XREAD STREAMS s +", ONE_OF_S(ENTRY(3)));
    t->flags = KV_FLAG_RESP3;
    expect(t, "XREAD COUNT 1 STREAMS none s 0 0", "%1|$1|s|*1|" ENTRY(2));
    kv_test_free(t);
}

static void test_usual_names_are_stored_once(void **state)
{
    (void)state;
    struct kv_test *t = start_with(0);
    for (unsigned i = 0; i < 1000; i++)
        (void)kv_test_run(t, "XADD s * temperature 21 humidity 40");
    assert_in_range(t->kv->bytes, 6000, 22000);
    kv_test_free(t);
}

static void test_rough_trims_go_in_steps(void **state)
{
    (void)state;
    struct kv_test *t = start_with(550);
    expect(t, "XTRIM s MAXLEN ~ 451", ":0|");
    expect(t, "XTRIM s MINID 31", ":30|");
    expect(t, "XTRIM s MINID ~ 199", ":70|");
    expect(t, "XTRIM s MAXLEN ~ 0 LIMIT 299", ":200|");
    expect(t, "XTRIM s MAXLEN ~ 0", ":250|");
    char line[5000];
    snprintf(line, sizeof line, "XADD s MAXLEN ~ 2 * f %04500d", 0);
    for (unsigned i = 0; i < 5; i++)
        (void)kv_test_run(t, line);
    expect(t, "XLEN s", ":2|");
    kv_test_free(t);
}

static void test_a_group_remembers_what_it_gave(void **state)
{
    (void)state;
    struct kv_test *t = start_with(4);
    expect_part(t, "XREADGROUP GROUP g a STREAMS s none > >", "-NOGROUP");
    expect(t, "XREADGROUP GROUP g a COUNT 1 STREAMS s >", ONE_OF_S(ENTRY(1)));
    expect(t, "XREADGROUP GROUP g b COUNT 1 STREAMS s >", ONE_OF_S(ENTRY(2)));
    expect(t, "XREADGROUP GROUP g b COUNT 1 NOACK STREAMS s >", ONE_OF_S(ENTRY(3)));
    expect_part(t, "XINFO GROUPS s", "entries-read|:3|$3|lag|:1|");
    expect(t, "XPENDING s g", "*4|:2|$3|1-0|$3|2-0|*2|*2|$1|a|$1|1|*2|$1|b|$1|1|");
    kv_test_pass(t, 50);
    expect(t, "XREADGROUP GROUP g b STREAMS s 0", ONE_OF_S(ENTRY(2)));
    expect(t, "XPENDING s g - + 9", "*2|*4|$3|1-0|$1|a|:50|:1|*4|$3|2-0|$1|b|:0|:2|");
    expect_part(t, "XINFO CONSUMERS s g", "$1|b|$7|pending|:1|$4|idle|:0|$8|inactive|:50|");
    expect(t, "XDEL s 1 4", ":2|");
    expect_part(t, "XINFO GROUPS s", "lag|_|");
    expect(t, "XREADGROUP GROUP g a STREAMS s 0", ONE_OF_S("*2|$3|1-0|*-1|"));
    expect(t, "XACK s g 1 3", ":1|");
    expect(t, "XGROUP DELCONSUMER s g b", ":1|");
    expect(t, "XPENDING s g", "*4|:0|_|_|*-1|");
    kv_test_free(t);
}

static void test_claims(void **state)
{
    (void)state;
    struct kv_test *t = start_with(30);
    (void)kv_test_run(t, "XREADGROUP GROUP g a COUNT 20 STREAMS s >");
    kv_test_pass(t, 100);
    expect(t, "XAUTOCLAIM s g b 101 - COUNT 1", "*3|$4|11-0|*0|*0|");
    expect(t, "XCLAIM s g b 100 1 1 25", "*1|" ENTRY(1));
    expect(t, "XDEL s 2", ":1|");
    expect(t, "XAUTOCLAIM s g b 100 - COUNT 2", "*3|$3|4-0|*1|" ENTRY(3) "*1|$3|2-0|");
    expect(t, "XCLAIM s g c 100 2 25 FORCE JUSTID IDLE 7 RETRYCOUNT 9", "*1|$4|25-0|");
    expect(t, "XPENDING s g IDLE 7 - + 9 c", "*1|*4|$4|25-0|$1|c|:7|:9|");
    kv_test_free(t);
}

static void test_waiters(void **state)
{
    (void)state;
    struct kv_test *t = start_with(0);
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    kv_waiters_ask(&clients, 2, "XREADGROUP GROUP g b BLOCK 0 STREAMS s >");
    kv_waiters_ask(&clients, 3, "XREAD BLOCK 0 STREAMS none s $ $");
    kv_waiters_ask(&clients, 4, "XREAD BLOCK 10 STREAMS s 1");
    expect(t, "XADD s 1 f v", "$3|1-0|");
    expect_later(&clients, 1, ONE_OF_S(ENTRY(1)));
    expect_later(&clients, 2, "");
    expect_later(&clients, 3, ONE_OF_S(ENTRY(1)));
    expect(t, "DEL s", ":1|");
    assert_non_null(strstr(clients.answers[2], "-NOGROUP"));
    expect_later(&clients, 4, "");
    kv_test_pass(t, 11);
    kv_test_tick(t);
    expect_later(&clients, 4, "*-1|");
    kv_test_free(t);
}

enum { GROUPS = 2, CONSUMERS = 3, IDS = 300 };

/* `owners` has the name of each id's consumer, or 0. */
static void pending_check(struct kv_test *t, char group_name, char name, const char *owners)
{
    struct items row = entry_items(t->kv, kv_store_find(t->kv, 0, span_string("s")).entry);
    struct stream_group group;
    struct stream_consumer consumer;
    struct stream_pending pending = {0};
    items_check(&row);
    assert_true(kv_stream_group_find(&row, span_of(&group_name, 1), &group));
    bool known = kv_stream_consumer_find(&row, group.number, span_of(&name, 1), &consumer);
    struct stream_walk walk = kv_stream_pending(&row, group.number, consumer.number, STREAM_ID_MIN, STREAM_ID_MAX);
    for (unsigned ms = 1; ms <= IDS; ms++) {
        if (known ? owners[ms] != name : owners[ms] == 0)
            continue;
        assert_true(kv_stream_next_pending(&walk, &pending));
        assert_int_equal(pending.id.ms, ms);
        assert_true(span_equal(kv_stream_consumer_name(&row, group.number, pending.consumer), span_of(owners + ms, 1)));
    }
    assert_int_equal(walk.count, 0);
}

static void test_pending_beside_an_array(void **state)
{
    (void)state;
    struct kv_test *t = start_with(IDS);
    struct random random;
    char owners[GROUPS][IDS + 1] = {{0}}, line[64];
    uint64_t bytes = t->kv->bytes;
    random_seed(&random, test_seed("kv_stream_test"));
    expect(t, "XGROUP CREATE s h 0", "+OK|");
    for (unsigned step = 0; step < 1500; step++) {
        char group = (char)('g' + random_below(&random, GROUPS)), name = (char)('a' + random_below(&random, CONSUMERS));
        char *owner = owners[group - 'g'];
        int ms = (int)random_between(&random, 1, IDS), dice = (int)random_below(&random, 100);
        if (dice == 0) {
            snprintf(line, sizeof line, "XGROUP DELCONSUMER s %c %c", group, name);
            for (char *at; (at = memchr(owner, name, IDS + 1)) != NULL;)
                *at = 0;
        } else if (dice < 30) {
            snprintf(line, sizeof line, "XACK s %c %d", group, ms);
            owner[ms] = 0;
        } else {
            snprintf(line, sizeof line, "XCLAIM s %c %c 0 %d FORCE", group, name, ms);
            owner[ms] = name;
        }
        (void)kv_test_run(t, line);
        pending_check(t, group, (char)('a' + step % (CONSUMERS + 1)), owner);
    }
    expect(t, "XGROUP DESTROY s g", ":1|");
    pending_check(t, 'h', 'a', owners[1]);
    expect(t, "XGROUP DESTROY s h", ":1|");
    expect(t, "XGROUP CREATE s g 0", "+OK|");
    assert_int_equal(t->kv->bytes, bytes);
    kv_test_free(t);
}

static void test_pending_entries_respect_the_limit(void **state)
{
    (void)state;
    struct kv_test *t = start_with(1000);
    t->kv->bytes_max = t->kv->bytes;
    expect_part(t, "XREADGROUP GROUP g a STREAMS s >", "-OOM");
    expect(t, "XREADGROUP GROUP g a COUNT 1 STREAMS s >", ONE_OF_S(ENTRY(1)));
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ids_only_rise),
        cmocka_unit_test(test_ranges_and_names),
        cmocka_unit_test(test_usual_names_are_stored_once),
        cmocka_unit_test(test_rough_trims_go_in_steps),
        cmocka_unit_test(test_a_group_remembers_what_it_gave),
        cmocka_unit_test(test_claims),
        cmocka_unit_test(test_waiters),
        cmocka_unit_test(test_pending_beside_an_array),
        cmocka_unit_test(test_pending_entries_respect_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
