/* Splits that meet waiting clients, late twins and late messages, at three whole nodes. */
#include "front/resp/core/front_errand.h"
#include "front/resp/handover/handover.h"
#include "front/resp/listen/listen_nodes_test.h"
#include "testing/copy_split_testing.h"

enum { PARENT = 1, HEIR = 2, HEIR_SLOT = 8192 }; /* "a" is above that slot, and "b" below */

static void split_parent(void)
{
    split_at(PARENT, HEIR_SLOT);
}

static void split_by_copy(uint32_t parent, uint32_t first_slot)
{
    assert_true(copy_split(node_at(1), parent, first_slot, UNHEARD));
}

static bool lists_heir(uint32_t id)
{
    const struct directory_group *heir = directory_find_number(node_directory(node_at(id)), HEIR);
    return heir != NULL && heir->shard.standing == SHARD_LISTED && heir->shard.first_slot == HEIR_SLOT;
}

static void a_waiting_move_reaches_a_destination_that_goes_to_the_heir(void **state)
{
    (void)state;
    struct connection *moves = connect_to(2), *pushes = connect_to(3);
    split_first();
    pass(3000);
    ask(moves, "BLMOVE b a LEFT RIGHT 0", "");
    ask(pushes, "BRPOPLPUSH {b}2 {a}2 0", "");
    split_parent();
    pass(3000);
    assert_true(lists_heir(1));
    ask(writer, "RPUSH b one;RPUSH {b}2 two", ":1 :1");
    pass(500);
    hears(moves, "$3 one");
    hears(pushes, "$3 two");
    ask(writer, "LRANGE a 0 -1;LRANGE {a}2 0 -1;EXISTS b {b}2", "\\*1 $3 one \\*1 $3 two :0");
}

/* Node 3 hears that the heir is reserved, and then nothing more of the directory. */
static bool is_for_copy_or_directory_at_third(struct bench *network, const struct header *header)
{
    bool of_directory = header->group == 0 && header->kind == HEADER_MESSAGE && node_hosts(node_at(3), HEIR);
    return is_for_copy_at_third(network, header) || (network->receiver == 3 && of_directory);
}

/* Node 3 has no room to fill its twin from the parent, and the other nodes' copies are slow to arrive. Its first
 * requests come while it still expects the twin to begin. */
static void requests_do_not_stay_with_a_twin_that_is_late(void **state)
{
    (void)state;
    struct connection *early = connect_to(3), *pops = connect_to(3), *late = connect_to(3);
    split_by_copy(0, 0);
    pass(3000);
    ask(writer, "SETRANGE b 200000 x", ":200001");
    bench_machine(bench, 3)->options.memory_bytes = node_data_bytes(node_at(3)) / 10 * 24;
    bench->word = HEIR;
    bench->lose = is_for_copy_or_directory_at_third;
    split_by_copy(PARENT, HEIR_SLOT);
    for (int waits = 0; !lists_heir(1); waits++) {
        assert_true(waits < 100);
        pass(100);
    }
    assert_false(lists_heir(3));
    ask(early, "INCR a", "");
    ask(pops, "BLPOP {a}list 0", "");

    bench->lose = is_for_copy_at_third;
    for (int waits = 0; !lists_heir(3); waits++) {
        assert_true(waits < 100);
        pass(10);
    }
    ask(late, "INCR a", ":2");
    hears(early, ":1");
    ask(writer, "RPUSH {a}list x", ":1");
    hears(pops, "\\*2 $7 {a}list $1 x");
    assert_int_equal(node_member_of(node_at(3), HEIR)->state_index, 0);

    bench->lose = NULL;
    pass(5000);
    assert_null(node_member_of(node_at(3), HEIR)->stand_in);
    ask(late, "INCR a", ":3");
}

