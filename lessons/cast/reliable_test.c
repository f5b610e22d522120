/* What all reliable multicasts do alike: requests, lives, and messages that make no sense. */
#include "base/test_seed.h"
#include "lessons/cast/ack_multicast.h"
#include "lib/protocol/cast/nak_multicast.h"
#include "lib/protocol/cast/reliable_testing.h"
#include "lib/protocol/cast/srm.h"

static const struct protocol *const protocols[] = {&ack_multicast_protocol, &nak_multicast_protocol, &srm_protocol,
                                                   &hierarchical_multicast_protocol};
enum { PROTOCOLS = sizeof protocols / sizeof protocols[0] };

static void a_request_that_comes_again_is_sent_once(void **state)
{
    (void)state;
    struct group *group = group_begin(&nak_multicast_protocol, 2, NULL);
    group_send(group, 1, 1, 0);
    group->numbers[1] = 0;
    group_send(group, 1, 2, 0);
    assert_int_equal(group_delivered(group, 2), 2);
}

static void no_request_overtakes_one_that_was_given_back(void **state)
{
    (void)state;
    struct group *group = group_begin(&ack_multicast_protocol, 2, NULL);
    group_send(group, 1, WINDOW + 1, 1 << 2);
    group_wait(group, 2);
    group_send(group, 1, 1, 0);
    assert_int_equal(group_delivered(group, 2), WINDOW);
    group->numbers[1] = WINDOW;
    group_send(group, 1, 2, 0);
    assert_int_equal(group_delivered(group, 2), WINDOW + 2);
}

static const char *answer_to(uint32_t self, size_t size)
{
    static uint32_t nodes[RELIABLE_SENDERS_MAX + 1];
    static uint8_t bytes[RELIABLE_BYTES_MAX + 1];
    struct group *group = group_begin(&srm_protocol, 1, NULL);
    struct driver_member member = {.spec = driver_member(&group->driver, 1)->spec, .memory = group->driver.memory};
    for (uint32_t i = 0; i <= RELIABLE_SENDERS_MAX; i++)
        nodes[i] = i + 1;
    member.spec.members = nodes;
    member.spec.member_count = RELIABLE_SENDERS_MAX + 1;
    member.spec.self = self;
    driver_member_create(&member, 1);
    struct event_request request = {REQUEST_UPDATE, .first_number = 1, .count = 1, .bytes = span_of(bytes, size)};
    driver_member_step(&member, &(struct event){.kind = EVENT_REQUEST, .request = request});
    const struct effect *first = member.runner.effects.list;
    return first->kind == EFFECT_REPLY && first->reply.kind == REPLY_REFUSED ? (const char *)first->reply.bytes.data
                                                                             : "";
}

static void a_refusal_names_its_limit(void **state)
{
    (void)state;
    assert_string_equal(answer_to(RELIABLE_SENDERS_MAX, RELIABLE_BYTES_MAX), "");
    assert_non_null(strstr(answer_to(1, RELIABLE_BYTES_MAX + 1), "16 KiB"));
    assert_non_null(strstr(answer_to(RELIABLE_SENDERS_MAX + 1, 100), "first 16 members"));
}

static void a_sender_that_restarts_counts_from_one_and_a_receiver_accounts_for_all(void **state)
{
    (void)state;
    for (int i = 0; i < PROTOCOLS; i++) {
        struct group *group = group_begin(protocols[i], 3, NULL);
        group_send(group, 1, 2, 0);
        driver_crash(&group->driver, 1);
        driver_restart(&group->driver, 1, START_RESTARTED);
        group->numbers[1] = 0;
        group_send(group, 1, 2 * WINDOW, 0);
        assert_int_equal(group_delivered(group, 2), 2 + 2 * WINDOW);
        driver_crash(&group->driver, 3);
        driver_restart(&group->driver, 3, START_RESTARTED);
        group_send(group, 1, 1, 0);
        group_wait(group, 20);
        assert_true(group->lost[3] > WINDOW);
        assert_int_equal(group->lost[3] + group_delivered(group, 3), 2 * WINDOW + 1);
    }
}

static uint64_t odd_number(struct random *random)
{
    uint64_t small = random_below(random, 3 * WINDOW);
    return random_chance(random, 9, 10) ? small : (UINT64_MAX >> random_below(random, 4)) - small;
}

/* Fields are those of a session, which covers all others but the bundle. */
static void no_message_breaks_a_member(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("reliable_test"));
    for (int round = 0; round < 10 * PROTOCOLS; round++) {
        struct group *group = group_begin(protocols[round % PROTOCOLS], 5, NULL);
        group->deaf = UINT32_MAX;
        uint8_t bytes[128];
        struct span bundle = driver_update(bytes, sizeof bytes, 2, 1, 1, 0, NULL, 0).request.bytes;
        for (int i = 0; i < 300; i++) {
            struct reliable_session words = {(uint32_t)random_below(&random, 7), random_below(&random, 3),
                                             odd_number(&random), odd_number(&random), (int64_t)random_u64(&random)};
            struct reliable_data data = {words.origin, words.life, words.first, bundle};
            data.bundle.size -= random_chance(&random, 1, 10);
            struct event_message message = {.from = {.node = (uint32_t)random_below(&random, 7)},
                                            .type = (uint16_t)random_below(&random, MESSAGE_TYPES)};
            const struct message_table *table = &protocols[round % PROTOCOLS]->messages;
            const struct message_type *type = message_type_of(table, message.type);
            bool has_bundle = type != NULL && type->fields == table->types[RELIABLE_DATA].fields;
            message.body = has_bundle || message.type <= RELIABLE_REPAIR ? (const void *)&data : &words;
            driver_event(&group->driver, 1, (struct event){.kind = EVENT_MESSAGE, .message = message});
            group_send(group, 1, i % 20 == 0, 0);
            group_wait(group, i % 10 == 0);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_that_comes_again_is_sent_once),
        cmocka_unit_test(no_request_overtakes_one_that_was_given_back),
        cmocka_unit_test(a_refusal_names_its_limit),
        cmocka_unit_test(a_sender_that_restarts_counts_from_one_and_a_receiver_accounts_for_all),
        cmocka_unit_test(no_message_breaks_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
