/* A link to the broker at node 3, which has no copy of it. The link hears all its events in order, or is lost. */
#include "access/broker_link.h"
#include "node/remote/remote_internal.h"
#include "testing/front_nodes_testing.h"

static struct broker_link *near, *far; /* at nodes 1 and 3 */
static char heard[64];                 /* at node 3: C for connected, S for subscribed, the payloads, and L for lost */

static void on_event(void *context, const struct broker_event *event)
{
    if (context != &far)
        return;
    if (event->kind == BROKER_SEND_PUBLISH)
        strncat(heard, (const char *)event->message.payload.data, event->message.payload.size);
    else
        strcat(heard, event->kind == BROKER_CONNECTED ? "C" : event->kind == BROKER_SUBSCRIBED ? "S" : "?");
}

static void on_lost(void *context, const char *why)
{
    (void)context, (void)why;
    strcat(heard, "L");
}

static void pass_with_links(int64_t ms)
{
    for (; ms > 0; ms -= 10) {
        (void)broker_link_turn(near, bench->now_ns);
        (void)broker_link_turn(far, bench->now_ns);
        pass(10);
    }
}

static bool is_told_to_guest(struct bench *network, const struct header *header)
{
    (void)network;
    return header->kind == HEADER_NODE && header->type == REMOTE_TELL;
}

static void create_link(struct broker_link **link, uint32_t id)
{
    const struct access_setup setup = {.heap = heap, .node = node_at(id), .door = 2, .now_ns = bench->now_ns};
    *link = broker_link_create(&setup, NULL, &(struct broker_listener){link, on_event, on_lost});
}

static void connect_and_subscribe(struct broker_link *link, const char *name)
{
    const struct broker_connect connect = {.client = span_string(name), .receive_max = 10, .queue_max = 10};
    struct buffer filters = {.heap = heap};
    assert_true(broker_filter_append(&filters, &(struct broker_filter){.text = span_string(name)}));
    broker_link_add(link, &(struct broker_step){.kind = BROKER_CONNECT, .connection = 1, .connect = connect});
    broker_link_add(link,
                    &(struct broker_step){
                        .kind = BROKER_SUBSCRIBE, .connection = 1, .packet = 1, .filters = buffer_span(&filters)});
    buffer_free(&filters);
    pass_with_links(50);
}

static void publish_from_far(const char *topic, const char *payload)
{
    const struct broker_message message = {.topic = span_string(topic), .payload = span_string(payload)};
    broker_link_add(far, &(struct broker_step){.kind = BROKER_PUBLISH, .connection = 1, .message = message});
    pass_with_links(50);
}

static int set_up(void **state)
{
    (void)state;
    found_with_seeds();
    struct connection *admin = connect_to(1);
    split_first();
    pass(3000);
    ask(admin, "GROUP.CREATE mqtt PROTOCOL raft SERVICE broker K 0 MEMBERS 1", "+OK");
    pass(3000);
    create_link(&near, 1);
    create_link(&far, 3);
    heard[0] = '\0';
    return 0;
}

/* A node must take no turn after the end of its link. */
static int tear_down_with_links(void **state)
{
    broker_link_destroy(near);
    broker_link_destroy(far);
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    start_and_join(false);
    return tear_down(state);
}

static void a_silent_client_stays_connected(void **state)
{
    (void)state;
    connect_and_subscribe(far, "far");
    pass_with_links(3000);
    assert_string_equal(heard, "CS");
}

/* Both nodes have given the same numbers to their links and connections. */
static void qos_0_is_not_taken_for_that_of_the_serving_node(void **state)
{
    (void)state;
    connect_and_subscribe(near, "near");
    connect_and_subscribe(far, "far");
    publish_from_far("near", "1");
    publish_from_far("far", "2");
    assert_string_equal(heard, "CS2");
}

static void the_first_client_is_welcomed_although_the_first_line_breaks(void **state)
{
    (void)state;
    bench->lose = is_told_to_guest;
    connect_and_subscribe(far, "far");
    assert_true(bench->lost > 0);
    bench->lose = NULL;
    pass_with_links(10000);
    assert_string_equal(heard, "CS");
}