/* Node 3 has said it as the leader, and its remote member submits it again after the shard has moved away. */
static void a_late_word_to_divide_leaves_the_view_as_it_is(void **state)
{
    (void)state;
    split_by_copy(0, 0);
    pass(3000);
    plan(PARENT, 2);
    pass(3000);
    ask(writer, "LOCK.ACQUIRE job TTL 600000 BOUND", ":*");
    assert_true(node_reach_group(node_at(3), PARENT));
    const uint32_t numbers[] = {HEIR, HEIR_SLOT, 1, 2, 3};
    assert_true(split_say(node_asker_of(node_at(3), PARENT), OP_SPLIT_NOW, numbers, 5, NODE_COOKIE_OWN));
    pass(10000);
    for (uint32_t id = 1; id <= 2; id++) {
        assert_int_equal(node_shard(node_at(id), PARENT)->split.phase, SPLIT_FILLING);
        assert_int_equal(node_member_of(node_at(id), PARENT)->rest.state, REST_RESTS);
    }
}

static bool is_of_group(struct bench *network, const struct header *header)
{
    return header->group == network->word;
}

/* Node 3 has no room for its twin, and the first shard has no leader yet. Once a refusal has shown node 3 the shard, it
 * asks the group `a` through a remote member. A copy of that group must go on with the remote member's numbers. */
static void a_node_that_has_found_the_first_shard_stays_sharded(void **state)
{
    (void)state;
    enum { PREFIXED = 1, FIRST = 2 };
    struct connection *refused = connect_to(3), *counts = connect_to(3);
    send_to(writer, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1,2 PREFIX a:");
    pass(3000);
    hears(writer, "+OK");
    ask(writer, "SETRANGE b 200000 x", ":200001");
    bench_machine(bench, 3)->options.memory_bytes = node_data_bytes(node_at(3)) / 10 * 24;
    bench->word = FIRST;
    bench->lose = is_of_group;
    split_by_copy(0, 0);
    pass(5000);
    assert_int_equal(node_shard(node_at(3), 0)->split.phase, SPLIT_DIVIDED);
    assert_true(member_is_twin(node_member_of(node_at(3), FIRST)));
    ask(refused, "INCR b2", "");
    for (int i = 0; i < 10; i++)
        ask(counts, "INCR a:count", ":*");

    send_to(writer, "GROUP.CREATE other PROTOCOL raft K 0 MEMBERS 1");
    pass(1000);
    hears(writer, "+OK");
    pass(13000);
    assert_null(remote_find(node_at(3), PREFIXED)); /* it was not used for so long */
    plan(PREFIXED, 3);
    pass(2000);
    ask(counts, "INCR a:count", ":11");
    ask(counts, "GET a:count", "$2 11");
    bench->lose = NULL;
}

/* ---- commands without keys ---- */

#define LOAD "FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() return 1 end)\""

static void make_two_shards(void)
{
    split_first();
    pass(3000);
    split_parent();
    pass(3000);
}

static void a_script_is_found_in_another_shard_by_a_connection_with_weak_reads(void **state)
{
    (void)state;
    make_two_shards();
    ask(writer, "EVAL \"return 1\" 1 b;CLIENT CONSISTENCY eventual", ":1 +OK");
    ask(writer, "EVALSHA_RO e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 a", ":1");
}

/* Node 3 hears of the group only through the question that precedes the change. */
static void a_change_for_all_does_not_skip_a_new_group(void **state)
{
    (void)state;
    struct connection *flushes = connect_to(3), *loads = connect_to(3);
    make_two_shards();
    write_without_third("GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:");
    pass_without_third(1000);
    write_without_third("SET a:x 1");
    send_to(flushes, "FLUSHALL");
    send_to(loads, LOAD);
    let_third_speak();
    pass(2000);
    bool has_flushed = connection_output(flushes).data[0] == '+', has_loaded = connection_output(loads).data[0] == '$';
    hears(flushes, has_flushed ? "+OK" : "-TRYAGAIN *");
    hears(loads, has_loaded ? "$1 l" : "-TRYAGAIN *");
    ask(writer, "EXISTS a:x", has_flushed ? ":0" : ":1");
    ask(writer, "FCALL f 1 a:x", has_loaded ? ":1" : "-ERR Function not found");
}

/* The client leaves after each step in turn. */
static void a_library_is_in_all_groups_or_none_when_its_client_leaves(void **state)
{
    (void)state;
    make_two_shards();
    bool has_loaded = false;
    for (int hops = 0; !has_loaded; hops++) {
        assert_true(hops < 50);
        struct connection *loads = connect_to(3);
        send_to(loads, LOAD);
        for (int i = 0; i < hops; i++)
            hop();
        front_disconnected(fronts[3], loads);
        pass(200);
        send_to(writer, "FUNCTION LIST");
        pass(100);
        has_loaded = connection_output(writer).data[1] == '1';
        hears(writer, "*");
        ask(writer, "FCALL f 1 a;FCALL f 1 b", has_loaded ? ":1 :1" : "-ERR Function not found -ERR *");
    }
}

static bool is_of_directory_at_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->group == 0 && header->kind == HEADER_MESSAGE;
}

