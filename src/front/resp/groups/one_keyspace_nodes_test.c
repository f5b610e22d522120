/* Groups with a prefix, seen as one keyspace through three whole nodes. lab/judge/world_one_redis_test.c compares
 * random commands with a single Redis; these are the cases that need a node to lag or die at a certain moment. */
#include "contract/level.h"
#include "front/resp/groups/groups_nodes_test.h"
#include "service/kv/shard/kv_claims.h"

static struct connection *at[NODES + 1];

/* Node 3 has no copy of the group a. */
static void found_with_group(void)
{
    found_with_seeds();
    for (uint32_t id = 1; id <= NODES; id++)
        at[id] = connect_to(id);
    ask(at[1], "GROUP.CREATE a PROTOCOL raft MEMBERS 1,2 PREFIX a:", "+OK");
    pass(3000);
}

#define ask_slowly(connection, commands, pattern)                                                                      \
    (send_to(connection, commands), pass(3000), hears(connection, pattern))
#define ask_in_vain(connection, commands, pattern)                                                                     \
    (send_to(connection, commands), pass(12000), hears(connection, pattern))

static uint32_t number_of(const char *name)
{
    const struct directory_group *group = directory_find(node_directory(node_at(1)), span_string(name));
    return group != NULL ? group->number : 0;
}

static bool keeps_default_from_node(struct bench *network, const struct header *header)
{
    return header->group == 0 && (network->receiver == network->word || header->sender == network->word);
}

/* That node goes on with the directory that it has. `default` may need another leader for that. */
static void cut_off_from_default(uint32_t id)
{
    bench->word = id;
    bench->lose = keeps_default_from_node;
    pass(4000);
}

static void heal(void)
{
    bench->lose = NULL;
    pass(4000);
}

static void hand_in(uint32_t group, uint16_t op, const struct span *words, uint32_t count)
{
    assert_true(access_compose(node_request_begin(node_at(1), group, false), op, words, count));
    node_request_commit(node_at(1), group, false, UNHEARD);
    pass(100);
}

static void any_node_serves_commands_over_any_groups(void **state)
{
    (void)state;
    found_with_group();
    ask(at[3], "MSET a:1 x b y", "+OK");
    ask(at[3], "RENAME b a:2;DBSIZE;MGET a:1 a:2 b", "+OK :2 \\*3 $1 x $1 y $-1");
    ask(at[3], "MULTI;SWAPDB 0 1;DBSIZE;EXEC", "+OK +QUEUED +QUEUED \\*2 +OK :0");
}

static void a_prefix_is_refused_while_any_group_around_it_has_such_keys(void **state)
{
    (void)state;
    found_with_group();
    ask(at[3], "SET a:b:c:1 kept", "+OK");
    ask_slowly(at[3], "GROUP.CREATE b PROTOCOL raft PREFIX a:b:", "-ERR the group with the shorter prefix holds keys*");
    ask(at[2], "GET a:b:c:1;DEL a:b:c:1", "$4 kept :1");
    ask_slowly(at[3], "GROUP.CREATE b PROTOCOL raft PREFIX a:b:", "+OK");
    ask_slowly(at[3], "GROUP.CREATE c PROTOCOL raft PREFIX a:b:c:;SET a:b:c:1 inner", "+OK +OK");
    ask_slowly(at[3], "GROUP.DROP b", "+OK");
    ask(at[2], "SET a:b:1 outer;GET a:b:c:1;DBSIZE", "+OK $5 inner :2");
    assert_true(kv_key_is_claimed(node_member_of(node_at(1), number_of("a"))->service_self, span_string("a:b:c:2")));
}

static void a_node_that_does_not_know_a_nested_group_writes_nothing_astray(void **state)
{
    (void)state;
    found_with_group();
    cut_off_from_default(3);
    ask_slowly(at[1], "GROUP.CREATE b PROTOCOL raft MEMBERS 1,2 PREFIX a:b:;SET a:b:1 new", "+OK +OK");
    ask(at[3], "SET a:other served", "+OK");
    ask_in_vain(at[3], "GET a:b:1", "-TRYAGAIN*");
    ask_in_vain(at[3], "EVAL \"redis.call('SET',KEYS[1],1) redis.call('SET','a:b:1',1)\" 1 a:other", "-TRYAGAIN*");
    heal();
    ask(at[3], "MGET a:b:1 a:other", "\\*2 $3 new $6 served");
}

