/* Levels and tokens at three whole nodes. lab/judge/world_consistency_test.c has faults and shards. */
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/time.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/consistency/read_session.h"
#include "front/resp/core/front_nodes_test.h"
#include "front/resp/handover/handover.h"
#include "node/node_members.h"
#include "service/directory/kv_groups.h"

static bool third_is_deaf;

static bool lose(struct bench *of, const struct header *header)
{
    (void)header;
    return third_is_deaf && of->receiver == 3;
}

static struct connection *writer;

/* Node 3 follows, and `k` is "old". */
static int set_up(void **state)
{
    (void)state;
    bench = bench_create(NODES, protocol_find("raft"), &kv_groups_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.groups_max = 4;
        start(id, true);
    }
    bench_connect(bench, 1, 2);
    join_third();
    bench->lose = lose;
    third_is_deaf = true;
    pass(3000);
    third_is_deaf = false;
    pass(3000);
    writer = connect_to(1);
    ask(writer, "SET k old", "+OK");
    return 0;
}

/* The reply is there before any node has had a turn, and the node has nothing to send. */
static void at_once(struct connection *connection, const char *commands, const char *pattern, int line)
{
    send_to(connection, commands);
    hears_at(connection, pattern, line);
    assert_false(node_wants_turn(connection->front->node));
}
#define at_once(connection, commands, pattern) at_once(connection, commands, pattern, __LINE__)

/* The reply needs the other nodes. */
static void by_round(struct connection *connection, const char *commands, const char *pattern, int line)
{
    send_to(connection, commands);
    hears_at(connection, "", line);
    pass(100);
    hears_at(connection, pattern, line);
}
#define by_round(connection, commands, pattern) by_round(connection, commands, pattern, __LINE__)

/* The command that passes the connection's token on. It is valid until the next call. */
static char *pass_token(const struct connection *connection)
{
    static char command[4096];
    struct buffer token = {.heap = heap};
    assert_true(session_token_print(connection, &token));
    snprintf(command, sizeof command, "CLIENT TOKEN %.*s", (int)token.size, (const char *)token.data);
    buffer_free(&token);
    return command;
}

static void a_level_comes_from_the_connection_the_user_or_the_node(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "CLIENT CONSISTENCY", "$12 linearizable");
    struct connection *admin = connect_to(3);
    ask(admin, "CONFIG SET consistency bounded:250;CONFIG GET consistency", "+OK * bounded:250");
    ask(client, "CLIENT CONSISTENCY", "$11 bounded 250");
    ask(writer, "ACL SETUSER app on nopass ~* +@all consistency=session maxrate=1000", "+OK");
    ask(writer, "ACL LIST", "*user app on * maxrate=1000 consistency=session *");
    ask(client, "AUTH app x;CLIENT CONSISTENCY", "+OK $7 session");
    ask(client, "READONLY;CLIENT CONSISTENCY;READWRITE;CLIENT CONSISTENCY", "+OK $8 eventual +OK $7 session");
    ask(client, "CLIENT CONSISTENCY Linearizable;READWRITE;CLIENT CONSISTENCY", "+OK +OK $12 linearizable");
    by_round(client, "GET k", "$3 old");
    ask(client, "CLIENT CONSISTENCY default", "+OK");
    at_once(client, "GET k", "$3 old");
    ask(writer, "ACL SETUSER app consistency=default", "+OK");
    ask(client, "CLIENT CONSISTENCY", "$11 bounded 250");
    ask(client, "MULTI;CLIENT CONSISTENCY eventual;EXEC;CLIENT CONSISTENCY", "+OK +QUEUED ?1 +OK $8 eventual");
    ask(client, "RESET;CLIENT CONSISTENCY", "+RESET $11 bounded 250");
}

static void what_is_no_level_is_refused(void **state)
{
    static const char *const wrong[] = {"strong",    "bounded",     "bounded 0",        "bounded -1", "bounded 1s",
                                        "session 1", "bounded 1 2", "bounded 86400001", "\"\""};
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        char command[64];
        snprintf(command, sizeof command, "CLIENT CONSISTENCY %s", wrong[i]);
        at_once(writer, command, "-ERR CLIENT CONSISTENCY takes *86400000");
    }
    ask(writer, "CONFIG SET consistency bounded", "-ERR*bounded:MS*");
    ask(writer, "ACL SETUSER app consistency=", "-ERR*bounded:MS*");
    ask(writer, "CLIENT CONSISTENCY", "$12 linearizable");
}