#define SETTING "CONFIG SET maxmemory-policy allkeys-lfu"

static void expect_setting_in_both(void)
{
    ask(writer, "SET a 1;OBJECT FREQ a", "+OK :*");
    ask(writer, "SET b 1;OBJECT FREQ b", "+OK :*");
}

/* A setting is no transaction at such a connection. */
static struct connection *connect_with_transaction(void)
{
    struct connection *connection = connect_to(3);
    ask(connection, "TX.BEGIN", "+OK");
    return connection;
}

static void hop_until_handed_in(const struct connection *sets)
{
    for (int hops = 0; sets->errand->read; hops++) {
        assert_true(hops < 100);
        hop();
        turn_at(3);
    }
}

/* Node 3 has chosen the groups before the split, and has just handed the setting in to them. */
static struct connection *set_behind_a_split(void)
{
    split_first();
    pass(3000);
    struct connection *sets = connect_with_transaction();
    send_to(sets, SETTING);
    split_parent();
    for (int waits = 0; !lists_heir(1); waits++) {
        assert_true(waits < 500);
        pass_without_third(10);
    }
    hop_until_handed_in(sets);
    return sets;
}

static void a_setting_reaches_an_heir_when_its_client_leaves(void **state)
{
    (void)state;
    struct connection *sets = set_behind_a_split();
    uint32_t place = sets->place;
    front_disconnected(fronts[3], sets);
    pass(1000);
    expect_setting_in_both();
    assert_null(fronts[3]->places[place].connection);
}

/* The client leaves between the last answer and the front's next turn. */
static void a_setting_reaches_an_heir_when_its_client_leaves_late(void **state)
{
    (void)state;
    struct connection *sets = set_behind_a_split();
    bench_settle(bench);
    assert_true(sets->pending == 0 && sets->errand->count == 2);
    front_disconnected(fronts[3], sets);
    pass(1000);
    expect_setting_in_both();
}

static void a_hand_over_waits_for_a_setting_whose_client_has_left(void **state)
{
    (void)state;
    front_disconnected(fronts[3], set_behind_a_split());
    handover_leave(fronts[3]);
    for (int hops = 0; !handover_rests(fronts[3]); hops++) {
        assert_true(hops < 1000);
        pass(1);
    }
    stop(3);
    start(3, false);
    join_third();
    pass(3000);
    expect_setting_in_both();
}

static bool is_of_parent_from_third(struct bench *network, const struct header *header)
{
    (void)network;
    return header->group == PARENT && header->sender == 3;
}

static bool keeps_split_from_third(struct bench *network, const struct header *header)
{
    return is_of_parent_from_third(network, header) || is_of_directory_at_third(network, header);
}

