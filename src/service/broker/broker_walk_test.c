/* Subscriptions with many retained messages, which come in steps (broker_walk.c). */
#include <stdlib.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "service/broker/broker_testing.h"

enum { TOPICS = 6000, STEP_KIB = 16, NODE = 2 };

/* The subscriber and its front. */
static struct reader {
    uint64_t connection;
    unsigned retained[TOPICS], live[TOPICS]; /* how often it has got each */
    unsigned count, live_count, count_at_live;
    uint16_t unacknowledged[1 << 16];
    size_t unacknowledged_count;
    bool walks, is_invited;
} reader;

static void add_retain(struct rig *rig, unsigned number, const char *payload, uint8_t qos)
{
    char topic[16];
    snprintf(topic, sizeof topic, "r/%05u", number);
    struct broker_step step = publishing(1, topic, payload, qos);
    step.message.retain = true;
    rig_add(rig, step);
}

static void hear_publish(const char *event, const char *rest)
{
    unsigned topic = (unsigned)atoi(strstr(rest, "r/") + 2), packet = (unsigned)atoi(rest);
    if (packet != 0)
        reader.unacknowledged[reader.unacknowledged_count++] = (uint16_t)packet;
    if (strstr(event, " dup") != NULL)
        return;
    if (strstr(event, " retain") != NULL) {
        reader.retained[topic]++;
        reader.count++;
        return;
    }
    reader.live[topic]++;
    if (reader.live_count++ == 0)
        reader.count_at_live = reader.count;
}

static void hear(struct rig *rig)
{
    for (char *event = (char *)(uintptr_t)text_take(&rig->links[NODE].heard), *end; (end = strchr(event, ';')) != NULL;
         event = end + 1) {
        *end = '\0';
        const char *rest = strstr(event, "publish ");
        if (rest != NULL)
            hear_publish(event, rest + strlen("publish "));
        if (strstr(event, "walking") != NULL)
            reader.walks = strstr(event, "x02") == NULL;
        reader.is_invited |= strstr(event, "walking x01") != NULL;
    }
    forget(rig);
}

static void connect_reader(struct rig *rig, uint16_t receive_max, uint32_t queue_max)
{
    struct broker_step step = connecting(++reader.connection, "reader");
    step.connect.receive_max = receive_max;
    step.connect.queue_max = queue_max;
    reader.unacknowledged_count = 0;
    reader.walks = reader.is_invited = false;
    rig_step(rig, NODE, step);
    hear(rig);
}

static void subscribe_reader(struct rig *rig, const char *filter, uint8_t qos)
{
    add_subscribe(rig, reader.connection, filter, qos);
    send_all(rig, NODE);
    hear(rig);
}

/* False: the reader owes nothing. */
static bool answer(struct rig *rig)
{
    bool owes = reader.is_invited || reader.unacknowledged_count > 0;
    for (size_t i = 0; i < reader.unacknowledged_count; i++)
        rig_add(rig, plain(BROKER_PUBACK, reader.connection, reader.unacknowledged[i]));
    if (reader.is_invited)
        rig_add(rig, plain(BROKER_GO_ON, reader.connection, STEP_KIB));
    reader.unacknowledged_count = 0;
    reader.is_invited = false;
    send_all(rig, NODE);
    hear(rig);
    return owes;
}

static void finish(struct rig *rig)
{
    while (answer(rig))
        continue;
    assert_false(reader.walks);
    assert_int_equal(rig_status(rig).queued, 0);
}

static void assert_each_came_once(struct rig *rig)
{
    for (unsigned i = 0; i < TOPICS; i++)
        assert_int_equal(reader.retained[i], 1);
    assert_int_equal(rig_status(rig).dropped[BROKER_DROP_QUEUE_FULL], 0);
}

static int set_up(void **state)
{
    static struct rig rig;
    memset(&reader, 0, sizeof reader);
    rig_open(&rig);
    rig_add(&rig, connecting(1, "publisher"));
    for (unsigned i = 0; i < TOPICS; i++)
        add_retain(&rig, i, "old", 1);
    send_all(&rig, 1);
    forget(&rig);
    *state = &rig;
    return 0;
}

static int tear_down(void **state)
{
    rig_close(*state);
    return 0;
}

static void more_than_the_queue_holds_arrive_before_what_is_published_meanwhile(void **state)
{
    struct rig *rig = *state;
    connect_reader(rig, 65535, 100);
    subscribe_reader(rig, "r/+", 1);
    assert_in_range(reader.count, 1, 50);
    rig_step(rig, 1, publishing(1, "r/05999", "live", 1));
    finish(rig);
    assert_each_came_once(rig);
    assert_true(reader.live_count == 1 && reader.count_at_live == TOPICS);
}

