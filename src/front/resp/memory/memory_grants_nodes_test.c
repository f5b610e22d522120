/* A group waits for memory that was granted to another group, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "node/memory/grant.h"
#include "node/memory/memory_internal.h"
#include "testing/copy_split_testing.h"

static bool cuts_off_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 || header->sender == 3;
}

static bool mutes_third(struct bench *network, const struct header *header)
{
    (void)network;
    return header->sender == 3;
}

/* Node 3 alone has the group `a`. `default` still has all memory from the time when it was the only group. */
static struct connection *create_group_without_memory(void)
{
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.seed = id; /* or two members would always stand for election together */
    start_and_join(true);
    struct connection *client = connect_to(3);
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 3 PREFIX a:", "+OK");
    pass(2000);
    assert_int_equal(node_member_of(node_at(3), 0)->memory->bound, 2 << 20);
    return client;
}

/* Returns while a second attempt waits, which a refusal by the nodes would have answered at once. */
static void write_waits(struct connection *client)
{
    send_to(client, "SETRANGE a:k 1400000 x");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 200);
    hears(client, "-OOM the nodes have not granted this group more memory within request-timeout*");
    send_to(client, "SETRANGE a:k 1400000 x");
    pass(100);
    hears(client, "");
}

static void write_succeeds(struct connection *client)
{
    pass(1000);
    hears(client, ":1400001");
}

static void write_waits_until_the_network_heals(struct connection *client, bool knows_leader)
{
    write_waits(client);
    assert_int_equal(node_knows_orderer(node_at(3), 0), knows_leader);
    bench->lose = NULL;
    write_succeeds(client);
}

static void a_group_is_not_full_while_the_group_with_unused_memory_has_no_leader(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    bench->lose = cuts_off_third;
    write_waits_until_the_network_heals(client, false);
}

static void a_group_is_not_full_while_a_lower_grant_does_not_reach_the_leader(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    bench->lose = mutes_third;
    write_waits_until_the_network_heals(client, true);
}

static void a_group_is_not_full_while_a_new_shard_has_the_unused_memory(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    split_first();
    for (int hops = 0; node_at(3)->member_count < 3; hops++) {
        assert_true(hops < 200);
        hop(0);
    }
    bench->lose = cuts_off_third;
    write_waits_until_the_network_heals(client, false);
}

/* Node 3 takes the checkpoint for asked already, so none begins. */
static void a_group_is_not_full_while_the_checkpoint_that_frees_memory_is_pending(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE large 1500000 x", ":1500001");
    ask(client, "DEL large", ":1");
    node_member_of(node_at(3), 0)->saving.asked = true;
    write_waits(client);
    node_member_of(node_at(3), 0)->saving.asked = false;
    write_succeeds(client);
}

/* Nodes 1 and 2 grant `default` what it wants, and the answer of node 3 does not arrive. */
static void a_group_whose_want_was_granted_still_gives_up_unused_memory(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    bench->lose = mutes_third;
    ask(other, "SETRANGE k 100000 x", ":100001");
    const struct service_memory *memory = node_member_of(node_at(3), 0)->memory;
    assert_true(memory->want_answered && memory->own.answers < memory->wanted_index);
    write_waits_until_the_network_heals(client, true);
}

/* All nodes have the group `a`. Node 2 has that much memory, and the others have 4 MiB. */
static struct connection *create_group_everywhere(uint64_t memory_bytes)
{
    prepare(4 << 20);
    bench_machine(bench, 2)->options.memory_bytes = memory_bytes;
    start_and_join(true);
    struct connection *client = connect_to(3);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    return client;
}

/* The lowered grant of `default` is nearly used up, which is otherwise the reason to raise it. */
static void a_group_does_not_grow_ahead_into_memory_that_another_waits_for(void **state)
{
    (void)state;
    struct connection *client = create_group_everywhere(4 << 20);
    ask(client, "SETRANGE large 800000 x", ":800001");
    ask(client, "SETRANGE a:k 1000000 x", ":1000001");
}