/* The parent gets the setting only after the split, and its answer names an heir that node 3 does not list yet. */
static void a_setting_awaits_the_directory_when_its_client_leaves(void **state)
{
    (void)state;
    split_first();
    pass(3000);
    struct connection *sets = connect_with_transaction();
    send_to(sets, SETTING);
    hop_until_handed_in(sets);
    bench->lose = is_of_parent_from_third;
    pass(20);
    front_disconnected(fronts[3], sets);
    bench->lose = keeps_split_from_third;
    split_parent();
    for (int waits = 0; !lists_heir(1); waits++) {
        assert_true(waits < 500);
        pass(10);
    }
    bench->lose = is_of_directory_at_third;
    for (int waits = 0; park_first(fronts[3], PARK_ERRAND) == NULL; waits++) {
        assert_true(waits < 500);
        pass(10);
    }
    assert_true(handover_has_partial_change(fronts[3])); /* so a node that is told to stop waits */
    bench->lose = NULL;
    pass(2000);
    assert_false(handover_has_partial_change(fronts[3]));
    expect_setting_in_both();
}

static bool is_of_heir_from_third(struct bench *network, const struct header *header)
{
    (void)network;
    return header->group == HEIR && header->sender == 3;
}

/* The node gets past its first questions. Then nothing that it sends reaches one of the shards, and it crashes. */
static void crash_before_heir_has(struct connection *changes, const char *change)
{
    send_to(changes, change);
    for (int hops = 0; changes->errand->read; hops++) {
        assert_true(hops < 100);
        hop();
        turn_at(3);
    }
    bench->lose = is_of_heir_from_third;
    pass(200);
    stop(3);
    bench->lose = NULL;
    start(3, false);
    join_third();
    pass(3000);
}

/* Clients set only the parameters for which CONFIG GET shows another value. */
static void a_setting_that_a_shard_has_missed_is_not_shown(void **state)
{
    (void)state;
    make_two_shards();
    crash_before_heir_has(connect_with_transaction(), SETTING);
    ask(writer, "SET a 1;OBJECT FREQ a", "+OK -ERR *");
    ask(writer, "CONFIG GET maxmemory-policy", "* noeviction");
    ask(writer, SETTING ";CONFIG GET maxmemory-policy", "+OK * allkeys-lfu");
    expect_setting_in_both();
}

/* One shard gets node 3's setting late, and so after node 1's if that does not wait. */
static void concurrent_settings_leave_all_shards_alike(void **state)
{
    (void)state;
    make_two_shards();
    struct connection *sets = connect_to(3);
    send_to(sets, SETTING);
    hop_until_handed_in(sets);
    bench->lose = is_of_heir_from_third;
    pass(50);
    send_to(writer, "CONFIG SET maxmemory-policy allkeys-lru");
    pass(50);
    bench->lose = NULL;
    pass(3000);
    hears(sets, "+OK");
    hears(writer, "+OK");
    ask(writer, "SET a 1;SET b 1", "+OK +OK");
    send_to(writer, "OBJECT FREQ a");
    pass(100);
    bool is_lfu = connection_output(writer).data[0] == ':';
    hears(writer, "*");
    ask(writer, "OBJECT FREQ b;CONFIG GET maxmemory-policy", is_lfu ? ":* allkeys-lfu" : "-ERR * allkeys-lru");
}

static void a_setting_is_in_all_groups_or_none_when_its_client_leaves(void **state)
{
    (void)state;
    make_two_shards();
    ask(writer, "SET a 1;SET b 1", "+OK +OK");
    bool is_set = false;
    for (int hops = 0; !is_set; hops++) {
        assert_true(hops < 50);
        struct connection *sets = connect_to(3);
        uint32_t place = sets->place;
        send_to(sets, SETTING);
        for (int i = 0; i < hops; i++)
            hop();
        front_disconnected(fronts[3], sets);
        pass(200);
        assert_null(fronts[3]->places[place].connection);
        send_to(writer, "OBJECT FREQ a");
        pass(100);
        is_set = connection_output(writer).data[0] == ':';
        hears(writer, "*");
        ask(writer, "OBJECT FREQ b;CONFIG GET maxmemory-policy", is_set ? ":* allkeys-lfu" : "-ERR * noeviction");
    }
}