static void publish_from_near(const char *payload)
{
    const struct broker_message message = {.topic = span_string("far"), .payload = span_string(payload), .qos = 1};
    broker_link_add(near,
                    &(struct broker_step){.kind = BROKER_PUBLISH, .connection = 1, .packet = 1, .message = message});
    (void)broker_link_turn(near, bench->now_ns);
}

/* A message is committed in the turn in which the line that does not resume begins. */
static bool publish_as_line_begins(struct bench *network, const struct header *header)
{
    if (header->kind == HEADER_NODE && header->type == REMOTE_ASK && header->sender == 3 &&
        remote_find(node_at(3), header->group)->skipped) {
        network->lose = NULL;
        publish_from_near("3");
        machine_turn(bench_machine(bench, 1));
        (void)node_write(node_at(1));
    }
    return false;
}

static void no_message_follows_a_gap(void **state)
{
    (void)state;
    connect_and_subscribe(near, "near");
    connect_and_subscribe(far, "far");
    publish_from_near("1");
    pass_with_links(100);
    bench->lose = is_told_to_guest;
    publish_from_near("2");
    pass_with_links(20);
    uint32_t group = directory_find(node_directory(node_at(1)), span_string(BROKER_GROUP))->number;
    struct guests *guests = guests_of(node_member_of(node_at(1), group));
    journal_trim(guests, guests->journal.size);
    bench->lose = publish_as_line_begins;
    pass_with_links(3000);
    assert_true(bench->lose == NULL);
    assert_string_equal(heard, "CS1L");
}

static bool is_from_third_in_group(struct bench *network, const struct header *header)
{
    return header->sender == 3 && header->group == network->word;
}

/* A suspicion that stayed would make the broker give node 3 up after each short silence. */
static void a_suspicion_ends_with_the_group_whose_leader_had_it(void **state)
{
    (void)state;
    struct connection *admin = connect_to(1);
    ask(admin, "GROUP.CREATE g PROTOCOL raft K 1 MEMBERS 1,2,3", "+OK");
    bench->word = directory_find(node_directory(node_at(1)), span_string("g"))->number;
    bench->lose = is_from_third_in_group;
    send_to(admin, "GROUP.ASK g SET k v");
    pass_with_links(3000);
    assert_true(node_peer_of(node_at(1), 3)->suspicion + node_peer_of(node_at(2), 3)->suspicion > 0);
    ask(admin, "GROUP.DROP g", "*+OK");
    pass_with_links(3000);
    assert_int_equal(node_peer_of(node_at(1), 3)->suspicion + node_peer_of(node_at(2), 3)->suspicion, 0);
}

static void a_gap_of_the_broker_closes_no_subscriber_or_monitor(void **state)
{
    struct connection *subscriber = connect_to(3), *monitor = connect_to(3);
    ask(subscriber, "SUBSCRIBE news", "*:1");
    ask(monitor, "MONITOR", "+OK");
    no_message_follows_a_gap(state);
    assert_false(connection_closing(subscriber) || connection_closing(monitor));
}

static void neither_the_first_line_to_the_broker_nor_a_gap_flushes_a_cache(void **state)
{
    struct connection *cache = connect_to(3);
    ask(cache, "HELLO 3;CLIENT TRACKING on;GET k", "*+OK _");
    no_message_follows_a_gap(state);
    hears(cache, "");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down_with_links)
    const struct CMUnitTest tests[] = {
        TEST(a_silent_client_stays_connected),
        TEST(qos_0_is_not_taken_for_that_of_the_serving_node),
        TEST(the_first_client_is_welcomed_although_the_first_line_breaks),
        TEST(no_message_follows_a_gap),
        TEST(a_suspicion_ends_with_the_group_whose_leader_had_it),
        TEST(a_gap_of_the_broker_closes_no_subscriber_or_monitor),
        TEST(neither_the_first_line_to_the_broker_nor_a_gap_flushes_a_cache),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
