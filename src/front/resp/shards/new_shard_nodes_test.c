/* Commands and messages that meet a shard which is new to their node, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "node/node_members.h"
#include "node/remote/remote_internal.h"
#include "testing/copy_split_testing.h"

/* Returns a client of a node that has not yet learnt of the first split. `default` refuses its SCRIPT FLUSH, which the
 * node then repeats as a transaction. */
static struct connection *connect_behind_first_split(void)
{
    char why[NODE_WHY_SIZE];
    found();
    uint32_t leader = node_group_leader(node_at(1), 0), follower = leader % NODES + 1;
    struct connection *client = connect_to(follower);
    ask(client, "SCRIPT FLUSH", "+OK"); /* so the front knows the level */
    assert_true(node_transfer_split(node_at(leader), 0, 0, UNHEARD, why));
    for (int hops = 0; !knows_first_shard(leader); hops++) {
        assert_true(hops < 1000);
        hop(follower);
    }
    assert_false(front_keys_are_spread(fronts[follower]));
    return client;
}

static void a_command_that_meets_the_first_split_does_not_end_the_transaction_behind_it(void **state)
{
    (void)state;
    struct connection *client = connect_behind_first_split();
    send_to(client, "SCRIPT FLUSH;TX.BEGIN;SET k 1;TX.ABORT;GET k");
    pass(3000);
    hears(client, "+OK +OK +OK +OK $-1");
}

static void a_command_that_meets_the_first_split_does_not_end_the_transaction_around_it(void **state)
{
    (void)state;
    struct connection *client = connect_behind_first_split();
    send_to(client, "TX.BEGIN;SCRIPT FLUSH;SET k 1;TX.ABORT;GET k");
    pass(3000);
    hears(client, "+OK -TRYAGAIN * send it again +OK +OK $-1");
    ask(client, "TX.BEGIN;SCRIPT FLUSH;TX.COMMIT", "+OK +OK +OK");
}

static bool is_told_to_guest(struct bench *network, const struct header *header)
{
    (void)network;
    return header->kind == HEADER_NODE && header->type == REMOTE_TELL;
}

/* Node 3 does not host the parent of the second shard. So its copy begins as a twin, to which the others send the log
 * from the first command of `default` on. The stand-in has heard nothing, and catches up from that copy's journal. */
static void a_new_copy_of_a_shard_repeats_no_message_from_before_the_split(void **state)
{
    enum { SLOT_OF_A = 15495 };
    (void)state;
    char why[NODE_WHY_SIZE];
    found();
    struct connection *publisher = connect_to(1);
    ask(publisher, "SHARD.PAUSE;MEMBER.PLAN default 1,2 K 0 STAY", "+OK *");
    pass(2000);
    struct connection *subscriber = connect_to(3);
    ask(subscriber, "SUBSCRIBE c", "*subscribe $1 c :1");
    ask(publisher, "PUBLISH c old", ":1");
    hears(subscriber, "?3 $7 message $1 c $3 old");
    bench->lose = is_told_to_guest;
    assert_true(copy_split(node_at(1), 0, 0, UNHEARD));
    pass(3000);
    assert_true(copy_split(node_at(1), directory_slot_owner(node_directory(node_at(1)), 0), SLOT_OF_A, UNHEARD));
    pass(3000);
    uint32_t shard = directory_slot_owner(node_directory(node_at(3)), SLOT_OF_A);
    ask(publisher, "EVAL \"redis.call('PUBLISH','c','new')\" 1 a", "$-1");
    assert_int_equal(remote_find(node_at(3), shard)->member.state_index, 0);
    const struct member_plan plan = {.group = shard, .members = {1, 2, 3}, .member_count = 3};
    assert_true(node_plan(node_at(1), &plan, UNHEARD, why));
    pass(3000);
    assert_true(node_hosts(node_at(3), shard) && remote_find(node_at(3), shard) == NULL);
    hears(subscriber, "?3 $7 message $1 c $3 new");
    assert_false(connection_closing(subscriber));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_command_that_meets_the_first_split_does_not_end_the_transaction_behind_it,
                                  tear_down),
        cmocka_unit_test_teardown(a_command_that_meets_the_first_split_does_not_end_the_transaction_around_it,
                                  tear_down),
        cmocka_unit_test_teardown(a_new_copy_of_a_shard_repeats_no_message_from_before_the_split, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
