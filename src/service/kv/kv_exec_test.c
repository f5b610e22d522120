/* Transactions as the service sees them. */
#include "service/kv/kv_exec.h"
#include "service/kv/kv_test.h"

/* Delivers EXEC with the watched keys that `blob` lists and the commands of the lines. */
static void exec(struct kv_test *t, const struct buffer *blob, const char *const *lines, uint32_t count)
{
    struct buffer inner;
    buffer_init(&inner, t->other);
    buffer_clear(&t->command);
    size_t at = command_begin(&t->command, OP_EXEC, 0, count + 1);
    command_argument(&t->command, buffer_span(blob));
    for (uint32_t i = 0; i < count; i++) {
        buffer_clear(&inner);
        kv_test_encode(&inner, lines[i]);
        command_argument(&t->command, buffer_span(&inner));
    }
    command_end(&t->command, at);
    kv_test_deliver(t, false);
    buffer_append(&t->reply, "", 1);
    buffer_free(&inner);
}

static void watch_add(struct buffer *blob, uint64_t version, const char *key)
{
    uint8_t head[12];
    store_u64(head, version);
    store_u32(head + 8, (uint32_t)strlen(key));
    buffer_append(blob, head, sizeof head);
    buffer_append(blob, key, strlen(key));
}

#define expect_exec(t, blob, answer, ...)                                                                              \
    do {                                                                                                               \
        const char *const lines[] = {__VA_ARGS__};                                                                     \
        exec(t, blob, lines, sizeof lines / sizeof lines[0]);                                                          \
        assert_string_equal((const char *)(t)->reply.data, answer);                                                    \
    } while (0)

static void test_exec(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct buffer none;
    buffer_init(&none, t->other);
    expect_exec(t, &none, "*3\r\n+OK\r\n:2\r\n$1\r\n2\r\n", "SET a 1", "INCR a", "GET a");
    expect_exec(t, &none,
                "*3\r\n+OK\r\n-ERR value is not an integer or out of range\r\n-ERR wrong number of arguments for 'get' "
                "command\r\n",
                "SET s x", "INCR s", "GET");
    expect_exec(t, &none, "*1\r\n-ERR unknown command of the key-value service\r\n", "EXEC");
    expect_exec(t, &none, "*1\r\n-ERR unknown command of the key-value service\r\n", "WATCH a");
    expect_exec(t, &none, "*1\r\n-ERR unknown command of the key-value service\r\n", "PING");
    exec(t, &none, NULL, 0);
    assert_string_equal((const char *)t->reply.data, "*0\r\n");
    /* All of one transaction have one version. */
    expect_exec(t, &none, "*2\r\n+OK\r\n+OK\r\n", "SET x 1", "SET y 1");
    char answer[64];
    snprintf(answer, sizeof answer, "*2|:%llu|:%llu|", (unsigned long long)t->index, (unsigned long long)t->index);
    expect(t, "WATCH x y", answer);
    kv_test_free(t);
}

static void test_watch(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct buffer blob;
    buffer_init(&blob, t->other);
    t->level = LEVEL_WATCH_ABSENT - 1;
    expect(t, "WATCH absent", "*1|:0|");
    expect(t, "SET a 1", "+OK|");
    uint64_t version = t->index;
    watch_add(&blob, version, "a");
    watch_add(&blob, 0, "absent");
    expect_exec(t, &blob, "*1\r\n+OK\r\n", "SET b 1");
    expect(t, "SET absent 1", "+OK|");
    expect_exec(t, &blob, "_\r\n", "SET b 2");
    expect(t, "GET b", "$1|1|");
    expect(t, "DEL absent", ":1|");
    expect_exec(t, &blob, "*1\r\n+OK\r\n", "SET b 3");
    /* Expiry counts as a change: setting it, and its coming. */
    expect(t, "PEXPIRE a 1000", ":1|");
    expect_exec(t, &blob, "_\r\n", "SET b 4");
    buffer_clear(&blob);
    watch_add(&blob, kv_store_version(t->kv, 0, span_string("a")), "a");
    expect_exec(t, &blob, "*1\r\n+OK\r\n", "SET b 5");
    kv_test_pass(t, 1000);
    expect_exec(t, &blob, "_\r\n", "SET b 6");
    expect(t, "GET b", "$1|5|");
    kv_test_free(t);
}

