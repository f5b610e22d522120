/* What sets these scripts apart from Redis': agreement and budgets. tests/scripts_compare_test.py has the rest. */
#include <pthread.h>

#include "service/kv/script/script_test.h"

#define EVAL "EVAL @ 0"
#define WRITES "redis.call('set', 'old', 2) redis.call('rpush', 'new', 1) "
#define LIBRARY(name, function, body)                                                                                  \
    "#!lua name=" name "\nlocal n = 0 redis.register_function('" function "', function() " body " end)"

/* All that could tell of addresses, of the collector, and of how far the budget is spent. */
#define TELLTALE                                                                                                       \
    "local t, weak, out = {}, setmetatable({}, {__mode = 'k'}), {} "                                                   \
    "for i = 1, 30 do t[{}] = i t[function() return i end] = -i end t[pairs] = 0 t[cjson.null] = 99 "                  \
    "for i = 1, 3000 do weak[{}] = i end "                                                                             \
    "for k, v in pairs(t) do out[#out + 1] = tostring(k) .. v end "                                                    \
    "for k, v in pairs(weak) do out[#out + 1] = v end "                                                                \
    "return 'told ' .. redis.sha1hex(table.concat(out) .. cjson.encode(1 / 3)) .. math.random() .. ' ' .. "            \
    "collectgarbage('count') .. ' ' .. os.clock()"

struct twin {
    struct kv_test *test;
    char script[128], function[128];
};

static void *tell(void *context)
{
    struct twin *twin = context;
    snprintf(twin->script, sizeof twin->script, "%s", script_test_run(twin->test, EVAL, TELLTALE));
    snprintf(twin->function, sizeof twin->function, "%s", kv_test_run(twin->test, "FCALL tell 0"));
    return NULL;
}

/* One has run all before; the other comes from a checkpoint, and has a new machine at another address. */
static void twins_with_different_histories_agree(void **state)
{
    (void)state;
    struct twin old = {.test = kv_test_start()}, new = {.test = kv_test_new(16 << 20, 0)};
    expect_part(old.test, "FUNCTION LOAD @", LIBRARY("told", "tell", TELLTALE), "$4");
    (void)tell(&old);
    expect_part(old.test, EVAL, "cjson.encode_number_precision(2) math.randomseed(1) collectgarbage('stop')", "_\r");
    buffer_clear(&old.test->command);
    kv_test_checkpoint(old.test, &old.test->command, 4096);
    assert_true(kv_test_restore(new.test, buffer_span(&old.test->command), 100));
    new.test->index = old.test->index;

    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, tell, &new), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)tell(&old);
    assert_true(strstr(old.script, "told ") != NULL && strstr(old.function, "told ") != NULL);
    assert_string_equal(old.script, new.script);
    assert_string_equal(old.function, new.function);
    assert_int_equal(kv_service.digest(old.test->kv), kv_service.digest(new.test->kv));
    kv_test_free(old.test);
    kv_test_free(new.test);
}

static void expect_ended(struct kv_test *test, const char *source, const char *budget)
{
    char whole[512];
    snprintf(whole, sizeof whole, WRITES "%s", source);
    expect(test, "SET old 1", "+OK|");
    expect_part(test, EVAL, whole, budget);
    expect(test, "GET old", "$1|1|");
    expect(test, "DBSIZE", ":1|");
}

static void all_work_counts_for_the_steps(void **state)
{
    static const char *const sources[] = {
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "xpcall(error, function() while true do end end)",
        "coroutine.resume(coroutine.create(function() while true do end end))",
        "redis.call('flushall') for i = 1, 1e4 do redis.call('set', i, i) end",
        "return ('a'):rep(25):find(('a*'):rep(8) .. 'b')",
        "return (''):rep(1e7)",
        "loadstring('local a if a then ' .. ('elseif a then '):rep(1000) .. 'end')",
        "loadstring('local a return a' .. (' or a'):rep(1000))",
        "table.insert({}, -1e7, 1)",
        "local t = {} for i = 1, 20 do t = {t, t} end return t",
        "local t = {} for i = 1, 20 do t = {t, t} end cjson.encode(t)",
        "for i = 1, 1000 do string.format('%.99f', 1e308) end",
        "for i = 1, 450 do redis.call('set', i, i) redis.call('scan', 0, 'count', 1e9, 'match', 'x') end",
        "for i = 1, 1000 do collectgarbage() end",
        "local t = {} for i = 1, 4096 do t[i] = 1 end for i = 1, 4096 do t[next(t)] = nil end",
        ("local t = {a = 1, b = 1, c = 1} for i = 1, 4096 do t[i] = 1 end "
         "for i = 1, 1000 do t[-i] = 1 t[-i] = nil end"),
        "local t = {} for i = 1, 1500 do t[1.5 + i / 1048576 - i / 4503599627370496] = 1 end",
        "local function f(...) for i = 1, 1000 do type(...) end end f(unpack({}, 1, 7000))",
        "redis.call('setbit', 'bits', 8e6, 1) for i = 1, 100 do redis.call('bitcount', 'bits') end",
        "redis.call('setbit', 'bits', 8e6, 1) for i = 1, 100 do redis.call('bitpos', 'bits', 1, 1) end",
        "redis.call('setbit', 1, 8e6, 1) for i = 1, 100 do redis.call('renamenx', i, i + 1) end",
        "for i = 1, 200 do redis.call('zadd', 'z', i, i) redis.call('zrangestore', 'top', 'z', 0, -1) end",
    };
    expect(*state, "CONFIGURE script-max-steps 300000", "+OK|");
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++)
        expect_ended(*state, sources[i], "(script-max-steps 300000)");
    expect_part(*state, EVAL, "local t = {} for i = 1, 1500 do t[i + 0.5] = 1 end for k in pairs(t) do end", "_\r");
}