/* The client has its reply, and the heir has yet to hear of the commit. */
static void a_read_sees_a_setting_once_it_is_set(void **state)
{
    (void)state;
    make_two_shards();
    ask(writer, "SET a 1", "+OK");
    struct connection *sets = connect_to(3);
    send_to(sets, SETTING);
    for (int hops = 0; connection_output(sets).size == 0; hops++) {
        assert_true(hops < 100);
        hop();
        turn_at(3);
    }
    hears(sets, "+OK");
    bench->lose = is_of_heir_from_third;
    send_to(writer, "OBJECT FREQ a");
    pass(50);
    bench->lose = NULL;
    pass(3000);
    hears(writer, ":*");
}

static void a_setting_works_over_maxmemory_and_keeps_watched_keys(void **state)
{
    (void)state;
    make_two_shards();
    struct connection *sets = connect_to(3);
    ask(sets, "WATCH a;CONFIG SET maxmemory 1;SET b 1", "+OK +OK -OOM *");
    ask(sets, SETTING " maxmemory 0;CONFIG GET maxmemory-policy;CONFIG GET maxmemory", "+OK * allkeys-lfu * $1 0");
    ask(writer, "SET a 1", "+OK");
    ask(sets, "MULTI;PING;EXEC", "+OK +QUEUED \\*-1");
}

#define SHA "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
#define OTHER_SHA "7f923f79fe76194c868d7e1d0820de36700eb649"

/* Clients load only the scripts of which SCRIPT EXISTS says 0. The other script is one that EVALSHA can fetch. */
static void a_script_that_a_shard_has_missed_does_not_exist(void **state)
{
    (void)state;
    make_two_shards();
    crash_before_heir_has(connect_to(3), "SCRIPT LOAD \"return 1\"");
    ask(writer, "EVAL \"return 2\" 0;EVALSHA " SHA " 1 b;EVALSHA " SHA " 1 a", ":2 :1 -NOSCRIPT *");
    ask(writer, "SCRIPT EXISTS " OTHER_SHA " " SHA " 0 " SHA, "\\*4 :1 :0 :0 :0");
    ask(writer, "MULTI;SCRIPT EXISTS " SHA ";EXEC", "+OK +QUEUED \\*1 \\*1 :0");
    ask(writer, "SCRIPT LOAD \"return 1\";SCRIPT EXISTS " SHA, "$40 " SHA " \\*1 :1");
    ask(writer, "MULTI;SCRIPT EXISTS " SHA " 0;EXEC", "+OK +QUEUED \\*1 \\*2 :1 :0");
    ask(writer, "EVALSHA " SHA " 1 a;EVALSHA " OTHER_SHA " 1 a", ":1 :2");
}

/* SCRIPT EXISTS says 1 of a script that one shard has, so its client does not load it. */
static void a_script_is_fetched_under_a_wrapper_and_in_a_transaction(void **state)
{
    (void)state;
    make_two_shards();
    ask(writer, "EVAL \"return 1\" 1 b;SCRIPT EXISTS " SHA, ":1 \\*1 :1");
    ask(writer, "ONCE t EVALSHA " SHA " 1 a", ":1");
    ask(writer, "SCRIPT FLUSH;EVAL \"return 1\" 1 b", "+OK :1");
    ask(writer, "ONCE u EVALSHA " SHA " 2 a b", ":1");
    ask(writer, "EVAL \"return 2\" 1 b;TX.BEGIN;SET a 1", ":2 +OK +OK");
    ask(writer, "EVALSHA " OTHER_SHA " 1 a;TX.COMMIT;GET a", ":2 +OK $1 1");
}