static struct buffer watch(struct kv_test *t, const char *key)
{
    struct buffer blob = {.heap = t->other};
    char line[40];
    snprintf(line, sizeof line, "WATCH %s", key);
    watch_add(&blob, strtoull(strchr(kv_test_run(t, line), ':') + 1, NULL, 10), key);
    return blob;
}

static bool passes(struct kv_test *t, const struct buffer *blob)
{
    exec(t, blob, NULL, 0);
    return t->reply.data[0] == '*';
}

/* With each number below the count between the two texts. */
static void run_for_each(struct kv_test *t, const char *command, const char *rest, int count)
{
    char line[80];
    for (int i = 0; i < count; i++) {
        snprintf(line, sizeof line, "%s%d%s", command, i, rest);
        assert_int_not_equal(kv_test_run(t, line)[0], '-');
    }
}

static void test_watch_notices_a_key_that_came_and_went(void **state)
{
    (void)state;
    static const char *const ends[] = {"DEL k",   "GETDEL k", "RENAME k other", "MOVE k 5",
                                       "FLUSHDB", "FLUSHALL", "SWAPDB 0 1",     "PEXPIRE k 5"};
    for (size_t i = 0; i < 2 * sizeof ends / sizeof ends[0]; i++) {
        struct kv_test *t = kv_test_start();
        run_for_each(t, "SET old", " 1", i % 2 == 0 ? 3 : 300);
        struct buffer blob = watch(t, "k"), untouched = watch(t, "untouched");
        expect(t, "SET k 1", "+OK|");
        (void)kv_test_run(t, ends[i / 2]);
        kv_test_pass(t, 10);
        assert_false(passes(t, &blob)); /* a key that has expired is reclaimed after this */
        assert_false(passes(t, &blob));
        assert_true(passes(t, &untouched) || i % 2 != 0);
        blob = watch(t, "k");
        assert_true(passes(t, &blob));
        kv_test_free(t);
    }
}

static void test_watch_notices_a_key_that_was_swapped_in_and_out(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "SET k 1", "+OK|");
    expect(t, "SWAPDB 0 1", "+OK|");
    struct buffer blob = watch(t, "k");
    expect(t, "SWAPDB 0 1", "+OK|");
    expect(t, "SWAPDB 0 1", "+OK|");
    assert_false(passes(t, &blob));
    kv_test_free(t);
}

static void test_other_keys_do_not_fail_a_watch_and_never_hide_a_change(void **state)
{
    (void)state;
    enum { WATCHES = 200 };
    struct kv_test *t = kv_test_start();
    struct buffer blobs[WATCHES], touched = watch(t, "k");
    expect(t, "SET k 1", "+OK|");
    expect(t, "DEL k", ":1|");
    run_for_each(t, "SET old", " 1", 40000);
    for (int i = 0; i < WATCHES; i++) {
        char key[16];
        snprintf(key, sizeof key, "absent%d", i);
        blobs[i] = watch(t, key);
    }
    run_for_each(t, "SET new", " 1", 5000);
    run_for_each(t, "DEL new", "", 5000);
    run_for_each(t, "DEL old", "", 40000);
    for (int i = 0; i < WATCHES; i++)
        assert_true(passes(t, &blobs[i]));
    assert_false(passes(t, &touched));
    kv_test_free(t);
}

static void test_a_key_may_have_existed_in_the_shard_that_its_slot_came_from(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct buffer moved = watch(t, "a"), stayed = watch(t, "b");
    kv_test_tick(t);
    t->kv->gone.listens = true;
    kv_gone_note_slots(t->kv, SLOT_COUNT / 2, SLOT_COUNT);
    assert_false(passes(t, &moved));
    assert_true(passes(t, &stayed));
    kv_test_free(t);
}

static void test_checkpoints_remember_removed_keys(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start(), *loaded = kv_test_start();
    struct buffer base = {.heap = t->other}, bytes = base, touched = watch(t, "k"), untouched = watch(t, "untouched");
    run_for_each(t, "SET old", " 1", 5000);
    run_for_each(t, "DEL old", "", 4000);
    kv_test_base(t, &base);
    expect(t, "SET k 1", "+OK|");
    expect(t, "DEL k", ":1|");
    for (int whole = 0; whole < 2; whole++) {
        buffer_clear(&bytes);
        if (whole)
            kv_test_checkpoint(t, &bytes, 4096);
        else
            (void)kv_test_increment(t, &bytes, buffer_span(&base));
        assert_true(kv_test_restore(loaded, buffer_span(&bytes), 1000));
        assert_true(kv_service.digest(loaded->kv) == kv_service.digest(t->kv));
        loaded->index = t->index;
        assert_false(passes(loaded, &touched));
        assert_true(passes(loaded, &untouched));
    }
    kv_test_free(loaded);
    kv_test_free(t);
}

