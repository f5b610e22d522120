/* Incremental checkpoints: an increment with its base is the state that a whole checkpoint would be. */
#include "base/test_seed.h"
#include "service/kv/kv_families_test.h"
#include "service/kv/store/kv_snapshot.h"

enum { KEYS = 20000, COLD_KEYS = 200 };

struct pair {
    struct kv_test *t, *loaded;
    struct buffer base, bytes;
};

static void run_each(struct kv_test *t, const char *format, int first, int end)
{
    char line[256];
    for (int i = first; i < end; i++) {
        snprintf(line, sizeof line, format, i);
        kv_test_run(t, line);
    }
}

static struct pair pair_start(int keys)
{
    struct pair pair = {kv_test_start(), kv_test_start(), {0}, {0}};
    pair.base.heap = pair.bytes.heap = pair.t->other;
    run_each(pair.t, "SET key:%d a-value-that-is-longer-than-the-head-of-its-entry", 0, keys);
    kv_test_base(pair.t, &pair.base);
    return pair;
}

static void pair_free(struct pair *pair)
{
    kv_test_free(pair->t);
    kv_test_free(pair->loaded);
}

/* Returns the size of the increment, without the bounded table of removed keys that every checkpoint has whole. */
static size_t expect_same(struct pair *pair)
{
    size_t size = kv_test_increment(pair->t, &pair->bytes, buffer_span(&pair->base));
    if (pair->t->kv->gone.is_used)
        size -= 4 + load_u32(pair->bytes.data + CHECKPOINT_HEADER_SIZE);
    assert_true(kv_test_restore(pair->loaded, buffer_span(&pair->bytes), 4099));
    assert_int_equal(kv_service.digest(pair->loaded->kv), kv_service.digest(pair->t->kv));
    assert_int_equal(pair->loaded->kv->bytes, pair->t->kv->bytes);
    return size;
}

static uint64_t unchanged_percent(const struct pair *pair)
{
    return 100 * kv_service.unchanged_bytes(pair->t->kv) / kv_service.bytes_used(pair->t->kv);
}

static void test_the_size_follows_what_changed(void **state)
{
    (void)state;
    struct pair pair = pair_start(KEYS);
    assert_in_range(expect_same(&pair), 1, 1000);
    assert_int_equal(unchanged_percent(&pair), 100);
    for (int round = 0; round < 5; round++) {
        run_each(pair.t, "SET key:%d another-value-that-is-longer-than-the-head-of-one", 0, KEYS / 100);
        assert_in_range(expect_same(&pair), pair.base.size / 100, pair.base.size / 60);
        assert_int_equal(unchanged_percent(&pair), 98);
    }
    run_each(pair.t, "DEL key:%d", 0, KEYS / 100);
    assert_in_range(expect_same(&pair), 1000, pair.base.size / 200);
    pair_free(&pair);
}

/* They leave the data as it was, but not the increment, and the node must learn that. */
static void test_keys_that_come_and_go_are_counted(void **state)
{
    (void)state;
    struct pair pair = pair_start(1000);
    run_each(pair.t, "SET passing:%d 1", 0, 4000);
    run_each(pair.t, "DEL passing:%d", 0, 4000);
    assert_in_range(100 * expect_same(&pair) / pair.base.size, 60, 90);
    assert_in_range(unchanged_percent(&pair), 30, 45);
    pair_free(&pair);
}

static void test_large_values_changed_in_small_ways(void **state)
{
    (void)state;
    static const char *const lines[] = {"SETRANGE string 70000 x", "LSET list 1500 x", "HSET small field 2",
                                        "PEXPIRE list 100000"};
    struct pair pair = pair_start(COLD_KEYS);
    kv_test_run(pair.t, "SETRANGE string 300000 end");
    kv_test_run(pair.t, "HSET small field 1");
    run_each(pair.t, "RPUSH list %0100d", 0, 3000);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        kv_test_base(pair.t, &pair.base);
        kv_test_run(pair.t, lines[i]);
        expect_same(&pair);
        assert_in_range(unchanged_percent(&pair), i > 0 ? 95 : 40, i > 0 ? 99 : 60);
    }
    pair_free(&pair);
}