/* The values of "a" travel to the shard of "b", which runs the script. */
static void a_script_is_fetched_from_the_shard_of_its_first_key(void **state)
{
    (void)state;
    make_two_shards();
    ask(writer, "EVAL \"return 1\" 1 a;EVALSHA " SHA " 2 a b", ":1 :1");
    ask(writer, "SCRIPT FLUSH;EVAL \"return 1\" 1 a;ONCE t EVALSHA " SHA " 2 a b", "+OK :1 :1");
    ask(writer, "EVAL \"return 2\" 1 a;MULTI;EVALSHA " OTHER_SHA " 1 a;COPY a b", ":2 +OK +QUEUED +QUEUED");
    ask(writer, "EXEC", "\\*2 :2 :0");
}

static void a_library_is_in_all_groups_or_none_when_its_node_crashes(void **state)
{
    (void)state;
    make_two_shards();
    crash_before_heir_has(connect_to(3), LOAD);
    ask(writer, "FCALL f 1 a;FCALL f 1 b", "-ERR Function not found -ERR Function not found");
    ask(writer, LOAD ";FCALL f 1 a;FCALL f 1 b", "$1 l :1 :1");
    ask(writer, "FUNCTION DELETE l;FCALL f 1 a;FCALL f 1 b", "+OK -ERR Function not found -ERR Function not found");
}

static void load_only_in_heir(void)
{
    struct buffer load = {.heap = heap};
    struct span words[] = {span_string("load"),
                           span_string("#!lua name=l\nredis.register_function('f', function() return 2 end)")};
    assert_true(access_compose(&load, OP_FUNCTION_LOAD, words, 2));
    assert_true(buffer_append(node_request_begin(node_at(1), HEIR, false), load.data, load.size));
    node_request_commit(node_at(1), HEIR, false, UNHEARD);
    buffer_free(&load);
    pass(100);
}

static void a_library_that_only_one_group_has_can_be_deleted(void **state)
{
    (void)state;
    make_two_shards();
    load_only_in_heir();
    ask(writer, "FUNCTION DELETE l;FCALL f 1 a", "+OK -ERR Function not found");
    ask(writer, "FUNCTION DELETE l", "-ERR Library not found");
    load_only_in_heir();
    ask(writer, "TX.BEGIN;FUNCTION DELETE l;FCALL f 1 a", "+OK +OK -ERR Function not found");
    ask(writer, "FUNCTION DELETE l", "-ERR Library not found");
}

static void no_group_takes_a_library_that_one_refuses(void **state)
{
    (void)state;
    make_two_shards();
    load_only_in_heir();
    ask(writer, LOAD, "-ERR Library 'l' already exists");
    ask(writer, "FCALL f 1 a;FCALL f 1 b", ":2 -ERR Function not found");
}

static void a_library_is_no_part_of_an_open_transaction(void **state)
{
    (void)state;
    make_two_shards();
    ask(writer, "TX.BEGIN;SET a 1", "+OK +OK");
    ask(writer, LOAD, "$1 l");
    ask(writer, "FCALL f 1 b;FUNCTION DELETE l", ":1 +OK");
    ask(writer, "TX.COMMIT;GET a", "+OK $1 1");
}

/* The client has its reply, and the heir has yet to hear of the commit. */
static void a_function_can_be_called_once_it_is_loaded(void **state)
{
    (void)state;
    make_two_shards();
    struct connection *loads = connect_to(3);
    send_to(loads, "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='f', flags={'no-writes'}, "
                   "callback=function() return 1 end}\"");
    for (int hops = 0; connection_output(loads).size == 0; hops++) {
        assert_true(hops < 100);
        hop();
        turn_at(3);
    }
    hears(loads, "$1 l");
    bench->lose = is_of_heir_from_third;
    send_to(writer, "FCALL_RO f 1 a");
    pass(50);
    bench->lose = NULL;
    pass(3000);
    hears(writer, ":1");
}