static void grant_to(uint32_t group, uint32_t id, uint64_t bytes)
{
    const struct member *member = node_member_of(node_at(id), group);
    struct memory_grant grant = member->memory->own;
    grant.bytes = bytes;
    assert_true(member->service->grant(&grant, node_request_begin(node_at(id), group, false)));
    node_request_commit(node_at(id), group, false, UNHEARD);
    pass(100);
}

static bool cuts_off_first(struct bench *network, const struct header *header)
{
    return network->receiver == 1 || header->sender == 1;
}

/* Node 3 is outvoted, so it cannot lower the bound of `default`, and node 2 has no need to. That leaves node 1. */
static void a_group_is_not_full_while_another_member_has_yet_to_lower_its_grant(void **state)
{
    (void)state;
    struct connection *client = create_group_everywhere(16 << 20);
    const struct member *member = node_member_of(node_at(3), 0);
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    for (uint32_t id = 1; id <= 2; id++)
        grant_to(0, id, 1500000);
    bench->lose = cuts_off_first;
    pass(3000);
    assert_true(member->memory->own.bytes < 10000 && member->memory->bound == 1500000);
    uint64_t last_grant = grant_of(member)->next_number;
    write_waits(client);
    assert_int_equal(grant_of(member)->next_number, last_grant); /* repeating it would only fill the log */
    bench->lose = NULL;
    write_succeeds(client);
}

/* Nodes 1 and 2 never hear that `a` wants memory, and node 3 has granted `default` little already. */
static void an_outvoted_node_takes_memory_back_from_members_that_lack_the_group(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    for (uint32_t id = 1; id <= 2; id++)
        grant_to(0, id, 1500000);
    send_to(client, "SETRANGE a:k 1400000 x");
    write_succeeds(client);
}

static bool mutes_third_once_it_has_a_bound(struct bench *network, const struct header *header)
{
    const struct member *member = node_member_of(node_at(3), 2);
    return mutes_third(network, header) && header->group == 2 && member != NULL && member->memory->bound > 0;
}

/* Node 3 is to join `b`, whose members have granted it far more than it uses. It cannot say that it is filled. */
static struct connection *begin_to_fill_third(void)
{
    char why[NODE_WHY_SIZE];
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    ask(other, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 1,2 PREFIX b:", "+OK");
    pass(2000);
    send_to(other, "SETRANGE b:k 1400000 x");
    write_succeeds(other);
    ask(other, "DEL b:k", ":1");
    for (uint32_t id = 1; id <= 2; id++)
        node_checkpoint_ask(node_at(id), 2);
    pass(500);
    bench->lose = mutes_third_once_it_has_a_bound;
    const struct member_plan plan = {.group = 2, .k = 1, .members = {1, 2, 3}, .member_count = 3};
    assert_true(node_plan(node_at(1), &plan, UNHEARD, why));
    pass(500);
    const struct member *learner = node_member_of(node_at(3), 2);
    assert_true(learner->role->is_fed && learner->memory->bound > 1400000);
    return client;
}

static void a_group_is_not_full_while_a_member_with_unused_memory_is_being_filled(void **state)
{
    (void)state;
    struct connection *client = begin_to_fill_third();
    write_waits(client);
    bench->lose = NULL;
    write_succeeds(client);
}

static bool stops_b_once_third_is_filled(struct bench *network, const struct header *header)
{
    (void)network;
    return header->group == 2 && node_is_filled(node_at(3), 2, 3);
}

/* If the want stayed open, no smaller one would be answered. */
static void a_group_does_not_wait_for_ever_for_a_plan_that_is_stuck(void **state)
{
    (void)state;
    struct connection *client = begin_to_fill_third();
    bench->lose = stops_b_once_third_is_filled;
    send_to(client, "SETRANGE a:k 1400000 x");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 1200);
    hears(client, "-OOM *");
    assert_true(node_member_of(node_at(3), 2)->role->is_fed && node_is_filled(node_at(3), 2, 3));
    ask(client, "SETRANGE a:k 100000 x", ":100001");
    bench->lose = NULL;
}

static void nor_for_a_member_that_is_never_filled(void **state)
{
    (void)state;
    struct connection *client = begin_to_fill_third();
    send_to(client, "SETRANGE a:k 1400000 x");
    pass(2 * node_request_timeout_ns(node_at(3)) / NS_PER_MS + 1200);
    hears(client, "-OOM *");
    assert_false(node_is_filled(node_at(3), 2, 3));
    ask(client, "SETRANGE a:k 100000 x", ":100001");
    bench->lose = NULL;
}

