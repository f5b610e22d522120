/* A broker whose memory is short: who waits, who is refused, and what gives way. */
#include "service/broker/broker_testing.h"
#include "service/row_contents.h"

static int set_up(void **state)
{
    static struct rig rig;
    rig_open(&rig);
    join(&rig, 1, connecting(1, "publisher"), NULL, 0);
    *state = &rig;
    return 0;
}

static int tear_down(void **state)
{
    rig_close(*state);
    return 0;
}

static void a_step_waits_for_memory_and_none_overtakes_it(void **state)
{
    struct rig *rig = *state;
    struct broker_step dying = connecting(3, "b");
    dying.connect.has_will = true;
    dying.message = publishing(0, "t", filler(5000), 1).message;
    join(rig, 2, connecting(2, "a"), "t", 1);
    join(rig, 3, dying, NULL, 0);
    grant(rig, 8000, 1 << 20);
    rig_add(rig, publishing(1, "t", "first", 1));
    rig_add(rig, publishing(1, "t", filler(5000), 1));
    size_t sent = rig->steps.size;
    assert_int_equal(rig_send(rig, 1, BROKER_OP_STEPS), BROKER_WAITS);
    assert_true(broker_batch_append(&rig->command, BROKER_OP_STEPS, rig->links[1].tie, rig->links[1].position + sent,
                                    buffer_span(&rig->steps)));
    assert_int_equal(rig_deliver(rig, 1, false).done, 0);
    rig_end_link(rig, 3);
    rig_wait(rig, 100);
    assert_heard(rig, 2, "2 publish 1 t=first q1; ");
    grant(rig, 1 << 20, 1 << 20);
    send_all(rig, 1);
    rig_wait(rig, 100);
    assert_heard(rig, 2, "2 publish 2 t=xxxxxxxxxxxxxxxx q1; 2 publish 3 t=xxxxxxxxxxxxxxxx q1; ");
}

static void full_memory_refuses_publishers_and_lets_subscribers_drain(void **state)
{
    struct rig *rig = *state;
    struct broker_step old = connecting(3, "old");
    old.connect.closes_on_failure = true;
    join(rig, 2, connecting(2, "a"), "t", 1);
    join(rig, 3, old, NULL, 0);
    rig_step(rig, 2, plain(BROKER_DISCONNECT, 2, 0));
    rig_step(rig, 1, publishing(1, "t", filler(5000), 1));
    grant(rig, rig_status(rig).bytes, rig_status(rig).bytes);
    forget(rig);
    rig_step(rig, 1, publishing(1, "t", "", 1));
    rig_step(rig, 1, connecting(5, "new"));
    rig_step(rig, 3, publishing(3, "t", "", 1));
    assert_heard(rig, 1, "1 puback 1 x97; 5 connected x97; ");
    assert_heard(rig, 3, "3 closed x97; ");
    rig_add(rig, connecting(4, "a"));
    add_subscribe(rig, 4, "t", 1);
    add_subscribe(rig, 4, "u", 1);
    rig_step(rig, 2, plain(BROKER_PUBACK, 4, 1));
    rig_step(rig, 1, publishing(1, "t", "more", 1));
    assert_heard(rig, 2,
                 "4 connected present dropped0; 4 publish 1 t=xxxxxxxxxxxxxxxx q1; 4 subscribed 1 x01; "
                 "4 subscribed 1 x97; 4 publish 2 t=more q1; ");
}

static void visit(struct rig *rig, uint64_t connection, const char *client)
{
    struct broker_step step = connecting(connection, client);
    step.connect.expiry_s = 0;
    rig_step(rig, 2, step);
}