static void a_session_waits_only_for_what_its_token_names(void **state)
{
    (void)state;
    struct connection *client = connect_to(3), *relay = connect_to(3);
    ask(client, "CLIENT CONSISTENCY session", "+OK");
    at_once(client, pass_token(writer), "+OK");
    at_once(client, "GET k;DBSIZE", "$3 old :1");
    third_is_deaf = true;
    ask(writer, "SET k new", "+OK");
    at_once(client, "GET k", "$3 old");
    at_once(relay, pass_token(writer), "+OK");
    at_once(client, pass_token(relay), "+OK");
    ask(client, "GET k", "");
    at_once(relay, "RESET;CLIENT CONSISTENCY session;GET k", "+RESET +OK $3 old");
    third_is_deaf = false;
    pass(1000);
    hears(client, "$3 new");
    at_once(client, "GET k", "$3 new");
}

static void a_token_must_be_whole_and_of_this_cluster(void **state)
{
    (void)state;
    char *command = pass_token(writer), *token = command + strlen("CLIENT TOKEN ");
    for (size_t at = strlen(token) - 1; at > 0; at--) {
        token[at] ^= 1;
        at_once(writer, command, "-ERR this is not a session token*");
        token[at] = '\0';
        at_once(writer, command, "-ERR this is not a session token*");
    }
    static const char *const bodies[] = {"", "x", "0-1", "0-1.", "0-2.1-1.1", "0-1.1-1.1", "0-x-1.1", "0--1.1"};
    for (size_t i = 0; i <= sizeof bodies / sizeof *bodies; i++) {
        bool foreign = i == sizeof bodies / sizeof *bodies;
        char text[80], line[128];
        snprintf(text, sizeof text, "%016llx-%s",
                 (unsigned long long)node_cluster_number(writer->front->node) + foreign, foreign ? "0-0.1" : bodies[i]);
        snprintf(line, sizeof line, "CLIENT TOKEN %s-%08x", text, crc32c(0, text, strlen(text)));
        at_once(writer, line, foreign ? "-ERR * another cluster*" : "-ERR this is not a session token*");
    }
    assert_null(writer->session);
    ask(writer, "MULTI;CLIENT TOKEN;DISCARD", "+OK -ERR Command not allowed inside a transaction +OK");
}

/* Takes a token of this cluster with the right checksum. */
static void take_made_up(struct connection *connection, const char *body)
{
    char text[128], line[160];
    snprintf(text, sizeof text, "%016llx-%s", (unsigned long long)node_cluster_number(connection->front->node), body);
    snprintf(line, sizeof line, "CLIENT TOKEN %s-%08x", text, crc32c(0, text, strlen(text)));
    at_once(connection, line, "+OK");
}

static void create_group(const char *command)
{
    send_to(writer, command);
    pass(3000);
    hears(writer, "+OK");
}

static void a_false_index_costs_one_round(void **state)
{
    (void)state;
    struct connection *client = connect_to(3), *next = connect_to(2);
    ask(client, "CLIENT CONSISTENCY session", "+OK");
    take_made_up(client, "0-0.999999999999");
    by_round(client, "GET k", "$3 old");
    at_once(client, "GET k", "$3 old");
    at_once(next, pass_token(client), "+OK");
    at_once(next, "CLIENT CONSISTENCY session;GET k", "+OK $3 old");
}

static void a_false_version_of_the_directory_costs_one_round(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "CLIENT CONSISTENCY session", "+OK");
    take_made_up(client, "999999-0.1-100000.1");
    assert_int_equal(read_session_floor(client->session, 100000), 1); /* this node may be behind */
    by_round(client, "GET k", "$3 old");
    at_once(client, "GET k", "$3 old");
    assert_int_equal(client->session->count, 1);
    assert_null(strstr(pass_token(client), "-999999-"));
}

