/* GROUP.DROP of a group that has no leader, and TX.RESOLVE, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "node/remote/remote_internal.h"
#include "service/kv/tx/tx_words.h"

enum { GROUP = 1 };

static uint32_t leader_at(uint32_t id)
{
    return node_member_of(node_at(id), GROUP)->orderer;
}

static void create(void)
{
    found_with_seeds();
    struct connection *admin = connect_to(1);
    send_to(admin, "GROUP.CREATE a PROTOCOL raft PREFIX a:");
    pass(5000);
    hears(admin, "+OK");
}

static bool is_of_group(struct bench *network, const struct header *header)
{
    return header->group == network->word;
}

static void take_leader_from(uint32_t id)
{
    bench->word = GROUP;
    bench->lose = is_of_group;
    send_to(connect_to(id), "GET a:other"); /* a group at rest does not miss its leader */
    for (int waits = 0; leader_at(id) != 0; waits++) {
        assert_true(waits < 500);
        pass(10);
    }
}

static void an_election_does_not_let_a_group_with_a_transaction_go(void **state)
{
    (void)state;
    create();
    uint32_t follower = leader_at(1) % NODES + 1;
    struct connection *holder = connect_to(follower), *admin = connect_to(follower);
    ask(holder, "TX.BEGIN LEASE 60000;SET a:k v", "+OK +OK");
    take_leader_from(follower);
    send_to(admin, "GROUP.DROP a");
    pass(200);
    bench->lose = NULL;
    pass(4000);
    hears(admin, "-ERR the group has transactions*");
    ask(holder, "TX.COMMIT;GET a:k", "+OK $1 v");
}

static void drop_under_outage_wait(uint32_t id)
{
    struct connection *admin = connect_to(id);
    ask(admin, "CONFIG SET outage wait", "+OK");
    send_to(admin, "GROUP.DROP a");
    pass(node_request_timeout_ns(node_at(id)) / NS_PER_MS + 500);
    hears(admin, "-TRYAGAIN the group does not answer this node*");
    send_to(admin, "GROUP.DROP a FORCE");
    pass(node_request_timeout_ns(node_at(id)) / NS_PER_MS + 500);
    hears(admin, "+OK");
}

static void a_member_drops_a_group_that_never_finds_a_leader(void **state)
{
    (void)state;
    create();
    uint32_t follower = leader_at(1) % NODES + 1;
    take_leader_from(follower);
    drop_under_outage_wait(follower);
}

static void a_transaction_goes_on_without_a_dropped_group_but_does_not_commit(void **state)
{
    (void)state;
    create();
    uint32_t follower = leader_at(1) % NODES + 1;
    struct connection *holder = connect_to(follower);
    ask(holder, "TX.BEGIN LEASE 600000;SET a:k v", "+OK +OK");
    take_leader_from(follower);
    drop_under_outage_wait(follower);
    ask(holder, "SET k v", "+OK");
    send_to(holder, "TX.COMMIT");
    pass(2 * node_request_timeout_ns(node_at(follower)) / NS_PER_MS);
    hears(holder, "-ABORTED*");
    ask(holder, "GET k", "$-1");
}

static void a_guest_drops_a_group_that_never_answers(void **state)
{
    (void)state;
    uint32_t group = found_with_remote_group()->spec->group;
    bench->word = group;
    bench->lose = is_of_group;
    drop_under_outage_wait(3);
}

/* As a front of that node would. */
static void begin_in(uint32_t id, uint32_t group, uint64_t number, uint32_t flags, uint32_t home)
{
    uint8_t head[TX_HEAD_SIZE];
    tx_head_store(head, &(struct tx_head){.id = {id, 9, number}, .flags = flags, .home = home, .lease_ms = 60000});
    struct buffer command = {.heap = heap};
    assert_true(access_compose(&command, OP_TX_STEP, (struct span[4]){{head, sizeof head}}, 4));
    assert_true(buffer_append(node_request_begin(node_at(id), group, false), command.data, command.size));
    node_request_commit(node_at(id), group, false, UNHEARD);
    buffer_free(&command);
    while (!node_request_room(node_at(id), group, false))
        pass(10);
}

static void begin_in_default(uint64_t number, uint32_t flags, uint32_t home)
{
    begin_in(1, 0, number, flags, home);
}

