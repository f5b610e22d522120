/* The rules of session messages and of loss recovery in Floyd et al. (1997). Node 1 sends. */
#include "lib/protocol/cast/srm.h"

#include "contract/settings.h"
#include "lib/protocol/cast/reliable_testing.h"

enum { REQUEST = RELIABLE_OWN, TIMER_REQUEST = 1, MEMBERS = 9, C1 = 2, C2 = 3 };

/* Node 2 hears a message of another member. Returns how long it then waits to ask, in nanoseconds. */
static int64_t wait_after(struct group *group, uint32_t from, uint16_t type, const void *body)
{
    const struct event_message message = {.from = {.node = from}, .type = type, .body = body};
    driver_event(&group->driver, 2, (struct event){.kind = EVENT_MESSAGE, .message = message});
    return driver_timer_at(driver_member(&group->driver, 2), TIMER_REQUEST) - group->driver.now_ns;
}

/* Loss recovery: the interval of the request timer, its back-off, and the requests that cause none. */
static void the_wait_follows_the_distance_and_doubles_for_a_request_but_not_for_its_duplicates(void **state)
{
    (void)state;
    struct group *group = group_begin(&srm_protocol, MEMBERS, NULL);
    const int64_t d = NS_PER_MS;
    int64_t sent_ns = group->driver.now_ns + group->driver.wall_ahead_ns - d;
    const struct srm_request request = {1, 1, .number = 1};
    assert_int_equal(srm_request_spread(MEMBERS), C2);
    assert_in_range(wait_after(group, 1, RELIABLE_SESSION, &(struct reliable_session){1, 1, 1, 1, sent_ns}), C1 * d,
                    (C1 + C2) * d);
    int64_t wait_ns = wait_after(group, 3, REQUEST, &request);
    assert_in_range(wait_ns, 2 * C1 * d, 2 * (C1 + C2) * d);
    assert_int_equal(wait_after(group, 4, REQUEST, &request), wait_ns);
    group->driver.now_ns += wait_ns / 2;
    assert_in_range(wait_after(group, 4, REQUEST, &request), 4 * C1 * d, 4 * (C1 + C2) * d);
}

/* While the sender hears none, for as long as the first timers run: two rounds at most. */
static uint32_t requests_for_a_loss_by_all(const char *rule)
{
    struct group *group = group_begin(&srm_protocol, MEMBERS, rule);
    group_send(group, 1, 1, UINT32_MAX);
    group->deaf = 1 << 1;
    group_send(group, 1, 1, 0);
    group_wait(group, C1 + C2);
    uint32_t requests = group->sends[0][REQUEST];
    group->deaf = 0;
    group_wait(group, 10);
    assert_int_equal(group_delivered(group, MEMBERS), 2);
    assert_int_equal(group->sends[0][RELIABLE_REPAIR], 1);
    return requests;
}

/* Loss recovery: a request suppresses the others. */
static void one_request_and_one_repair_serve_all(void **state)
{
    (void)state;
    assert_in_range(requests_for_a_loss_by_all(NULL), 1, 2);
    assert_true(requests_for_a_loss_by_all("no-back-off") >= MEMBERS - 1);
}

static uint64_t delivered_after_the_sender_died(const char *rule)
{
    struct group *group = group_begin(&srm_protocol, MEMBERS, rule);
    group_send(group, 1, 1, 1 << 2);
    driver_crash(&group->driver, 1);
    group_wait(group, 100);
    assert_int_equal(group->sends[0][RELIABLE_REPAIR], group_delivered(group, 2));
    return group_delivered(group, 2);
}

/* Session messages show the loss of the last message; any member that has it repairs, and suppresses the others. */
static void a_message_outlives_its_sender(void **state)
{
    (void)state;
    assert_int_equal(delivered_after_the_sender_died(NULL), 1);
    assert_int_equal(delivered_after_the_sender_died("no-session"), 0);
    assert_int_equal(delivered_after_the_sender_died("sender-alone-repairs"), 0);
}

/* Node 2 has missed a whole window. Each later message pushes the first missing one out, and comes before the shortest
 * wait for a request is over. */
