/* FUSE, by Dunagan et al. 2004. Of seven nodes 2 and 3 lie below 1, 4 and 5 below 2, and 6 and 7 below 3; so the pair
 * of 5 and 3 has the delegates 2 and 1. */
#include "lessons/detect/fuse.h"

#include "protocol/detect/monitor_testing.h"

enum { NODES = 7 };

static uint32_t notified[NODES + 1][NODES + 1], joined[NODES + 1][NODES + 1]; /* by node and root */
static struct driver_message install;                                         /* the first one from 2 to 6 */

static const char *name_of(const struct driver_message *message)
{
    return protocol_message(&fuse_protocol, message->slot, message->type)->name;
}

static void watch(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    (void)driver;
    if (effect->kind == EFFECT_NOTE)
        (strcmp(effect->note.text, "joins") == 0 ? joined : notified)[member->spec.self][effect->note.value]++;
}

static bool all_but_pings(struct driver *driver, const struct driver_message *message)
{
    (void)driver;
    return strcmp(name_of(message), "PING") != 0;
}

static bool all_installs(struct driver *driver, const struct driver_message *message)
{
    (void)driver;
    return strcmp(name_of(message), "INSTALL") == 0;
}

static bool keep_install(struct driver *driver, const struct driver_message *message)
{
    if (install.from == 0 && message->from == 2 && message->to == 6 && strcmp(name_of(message), "INSTALL") == 0)
        install = driver_copy(driver, *message);
    return false;
}

static struct driver *begin(uint32_t ablations)
{
    struct driver *driver = monitors_open(&fuse_protocol, NODES, ablations);
    driver->watch = watch;
    memset(notified, 0, sizeof notified);
    memset(joined, 0, sizeof joined);
    return driver;
}

static void pass(struct driver *driver, int64_t periods)
{
    driver_advance(driver, periods * 10 * NS_PER_MS + 1);
    assert_null(driver->failed);
}

static void signal_at(struct driver *driver, uint32_t node, uint64_t number)
{
    driver_request(driver, node, number, 0, span_string("signal"));
    assert_true(driver_settle(driver));
}

/* Of the group of all, but for one node (0: none). */
static void assert_all_were_told_once(uint32_t but)
{
    for (uint32_t node = 1; node <= NODES; node++)
        assert_int_equal(notified[node][1], node != but);
}

/* FUSE-4; and the load does not depend on the groups, of which there are seven. */
static void a_calm_tree_costs_two_messages_an_edge_and_tells_nobody(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    uint32_t sends = 0;
    pass(driver, 3); /* INSTALL is repeated */
    for (uint32_t node = 1; node <= NODES; node++)
        sends -= driver_member(driver, node)->sends;
    pass(driver, 100);
    for (uint32_t node = 1; node <= NODES; node++)
        sends += driver_member(driver, node)->sends;
    assert_int_equal(sends, 100 * 2 * (NODES - 1));
    assert_memory_equal(notified, joined, sizeof notified);
    assert_int_equal(notified[7][1], 0);
}

/* The interface: SignalFailure. */
static void a_signal_reaches_all_members_at_once_and_no_other_group(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    signal_at(driver, 4, 1);
    assert_all_were_told_once(0);
    pass(driver, 100);
    assert_all_were_told_once(0);
    assert_int_equal(notified[5][5], 0);
    assert_int_equal(joined[7][1], 1); /* the next group */
}

/* One-way agreement, FUSE-1 and FUSE-2. */
static void silence_alone_tells_all_within_the_bound(void **state)
{
    (void)state;
    for (uint32_t node = 1; node <= NODES; node++) {
        for (int crashes = 0; crashes < 2; crashes++) {
            struct driver *driver = begin(0);
            driver->lose = all_but_pings;
            if (crashes)
                driver_crash(driver, node);
            else
                signal_at(driver, node, 1);
            pass(driver, fuse_bound_periods(&driver_member(driver, 1)->spec));
            assert_all_were_told_once(crashes ? node : 0);
        }
    }
}

/* Crash recovery: nothing is stored. */
static void a_quick_restart_is_a_failure_too(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    driver_crash(driver, 6);
    driver_restart(driver, 6, START_RESTARTED);
    pass(driver, 40);
    assert_all_were_told_once(6);
}

static void a_partition_tells_both_sides(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    for (uint32_t one = 1; one <= 3; one++)
        for (uint32_t other = 4; other <= NODES; other++)
            monitors_cut(driver, one, other, true);
    pass(driver, 40);
    assert_all_were_told_once(0);
}

static uint32_t told_of_a_delegates_crash(uint32_t ablations)
{
    struct driver *driver = begin(ablations);
    driver_crash(driver, 2);
    pass(driver, 100);
    return notified[5][5] + notified[3][5];
}

/* Group repair. */
static void a_delegates_crash_is_repaired(void **state)
{
    (void)state;
    assert_int_equal(told_of_a_delegates_crash(0), 0);
    assert_true(told_of_a_delegates_crash(1 << FUSE_NO_REPAIR) >= 2);
}

/* The interface: CreateGroup. */
static void a_group_begins_only_when_all_are_reached(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    driver_crash(driver, 4);
    pass(driver, 100);
    assert_int_equal(joined[1][1] + joined[7][1], 0);
    driver_restart(driver, 4, START_RESTARTED);
    pass(driver, 1);
    assert_int_equal(joined[1][1] + joined[4][1] + joined[7][1], 3);
}

static void a_lost_install_is_repeated(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    driver_crash(driver, 4);
    pass(driver, 100);
    driver->lose = all_installs;
    driver_restart(driver, 4, START_RESTARTED);
    pass(driver, 1);
    assert_int_equal(joined[4][1], 0);
    driver->lose = NULL;
    pass(driver, 100);
    assert_int_equal(joined[4][1], 1);
    assert_all_were_told_once(4); /* of the crash, and of nothing since */
}

static const char *after_an_old_install(uint32_t ablations)
{
    struct driver *driver = begin(ablations);
    install.from = 0;
    driver->lose = keep_install;
    signal_at(driver, 2, 1);
    signal_at(driver, 2, 2);
    driver_receive(driver, install);
    return driver->failed;
}

static void a_group_that_is_over_stays_so(void **state)
{
    (void)state;
    assert_null(after_an_old_install(0));
    assert_memory_equal(after_an_old_install(1 << FUSE_INSTALL_AGAIN), "FUSE-3", 6);
}

/* One class of faults beyond its card. */
static void a_wrong_value_ends_a_sound_group(void **state)
{
    (void)state;
    struct driver *driver = begin(0);
    uint8_t hard[24] = {1, [12] = 1}; /* the first group of root 1 */
    store_u64(hard + 4, driver_member(driver, 1)->incarnation);
    monitors_say(driver, 7, "HARD", hard, sizeof hard);
    pass(driver, 40);
    assert_all_were_told_once(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_calm_tree_costs_two_messages_an_edge_and_tells_nobody),
        cmocka_unit_test(a_signal_reaches_all_members_at_once_and_no_other_group),
        cmocka_unit_test(silence_alone_tells_all_within_the_bound),
        cmocka_unit_test(a_quick_restart_is_a_failure_too),
        cmocka_unit_test(a_partition_tells_both_sides),
        cmocka_unit_test(a_delegates_crash_is_repaired),
        cmocka_unit_test(a_group_begins_only_when_all_are_reached),
        cmocka_unit_test(a_lost_install_is_repeated),
        cmocka_unit_test(a_group_that_is_over_stays_so),
        cmocka_unit_test(a_wrong_value_ends_a_sound_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
