/* One-phase commit: what it does when nothing fails, and the properties of atomic commitment that it lacks (Bernstein,
 * Hadzilacos and Goodman 1987, section 7.3). */
#include "lessons/commit/one_phase_commit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "testing/protocol_driver.h"

enum { OP_FILL = 30, ROOM = 2 };

static struct driver group;

/* The service has room for two commands, and cannot do a third. */
static void fill(struct driver *driver, uint32_t node, void *state, bool read, const struct command *command,
                 struct buffer *answer)
{
    uint8_t *used = state;
    (void)driver;
    (void)node;
    (void)command;
    buffer_append(answer, *used < ROOM ? "+OK\r\n" : "-NO\r\n", 5);
    if (!read)
        ++*used;
}

static int begin(void **state)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[24 << 20];
    static const struct driver_service service = {.state_size = 1, .deliver = fill};
    (void)state;
    driver_init(&group, heap_init(region, sizeof region), &one_phase_commit_protocol, &service, 3, 0, 1);
    return !driver_settle(&group);
}

static void ask(uint32_t node, uint64_t number)
{
    driver_request(&group, node, number, OP_FILL, span_string("x"));
}

static bool committed(uint32_t node)
{
    return one_phase_commit_last(driver_member(&group, node)->self).committed;
}

static void equal_members_can_and_cannot_alike(void **state)
{
    (void)state;
    for (uint32_t node = 1; node <= 3; node++)
        ask(node, 1);
    assert_true(driver_settle(&group));
    for (uint32_t node = 1; node <= 3; node++) {
        assert_int_equal(driver_member(&group, node)->state[0], ROOM);
        assert_false(committed(node));
    }
    assert_string_equal(driver_answer(&group, 1, 1)->text, "+OK\r\n");
    assert_string_equal(driver_answer(&group, 3, 1)->text, "-NO\r\n");
}

static void one_that_cannot_breaks_ac1_and_ac3(void **state)
{
    (void)state;
    struct driver_member *full = driver_member(&group, 3);
    full->state[0] = ROOM;
    uint32_t sends = full->sends;
    ask(1, 1);
    assert_true(driver_settle(&group));
    assert_true(committed(1) && committed(2));
    assert_false(committed(3));
    assert_int_equal(full->sends, sends);
    assert_string_equal(driver_answer(&group, 1, 1)->text, "+OK\r\n");
}

static void handing_in_again_is_not_a_second_request(void **state)
{
    (void)state;
    ask(2, 1);
    ask(2, 1);
    assert_true(driver_settle(&group));
    assert_int_equal(driver_member(&group, 3)->state[0], 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(equal_members_can_and_cannot_alike, begin),
        cmocka_unit_test_setup(one_that_cannot_breaks_ac1_and_ac3, begin),
        cmocka_unit_test_setup(handing_in_again_is_not_a_second_request, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
