/* Nine peers, of which a superpeer takes two. */
#include "lessons/overlay/superpeers.h"

#include "lessons/overlay/overlay_testing.h"

enum { NODES = 9, REPAIR_PERIODS = 10 };

static const char *key_of(uint32_t node)
{
    static char key[16];
    snprintf(key, sizeof key, "k%u", node);
    return key;
}

static bool is_super(uint32_t node)
{
    return ((const struct superpeers *)member_of(node))->superpeer == node;
}

static void begin_with_keys(void)
{
    begin(&superpeers_protocol, NODES, NODES, "capacity=2", 0);
    pass(3);
    for (uint32_t node = 1; node <= NODES; node++)
        assert_string_equal(put(node, key_of(node), "5"), "+OK");
    expect_in(verdict(superpeers_survey), "holds");
}

static void load_promotes_peers_and_a_search_takes_at_most_three_hops(void **state)
{
    (void)state;
    begin_with_keys();
    for (uint32_t from = 1; from <= NODES; from++) {
        assert_int_equal(is_super(from), from == 1 || from == 2 || from == 3);
        for (uint32_t to = 1; to <= NODES; to++) {
            const struct superpeers *seeker = member_of(from), *holder = member_of(to);
            int hops = !is_super(from) + (seeker->superpeer != holder->superpeer) + !is_super(to);
            char answer[32];
            snprintf(answer, sizeof answer, "*2 :%u :%d", to, from == to ? 0 : hops);
            assert_string_equal(lookup(from, key_of(to)), answer);
        }
    }
    for (uint32_t from = 1; from <= NODES; from += NODES - 1) {
        assert_string_equal(get(from, "missing"), "");
        pass(7);
        assert_string_equal(group.answer, "_");
    }
    end();
}

static void the_peers_of_a_dead_superpeer_are_attached_and_indexed_again(void **state)
{
    (void)state;
    for (uint32_t dead = 1; dead <= NODES; dead++) {
        begin_with_keys();
        crash(dead);
        pass(REPAIR_PERIODS);
        expect_in(verdict(superpeers_survey), "holds");
        for (uint32_t node = 1; node <= NODES; node++)
            assert_string_equal(get(dead % NODES + 1, key_of(node)), node != dead ? ":5" : "");
        end();
    }
}

static void a_superpeer_without_peers_steps_down(void **state)
{
    (void)state;
    begin_with_keys();
    for (uint32_t node = 4; node <= NODES; node++)
        crash(node);
    pass(20);
    expect_in(verdict(superpeers_survey), "holds");
    assert_true(is_super(1) && is_super(2) + is_super(3) < 2);
    expect_in(objection(&superpeers_protocol, "capacity=129"), "from 1 to 128");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(load_promotes_peers_and_a_search_takes_at_most_three_hops),
        cmocka_unit_test(the_peers_of_a_dead_superpeer_are_attached_and_indexed_again),
        cmocka_unit_test(a_superpeer_without_peers_steps_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
