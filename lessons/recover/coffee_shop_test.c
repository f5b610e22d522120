/* The coffee shop (Hohpe 2005): every kind of order, with a crash of each member after each message. */
#include "lessons/recover/coffee_shop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "testing/protocol_driver.h"

enum { CASHIER = 1, BANK, BARISTA, HOPS = 5 };

static struct driver driver;

static void order(const char *card, const char *machine)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[4 << 20];
    uint8_t bytes[256];
    driver_open(&driver, (struct driver_memory){heap_init(region, sizeof region), malloc, free}, &coffee_shop_protocol,
                3, 0, 1);
    driver.by_hand = true;
    for (uint32_t node = CASHIER; node <= BARISTA; node++)
        driver_restart(&driver, node, START_FIRST);
    const struct span words[] = {span_string(card), span_string(machine)};
    driver_step(&driver, CASHIER, driver_update(bytes, sizeof bytes, CASHIER, 1, 1, COFFEE_OP_ORDER, words, 2));
}

static const struct coffee_books *books(uint32_t node)
{
    return coffee_books_of(driver_member(&driver, node)->self);
}

static void each_order_ends_as_its_failure_demands(void **state)
{
    (void)state;
    static const struct {
        const char *card, *machine;
        enum coffee_end end;
        uint8_t charges, refunds, attempts;
    } cases[] = {
        {"good", "works", COFFEE_SERVED, 1, 0, 1},       {"good", "spills", COFFEE_SERVED, 1, 0, 2},
        {"good", "broken", COFFEE_REFUNDED, 1, 1, 0},    {"declined", "works", COFFEE_WRITTEN_OFF, 0, 0, 1},
        {"declined", "spills", COFFEE_NOTHING, 0, 0, 1}, {"declined", "broken", COFFEE_NOTHING, 0, 0, 0},
    };
    for (uint32_t run = 0; run < sizeof cases / sizeof cases[0] * 3 * HOPS; run++) {
        uint32_t i = run / (3 * HOPS), victim = CASHIER + run % 3;
        order(cases[i].card, cases[i].machine);
        driver_stored(&driver, CASHIER, 1);
        for (uint32_t hop = 0; hop < run / 3 % HOPS; hop++) {
            for (uint32_t node = CASHIER; node <= BARISTA; node++)
                driver_stored(&driver, node, driver_member(&driver, node)->last_position);
            driver_hop(&driver);
        }
        driver_crash(&driver, victim);
        driver_restart(&driver, victim, START_RESTARTED);
        driver_run(&driver, 2000);
        assert_int_equal(books(CASHIER)->end, cases[i].end);
        assert_int_equal(books(BANK)->charges, cases[i].charges);
        assert_int_equal(books(BANK)->refunds, cases[i].refunds);
        assert_int_equal(books(BARISTA)->attempts, cases[i].attempts);
        assert_null(driver.failed);
        driver_close(&driver);
    }
}

static void an_unknown_order_is_refused(void **state)
{
    (void)state;
    order("good", "explodes");
    assert_non_null(strstr(driver_member(&driver, CASHIER)->refusal, "works|spills|broken"));
    assert_int_equal(books(CASHIER)->order, 0);
    driver_close(&driver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_order_ends_as_its_failure_demands),
        cmocka_unit_test(an_unknown_order_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