static void a_false_version_is_corrected_in_a_session_that_never_uses_default(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    create_group("GROUP.CREATE g PROTOCOL raft PREFIX g:");
    ask(client, "CLIENT CONSISTENCY session;SET g:k v", "+OK +OK");
    take_made_up(client, "999999-0.1");
    pass(10);
    by_round(client, "GET g:k", "$1 v");
    at_once(client, "GET g:k", "$1 v");
    assert_null(strstr(pass_token(client), "-999999-"));
}

static void a_token_sheds_groups_that_do_not_exist(void **state)
{
    (void)state;
    take_made_up(writer, "0-0.1-100000.1-100001.x");
    assert_int_equal(writer->session->count, 1);
    create_group("GROUP.CREATE g PROTOCOL raft PREFIX g:");
    ask(writer, "SET g:k v", "+OK");
    at_once(writer, "CLIENT TOKEN", "$*-0.*-1.*");
    ask(writer, "GROUP.DROP g", "+OK");
    assert_null(strstr(pass_token(writer), "-1."));
    take_made_up(writer, "0-0.1");
    assert_int_equal(writer->session->count, 1);
}

static void a_token_that_is_too_long_is_told_the_limit(void **state)
{
    static const uint8_t text[256 * 1024 + 1];
    (void)state;
    assert_non_null(strstr(session_token_take(writer, span_of(text, sizeof text)), "256 KiB"));
    assert_null(strstr(session_token_take(writer, span_of(text, sizeof text - 1)), "256 KiB"));
}

/* Those of a connection that does not use them. */
static void floors_that_are_forgotten_cost_one_round(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    for (uint32_t group = 1; group <= 1000; group++)
        read_session_raise(writer, group, 7);
    assert_true(read_session_memory(writer->session) < 2048);
    assert_true(read_session_floor(writer->session, 1) == NODE_INDEX_UNKNOWN);
    ask(client, "CLIENT CONSISTENCY session;SET k mine", "+OK +OK");
    at_once(client, pass_token(writer), "+OK");
    by_round(client, "GET k", "$4 mine");
    at_once(client, "GET k", "$4 mine");
}

static uint64_t reads_at_third(void)
{
    return node_counters(fronts[3]->node)->reads;
}

static void a_copy_is_renewed_while_it_has_bounded_readers(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "CLIENT CONSISTENCY bounded 400", "+OK");
    by_round(client, "GET k", "$3 old");
    for (int i = 0; i < 3; i++) {
        pass(3000);
        at_once(client, "GET k", "$3 old");
    }
    uint64_t before = reads_at_third();
    pass(10000);
    assert_int_equal(reads_at_third() - before, 20);
    assert_int_equal(local_reads_of(fronts[3])->count, 0);
    by_round(client, "GET k", "$3 old");
}

static void watched_reads_transactions_and_scripts_ask_the_group(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "READONLY;WATCH k", "+OK +OK");
    by_round(client, "GET k", "$3 old");
    at_once(client, "UNWATCH;GET k;MULTI;GET k", "+OK $3 old +OK +QUEUED");
    by_round(client, "EXEC", "?1 $3 old");
    by_round(client, "EVAL_RO \"return redis.call('GET', KEYS[1])\" 1 k", "$3 old");
    by_round(client, "SET k other NX", "$-1");
}

static void scripts_that_are_reads_follow_the_level(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(writer, "SCRIPT LOAD \"return 1\"", "$40 e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
    ask(writer,
        "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='f', callback=function() return 2 end, "
        "flags={'no-writes'}}\"",
        "$1 l");
    ask(client, "CLIENT CONSISTENCY eventual", "+OK");
    at_once(client, "EVALSHA_RO e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 k;FCALL_RO f 1 k", ":1 :2");
    by_round(client, "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 k", ":1");
    by_round(client, "FCALL f 1 k", ":2");
}

static void touch_is_replicated_except_after_readonly(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "CONFIG SET consistency eventual", "+OK");
    by_round(client, "TOUCH k", ":1");
    at_once(client, "READONLY;TOUCH k", "+OK :1");
}

static void reads_stay_pipelined_where_the_protocol_keeps_the_data(void **state)
{
    (void)state;
    fronts[1]->options.lab = true;
    create_group("GROUP.CREATE r PROTOCOL weighted-quorums PREFIX r:");
    ask(writer, "SET r:k v", "+OK");
    struct connection *client = connect_to(3);
    at_once(client, "READONLY", "+OK");
    send_to(client, "GET r:k;GET r:k;GET r:k");
    assert_int_equal(client->caller.reads, 3);
    pass(100);
    hears(client, "$1 v $1 v $1 v");
}