/* Node 3 still cannot say that it is filled, but it gets what it asks for. */
static bool drops_requests_of_third(struct bench *network, const struct header *header)
{
    return mutes_third_once_it_has_a_bound(network, header) && header->kind == HEADER_CLIENT;
}

static void it_waits_for_as_long_as_the_filling_goes_on(void **state)
{
    (void)state;
    struct connection *client = begin_to_fill_third(), *other = connect_to(1);
    bench->lose = drops_requests_of_third;
    for (int i = 0; i < 3; i++) {
        ask(other, "SET b:k x", "+OK");
        send_to(client, "SETRANGE a:k 1400000 x");
        pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS / 2);
        ask(other, "SET b:k y", "+OK");
        pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS / 2 + 200);
        hears(client, "-OOM the nodes have not granted this group more memory within request-timeout*");
    }
    bench->lose = NULL;
}

/* Each of the two groups has half of the memory, and uses none of it. */
static struct connection *create_group_with_half(void)
{
    struct connection *client = create_group_everywhere(4 << 20);
    for (uint32_t group = 0; group <= 1; group++)
        for (uint32_t id = 1; id <= NODES; id++)
            grant_to(group, id, 1000000);
    return client;
}

static void of_two_groups_that_wait_for_the_same_memory_one_gets_it(void **state)
{
    (void)state;
    struct connection *client = create_group_with_half(), *other = connect_to(3);
    send_to(client, "SETRANGE k 1400000 x");
    send_to(other, "SETRANGE a:k 1400000 x");
    pass(1900);
    hears(client, ":1400001");
    hears(other, "-OOM command not allowed*");
}

static void a_want_that_cannot_be_met_does_not_keep_memory_from_another_group(void **state)
{
    (void)state;
    struct connection *client = create_group_with_half(), *other = connect_to(3);
    ask(other, "SETRANGE a:first 600000 x", ":600001");
    send_to(client, "SETRANGE k 1700000 x");
    send_to(other, "SETRANGE a:k 700000 x");
    pass(1900);
    hears(client, "-OOM command not allowed*");
    hears(other, ":700001");
}

/* Node 3 grants `a` more than it wants, and then needs some of that for `default`. The other nodes answer `a` later. */
static void a_node_does_not_take_back_its_answer_before_a_quorum_has_answered(void **state)
{
    (void)state;
    struct connection *client = create_group_everywhere(4 << 20), *other = connect_to(3);
    for (uint32_t id = 1; id <= 2; id++) {
        struct member_grant *grant = grant_of(node_member_of(node_at(id), 1));
        grant->proposed.bytes = 0; /* as if its last proposal was lost */
        grant->again_ns = bench->now_ns + id * 400 * NS_PER_MS;
    }
    ask(client, "SETRANGE a:k 800000 x", "");
    send_to(other, "SETRANGE k 800000 x");
    pass(1500);
    hears(client, ":800001");
    hears(other, ":800001");
}

/* While it is held, nodes 1 and 2 do not say that their twins are ready. They take `default` for one that still drops
 * keys. */
static void hold_split(bool is_held)
{
    static const struct kv_shard shedding = {.sheds = true};
    for (uint32_t id = 1; id <= 2; id++)
        splitting_of(node_member_of(node_at(id), 0))->shard = is_held ? &shedding : node_shard(node_at(id), 0);
}

static bool keeps_heir_from_third(struct bench *network, const struct header *header)
{
    return cuts_off_third(network, header) && header->group == 2;
}

static void a_group_is_not_full_while_a_twin_is_behind_a_finished_split(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    hold_split(true);
    assert_true(copy_split(node_at(1), 0, 0, UNHEARD));
    bench->lose = keeps_heir_from_third;
    pass(500);
    struct member *twin = node_at(3)->members[2];
    splitting_of(twin)->rest_ns = splitting_of(twin)->piece_ns = INT64_MAX;
    hold_split(false);
    pass(5000);
    assert_true(directory_is_sharded(node_directory(node_at(3))) && member_is_twin(twin));
    assert_true(twin->memory->bound > 700000);
    write_waits(client);
    splitting_of(twin)->rest_ns = splitting_of(twin)->piece_ns = 0;
    bench->lose = NULL;
    write_succeeds(client);
}