static void a_member_that_has_not_heard_of_the_drop_serves_nothing(void **state)
{
    (void)state;
    found_with_group();
    ask_slowly(at[1], "GROUP.CREATE c PROTOCOL raft MEMBERS 3 PREFIX c:;SET c:1 old", "+OK +OK");
    cut_off_from_default(3);
    ask_slowly(at[1], "GROUP.DROP c;SET c:1 new", "+OK +OK");
    assert_non_null(directory_find(node_directory(node_at(3)), span_string("c")));
    ask_in_vain(at[3], "GET c:1", "-TRYAGAIN*");
    ask_in_vain(at[3], "SET c:2 lost", "-TRYAGAIN*");
    heal();
    ask(at[3], "MGET c:1 c:2", "\\*2 $3 new $-1");
}

static void a_group_that_was_closed_is_dropped_by_its_leader(void **state)
{
    (void)state;
    found_with_group();
    ask(at[1], "SET a:1 old", "+OK");
    hand_in(number_of("a"), OP_PREFIX_CLOSE, NULL, 0);
    assert_int_not_equal(number_of("a"), 0);
    pass(5000);
    assert_int_equal(number_of("a"), 0);
    ask(at[3], "GET a:1", "$-1");
}

static void the_claim_of_a_creation_that_died_is_given_up(void **state)
{
    (void)state;
    found_with_group();
    uint8_t number[4];
    store_u32(number, node_directory(node_at(1))->next_number);
    hand_in(number_of("a"), OP_PREFIX_YIELD, (struct span[]){{number, 4}, span_string("a:b:")}, 2);
    ask_in_vain(at[3], "SET a:b:1 v", "-TRYAGAIN*");
    pass(25000);
    ask(at[3], "SET a:b:1 v;FLUSHALL", "+OK +OK");
}

/* Release 1.0 listed a group without asking the one around it. */
static void keys_that_stored_data_hides_are_neither_shown_nor_dropped(void **state)
{
    (void)state;
    found_with_group();
    ask(at[1], "MSET a:1 shown a:b:1 hidden", "+OK");
    uint8_t zero[4] = {0}, member[4] = {1}, number[4];
    struct buffer create = {.heap = heap};
    const struct span words[] = {span_string("b"),    span_string("raft"), span_string("kv"),
                                 span_string("a:b:"), {zero, 4},           {member, 4}};
    assert_true(access_compose(&create, OP_GROUP_CREATE, words, 6));
    store_u32(number, node_directory(node_at(1))->next_number);
    hand_in(0, OP_PREFIX_ENTER, (struct span[]){{number, 4}, buffer_span(&create)}, 2);
    buffer_free(&create);
    pass(3000);
    ask(at[3], "GET a:b:1;KEYS *;DBSIZE;SCAN 0", "$-1 \\*1 $3 a:1 :1 \\*2 $1 0 \\*1 $3 a:1");
    ask_slowly(at[3], "GROUP.DROP b", "+OK");
    ask(at[3], "GET a:b:1;DBSIZE", "$6 hidden :2");
}

static void a_token_keeps_its_key_from_a_new_group(void **state)
{
    (void)state;
    found_with_group();
    const char *const attempts[][3] = {
        {"ONCE t DEL b:1", ":0", "b:"},
        {"ONCE t DEL b:{tag}", ":0", "b:"},
        {"ONCE t DEL a:b:1", ":0", "a:b:"},
        {"MULTI;DEL a:1;DEL b:1;ONCE t EXEC", "+OK +QUEUED +QUEUED \\*2 :0 :0", "b:"},
    };
    char command[128];
    for (size_t i = 0; i < sizeof attempts / sizeof *attempts; i++) {
        ask(at[3], attempts[i][0], attempts[i][1]);
        snprintf(command, sizeof command, "GROUP.CREATE b PROTOCOL raft PREFIX %s", attempts[i][2]);
        ask_slowly(at[3], command, "-ERR a command on a key with that prefix still has a token of ONCE*");
        snprintf(command, sizeof command, "ONCE.ACK %s1 t", attempts[i][2]);
        ask(at[3], command, ":1");
    }
    ask_slowly(at[3], "GROUP.CREATE b PROTOCOL raft PREFIX b:", "+OK");
}