static void an_encoding_that_fails_pays_for_its_strings(void **state)
{
    static const char source[] = "local t = {('x'):rep(100):rep(1000), 0 / 0} "
                                 "for i = 1, 50 do pcall(cjson.encode, t) end";
    struct kv_test *test = *state;
    expect(test, "CONFIGURE script-max-steps 300000", "+OK|");
    expect_ended(test, source, "(script-max-steps 300000)");
    test->level = LEVEL_REDIS_8;
    expect_part(test, EVAL, source, "_\r");
}

static void all_that_is_held_counts_for_the_memory(void **state)
{
    static const char *const sources[] = {
        "pcall(function() local s = 'x' while true do s = s .. s end end)",
        "cjson.encode(('x'):rep(100):rep(2000))",
        "local s, t = ('x'):rep(1e4), {} for i = 1, 200 do t[i] = s end return t",
        "local s = ('x'):rep(1e4) for i = 1, 200 do redis.call('set', s .. i, 1) end",
        "local s = ('x'):rep(1e4) for i = 1, 200 do redis.call('publish', 'c', s) end",
        "for i = 1, 20 do redis.call('setrange', 'k', 1e5, 'x') redis.call('flushdb') end",
    };
    expect(*state, "CONFIGURE script-max-memory 1048576", "+OK|");
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++)
        expect_ended(*state, sources[i], "(script-max-memory 1048576)");
    expect_part(*state, EVAL, "local s = ('x'):rep(1e4) for i = 1, 500 do local garbage = s .. i end", "_\r");
}

static void strings_that_differ_little_are_cheap(void **state)
{
    expect(*state, "CONFIGURE script-max-steps 1000000", "+OK|");
    expect_part(*state, EVAL,
                "local t, short, long = {}, ('x'):rep(200), ('x'):rep(400) "
                "for i = 1000, 1999 do t[#t + 1] = i .. short t[#t + 1] = i .. long end return #t",
                ":2000\r");
}

static void deleting_needs_no_memory_but_overwriting_does(void **state)
{
    expect(*state, "CONFIGURE script-max-memory 1048576", "+OK|");
    expect_part(*state, EVAL, "for i = 1, 120 do redis.call('setrange', i, 1e4, 'x') end", "_\r");
    expect_part(*state, EVAL, "local s = ('y'):rep(1e4) for i = 1, 120 do redis.call('set', i, s) end", "max-memory");
    expect_part(*state, EVAL, "for _, key in ipairs(redis.call('keys', '*')) do redis.call('del', key) end", "_\r");
    expect(*state, "DBSIZE", ":0|");
}

static void a_part_of_a_value_has_the_price_of_the_part(void **state)
{
    static const char *const sources[] = {
        "local at = -1 repeat at = redis.call('bitpos', 'b', 1, at + 1, -1, 'bit') until at < 0",
        "for i = 1, 100 do redis.call('bitcount', 'b', i, i + 9) redis.call('bitcount', 'b', -i, -1) end",
        "for i = 1, 100 do redis.call('zrangestore', 'top', 'z', 0, 2) end",
    };
    expect_part(*state, EVAL, "for i = 100, 1, -1 do redis.call('setbit', 'b', i * 4e4, 1) end", "_\r");
    expect_part(*state, EVAL, "for i = 1, 1500 do redis.call('zadd', 'z', i, i) end", "_\r");
    expect(*state, "CONFIGURE script-max-steps 100000", "+OK|");
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++)
        expect_part(*state, EVAL, sources[i], "_\r");
}

static void an_error_keeps_earlier_writes(void **state)
{
    expect_part(*state, EVAL, WRITES "error('no')", "-ERR user_script:1: no script: ");
    expect(*state, "DBSIZE", ":2|");
}

