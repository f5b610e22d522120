/* Cold values. A service whose values leave the memory is compared with a twin that keeps all. */
#include <stdio.h>

#include "base/test_seed.h"
#include "service/kv/store/kv_shelf_test.h"

enum { LINE_SIZE = 4000 };

static struct kv_test *cold, *twin;
static struct random dice;

static void tidy(void)
{
    for (int calls = 0; kv_service.tidy(cold->kv); calls++)
        assert_true(calls < 10000);
}

static int set_up(void **)
{
    random_seed(&dice, test_seed("kv_cold_test"));
    cold = kv_test_start();
    twin = kv_test_start();
    cold->kv->memory.cache.door = shelf_open(cold->other, random_u64(&dice));
    return 0;
}

static int tear_down(void **)
{
    kv_service.checkpoint_end(cold->kv);
    expect(cold, "FLUSHALL", "+OK|");
    tidy();
    assert_int_equal(cold->kv->memory.cache.places, 0);
    assert_int_equal(cold->kv->cold.body_bytes, 0);
    assert_null(memchr(shelf.is_taken, true, sizeof shelf.is_taken));
    kv_test_free(cold);
    kv_test_free(twin);
    return 0;
}

/* The work that a command counts decides whether the meter ends it, so it must agree too. */
static void both(const char *line)
{
    (void)kv_test_run(twin, line);
    (void)kv_test_run(cold, line);
    if (!span_equal(buffer_span(&cold->reply), buffer_span(&twin->reply)) || cold->usage.work != twin->usage.work ||
        cold->usage.made != twin->usage.made || kv_service.bytes_used(cold->kv) != kv_service.bytes_used(twin->kv))
        fail_msg("%s: %.100s instead of %.100s, or other costs", line, cold->reply.data, twin->reply.data);
}

static void fill(unsigned keys, unsigned size)
{
    char line[LINE_SIZE];
    for (unsigned key = 0; key < keys; key++) {
        (void)snprintf(line, sizeof line, "SETRANGE k%u %u v%03u", key, size - 4, key % 1000);
        both(line);
    }
}

static void only_what_needs_the_bytes_reads_them(void **)
{
    static const char *const lines[] = {
        "SCAN 0 COUNT 100", "EXISTS k0", "TTL k0", "STRLEN k0", "TYPE k0", "MEMORY USAGE k0", "EXPIRE k0 100",
        "PERSIST k0", "PEXPIRE k1 1", "COPY k2 copy", "RENAME k3 renamed", "MOVE k4 1", "SET k5 new", "DEL k6",
        "EVAL redis.call('SET','k7','x')redis.call('DEL','k8')redis.call('EXPIRE','k9',9) 0"};
    fill(10, 1000);
    tidy();
    assert_int_equal(cold->kv->memory.cache.places, 10);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        both(lines[i]);
        cold->now_ns = twin->now_ns += NS_PER_MS;
        assert_int_equal(kv_service.digest(cold->kv), kv_service.digest(twin->kv));
        if (shelf.reads > 0)
            fail_msg("%s has read a value", lines[i]);
    }
    both("MGET copy k2 renamed");
    assert_int_equal(shelf.reads, 2);
}

/* In a form, @ stands for a key, # for a digit, and ~ for 300 equal bytes. */
static void draw_line(char line[LINE_SIZE], const char *form)
{
    int size = 0;
    for (const char *at = form; *at != '\0'; at++) {
        int digit = (int)random_below(&dice, 10);
        size += *at == '@'   ? sprintf(line + size, "k%d", digit)
                : *at == '#' ? sprintf(line + size, "%d", digit)
                : *at == '~' ? sprintf(line + size, "%0300d", 0)
                             : sprintf(line + size, "%c", *at);
    }
}

static void repeat(unsigned times, const char *form)
{
    char line[LINE_SIZE];
    while (times-- > 0) {
        draw_line(line, form);
        both(line);
    }
}

/* Makes all values cold first. */
static uint64_t reads_of(const char *line)
{
    tidy();
    shelf.reads = 0;
    repeat(1, line);
    return shelf.reads;
}