static void a_script_reaches_keys_that_it_has_not_declared(void **state)
{
    (void)state;
    found_with_group();
    ask(at[3], "EVAL \"redis.call('DECRBY',KEYS[1],10) return redis.call('INCRBY','a:'..KEYS[1],10)\" 1 n", ":10");
    ask(at[3], "EVAL \"redis.call('INCR',KEYS[1]) return {redis.call('GET','n'),redis.call('DBSIZE')}\" 1 a:n",
        "\\*2 $3 -10 :2");
    ask(at[3], "GET a:n", "$2 11");
}

static void a_pattern_names_keys_of_any_group(void **state)
{
    (void)state;
    found_with_group();
    ask(at[3], "RPUSH l 1 2;RPUSH a:l 1 2;MSET w1 9 w2 3 a:w1 9 a:w2 3", ":2 :2 +OK");
    ask(at[3], "SORT l BY a:w*;SORT a:l BY w*;SORT a:l BY a:w*", "\\*2 $1 2 $1 1 \\*2 $1 2 $1 1 \\*2 $1 2 $1 1");
    ask(at[3], "EVAL \"return redis.call('SORT',KEYS[1],'GET','w*')\" 1 a:l", "\\*2 $1 9 $1 3");
    ask(at[3], "TX.BEGIN;SORT a:l BY w*;TX.ABORT", "+OK -ABORTED*CROSSGROUP* +OK");
}

static void a_message_of_a_script_reaches_all_nodes_or_none(void **state)
{
    (void)state;
    found_with_group();
    ask(at[3], "SUBSCRIBE news", "* :1");
    ask(at[1], "EVAL \"redis.call('PUBLISH','news','x')\" 1 a:1", "$-1");
    hears(at[3], "\\*3 $7 message $4 news $1 x");
    ask(at[1], "EVAL \"return redis.call('PUBLISH','news','y')\" 1 a:1", ":1");
    hears(at[3], "\\*3 $7 message $4 news $1 y");
    ask(at[1], "GROUP.CREATE t SERVICE topic PREFIX news", "+OK");
    ask(at[1], "EVAL \"redis.call('PUBLISH','news','z')\" 1 a:1", "-ERR the channel belongs to topic*");
    hears(at[3], "");
}

#define LIBRARY(version)                                                                                               \
    "FUNCTION LOAD REPLACE \"#!lua name=l\\nredis.register_function('f', function() return " version " end)\""

static void all_groups_run_the_latest_functions_and_scripts(void **state)
{
    (void)state;
    found_with_group();
    ask(at[3], LIBRARY("1") ";FCALL f 1 a:1", "$1 l :1");
    ask(at[3], "MULTI;" LIBRARY("2") ";FCALL f 1 a:1;EXEC", "+OK +QUEUED +QUEUED \\*2 $1 l :2");
    ask(at[3], "SCRIPT LOAD \"return 1\"", "$40 e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
    ask_slowly(at[3],
               "GROUP.CREATE b PROTOCOL raft MEMBERS 1 PREFIX b:;FCALL f 1 b:1;"
               "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 b:1",
               "+OK :2 :1");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(any_node_serves_commands_over_any_groups),
        TEST(a_prefix_is_refused_while_any_group_around_it_has_such_keys),
        TEST(a_node_that_does_not_know_a_nested_group_writes_nothing_astray),
        TEST(a_member_that_has_not_heard_of_the_drop_serves_nothing),
        TEST(a_group_that_was_closed_is_dropped_by_its_leader),
        TEST(the_claim_of_a_creation_that_died_is_given_up),
        TEST(keys_that_stored_data_hides_are_neither_shown_nor_dropped),
        TEST(a_token_keeps_its_key_from_a_new_group),
        TEST(a_script_reaches_keys_that_it_has_not_declared),
        TEST(a_pattern_names_keys_of_any_group),
        TEST(a_message_of_a_script_reaches_all_nodes_or_none),
        TEST(all_groups_run_the_latest_functions_and_scripts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
