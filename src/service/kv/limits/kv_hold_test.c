/* Data that exceeds the memory: the bounds of memory and disk, and what one command may hold. A member whose values are
 * all cold is compared with one that keeps all. */
#include "service/kv/limits/kv_hold.h"

#include <stdio.h>

#include "service/kv/limits/kv_bound.h"
#include "service/kv/store/kv_shelf_test.h"

enum { MIB = 1 << 20, SHARE = 2 * MIB, LIMIT = SHARE / 8, ELEMENTS = 3000, LINE_SIZE = 32 << 10 };
static const uint32_t MEMBERS[] = {1, 2, 3};
static const char TOO_MUCH[] = "-ERR nothing was executed: while a group's data exceeds its memory";

static struct kv_test *cold, *twin;
static char line[LINE_SIZE];

static const char *grant_to(struct kv_test *t, uint32_t node, struct memory_grant grant)
{
    grant.bytes = grant.share = grant.share != 0 ? grant.share : SHARE;
    grant.scratch = MIB;
    buffer_clear(&t->command);
    assert_true(kv_grant_propose(&grant, &t->command));
    t->origin = node;
    kv_test_deliver(t, false);
    return kv_test_text(t);
}

static void grant(uint32_t node, struct memory_grant grant)
{
    assert_string_equal(grant_to(cold, node, grant), "+OK|");
    assert_string_equal(grant_to(twin, node, grant), "+OK|");
}

static void grant_all(struct memory_grant each)
{
    for (uint32_t node = 1; node <= 3; node++)
        grant(node, each);
}

static struct kv_test *start(void)
{
    struct kv_test *t = kv_test_start();
    t->spec.members = MEMBERS;
    t->spec.member_count = 3;
    t->spec.self = 1;
    return t;
}

static void tidy(void)
{
    while (kv_service.tidy(cold->kv))
        continue;
}

static int set_up(void **)
{
    cold = start();
    twin = start();
    cold->kv->memory.cache.door = shelf_open(cold->other, 1);
    cold->kv->memory.cache.value_bytes_min = MEMORY_COOLABLE_BYTES_MIN;
    grant_all((struct memory_grant){.disk = 64 * MIB});
    return 0;
}

static int tear_down(void **)
{
    kv_test_free(cold);
    kv_test_free(twin);
    return 0;
}

/* In a form, # stands for the number, and ~ for 1,000 bytes that begin with it. A second passes, so that no command
 * finds the group busy. */
static const char *run(const char *form, unsigned number)
{
    int size = 0;
    for (const char *at = form; *at != '\0'; at++)
        size += *at == '#'   ? sprintf(line + size, "%u", number)
                : *at == '~' ? sprintf(line + size, "%08u%0992d", number, 0)
                             : sprintf(line + size, "%c", *at);
    kv_test_pass(cold, 1000);
    kv_test_pass(twin, 1000);
    (void)kv_test_run(twin, line);
    const char *answer = kv_test_run(cold, line);
    if (!span_equal(buffer_span(&cold->reply), buffer_span(&twin->reply)) || cold->usage.work != twin->usage.work ||
        cold->kv->memory.coolable_bytes != twin->kv->memory.coolable_bytes)
        fail_msg("%s: %.100s instead of %.100s, or other costs", form, answer, twin->reply.data);
    return answer;
}

/* Returns how many were taken. */
static unsigned fill(const char *form, unsigned count)
{
    unsigned done = 0;
    while (done < count && run(form, done + 1)[0] != '-')
        done++;
    return done;
}

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static uint64_t resident_bytes(void)
{
    return kv_bytes_in_memory(cold->kv);
}

/* ---- the bounds ---- */

/* The first two are 3.5 million keys in 512 MiB, and the others five times the share. */
static void resident_bytes_are_few_and_about_what_stays(void **)
{
    static const struct {
        const char *form;
        unsigned bytes_max;
    } kinds[] = {
        {"SET key:0000000# ~~~~", 153}, {"HSET key:0000000# a ~", 153}, {"RPUSH k ~", 200}, {"HSET k # ~", 200},
        {"XADD k * f ~", 200},          {"QUEUE.PUT k ~", 210},         {"SADD k ~", 200},  {"ZADD k # ~", 400}};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        tidy();
        uint64_t heap_bytes = heap_used(cold->heap), before = resident_bytes();
        assert_int_equal(fill(kinds[i].form, ELEMENTS), ELEMENTS);
        tidy();
        uint64_t resident = resident_bytes() - before, real = heap_used(cold->heap) - heap_bytes;
        if (resident > (uint64_t)ELEMENTS * kinds[i].bytes_max || real > resident / 8 * 11 || real < resident / 2)
            fail_msg("%s counts for %lu bytes, and takes %lu", kinds[i].form, resident / ELEMENTS, real / ELEMENTS);
        run("FLUSHALL", 0);
        assert_int_equal(cold->kv->memory.coolable_bytes, 0);
    }
}