static bool cuts_off_third_behind_checkpoint(struct bench *network, const struct header *header)
{
    return cuts_off_third(network, header) && node_member_of(node_at(3), 0)->checkpoint_index > 0;
}

static void a_member_that_adopts_a_smaller_checkpoint_frees_memory(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    ask(client, "SETRANGE large 1500000 x", ":1500001");
    bench->lose = cuts_off_third;
    pass(3000);
    ask(other, "DEL large", ":1");
    grant_to(0, 1, 4096);
    pass(3000);
    for (uint32_t id = 1; id <= 2; id++) { /* they keep no entries for node 3 */
        node_member_of(node_at(id), 0)->cutting.told = wal_next_position(node_at(id)->wal, 0);
        node_checkpoint_ask(node_at(id), 0);
    }
    pass(500);
    bench->lose = cuts_off_third_behind_checkpoint;
    pass(1000);
    const struct member *member = node_member_of(node_at(3), 0);
    assert_true(node_at(3)->counters.adoptions == 1 && member->state_index == member->checkpoint_index);
    ask(client, "SETRANGE a:k 1400000 x", ":1400001");
    bench->lose = NULL;
}

/* For nodes 1 and 2, the grant that node 3 has lowered is nearly used up, and nothing else needs their memory. */
static void members_that_lack_the_waiting_group_do_not_undo_a_lower_grant(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE large 800000 x", ":800001");
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    ask(client, "SETRANGE a:second 700000 x", ":700001");
    ask(client, "SETRANGE more 200000 x", ":200001");
}

/* ---- a node that has no room for what a quorum grants ---- */

/* Node 3 has a value in `a` that takes nearly its share. `default` grows until it is refused. */
static void fill_default_beside_value(struct connection *client)
{
    char command[64];
    for (int i = 0; i < 20; i++) {
        snprintf(command, sizeof command, "SETRANGE k%d 100000 x", i);
        send_to(client, command);
        pass(200);
        assert_null(node_failure(node_at(3)));
        assert_null(node_suspended_at(node_at(3), 0));
        hears(client, data_of(node_at(1)->members[0]) > (uint64_t)(i + 1) * 100000 ? ":100001" : "-OOM*");
    }
    assert_in_range(data_of(node_at(3)->members[0]), 1400000, 1800000);
    ask(client, "DEL k0", ":1");
}

static void an_outvoted_node_caps_a_group_until_it_has_room(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    send_to(client, "SETRANGE a:k 2000000 x");
    pass(1000);
    hears(client, ":2000001");
    fill_default_beside_value(other);
    ask(client, "DEL a:k", ":1");
    pass(200);
    ask(other, "SETRANGE k0 400000 x", ":400001");
    assert_int_equal(node_at(1)->members[0]->memory->share, 2 << 20);
}

/* The member of node 3 in `default`, which it has capped. */
static struct member *cap_default(void)
{
    struct connection *client = create_group_without_memory();
    send_to(client, "SETRANGE a:k 2000000 x");
    pass(1000);
    hears(client, ":2000001");
    fill_default_beside_value(connect_to(1));
    assert_true(member_is_capped(node_at(3)->members[0], 2 << 20));
    return node_at(3)->members[0];
}

static void several_capped_groups_together_stay_within_the_memory(void **state)
{
    (void)state;
    char command[64];
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    for (int group = 2; group <= 4; group++) {
        snprintf(command, sizeof command, "GROUP.CREATE g%d PROTOCOL raft PREFIX %d:", group, group);
        ask(other, command, "+OK");
    }
    pass(2000);
    send_to(client, "SETRANGE a:k 2000000 x");
    pass(1000);
    hears(client, ":2000001");
    fill_default_beside_value(other);
    for (uint32_t group = 2; group <= 4; group++) {
        const struct member *member = node_member_of(node_at(1), group);
        for (uint32_t i = 0; data_of(member) >= i * 10000; i++) {
            snprintf(command, sizeof command, "SETRANGE %u:%u 10000 x", group, i);
            send_to(other, command);
            pass(200);
            assert_null(node_failure(node_at(3)));
            assert_null(node_suspended_at(node_at(3), 0));
            hears(other, data_of(member) >= (i + 1) * 10000 ? ":10001" : "-OOM*");
        }
    }
}