static void a_scan_does_not_end_early_at_a_node_that_lacks_the_newest_shard(void **state)
{
    (void)state;
    struct connection *late = connect_to(3);
    fronts[1]->options.client_mode = fronts[3]->options.client_mode = CLIENT_MODE_BOTH;
    split_first();
    pass(3000);
    ask(writer, "SET a 1", "+OK");
    bench->lose = is_of_directory_at_third;
    split_parent();
    for (int waits = 0; !lists_heir(1); waits++) {
        assert_true(waits < 100);
        pass(100);
    }
    assert_false(lists_heir(3));
    send_to(late, "CLUSTERSCAN 0");
    pass(100);
    bench->lose = NULL;
    pass(3000);
    hears(late, "\\*2 $1 0 \\*1 $1 a");
}

static void slot_stats_count_the_keys_of_every_shard(void **state)
{
    (void)state;
    fronts[1]->options.client_mode = CLIENT_MODE_BOTH;
    make_two_shards();
    for (uint32_t shard = PARENT; shard <= HEIR; shard++) { /* a node tells of the slots of the shards that it leads */
        char why[NODE_WHY_SIZE];
        const struct member_plan led_by_1 = {shard, {1, 2, 3}, NODES, .k = PLAN_K_KEPT, .first = 1};
        assert_true(node_plan(node_at(1), &led_by_1, UNHEARD, why));
    }
    pass(2000);
    ask(writer, "SET a 1;SET b 1", "+OK +OK");
    ask(writer, "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 2",
        "\\*2 \\*2 :3300 \\*2 $9 key-count :1 \\*2 :15495 \\*2 $9 key-count :1");
}

/* The walk waits at a group whose number lies between the parent's and the heir's. */
static void slot_stats_count_a_key_once_that_goes_to_an_heir(void **state)
{
    (void)state;
    fronts[1]->options.client_mode = CLIENT_MODE_BOTH;
    bench->word = make_group("1,2,3");
    ask(writer, "SET a 1", "+OK");
    bench->lose = is_of_group;
    ask(writer, "CLUSTER SLOT-STATS SLOTSRANGE 15495 15495", "");
    split_parent();
    for (int waits = 0; directory_slot_owner(node_directory(node_at(1)), HEIR_SLOT) == PARENT; waits++) {
        assert_true(waits < 100);
        pass(100);
    }
    hears(writer, "");
    bench->lose = NULL;
    pass(3000);
    hears(writer, "\\*1 \\*2 :15495 \\*2 $9 key-count :1");
}

/* That is the connection of lockstep_execute. A null would tell its caller that the timeout has passed. */
static void a_shared_connection_is_told_that_it_cannot_wait_for_several_shards(void **state)
{
    (void)state;
    make_two_shards();
    struct connection *shared = connect_to(1);
    connection_embed(shared);
    connection_share(shared);
    ask(shared, "BLPOP a 0", "-ERR *cannot wait here*");
    ask(shared, "BLPOP a b 0;PING", "-ERR *cannot wait here* +PONG");
    ask(shared, "XREAD BLOCK 0 STREAMS a b 0 0", "-ERR *cannot wait here*");
    ask(shared, "XREAD STREAMS a b 0 0", "_");
    ask(shared, "RPUSH b x;BLPOP a b 0", ":1 \\*2 $1 b $1 x");
}

static void a_shared_connection_is_told_so_when_a_split_parts_its_keys(void **state)
{
    (void)state;
    struct connection *shared = connect_to(3);
    connection_embed(shared);
    connection_share(shared);
    split_first();
    pass(3000);
    split_parent();
    for (int ms = 0; !lists_heir(1); ms++) {
        assert_true(ms < 10000);
        pass_without_third(1);
    }
    assert_false(lists_heir(3));
    send_to(shared, "BLPOP a b 0;XREAD STREAMS a b 0 0;RPUSH b x;BLPOP a b 0");
    pass(3000);
    hears(shared, "-ERR *cannot wait here* _ :1 \\*2 $1 b $1 x");
}