static void the_memory_bounds_the_resident_bytes(void **)
{
    unsigned count = fill("SET key:# ~", UINT32_MAX);
    assert_non_null(strstr(run("SET more ~~", 0), "bytes of memory for keys and small values"));
    assert_in_range(resident_bytes(), SHARE - 2000, SHARE);
    assert_true(kv_bytes(cold->kv) > 8 * SHARE);
    /* Values that become too short to go cold need more. */
    (void)sprintf(line + LINE_SIZE / 2, "SET key:# %0120d", 0);
    assert_in_range(fill(line + LINE_SIZE / 2, count), 0, 30);
    assert_in_range(resident_bytes(), 0, SHARE);
}

static void the_smallest_disk_bounds_the_logical_bytes(void **)
{
    static const char *const writes[] = {"SET more ~~", "RPUSH list ~~", "APPEND key:1 ~~", "COPY long copy",
                                         "EVAL return(redis.call('SET','more','~~')) 0"};
    grant(2, (struct memory_grant){.disk = 5 * MIB});
    run("SET long ~~", 0);
    (void)fill("SET key:# ~", UINT32_MAX);
    assert_in_range(kv_bytes(cold->kv), 5 * MIB - 2000, 5 * MIB);
    for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++)
        assert_string_equal(run(writes[i], 0),
                            "-OOM command not allowed: it needs more than the 5242880 bytes of data that the nodes' "
                            "disks allow for this group; delete keys, or give the nodes more disk space "
                            "(see --disk-limit)|");
    assert_int_equal(cold->kv->memory.wanted_bytes, 0);

    grant(2, (struct memory_grant){.disk = 3 * MIB});
    assert_string_equal(run("DEL key:1", 0), ":1|");
    assert_string_equal(run("EVAL return(redis.call('DEL','key:2')) 0", 0), ":1|");
    grant(2, (struct memory_grant){.disk = 5 * MIB});
    assert_string_equal(run("SET more ~~", 0), "+OK|");
}

static void a_group_holds_no_more_than_its_region_allows(void **)
{
    cold->kv->admitted_max = twin->kv->admitted_max = 5 * MIB;
    (void)fill("SET key:# ~", UINT32_MAX);
    assert_string_equal(run("SET more ~~", 0), "-OOM command not allowed: it needs more than the 5242880 bytes of data "
                                               "that one group can hold; delete keys, or use more shards|");
    assert_string_equal(run("DEL key:1", 0), ":1|");
}

static void a_member_without_disk_leaves_the_bound_to_the_memory(void **)
{
    grant(3, (struct memory_grant){});
    (void)fill("SET key:# ~", UINT32_MAX);
    assert_in_range(kv_bytes(cold->kv), SHARE - 2000, SHARE);
    assert_non_null(strstr(run("SET more ~~", 0), "bytes that the nodes' memory allows"));
    grant(3, (struct memory_grant){.disk = 64 * MIB});
    assert_string_equal(run("SET more ~~", 0), "+OK|");
}

static void a_grant_of_disk_needs_its_level_and_outlasts_a_checkpoint(void **)
{
    struct buffer written = {.heap = twin->other};
    (void)fill("SET key:# ~", ELEMENTS);
    kv_test_checkpoint(twin, &written, MIB);
    struct kv_test *other = start();
    assert_true(kv_test_restore(other, buffer_span(&written), 4096));
    assert_int_equal(other->kv->memory.disk, 64 * MIB);
    assert_int_equal(other->kv->memory.coolable_bytes, cold->kv->memory.coolable_bytes);
    other->level = LEVEL_LARGE - 1;
    assert_string_equal(grant_to(other, 1, (struct memory_grant){.disk = MIB}), "-ERR malformed grant|");
    kv_test_free(other);
}

/* ---- one command ---- */