/* For each type: what adds an element to the key `large`, and a small change. */
static const char *const LARGE_VALUES[][2] = {
    {"XADD large * field %0100d", "XADD large MAXLEN 4000 * field new"},
    {"HSET large %0100d value", "HSET large field new"},
    {"SADD large m%0100d", "SADD large new"},
    {"ZADD large 1 %0100d", "ZADD large 2 new"},
    {"RPUSH large %0100d", "LPUSH large new"},
    {"QUEUE.PUT large %0100d", "QUEUE.POLL large LEASE 1000"},
};

static void test_only_the_changed_blocks_of_a_large_value_are_written(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof LARGE_VALUES / sizeof LARGE_VALUES[0]; i++) {
        struct pair pair = pair_start(1);
        run_each(pair.t, LARGE_VALUES[i][0], 0, 5000);
        kv_test_base(pair.t, &pair.base);
        kv_test_run(pair.t, LARGE_VALUES[i][1]);
        assert_in_range(expect_same(&pair), 1, pair.base.size / 50);
        assert_in_range(unchanged_percent(&pair), 97, 100);
        run_each(pair.t, "SET beside:%d 1", 0, 20); /* they mark all ranges */
        assert_in_range(unchanged_percent(&pair), 97, 99);
        expect(pair.t, "SWAPDB 0 3", "+OK|");
        assert_in_range(expect_same(&pair), 1, pair.base.size / 50);
        expect(pair.t, "SWAPDB 0 3", "+OK|");
        run_each(pair.t, LARGE_VALUES[i][0], 5000, 10000);
        expect_same(&pair);
        assert_in_range(unchanged_percent(&pair), 0, 55);
        expect(pair.t, "DEL large", ":1|");
        expect_same(&pair);
        assert_in_range(kv_service.unchanged_bytes(pair.t->kv), 0, 200); /* of the small key */
        pair_free(&pair);
    }
}

/* A value that is passed over takes many calls too, so that no command waits for all of it. */
static void test_a_long_run_is_written_in_pieces(void **state)
{
    (void)state;
    struct pair pair = pair_start(1);
    int calls = 0;
    run_each(pair.t, "RPUSH large %0200d", 0, 30000);
    kv_test_base(pair.t, &pair.base);
    kv_test_run(pair.t, "LSET large 20000 new");
    kv_service.checkpoint_begin_increment(pair.t->kv);
    while (kv_service.checkpoint_next(pair.t->kv, &pair.bytes, 1 << 20))
        calls++;
    kv_service.checkpoint_end(pair.t->kv);
    assert_in_range(calls, 4, 10);
    assert_in_range(expect_same(&pair), 1, 5000);
    pair_free(&pair);
}

static size_t memory_for_old_versions(struct pair *pair, int writes_a_piece)
{
    struct kv_test *t = pair->t;
    uint64_t digest = kv_service.digest(t->kv);
    size_t before = heap_used(t->heap), most = before;
    buffer_clear(&pair->base);
    assert_true(kv_service.checkpoint_begin_base(t->kv));
    int key = 0;
    do {
        for (int end = key + writes_a_piece; key < end && key < KEYS; key += 4) {
            run_each(t, "SET key:%d A-VALUE-THAT-IS-LONGER-THAN-THE-HEAD-OF-ITS-ENTRY", key, key + 2);
            run_each(t, "SET key:%d short", key + 2, key + 3);
            run_each(t, "DEL key:%d", key + 3, key + 4);
        }
        most = heap_used(t->heap) > most ? heap_used(t->heap) : most;
    } while (kv_service.checkpoint_next(t->kv, &pair->base, 20000));
    kv_service.checkpoint_end(t->kv);
    assert_true(kv_test_restore(pair->loaded, buffer_span(&pair->base), 4099));
    assert_int_equal(kv_service.digest(pair->loaded->kv), digest);
    expect_same(pair);
    return most - before;
}

