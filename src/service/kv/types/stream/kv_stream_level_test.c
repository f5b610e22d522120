/* Streams below LEVEL_REDIS_8 do exactly what the release with level 8 does, and go on correctly at the next level. */
#include "contract/level.h"
#include "service/kv/kv_families_test.h"

#define expect_part(test, line, part) assert_non_null(strstr(kv_test_run(test, line), part))

// clang-format off
static const char *const OLD_LINES[] = {
    "XADD k 1-* n w", "XADD k 1-* n w", "XADD k 1-* n w", "XADD k MAXLEN n 1-* n w", "XTRIM k MAXLEN ~ n",
    "XTRIM k MAXLEN n", "XDEL k 1-3 1-9 1-30", "XSETID k 1-40 ENTRIESADDED n", "XGROUP CREATE k n 0 MKSTREAM",
    "XGROUP CREATE k g 0 ENTRIESREAD n", "XGROUP SETID k g 1-5 ENTRIESREAD n", "XGROUP DESTROY k n",
    "XGROUP DELCONSUMER k g n", "XREADGROUP GROUP g n COUNT 2 STREAMS k >", "XREADGROUP GROUP g n NOACK STREAMS k >",
    "XREADGROUP GROUP g n STREAMS k 0", "XACK k g 1-1 1-2 1-7", "XAUTOCLAIM k g n n 0", "XPENDING k g - + n",
    "XCLAIM k g n 0 1-4 1-8 FORCE RETRYCOUNT 9223372036854775807", "XCLAIM k g n n 1-4 1-6", "XINFO STREAM k FULL",
    "XINFO GROUPS k", "XREAD COUNT n STREAMS k 0", "XADD k IDMP n n * n w", "XADD k ACKED * n w",
    "XTRIM k MAXLEN n DELREF", "XREADGROUP GROUP g n CLAIM 0 STREAMS k >", "SETTINGS",
    "CONFIGURE stream-idmp-duration n",
};
// clang-format on

static uint64_t digest_of(const struct kv_test *t, uint64_t digest, struct span bytes)
{
    return hash_mix(digest, hash_keyed(t->spec.hash_key, bytes.data, bytes.size));
}

/* The digest is the one that this function gives with the service of that release. It covers the counted work too,
 * because that decides where a script in a log is stopped. */
static void test_old_logs_give_the_same_replies_work_and_checkpoints(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct buffer checkpoint = {.heap = t->other};
    struct random random;
    uint64_t digest = 0;
    random_seed(&random, 1);
    t->level = LEVEL_SETTINGS;
    for (int step = 1; step <= 20000; step++) {
        const char *line = OLD_LINES[random_below(&random, sizeof OLD_LINES / sizeof OLD_LINES[0])];
        kv_test_pass(t, 1);
        buffer_clear(&t->command);
        kv_test_encode(&t->command, step % 500 == 0 ? "FLUSHALL" : fill_in(line, 0, &random));
        kv_test_deliver(t, false);
        buffer_clear(&checkpoint);
        if (step % 50 == 49)
            kv_test_checkpoint(t, &checkpoint, 1 << 20);
        digest = hash_mix(digest_of(t, digest, buffer_span(&t->reply)), t->usage.work);
        digest = checkpoint.size > 0 ? digest_of(t, digest, buffer_span(&checkpoint)) : digest;
    }
    assert_int_equal(digest, UINT64_C(0x5a643a7fcd95665c));
    kv_test_free(t);
}

static void test_a_count_that_was_left_too_low_is_corrected(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    t->level = LEVEL_SETTINGS;
    expect(t, "XGROUP CREATE s g 0 MKSTREAM", "+OK|");
    for (int i = 0; i < 100; i++)
        (void)kv_test_run(t, "XADD s 1-* f v");
    (void)kv_test_run(t, "XREADGROUP GROUP g c COUNT 1 STREAMS s >");
    expect(t, "XTRIM s MAXLEN 10", ":90|");
    (void)kv_test_run(t, "XREADGROUP GROUP g c COUNT 8 STREAMS s >");
    expect_part(t, "XINFO GROUPS s", "entries-read|:98|$3|lag|:2|");
    t->level = LEVEL_REDIS_8;
    expect_part(t, "XREADGROUP GROUP g d CLAIM 0 COUNT 1 STREAMS s >", "*1|*4|$4|1-90|*2|$1|f|$1|v|:0|:1|");
    (void)kv_test_run(t, "XREADGROUP GROUP g c STREAMS s >");
    expect_part(t, "XINFO GROUPS s", "entries-read|:100|$3|lag|:0|");
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_old_logs_give_the_same_replies_work_and_checkpoints),
        cmocka_unit_test(test_a_count_that_was_left_too_low_is_corrected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
