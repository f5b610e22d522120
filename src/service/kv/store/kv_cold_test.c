/* Cold values. A service whose strings leave the memory is compared with a twin that keeps all. */
#include <stdio.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "service/kv/kv_test.h"

enum { PLACES = 1 << 16, LINE_SIZE = 400 };

static struct kv_test *cold, *twin;
static struct random dice;

/* The node's side of the door. No place is used twice. */
static struct shelf {
    struct buffer values[PLACES];
    bool is_taken[PLACES];
    uint64_t last, leaving_below, reads;
    unsigned refusals_percent;
} shelf;

static uint64_t put(void *, struct span value)
{
    if (random_below(&dice, 100) < shelf.refusals_percent)
        return 0;
    assert_true(++shelf.last < PLACES);
    shelf.values[shelf.last].heap = cold->other;
    shelf.is_taken[shelf.last] = true;
    assert_true(buffer_append(&shelf.values[shelf.last], value.data, value.size));
    return shelf.last;
}

static void read_value(void *, uint64_t place, uint8_t *out, size_t size)
{
    assert_true(shelf.is_taken[place] && shelf.values[place].size == size);
    if (size > 0)
        memcpy(out, shelf.values[place].data, size);
    shelf.reads++;
}

static void release(void *, uint64_t place, size_t size)
{
    assert_true(shelf.is_taken[place] && shelf.values[place].size == size);
    shelf.is_taken[place] = false;
    buffer_free(&shelf.values[place]);
}

static bool is_leaving(void *, uint64_t place)
{
    return place < shelf.leaving_below;
}

static void tidy(void)
{
    for (int calls = 0; kv_service.tidy(cold->kv); calls++)
        assert_true(calls < 10000);
}

static int set_up(void **)
{
    static const struct cold_door door = {nullptr, put, read_value, release, is_leaving};
    memset(&shelf, 0, sizeof shelf);
    random_seed(&dice, test_seed("kv_cold_test"));
    cold = kv_test_start();
    twin = kv_test_start();
    cold->kv->memory.cache.door = &door;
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
    fill(1000, 200);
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

/* In a form, @ stands for a key, and # for a digit. A script that goes over its budget is undone. */
static void draw_command(char line[LINE_SIZE])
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
    int size = 0;
    for (const char *at = forms[random_below(&dice, sizeof forms / sizeof forms[0])]; *at != '\0'; at++) {
        int digit = (int)random_below(&dice, 10);
        size += *at == '@'   ? sprintf(line + size, "k%d", digit)
                : *at == '#' ? sprintf(line + size, "%d", digit)
                             : sprintf(line + size, "%c", *at);
    }
}

static void nobody_can_tell_what_is_cold(void **)
{
    struct buffer written = {.heap = twin->other}, expected = written;
    struct service_cache *cache = &cold->kv->memory.cache;
    char line[LINE_SIZE];
    unsigned checkpoints = 0, undone = 0;
    shelf.refusals_percent = 10;
    both("CONFIGURE script-max-steps 100000");
    for (unsigned step = 0; step < 5000; step++) {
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

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_what_needs_the_bytes_reads_them),
        TEST(the_memory_keeps_what_is_read_often),
        TEST(all_values_leave_the_places_that_are_leaving),
        TEST(nobody_can_tell_what_is_cold),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