static void a_full_broker_admits_a_few_clients_to_delete_retained_messages(void **state)
{
    struct rig *rig = *state;
    struct broker_step kept = publishing(1, "t", filler(5000), 0), empty = publishing(6, "t", "", 0);
    kept.message.retain = empty.message.retain = true;
    rig_step(rig, 1, kept);
    grant(rig, rig_status(rig).bytes - 100, rig_status(rig).bytes - 100);
    for (uint64_t connection = 2; connection <= 5; connection++)
        visit(rig, connection, (char[]){(char)('a' + connection), '\0'});
    forget(rig);
    visit(rig, 6, "cleaner");
    assert_heard(rig, 2, "6 connected x97; ");
    rig_check(rig);

    rig_step(rig, 2, plain(BROKER_DISCONNECT, 2, 0));
    visit(rig, 6, "cleaner");
    rig_step(rig, 2, empty);
    assert_int_equal(rig_status(rig).retained, 0);
}

static void one_absent_session_does_not_fill_the_memory(void **state)
{
    enum { BYTES_MAX = 1 << 20, SIZE = 10000, COUNT = 200 };
    struct rig *rig = *state;
    join(rig, 2, connecting(2, "a"), "#", 1);
    rig_end_link(rig, 2);
    grant(rig, BYTES_MAX, BYTES_MAX);
    for (int i = 0; i < COUNT; i++) {
        rig_step(rig, 1, publishing(1, "t", filler(SIZE), 1));
        assert_heard(rig, 1, "1 puback 1; ");
    }
    assert_int_equal(rig_status(rig).queued, BYTES_MAX / BROKER_QUEUE_PARTS / SIZE + 1);
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], COUNT - rig_status(rig).queued);
}

/* The nodes grant no more than `most`, and time passes so that the broker may ask again. Returns how often it asked. */
static unsigned publish_many(struct rig *rig, int count, uint64_t most, uint64_t share)
{
    unsigned wants = 0;
    for (int i = 0; i < count; i++) {
        rig_add(rig, publishing(1, "t", filler(1000), 1));
        for (; rig_send(rig, 1, BROKER_OP_STEPS) == BROKER_WAITS; wants++) {
            uint64_t wanted = broker_service.memory(rig->self)->wanted_bytes;
            grant(rig, wanted < most ? wanted : most, share);
        }
        assert_heard(rig, 1, "1 puback 1; ");
        rig_wait(rig, 100);
    }
    return wants;
}

static void fill_one_queue_beside_full_groups(struct rig *rig, const char *filter)
{
    enum { SHARE = 1 << 20, RESERVE = SHARE / 16 };
    join(rig, 2, connecting(2, "absent"), filter, 1);
    rig_end_link(rig, 2);
    grant(rig, RESERVE, SHARE);
    assert_in_range(publish_many(rig, 200, RESERVE, SHARE), 1, 20);
    assert_in_range(rig_status(rig).bytes, RESERVE / 2, RESERVE / 2 + 2000);
    join(rig, 3, connecting(3, "device"), "u", 1);
    rig_step(rig, 1, publishing(1, "u", filler(20000), 1));
    assert_heard(rig, 1, "1 puback 1; ");
    assert_heard(rig, 3, "3 publish 1 u=xxxxxxxxxxxxxxxx q1; ");
    /* The other groups have freed their memory. */
    rig_wait(rig, 1001);
    uint64_t dropped = rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL];
    (void)publish_many(rig, 200, SHARE, SHARE);
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], dropped);
}

static void one_absent_session_does_not_fill_the_reserve(void **state)
{
    fill_one_queue_beside_full_groups(*state, "t");
}

/* As that of a route whose target is full. */
static void a_long_queue_has_publishers_refused_and_drops_nothing(void **state)
{
    enum { SHARE = 1 << 20, RESERVE = SHARE / 16 };
    struct rig *rig = *state;
    struct broker_step route = connecting(2, "route");
    route.connect.queue_max = BROKER_LONG_QUEUE;
    join(rig, 2, route, "t", 1);
    rig_end_link(rig, 2);
    grant(rig, RESERVE, SHARE);
    (void)publish_many(rig, 45, RESERVE, SHARE);
    rig_add(rig, publishing(1, "t", filler(30000), 1));
    while (rig_send(rig, 1, BROKER_OP_STEPS) == BROKER_WAITS)
        grant(rig, RESERVE, SHARE);
    assert_heard(rig, 1, "1 puback 1 x97; ");
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], 0);
}

