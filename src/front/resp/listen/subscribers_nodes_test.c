/* Subscribers at a node that hears late of a new group, or that restarts. Each gets every message once, or its
 * connection is closed. */
#include "front/resp/handover/handover.h"
#include "front/resp/listen/listen_nodes_test.h"
#include "node/succession/succession_internal.h"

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
    ask(cache, "GET k", ">2 $10 invalidate ?1 $1 k " ALL_INVALIDATED "* $3 new");
    assert_false(connection_closing(subscriber) || connection_closing(monitor));
}

/* Node 3 was no guest of the first shard when that was split. */
static void a_follower_hears_of_two_splits_at_once(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *subscriber = subscribe();
    split_without_third();
    pass_without_third(100);
    uint32_t first = owner_at_first(0), slot = slot_of_key(span_string("k"));
    split_at(first, slot);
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

static void a_group_at_other_nodes_is_heard_before_and_after_the_first_split(void **state)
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
    hears(subscriber, MESSAGE("one") " " MESSAGE("two"));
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

/* ---- a line that breaks ---- */

static bool is_on_line_to_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->kind == HEADER_NODE && header->type == REMOTE_TELL;
}

/* Nothing has arrived on the line so far, and the subscription must wait for that. */
static void expect_confirmation_with_line(struct connection *subscriber)
{
    pass(100);
    publish_without_third("a:k", "one");
    hears(subscriber, "");
    bench->lose = NULL;
    pass(1000);
    hears(subscriber, "*subscribe $4 news :1");
    publish_without_third("a:k", "two");
    pass(100);
    hears(subscriber, MESSAGE("two"));
}

static void a_subscriber_does_not_rely_on_the_line_of_a_former_one(void **state)
{
    (void)state;
    uint32_t group = make_group("1,2");
    struct connection *former = subscribe(), *subscriber = connect_to(3);
    bench->lose = is_on_line_to_third;
    ask(former, "UNSUBSCRIBE", "*:0");
    remote_redial(remote_find(node_at(3), group), 0, 0);
    pass(1000);
    send_to(subscriber, "SUBSCRIBE news");
    expect_confirmation_with_line(subscriber);
}

static void a_subscription_in_a_transaction_waits_for_the_line(void **state)
{
    (void)state;
    (void)make_group("1,2");
    struct connection *subscriber = connect_to(3);
    bench->lose = is_on_line_to_third;
    ask(subscriber, "MULTI;SUBSCRIBE news", "+OK +QUEUED");
    send_to(subscriber, "EXEC");
    expect_confirmation_with_line(subscriber);
}

static void a_subscriber_that_could_not_wait_for_a_shard_is_closed_when_that_is_heard(void **state)
{
    (void)state;
    (void)make_group("1,2");
    struct connection *subscriber = connect_to(3), *later = connect_to(3);
    bench->lose = is_on_line_to_third;
    send_to(subscriber, "SUBSCRIBE news");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 100);
    hears(subscriber, "*subscribe $4 news :1");
    send_to(later, "SUBSCRIBE news");
    pass(100);
    hears(later, "*subscribe $4 news :1");
    publish_without_third("a:k", "one");
    pass(100);
    assert_false(connection_closing(subscriber));
    bench->lose = NULL;
    pass(2000);
    assert_true(connection_closing(subscriber) && connection_closing(later));
    subscriber = subscribe();
    publish_without_third("a:k", "two");
    pass(2000);
    hears(subscriber, MESSAGE("two"));
    assert_false(connection_closing(subscriber));
}

/* The message carries a confirmation, which is still on its way when one subscriber has left and the next has come. */
static void a_subscriber_does_not_rely_on_the_confirmation_for_a_former_one(void **state)
{
    (void)state;
    uint32_t group = make_group("1,2");
    struct connection *former = subscribe(), *subscriber = connect_to(3);
    publish_without_third("a:k", "one");
    pass_without_third(5);
    front_disconnected(former->front, former);
    turn_at(3);
    assert_int_equal(node_at(3)->notices_wanted & WANTS_MESSAGES, 0);
    send_to(subscriber, "SUBSCRIBE news");
    turn_at(3);
    for (uint32_t id = 1; id <= 2; id++)
        (void)bench_carry(bench, id, 3);
    turn_at(3);
    assert_true((node_at(3)->notices_wanted & ~remote_find(node_at(3), group)->wants & WANTS_MESSAGES) != 0);
    pass(100);
    hears(subscriber, "*subscribe $4 news :1");
}

static bool is_on_line_of_one_group(struct bench *network, const struct header *header)
{
    return header->group == network->word && is_on_line_to_third(network, header);
}

