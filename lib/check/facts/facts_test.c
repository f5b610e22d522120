/* Rules among facts, one by one; and a naive model that keeps everything beside the sorted array. */
#include "lib/check/facts/facts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"

enum { PROPOSES, DECIDES, LEADS };

static const struct fact_kind kinds[] = {[PROPOSES] = {.name = "proposes"},
                                         [DECIDES] = {.name = "decides",
                                                      .ground = PROPOSES,
                                                      .differ = "differ",
                                                      .groundless = "groundless",
                                                      .missing = "missing"},
                                         [LEADS] = {.name = "leads", .differ = "two lead", .standing = true},
                                         {0}};

static struct facts facts_on(struct heap *heap)
{
    return (struct facts){.kinds = kinds, .heap = heap};
}

static const char *state(struct facts *facts, uint32_t place, uint32_t kind, uint64_t number, uint64_t value)
{
    struct fact fact;
    struct fact_rows rows = {.list = &fact, .capacity = 1};
    fact_state(&rows, kind, number, 0, value);
    return facts_add(facts, place, &rows);
}

static void values_of_one_number_may_not_differ(void **unused)
{
    (void)unused;
    struct heap *heap = heap_create_system((size_t)1 << 20);
    struct facts facts = facts_on(heap);
    assert_null(state(&facts, 0, PROPOSES, 1, 7));
    assert_null(state(&facts, 1, PROPOSES, 1, 8)); /* proposals may */
    assert_null(state(&facts, 0, DECIDES, 1, 7));
    assert_null(state(&facts, 1, DECIDES, 1, 7));
    assert_string_equal(state(&facts, 2, DECIDES, 1, 8), "differ");
    assert_string_equal(state(&facts, 2, DECIDES, 1, 9), "differ");
    assert_null(state(&facts, 2, DECIDES, 2, 9)); /* of that number no proposal is known */
    assert_null(state(&facts, 2, PROPOSES, 3, 1));
    assert_string_equal(state(&facts, 2, DECIDES, 3, 2), "groundless");
    heap_destroy_system(heap);
}

static void who_has_fallen_counts_no_more_where_only_standing_ones_do(void **unused)
{
    (void)unused;
    struct heap *heap = heap_create_system((size_t)1 << 20);
    struct facts facts = facts_on(heap);
    assert_null(state(&facts, 0, LEADS, 5, 1));
    assert_null(state(&facts, 0, PROPOSES, 5, 1));
    assert_null(state(&facts, 0, DECIDES, 5, 1));
    facts_fall(&facts, 0);
    assert_null(state(&facts, 1, LEADS, 5, 2));
    assert_string_equal(state(&facts, 2, LEADS, 5, 3), "two lead");
    assert_string_equal(state(&facts, 1, DECIDES, 5, 2), "differ"); /* what was decided once stays so */
    heap_destroy_system(heap);
}

static void what_is_missing_is_asked_of_who_stands(void **unused)
{
    (void)unused;
    struct heap *heap = heap_create_system((size_t)1 << 20);
    struct facts facts = facts_on(heap);
    assert_null(state(&facts, 0, PROPOSES, 1, 7));
    assert_null(state(&facts, 1, PROPOSES, 1, 7));
    assert_null(state(&facts, 0, DECIDES, 1, 7));
    assert_null(facts_missing(&facts, 1, 2));
    assert_string_equal(facts_missing(&facts, 3, 2), "missing");
    assert_null(facts_missing(&facts, 3, 1)); /* it may still be under way */
    heap_destroy_system(heap);
}

static void what_does_not_fit_is_said(void **unused)
{
    (void)unused;
    struct fact list[2];
    struct facts facts = {.kinds = kinds, .list = list, .capacity = 2};
    for (uint64_t number = 1; number <= 4; number++)
        assert_ptr_equal(state(&facts, 0, DECIDES, number, 1), number <= 2 ? NULL : FACTS_FULL);
    assert_int_equal(facts.count, 2);
    struct fact_rows none = {0};
    fact_state(&none, DECIDES, 1, 0, 1);
    assert_ptr_equal(facts_add(&facts, 0, &none), FACTS_FULL);
}

static void what_is_settled_holds_in_higher_parts_whichever_comes_first(void **unused)
{
    (void)unused;
    static const struct fact_kind ballots[] = {
        [PROPOSES] = {.name = "proposes", .settled = DECIDES, .strays = "strays"},
        [DECIDES] = {.name = "decides", .whole = true, .differ = "differ"},
        {0}};
    for (uint64_t i = 0; i < 12; i++) {
        struct fact list[3];
        struct facts facts = {.kinds = ballots, .list = list, .capacity = 3};
        const struct fact two[] = {{.kind = PROPOSES, .part = i % 3, .value = i / 6}, {.kind = DECIDES, .part = 1}};
        assert_null(facts_put(&facts, two[i % 2]));
        assert_int_equal(facts_put(&facts, two[1 - i % 2]) != NULL, two[0].part == 2 && two[0].value == 1);
        assert_string_equal(facts_put(&facts, (struct fact){.kind = DECIDES, .part = 5, .value = 1}), "differ");
    }
}

/* Who says what of a number, by value: the plain way to keep it. */
struct naive {
    uint64_t places[20][4];
};

static bool differs(const struct naive *naive, uint64_t number, uint64_t value)
{
    bool others = false;
    for (uint64_t other = 0; other < 4; other++)
        others = others || (other != value && naive->places[number][other] != 0);
    return others && naive->places[number][value] == 0; /* what is known already is no news */
}

static void it_agrees_with_a_plain_table(void **unused)
{
    (void)unused;
    struct random random;
    random_seed(&random, test_seed("facts_test"));
    struct heap *heap = heap_create_system((size_t)1 << 22);
    struct facts facts = facts_on(heap);
    struct naive naive = {0};
    for (int step = 0; step < 20000; step++) {
        uint32_t place = (uint32_t)random_below(&random, 5);
        uint64_t number = random_below(&random, 20), value = random_below(&random, 4);
        if (random_below(&random, 10) == 0) {
            facts_fall(&facts, place);
            for (uint64_t i = 0; i < 80; i++)
                naive.places[i / 4][i % 4] &= ~(UINT64_C(1) << place);
            continue;
        }
        if ((state(&facts, place, LEADS, number, value) != NULL) != differs(&naive, number, value))
            fail_msg("step %d: wrong about %llu", step, (unsigned long long)number);
        naive.places[number][value] |= UINT64_C(1) << place;
    }
    heap_destroy_system(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_of_one_number_may_not_differ),
        cmocka_unit_test(who_has_fallen_counts_no_more_where_only_standing_ones_do),
        cmocka_unit_test(what_is_missing_is_asked_of_who_stands),
        cmocka_unit_test(what_does_not_fit_is_said),
        cmocka_unit_test(what_is_settled_holds_in_higher_parts_whichever_comes_first),
        cmocka_unit_test(it_agrees_with_a_plain_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