static void one_absent_member_of_a_share_does_not_fill_the_reserve(void **state)
{
    fill_one_queue_beside_full_groups(*state, "$share/g/t");
}

static struct broker_step connecting_whole(uint64_t connection, const char *client)
{
    struct broker_step step = connecting(connection, client);
    step.connect.queue_max = BROKER_WHOLE_QUEUE;
    return step;
}

/* Returns how many of the messages are acknowledged before the first is refused. */
static uint64_t publish_until_full(struct rig *rig, size_t size)
{
    for (uint64_t count = 0;; count++) {
        rig_step(rig, 1, publishing(1, "t", filler(size), 1));
        if (strcmp(text_take(&rig->links[1].heard), "1 puback 1; ") != 0)
            return count;
        assert_int_equal(rig_status(rig).queued, count + 1);
    }
}

static void only_the_memory_bounds_a_queue(void **state)
{
    enum { BYTES_MAX = 1 << 20, SIZE = 10000 };
    struct rig *rig = *state;
    struct row_contents contents;
    join(rig, 2, connecting_whole(2, "a"), "#", 1);
    rig_end_link(rig, 2);
    grant(rig, BYTES_MAX, BYTES_MAX);
    uint64_t count = publish_until_full(rig, SIZE);
    assert_in_range(count, BYTES_MAX / SIZE - 2, BYTES_MAX / SIZE);
    row_store_contents(rig->self, &contents);
    assert_true(contents.queues[0].is_away && contents.queues[0].messages == count);
    assert_int_equal(contents.queues[1].messages, 0);
}

static void a_session_from_before_the_level_loses_the_former_default_limit(void **state)
{
    enum { BYTES_MAX = 1 << 20, SIZE = 10000 };
    struct rig *rig = *state;
    struct broker_step limited = connecting(3, "limited");
    limited.connect.queue_max = 1;
    rig->delivery.level = LEVEL_WHOLE_QUEUES - 1;
    join(rig, 2, connecting(2, "a"), "t", 1);
    join(rig, 2, limited, "u", 1);
    rig_end_link(rig, 2);
    rig->delivery.level = LEVEL_WHOLE_QUEUES;
    grant(rig, BYTES_MAX, BYTES_MAX);
    assert_in_range(publish_until_full(rig, SIZE), BYTES_MAX / SIZE - 2, BYTES_MAX / SIZE);
    rig_step(rig, 1, publishing(1, "u", "kept", 1));
    rig_step(rig, 1, publishing(1, "u", "dropped", 1));
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], 1);
}

static void a_full_broker_still_publishes_a_will(void **state)
{
    struct rig *rig = *state;
    struct broker_step dying = connecting(3, "b");
    dying.connect.has_will = true;
    dying.message = publishing(0, "t", filler(1000), 1).message;
    join(rig, 3, dying, NULL, 0);
    join(rig, 2, connecting_whole(2, "a"), "t", 1);
    rig_end_link(rig, 2);
    grant(rig, 1 << 16, 1 << 16);
    uint64_t count = publish_until_full(rig, 100);
    rig_end_link(rig, 3);
    rig_wait(rig, 100);
    assert_int_equal(rig_status(rig).queued, count + 1);
}

static void a_long_queue_ends_in_steps_and_its_share_gets_it_all(void **state)
{
    enum { COUNT = 12000 };
    struct rig *rig = *state;
    struct broker_step anew = connecting_whole(4, "a");
    anew.connect.clean_start = true;
    join(rig, 2, connecting_whole(2, "a"), "t", 1);
    add_subscribe(rig, 2, "$share/g/t", 1);
    rig_step(rig, 2, plain(BROKER_DISCONNECT, 2, 0));
    for (int i = 0; i < COUNT; i++)
        rig_add(rig, publishing(1, "t", "", 1));
    send_all(rig, 1);
    join(rig, 3, connecting_whole(3, "heir"), "$share/g/t", 1);
    rig_step(rig, 3, plain(BROKER_DISCONNECT, 3, 0));
    rig_step(rig, 2, anew);
    assert_in_range(rig_status(rig).dropped[BROKER_DROP_SESSION_ENDED], 1, COUNT / 2);
    rig_check(rig);
    rig_wait(rig, 100);
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_SESSION_ENDED], COUNT);
    assert_int_equal(rig_status(rig).queued, COUNT);
}