static void whole_rows_are_handled_without_a_read(void **)
{
    static const char *const forms[] = {"HSET k #### ~", "HSETEX k EX 9### FIELDS 1 #### ~", "RPUSH k ~", "SADD k ####~",
                                        "ZADD k ## ####~", "XADD k * f ~", "HSET k a 1"};
    static const char *const lines[] = {"SCAN 0", "TYPE k", "EXPIRE k 100", "PERSIST k", "COPY k copy", "RENAME copy new",
                                        "MOVE new 1", "COPY k copy", "SET copy x", "DEL k", "FLUSHALL"};
    for (size_t form = 0; form < sizeof forms / sizeof forms[0]; form++) {
        for (unsigned times = 1; times <= 200; times *= 200) {
            repeat(times, forms[form]);
            for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
                if (reads_of(lines[i]) > 0)
                    fail_msg("%s has read a value of %s", lines[i], forms[form]);
                if (i == 0 && cold->kv->memory.cache.places <= (strchr(forms[form], '~') != nullptr ? times / 10 : 0))
                    fail_msg("the value of %s has stayed in memory", forms[form]);
                assert_int_equal(kv_service.digest(cold->kv), kv_service.digest(twin->kv));
            }
            assert_int_equal(shelf.reads, 0);
        }
    }
}

static void a_long_row_leaves_the_memory_while_it_grows(void **)
{
    enum { COUNT = 5000 };
    const uint64_t empty_bytes = heap_used(cold->heap);
    for (unsigned i = 0; i < COUNT; i++) {
        repeat(1, "RPUSH list ~~~");
        tidy();
    }
    assert_int_equal(shelf.reads, 0);
    assert_in_range(heap_used(cold->heap) - empty_bytes, 0, COUNT * 900 / 5);
    assert_int_equal(reads_of("LINDEX list 2500"), 1);
    assert_int_equal(reads_of("LTRIM list 1000 4000"), 0);
    repeat(COUNT, "HSET hash ######### ~~~");
    both("HSET hash sought x");
    assert_int_equal(reads_of("HGET hash sought"), 1);
}

static void the_probe_names_what_a_command_reads(void **)
{
    static const char *const lines[] = {
        "HGET named ~", "GET s", "MGET s absent t", "APPEND s x", "HGETALL short", "HSET short f 2", "HGET h sought", "HMGET h sought 1",
        "HINCRBY h sought 1", "SISMEMBER e sought", "ZSCORE z sought", "LPOP l", "RPOP l", "EVAL return(redis.call("
        "'GET',KEYS[1])) 1 t", "SET s new", "STRLEN t", "EXPIRE short 100", "LLEN l", "DEL t h"};
    repeat(1, "MSET s ~ t ~");
    repeat(1, "HSET short f 1");
    repeat(300, "HSET h #### ~ sought 1");
    repeat(300, "SADD e ####~ sought");
    repeat(300, "ZADD z # ####~ 1 sought");
    repeat(300, "RPUSH l ~");
    repeat(10, "HSET named ~# ~~~ ~ ~~~"); /* each field is the first of its leaf, and longer than a stub keeps */
    uint64_t reads = 0;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        struct command command;
        char line[LINE_SIZE];
        draw_line(line, lines[i]);
        tidy();
        shelf.round++;
        shelf.reads = shelf.wishes = shelf.unforeseen_reads = 0;
        (void)kv_test_run(twin, line);
        assert_true(command_open(buffer_span(&twin->command), &command));
        kv_service.probe(cold->kv, &command);
        assert_int_equal(shelf.reads, 0);
        (void)kv_test_run(cold, line);
        if (shelf.unforeseen_reads > 0 || shelf.wishes != shelf.reads)
            fail_msg("%s reads other values than its probe names", lines[i]);
        reads += shelf.reads;
    }
    assert_in_range(reads, 14, 17);
}