static void a_transaction_is_found_behind_a_thousand_others(void **state)
{
    (void)state;
    create();
    take_leader_from(leader_at(1) % NODES + 1);
    begin_in_default(1, TX_FIRST, 0);
    pass(100); /* the group now gets its first view, which would end the others, since their start is made up */
    for (uint64_t number = 2; number <= TX_REPORTS_MAX + 100; number++)
        begin_in_default(number, TX_FIRST, 0);
    begin_in_default(5000, TX_FIRST | TX_PREPARE, GROUP);
    struct connection *admin = connect_to(1);
    pass(100);
    send_to(admin, "GROUP.DROP a");
    pass(node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "-ERR transaction 1-9-5000 is in doubt*");
    ask(admin, "INFO lockstep", "* tx_open:1100 *tx_in_doubt:1 *");
    send_to(admin, "TX.LIST");
    pass(100);
    struct span list = connection_output(admin);
    assert_int_equal(resp_value_size(list), list.size);
    assert_true(front_glob(span_string("?1101\r\n*\n1-9-1000\r*\n1-9-1001\r*\n1-9-5000\r*"), list));
    connection_output_sent(admin, list.size);
    ask(admin, "TX.RESOLVE 1-9-5000 COMMIT", ":1");
    ask(admin, "TX.RESOLVE 1-9-5000 COMMIT", "-ERR no group*");
}

/* Takes all blocks of that size from the fronts' heap, and chains them to those that are held already. */
static void **hold_memory(void **held, size_t size)
{
    for (void **block; (block = heap_alloc(heap, size)) != NULL; held = block)
        *block = held;
    return held;
}

static void release_memory(void **held)
{
    for (void **next; held != NULL; held = next) {
        next = *held;
        heap_free(heap, held);
    }
}

static void no_group_is_dropped_without_the_memory_for_all_reports(void **state)
{
    (void)state;
    create();
    take_leader_from(leader_at(1) % NODES + 1);
    begin_in_default(1, TX_FIRST, 0);
    pass(100);
    for (uint64_t number = 2; number <= TX_REPORTS_MAX; number++)
        begin_in_default(number, TX_FIRST | TX_PREPARE, GROUP);
    struct connection *admin = connect_to(1);
    send_to(admin, "GROUP.DROP a");
    pass(100);
    void *little = heap_alloc(heap, 32 << 10), **held = hold_memory(hold_memory(NULL, 1 << 20), 32 << 10);
    heap_free(heap, little);
    pass(node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "-OOM no memory left to look*");
    ask(admin, "TX.LIST", "-OOM *");
    release_memory(held);
    ask(admin, "TX.RESOLVE 1-9-2 COMMIT", ":1");
}

/* The phase is set by hand, and is one in which the member only waits. */
static void set_adopting(uint32_t group, bool adopts)
{
    struct adopting *adopting = &node_member_of(node_at(1), group)->adopting;
    adopting->phase = adopts ? ADOPT_REST : ADOPT_NONE;
    adopting->retry_at_ns = INT64_MAX;
}

static bool is_not_of_default(struct bench *network, const struct header *header)
{
    (void)network;
    return header->group == GROUP || header->group == GROUP + 1;
}

static void a_copy_that_adopts_a_checkpoint_is_not_taken_for_empty(void **state)
{
    (void)state;
    create();
    struct connection *admin = connect_to(1);
    ask(admin, "GROUP.CREATE b PROTOCOL raft PREFIX b:", "+OK");
    pass(2000);
    take_leader_from(leader_at(1) % NODES + 1);
    begin_in_default(1, TX_FIRST, 0);
    pass(100);
    begin_in_default(2, TX_FIRST | TX_PREPARE, GROUP);
    bench->lose = is_not_of_default;
    pass(100);
    set_adopting(GROUP + 1, true);
    ask(admin, "TX.RESOLVE 1-9-2 COMMIT", "-TRYAGAIN * group b*");
    set_adopting(GROUP + 1, false);
    ask(admin, "TX.RESOLVE 1-9-2 COMMIT", ":1");
    set_adopting(GROUP + 1, true);
    send_to(admin, "GROUP.DROP a");
    pass(node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "-TRYAGAIN * group b*");
    set_adopting(GROUP + 1, false);
    set_adopting(GROUP, true);            /* which does not keep that group from going */
    send_to(admin, "GROUP.DROP a FORCE"); /* although b does not answer */
    pass(2 * node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "+OK");
}

static bool keeps_node_1_behind(struct bench *network, const struct header *header)
{
    return header->group == GROUP || (header->group == GROUP + 1 && (header->sender == 1 || network->word == 1));
}