static void what_would_break_lua_is_an_error(void **state)
{
    static const char *const cases[][2] = {
        {"return unpack({}, -2 ^ 31, 2 ^ 31 - 1)", "too many results"},
        {"return bit.tohex(255, -2 ^ 31)", "000000FF"},
        {"return ('a'):rep(2000):find(('a?'):rep(2000))", "pattern too complex"},
        {"local function f() return ('a'):gsub('a', f) end f()", "stack overflow"},
        {"local function f() f() end f()", "stack overflow"},
        {"return cmsgpack.unpack(('\\145'):rep(5000))", "nested too deeply"},
        {"cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(1e4))", "too many nested"},
        {"local t = {} t[1] = t return t", "reached lua stack limit"},
        {"assert(loadstring(string.dump(function() end)))", "unexpected symbol"},
        {"error({})", "unknown error"},
        {"getmetatable('').__index = {}", "readonly table"},
        {"return io", "nonexistent global"},
        {"redis.call('cluster', 'reset')", "not allowed"},
        {"redis.breakpoint()", "no debugger"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        expect_part(*state, EVAL, cases[i][0], cases[i][1]);
}

static void a_full_node_refuses_the_first_write_that_grows(void **state)
{
    struct kv_test *test = *state;
    test->flags = KV_FLAG_FULL;
    expect_part(test, EVAL, WRITES, "-OOM");
    expect_part(test, EVAL, "#!lua\nreturn 1", "-OOM");
    expect_part(test, EVAL, "#!lua flags=no-writes\nreturn 1", ":1\r");
    expect_part(test, EVAL, "#!lua flags=allow-oom\n" WRITES, "_\r");
    expect_part(test, EVAL, "redis.call('del', 'x') " WRITES, "_\r");
}

static void only_evaluated_scripts_are_forgotten(void **state)
{
    struct kv_test *test = *state;
    for (int i = 1; i <= 700; i++) {
        char source[32], answer[32];
        snprintf(source, sizeof source, "return %d", i);
        snprintf(answer, sizeof answer, ":%d\r", i);
        expect_part(test, EVAL, source, answer);
        if (i == 1)
            expect_part(test, "SCRIPT LOAD @", source, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
    }
    assert_int_equal(kv_script_count(test->kv), 501);
    expect(test, "EVALSHA_RO E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0", ":1|");
    expect_part(test, "EVALSHA 7f923f79fe76194c868d7e1d0820de36700eb649 0", "", "NOSCRIPT");
}

static void a_library_is_replaced_whole_and_keeps_nothing_from_calls(void **state)
{
    expect(*state, "CONFIGURE script-max-steps 100000", "+OK|");
    expect_part(*state, "FUNCTION LOAD @", LIBRARY("a", "count", "n = n + 1 return n"), "$1");
    expect_part(*state, "FUNCTION LOAD @", LIBRARY("ab", "other", "return 7"), "$2");
    expect(*state, "FCALL count 0", ":1|");
    expect_part(*state, "FUNCTION LOAD REPLACE @", LIBRARY("a", "OTHER", ""), "Function OTHER already exists");
    expect_part(*state, "FUNCTION LOAD REPLACE @", LIBRARY("a", "f", "") " while 1 do end", "script-max-steps");
    expect(*state, "FCALL count 0", ":1|");
    expect(*state, "FUNCTION DELETE a", "+OK|");
    expect(*state, "FCALL count 0", "-ERR Function not found|");
    expect(*state, "FCALL other 0", ":7|");
}

/* With the heap of a simulated node. */
static int start(void **state)
{
    *state = kv_test_new(16 << 20, 0);
    return 0;
}

static int end(void **state)
{
    kv_test_free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(twins_with_different_histories_agree),
        cmocka_unit_test_setup_teardown(all_work_counts_for_the_steps, start, end),
        cmocka_unit_test_setup_teardown(an_encoding_that_fails_pays_for_its_strings, start, end),
        cmocka_unit_test_setup_teardown(all_that_is_held_counts_for_the_memory, start, end),
        cmocka_unit_test_setup_teardown(strings_that_differ_little_are_cheap, start, end),
        cmocka_unit_test_setup_teardown(deleting_needs_no_memory_but_overwriting_does, start, end),
        cmocka_unit_test_setup_teardown(a_part_of_a_value_has_the_price_of_the_part, start, end),
        cmocka_unit_test_setup_teardown(an_error_keeps_earlier_writes, start, end),
        cmocka_unit_test_setup_teardown(what_would_break_lua_is_an_error, start, end),
        cmocka_unit_test_setup_teardown(a_full_node_refuses_the_first_write_that_grows, start, end),
        cmocka_unit_test_setup_teardown(only_evaluated_scripts_are_forgotten, start, end),
        cmocka_unit_test_setup_teardown(a_library_is_replaced_whole_and_keeps_nothing_from_calls, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
