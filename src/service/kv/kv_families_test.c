/* What the store promises for every family of commands, whatever they mean: reads change nothing; a checkpoint is that
 * of its beginning; a member that was restored goes on alike; what is undone leaves nothing; all memory comes back. */
#include "base/test_seed.h"
#include "service/kv/kv_test.h"

/* K: any key; k: one of the line's family; n: a small number; w: a word; W: many; P: many pairs of number and word. */
// clang-format off
static const char *const LINES[] = {
    "SET k w", "SET k w PX n", "SETRANGE k n w", "APPEND k w", "INCR k", "GET K", "SETBIT k n 1", "BITOP OR K k k",
    "BITFIELD k INCRBY i8 n n SET u4 n n", "GETEX k PX n", NULL,
    "PFADD k W", "PFMERGE k k", "PFCOUNT k k", NULL,
    "RPUSH k W", "LPUSH k w", "LPOP k n", "LREM k 0 w", "LTRIM k n -2", "LSET k n w", "LINSERT k AFTER w w",
    "LMOVE k k LEFT RIGHT", "LRANGE k 0 n", "SORT K ALPHA STORE k", "LMPOP 2 k k RIGHT", NULL,
    "HSET k P", "HDEL k n n", "HINCRBY k n n", "HPEXPIRE k n FIELDS 3 n n n", "HPERSIST k FIELDS 1 n", "HGETALL k",
    "HSETEX k PX n FIELDS 1 n w", "HRANDFIELD k n", "HSCAN k 0", NULL,
    "SADD k W", "SADD k n n", "SREM k W", "SPOP k n", "SMOVE k k w", "SUNIONSTORE k k k", "SDIFFSTORE K k k",
    "SINTER k k", "SUNION k k", NULL,
    "ZADD k P", "ZINCRBY k n w", "ZREM k W", "ZPOPMAX k n", "ZREMRANGEBYSCORE k n n", "ZUNIONSTORE k 2 k K",
    "ZRANGESTORE K k 0 n", "ZDIFF 2 k k", "GEOADD k n n w", "GEOSEARCHSTORE k k FROMLONLAT n n BYRADIUS 2000 km", NULL,
    "XADD k * P", "XADD k MAXLEN n * n w", "XGROUP CREATE k g 0 MKSTREAM", "XREADGROUP GROUP g n COUNT 2 STREAMS k >",
    "XAUTOCLAIM k g n 0 0", "XGROUP DELCONSUMER k g n", "XTRIM k MAXLEN ~ n", "XINFO STREAM k FULL", NULL,
    "DEL K", "PEXPIRE K n", "EXPIRE K n", "PERSIST K", "RENAME K K", "COPY K K REPLACE", "MOVE K 1", "TOUCH K K",
    "DUMP K", "MEMORY USAGE K",
};
// clang-format on
enum { LINE_COUNT = sizeof LINES / sizeof LINES[0], FAMILIES = 7, LINE_SIZE = 128 << 10 };

static char *draw_word(char *at, char kind, size_t family, struct random *random)
{
    int number = (int)random_below(random, 40);
    if (kind == 'k' || kind == 'K')
        return at + sprintf(at, "%d:%d ", (int)(kind == 'k' ? family : random_below(random, FAMILIES)), number % 3);
    if (kind == 'n')
        return at + sprintf(at, "%d ", number);
    if (kind == 'w')
        return at + sprintf(at, "w%0*d ", number == 0 ? 2000 : number % 2 * 50, (int)random_below(random, 60));
    for (int i = 0; i <= number; i++)
        at = draw_word(kind == 'P' ? draw_word(at, 'n', family, random) : at, 'w', family, random);
    return at;
}

static const char *draw_line(struct random *random)
{
    static char line[LINE_SIZE];
    size_t choice = random_below(random, LINE_COUNT), family = 0;
    if (LINES[choice] == NULL)
        return random_chance(random, 1, 30) ? "FLUSHDB" : random_chance(random, 1, 5) ? "SWAPDB 0 1" : "DBSIZE";
    for (size_t i = 0; i < choice; i++)
        family += LINES[i] == NULL;
    assert_non_null(kv_test_spec(LINES[choice]));
    char *at = line;
    for (const char *rest = LINES[choice]; *rest != '\0';) {
        struct span word = kv_test_word(&rest);
        if (word.size == 1 && strchr("KknwWP", word.data[0]) != NULL)
            at = draw_word(at, (char)word.data[0], family, random);
        else
            at += sprintf(at, "%.*s ", (int)word.size, (const char *)word.data);
    }
    return line;
}

