/* Commands that work in bulk give what they give one by one, which is how a group below LEVEL_BULK executes them. */
#include "base/test_seed.h"
#include "service/kv/kv_test.h"
#include "service/kv/limits/kv_bound.h"

enum { ONE_BY_ONE, IN_BULK, SHORT_OF_MEMORY, WAYS, MIB = 1 << 20 };

static struct kv_test *ways[WAYS];
static struct random dice;
static char line[1 << 18];

static unsigned draw(unsigned bound)
{
    return (unsigned)random_below(&dice, bound);
}

static void start(void)
{
    static const uint32_t members[] = {1};
    for (int way = 0; way < WAYS; way++)
        ways[way] = kv_test_start();
    ways[ONE_BY_ONE]->level = LEVEL_BULK - 1;
    struct kv_test *poor = ways[SHORT_OF_MEMORY];
    poor->spec.members = members;
    poor->spec.member_count = poor->spec.self = poor->origin = 1;
    const struct memory_grant grant = {.bytes = 3 * MIB / 2, .share = 64 * MIB, .scratch = MIB};
    assert_true(kv_grant_propose(&grant, &poor->command));
    kv_test_deliver(poor, false);
    assert_string_equal(kv_test_text(poor), "+OK|");
    assert_int_equal(poor->kv->memory.bound, grant.bytes);
}

static void stop(void)
{
    for (int way = 0; way < WAYS; way++)
        kv_test_free(ways[way]);
}

static void answers_agree(void)
{
    for (int way = 1; way < WAYS; way++)
        if (!span_equal(buffer_span(&ways[way]->reply), buffer_span(&ways[0]->reply)))
            fail_msg("%.200s: %.80s, but way %d answers %.80s", line, ways[0]->reply.data, way, ways[way]->reply.data);
}

static void run_line(void)
{
    for (int way = 0; way < WAYS; way++)
        (void)kv_test_run(ways[way], line);
    answers_agree();
}

#define run(...) (snprintf(line, sizeof line, __VA_ARGS__), run_line())

static void look_at(const char *key)
{
    static const char *const looks[] = {"DUMP", "OBJECT ENCODING", "MEMORY USAGE"};
    for (size_t i = 0; i < sizeof looks / sizeof looks[0]; i++)
        run("%s %s", looks[i], key);
    run("ZSCAN %s 0 COUNT 100000", key);
}

static void fill(const char *key, const char *command)
{
    static const char *const odd_scores[] = {"-0", "0", "inf", "-inf", "0.1", "1e300"};
    unsigned count = 1 + draw(2u << draw(11)), names = 1 + draw(3000), scores = 1 + draw(1u << draw(12));
    const char *name = draw(3) == 0 ? "" : draw(2) == 0 ? "m" : "a-name-with-a-long-beginning-";
    run("DEL %s", key);
    int size = snprintf(line, sizeof line, "%s %s", command, key);
    for (unsigned i = 0; i < count; i++) {
        if (command[0] == 'Z' && draw(50) == 0)
            size += sprintf(line + size, " %s", odd_scores[draw(6)]);
        else if (command[0] == 'Z' || command[0] == 'H')
            size += sprintf(line + size, " %u", draw(scores));
        size += sprintf(line + size, " %s%u", name, draw(names));
    }
    run_line();
}

static void fill_sets(bool are_sorted)
{
    for (const char *key = "a\0b\0c\0"; *key != '\0'; key += 2)
        fill(key, are_sorted && draw(4) != 0 ? "ZADD" : "SADD");
}

static void sets_are_combined(void **)
{
    static const char *const names[] = {"UNION", "INTER", "DIFF"};
    static const char *const keys[] = {"2 a b", "3 a b c", "2 c c", "1 b", "10 a b a b a b a b a c", "3 a none c"};
    static const char *const options[] = {"", "AGGREGATE MIN", "AGGREGATE MAX", "AGGREGATE COUNT"};
    start();
    for (int round = 0; round < 150; round++) {
        const char *name = names[draw(3)], *some = keys[draw(6)];
        fill_sets(round % 3 != 0);
        run("Z%s %s %s WITHSCORES", name, some, name[0] != 'D' ? options[draw(4)] : "");
        run("ZINTERCARD %s LIMIT %u", some, draw(2) * draw(500));
        run("Z%sSTORE out %s %s", name, some, some[0] == '2' && name[0] != 'D' ? "WEIGHTS -0.3 0" : "");
        look_at("out");
        run("S%s %s", name, strchr(some, ' '));
        run("S%sSTORE out %s", name, strchr(some, ' '));
        look_at("out");
    }
    stop();
}

