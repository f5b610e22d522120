/* The lessons on clocks, by hand. All machines have the driver's time, so what a member hears is made up. */
#include "lessons/clock/clock_sync.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/time.h"
#include "contract/text.h"
#include "testing/protocol_driver.h"

static struct driver driver;

static void begin(const struct protocol *protocol, uint32_t nodes, uint32_t ablations, const char *settings)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[4 << 20];
    driver_open(&driver, (struct driver_memory){heap_init(region, sizeof region), malloc, free}, protocol, nodes,
                ablations, 1);
    driver.by_hand = true;
    for (uint32_t node = 1; node <= nodes; node++) {
        driver_member(&driver, node)->spec.settings = settings;
        driver_restart(&driver, node, START_FIRST);
    }
}

static void end(void)
{
    assert_null(driver.failed);
    driver_close(&driver);
}

static const struct sync_member *member(uint32_t node)
{
    return driver_member(&driver, node)->self;
}

static void hear(uint32_t node, uint32_t from, uint16_t type, const void *body)
{
    driver_step(&driver, node,
                (struct event){.kind = EVENT_MESSAGE, .message = {.from = {.node = from}, .type = type, .body = body}});
}

/* In 10 s, at a divergence of 2 % and a delta of 20 ms. */
static void a_client_asks_every_delta_by_two_rho(void **state)
{
    (void)state;
    for (uint32_t one_rho = 0; one_rho <= 1; one_rho++) {
        begin(&ntp_protocol, 4, one_rho * (ABLATION_PROTOCOL_FIRST << SYNC_ONE_RHO), "rho=10000 delta=20");
        driver_run(&driver, 10000);
        assert_in_range(member(4)->corrections, one_rho ? 5 : 10, one_rho ? 5 : 11);
        assert_int_equal(member(4)->claim.references, 7);
        end();
    }
}

static void a_client_needs_a_majority_of_its_servers(void **state)
{
    (void)state;
    for (uint32_t down = 1; down <= 2; down++) {
        begin(&ntp_protocol, 4, 0, NULL);
        for (uint32_t node = 1; node <= down; node++)
            driver_crash(&driver, node);
        driver_run(&driver, 3000);
        assert_int_equal(member(4)->claim.references, down == 1 ? 6 : 0);
        end();
    }
}

static void the_next_member_takes_over_from_a_silent_master(void **state)
{
    (void)state;
    begin(&berkeley_protocol, 3, 0, NULL);
    driver_run(&driver, 3000);
    assert_int_equal(member(3)->claim.references, 1);
    driver_crash(&driver, 1);
    driver_run(&driver, 5000);
    assert_int_equal(member(3)->claim.references, 2);
    driver_restart(&driver, 1, START_RESTARTED);
    driver_run(&driver, 3000);
    assert_true(member(2)->claim.references == 1 && member(3)->claim.references == 1);
    end();
}

static void an_adjustment_counts_once_and_a_senseless_one_never(void **state)
{
    (void)state;
    begin(&berkeley_protocol, 2, 0, NULL);
    driver_run(&driver, 1);
    hear(2, 1, SYNC_POLL, &(struct sync_time){1, INT64_MIN});
    hear(2, 1, SYNC_POLL, &(struct sync_time){1, 5});
    const struct sync_adjust adjusts[] = {{1, driver.now_ns, INT64_MAX, 0}, {1, driver.now_ns, INT64_MIN, 0},
                                          {1, driver.now_ns, 7, INT64_MAX}, {1, INT64_MIN, 7, 0},
                                          {1, driver.now_ns, NS_PER_S, 0},  {1, driver.now_ns, NS_PER_S, 0}};
    for (size_t i = 0; i < sizeof adjusts / sizeof adjusts[0]; i++)
        hear(2, 1, SYNC_ADJUST, &adjusts[i]);
    assert_int_equal(member(2)->correction_ns, NS_PER_S);
    end();
}

static void a_wrong_setting_is_named(void **state)
{
    (void)state;
    char why[128];
    struct text text = text_begin(why, sizeof why);
    struct group_spec spec = driver_spec(&ntp_protocol, 1, 3, 0);
    spec.settings = "servers=4";
    assert_false(ntp_protocol.check_settings(&spec, &text));
    assert_string_equal(why, "servers must be a whole number from 1 to 3");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_asks_every_delta_by_two_rho),
        cmocka_unit_test(a_client_needs_a_majority_of_its_servers),
        cmocka_unit_test(the_next_member_takes_over_from_a_silent_master),
        cmocka_unit_test(an_adjustment_counts_once_and_a_senseless_one_never),
        cmocka_unit_test(a_wrong_setting_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