/* The network's word is the receiver, which a header does not name. */
static void pass_behind(int64_t ms)
{
    bench->lose = keeps_node_1_behind;
    for (; ms > 0; ms -= 10) {
        bench->now_ns += 10 * NS_PER_MS;
        for (uint32_t to = 1; to <= NODES; to++) {
            bench->word = to;
            for (uint32_t from = 1; from <= NODES; from++)
                if (from != to)
                    (void)bench_carry(bench, from, to);
            turn_at(to);
        }
    }
    bench->word = 1;
}

/* In the group b, a transaction waits for `a`. The copy of b at node 1 lacks it. */
static void prepare_behind(struct connection *admin)
{
    struct connection *other = connect_to(2);
    pass_behind(10);
    send_to(other, "GET b:k"); /* node 1 may have led */
    pass_behind(3000);
    hears(other, "$-1");
    begin_in(2, GROUP + 1, 1, TX_FIRST, 0);
    pass_behind(200);
    begin_in(2, GROUP + 1, 2, TX_FIRST | TX_PREPARE, GROUP);
    pass_behind(200);
    ask(admin, "TX.LIST", "*0");
}

static void a_copy_that_lags_at_a_node_that_is_no_member_does_not_let_a_home_go(void **state)
{
    (void)state;
    found_with_seeds();
    struct connection *admin = connect_to(1);
    ask(admin, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 3 PREFIX a:", "+OK");
    ask(admin, "GROUP.CREATE b PROTOCOL raft PREFIX b:", "+OK");
    pass(2000);
    prepare_behind(admin);
    send_to(admin, "GROUP.DROP a");
    pass_behind(2 * node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "-TRYAGAIN the group b does not answer*");
}

static void a_copy_that_lags_does_not_let_a_home_go(void **state)
{
    (void)state;
    create();
    struct connection *admin = connect_to(1);
    ask(admin, "GROUP.CREATE b PROTOCOL raft PREFIX b:", "+OK");
    pass(2000);
    take_leader_from(leader_at(1) % NODES + 1);
    prepare_behind(admin);
    send_to(admin, "GROUP.DROP a");
    pass_behind(2 * node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "-TRYAGAIN the group b does not answer*");
    bench->word = GROUP;
    bench->lose = is_of_group;
    send_to(admin, "GROUP.DROP a");
    pass(node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(admin, "-ERR transaction 2-9-2 is in doubt*");
}

/* Node 2 alone has `a`, and node 3 alone has `b`. Node 1 leads `default`. There are no shards. */
static struct connection *create_apart(void)
{
    found_with_seeds();
    assert_int_equal(node_member_of(node_at(1), 0)->orderer, 1);
    struct connection *stranger = connect_to(1);
    ask(stranger, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 2 PREFIX a:", "+OK");
    ask(stranger, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 3 PREFIX b:", "+OK");
    pass(2000);
    return stranger;
}

static void any_node_drops_a_group_while_all_are_up(void **state)
{
    (void)state;
    struct connection *stranger = create_apart();
    ask(stranger, "GROUP.DROP a", "+OK");
}

static void a_node_that_is_no_member_sees_an_open_transaction(void **state)
{
    (void)state;
    struct connection *stranger = create_apart(), *holder = connect_to(2), *listener = connect_to(1);
    ask(listener, "SUBSCRIBE c", "*subscribe*");
    ask(holder, "TX.BEGIN LEASE 60000;SET a:k v", "+OK +OK");
    send_to(stranger, "GROUP.DROP a");
    pass(3000);
    hears(stranger, "-ERR the group has transactions*");
    ask(stranger, "GET a:k", "$-1");
    ask(listener, "SUBSCRIBE d", "*subscribe*");
    ask(holder, "TX.COMMIT;GET a:k", "+OK $1 v");
    ask(stranger, "GROUP.DROP a", "+OK");
    assert_false(connection_closing(listener));
}

/* The group `a` does not answer. */
static void ask_in_vain(struct connection *stranger, const char *command, const char *pattern)
{
    send_to(stranger, command);
    pass(node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(stranger, pattern);
}

/* Only node 3 has the part that waits for the home. */
static void a_node_that_hosts_neither_group_does_not_let_a_silent_home_go(void **state)
{
    (void)state;
    struct connection *stranger = create_apart();
    bench->word = GROUP;
    bench->lose = is_of_group;
    begin_in(3, GROUP + 1, 1, TX_FIRST, 0);
    pass(200);
    begin_in(3, GROUP + 1, 2, TX_FIRST | TX_PREPARE, GROUP);
    pass(200);
    ask_in_vain(stranger, "GROUP.DROP a", "-ERR transaction 3-9-2 is in doubt*");
}

/* The group has a session of node 1 by then, whose numbers the new member must not use again. */
static void join_after_asking(int64_t pause_ms)
{
    struct connection *stranger = create_apart(), *holder = connect_to(2);
    ask(holder, "TX.BEGIN LEASE 60000;SET a:k v", "+OK +OK");
    send_to(stranger, "GROUP.DROP a");
    pass(3000);
    hears(stranger, "-ERR the group has transactions*");
    ask(holder, "TX.COMMIT", "+OK");
    pass(pause_ms);
    ask(holder, "MEMBER.PLAN a 1,2,3 K 1", "+*");
    pass(5000);
    ask(stranger, "INCR a:n;INCR a:n;INCR a:n;GET a:k", ":1 :2 :3 $1 v");
    assert_null(remote_find(node_at(1), GROUP));
}

static void a_node_joins_a_group_that_it_has_just_asked(void **state)
{
    (void)state;
    join_after_asking(0);
}

static void a_node_joins_a_group_that_it_asked_long_ago(void **state)
{
    (void)state;
    join_after_asking(15000);
}

static void cut_from_node_1(uint32_t id)
{
    node_peer_lost(node_at(1), id);
    node_peer_lost(node_at(id), 1);
}

static void a_node_that_cannot_see_a_partner_does_not_let_a_home_go(void **state)
{
    (void)state;
    struct connection *stranger = create_apart(), *partner = connect_to(3);
    bench->word = GROUP;
    bench->lose = is_of_group;
    begin_in(3, GROUP + 1, 1, TX_FIRST, 0);
    pass(200);
    begin_in(3, GROUP + 1, 2, TX_FIRST | TX_PREPARE, GROUP);
    pass(200);
    ask_in_vain(partner, "GROUP.DROP a", "-ERR transaction 3-9-2 is in doubt*");
    cut_from_node_1(3);
    send_to(stranger, "GROUP.DROP a");
    pass(2 * node_request_timeout_ns(node_at(1)) / NS_PER_MS + 500);
    hears(stranger, "-TRYAGAIN the group b does not answer*");
    bench_connect(bench, 1, 3);
    cut_from_node_1(2);
    pass(200);
    ask_in_vain(stranger, "GROUP.DROP a", "-ERR transaction 3-9-2 is in doubt*");
    ask(partner, "TX.RESOLVE 3-9-2 ABORT", ":1");
    ask_in_vain(stranger, "GROUP.DROP a FORCE", "+OK");
    bench_connect(bench, 1, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_election_does_not_let_a_group_with_a_transaction_go, tear_down),
        cmocka_unit_test_teardown(a_member_drops_a_group_that_never_finds_a_leader, tear_down),
        cmocka_unit_test_teardown(a_transaction_goes_on_without_a_dropped_group_but_does_not_commit, tear_down),
        cmocka_unit_test_teardown(a_guest_drops_a_group_that_never_answers, tear_down),
        cmocka_unit_test_teardown(a_transaction_is_found_behind_a_thousand_others, tear_down),
        cmocka_unit_test_teardown(no_group_is_dropped_without_the_memory_for_all_reports, tear_down),
        cmocka_unit_test_teardown(a_copy_that_adopts_a_checkpoint_is_not_taken_for_empty, tear_down),
        cmocka_unit_test_teardown(a_copy_that_lags_does_not_let_a_home_go, tear_down),
        cmocka_unit_test_teardown(a_copy_that_lags_at_a_node_that_is_no_member_does_not_let_a_home_go, tear_down),
        cmocka_unit_test_teardown(any_node_drops_a_group_while_all_are_up, tear_down),
        cmocka_unit_test_teardown(a_node_that_is_no_member_sees_an_open_transaction, tear_down),
        cmocka_unit_test_teardown(a_node_that_hosts_neither_group_does_not_let_a_silent_home_go, tear_down),
        cmocka_unit_test_teardown(a_node_joins_a_group_that_it_has_just_asked, tear_down),
        cmocka_unit_test_teardown(a_node_joins_a_group_that_it_asked_long_ago, tear_down),
        cmocka_unit_test_teardown(a_node_that_cannot_see_a_partner_does_not_let_a_home_go, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