static void the_memory_keeps_what_is_read_often(void **)
{
    const uint64_t heap_bytes = cold->kv->memory.cache.heap_bytes = heap_used(cold->heap) + (1 << 20);
    char line[LINE_SIZE];
    fill(500, 1000);
    tidy();
    assert_int_equal(shelf.last, 0);
    fill(4000, 1000);
    for (unsigned round = 0; round < 20000; round++) {
        if (round == 10000)
            shelf.reads = 0;
        (void)snprintf(line, sizeof line, "GET k%u", (unsigned)random_below(&dice, round % 10 == 0 ? 4000 : 100));
        both(line);
        tidy();
        assert_in_range(heap_used(cold->heap), heap_bytes - (64 << 10), heap_bytes);
    }
    assert_in_range(shelf.reads, 500, 1100);
}

static void all_values_leave_the_places_that_are_leaving(void **)
{
    fill(600, 200);
    repeat(400, "RPUSH list ~~~");
    tidy();
    cold->kv->memory.cache.heap_bytes = UINT64_MAX;
    cold->kv->memory.cache.reclaims = true;
    shelf.leaving_below = 500;
    tidy();
    assert_false(cold->kv->memory.cache.reclaims);
    assert_null(memchr(shelf.is_taken, true, 500));
    assert_int_equal(shelf.last, 1499);
    assert_int_equal(cold->kv->cold.body_bytes, 0);
}

/* A script that goes over its budget is undone. */
static void draw_of_strings(char line[LINE_SIZE])
{
    static const char *const forms[] = {
        "SET @ ##", "SET @ #### PX #00", "SET @ \"\"", "SETRANGE @ #00 #", "SETRANGE @ #0000 #", "GET @", "GET @",
        "APPEND @ ###", "INCR @", "GETRANGE @ # ##", "GETSET @ #", "GETDEL @", "GETEX @ PX ###", "SETBIT @ ## 1",
        "BITFIELD @ INCRBY u8 # 1", "BITOP XOR @ @ @", "PFADD @ #", "PFCOUNT @", "DEL @ @", "PEXPIRE @ #00",
        "PERSIST @", "COPY @ @ REPLACE", "RENAME @ @", "MOVE @ 1", "SWAPDB 0 1", "RPUSH @ #", "SORT @ GET k* STORE @",
        "MSET @ # @ ##", "DUMP @", "OBJECT ENCODING @",
        "EVAL local\tc=redis.pcall;c('PEXPIRE','@',900)c('COPY','@','@','REPLACE')return(c('GET','@')) 0",
        "EVAL local\tc=redis.pcall;c('DEL','@')c('PEXPIRE','@',900)c('SETRANGE','@',1,'#')c('RENAME','@','@')"
        "c('SET','@',#)while(true)do\tend 0"};
    draw_line(line, forms[random_below(&dice, sizeof forms / sizeof forms[0])]);
}

/* Names that begin with ~ differ only behind what a stub keeps of a key. */
static void draw_of_rows(char line[LINE_SIZE])
{
    static const char *const forms[] = {
        "HSET h@ ## ~ ## # ## ~", "HSET h@ ~## #", "HGET h@ ##", "HDEL h@ ## ##", "HINCRBY h@ ## 1", "HGETALL h@",
        "HPEXPIRE h@ #00 FIELDS 1 ##", "HSCAN h@ 0", "HLEN h@", "HRANDFIELD h@ 3", "COPY h@ h@ REPLACE", "HSET s@ f #",
        "HINCRBY s@ f 1", "PEXPIRE s@ #000", "RPUSH l@ ~# ## ~#", "LPUSH l@ ~# #", "LPOP l@", "RPOP l@ 2", "LSET l@ # ~#",
        "LINSERT l@ BEFORE ## ~", "LREM l@ 2 ~#", "LRANGE l@ # ##", "LMOVE l@ l@ LEFT RIGHT", "LTRIM l@ 1 -2",
        "SORT l@ ALPHA STORE l@", "COPY l@ l@ REPLACE", "SADD e@ ~## ## ~##", "SREM e@ ~## ##", "SISMEMBER e@ ~##",
        "SPOP e@", "SMOVE e@ e@ ~##", "SINTERSTORE e@ e@ e@", "SUNIONSTORE e@ e@ e@", "ZADD z@ 0 ~## # ## 0 ~##",
        "ZINCRBY z@ # ~##", "ZREM z@ ~## ##", "ZRANK z@ ~##", "ZRANGEBYSCORE z@ # +inf", "ZPOPMIN z@",
        "ZREMRANGEBYRANK z@ # #", "ZUNIONSTORE z@ 2 z@ z@", "XADD x@ * f ~#", "XADD x@ MAXLEN ## * f #",
        "XGROUP CREATE x@ g 0", "XREADGROUP GROUP g c# COUNT 3 STREAMS x@ >", "XAUTOCLAIM x@ g c# 0 0 COUNT 2",
        "XRANGE x@ - + COUNT #", "XINFO STREAM x@", "DUMP z@", "PEXPIRE l@ #000", "RENAME e@ e@",
        "EVAL local\tc=redis.pcall;c('LPOP','l@')c('HSET','h@',##,#)c('DEL','z@')c('HINCRBY','s@','f',1)"
        "while(true)do\tend 0"};
    draw_line(line, forms[random_below(&dice, sizeof forms / sizeof forms[0])]);
}