static void those_with_qos_0_come_only_as_the_front_asks(void **state)
{
    struct rig *rig = *state;
    connect_reader(rig, 10, 100);
    subscribe_reader(rig, "#", 0);
    assert_true(reader.count == 0 && reader.walks && reader.is_invited);
    rig->links[NODE].pushed_bytes = 0;
    assert_true(answer(rig));
    assert_in_range(rig->links[NODE].pushed_bytes, STEP_KIB << 10, 3 * STEP_KIB << 10);
    finish(rig);
    assert_each_came_once(rig);
}

static void a_filter_that_matches_little_is_searched_in_steps(void **state)
{
    struct rig *rig = *state;
    connect_reader(rig, 10, 100);
    for (unsigned i = TOPICS; i < 5 * TOPICS; i++)
        add_retain(rig, i, "old", 0);
    send_all(rig, 1);
    subscribe_reader(rig, "+/+/none", 1);
    assert_true(reader.is_invited);
    finish(rig);
    assert_int_equal(reader.count, 0);
}

static void they_come_although_the_memory_is_full(void **state)
{
    struct rig *rig = *state;
    connect_reader(rig, 65535, 100000);
    subscribe_reader(rig, "r/#", 1);
    uint64_t bytes = rig_status(rig).bytes;
    grant(rig, 1000, 1000);
    finish(rig);
    assert_each_came_once(rig);
    assert_true(rig_status(rig).bytes < bytes);
}

static void a_repeated_subscription_has_one_walk_which_ends_with_the_session(void **state)
{
    struct rig *rig = *state;
    connect_reader(rig, 10, 100);
    for (int i = 0; i < 100; i++)
        subscribe_reader(rig, "#", 0);
    assert_int_equal(rig_status(rig).queued, 1);
    rig_step(rig, NODE, plain(BROKER_DISCONNECT, reader.connection, 0));
    add_retain(rig, 0, "", 0);
    send_all(rig, 1);
    rig_wait(rig, 61000);
    struct broker_status status = rig_status(rig);
    assert_true(status.queued == 0 && status.messages == TOPICS - 1 && status.dropped[BROKER_DROP_SESSION_ENDED] == 0);
}

/* Each topic arrives as it was at the subscription, or with its change, and the walk survives new connections. */
static void topics_that_change_meanwhile_are_not_missed(void **state)
{
    struct rig *rig = *state;
    struct random random;
    static unsigned changes[TOPICS];
    random_seed(&random, test_seed("broker_walk_test"));
    connect_reader(rig, 50, 100000);
    subscribe_reader(rig, "r/#", 1);
    for (unsigned round = 0; reader.walks; round++) {
        for (int i = 0; i < 5; i++) {
            unsigned topic = (reader.count + (unsigned)random_below(&random, i < 3 ? 20 : TOPICS)) % TOPICS;
            add_retain(rig, topic, random_chance(&random, 1, 2) ? "new" : "", 1);
            changes[topic]++;
        }
        send_all(rig, 1);
        if (round % 10 == 0) {
            connect_reader(rig, (uint16_t)(20 + random_below(&random, 80)), 100000);
            assert_true(reader.walks);
            rig_check(rig);
        }
        assert_true(answer(rig));
        assert_true(reader.live_count == 0 || !reader.walks);
    }
    finish(rig);
    for (unsigned i = 0; i < TOPICS; i++) {
        assert_int_equal(reader.live[i], changes[i]);
        assert_in_range(reader.retained[i], changes[i] == 0, 1);
    }
}

static void an_old_log_has_no_walks(void **state)
{
    struct rig *rig = *state;
    rig->delivery.level = LEVEL_SHARDS;
    connect_reader(rig, 65535, 100);
    subscribe_reader(rig, "#", 1);
    assert_true(reader.count == 100 && !reader.walks);
    rig_add(rig, plain(BROKER_GO_ON, reader.connection, STEP_KIB));
    assert_int_equal(rig_send(rig, NODE, BROKER_OP_STEPS), BROKER_MALFORMED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(more_than_the_queue_holds_arrive_before_what_is_published_meanwhile),
        TEST(those_with_qos_0_come_only_as_the_front_asks),
        TEST(a_filter_that_matches_little_is_searched_in_steps),
        TEST(they_come_although_the_memory_is_full),
        TEST(a_repeated_subscription_has_one_walk_which_ends_with_the_session),
        TEST(topics_that_change_meanwhile_are_not_missed),
        TEST(an_old_log_has_no_walks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