static void only_a_group_of_keys_is_capped(void **state)
{
    (void)state;
    struct member member = *cap_default();
    struct service service = *member.service;
    service.evicts = NULL;
    member.service = &service;
    assert_int_equal(member_capped_share(&member, 2 << 20), 2 << 20);
}

/* As in PBFT, where the bound passes over the least share. */
static void a_cap_without_effect_does_not_follow_the_data(void **state)
{
    (void)state;
    struct member *member = cap_default();
    member->memory->bound = 2 << 20;
    member->memory->own.share -= 1000;
    assert_int_equal(member_capped_share(member, 2 << 20), member->memory->own.share);
}

static bool cuts_off_third_in_second_group(struct bench *network, const struct header *header)
{
    return header->group == 1 && cuts_off_third(network, header);
}

static void so_does_a_node_that_has_not_heard_of_a_deletion(void **state)
{
    (void)state;
    (void)create_group_everywhere(4 << 20);
    struct connection *client = connect_to(1);
    ask(client, "SETRANGE a:k 2000000 x", ":2000001");
    pass(200);
    bench->lose = cuts_off_third_in_second_group;
    ask(client, "DEL a:k", ":1");
    fill_default_beside_value(client);
    bench->lose = NULL;
    pass(3000);
    ask(client, "SETRANGE k0 400000 x", ":400001");
}

/* ---- a node that is behind the quorum ---- */

enum { VALUE_BYTES = 24000000 }; /* two do not fit into the data's half of 64 MiB */

static uint64_t heap_peak_bytes;

static bool is_in_step;

/* A recording needs whole steps. */
static void begin_step(void *node, uint32_t group, const struct event *event)
{
    (void)node, (void)group, (void)event;
    assert_false(is_in_step);
    is_in_step = true;
}

static void end_step(void *node, uint32_t group)
{
    (void)node, (void)group;
    is_in_step = false;
}

static void note_heaps(void *node, uint32_t group, const struct delivery *delivery)
{
    (void)group, (void)delivery;
    heap_peak_bytes = larger(heap_peak_bytes, node_load(node).heap_bytes);
}