static void a_window_that_moves_on_does_not_put_off_the_request(void **state)
{
    (void)state;
    struct group *group = group_begin(&srm_protocol, 3, NULL);
    group_send(group, 1, 1, 0);
    group_wait(group, 2);
    group_send(group, 1, WINDOW, 1 << 2);
    const int64_t d = BEAT_MS * NS_PER_MS / 128;
    for (uint32_t i = 0; i < 40; i++) {
        group_send(group, 1, 1, i % 2 == 0 ? 0 : 1 << 2);
        driver_advance(&group->driver, d * 9 / 10);
    }
    assert_true(group->sends[2][REQUEST] > 0);
    group_wait(group, 10);
    assert_true(group->lost[2] < 20);
}

/* Loss recovery: duplicate requests cause no second repair. */
static void requests_are_ignored_for_three_distances_after_a_repair(void **state)
{
    (void)state;
    struct group *group = group_begin(&srm_protocol, 3, NULL);
    group_send(group, 1, 1, 0);
    group->deaf = UINT32_MAX;
    const struct srm_request from_afar = {1, 1, .number = 1, .sent_ns = INT64_MIN}; /* a distance is a heartbeat */
    const struct event_message message = {.from = {.node = 2}, .type = REQUEST, .body = &from_afar};
    for (uint32_t beats = 0; beats < 5; beats++) {
        driver_event(&group->driver, 1, (struct event){.kind = EVENT_MESSAGE, .message = message});
        group_wait(group, 1);
        assert_int_equal(group->sends[1][RELIABLE_REPAIR], beats < 4 ? 1 : 2);
    }
}

/* Session messages take a share that does not grow with the group. */
static void all_receivers_together_send_a_session_a_heartbeat(void **state)
{
    (void)state;
    struct group *group = group_begin(&srm_protocol, MEMBERS, NULL);
    group_send(group, 1, 1, 0);
    group_wait(group, 1000);
    assert_int_equal(group->sends[1][RELIABLE_SESSION], 1000);
    assert_in_range(group->sends[0][RELIABLE_SESSION] - 1000, 750, 1000);
}

/* Local recovery. Node 5 is alone at its site. */
static void a_site_repairs_what_it_can_and_asks_all_for_the_rest(void **state)
{
    (void)state;
    struct group *group = group_begin_with(&srm_protocol, 5, "sites=aabbc");
    group_send(group, 1, 1, 1 << 4);
    group_wait(group, 20);
    assert_int_equal(group_delivered(group, 4), 1);
    assert_int_equal(group->heard[1][REQUEST] + group->heard[1][RELIABLE_REPAIR], 0);
    group_send(group, 1, 1, 1 << 3 | 1 << 4);
    group_wait(group, 20);
    group_send(group, 1, 1, 1 << 5);
    group_wait(group, 20);
    for (uint32_t node = 2; node <= 5; node++)
        assert_int_equal(group_delivered(group, node), 3);
}

static void settings_that_cannot_work_are_refused(void **state)
{
    (void)state;
    static const char *const wrong[] = {"C1=0", "C2=-1", "D1=1001", "D2=x", "sites=ab", "sites=abca", "sites=a1b"};
    struct group_spec spec = driver_spec(&srm_protocol, 1, 3, 0);
    char why[200];
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        spec.settings = wrong[i];
        assert_int_not_equal(spec_check_settings(&spec, why, sizeof why), 0);
    }
    spec.settings = "C1=1 C2=0 D1=0 D2=0 sites=aba";
    assert_int_equal(spec_check_settings(&spec, why, sizeof why), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_wait_follows_the_distance_and_doubles_for_a_request_but_not_for_its_duplicates),
        cmocka_unit_test(one_request_and_one_repair_serve_all),
        cmocka_unit_test(a_message_outlives_its_sender),
        cmocka_unit_test(a_window_that_moves_on_does_not_put_off_the_request),
        cmocka_unit_test(requests_are_ignored_for_three_distances_after_a_repair),
        cmocka_unit_test(all_receivers_together_send_a_session_a_heartbeat),
        cmocka_unit_test(a_site_repairs_what_it_can_and_asks_all_for_the_rest),
        cmocka_unit_test(settings_that_cannot_work_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