static void compare_with_twin(void (*draw_command)(char line[LINE_SIZE]))
{
    struct buffer written = {.heap = twin->other}, expected = written;
    struct service_cache *cache = &cold->kv->memory.cache;
    char line[LINE_SIZE];
    unsigned checkpoints = 0, undone = 0;
    shelf.refusals_percent = 10;
    both("CONFIGURE script-max-steps 100000");
    for (unsigned step = 0; step < 8000; step++) {
        draw_command(line);
        both(line);
        undone += strstr((const char *)cold->reply.data, "budget") != nullptr;
        cold->now_ns = twin->now_ns += (int64_t)random_below(&dice, 20) * NS_PER_MS;
        if (random_chance(&dice, 1, 50) && !cache->reclaims) {
            shelf.leaving_below = shelf.last + 1;
            cache->reclaims = true;
        }
        for (uint64_t calls = random_below(&dice, 3); calls > 0; calls--)
            (void)kv_service.tidy(cold->kv);
        assert_int_equal(kv_service.digest(cold->kv), kv_service.digest(twin->kv));
        if (!cold->kv->checkpoint.running) {
            written.size = expected.size = 0;
            kv_test_checkpoint(twin, &expected, 1 << 20);
            kv_service.checkpoint_begin(cold->kv);
        } else if (!kv_service.checkpoint_next(cold->kv, &written, (size_t)random_below(&dice, 20000))) {
            kv_service.checkpoint_end(cold->kv);
            assert_true(span_equal(buffer_span(&written), buffer_span(&expected)));
            checkpoints++;
        }
    }
    assert_true(shelf.reads > 500 && checkpoints > 50 && undone > 50);
}

static void nobody_can_tell_which_strings_are_cold(void **)
{
    compare_with_twin(draw_of_strings);
}

static void nobody_can_tell_which_leaves_are_cold(void **)
{
    compare_with_twin(draw_of_rows);
}

static void compare_slices(void)
{
    const uint64_t bytes = 1 + random_below(&dice, 20000);
    for (struct service_slice own = {.next.by_hashes = true}; !own.is_last;) {
        const struct service_slice theirs = kv_service.slice(twin->kv, own.next, bytes);
        own = kv_service.slice(cold->kv, own.next, bytes);
        assert_true(own.digest == theirs.digest && own.bytes == theirs.bytes && own.next.offset == theirs.next.offset);
    }
}