/* Of keys, deadlines and values: without versions and uses, which undoing leaves new. */
static uint64_t contents(struct kv *kv)
{
    uint64_t sum = 0, bytes = 0;
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        const struct table *table = kv->databases[db]->table;
        struct table_cursor cursor;
        kv_deadlines_check(&kv->databases[db]->deadlines);
        kv_table_seek(table, 0, &cursor);
        for (struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;) {
            struct items row = entry_items(kv, entry);
            struct items_cursor items = items_from(&row, 0);
            items_check(&row);
            assert_false(entry->noted);
            bytes += kv_store_charge(kv, entry);
            sum = hash_mix(sum + db, kv_table_hash(table, entry_key(entry)) + (uint64_t)entry_deadline_ms(entry));
            sum = hash_mix(sum, row.root != NULL ? entry->encoding : kv_table_hash(table, entry_value(entry)));
            for (struct item item; items_next(&items, &item);)
                sum = hash_mix(sum + kv_table_hash(table, item.key), kv_table_hash(table, item.value));
        }
    }
    assert_int_equal(bytes, kv->bytes);
    return sum;
}

static void do_and_undo(struct kv_test *t, struct random random)
{
    kv_test_tick(t);
    uint64_t before = contents(t->kv);
    kv_undo_begin(t->kv);
    for (int i = 0; i < 40; i++) {
        struct kv_call call = kv_call_own(t->kv, 0);
        struct command command;
        buffer_clear(&t->command);
        kv_test_encode(&t->command, draw_line(&random));
        assert_true(command_open(buffer_span(&t->command), &command));
        call.reply = &t->reply;
        call.nested = true;
        kv_execute(&call, &command);
    }
    kv_undo_end(t->kv, false);
    assert_int_equal(contents(t->kv), before);
}

/* An update on both; a read on both through the order, or on the first alone. */
static void step(struct kv_test *t, struct kv_test *twin, struct random *random)
{
    const char *line = draw_line(random);
    t->flags = twin->flags = random_chance(random, 1, 5);
    kv_test_pass(t, random_chance(random, 1, 100) ? 1000 : 1);
    twin->now_ns = t->now_ns;
    if (kv_test_spec(line)->kind == COMMAND_READ && random_chance(random, 1, 2)) {
        kv_test_run(t, line);
        return;
    }
    for (struct kv_test *each = t; each != NULL; each = each == t ? twin : NULL) {
        buffer_clear(&each->command);
        kv_test_encode(&each->command, line);
        kv_test_deliver(each, false);
    }
    if (!span_equal(buffer_span(&t->reply), buffer_span(&twin->reply)))
        fail_msg("members differ in %s", line);
    assert_int_equal(t->tick_at_ns, twin->tick_at_ns);
}

static size_t heap_when_flushed(struct kv_test *t)
{
    for (t->flags = 0; t->flags < 2; t->flags++)
        expect(t, "SET any 1", "+OK|");
    expect(t, "FLUSHALL", "+OK|");
    expect(t, "MEMORY PURGE", "+OK|");
    return heap_used(t->heap);
}

static void test_all_families_are_one_replicated_state(void **state)
{
    (void)state;
    struct random random;
    struct kv_test *t = kv_test_start(), *twin = kv_test_start();
    struct buffer before = {.heap = t->other}, during = {.heap = t->other};
    random_seed(&random, test_seed("kv_families_test"));
    size_t empty = heap_when_flushed(t);
    for (int round = 0; round < 100; round++) {
        before.size = during.size = 0;
        kv_test_checkpoint(t, &before, 1 << 20);
        assert_true(kv_test_restore(twin, buffer_span(&before), 1 + random_below(&random, 1000)));
        twin->index = t->index;
        kv_service.checkpoint_begin(t->kv);
        for (int i = 1; kv_service.checkpoint_next(t->kv, &during, before.size / 100) || i < 150; i++) {
            step(t, twin, &random);
            if (i % 50 != 0)
                continue;
            do_and_undo(t, random);
            do_and_undo(twin, random);
        }
        kv_service.checkpoint_end(t->kv);
        assert_true(span_equal(buffer_span(&before), buffer_span(&during)));
        assert_int_equal(kv_service.digest(t->kv), kv_service.digest(twin->kv));
    }
    assert_int_equal(heap_when_flushed(t), empty);
    kv_test_free(t);
    kv_test_free(twin);
}

static void test_below_the_level_all_is_as_in_the_first_release(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct buffer bytes = {.heap = t->other};
    t->level = LEVEL_TYPES - 1;
    expect(t, "LPUSH list a", "-ERR unknown command of the key-value service|");
    expect(t, "SET a 1", "+OK|");
    kv_test_checkpoint(t, &bytes, 100);
    assert_int_equal(bytes.size, CHECKPOINT_HEADER_SIZE + CHECKPOINT_STRING_SIZE + 2);
    assert_true(kv_test_restore(t, buffer_span(&bytes), 1));
    t->level = LEVEL_TYPES;
    expect(t, "MOVE a 3", ":1|");
    t->flags = 3;
    expect(t, "GET a", "$1|1|");
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_families_are_one_replicated_state),
        cmocka_unit_test(test_below_the_level_all_is_as_in_the_first_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
