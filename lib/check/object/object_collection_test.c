/* The model of collections: stories in which each answer is the only right one, and the search against all orders. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/test_seed.h"
#include "lib/check/history/read_history.h"
#include "lib/check/object/object_test_tools.h"

enum { STORY_COUNT = 4, LINES_MAX = 12, HEAP_BYTES = 64 << 20 };

/* Values are EDN. */
static const struct line {
    const char *function, *called, *right, *wrong;
} stories[STORY_COUNT][LINES_MAX] = {
    {
        {"rpush", ":a", "1", "2"},
        {"lpush", ":b", "2", "1"},
        {"lrange", "nil", "[:b :a]", "[:a :b]"},
        {"blpop", "nil", ":b", ":a"},
        {"rpush", ":a", "2", "3"},
        {"rpush", ":c", "3", "2"},
        {"rpop", "nil", ":c", ":a"},
        {"lpop", "nil", ":a", "nil"},
        {"llen", "nil", "1", "0"},
        {"brpop", "nil", ":a", "nil"},
        {"blpop", "nil", "nil", ":a"},
    },
    {
        {"sadd", ":a", "1", "0"},
        {"sadd", ":a", "0", "1"},
        {"sadd", ":b", "1", "0"},
        {"smembers", "nil", "[:b :a]", "[:a :a]"},
        {"srem", ":a", "1", "0"},
        {"srem", ":a", "0", "1"},
        {"sismember", ":b", "1", "0"},
        {"scard", "nil", "1", "2"},
    },
    {
        {"zadd", "[:b 1]", "1", "0"},
        {"zadd", "[:a 1]", "1", "0"},
        {"zrange", "nil", "[[:a 1] [:b 1]]", "[[:b 1] [:a 1]]"},
        {"zadd", "[:a 1.5]", "0", "1"},
        {"zscore", ":a", "1.5", "1"},
        {"bzpopmax", "nil", "[:a 1.5]", "[:b 1]"},
        {"zadd", "[:c -1]", "1", "0"},
        {"zpopmin", "nil", "[:c -1]", "[:b 1]"},
        {"zrem", ":b", "1", "0"},
        {"zcard", "nil", "0", "1"},
    },
    {
        {"xadd", ":a", "\"9-1\"", "\"0-0\""},
        {"xadd", ":b", "\"10-0\"", "\"9-1\""},
        {"xreadgroup", "nil", ":a", ":b"},
        {"xreadgroup", "nil", ":b", ":a"},
        {"xreadgroup", "nil", "nil", ":b"},
        {"xrange", "nil", "[:a :b]", "[:b]"},
        {"xlen", "nil", "2", "0"},
    },
};

static uint32_t length_of(const struct line *story)
{
    uint32_t count = 0;
    while (story[count].function != NULL)
        count++;
    return count;
}

static uint32_t value_of(struct record *record, const char *text)
{
    uint32_t value = VALUE_NONE;
    assert_true(read_value(record, span_string(text), &value));
    return value;
}

static uint32_t invoke(struct record *record, uint32_t process, const struct line *line)
{
    uint32_t called = value_of(record, line->called);
    return record_invoke(record, process, tool_text(record, line->function), VALUE_NONE, called, 0);
}

static void tell(struct record *record, const struct line *line, const char *answer)
{
    uint32_t id = invoke(record, record->operation_count, line);
    record_end(record, id, RECORD_OK, value_of(record, answer), 0);
}

static struct verdict decide(const struct record *record)
{
    struct verdict verdict;
    object_decide(record, OBJECT_COLLECTIONS, &(struct verdict_bounds){0}, record->heap, &verdict);
    return verdict;
}