static void wait_ends_when_the_group_of_the_write_is_dropped(void **state)
{
    (void)state;
    struct connection *early = connect_to(2), *late = connect_to(3);
    (void)make_group("1,2");
    ask(early, "SET a:k 1;WAIT 2 0", "+OK");
    ask(late, "SET a:k 2", "+OK");
    ask(writer, "GROUP.DROP a", "+OK");
    pass(3000);
    hears(early, ":1");
    ask(late, "WAIT 1 0;PING", ":0 +PONG");
}

/* The key is written at the same index in the log of a new group as in that of the dropped one. */
static void a_watch_does_not_take_the_version_of_another_group(void **state)
{
    (void)state;
    struct connection *one = connect_to(2), *several = connect_to(3), *forgets = connect_to(2);
    uint64_t version = make_group_with_key();
    ask(one, "WATCH a:k", "+OK");
    ask(several, "WATCH b a:k;MULTI;GET a:k;EXEC;WATCH b a:k", "+OK +OK +QUEUED \\*1 $3 old +OK");
    ask(forgets, "WATCH a:k", "+OK");
    replace_group("1,2", version);
    ask(one, "MULTI;GET a:k;EXEC", "+OK +QUEUED \\*-1");
    ask(several, "MULTI;SET b 1;EXEC", "+OK +QUEUED \\*-1");
    ask(one, "WATCH a:k;MULTI;GET a:k;EXEC", "+OK +OK +QUEUED \\*1 $3 new");
    ask(forgets, "UNWATCH;WATCH a:k;MULTI;GET a:k;EXEC", "+OK +OK +OK +QUEUED \\*1 $3 new");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_waiting_move_reaches_a_destination_that_goes_to_the_heir),
        TEST(requests_do_not_stay_with_a_twin_that_is_late),
        TEST(a_late_word_to_divide_leaves_the_view_as_it_is),
        TEST(a_script_is_found_in_another_shard_by_a_connection_with_weak_reads),
        TEST(a_change_for_all_does_not_skip_a_new_group),
        TEST(a_library_is_in_all_groups_or_none_when_its_client_leaves),
        TEST(a_setting_reaches_an_heir_when_its_client_leaves),
        TEST(a_setting_reaches_an_heir_when_its_client_leaves_late),
        TEST(a_hand_over_waits_for_a_setting_whose_client_has_left),
        TEST(a_setting_awaits_the_directory_when_its_client_leaves),
        TEST(a_setting_that_a_shard_has_missed_is_not_shown),
        TEST(concurrent_settings_leave_all_shards_alike),
        TEST(a_setting_is_in_all_groups_or_none_when_its_client_leaves),
        TEST(a_read_sees_a_setting_once_it_is_set),
        TEST(a_setting_works_over_maxmemory_and_keeps_watched_keys),
        TEST(a_script_that_a_shard_has_missed_does_not_exist),
        TEST(a_script_is_fetched_under_a_wrapper_and_in_a_transaction),
        TEST(a_script_is_fetched_from_the_shard_of_its_first_key),
        TEST(a_library_is_in_all_groups_or_none_when_its_node_crashes),
        TEST(a_library_that_only_one_group_has_can_be_deleted),
        TEST(no_group_takes_a_library_that_one_refuses),
        TEST(a_library_is_no_part_of_an_open_transaction),
        TEST(a_function_can_be_called_once_it_is_loaded),
        TEST(a_scan_does_not_end_early_at_a_node_that_lacks_the_newest_shard),
        TEST(slot_stats_count_the_keys_of_every_shard),
        TEST(slot_stats_count_a_key_once_that_goes_to_an_heir),
        TEST(a_node_that_has_found_the_first_shard_stays_sharded),
        TEST(a_shared_connection_is_told_that_it_cannot_wait_for_several_shards),
        TEST(a_shared_connection_is_told_so_when_a_split_parts_its_keys),
        TEST(wait_ends_when_the_group_of_the_write_is_dropped),
        TEST(a_watch_does_not_take_the_version_of_another_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
