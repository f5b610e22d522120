/* CAN: its geometry against a count of cells, and joins and takeovers among seven members. */
#include "lessons/overlay/can.h"

#include "lessons/overlay/overlay_testing.h"

#define POINTS "points=20,80,70,20,20,30,60,70,90,90,90,60,40,30"
enum { NODES = 7, CELLS = 8 /* along one side */ };

static void begin_settled(uint32_t up)
{
    begin(&can_protocol, NODES, up, POINTS, 0);
    pass(4);
    expect_in(verdict(can_survey), "holds");
}

static uint32_t cell(uint32_t x, uint32_t y)
{
    return (x % CELLS | y % CELLS << CAN_BITS / 2) * (can_side(2) / CELLS);
}

/* The bits of the number after its highest choose the halves. */
static struct can_zone numbered(uint32_t number)
{
    return number == 1 ? (struct can_zone){0} : can_half(2, numbered(number / 2), number % 2 ? UINT32_MAX : 0);
}

static void zones_touch_if_a_cell_of_one_is_in_or_beside_the_other(void **state)
{
    (void)state;
    for (uint32_t pair = 0; pair < 127 * 127; pair++) {
        struct can_zone a = numbered(1 + pair / 127), b = numbered(1 + pair % 127);
        bool beside = false;
        for (uint32_t at = 0; at < CELLS * CELLS; at++) {
            uint32_t x = CELLS + at % CELLS, y = CELLS + at / CELLS;
            if (can_contains(a, cell(x, y)))
                beside |= can_contains(b, cell(x, y)) || can_contains(b, cell(x + 1, y)) ||
                          can_contains(b, cell(x - 1, y)) || can_contains(b, cell(x, y + 1)) ||
                          can_contains(b, cell(x, y - 1));
        }
        assert_int_equal(can_touch(2, a, b), beside);
    }
    assert_int_equal(can_distance(2, numbered(4), cell(1, 1)), 0);
    assert_int_equal(can_distance(2, numbered(4), cell(7, 1)), (can_side(2) / CELLS) * (can_side(2) / CELLS));
}

static void a_join_moves_exactly_the_keys_of_its_half(void **state)
{
    (void)state;
    begin_settled(NODES - 1);
    static const char *const keys[] = {"0,0", "24,49", "25,0", "49,49", "30,10", "50,10"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        assert_string_equal(put(5, keys[i], "3"), "+OK");
    expect_in(state_of(3), "zones=0-50x0-50 neighbours=2 keys=5");
    join(7);
    expect_in(state_of(3), "zones=0-25x0-50 neighbours=3 keys=2");
    expect_in(state_of(7), "zones=25-50x0-50 neighbours=3 keys=3");
    assert_string_equal(get(4, "30,10"), ":3");
    assert_string_equal(lookup(6, "30,10"), "*2 :7 :2");
    expect_in(lookup(1, "100,3"), "from 0 to 99");
    expect_in(lookup(1, "7"), "for each dimension");
    end();
}

/* That is d N^(1/d) / 4 on average, for N = 8. */
static void equal_zones_take_exactly_the_hops_of_theory(void **state)
{
    (void)state;
    static const struct {
        const char *settings, *keys[8];
        int hops_in_all;
    } grids[] = {{"dimensions=1 points=0,50,25,75,13,38,63,88", {"0", "50", "25", "75", "13", "38", "63", "88"}, 128},
                 {"dimensions=3 points=0,0,0,50,0,0,0,50,0,50,50,0,0,0,50,50,0,50,0,50,50,50,50,50",
                  {"0,0,0", "50,0,0", "0,50,0", "50,50,0", "0,0,50", "50,0,50", "0,50,50", "50,50,50"},
                  96}};
    for (size_t grid = 0; grid < sizeof grids / sizeof *grids; grid++) {
        int hops = 0;
        begin(&can_protocol, 8, 8, grids[grid].settings, 0);
        pass(4);
        for (uint32_t pair = 0; pair < 8 * 8; pair++)
            hops += atoi(strrchr(lookup(1 + pair / 8, grids[grid].keys[pair % 8]), ':') + 1);
        assert_int_equal(hops, grids[grid].hops_in_all);
        end();
    }
}

static void the_smallest_neighbour_takes_over_and_halves_merge(void **state)
{
    (void)state;
    begin_settled(NODES);
    crash(6);
    pass(8);
    expect_in(state_of(5), "zones=75-100x50-100 ");
    expect_in(verdict(can_survey), "holds");
    end();
}

static void any_set_of_members_may_fail_at_once_or_be_cut_off(void **state)
{
    (void)state;
    for (uint32_t set = 1; set < (1 << NODES) - 1; set++) {
        bool cuts = set % 3 == 0;
        begin_settled(NODES);
        partition(cuts ? set : 0);
        for (uint32_t node = 1; node <= NODES && !cuts; node++)
            if (set >> (node - 1) & 1)
                crash(node);
        pass(cuts ? 15 : 0);
        partition(0);
        pass(10);
        for (int waited = 0; waited < 80 && strcmp(verdict(can_survey), "holds") != 0; waited++)
            pass(1);
        if (strcmp(verdict(can_survey), "holds") != 0)
            fail_msg("set %#x: %s", set, verdict(can_survey));
        end();
    }
}

static void wrong_settings_are_named(void **state)
{
    (void)state;
    expect_in(objection(&can_protocol, "dimensions=4"), "from 1 to 3");
    expect_in(objection(&can_protocol, "points=1,2,3"), "points must list");
    expect_in(objection(&can_protocol, "dimensions=1 points=1,2,100"), "points must list");
    assert_string_equal(objection(&can_protocol, "dimensions=1 points=1,2,3"), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(zones_touch_if_a_cell_of_one_is_in_or_beside_the_other),
        cmocka_unit_test(a_join_moves_exactly_the_keys_of_its_half),
        cmocka_unit_test(equal_zones_take_exactly_the_hops_of_theory),
        cmocka_unit_test(the_smallest_neighbour_takes_over_and_halves_merge),
        cmocka_unit_test(any_set_of_members_may_fail_at_once_or_be_cut_off),
        cmocka_unit_test(wrong_settings_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