/* The state is loaded again from each checkpoint, in pieces of any size between which values go cold. */
static void checkpoints_with_places_read_nothing(void **)
{
    struct buffer written = {.heap = twin->other};
    char line[LINE_SIZE];
    both("CONFIGURE script-max-steps 100000");
    cold->kv->memory.cache.writes_places = true;
    for (unsigned round = 0; round < 60; round++) {
        for (unsigned step = 0; step < 100; step++) {
            (step % 4 == 0 ? draw_of_strings : draw_of_rows)(line);
            both(line);
            if (random_chance(&dice, 1, 10))
                (void)kv_service.tidy(cold->kv);
        }
        compare_slices();
        shelf.reads = written.size = 0;
        kv_test_checkpoint(cold, &written, 1 + (size_t)random_below(&dice, 20000));
        kv_service.restore_begin(cold->kv);
        for (struct span rest = buffer_span(&written); rest.size > 0;) {
            size_t size = 1 + (size_t)random_below(&dice, rest.size < 3000 ? rest.size : 3000);
            assert_true(kv_service.restore_next(cold->kv, span_of(span_take(&rest, size), size)));
            if (round % 2 == 0)
                tidy();
        }
        assert_true(kv_service.restore_end(cold->kv));
        assert_int_equal(shelf.reads, 0);
        assert_int_equal(kv_service.digest(cold->kv), kv_service.digest(twin->kv));
    }
    assert_true(cold->kv->memory.cache.places > 100);
}

static void a_long_row_leaves_the_memory_while_it_is_loaded(void **)
{
    enum { COUNT = 5000, PIECE_BYTES = 20000 };
    struct buffer written = {.heap = twin->other};
    const uint64_t empty_bytes = heap_used(cold->heap);
    repeat(COUNT, "RPUSH list ~~~");
    kv_test_checkpoint(twin, &written, 1 << 20);
    kv_service.restore_begin(cold->kv);
    for (struct span rest = buffer_span(&written); rest.size > 0;) {
        size_t size = rest.size < PIECE_BYTES ? rest.size : PIECE_BYTES;
        assert_true(kv_service.restore_next(cold->kv, span_of(span_take(&rest, size), size)));
        tidy();
        assert_in_range(heap_used(cold->heap) - empty_bytes, 0, COUNT * 900 / 4);
    }
    assert_true(kv_service.restore_end(cold->kv));
    both("LINDEX list 2500");
}

/* The other member is ahead, so the values have other ranks there. */
static void another_member_has_the_bytes_of_a_damaged_value(void **)
{
    static const char *const forms[][2] = {{"SET k ~", "SET other 1"},       {"HSET k f ~", "EXPIRE k 100"},
                                           {"RPUSH k ~##", "LPUSH k first"}, {"RPUSH k ~##", "RPUSH k last"},
                                           {"HSET k #### ~", "HSET k a 1 b 2 c 3 d 4 e 5 f 6 g 7"}};
    struct buffer lent = {.heap = twin->other};
    const struct cold_keeper *keeper = &twin->kv->memory.cache.keeper;
    for (size_t form = 0; form < sizeof forms / sizeof forms[0]; form++) {
        const uint64_t before = shelf.last;
        repeat(500, forms[form][0]);
        tidy();
        const uint64_t place = (before + 1 + shelf.last) / 2;
        shelf.is_damaged[place] = cold->kv->memory.cache.reclaims = true;
        shelf.leaving_below = shelf.last + 1;
        tidy();
        assert_int_equal(shelf.lacked_place, place);
        (void)kv_test_run(twin, forms[form][1]);
        buffer_clear(&lent);
        assert_true(keeper->lend(keeper->context, buffer_span(&shelf.lacked), &lent));
        assert_true(span_equal(buffer_span(&lent), buffer_span(&shelf.values[place])));
        (void)kv_test_run(twin, "SET k changed");
        assert_false(keeper->lend(keeper->context, buffer_span(&shelf.lacked), &lent));
        (void)kv_test_run(twin, "FLUSHALL");
        (void)kv_test_run(cold, "FLUSHALL");
    }
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_what_needs_the_bytes_reads_them),
        TEST(whole_rows_are_handled_without_a_read),
        TEST(a_long_row_leaves_the_memory_while_it_grows),
        TEST(the_probe_names_what_a_command_reads),
        TEST(the_memory_keeps_what_is_read_often),
        TEST(all_values_leave_the_places_that_are_leaving),
        TEST(nobody_can_tell_which_strings_are_cold),
        TEST(nobody_can_tell_which_leaves_are_cold),
        TEST(checkpoints_with_places_read_nothing),
        TEST(a_long_row_leaves_the_memory_while_it_is_loaded),
        TEST(another_member_has_the_bytes_of_a_damaged_value),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
