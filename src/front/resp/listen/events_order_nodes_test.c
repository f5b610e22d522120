/* The order and the age of keyspace notifications at node 3, which hears one shard late.
 *
 * The key "b" has the slot 3300, and "a" the slot 15495. */
#include "front/resp/listen/listen_nodes_test.h"
#include "node/node_transfers.h"

#define EVENT(name) "\\*3 $7 message $16 __keyspace@0__:a $? " name

enum { MIDDLE = 8192 };

static uint32_t owner_of(const char *key)
{
    return front_group_of_key(fronts[1], span_string(key));
}

static bool is_for_third_from_group(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->group == network->word;
}

static void let_third_miss(uint32_t group)
{
    bench->word = group;
    bench->lose = is_for_third_from_group;
}

static void transfer(struct transfer_request request)
{
    const struct directory *directory = node_directory(node_at(1));
    uint32_t before = directory->latest_transfer;
    char why[NODE_WHY_SIZE];
    assert_true(node_transfer_begin(node_at(1), &request, UNHEARD, why));
    for (int waits = 0; directory->latest_transfer == before || directory->transfer_count > 0; waits++) {
        assert_true(waits < 500);
        pass(10);
    }
}

/* From the shard of "a" to a new one at the nodes 1 and 2. */
static void move_slots_from(uint32_t first_slot)
{
    transfer((struct transfer_request){.giver = owner_of("a"),
                                       .first_slot = first_slot,
                                       .end_slot = SLOT_COUNT,
                                       .member_count = 2,
                                       .members = {1, 2}});
}

/* Node 3 has a copy of the shard of all keys, or with two members it has none. */
static void make_shard_with(uint32_t member_count)
{
    transfer((struct transfer_request){.end_slot = SLOT_COUNT, .member_count = member_count, .members = {1, 2, 3}});
    pass(500);
    write_promptly("CONFIG SET notify-keyspace-events KA");
    pass(500);
}

static struct connection *subscribe(void)
{
    struct connection *subscriber = connect_to(3);
    ask(subscriber, "SUBSCRIBE __keyspace@0__:a", "\\*3 $9 subscribe * :1");
    return subscriber;
}

static void change(const char *command)
{
    send_to(writer, command);
    for (int i = 0; i < 100 && connection_output(writer).size == 0; i++)
        pass(10);
    hears(writer, ":*");
}

static void expect_order_through_a_move(uint32_t member_count)
{
    make_shard_with(member_count);
    struct connection *subscriber = subscribe();
    let_third_miss(owner_of("a"));
    write_promptly("SET a 1");
    move_slots_from(MIDDLE);
    change("APPEND a 2");
    pass(100);
    hears(subscriber, "");
    bench->lose = NULL;
    pass(1500);
    assert_false(subscriber->ending);
    hears(subscriber, EVENT("set") " " EVENT("append"));
}

static void a_receiver_waits_for_the_copy_of_its_giver(void **state)
{
    (void)state;
    expect_order_through_a_move(3);
}

static void a_receiver_waits_for_a_giver_at_other_nodes(void **state)
{
    (void)state;
    expect_order_through_a_move(2);
}

static void a_key_that_moves_twice_keeps_its_order(void **state)
{
    (void)state;
    make_shard_with(3);
    struct connection *subscriber = subscribe();
    let_third_miss(owner_of("a"));
    write_promptly("SET a 1");
    move_slots_from(MIDDLE);
    change("APPEND a 2");
    move_slots_from(MIDDLE + 1);
    change("DEL a");
    pass(100);
    hears(subscriber, "");
    bench->lose = NULL;
    pass(1500);
    hears(subscriber, EVENT("set") " " EVENT("append") " " EVENT("del"));
}

static void a_giver_that_stays_silent_closes_the_subscribers(void **state)
{
    (void)state;
    make_shard_with(3);
    struct connection *subscriber = subscribe();
    let_third_miss(owner_of("a"));
    write_promptly("SET a 1");
    move_slots_from(MIDDLE);
    change("APPEND a 2");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 500);
    assert_true(subscriber->ending);
    hears(subscriber, "");
}

/* The giver told of the slice when nobody listened, so only a read shows that it has been heard. */
static void a_subscriber_may_come_between_giver_and_receiver(void **state)
{
    (void)state;
    make_shard_with(3);
    transfer((struct transfer_request){.giver = owner_of("a"), .first_slot = MIDDLE, .end_slot = SLOT_COUNT});
    pass(500);
    uint32_t receiver = owner_of("a");
    let_third_miss(receiver);
    transfer((struct transfer_request){
        .giver = owner_of("b"), .receiver = receiver, .first_slot = MIDDLE - 1, .end_slot = MIDDLE});
    struct connection *subscriber = connect_to(3);
    send_to(subscriber, "SUBSCRIBE __keyspace@0__:a");
    pass(100);
    bench->lose = NULL;
    pass(1500);
    hears(subscriber, "\\*3 $9 subscribe * :1");
    write_promptly("SET a 1");
    pass(100);
    hears(subscriber, EVENT("set"));
}

static void a_new_subscriber_hears_no_earlier_event(void **state)
{
    (void)state;
    make_shard_with(3);
    pass(11000); /* so that the node has not just started */
    struct connection *subscriber = connect_to(3), *other = connect_to(3);
    let_third_miss(owner_of("a"));
    write_promptly("SET a 1");
    send_to(subscriber, "SUBSCRIBE __keyspace@0__:a");
    ask(other, "SUBSCRIBE news", "\\*3 $9 subscribe * :1");
    bench->lose = NULL;
    pass(1500);
    change("DEL a");
    pass(100);
    hears(subscriber, "\\*3 $9 subscribe $16 __keyspace@0__:a :1 " EVENT("del"));
}

static void a_subscriber_that_could_not_wait_is_closed_at_an_earlier_event(void **state)
{
    (void)state;
    make_shard_with(3);
    pass(11000);
    struct connection *subscriber = connect_to(3), *other = connect_to(3);
    let_third_miss(owner_of("a"));
    write_promptly("SET a 1");
    send_to(subscriber, "SUBSCRIBE __keyspace@0__:a");
    send_to(other, "SUBSCRIBE news");
    pass(3 * node_request_timeout_ns(node_at(3)) / NS_PER_MS);
    hears(subscriber, "\\*3 $9 subscribe * :1");
    bench->lose = NULL;
    pass(3000);
    assert_true(subscriber->ending);
    hears(subscriber, "");
    assert_false(other->ending);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_receiver_waits_for_the_copy_of_its_giver),
        TEST(a_receiver_waits_for_a_giver_at_other_nodes),
        TEST(a_key_that_moves_twice_keeps_its_order),
        TEST(a_giver_that_stays_silent_closes_the_subscribers),
        TEST(a_subscriber_may_come_between_giver_and_receiver),
        TEST(a_new_subscriber_hears_no_earlier_event),
        TEST(a_subscriber_that_could_not_wait_is_closed_at_an_earlier_event),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
