/* The short path of GET and SET does exactly what the long one does. A member that wants notices takes the long one. */
#include "service/kv/kv_plain.h"

#include "base/test_seed.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/kv_test.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/wait/kv_wait_test.h"

enum { STEPS = 20000, KEYS = 40, LINE_SIZE = 8192 };
static const uint32_t MEMBERS[] = {1};

static struct kv_test *start(uint64_t bytes_max, uint64_t granted, uint32_t work_factor)
{
    struct kv_test *t = kv_test_new((size_t)1 << 30, bytes_max);
    t->spec.members = MEMBERS;
    t->spec.member_count = t->spec.self = t->origin = 1;
    t->spec.tuning.work_factor = work_factor;
    if (granted == 0)
        return t;
    const struct memory_grant grant = {.bytes = granted, .share = granted, .scratch = 1 << 20};
    assert_true(kv_grant_propose(&grant, &t->command));
    kv_test_deliver(t, false);
    assert_string_equal(kv_test_text(t), "+OK|");
    return t;
}

static void draw_line(struct random *random, char line[LINE_SIZE])
{
    static const char *const others[] = {"SET k%u short PX 20", "DEL k%u",         "RPUSH k%u item", "APPEND k%u more",
                                         "PEXPIRE k%u 30",      "SET k%u v KEEPTTL", "OBJECT IDLETIME k%u"};
    static const int sizes[] = {1, 5, 5, 5, 100, 100, 100, 600, 4096, 4097, 6000};
    unsigned key = (unsigned)random_below(random, KEYS), kind = (unsigned)random_below(random, 8);
    if (kind < 4)
        snprintf(line, LINE_SIZE, "SET k%u %0*u", key, sizes[random_below(random, sizeof sizes / sizeof *sizes)],
                 (unsigned)random_below(random, 10));
    else
        snprintf(line, LINE_SIZE, kind < 7 ? "GET k%u" : others[random_below(random, sizeof others / sizeof *others)],
                 key);
}

static void assert_alike(struct kv_test *one, struct kv_test *other)
{
    assert_int_equal(kv_service.digest(one->kv), kv_service.digest(other->kv));
    assert_int_equal(one->kv->bytes, other->kv->bytes);
    assert_int_equal(kv_service.unchanged_bytes(one->kv), kv_service.unchanged_bytes(other->kv));
    assert_memory_equal(&one->kv->figures, &other->kv->figures, sizeof one->kv->figures);
}

/* A checkpoint is open for half of the time. */
static void go_on_with_checkpoint(struct kv_test *t, int step, struct buffer *out)
{
    if (step % 200 == 0)
        assert_true(kv_service.checkpoint_begin_base(t->kv));
    if (step % 200 < 100 && step % 10 == 9)
        (void)kv_service.checkpoint_next(t->kv, out, 1000);
    if (step % 200 != 100)
        return;
    while (kv_service.checkpoint_next(t->kv, out, 1000))
        ;
    kv_service.checkpoint_end(t->kv);
}

/* Returns how many writes were refused for lack of memory. The group owns the slots before `end_slot`. */
static int compare_paths(uint64_t bytes_max, uint64_t granted, uint32_t work_factor, uint32_t end_slot)
{
    struct kv_test *both[2] = {start(bytes_max, granted, work_factor), start(bytes_max, granted, work_factor)};
    struct buffer saved[2] = {{.heap = both[0]->other}, {.heap = both[1]->other}};
    struct random random;
    char line[LINE_SIZE];
    int refused = 0;
    random_seed(&random, test_seed("kv_plain_test"));
    both[1]->notices_wanted = WANTS_KEYS;
    for (int i = 0; i < 2; i++)
        kv_shard_assign(both[i]->kv, 0, 0, end_slot);
    for (int step = 1; step < STEPS; step++) {
        draw_line(&random, line);
        uint64_t dice = random_u64(&random);
        for (int i = 0; i < 2; i++) {
            both[i]->flags = (uint16_t)((dice % 8 == 0) | kv_room_flags(dice / 8 % 2));
            both[i]->elsewhere = dice / 16 % 2;
            kv_test_pass(both[i], dice / 32 % 4 == 0);
            kv_test_run(both[i], line);
            if (step >= 200)
                go_on_with_checkpoint(both[i], step, &saved[i]);
        }
        assert_true(span_equal(buffer_span(&both[0]->reply), buffer_span(&both[1]->reply)));
        assert_memory_equal(&both[0]->usage, &both[1]->usage, sizeof both[0]->usage);
        refused += strncmp((const char *)both[0]->reply.data, "-OOM", 4) == 0;
        if (step % 20 == 0)
            assert_alike(both[0], both[1]);
    }
    assert_true(saved[0].size > 0 && span_equal(buffer_span(&saved[0]), buffer_span(&saved[1])));
    kv_test_free(both[0]);
    kv_test_free(both[1]);
    return refused;
}

