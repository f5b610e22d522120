/* What the store promises for every family of commands, whatever they mean: reads change nothing; a checkpoint is that
 * of its beginning; a member that was restored goes on alike; what is undone leaves nothing; all memory comes back. */
#include "base/test_seed.h"
#include "service/kv/kv_families_test.h"

static void do_and_undo(struct kv_test *t, struct random random)
{
    kv_test_tick(t);
    uint64_t before = contents(t->kv, KV_ALL_DATABASES);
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
    assert_int_equal(contents(t->kv, KV_ALL_DATABASES), before);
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
    if (memcmp(&t->usage, &twin->usage, sizeof t->usage) != 0)
        fail_msg("members count differently in %s", line);
    assert_int_equal(t->tick_at_ns, twin->tick_at_ns);
}

static size_t heap_when_flushed(struct kv_test *t)
{
    for (t->flags = 0; t->flags < 2; t->flags++)
        expect(t, "SET any 1", "+OK|");
    expect(t, "FLUSHALL", "+OK|");
    expect(t, "MEMORY PURGE", "+OK|");
    kv_gone_clear(t->kv);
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
    twin->elsewhere = true;
    t->notices_wanted = WANTS_KEYS | WANTS_MESSAGES | WANTS_COMMANDS;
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
            t->kv->compaction.running = true;
            while (kv_compact(t->kv))
                continue;
            do_and_undo(t, random);
            do_and_undo(twin, random);
        }
        kv_service.checkpoint_end(t->kv);
        assert_true(span_equal(buffer_span(&before), buffer_span(&during)));
        assert_int_equal(kv_service.digest(t->kv), kv_service.digest(twin->kv));
    }
    t->notices_wanted = 0;
    buffer_free(&t->kv->notices);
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
    assert_int_equal(bytes.size, CHECKPOINT_HEADER_SIZE + 24 + 2);
    assert_true(kv_test_restore(t, buffer_span(&bytes), 1));
    t->level = LEVEL_TYPES;
    expect(t, "MOVE a 3", ":1|");
    t->flags = 3;
    expect(t, "GET a", "$1|1|");
    kv_test_free(t);
}

/* ---- repeating ---- */

enum { CHANGES_ANSWER = 1, CHANGES_STATE = 2 };

/* What a second execution may change, right after the first; and does at times. */
// clang-format off
static const struct repetition {
    const char *pattern;
    size_t family;
    unsigned changes;
} REPETITIONS[] = {
    {"SET K w", 0, 0}, {"MSET k w k w", 0, 0}, {"SETRANGE k n w", 0, 0}, {"LSET k n w", 2, 0}, {"HMSET k P", 3, 0},
    {"PEXPIREAT K 1800000000000", 0, 0},
    {"DEL K", 0, CHANGES_ANSWER}, {"SETNX K w", 0, CHANGES_ANSWER}, {"GETSET k w", 0, CHANGES_ANSWER},
    {"SETBIT k n 1", 0, CHANGES_ANSWER}, {"PERSIST K", 0, CHANGES_ANSWER}, {"HSET k P", 3, CHANGES_ANSWER},
    {"HDEL k n n", 3, CHANGES_ANSWER}, {"SADD k W", 4, CHANGES_ANSWER}, {"SREM k W", 4, CHANGES_ANSWER},
    {"ZADD k P", 5, CHANGES_ANSWER}, {"ZREM k W", 5, CHANGES_ANSWER},
    {"APPEND k w", 0, CHANGES_ANSWER | CHANGES_STATE}, {"RPUSH k W", 2, CHANGES_ANSWER | CHANGES_STATE},
    {"LPOP k", 2, CHANGES_ANSWER | CHANGES_STATE}, {"ZINCRBY k n w", 5, CHANGES_ANSWER | CHANGES_STATE},
};
// clang-format on
enum { REPETITION_COUNT = sizeof REPETITIONS / sizeof REPETITIONS[0] };

static unsigned run_twice(struct kv_test *t, const char *line)
{
    char *answer = strdup(kv_test_run(t, line));
    uint64_t once = contents(t->kv, KV_ALL_DATABASES);
    unsigned changes = strcmp(kv_test_run(t, line), answer) != 0 ? CHANGES_ANSWER : 0;
    free(answer);
    return changes | (contents(t->kv, KV_ALL_DATABASES) != once ? CHANGES_STATE : 0);
}

/* IDEM-1: twice leaves the state of once. IDEM-2: and gives the same answer. Time and chance stand still between. */
static void test_reads_and_overwrites_are_idempotent(void **state)
{
    (void)state;
    struct random random;
    struct kv_test *t = kv_test_start();
    unsigned seen[REPETITION_COUNT] = {0};
    random_seed(&random, test_seed("kv_families_test"));
    for (size_t round = 0; round < 300 * REPETITION_COUNT; round++) {
        const struct repetition *each = &REPETITIONS[round % REPETITION_COUNT];
        const char *line = draw_line(&random);
        if (kv_test_spec(line)->kind != COMMAND_READ)
            kv_test_run(t, line);
        else if (run_twice(t, line) != 0)
            fail_msg("a read is not idempotent: %s", line);
        seen[each - REPETITIONS] |= run_twice(t, fill_in(each->pattern, each->family, &random));
        if (random_chance(&random, 1, 4))
            kv_test_run(t, fill_in("DEL K", 0, &random)); /* else strings would take the place of all other types */
    }
    for (size_t i = 0; i < REPETITION_COUNT; i++)
        if (seen[i] != REPETITIONS[i].changes)
            fail_msg("repeating %s changes %u, not %u", REPETITIONS[i].pattern, seen[i], REPETITIONS[i].changes);
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_families_are_one_replicated_state),
        cmocka_unit_test(test_reads_and_overwrites_are_idempotent),
        cmocka_unit_test(test_below_the_level_all_is_as_in_the_first_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