static void a_subscriber_does_not_depend_on_a_group_without_keys(void **state)
{
    (void)state;
    (void)make_group("1,2");
    ask(writer, "GROUP.CREATE mqtt PROTOCOL raft SERVICE broker K 0 MEMBERS 1", "+OK");
    pass(3000);
    bench->word = directory_find(node_directory(node_at(3)), span_string("mqtt"))->number;
    assert_true(node_reach_group(node_at(3), (uint32_t)bench->word));
    bench->lose = is_on_line_of_one_group;
    struct connection *subscriber = connect_to(3);
    send_to(subscriber, "SUBSCRIBE news");
    pass(100);
    bool is_confirmed = connection_output(subscriber).size > 0;
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS);
    bench->lose = NULL;
    pass(2000);
    assert_false(connection_closing(subscriber));
    assert_true(is_confirmed);
}

/* ---- a hand-over to a new process ---- */

static struct buffer parcel;

static uint64_t name_of(void *context, struct connection *connection)
{
    (void)context;
    return connection->caller.id;
}

static struct connection *accept_again(void *context, uint64_t name)
{
    (void)name;
    return *(struct connection **)context = connect_to(3);
}

static void third_leaves(void)
{
    handover_leave(fronts[3]);
    pass(20);
    assert_true(handover_rests(fronts[3]));
    parcel = (struct buffer){.heap = heap};
    assert_true(handover_pack(fronts[3], &(struct handover_host){.name = name_of}, &parcel));
    stop(3);
}

/* Returns its one connection. */
static struct connection *third_arrives(void)
{
    struct connection *connection = NULL;
    start(3, false);
    assert_null(
        handover_unpack(fronts[3], &(struct handover_host){&connection, .accept = accept_again}, buffer_span(&parcel)));
    buffer_free(&parcel);
    join_third();
    assert_non_null(connection);
    return connection;
}

static void restart_around_a_message(struct connection *subscriber)
{
    publish_without_third("a:k", "one");
    pass(100);
    hears(subscriber, MESSAGE("one"));
    third_leaves();
    pass(1000);
    publish_without_third("a:k", "two");
    subscriber = third_arrives();
    publish_without_third("a:k", "three");
    pass(100);
    hears(subscriber, MESSAGE("two") " " MESSAGE("three"));
    assert_false(connection_closing(subscriber));
}

static void a_group_at_other_nodes_speaks_during_a_restart(void **state)
{
    (void)state;
    (void)make_group("1,2");
    pass(26000); /* so the group keeps only what its guests want */
    restart_around_a_message(subscribe());
}

static void a_subscriber_is_closed_if_the_messages_of_a_restart_are_gone(void **state)
{
    (void)state;
    uint32_t group = make_group("1");
    (void)subscribe();
    third_leaves();
    pass(1000);
    publish_without_third("a:k", "one");
    pass(11000);
    assert_int_equal(guests_of(node_member_of(node_at(1), group))->journal.size, 0);
    assert_true(connection_closing(third_arrives()));
}

static void a_subscriber_that_could_not_wait_for_a_shard_is_closed_after_a_restart(void **state)
{
    (void)state;
    (void)make_group("1,2");
    publish_without_third("a:k", "one");
    pass(26000);
    struct connection *subscriber = connect_to(3);
    bench->lose = is_on_line_to_third;
    send_to(subscriber, "SUBSCRIBE news");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 100);
    hears(subscriber, "*subscribe $4 news :1");
    publish_without_third("a:k", "two");
    handover_leave(fronts[3]);
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS); /* it tries to unbind its locks in the silent group */
    third_leaves();
    bench->lose = NULL;
    assert_true(connection_closing(third_arrives()));
}

static bool fills_copy_at_third(struct bench *network, const struct header *header)
{
    return is_for_copy_at_third(network, header) && (header->kind != HEADER_NODE || header->type != SAY_ROSTER);
}

static void a_node_restarts_while_its_new_copy_is_filled(void **state)
{
    (void)state;
    bench->word = make_group("1,2");
    struct connection *subscriber = subscribe();
    plan((uint32_t)bench->word, 3);
    bench->lose = fills_copy_at_third;
    pass(500);
    assert_non_null(node_member_of(node_at(3), (uint32_t)bench->word)->stand_in);
    restart_around_a_message(subscriber);
    bench->lose = NULL;
}

static void a_member_catches_up_on_the_messages_of_its_restart(void **state)
{
    (void)state;
    split_first();
    pass(26000);
    restart_around_a_message(subscribe());
}

static void a_read_replica_catches_up_on_the_messages_of_its_restart(void **state)
{
    (void)state;
    char why[NODE_WHY_SIZE];
    make_third_follow();
    split_first();
    pass(3000);
    uint32_t group = owner_at_first(0);
    assert_true(
        node_admit_replica(node_at(1), &(struct seat){.node = 3}, &(struct replica){3, .site = "far"}, UNHEARD, why));
    pass(26000);
    assert_true(node_hosts(node_at(3), group) && remote_find(node_at(3), group) == NULL);
    restart_around_a_message(subscribe());
}