static void each_wrong_answer_is_found_and_named(void **state)
{
    (void)state;
    struct record *record = record_create(heap_create_system(HEAP_BYTES));
    for (size_t kind = 0; kind < STORY_COUNT; kind++) {
        const struct line *story = stories[kind];
        uint32_t count = length_of(story), order[LINES_MAX];
        for (uint32_t wrong = 0; wrong <= count; wrong++) {
            record_clear(record);
            for (uint32_t at = 0; at < count; at++) {
                tell(record, &story[at], at == wrong ? story[at].wrong : story[at].right);
                order[at] = at;
            }
            char text[200];
            struct verdict verdict = decide(record), witness = {.operations = order, .operation_count = count};
            assert_int_equal(verdict.kind, wrong == count ? VERDICT_OK : VERDICT_ILLEGAL);
            assert_int_equal(wrong == count, object_verify(record, OBJECT_COLLECTIONS, OBJECT_LINEARIZABLE, &witness,
                                                           record->heap, text, sizeof text));
            record_print_operation(record, wrong % count, text, sizeof text);
            assert_true(wrong == count || strstr(verdict.reason, text) != NULL);
        }
    }
    heap_destroy_system(record->heap);
}

/* Four lines of a story, mostly its first, of which two may overlap; some fail, stay open, or are answered wrongly. */
static void draw_history(struct record *record, const struct line *story, struct random *random)
{
    const struct line *lines[2] = {NULL};
    uint32_t ids[2] = {0};
    record_clear(record);
    while (record->operation_count < 4 || lines[0] != NULL || lines[1] != NULL) {
        uint32_t process = (uint32_t)random_below(random, 2), dice = (uint32_t)random_below(random, 10);
        const struct line *line = lines[process];
        if (line != NULL) {
            record_end(record, ids[process],
                       dice == 0  ? RECORD_FAIL
                       : dice < 4 ? RECORD_INFO
                                  : RECORD_OK,
                       value_of(record, dice < 6 ? line->wrong : line->right), 0);
            lines[process] = NULL;
        } else if (record->operation_count < 4) {
            lines[process] = &story[dice < 5 ? record->operation_count : random_below(random, length_of(story))];
            ids[process] = invoke(record, process, lines[process]);
        }
    }
}

static void the_search_agrees_with_all_orders(void **state)
{
    (void)state;
    struct record *record = record_create(heap_create_system(HEAP_BYTES));
    struct random random;
    unsigned legal = 0;
    random_seed(&random, test_seed("object_collection_test"));
    for (unsigned round = 0; round < 2000; round++) {
        enum object_level level = round % 3 == 0 ? OBJECT_SEQUENTIAL : OBJECT_LINEARIZABLE;
        struct verdict verdict;
        draw_history(record, stories[round % STORY_COUNT], &random);
        object_check(record, OBJECT_COLLECTIONS, level, &(struct verdict_bounds){0}, record->heap, &verdict);
        assert_int_equal(verdict.kind, naive_is_legal(record, OBJECT_COLLECTIONS, level, record->heap)
                                           ? VERDICT_OK
                                           : VERDICT_ILLEGAL);
        legal += verdict.kind == VERDICT_OK;
        verdict_clear(&verdict, record->heap);
    }
    assert_in_range(legal, 300, 1700);
    heap_destroy_system(record->heap);
}

static void what_is_no_such_history_is_refused(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {"zmove", ":a", "1", "none of its functions"}, {"sadd", ":a", "1", "another type"},
        {"zadd", "[1 :a]", "1", "[member, score]"},    {"zrem", "nil", "1", "not null"},
        {"zcard", "nil", "nil", "an integer"},         {"zrange", "nil", "7", "the list"},
    };
    struct record *record = record_create(heap_create_system(HEAP_BYTES));
    for (size_t at = 0; at < sizeof lines / sizeof lines[0]; at++) {
        record_clear(record);
        tell(record, &stories[2][0], "1");
        tell(record, &lines[at], lines[at].right);
        struct verdict verdict = decide(record);
        assert_int_equal(verdict.kind, VERDICT_UNKNOWN);
        assert_non_null(strstr(verdict.reason, lines[at].wrong));
    }
    heap_destroy_system(record->heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_wrong_answer_is_found_and_named),
        cmocka_unit_test(the_search_agrees_with_all_orders),
        cmocka_unit_test(what_is_no_such_history_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