/* The group `a` has a large value, and the memory of node 3 is watched. Returns a client of node 1. */
static struct connection *fill_second_group(void)
{
    prepare(64 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->spec.tuning.service_heap_bytes = 64 << 20;
    start_and_join(true);
    struct connection *client = connect_to(1);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    ask(client, "SETRANGE a:k 24000000 x", ":24000001");
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(node_at(3)->members[i]->orderer, 1);
    heap_peak_bytes = 0;
    node_set_observer(node_at(3),
                      &(struct node_observer){node_at(3), begin_step, .stepped = end_step, .applied = note_heaps});
    return client;
}

static void a_node_that_catches_up_frees_memory_before_another_group_takes_it(void **state)
{
    (void)state;
    struct connection *client = fill_second_group();
    send_to(client, "DEL a:k;SETRANGE k 24000000 x");
    for (int hops = 0; data_of(node_at(1)->members[0]) < VALUE_BYTES || hops % 10 != 0; hops++) {
        assert_true(hops < 1000);
        hop(3);
    }
    pass(100);
    assert_true(data_of(node_at(3)->members[0]) > VALUE_BYTES);
    assert_true(heap_peak_bytes < VALUE_BYTES * 3 / 2);
}

static void a_slow_checkpoint_gives_up_deleted_data_that_another_group_needs(void **state)
{
    (void)state;
    struct connection *client = fill_second_group();
    struct member *slow = node_at(3)->members[1];
    node_checkpoint_ask(node_at(3), slow->spec->group);
    turn_at(3);
    assert_true(slow->checkpointing.service_open);
    slow->checkpointing.next_piece_ns = bench->now_ns + 5 * NS_PER_S;
    ask(client, "DEL a:k", ":1");
    ask(client, "SETRANGE k 24000000 x", ":24000001");
    pass(100);
    assert_true(data_of(node_at(3)->members[0]) > VALUE_BYTES);
    assert_true(heap_peak_bytes < VALUE_BYTES * 3 / 2);
    pass(5000);
    node_checkpoint_ask(node_at(3), slow->spec->group);
    pass(100);
    assert_int_equal(slow->checkpoint_index, slow->state_index);
}

static void write_megabytes(struct connection *client, const char *prefix, int count)
{
    for (int i = 0; i < count; i++) {
        char text[64];
        snprintf(text, sizeof text, "DEL %s%d;SETRANGE %s%d 999999 x", prefix, i, prefix, i);
        ask(client, text, ":* :1000000");
    }
}

static void a_slow_checkpoint_gives_up_overwritten_data_only_when_the_memory_is_used(void **state)
{
    (void)state;
    struct connection *client = fill_second_group();
    struct member *slow = node_at(3)->members[1];
    ask(client, "DEL a:k", ":1");
    write_megabytes(client, "a:", 20);
    node_checkpoint_ask(node_at(3), slow->spec->group);
    turn_at(3);
    slow->checkpointing.next_piece_ns = bench->now_ns + 5 * NS_PER_S;
    write_megabytes(client, "a:", 20);
    write_megabytes(client, "", 1);
    assert_true(slow->checkpointing.service_open && !slow->memory->checkpoint_given_up);
    write_megabytes(client, "", 11);
    assert_true(heap_peak_bytes < node_heaps_allowed(node_at(3)) + (2 << 20));
}

/* As when node 1 gives up unused memory just while a write fills it. */
static void lower_default_below_its_data(void)
{
    struct member *member = node_member_of(node_at(1), 0);
    struct memory_grant grant = member->memory->own;
    grant.bytes = 4096;
    grant.answers = member->memory->wanted_index;
    assert_true(member->service->grant(&grant, node_request_begin(node_at(1), 0, false)));
    node_request_commit(node_at(1), 0, false, NODE_COOKIE_OWN);
    pass(500);
    assert_int_equal(member->memory->bound, 4096);
}

static void a_grant_below_the_data_refuses_no_subscription(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"SUBSCRIBE c;SUBSCRIBE d", "* c :1 * d :2"},
                                           {"PSUBSCRIBE c*", "* :1"},
                                           {"MULTI;SUBSCRIBE c;EXEC", "+OK +QUEUED * c :1"},
                                           {"SSUBSCRIBE c", "* c :1"}};
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE k 500000 x", ":500001");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        lower_default_below_its_data();
        struct connection *listener = connect_to(2), *publisher = connect_to(2);
        send_to(listener, cases[i][0]);
        ask(publisher, "PUBLISH c m", ":*");
        char pattern[64];
        snprintf(pattern, sizeof pattern, "%s%s", cases[i][1], i < 3 ? " *message * m" : "");
        hears(listener, pattern);
        ask(client, "SET small 1", "+OK");
    }
}

static void subscriptions_do_not_go_far_ahead_of_the_grant(void **state)
{
    (void)state;
    char command[20000] = "SUBSCRIBE ";
    memset(command + strlen(command), 'c', sizeof command - strlen(command) - 1);
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE k 500000 x", ":500001");
    lower_default_below_its_data();
    ask(client, command, "-OOM *");
    send_to(client, command);
    pass(100);
    assert_true(connection_output(client).size > sizeof command); /* the first has asked for more memory */
}

static void earlier_subscriptions_keep_none_from_going_ahead_of_the_grant(void **state)
{
    (void)state;
    char command[20000];
    struct connection *client = create_group_without_memory(), *listener = connect_to(2), *late = connect_to(2);
    ask(client, "SETRANGE k 500000 x", ":500001");
    for (int i = 0; i < 3; i++) {
        snprintf(command, sizeof command, "SUBSCRIBE %019000d", i);
        send_to(listener, command);
        pass(100);
    }
    assert_true(connection_output(listener).size > 3 * 19000);
    lower_default_below_its_data();
    ask(late, "SUBSCRIBE c", "* c :1");
}

