/* Conits: the textbook's figure, and what the bounds cost. */
#include "lessons/replica/copies/conits.h"

#include "lessons/replica/copies/copies_testing.h"

enum { A = 1, B };

/* In the figure, events that it does not show have advanced the clocks. */
static void write_at(uint32_t node, uint64_t time, uint16_t op, const char *arguments)
{
    ((struct copies *)member_of(node))->clock = time - 1;
    assert_string_equal(ask(node, op, arguments), "OK");
}

static void the_figure_has_its_vectors_and_deviations(void **state)
{
    (void)state;
    begin(&conits_protocol, 2, "numerical=100 order=10");
    write_at(B, 5, COPIES_OP_ADD, "x 2");
    expect(A, GET, "x", "2");
    write_at(A, 8, COPIES_OP_ADD, "y 2");
    write_at(B, 10, COPIES_OP_ADD, "y 5");
    write_at(A, 12, COPIES_OP_ADD, "y 1");
    write_at(A, 14, COPIES_OP_MULTIPLY, "x y 2");
    expect(A, GET, "x", "6");
    expect(A, GET, "y", "3");

    expect_in(state_of(A), "copies=[x:2] tentative=3 vector=[15,5]");
    struct conit_deviation deviation = conits_deviation(member_of(A), member_of(B));
    assert_int_equal(deviation.writes, 1);
    assert_int_equal(deviation.weight, 5);

    expect_in(state_of(B), "copies=[] tentative=2 vector=[0,11]");
    deviation = conits_deviation(member_of(B), member_of(A));
    assert_int_equal(deviation.writes, 3);
    assert_int_equal(deviation.weight, 6);

    /* B's write of time 10 then takes its place among A's. */
    pass(501);
    expect(A, GET, "x", "16");
    expect(B, GET, "x", "16");
    end();
}

/* How many of 24 writes of weight 1 had to wait for the others. */
static int pushes(const char *settings)
{
    int count = 0;
    begin(&conits_protocol, 3, settings);
    for (int i = 0; i < 24; i++) {
        uint32_t sends = driver_member(&group.driver, B)->sends;
        expect(A, ADD, "x 1", "OK");
        count += driver_member(&group.driver, B)->sends != sends;
    }
    end();
    return count;
}

static void a_smaller_bound_needs_more_pushes(void **state)
{
    (void)state;
    assert_int_equal(pushes("numerical=0"), 24);
    assert_int_equal(pushes("numerical=10"), 4);
    assert_int_equal(pushes("numerical=48"), 0);
}

static void writes_of_another_key_of_the_conit_cause_a_push(void **state)
{
    (void)state;
    begin(&conits_protocol, 2, "numerical=5");
    expect(A, ADD, "x 3", "OK");
    isolate(B);
    expect(A, ADD, "y 3", "");
    end();
}

static void a_promise_about_times_survives_a_restart(void **state)
{
    (void)state;
    begin(&conits_protocol, 2, "order=0");
    write_at(A, 7, COPIES_OP_ADD, "x 1");
    expect(A, GET, "x", "1");
    restart(B);
    expect_in(state_of(B), "vector=[0,8]");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_figure_has_its_vectors_and_deviations),
        cmocka_unit_test(a_smaller_bound_needs_more_pushes),
        cmocka_unit_test(writes_of_another_key_of_the_conit_cause_a_push),
        cmocka_unit_test(a_promise_about_times_survives_a_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
