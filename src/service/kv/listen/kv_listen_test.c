/* Subscriptions as state, and the limits of notices. What clients see is in front/resp/listen/listener_test.c. */
#include "service/kv/kv_test.h"

static bool listens(void *context, struct asker_id *out)
{
    *out = *(struct asker_id *)context;
    return true;
}

static struct notices deliver(struct kv_test *test, uint32_t node, uint8_t wanted, const char *line)
{
    const struct voice voice = {.context = &(struct asker_id){node, 7}, .listen = listens};
    struct delivery delivery = {.index = ++test->index, .time_ns = test->now_ns, .asked_here = wanted != 0};
    struct service_out out = {.reply = &test->reply, .voice = &voice, .notices_wanted = wanted};
    buffer_clear(&test->command);
    buffer_clear(&test->reply);
    kv_test_encode(&test->command, line);
    assert_true(command_open(buffer_span(&test->command), &delivery.command));
    kv_service.deliver(test->kv, &delivery, &out);
    return out.notices;
}

static void leave(struct kv_test *test, uint32_t node)
{
    const struct news news = {.kind = NEWS_LEFT, .index = ++test->index, .left = {node, 7}};
    kv_service.hear(test->kv, &news, &(struct service_out){0});
}

static void subscriptions_are_restored_and_leave_nothing(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start(), *copy = kv_test_start();
    deliver(test, 1, 0, "SUBSCRIBE a \"\"");
    deliver(test, 2, 0, "SUBSCRIBE a");
    deliver(test, 2, 0, "PSUBSCRIBE ?");
    deliver(test, 2, 0, "SSUBSCRIBE a");
    struct buffer bytes;
    buffer_init(&bytes, test->other);
    kv_test_checkpoint(test, &bytes, 64);
    assert_true(kv_test_restore(copy, buffer_span(&bytes), 7));
    copy->index = test->index;
    expect(copy, "PUBLISH a m", ":3|");
    leave(copy, 2);
    expect(copy, "PUBLISH a m", ":1|");
    leave(copy, 1);
    assert_int_equal(copy->kv->bytes, 0);
    assert_non_null(strstr(kv_test_run(copy, "SUBSCRIBE a"), "cannot listen"));
    kv_test_free(test);
    kv_test_free(copy);
}

static void members_agree_whoever_is_listened_to(void **state)
{
    (void)state;
    static const char *const lines[] = {"SUBSCRIBE a b c", "SET k v", "PUBLISH a m", "FLUSHALL", "UNSUBSCRIBE"};
    struct kv_test *heard = kv_test_start(), *unheard = kv_test_start();
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        assert_true(deliver(heard, 1, WANTS_MESSAGES | WANTS_KEYS, lines[i]).list.size > 0);
        assert_int_equal(deliver(unheard, 1, 0, lines[i]).list.size, 0);
        assert_true(span_equal(buffer_span(&heard->reply), buffer_span(&unheard->reply)));
        assert_int_equal(kv_service.digest(heard->kv), kv_service.digest(unheard->kv));
    }
    kv_test_free(heard);
    kv_test_free(unheard);
}

static void limits_are_told(void **state)
{
    (void)state;
    static char line[1 << 20];
    struct kv_test *test = kv_test_new(8 << 20, 0);
    snprintf(line, sizeof line, "PUBLISH a %0600000d", 0);
    assert_true(deliver(test, 1, WANTS_MESSAGES, line).missed);
    assert_false(deliver(test, 1, WANTS_MESSAGES, "PUBLISH a m").missed);
    snprintf(line, sizeof line, "PSUBSCRIBE *%030000d", 1);
    deliver(test, 1, 0, line);
    snprintf(line, sizeof line, "PUBLISH %0100000d m", 0);
    assert_non_null(strstr(kv_test_run(test, line), "limit of 2^31"));
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(subscriptions_are_restored_and_leave_nothing),
        cmocka_unit_test(members_agree_whoever_is_listened_to),
        cmocka_unit_test(limits_are_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