static void ranges_are_stored_and_removed(void **)
{
    start();
    for (int round = 0; round < 150; round++) {
        fill("a", "ZADD");
        run("ZRANGESTORE out a %u %u", draw(50), draw(2000));
        look_at("out");
        run(round % 2 == 0 ? "ZREMRANGEBYRANK a %u %u" : "ZREMRANGEBYSCORE a %u %u", draw(2) * draw(300), draw(1000));
        look_at("a");
    }
    stop();
}

static void restore(void)
{
    struct kv_test *source = ways[0];
    buffer_clear(&source->command);
    kv_test_encode(&source->command, "DUMP a");
    kv_test_deliver(source, true);
    const uint8_t *begin = (const uint8_t *)memchr(source->reply.data, '\n', source->reply.size) + 1;
    struct span payload = span_of(begin, (size_t)(source->reply.data + source->reply.size - 2 - begin));
    for (int way = WAYS; way-- > 0;) {
        struct buffer *command = &ways[way]->command;
        const struct span words[] = {span_string("out"), span_string("0"), payload, span_string("REPLACE")};
        buffer_clear(command);
        size_t at = command_begin(command, OP_RESTORE, 0, 4);
        for (size_t i = 0; i < 4; i++)
            assert_true(command_argument(command, words[i]));
        command_end(command, at);
        kv_test_deliver(ways[way], false);
        assert_string_equal(kv_test_text(ways[way]), "+OK|");
    }
}

static void values_are_restored(void **)
{
    static const char *const commands[] = {"ZADD", "SADD", "HSET", "RPUSH"};
    start();
    for (int round = 0; round < 120; round++) {
        fill("a", commands[round % 4]);
        if (round % 8 == 2)
            run("HEXPIRE a 1000 FIELDS 2 %u %u", draw(100), draw(100));
        restore();
        look_at("out");
    }
    stop();
}

static void consumers_are_deleted(void **)
{
    start();
    for (int round = 0; round < 30; round++) {
        run("DEL s");
        run("XGROUP CREATE s g 0 MKSTREAM");
        run("XGROUP CREATE s h 0");
        for (unsigned id = 1, count = draw(600); id < count; id++) {
            run("XADD s %u-0 f v", id);
            run("XREADGROUP GROUP %c c%u STREAMS s >", "gggh"[draw(4)], draw(1 + (unsigned)round % 4));
        }
        if (round % 3 == 0)
            run("XREADGROUP GROUP g c1 COUNT 3 CLAIM 0 STREAMS s >");
        run("XNACK s g FAIL IDS 1 %u-0", draw(20));
        run("XGROUP DELCONSUMER s g c%u", draw(2));
        run("XINFO STREAM s FULL COUNT 0");
        run("MEMORY USAGE s");
    }
    stop();
}

static void start_with_long_set(void)
{
    start();
    for (unsigned part = 0; part < 4; part++) {
        int size = sprintf(line, "ZADD a");
        for (unsigned i = 2500 * part; i < 2500 * (part + 1); i++)
            size += sprintf(line + size, " %u m%u", i % 77, i);
        run_line();
    }
}

/* Members of release 1.0 count these steps, and all of a group must agree. */
static void below_the_level_the_work_is_as_it_was(void **)
{
    static const struct {
        const char *command;
        uint64_t work;
    } steps[] = {
        {"ZUNION 2 a a", 5397288},
        {"ZINTERCARD 2 a a", 510111},
        {"ZRANGESTORE b a 0 999", 144019},
        {"ZDIFFSTORE c 2 b none", 137896},
        {"DUMP b", 11700},
        {"ZREMRANGEBYRANK a 9 5000", 520962},
    };
    start_with_long_set();
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        run("%s", steps[i].command);
        assert_int_equal(ways[ONE_BY_ONE]->usage.work, steps[i].work);
    }
    stop();
}

static void bulk_counts_less_work_where_there_is_memory(void **)
{
    start_with_long_set();
    run("ZUNIONSTORE out 2 a a");
    assert_true(ways[IN_BULK]->usage.work < ways[SHORT_OF_MEMORY]->usage.work);
    assert_true(ways[SHORT_OF_MEMORY]->usage.work < ways[ONE_BY_ONE]->usage.work);
    look_at("out");
    stop();
}

int main(void)
{
    random_seed(&dice, test_seed("kv_draft_test"));
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sets_are_combined),
        cmocka_unit_test(ranges_are_stored_and_removed),
        cmocka_unit_test(values_are_restored),
        cmocka_unit_test(consumers_are_deleted),
        cmocka_unit_test(below_the_level_the_work_is_as_it_was),
        cmocka_unit_test(bulk_counts_less_work_where_there_is_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