/* Absent sessions fill the memory with messages that expire after ten seconds. The first queue begins with one that has
 * been sent, and one that never expires. */
static void fill_and_let_expire(struct rig *rig)
{
    static const char *const names[] = {"a", "b", "c", "d", "e"};
    enum { BYTES_MAX = 1 << 20, SIZE = 10000, SESSIONS = sizeof names / sizeof *names };
    for (size_t i = 0; i < SESSIONS; i++)
        join(rig, 2, connecting(2 + i, names[i]), names[i], 1);
    struct broker_step step = publishing(1, "a", "sent", 1);
    step.message.expires = true;
    step.message.expiry_s = 10;
    rig_step(rig, 1, step);
    rig_end_link(rig, 2);
    rig_step(rig, 1, publishing(1, "a", "lasts", 1));
    grant(rig, BYTES_MAX, BYTES_MAX);
    forget(rig);
    step.message.payload = span_string(filler(SIZE));
    for (size_t i = 0; i < BYTES_MAX / SIZE; i++) {
        step.message.topic = span_string(names[i % SESSIONS]);
        rig_step(rig, 1, step);
    }
    forget(rig);
    rig_wait(rig, 10000);
    rig_step(rig, 1, step);
    assert_heard(rig, 1, "1 puback 1 x97; ");
    rig_wait(rig, 1);
}

static void expired_messages_give_way_to_a_publisher(void **state)
{
    struct rig *rig = *state;
    fill_and_let_expire(rig);
    for (int i = 0; i < 2; i++) {
        rig_step(rig, 1, publishing(1, "e", filler(100000), 1));
        assert_heard(rig, 1, "1 puback 1; ");
        rig_check(rig);
    }
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], 0);
    rig_step(rig, 3, connecting(9, "a"));
    assert_non_null(
        strstr(text_take(&rig->links[3].heard), "9 publish 1 a=sent q1 dup ttl0; 9 publish 2 a=lasts q1; "));
}

static void a_restored_member_drops_the_same_expired_messages(void **state)
{
    struct rig *rig = *state;
    struct buffer bytes = {.heap = rig->outer_heap};
    fill_and_let_expire(rig);
    broker_service.checkpoint_begin(rig->self);
    while (broker_service.checkpoint_next(rig->self, &bytes, 1 << 20))
        continue;
    broker_service.checkpoint_end(rig->self);
    void *twin = broker_service.create(rig->heap, &rig->spec);
    broker_service.restore_begin(twin);
    assert_true(broker_service.restore_next(twin, buffer_span(&bytes)) && broker_service.restore_end(twin));
    const uint64_t index = rig->delivery.index, position = rig->links[1].position;
    void *const members[] = {rig->self, twin};
    for (size_t i = 0; i < 2; i++) {
        rig->self = members[i];
        rig->delivery.index = index;
        rig->links[1].position = position;
        rig_add(rig, publishing(1, "d", filler(100000), 1));
        rig_step(rig, 1, publishing(1, "e", filler(100000), 1));
        assert_heard(rig, 1, "1 puback 1; 1 puback 1; ");
    }
    assert_int_equal(broker_service.digest(members[0]), broker_service.digest(twin));
}

static void expired_messages_give_way_to_a_session_and_its_subscriptions(void **state)
{
    struct rig *rig = *state;
    fill_and_let_expire(rig);
    rig_add(rig, connecting(9, filler(20000)));
    add_subscribe(rig, 9, filler(20000), 1);
    send_all(rig, 3);
    assert_heard(rig, 3, "9 connected; 9 subscribed 1 x01; ");
}