static void test_a_base_keeps_no_old_versions_of_short_strings(void **state)
{
    (void)state;
    struct pair pair = pair_start(KEYS);
    assert_in_range(memory_for_old_versions(&pair, 200), 0, pair.base.size / 20);
    pair_free(&pair);
    /* Unless the disk takes nothing for a while. */
    pair = pair_start(KEYS);
    assert_true(memory_for_old_versions(&pair, KEYS) > pair.base.size / 2);
    pair_free(&pair);
}

static void test_databases_are_swapped_and_flushed(void **state)
{
    (void)state;
    struct pair pair = pair_start(COLD_KEYS);
    run_each(pair.t, "MOVE key:%d 1", 0, COLD_KEYS / 2);
    kv_test_base(pair.t, &pair.base);
    expect(pair.t, "SWAPDB 0 5", "+OK|");
    expect(pair.t, "SWAPDB 0 1", "+OK|");
    assert_in_range(expect_same(&pair), 1, 1000);
    expect(pair.t, "DEL key:0", ":1|");
    expect_same(&pair);
    expect(pair.t, "FLUSHDB", "+OK|");
    expect(pair.t, "SET key:1 new", "+OK|");
    assert_in_range(expect_same(&pair), 1, 1000);
    expect(pair.t, "FLUSHALL", "+OK|");
    expect_same(&pair);
    assert_int_equal(kv_service.unchanged_bytes(pair.t->kv), 0);
    pair_free(&pair);
}

static void test_expiry_and_use(void **state)
{
    (void)state;
    struct pair pair = pair_start(COLD_KEYS);
    run_each(pair.t, "PEXPIRE key:%d 5000", 0, COLD_KEYS / 2);
    kv_test_base(pair.t, &pair.base);
    kv_test_pass(pair.t, 10000);
    struct spot spot = kv_store_find(pair.t->kv, 0, span_string("key:199"));
    kv_snapshot_set_use(pair.t->kv, &spot, spot.entry->use + 1);
    do {
        kv_test_tick(pair.t);
        expect_same(&pair);
    } while (pair.t->kv->databases[0]->table->count > COLD_KEYS / 2);
    pair_free(&pair);
}

/* A node sets aside the memory of the state that it will have, not that of the base. */
static void test_what_is_outdated_is_never_loaded(void **state)
{
    (void)state;
    struct pair pair = pair_start(KEYS);
    size_t empty = heap_used(pair.loaded->heap), full = heap_used(pair.t->heap), most = 0;
    pair.t->level = LEVEL_WATCH_ABSENT - 1; /* so that only keys take memory */
    run_each(pair.t, "DEL key:%d", 0, KEYS / 10 * 9);
    kv_test_increment(pair.t, &pair.bytes, buffer_span(&pair.base));
    kv_service.restore_begin(pair.loaded->kv);
    for (size_t at = 0; at < pair.bytes.size; at += 1000) {
        size_t size = pair.bytes.size - at < 1000 ? pair.bytes.size - at : 1000;
        assert_true(kv_service.restore_next(pair.loaded->kv, span_of(pair.bytes.data + at, size)));
        most = heap_used(pair.loaded->heap) > most ? heap_used(pair.loaded->heap) : most;
    }
    assert_true(kv_service.restore_end(pair.loaded->kv));
    assert_true(most - empty < (full - empty) / 5);
    pair_free(&pair);
}