static void both_paths_do_the_same(void **state)
{
    (void)state;
    assert_int_equal(compare_paths(0, 0, 1, SLOT_COUNT), 0);
}

static void both_paths_do_the_same_in_a_shard(void **state)
{
    (void)state;
    assert_int_equal(compare_paths(0, 0, 1, SLOT_COUNT / 2), 0);
}

static void both_paths_refuse_the_same_writes(void **state)
{
    (void)state;
    assert_true(compare_paths(60000, 0, 1, SLOT_COUNT) > 0);
    assert_true(compare_paths(0, 60000, 1, SLOT_COUNT) > 0);
}

static void both_paths_count_the_same_work_in_a_busy_group(void **state)
{
    (void)state;
    assert_int_equal(compare_paths(0, 64 << 20, 20000, SLOT_COUNT), 0);
}

static bool takes_short_path(struct kv_test *t, const char *line)
{
    struct delivery delivery = {.read = line[0] == 'G', .time_ns = t->now_ns};
    buffer_clear(&t->command);
    kv_test_encode(&t->command, line);
    assert_true(command_open(buffer_span(&t->command), &delivery.command));
    return kv_plain_execute(t->kv, &delivery, &t->reply);
}

static void only_plain_commands_take_the_short_path(void **state)
{
    (void)state;
    struct kv_test *t = start(0, 64 << 20, 1);
    expect(t, "RPUSH list a", ":1|");
    assert_true(takes_short_path(t, "SET a 1") && takes_short_path(t, "SET a 2") && takes_short_path(t, "GET a"));
    assert_false(takes_short_path(t, "SET a 3 NX") || takes_short_path(t, "SET list 1") ||
                 takes_short_path(t, "GET list") || takes_short_path(t, "GET a b"));
    kv_shard_assign(t->kv, 0, 0, SLOT_COUNT / 2); /* it has b, and not a */
    assert_true(takes_short_path(t, "SET b 2") && takes_short_path(t, "GET b"));
    assert_false(takes_short_path(t, "SET a 3") || takes_short_path(t, "GET a"));
    t->notices_wanted = WANTS_KEYS;
    expect(t, "GET b", "$1|2|");
    assert_false(takes_short_path(t, "GET b"));
    kv_test_free(t);
}

static void a_feature_closes_the_short_path_only_while_it_watches(void **state)
{
    (void)state;
    static const char *const settings[][2] = {
        {"CONFIGURE notify-keyspace-events 1", "CONFIGURE notify-keyspace-events 0"},
        {"CONFIGURE maxmemory-policy 1", "CONFIGURE maxmemory-policy 0"},
    };
    struct kv_test *t = start(0, 64 << 20, 1);
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        expect(t, settings[i][0], "+OK|");
        assert_false(takes_short_path(t, "SET a 1") || takes_short_path(t, "GET a"));
        expect(t, settings[i][1], "+OK|");
        assert_true(takes_short_path(t, "SET a 1") && takes_short_path(t, "GET a"));
    }
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "BLPOP list 0");
    assert_false(takes_short_path(t, "SET a 1"));
    assert_true(takes_short_path(t, "GET a"));
    expect(t, "RPUSH list x", ":1|");
    expect_later(&clients, 1, "*2|$4|list|$1|x|");
    assert_true(takes_short_path(t, "SET a 1"));
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_paths_do_the_same),
        cmocka_unit_test(both_paths_do_the_same_in_a_shard),
        cmocka_unit_test(both_paths_refuse_the_same_writes),
        cmocka_unit_test(both_paths_count_the_same_work_in_a_busy_group),
        cmocka_unit_test(only_plain_commands_take_the_short_path),
        cmocka_unit_test(a_feature_closes_the_short_path_only_while_it_watches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