/* One large message expires, among so many that last that samples would not find it. */
static void hide_an_expiring_message(struct rig *rig)
{
    struct broker_step step = publishing(1, "t", filler(100000), 1);
    step.message.expires = true;
    step.message.expiry_s = 1;
    join(rig, 2, connecting(2, "a"), "t", 1);
    rig_end_link(rig, 2);
    for (int i = 0; i < 5000; i++) {
        rig_step(rig, 1, i == 4000 ? step : publishing(1, "t", "lasts", 1));
        forget(rig);
    }
}

static void a_rare_expired_message_gives_way_too(void **state)
{
    struct rig *rig = *state;
    struct broker_step step = publishing(1, "r", filler(50000), 1);
    struct row_contents contents;
    step.message.retain = true;
    hide_an_expiring_message(rig);
    grant(rig, rig_status(rig).bytes, rig_status(rig).bytes);
    rig_step(rig, 1, step);
    assert_heard(rig, 1, "1 puback 1 x97; ");
    row_store_contents(rig->self, &contents);
    assert_true(contents.refuses && contents.kinds[1].count == 5000 && strcmp(contents.queues[0].client, "a") == 0);
    rig_wait(rig, 1001);
    rig_step(rig, 1, step);
    assert_heard(rig, 1, "1 puback 1 x10; ");
    row_store_contents(rig->self, &contents);
    assert_true(!contents.refuses && contents.kinds[1].count == 4999);
    assert_in_range(contents.kinds[2].bytes, 50000, 51000);
}

static void expired_messages_leave_their_memory_to_other_groups(void **state)
{
    struct rig *rig = *state;
    hide_an_expiring_message(rig);
    uint64_t bytes = rig_status(rig).bytes;
    grant(rig, 2 * bytes, 2 * bytes);
    rig_wait(rig, 30000);
    assert_true(rig_status(rig).bytes < bytes - 100000 && rig_status(rig).dropped[BROKER_DROP_EXPIRED] == 1);
    rig_check(rig);
}

static void a_subscriber_makes_room_in_its_own_queue(void **state)
{
    struct rig *rig = *state;
    struct broker_step slow = connecting(2, "a"), step = publishing(1, "t", filler(10000), 1);
    slow.connect.receive_max = 1;
    step.message.expires = true;
    join(rig, 2, slow, "t", 1);
    rig_step(rig, 1, step);
    rig_step(rig, 1, step);
    grant(rig, rig_status(rig).bytes, rig_status(rig).bytes);
    rig_wait(rig, 1);
    forget(rig);
    add_subscribe(rig, 2, "u", 1);
    send_all(rig, 2);
    assert_heard(rig, 2, "2 subscribed 1 x01; ");
    assert_int_equal(rig_status(rig).queued, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_step_waits_for_memory_and_none_overtakes_it),
        TEST(full_memory_refuses_publishers_and_lets_subscribers_drain),
        TEST(a_full_broker_admits_a_few_clients_to_delete_retained_messages),
        TEST(one_absent_session_does_not_fill_the_memory),
        TEST(one_absent_session_does_not_fill_the_reserve),
        TEST(a_long_queue_has_publishers_refused_and_drops_nothing),
        TEST(one_absent_member_of_a_share_does_not_fill_the_reserve),
        TEST(only_the_memory_bounds_a_queue),
        TEST(a_session_from_before_the_level_loses_the_former_default_limit),
        TEST(a_full_broker_still_publishes_a_will),
        TEST(a_long_queue_ends_in_steps_and_its_share_gets_it_all),
        TEST(expired_messages_give_way_to_a_publisher),
        TEST(a_restored_member_drops_the_same_expired_messages),
        TEST(expired_messages_give_way_to_a_session_and_its_subscriptions),
        TEST(a_rare_expired_message_gives_way_too),
        TEST(expired_messages_leave_their_memory_to_other_groups),
        TEST(a_subscriber_makes_room_in_its_own_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