/* Begins with all values cold. A form that begins with ! must be refused, and no other. */
static void judge(const char *const *forms)
{
    for (; *forms != nullptr; forms++) {
        tidy();
        bool is_refused = **forms == '!';
        uint64_t heap_bytes = heap_used(cold->heap), bytes = cold->kv->databases[0]->bytes,
                 changes = cold->kv->figures.changes;
        const char *answer = run(*forms + is_refused, 7);
        if (is_refused ? !begins(answer, TOO_MUCH) : answer[0] == '-')
            fail_msg("%s has answered %.200s", *forms, answer);
        if (is_refused && !begins(*forms, "!EVAL"))
            assert_int_equal(cold->kv->figures.changes, changes);
        if (is_refused)
            assert_int_equal(cold->kv->databases[0]->bytes, bytes);
        if (heap_used(cold->heap) > heap_bytes + LIMIT + LIMIT / 4)
            fail_msg("%s has taken %lu bytes", *forms, heap_used(cold->heap) - heap_bytes);
    }
}

#define JUDGE(...) judge((const char *const[]){__VA_ARGS__, nullptr})
#define LOOP(times, call) "EVAL for\ti=1," #times "\tdo\tredis.call(" call ")end 0"

static void of_a_long_list_only_short_ranges_are_read(void **)
{
    (void)fill("RPUSH k ~", ELEMENTS);
    JUDGE("!LRANGE k 0 -1", "LRANGE k 1000 1200", "LINDEX k 2000", "!SORT k ALPHA", "SORT k BY nosort LIMIT 900 9",
          "!LPOS k x", "LPOS k ~", "LPOS k x MAXLEN 100", "!LREM k 0 ~", "!LREM k -1 ~", "LREM k 1 ~",
          "!LINSERT k AFTER x y", "!DUMP k", "MEMORY USAGE k", "!COPY k c", "!RPOP k 1000", "RPOP k 100",
          "LMOVE k k LEFT RIGHT", "RENAME k j", "RENAME j k", "EXPIRE k 9999",
          "!" LOOP(20, "'LRANGE','k',i*100,i*100+99"), "!" LOOP(1000, "'LPOP','k'"), LOOP(20, "'LPOP','k'"),
          "LTRIM k 100 -100", "EVAL redis.call('DEL','k') 0");
}

static void a_range_counts_by_its_own_elements(void **)
{
    (void)fill("RPUSH k ~~~~~~~~~~~~~~~~~~~~", 150);
    (void)fill("RPUSH k # # # # # # # # # #", ELEMENTS);
    JUDGE("!LRANGE k 0 20", "LRANGE k 150 -1");
}

static void of_long_sets_and_hashes_only_parts_are_read(void **)
{
    (void)fill("SADD s ~", ELEMENTS);
    (void)fill("ZADD z # ~", ELEMENTS);
    (void)fill("HSET h # ~", ELEMENTS);
    (void)fill("SADD few ~", 9);
    JUDGE("!SMEMBERS s", "!SUNIONSTORE d s few", "SINTER s few", "SDIFF few s", "!SDIFF s few", "!SINTERCARD 2 s s",
          "SSCAN s 0 COUNT 100", "!SSCAN s 0 COUNT 1000", "SPOP s 50", "!SPOP s 1000", "!SRANDMEMBER s -1000",
          "!ZRANGE z 0 -1", "ZRANGE z 500 600", "ZRANGEBYSCORE z 9 +inf LIMIT 2000 9", "ZCOUNT z 0 2000",
          "!ZUNIONSTORE d 2 z few", "ZINTER 2 z few", "!ZPOPMAX z 1000", "!ZMPOP 1 z MIN COUNT 1000", "ZPOPMIN z 9",
          "!ZREMRANGEBYRANK z 0 200", "ZREMRANGEBYRANK z 0 20", "!ZRANGESTORE d z 0 999", "ZREMRANGEBYRANK z 0 -1",
          "!HGETALL h", "!HVALS h", "HSCAN h 0", "HLEN h", "HMGET h 1 2 3", "!HRANDFIELD h 1000",
          "!" LOOP(1000, "'HSET','h',i,'x'"), "!" LOOP(1000, "'HGET','h',i"), "SUNIONSTORE s few few", "SET h x EX 9");
}

