/* Subscribers at a node that hears late of a new group. Each gets every message once, or its connection is closed. */
#include "front/listen/listen_nodes_test.h"

#define MESSAGE(text) "?3 $7 message $4 news $? " text
#define EVENT(key) "?3 $7 message $18 __keyevent@0__:set $? " key

static struct connection *subscribe(void)
{
    struct connection *subscriber = connect_to(3);
    ask(writer, "CONFIG SET notify-keyspace-events E$", "+OK");
    ask(subscriber, "SUBSCRIBE news __keyevent@0__:set", "*:1 *:2");
    return subscriber;
}

static void publish_without_third(const char *key, const char *message)
{
    char script[160];
    snprintf(script, sizeof script, "EVAL \"redis.call('publish','news','%s') return {ok='OK'}\" 1 %s", message, key);
    write_without_third(script);
}

static uint32_t owner_at_first(uint32_t slot)
{
    return directory_slot_owner(node_directory(node_at(1)), slot);
}

static void the_first_shard_speaks_before_a_follower_hears_of_it(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *subscriber = subscribe();
    write_without_third("SET a 1");
    split_without_third();
    write_without_third("SET b 1");
    publish_without_third("b", "one");
    pass(2000);
    assert_false(node_hosts(node_at(3), owner_at_first(0)));
    ask(writer, "SET c 1", "+OK");
    hears(subscriber, EVENT("a") " " EVENT("b") " " MESSAGE("one") " " EVENT("c"));
    assert_false(connection_closing(subscriber));
}

static void caches_and_monitors_do_not_cost_the_subscribers_anything(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *subscriber = subscribe(), *cache = connect_to(3), *monitor = connect_to(3);
    ask(cache, "HELLO 3;CLIENT TRACKING on;GET k", "*+OK _");
    ask(monitor, "MONITOR", "+OK");
    split_without_third();
    write_without_third("SET k new");
    pass(2000);
    hears(subscriber, EVENT("k"));
    ask(cache, "GET k", ALL_INVALIDATED "* $3 new");
    assert_false(connection_closing(subscriber) || connection_closing(monitor));
}

/* Node 3 was no guest of the first shard when that was split. */
static void a_follower_hears_of_two_splits_at_once(void **state)
{
    (void)state;
    char why[NODE_WHY_SIZE];
    make_third_follow();
    struct connection *subscriber = subscribe();
    split_without_third();
    pass_without_third(100);
    uint32_t first = owner_at_first(0), slot = slot_of_key(span_string("k"));
    assert_true(node_shard_split(node_at(1), first, slot, UNHEARD, why));
    for (int ms = 0; owner_at_first(slot) == first; ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    publish_without_third("k", "one");
    pass(2000);
    hears(subscriber, MESSAGE("one"));
    assert_false(connection_closing(subscriber));
}

static void a_group_with_a_prefix_speaks_before_a_node_hears_of_it(void **state)
{
    (void)state;
    split_first();
    pass(3000);
    struct connection *subscriber = subscribe();
    write_without_third("GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:");
    publish_without_third("a:k", "one");
    pass(2000);
    hears(subscriber, MESSAGE("one"));
    assert_false(connection_closing(subscriber));
}

/* Without shards its messages were only for the subscribers at its own nodes, so nothing is missing. */
static void a_group_from_before_the_shards_is_heard_from_then_on(void **state)
{
    (void)state;
    struct connection *subscriber = subscribe();
    ask(writer, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK");
    pass(2000);
    publish_without_third("a:k", "one");
    split_first();
    pass(3000);
    publish_without_third("a:k", "two");
    pass(100);
    hears(subscriber, MESSAGE("two"));
    assert_false(connection_closing(subscriber));
}

static void a_subscriber_is_closed_if_the_first_messages_are_gone(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *subscriber = subscribe();
    split_without_third();
    publish_without_third("k", "one");
    pass_without_third(200);
    for (uint32_t id = 1; id <= 2; id++) {
        struct guests *guests = guests_of(node_member_of(node_at(id), owner_at_first(0)));
        journal_trim(guests, guests->journal.size);
    }
    pass(2000);
    assert_true(connection_closing(subscriber));
}

static void a_later_subscriber_gets_no_older_message(void **state)
{
    (void)state;
    make_third_follow();
    split_without_third();
    publish_without_third("k", "one");
    pass(1000);
    struct connection *subscriber = subscribe();
    publish_without_third("k", "two");
    pass(100);
    hears(subscriber, MESSAGE("two"));
}

static void a_new_shard_stops_keeping_messages_for_nobody(void **state)
{
    (void)state;
    split_without_third();
    publish_without_third("k", "one");
    const struct member *shard = node_member_of(node_at(1), owner_at_first(0));
    assert_true(guests_of(shard)->journal.size > 0);
    pass(26000);
    assert_true(guests_of(shard)->journal.size == 0 && shard->notices_wanted == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_shard_speaks_before_a_follower_hears_of_it),
        TEST(caches_and_monitors_do_not_cost_the_subscribers_anything),
        TEST(a_follower_hears_of_two_splits_at_once),
        TEST(a_group_with_a_prefix_speaks_before_a_node_hears_of_it),
        TEST(a_group_from_before_the_shards_is_heard_from_then_on),
        TEST(a_subscriber_is_closed_if_the_first_messages_are_gone),
        TEST(a_later_subscriber_gets_no_older_message),
        TEST(a_new_shard_stops_keeping_messages_for_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