static void a_message_for_a_route_waits_for_the_grant(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE k 500000 x;ROUTE.SET r FROM CHANNEL c TO STREAM s", ":500001 +OK");
    pass(500);
    lower_default_below_its_data();
    ask(client, "PUBLISH c one;PUBLISH c two", ":1 :1");
    pass(1000);
    ask(client, "XLEN s;XRANGE s - +", ":2 * one * two");
}

static void a_transaction_with_such_a_subscription_succeeds_when_it_is_sent_again(void **state)
{
    (void)state;
    char commands[20000];
    snprintf(commands, sizeof commands, "MULTI;INCR n;SUBSCRIBE %019000d;EXEC", 0);
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE k 500000 x", ":500001");
    lower_default_below_its_data();
    ask(client, commands, "+OK +QUEUED +QUEUED -TRYAGAIN this cannot wait for more memory*");
    ask(client, "GET n", "$-1");
    send_to(client, commands);
    pass(100);
    assert_true(connection_output(client).size > 19000);
    struct connection *reader = connect_to(2);
    ask(reader, "GET n", "$1 1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_group_is_not_full_while_the_group_with_unused_memory_has_no_leader, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_lower_grant_does_not_reach_the_leader, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_new_shard_has_the_unused_memory, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_the_checkpoint_that_frees_memory_is_pending, tear_down),
        cmocka_unit_test_teardown(a_group_whose_want_was_granted_still_gives_up_unused_memory, tear_down),
        cmocka_unit_test_teardown(a_group_does_not_grow_ahead_into_memory_that_another_waits_for, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_another_member_has_yet_to_lower_its_grant, tear_down),
        cmocka_unit_test_teardown(an_outvoted_node_takes_memory_back_from_members_that_lack_the_group, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_member_with_unused_memory_is_being_filled, tear_down),
        cmocka_unit_test_teardown(a_group_does_not_wait_for_ever_for_a_plan_that_is_stuck, tear_down),
        cmocka_unit_test_teardown(nor_for_a_member_that_is_never_filled, tear_down),
        cmocka_unit_test_teardown(it_waits_for_as_long_as_the_filling_goes_on, tear_down),
        cmocka_unit_test_teardown(of_two_groups_that_wait_for_the_same_memory_one_gets_it, tear_down),
        cmocka_unit_test_teardown(a_want_that_cannot_be_met_does_not_keep_memory_from_another_group, tear_down),
        cmocka_unit_test_teardown(a_node_does_not_take_back_its_answer_before_a_quorum_has_answered, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_twin_is_behind_a_finished_split, tear_down),
        cmocka_unit_test_teardown(a_member_that_adopts_a_smaller_checkpoint_frees_memory, tear_down),
        cmocka_unit_test_teardown(members_that_lack_the_waiting_group_do_not_undo_a_lower_grant, tear_down),
        cmocka_unit_test_teardown(an_outvoted_node_caps_a_group_until_it_has_room, tear_down),
        cmocka_unit_test_teardown(several_capped_groups_together_stay_within_the_memory, tear_down),
        cmocka_unit_test_teardown(only_a_group_of_keys_is_capped, tear_down),
        cmocka_unit_test_teardown(a_cap_without_effect_does_not_follow_the_data, tear_down),
        cmocka_unit_test_teardown(so_does_a_node_that_has_not_heard_of_a_deletion, tear_down),
        cmocka_unit_test_teardown(a_node_that_catches_up_frees_memory_before_another_group_takes_it, tear_down),
        cmocka_unit_test_teardown(a_slow_checkpoint_gives_up_deleted_data_that_another_group_needs, tear_down),
        cmocka_unit_test_teardown(a_slow_checkpoint_gives_up_overwritten_data_only_when_the_memory_is_used, tear_down),
        cmocka_unit_test_teardown(a_grant_below_the_data_refuses_no_subscription, tear_down),
        cmocka_unit_test_teardown(subscriptions_do_not_go_far_ahead_of_the_grant, tear_down),
        cmocka_unit_test_teardown(earlier_subscriptions_keep_none_from_going_ahead_of_the_grant, tear_down),
        cmocka_unit_test_teardown(a_message_for_a_route_waits_for_the_grant, tear_down),
        cmocka_unit_test_teardown(a_transaction_with_such_a_subscription_succeeds_when_it_is_sent_again, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