static void a_long_stream_or_queue_is_consumed_in_parts(void **)
{
    (void)fill("XADD x 1-# f ~", ELEMENTS);
    (void)fill("QUEUE.PUT q ~", ELEMENTS);
    JUDGE("!XRANGE x - +", "XREVRANGE x + - COUNT 100", "XREAD STREAMS x 0", "XGROUP CREATE x g 0",
          "XREADGROUP GROUP g c COUNT 500 STREAMS x >", "XREADGROUP GROUP g c COUNT 9 STREAMS x 0",
          "XPENDING x g - + 99", "XAUTOCLAIM x g d 0 0 COUNT 9", "XINFO STREAM x FULL", "!XINFO STREAM x FULL COUNT 0",
          "XGROUP DELCONSUMER x g c", "XTRIM x MAXLEN 0 ACKED", "XGROUP SETID x g $", "!XTRIM x MAXLEN 0 ACKED",
          "XTRIM x MAXLEN 9", "QUEUE.POLL q", "QUEUE.INFO q", "QUEUE.PEEK q COUNT 9", "!QUEUE.PEEK q COUNT 1000");
}

static void strings_count_once_and_the_largest_can_be_read(void **)
{
    assert_string_equal(run("SETRANGE huge 999999 x", 0), ":1000000|");
    (void)fill("SETRANGE s# 99999 x", 30);
    (void)fill("RPUSH names #", 30);
    JUDGE("MGET s1 s2 s3", "!MGET s1 s2 s3 s4", "MGET s1 s1 s1 s1 s1", "!BITOP OR d s1 s2 s3 s4", "!SORT names GET s*",
          "!" LOOP(30, "'GETRANGE','s'..i,0,0"), LOOP(30, "'GETRANGE','s1',0,0"), LOOP(30, "'STRLEN','s'..i"),
          "!" LOOP(300, "'SET','n','~'"), "!SETRANGE new 300000 x", "DEL s1 s2 s3 s4 s5");
    assert_string_equal(run("GETRANGE huge -1 -1", 0), "$1|x|");
}

static void a_group_is_large_by_its_own_data_or_by_that_of_a_node(void **)
{
    (void)fill("RPUSH k ~", 1000);
    assert_true(begins(run("LRANGE k 0 -1", 0), "*1000|"));
    grant(2, (struct memory_grant){.disk = 64 * MIB, .is_crowded = 1});
    JUDGE("!LRANGE k 0 -1");
    grant_all((struct memory_grant){.share = MIB / 2});
    assert_true(begins(run("LRANGE k 0 -1", 0), "*1000|"));
}

static void short_commands_that_make_much_are_paced(void **)
{
    (void)fill("SET key:# ~", ELEMENTS);
    unsigned taken = 0;
    for (unsigned i = 0; i < 100; i++) {
        (void)sprintf(line, "SETRANGE new:%u 99999 x", i);
        taken += kv_test_run(cold, line)[0] == ':';
    }
    assert_in_range(taken, 2, 3 * LIMIT / 100000);
    assert_string_equal(kv_test_run(cold, "SET plain value"), "+OK|");
}

static void bodies_go_between_the_deliveries_of_one_turn(void **)
{
    (void)fill("SET key:# ~", ELEMENTS);
    tidy();
    uint64_t most = cold->kv->memory.cache_max = heap_used(cold->heap) + 100000;
    assert_int_equal(fill("GET key:#", ELEMENTS), ELEMENTS);
    assert_in_range(heap_used(cold->heap), most, most + most / 16);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(resident_bytes_are_few_and_about_what_stays),
        TEST(the_memory_bounds_the_resident_bytes),
        TEST(the_smallest_disk_bounds_the_logical_bytes),
        TEST(a_group_holds_no_more_than_its_region_allows),
        TEST(a_member_without_disk_leaves_the_bound_to_the_memory),
        TEST(a_grant_of_disk_needs_its_level_and_outlasts_a_checkpoint),
        TEST(of_a_long_list_only_short_ranges_are_read),
        TEST(a_range_counts_by_its_own_elements),
        TEST(of_long_sets_and_hashes_only_parts_are_read),
        TEST(a_long_stream_or_queue_is_consumed_in_parts),
        TEST(strings_count_once_and_the_largest_can_be_read),
        TEST(a_group_is_large_by_its_own_data_or_by_that_of_a_node),
        TEST(short_commands_that_make_much_are_paced),
        TEST(bodies_go_between_the_deliveries_of_one_turn),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