static void test_marks_without_memory_cover_everything(void **state)
{
    (void)state;
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[HEAP_REGION_SIZE_MIN];
    struct heap *full = heap_init(region, sizeof region);
    while (heap_alloc(full, 8) != NULL)
        ;
    struct pair pair = pair_start(COLD_KEYS);
    changes_mark(&pair.t->kv->databases[0]->changes, full, 0);
    assert_int_equal(unchanged_percent(&pair), 0);
    run_each(pair.t, "DEL key:%d", 0, 10);
    assert_true(expect_same(&pair) > pair.base.size);
    pair_free(&pair);
}

static void test_malformed_bytes_are_refused(void **state)
{
    (void)state;
    struct pair pair = pair_start(5);
    kv_test_run(pair.t, "RPUSH list a b");
    run_each(pair.t, "RPUSH large %0200d", 0, 16);
    kv_test_base(pair.t, &pair.base);
    kv_test_run(pair.t, "RPUSH list c");
    kv_test_run(pair.t, "LSET large 8 new");
    kv_test_run(pair.t, "DEL key:1");
    expect_same(&pair);
    for (size_t at = 0; at < pair.bytes.size; at++) {
        assert_false(kv_test_restore(pair.loaded, span_of(pair.bytes.data, at), 7));
        for (int turn = 0; turn < 2; turn++) {
            pair.bytes.data[at] ^= 0x11;
            bool taken = kv_test_restore(pair.loaded, buffer_span(&pair.bytes), 1 << 20);
            assert_true(taken || turn == 0);
        }
    }
    /* With the base of another state, the keys do not add up. */
    struct pair other = pair_start(50);
    kv_test_increment(pair.t, &pair.bytes, buffer_span(&other.base));
    assert_false(kv_test_restore(pair.loaded, buffer_span(&pair.bytes), 100));
    pair_free(&other);
    pair_free(&pair);
}

static void execute_nested(struct kv_test *t, const char *line)
{
    struct kv_call call = kv_call_own(t->kv, 0);
    struct command command;
    t->command.size = t->reply.size = 0;
    kv_test_encode(&t->command, line);
    assert_true(command_open(buffer_span(&t->command), &command));
    call.reply = &t->reply;
    call.nested = true;
    kv_execute(&call, &command);
}

static void do_and_undo(struct kv_test *t, struct random *random)
{
    kv_test_tick(t);
    kv_undo_begin(t->kv);
    for (int i = 0; i < 3; i++)
        execute_nested(t, random_chance(random, 1, 10) ? "FLUSHALL" : draw_line(random));
    kv_undo_end(t->kv, false);
}

static void step_in_all_families(struct kv_test *t, struct random *random)
{
    char line[64];
    int cold = (int)random_below(random, COLD_KEYS);
    t->flags = random_chance(random, 1, 5);
    kv_test_pass(t, random_chance(random, 1, 100) ? 1000 : 1);
    snprintf(line, sizeof line, random_chance(random, 1, 3) ? "DEL key:%d" : "APPEND key:%d x", cold);
    if (random_chance(random, 1, 20))
        do_and_undo(t, random);
    else
        kv_test_run(t, random_chance(random, 1, 4) ? line : draw_line(random));
}

/* Commands go on while bases and increments are written. Few commands between two checkpoints leave most keys to the
 * base, so that each kind of change is often the only one of its key. Returns how many increments were small. */
static int compare_rounds(struct pair pair, int rounds, void (*step)(struct kv_test *, struct random *))
{
    struct random random;
    struct kv_test *t = pair.t;
    int small = 0;
    random_seed(&random, test_seed("kv_increment_test"));
    kv_test_base(t, &pair.base);
    for (int round = 0; round < rounds; round++) {
        uint64_t digest = kv_service.digest(t->kv);
        bool whole = random_chance(&random, 1, 3);
        struct buffer *out = whole ? &pair.base : &pair.bytes;
        buffer_clear(out);
        if (whole)
            assert_true(kv_service.checkpoint_begin_base(t->kv));
        else
            kv_service.checkpoint_begin_increment(t->kv);
        while (kv_service.checkpoint_next(t->kv, out, random_below(&random, whole ? 40000 : 4000)))
            step(t, &random);
        if (whole) {
            kv_service.checkpoint_end(t->kv);
        } else {
            small += kv_test_end_increment(t, out, buffer_span(&pair.base)) < pair.base.size / 4;
        }
        assert_true(kv_test_restore(pair.loaded, buffer_span(out), 1 + random_below(&random, 3000)));
        assert_int_equal(kv_service.digest(pair.loaded->kv), digest);
    }
    pair_free(&pair);
    return small;
}