static void a_pipeline_keeps_its_order_and_comes_back_to_the_copy(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "CLIENT CONSISTENCY session;GET k;SET k new;GET k", "+OK $3 old +OK $3 new");
    uint64_t before = local_reads_of(fronts[3])->answered;
    ask(client, "CLIENT CONSISTENCY linearizable;GET k;CLIENT CONSISTENCY session;GET k;GET k",
        "+OK $3 new +OK $3 new $3 new");
    assert_int_equal(local_reads_of(fronts[3])->answered - before, 2);
}

/* Each piece has a block of its own, so that the sanitizers see a look beyond its end. */
static void a_pipeline_may_be_cut_anywhere(void **state)
{
    static const char pipeline[] = "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*3\r\n$4\r\nMGET\r\n$0\r\n\r\n$1\r\nk\r\n"
                                   "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPING\r\n";
    (void)state;
    struct connection *client = connect_to(3);
    ask(client, "READONLY", "+OK");
    for (size_t cut = 1; cut < sizeof pipeline - 1; cut++) {
        uint8_t *first = memcpy(malloc(cut), pipeline, cut);
        front_receive(client->front, client, first, cut);
        free(first);
        front_receive(client->front, client, (const uint8_t *)pipeline + cut, sizeof pipeline - 1 - cut);
        hears(client, "$3 old ?2 $-1 $3 old $3 old +PONG");
    }
}

static uint64_t name_of(void *context, struct connection *connection)
{
    (void)context;
    return connection->place + 1;
}

static struct connection *accept_again(void *context, uint64_t name)
{
    return ((struct connection **)context)[name - 1] = connect_to(3);
}

static void a_handover_carries_the_level_and_the_session(void **state)
{
    (void)state;
    create_group("GROUP.CREATE g PROTOCOL raft PREFIX g:");
    struct connection *clients[] = {connect_to(3), connect_to(3), connect_to(3)};
    struct buffer parcel = {.heap = heap};
    ask(clients[0], "CLIENT CONSISTENCY bounded 70", "+OK");
    ask(clients[1], "CLIENT CONSISTENCY session", "+OK");
    read_session_raise(clients[1], 1, 77);
    read_session_raise(clients[2], 1, 77);
    handover_leave(fronts[3]);
    pass(100);
    assert_true(handover_pack(fronts[3], &(struct handover_host){.name = name_of}, &parcel));
    stop(3);
    start(3, false);
    assert_null(
        handover_unpack(fronts[3], &(struct handover_host){clients, .accept = accept_again}, buffer_span(&parcel)));
    buffer_free(&parcel);
    join_third();
    ask(clients[0], "CLIENT CONSISTENCY", "$10 bounded 70");
    at_once(clients[1], "GET k", "$3 old");
    assert_int_equal(read_session_floor(clients[1]->session, 1), 77);
    assert_true(read_session_floor(clients[2]->session, 1) == NODE_INDEX_UNKNOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_level_comes_from_the_connection_the_user_or_the_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_no_level_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_session_waits_only_for_what_its_token_names, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_must_be_whole_and_of_this_cluster, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_false_version_is_corrected_in_a_session_that_never_uses_default, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_false_index_costs_one_round, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_false_version_of_the_directory_costs_one_round, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_sheds_groups_that_do_not_exist, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_that_is_too_long_is_told_the_limit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(floors_that_are_forgotten_cost_one_round, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_copy_is_renewed_while_it_has_bounded_readers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(watched_reads_transactions_and_scripts_ask_the_group, set_up, tear_down),
        cmocka_unit_test_setup_teardown(scripts_that_are_reads_follow_the_level, set_up, tear_down),
        cmocka_unit_test_setup_teardown(touch_is_replicated_except_after_readonly, set_up, tear_down),
        cmocka_unit_test_setup_teardown(reads_stay_pipelined_where_the_protocol_keeps_the_data, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pipeline_keeps_its_order_and_comes_back_to_the_copy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pipeline_may_be_cut_anywhere, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_handover_carries_the_level_and_the_session, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
