/* Two generals (Gray 1978, section 5.8.3.3.1). For every bound on messages, every pattern of losses. */
#include "lessons/rounds/two_generals.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "base/heap_system.h"
#include "base/random.h"
#include "testing/protocol_driver.h"

/* Loses the messages whose bit is set: bit 0 is the first one. */
struct losses {
    uint64_t pattern;
};

static bool loses(struct driver *driver, const struct driver_message *message)
{
    struct losses *losses = driver->context;
    uint32_t number = load_u32(message->bytes.data + 8);
    return (losses->pattern >> (number - 1) & 1) != 0;
}

struct camp {
    struct heap *heap;
    struct driver driver;
    struct losses losses;
    uint64_t plans;
};

static void pitch(struct camp *camp)
{
    static const struct driver_service service = {0};
    camp->heap = heap_create_system((size_t)1 << 26);
    assert_non_null(camp->heap);
    driver_init(&camp->driver, camp->heap, &two_generals_protocol, &service, 2, 0, 1);
    camp->driver.context = &camp->losses;
    camp->driver.lose = loses;
    camp->plans = 0;
}

static void strike(struct camp *camp)
{
    assert_null(camp->driver.failed);
    heap_destroy_system(camp->heap);
}

struct dawn {
    bool proposer, partner; /* who attacks */
};

static struct dawn plan(struct camp *camp, uint32_t bound)
{
    struct two_generals_plan own, heard;
    char digits[16];
    int length = snprintf(digits, sizeof digits, "%u", bound);
    camp->driver.answer_count = 0;
    driver_request(&camp->driver, 1, ++camp->plans, 230, span_of(digits, (size_t)length));
    assert_true(driver_settle(&camp->driver));
    driver_advance(&camp->driver, (int64_t)(bound + 3) * driver_member(&camp->driver, 1)->spec.tuning.heartbeat_ns);
    two_generals_proposed(driver_member(&camp->driver, 1)->self, &own);
    two_generals_heard(driver_member(&camp->driver, 2)->self, &heard);
    assert_true(own.dawned);
    const struct driver_answer *answer = driver_answer(&camp->driver, 1, camp->plans);
    assert_non_null(answer);
    assert_string_equal(answer->text, own.attacks ? "+attack\r\n" : "+stay\r\n");
    return (struct dawn){.proposer = own.attacks, .partner = heard.number == own.number && heard.attacks};
}

/* If nothing is lost, both attack; with no messages at all nobody ever does. */
static void reliable_messengers_are_enough(void **state)
{
    (void)state;
    struct camp camp = {0};
    pitch(&camp);
    for (uint32_t bound = 0; bound <= TWO_GENERALS_MESSAGES_MAX; bound++) {
        struct dawn dawn = plan(&camp, bound);
        assert_int_equal(dawn.proposer, bound > 0);
        assert_int_equal(dawn.partner, bound > 0);
    }
    strike(&camp);
}

/* For every bound r and every pattern of losses: they disagree exactly when the first message that is lost is the last
 * one, number r. So each protocol has its run, and only that one. */
static void every_bound_has_its_run(void **state)
{
    (void)state;
    struct camp camp = {0};
    pitch(&camp);
    for (uint32_t bound = 1; bound <= 8; bound++) {
        uint32_t disagreements = 0;
        for (uint64_t pattern = 0; pattern < UINT64_C(1) << bound; pattern++) {
            camp.losses.pattern = pattern;
            struct dawn dawn = plan(&camp, bound);
            bool last_alone = pattern == UINT64_C(1) << (bound - 1);
            assert_int_equal(dawn.proposer != dawn.partner, last_alone);
            assert_int_equal(dawn.proposer && dawn.partner, pattern == 0);
            disagreements += dawn.proposer != dawn.partner;
        }
        assert_int_equal(disagreements, 1);
    }
    for (uint32_t bound = 9; bound <= TWO_GENERALS_MESSAGES_MAX; bound++) {
        camp.losses.pattern = UINT64_C(1) << (bound - 1);
        struct dawn dawn = plan(&camp, bound);
        assert_true(dawn.proposer != dawn.partner);
    }
    strike(&camp);
}

/* ---- copies ---- */

enum { LOSS_ONE_IN = 4 };

static bool loses_by_chance(struct driver *driver, const struct driver_message *message)
{
    (void)message;
    return random_chance(&driver->random, 1, LOSS_ONE_IN);
}

static void plan_with_copies(struct driver *driver, uint64_t number, const char *bound, const char *copies)
{
    uint8_t bytes[128];
    const struct span arguments[] = {span_string(bound), span_string(copies)};
    driver_step(driver, 1, driver_update(bytes, sizeof bytes, 1, 1, number, 230, arguments, 2));
    driver_pump(driver);
    driver_step(driver, 1, (struct event){.kind = EVENT_TIMEOUT, .timeout = {.name = TWO_GENERALS_TIMER}});
    driver_pump(driver);
}

/* With loss p and c copies the one message of r = 1 is lost with p^c: disagreement falls, and never is impossible. */
static void copies_make_it_rarer(void **state)
{
    (void)state;
    enum { PLANS = 40000 };
    static const char *const copies[] = {"1", "2", "3", "4"};
    double expected = PLANS;
    for (size_t c = 0; c < sizeof copies / sizeof copies[0]; c++) {
        struct camp camp = {0};
        uint32_t disagreements = 0;
        pitch(&camp);
        camp.driver.by_hand = true;
        camp.driver.lose = loses_by_chance;
        expected /= LOSS_ONE_IN;
        for (uint64_t number = 1; number <= PLANS; number++) {
            struct two_generals_plan own, heard;
            plan_with_copies(&camp.driver, number, "1", copies[c]);
            two_generals_proposed(camp.driver.members[0].self, &own);
            two_generals_heard(camp.driver.members[1].self, &heard);
            assert_true(own.attacks && own.dawned);
            disagreements += heard.number != own.number || !heard.attacks;
        }
        assert_true(disagreements > expected * 0.8 && disagreements < expected * 1.25);
        strike(&camp);
    }
}

static void what_is_no_plan_is_refused(void **state)
{
    (void)state;
    static const char *const words[] = {"65", "-1", "soon"};
    struct camp camp = {0};
    pitch(&camp);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        driver_request(&camp.driver, 1, ++camp.plans, 230, span_string(words[i]));
        assert_true(driver_settle(&camp.driver));
        const struct driver_answer *answer = driver_answer(&camp.driver, 1, camp.plans);
        assert_true(answer != NULL && answer->kind == REPLY_REFUSED);
    }
    driver_request(&camp.driver, 1, ++camp.plans, 230, span_string("3"));
    driver_request(&camp.driver, 1, ++camp.plans, 230, span_string("3"));
    assert_true(driver_settle(&camp.driver));
    assert_non_null(driver_answer(&camp.driver, 1, camp.plans));
    assert_memory_equal(driver_answer(&camp.driver, 1, camp.plans)->text, "BUSY", 4);
    strike(&camp);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reliable_messengers_are_enough),
        cmocka_unit_test(every_bound_has_its_run),
        cmocka_unit_test(copies_make_it_rarer),
        cmocka_unit_test(what_is_no_plan_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
