/* Options as people type them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The program's files are no library, so the test is built from the files themselves. */
#include "tools/option.c"
#include "tools/subcommand.c"

struct wish {
    uint32_t port;
    uint64_t size, count;
    int64_t pause_ns, time_ns;
    const char *name;
    bool json, fast, restarts, signatures;
    uint32_t order;
    uint32_t seen;
};

static const char *take_even(void *field, const struct option *option, const char *value)
{
    assert_string_equal(option->name, "even");
    *(uint32_t *)field = (uint32_t)(value[0] - '0');
    return (value[0] - '0') % 2 == 0 ? NULL : "an even number";
}

static void count_seen(void *into, const struct option *option, const char *value)
{
    assert_true(option->help != NULL && value != NULL);
    ((struct wish *)into)->seen++;
}

#define AT(field) OPTION_AT(struct wish, field)
static const struct option table[] = {
    {"port", 'p', OPTION_NUMBER, "PORT", AT(port), 1, 65535, .help = "", .also = "door"},
    {"size", 0, OPTION_BYTES, "SIZE", AT(size), 0, GIB, .help = ""},
    {"pause", 0, OPTION_TIME, "TIME", AT(pause_ns), 0, NS_PER_S, .help = ""},
    {"time", 0, OPTION_SECONDS, "TIME", AT(time_ns), NS_PER_S, 3600 * NS_PER_S, .help = ""},
    {"count", 0, OPTION_NUMBER, "N", AT(count), 0, UINT64_MAX, .help = ""},
    {"name", 0, OPTION_TEXT, "NAME", AT(name), 1, .help = ""},
    {"output", 'o', OPTION_WORD, "table|json", AT(json), .help = ""},
    {"order", 0, OPTION_WORD, "none|fifo|total", AT(order), .help = ""},
    {"fast", 0, OPTION_ON, NULL, AT(fast), .help = ""},
    {"no-restart", 0, OPTION_OFF, NULL, AT(restarts), .help = ""},
    {"signatures", 0, OPTION_YES_NO, "yes|no", AT(signatures), .help = ""},
    {"even", 0, OPTION_OWN, "N", AT(port), .take = take_even, .help = ""},
    {"vote", 0, OPTION_NUMBER, "N", AT(port), 3, 63, .only = "gateway", .help = ""},
    {0}};
static const struct subcommand command = {.name = "try", .argument = "FILE...", .options = table, .seen = count_seen};

static char why[500], line[200], *words[20];

/* Reads a line of words between spaces; how many of them were no options, or -1. */
static int parse(struct wish *wish, const char *text)
{
    int argc = 0, count;
    snprintf(line, sizeof line, "%s", text);
    for (char *word = strtok(line, " "); word != NULL; word = strtok(NULL, " "))
        words[argc++] = word;
    return subcommand_parse(&command, wish, argc, words, &count, why, sizeof why) ? count : -1;
}

static void all_kinds_are_read(void **state)
{
    (void)state;
    struct wish wish = {.restarts = true};
    assert_int_equal(parse(&wish, "try a -p 7001 --size=64MB --pause 20 b --time 20 --count 2e6 --name=x=y -- --c"), 3);
    assert_string_equal(words[3], "--c");
    assert_true(wish.port == 7001 && wish.size == 64 * MIB && wish.count == 2000000 && wish.seen == 6);
    assert_true(wish.pause_ns == 20 * NS_PER_MS && wish.time_ns == 20 * NS_PER_S);
    assert_string_equal(wish.name, "x=y");
    assert_int_equal(parse(&wish, "try -o json --order total --fast --no-restart --signatures --door 5 -"), 1);
    assert_true(wish.json && wish.order == 2 && wish.fast && !wish.restarts && wish.signatures && wish.port == 5);
    assert_int_equal(parse(&wish, "try --signatures no --even=4 --output=table"), 0);
    assert_true(!wish.signatures && wish.port == 4 && !wish.json);
}

static void mistakes_name_option_value_and_cause(void **state)
{
    (void)state;
    static const struct {
        const char *line, *why;
    } mistakes[] = {
        {"try --prt 1", "there is no option '--prt'"},
        {"try -x", "there is no option '-x'"},
        {"try --port", "a value is missing after '--port': it takes a number from 1 to 65535"},
        {"try --name=", "a value is missing after '--name': it takes NAME"},
        {"try -p 70000", "-p takes a number from 1 to 65535, not '70000'"},
        {"try --port 99999999999999999999", "not '99999999999999999999'"},
        {"try --port -1", "not '-1'"},
        {"try --size 3gb", "--size takes a size such as 64mb or 65536, up to 1gb, not '3gb'"},
        {"try --pause 2parsecs", "up to 1s, not '2parsecs'"},
        {"try --order=causal", "--order takes none, fifo or total, not 'causal'"},
        {"try --output js", "--output takes table or json, not 'js'"},
        {"try --fast=yes", "--fast takes no value, not 'yes'"},
        {"try --signatures=maybe", "--signatures takes yes or no, not 'maybe'"},
        {"try --even 3", "--even takes an even number, not '3'"},
        {"try --vote 3", "--vote is an option of `lockstep gateway`; `lockstep try` does not take it"},
    };
    for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
        struct wish wish = {0};
        assert_int_equal(parse(&wish, mistakes[i].line), -1);
        if (strstr(why, mistakes[i].why) == NULL)
            fail_msg("%s: '%s' does not say %s", mistakes[i].line, why, mistakes[i].why);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_kinds_are_read),
        cmocka_unit_test(mistakes_name_option_value_and_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