static void test_all_families(void **state)
{
    (void)state;
    compare_rounds(pair_start(COLD_KEYS), 1500, step_in_all_families);
}

enum { ELEMENTS = 300 };

static void step_in_large_values(struct kv_test *t, struct random *random)
{
    static const char *const formats[] = {
        "LPUSH list %0100d", "RPUSH list %0100d", "LSET list %d x", "LREM list 1 %0100d", "LTRIM list 2 -2",
        "LINSERT list AFTER %0100d x", "HSET hash %0100d other", "HDEL hash %0100d", "HSET hash large %02000d",
        "HPEXPIRE hash 50 FIELDS 1 %0100d", "ZINCRBY zset 1 %0100d", "ZREM zset %0100d", "SADD set n%0100d",
        "SPOP set 2", "XADD stream MAXLEN 300 * field %0100d", "XDEL stream 1-%d", "PEXPIRE set 9999999",
        "XREADGROUP GROUP group one COUNT 2 STREAMS stream >"};
    static const char *const rare[] = {"COPY list copy REPLACE", "LPOP copy", "COPY copy list REPLACE",
                                       "RENAME hash moved", "RENAME moved hash"};
    char line[2100];
    bool is_rare = random_chance(random, 1, 30);
    snprintf(line, sizeof line,
             is_rare ? rare[random_below(random, sizeof rare / sizeof *rare)]
                     : formats[random_below(random, sizeof formats / sizeof *formats)],
             (int)random_below(random, ELEMENTS));
    kv_test_pass(t, 1);
    if (!random_chance(random, 1, 10)) {
        kv_test_run(t, line);
        return;
    }
    kv_test_tick(t);
    kv_undo_begin(t->kv);
    execute_nested(t, line);
    kv_undo_end(t->kv, false);
}

static void test_large_values_of_all_types(void **state)
{
    (void)state;
    static const char *const fills[] = {"RPUSH list %0100d", "HSET hash %0100d value", "ZADD zset 1 %0100d",
                                        "SADD set m%0100d", "XADD stream 1-* field %0100d"};
    struct pair pair = pair_start(1);
    for (size_t i = 0; i < sizeof fills / sizeof *fills; i++)
        run_each(pair.t, fills[i], 0, ELEMENTS);
    expect(pair.t, "XGROUP CREATE stream group 0", "+OK|");
    assert_true(compare_rounds(pair, 600, step_in_large_values) > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_size_follows_what_changed),
        cmocka_unit_test(test_keys_that_come_and_go_are_counted),
        cmocka_unit_test(test_large_values_changed_in_small_ways),
        cmocka_unit_test(test_only_the_changed_blocks_of_a_large_value_are_written),
        cmocka_unit_test(test_a_long_run_is_written_in_pieces),
        cmocka_unit_test(test_a_base_keeps_no_old_versions_of_short_strings),
        cmocka_unit_test(test_databases_are_swapped_and_flushed),
        cmocka_unit_test(test_expiry_and_use),
        cmocka_unit_test(test_what_is_outdated_is_never_loaded),
        cmocka_unit_test(test_marks_without_memory_cover_everything),
        cmocka_unit_test(test_malformed_bytes_are_refused),
        cmocka_unit_test(test_all_families),
        cmocka_unit_test(test_large_values_of_all_types),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