/* Has the version of the key "absent" changed since the last call? */
static bool absence_has_changed(struct kv_test *t)
{
    static char last[32];
    buffer_clear(&t->command);
    kv_test_encode(&t->command, "WATCH absent");
    t->flags = KV_FLAG_ABSENCE;
    kv_test_deliver(t, true);
    t->flags = 0;
    bool changed = strcmp(last, kv_test_text(t)) != 0;
    snprintf(last, sizeof last, "%s", kv_test_text(t));
    return changed;
}

static void test_a_read_may_ask_whether_an_absent_key_has_existed(void **state)
{
    (void)state;
    static const char *const ends[] = {"DEL absent", "RENAME absent other", "FLUSHDB", "SWAPDB 0 1",
                                       "PEXPIRE absent 5"};
    struct kv_test *t = kv_test_start();
    (void)absence_has_changed(t);
    expect(t, "MSET a 1 b 2", "+OK|");
    expect(t, "DEL a", ":1|");
    assert_false(absence_has_changed(t));
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        expect(t, "SET absent 1", "+OK|");
        (void)kv_test_run(t, ends[i]);
        kv_test_pass(t, 10);
        kv_test_tick(t);
        expect(t, "EXISTS absent", ":0|");
        assert_true(absence_has_changed(t));
    }
    struct kv_test *restored = kv_test_start();
    struct buffer bytes = {.heap = t->other};
    expect(t, "SET absent 1", "+OK|");
    expect(t, "DEL absent", ":1|");
    (void)absence_has_changed(restored);
    kv_test_checkpoint(t, &bytes, 4096);
    assert_true(kv_test_restore(restored, buffer_span(&bytes), 1000));
    assert_true(absence_has_changed(restored));
    kv_test_free(restored);
    kv_test_free(t);
}

/* Whatever is malformed is found before anything is executed. */
static void test_malformed(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    struct buffer whole;
    buffer_init(&whole, t->other);
    kv_test_encode(&whole, "SET a 1");
    kv_test_tick(t);
    uint64_t digest = kv_service.digest(t->kv);
    for (size_t cut = 0; cut < whole.size; cut++) {
        buffer_clear(&t->command);
        size_t at = command_begin(&t->command, OP_EXEC, 0, 3);
        command_argument(&t->command, span_of(NULL, 0));
        command_argument(&t->command, buffer_span(&whole));
        command_argument(&t->command, span_of(whole.data, cut));
        command_end(&t->command, at);
        kv_test_deliver(t, false);
        assert_int_equal(t->reply.data[0], '-');
    }
    uint8_t blob[16] = {0};
    store_u32(blob + 8, 5);
    for (size_t size = 1; size <= sizeof blob; size++) {
        buffer_clear(&t->command);
        size_t at = command_begin(&t->command, OP_EXEC, 0, 2);
        command_argument(&t->command, span_of(blob, size));
        command_argument(&t->command, buffer_span(&whole));
        command_end(&t->command, at);
        kv_test_deliver(t, false);
        assert_int_equal(t->reply.data[0], '-');
    }
    buffer_clear(&t->command);
    command_end(&t->command, command_begin(&t->command, OP_EXEC, 0, 0));
    kv_test_deliver(t, false);
    assert_int_equal(t->reply.data[0], '-');
    expect(t, "EXISTS a", ":0|");
    assert_true(kv_service.digest(t->kv) == digest);
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_exec),
        cmocka_unit_test(test_watch),
        cmocka_unit_test(test_watch_notices_a_key_that_came_and_went),
        cmocka_unit_test(test_watch_notices_a_key_that_was_swapped_in_and_out),
        cmocka_unit_test(test_other_keys_do_not_fail_a_watch_and_never_hide_a_change),
        cmocka_unit_test(test_a_key_may_have_existed_in_the_shard_that_its_slot_came_from),
        cmocka_unit_test(test_checkpoints_remember_removed_keys),
        cmocka_unit_test(test_a_read_may_ask_whether_an_absent_key_has_existed),
        cmocka_unit_test(test_malformed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