/* The third node executes the log of `default` again at once, and that of the other group only later. */
static void subscribe_after_a_restart(void)
{
    publish_without_third("a:k", "old");
    pass(1000);
    stop(3);
    start(3, false);
    bench->lose = is_for_copy_at_third;
    bench_connect(bench, 1, 3);
    bench_connect(bench, 2, 3);
    struct connection *subscriber = connect_to(3);
    send_to(subscriber, "SUBSCRIBE news");
    pass(200);
    assert_true(fronts[3]->rights.users.confirmed);
    bench->lose = NULL;
    pass(1000);
    hears(subscriber, "?3 $9 subscribe $4 news :1");
    publish_without_third("a:k", "new");
    pass(100);
    hears(subscriber, MESSAGE("new"));
}

static void a_subscriber_gets_no_message_that_a_restarted_node_executes_again(void **state)
{
    (void)state;
    bench->word = make_group("1,2,3");
    subscribe_after_a_restart();
}

/* Nobody lies here, so all MACs are alike. */
static void mac(void *context, uint32_t node, struct span head, struct span body, uint8_t *out)
{
    (void)context, (void)node, (void)head, (void)body;
    memset(out, 1, PROOF_MAC_SIZE);
}

static void sign(void *context, struct span head, struct span body, uint8_t *out)
{
    (void)context, (void)head, (void)body;
    memset(out, 1, PROOF_SIGNATURE_SIZE);
}

static bool signed_by(void *context, uint32_t node, struct span head, struct span body, const uint8_t *signature)
{
    (void)context, (void)node, (void)head, (void)body;
    return signature[0] == 1;
}

static int set_up_pbft(void **state)
{
    (void)state;
    bench = bench_create(NODES, protocol_find("pbft"), &kv_groups_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct machine *machine = bench_machine(bench, id);
        machine->spec.k = 0;
        machine->spec.tuning.checkpoint_interval = 256;
        machine->options.groups_max = 2;
        machine->options.proofs = (struct proof_door){.mac = mac, .sign = sign, .signed_by = signed_by};
        start(id, true);
    }
    bench_connect(bench, 1, 2);
    join_third();
    fronts[1]->options.lab = true;
    writer = connect_to(1);
    return 0;
}

/* After a restart, a PBFT member hears only from the others what was committed. */
static void a_subscriber_gets_no_message_that_a_pbft_member_executes_again(void **state)
{
    (void)state;
    send_to(writer, "GROUP.CREATE a PROTOCOL pbft K 0 MEMBERS 1,2,3 PREFIX a:");
    pass(3000);
    hears(writer, "+OK");
    bench->word = directory_find(node_directory(node_at(3)), span_string("a"))->number;
    subscribe_after_a_restart();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_shard_speaks_before_a_follower_hears_of_it),
        TEST(caches_and_monitors_do_not_cost_the_subscribers_anything),
        TEST(a_follower_hears_of_two_splits_at_once),
        TEST(a_group_with_a_prefix_speaks_before_a_node_hears_of_it),
        TEST(a_group_at_other_nodes_is_heard_before_and_after_the_first_split),
        TEST(a_subscriber_is_closed_if_the_first_messages_are_gone),
        TEST(a_later_subscriber_gets_no_older_message),
        TEST(a_new_shard_stops_keeping_messages_for_nobody),
        TEST(a_subscriber_does_not_rely_on_the_line_of_a_former_one),
        TEST(a_subscription_in_a_transaction_waits_for_the_line),
        TEST(a_subscriber_that_could_not_wait_for_a_shard_is_closed_when_that_is_heard),
        TEST(a_subscriber_does_not_rely_on_the_confirmation_for_a_former_one),
        TEST(a_subscriber_does_not_depend_on_a_group_without_keys),
        TEST(a_group_at_other_nodes_speaks_during_a_restart),
        TEST(a_subscriber_that_could_not_wait_for_a_shard_is_closed_after_a_restart),
        TEST(a_subscriber_is_closed_if_the_messages_of_a_restart_are_gone),
        TEST(a_node_restarts_while_its_new_copy_is_filled),
        TEST(a_member_catches_up_on_the_messages_of_its_restart),
        TEST(a_read_replica_catches_up_on_the_messages_of_its_restart),
        TEST(a_subscriber_gets_no_message_that_a_restarted_node_executes_again),
        cmocka_unit_test_setup_teardown(a_subscriber_gets_no_message_that_a_pbft_member_executes_again, set_up_pbft,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
