/* Scripts over two shards, at three whole nodes. The keys "a" and "d" are in one shard, "b" and "c" in the other. */
#include "front/resp/listen/listen_nodes_test.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/tx_state.h"
#include "node/node_transfers.h"

enum { MIDDLE = 8192, TEXT_SIZE = 400 };

#define EVAL(source) "EVAL \"local call = redis.call " source "\" "
#define BOTH EVAL("return {call('incr', 'b'), call('incr', 'a')}")

static uint32_t owner_of(const char *key)
{
    return front_group_of_key(fronts[1], span_string(key));
}

static void begin_transfer(uint32_t receiver, uint32_t first_slot)
{
    char why[NODE_WHY_SIZE];
    const struct transfer_request request = {
        .giver = owner_of("a"), .receiver = receiver, .first_slot = first_slot, .end_slot = SLOT_COUNT};
    assert_true(node_transfer_begin(node_at(1), &request, UNHEARD, why));
}

static void end_transfer(void)
{
    pass(100);
    for (int waits = 0; node_directory(node_at(1))->transfer_count > 0; waits++) {
        assert_true(waits < 200);
        pass(50);
    }
    pass(100);
}

static int set_up_shards(void **state)
{
    (void)set_up(state);
    begin_transfer(0, 0);
    end_transfer();
    begin_transfer(0, MIDDLE);
    end_transfer();
    assert_int_not_equal(owner_of("a"), owner_of("b"));
    return 0;
}

/* Every message takes a millisecond. */
static void await_reply(struct connection *connection)
{
    for (int hops = 0; connection_output(connection).size == 0; hops++) {
        assert_true(hops < 20000);
        hop();
    }
}

static void await_pause(struct connection *connection, int more_hops)
{
    for (int hops = 0; connection->coordinator == NULL || connection->coordinator->drive.script == NULL; hops++) {
        assert_true(hops < 100);
        hop();
    }
    for (; more_hops > 0; more_hops--)
        hop();
    assert_int_equal(connection_output(connection).size, 0);
}

static void calls_go_to_their_keys_from_anywhere_in_lua(void **state)
{
    (void)state;
    ask(writer, BOTH "0;" BOTH "1 a;" BOTH "2 a b;GET a", "\\*2 :1 :1 \\*2 :2 :2 \\*2 :3 :3 $1 3");
    ask(writer, EVAL("return (string.gsub('ab', '.', function(k) return select(2, pcall(call, 'incr', k)) end))") "0",
        "$2 44");
    ask(writer, EVAL("return coroutine.wrap(function() return call('mget', 'a', 'b') end)()") "0", "\\*2 $1 4 $1 4");
    ask(writer, EVAL("call('select', 1) call('mset', 'a', 7, 'b', 8) return call('del', 'a', 'b', 'c')") "0", ":2");
    ask(writer, "RPUSH c x y;" EVAL("call('lmove', 'c', 'd', 'left', 'left') return call('llen', 'd')") "1 c", ":2 :1");
    ask(writer, "RPUSH list a b;" EVAL("return call('sort', 'list', 'alpha', 'get', '*')") "1 list",
        ":2 \\*2 $1 4 $1 4");
}

static void an_error_keeps_the_writes_and_a_spent_budget_undoes_them(void **state)
{
    (void)state;
    ask(writer, EVAL("call('incr', 'a') call('incr', 'b') call('lpop', 'a')") "0;MGET a b",
        "-WRONGTYPE *user_script:1. \\*2 $1 1 $1 1");
    ask(writer, EVAL("call('incr', 'a') call('incr', 'b') return redis.pcall('queue.put', 'b', 'x').err") "0",
        "$* WRONGTYPE *");
    ask(writer, "CONFIG SET script-max-steps 100000", "+OK");
    ask(writer, EVAL("call('incr', 'a') call('incr', 'b') while true do end") "0;MGET a b",
        "-ERR the script went over its budget * \\*2 $1 2 $1 2");
}

static void the_work_of_its_commands_counts_against_the_budget(void **state)
{
    (void)state;
    ask(writer, "EVAL \"for i = 1, 3000 do redis.call('rpush', KEYS[1], i) end\" 1 b", "$-1");
    ask(writer, "CONFIG SET script-max-steps 100000", "+OK");
    ask(writer, EVAL("call('incr', 'a') for i = 1, 40 do call('llen', 'b') end") "2 a b", "$-1");
    ask(writer, EVAL("for i = 1, 40 do call('lpos', 'b', 'x') end") "1 b", "-ERR the script went over its budget *");
    ask(writer, EVAL("call('incr', 'a') for i = 1, 40 do call('lpos', 'b', 'x') end") "2 a b;GET a",
        "-ERR the script went over its budget * $1 1");
}

/* Has the script been sent to one shard first? */
static bool is_tried_in_shard(const char *script)
{
    send_to(writer, script);
    turn_at(1);
    bool is_tried = writer->coordinator == NULL;
    await_reply(writer);
    hears(writer, ":*");
    return is_tried;
}

static void a_node_remembers_the_scripts_that_stray(void **state)
{
    (void)state;
#define ALSO EVAL("call('incr', KEYS[1]) return call('incr', ARGV[1])")
    assert_true(is_tried_in_shard(ALSO "1 a b"));
    assert_false(is_tried_in_shard(ALSO "1 a b"));
    assert_true(is_tried_in_shard(ALSO "1 b c"));
    assert_false(is_tried_in_shard(ALSO "1 a d"));
    assert_true(is_tried_in_shard(ALSO "1 a d"));
}

static void evalsha_finds_a_script_that_its_multi_has_sent(void **state)
{
    (void)state;
#define SHA_OF_ONE "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
    ask(writer, "MULTI;EVAL \"return 1\" 1 a;EVALSHA " SHA_OF_ONE " 1 b", "+OK +QUEUED +QUEUED");
    ask(writer, "EXEC;SCRIPT FLUSH", "\\*2 :1 :1 +OK");
    ask(writer, "MULTI;SCRIPT LOAD \"return 1\";EVALSHA " SHA_OF_ONE " 2 a b", "+OK +QUEUED +QUEUED");
    ask(writer, "EXEC", "\\*2 $40 " SHA_OF_ONE " :1");
}

static void commands_over_a_database_see_all_shards_and_the_scripts_own_writes(void **state)
{
    (void)state;
    ask(writer, EVAL("for i = 1, 30 do call('set', i, i) end return {call('dbsize'), #call('keys', '1*')}") "0",
        "\\*2 :30 :11");
    ask(writer,
        EVAL("local cursor, sum = 0, 0 repeat local reply = call('scan', cursor, 'count', 3) cursor = reply[1] "
             "for _, key in ipairs(reply[2]) do sum = sum + key end until cursor == '0' return sum") "1 a",
        ":465");
    ask(writer, EVAL("call('flushall') call('set', 'a', 1) return call('randomkey')") "0;DBSIZE", "$1 a :1");
}

static void a_multi_runs_once_and_in_its_order(void **state)
{
    (void)state;
    ask(writer, "MULTI;INCR b;" BOTH "1 b;PING;INCR c", "+OK +QUEUED*");
    ask(writer, "EXEC;INCR b", "\\*4 :1 \\*2 :2 :1 +PONG :1 :3");
    ask(writer, "MULTI;INCR a;" BOTH "1 b;DBSIZE;" BOTH "0;INCR b", "+OK +QUEUED*");
    ask(writer, "EXEC", "\\*5 :2 \\*2 :4 :3 :3 \\*2 :5 :4 :6");
}

static void undoing_the_first_attempt_does_not_fail_a_watch(void **state)
{
    (void)state;
    ask(writer, "SET b 0;WATCH b;MULTI;" BOTH "1 b", "+OK +OK +OK +QUEUED");
    ask(writer, "EXEC", "\\*1 \\*2 :1 :1");
    ask(writer, "WATCH b;INCR b;MULTI;" BOTH "2 a b", "+OK :2 +OK +QUEUED");
    ask(writer, "EXEC;GET a", "\\*-1 $1 1");
}

static void once_guard_and_functions(void **state)
{
    (void)state;
    ask(writer, "ONCE s " BOTH "0;ONCE s " BOTH "0", "\\*2 :1 :1 \\*2 :1 :1");
    ask(writer, "ONCE t " BOTH "1 a;ONCE t " BOTH "1 a", "\\*2 :2 :2 \\*2 :2 :2");
    ask(writer, "ONCE u " BOTH "2 a b;ONCE u " BOTH "2 a b", "\\*2 :3 :3 \\*2 :3 :3");
    for (int i = 0; i < 2; i++)
        ask(writer, "MULTI;INCR b;" BOTH "1 b;ONCE v EXEC", "+OK +QUEUED +QUEUED \\*2 :4 \\*2 :5 :4");
    ask(writer, "GUARD b 12345 " BOTH "2 a b", "-*");
    ask(writer,
        "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name = 'f', flags = {'no-writes'}, "
        "callback = function() return {redis.call('get', 'b') + redis.call('get', 'a'), redis.pcall('del', 'a')} end}\"",
        "$1 l");
    ask(writer, "FCALL f 0;FCALL_RO f 1 a", "\\*2 :9 -ERR Write commands * \\*2 :9 -ERR Write commands *");
    ask(writer, "FCALL g 2 a b", "-ERR Function not found");
}

static void an_open_transaction_keeps_the_writes_of_its_scripts(void **state)
{
    (void)state;
    struct connection *other = connect_to(2);
    ask(writer, "TX.BEGIN;" BOTH "1 a;" BOTH "2 a b;INCR a", "+OK \\*2 :1 :1 \\*2 :2 :2 :3");
    ask(writer, "TX.BEGIN;" BOTH "0;TX.ABORT", "+OK \\*2 :3 :4 +OK");
    ask(other, "GET a", "$-1");
    ask(writer, "TX.COMMIT;MGET a b", "+OK \\*2 $1 3 $1 2");
}

static void the_rights_of_the_user_hold(void **state)
{
    (void)state;
    struct connection *user = connect_to(2);
    ask(writer, "ACL SETUSER u on nopass +@all ~a ~b", "+OK");
    ask(user, "AUTH u x;" EVAL("call('incr', 'a') call('incr', 'b') call('incr', 'c')") "0", "+OK -ERR ACL failure*");
    struct connection *admin = connect_to(2);
    ask(admin, "ACL LOG", "\\*1 *lua*");
}

/* No step waits for its timeout, since each client has its reply before any would be over. */
static void scripts_that_take_keys_in_opposite_orders_finish(void **state)
{
    (void)state;
    enum { CLIENTS = 6 };
    struct connection *clients[CLIENTS];
    uint32_t conflicts = 0;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        clients[i] = connect_to(1 + i % NODES);
        send_to(clients[i], i % 2 == 0 ? EVAL("return call('incr', 'a') - call('incr', 'b')") "2 c d"
                                       : EVAL("return call('incr', 'b') - call('incr', 'a')") "2 c d");
    }
    for (int hops = 0; hops < TX_DEADLOCK_MS / 2; hops++) {
        hop();
        for (uint32_t i = 0; i < CLIENTS; i++)
            conflicts += clients[i]->coordinator != NULL && clients[i]->coordinator->lessons.drive.conflicts > 0;
    }
    assert_true(conflicts > 0);
    for (uint32_t i = 0; i < CLIENTS; i++)
        hears(clients[i], ":0");
    ask(writer, "MGET a b", "\\*2 $1 6 $1 6");
}

#define BUSY(calls) "for i = 1, " #calls " do call('incr', 'b') end "

static void a_script_has_one_time(void **state)
{
    (void)state;
    struct connection *reader = connect_to(2);
    send_to(writer, "SET a 1 PX 60");
    await_reply(writer);
    hears(writer, "+OK");
    send_to(writer, EVAL("local left = call('pttl', 'a') call('set', 'c', 1, 'px', 1) " BUSY(
                        100) "call('set', 'd', 1, 'px', 1) call('persist', 'a') return {left > 0 and call('get', 'a'), "
                             "call('get', 'c'), call('pexpiretime', 'c') - call('pexpiretime', 'd')}") "2 a b");
    await_pause(writer, 80);
    send_to(reader, "GET a");
    await_reply(writer);
    hears(writer, "\\*3 $1 1 $1 1 :0");
    ask(reader, "EXISTS c d", "$1 1 :0");
}

/* The script comes to the second key after both have expired, and it has been reclaimed by then. */
static void keys_with_one_deadline_expire_together(void **state)
{
    (void)state;
    static const char *const kinds[][3] = {
        {"call('set', key, 1, 'px', 60)", "call('exists', 'a')", "call('exists', 'c')"},
        {"call('hset', key, 'f', 1, 'g', 1) call('hpexpire', key, 60, 'fields', 1, 'f')", "call('hlen', 'a') - 1", "call('hlen', 'c') - 1"},
    };
    char text[TEXT_SIZE];
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        snprintf(text, sizeof text, EVAL("for _, key in ipairs(KEYS) do %s end") "2 a c", kinds[i][0]);
        send_to(writer, text);
        await_reply(writer);
        hears(writer, "$-1");
        snprintf(text, sizeof text,
                 EVAL("local first = %s for i = 1, 100 do call('incr', 'd') end return {first, %s}") "2 a c",
                 kinds[i][1], kinds[i][2]);
        send_to(writer, text);
        await_pause(writer, 0);
        while (writer->coordinator->lessons.drive.conflicts == 0)
            await_pause(writer, 1);
        await_reply(writer);
        hears(writer, "\\*2 :0 :0");
    }
    ask(writer, "GET d", "$3 200");
}

static void a_watch_notices_a_key_that_came_and_went(void **state)
{
    (void)state;
    struct connection *other = connect_to(2);
    ask(writer, "WATCH a b", "+OK");
    ask(other, "MSET c 1 d 1;DEL c d", "+OK :2");
    ask(writer, "MULTI;MSET a 1 b 1;DEL a b;EXEC", "+OK +QUEUED +QUEUED \\*2 +OK :2");
    ask(writer, "WATCH a b", "+OK");
    ask(other, "MSET a 1 c 1;DEL a c", "+OK :2");
    ask(writer, "MULTI;MSET a 1 b 1;EXEC", "+OK +QUEUED \\*-1");

    uint32_t first_owner = owner_of("a");
    ask(writer, "WATCH a", "+OK");
    begin_transfer(owner_of("b"), 12000);
    end_transfer();
    ask(other, "SET a 1;DEL a", "+OK :1");
    begin_transfer(first_owner, 12000);
    end_transfer();
    assert_int_equal(owner_of("a"), first_owner);
    ask(writer, "MULTI;SET a 1;EXEC", "+OK +QUEUED \\*-1");
}

static void a_watch_notices_a_key_that_came_and_went_with_a_group(void **state)
{
    (void)state;
    struct connection *watcher = connect_to(2);
    ask(watcher, "WATCH p:k", "+OK");
    write_promptly("GROUP.CREATE p PROTOCOL raft K 1 PREFIX p:");
    write_promptly("SET p:k 1");
    write_promptly("GROUP.DROP p");
    pass(1000);
    ask(watcher, "MULTI;SET p:k 2;EXEC", "+OK +QUEUED \\*-1");
    ask(watcher, "WATCH p:k;MULTI;SET p:k 2;EXEC", "+OK +OK +QUEUED \\*1 +OK");
}

/* The first runs for longer than the lease of its first step, and than the timeout of those that wait for it. */
static void a_long_script_outlasts_its_timeout_and_a_transfer(void **state)
{
    (void)state;
    struct connection *driven = connect_to(2), *in_shard = connect_to(3);
    int64_t lease_ms = node_request_timeout_ns(node_at(1)) / NS_PER_MS + TX_GRACE_MS + 2 * TX_DEADLOCK_MS;
    char text[TEXT_SIZE];
    snprintf(text, sizeof text, EVAL("call('incr', 'a') for i = 1, %d do call('get', 'b') end") "2 a b", (int)lease_ms);
    send_to(writer, text);
    await_pause(writer, 20);
    send_to(driven, EVAL("return call('get', 'a')") "2 a b");
    send_to(in_shard, EVAL("return call('get', 'a')") "1 a");
    await_pause(writer, (int)lease_ms - 100);
    assert_int_not_equal(driven->coordinator->lessons.drive.doublings, 0);
    assert_int_equal(writer->coordinator->lessons.drive.troubled_ns, 0);
    await_reply(writer);
    hears(writer, "$-1");
    pass(100);
    hears(driven, "$1 1");
    hears(in_shard, "$1 1");

    send_to(writer, EVAL("call('incr', 'a') " BUSY(200) "return call('mget', 'a', 'b')") "2 a b");
    await_pause(writer, 10);
    begin_transfer(owner_of("b"), MIDDLE);
    await_reply(writer);
    hears(writer, "\\*2 $1 2 $3 200");
    assert_int_equal(owner_of("a"), owner_of("b"));
    end_transfer();
}

static void scripts_wait_while_those_that_are_paused_fill_their_memory(void **state)
{
    (void)state;
    struct connection *other = connect_to(1);
    uint64_t limit = fronts[1]->reserve.limit;
    fronts[1]->reserve.limit = 2 << 20;
    send_to(writer, EVAL("local large = string.rep('x', 1000000) " BUSY(20) "return #large") "2 a b");
    await_pause(writer, 0);
    send_to(other, EVAL("return call('incr', 'd')") "2 c d");
    await_reply(writer);
    assert_int_not_equal(other->coordinator->lessons.drive.crowded_ns, 0);
    hears(writer, ":1000000");
    await_reply(other);
    hears(other, ":1");
    fronts[1]->reserve.limit = limit;
}

static void script_kill_ends_only_a_long_script(void **state)
{
    (void)state;
    struct connection *admin = connect_to(1);
    send_to(writer, EVAL("call('incr', 'a') while true do call('get', 'b') end") "2 a b");
    await_pause(writer, 10);
    send_to(admin, "SCRIPT KILL");
    await_reply(admin);
    hears(admin, "-NOTBUSY *");
    await_pause(writer, (int)(node_request_timeout_ns(node_at(1)) / NS_PER_MS));
    send_to(admin, "SCRIPT KILL");
    await_reply(writer);
    hears(admin, "+OK");
    hears(writer, "-ERR Script killed *");
    ask(writer, BOTH "0", "\\*2 :1 :1");
}

static void a_script_ends_although_its_client_has_gone(void **state)
{
    (void)state;
    struct connection *client = connect_to(2);
    send_to(client, EVAL("call('incr', 'a') " BUSY(20)) "2 a b");
    await_pause(client, 10);
    front_disconnected(fronts[2], client);
    pass(1000);
    ask(writer, "MGET a b", "\\*2 $1 1 $2 20");
    assert_int_equal(tx_of(fronts[2])->paused_script_bytes, 0);
}

static void an_endless_script_does_not_outlast_its_client(void **state)
{
    (void)state;
    struct connection *client = connect_to(2);
    send_to(client, EVAL("call('incr', 'a') while true do call('get', 'b') end") "2 a b");
    await_pause(client, (int)(node_request_timeout_ns(node_at(2)) / NS_PER_MS) + 10);
    front_disconnected(fronts[2], client);
    pass(1000);
    ask(writer, BOTH "0", "\\*2 :1 :1");
    assert_int_equal(tx_of(fronts[2])->paused_script_bytes, 0);
}

static void a_script_waits_again_only_for_a_client_that_is_still_there(void **state)
{
    (void)state;
    struct connection *holder = connect_to(1), *staying = connect_to(2), *leaving = connect_to(3);
    send_to(holder, EVAL("call('incr', 'a') while true do call('get', 'b') end") "2 a b");
    await_pause(holder, 20);
    send_to(staying, BOTH "2 a b");
    send_to(leaving, BOTH "2 a b");
    await_pause(holder, 100);
    front_disconnected(fronts[3], leaving);
    await_pause(holder, (int)(node_request_timeout_ns(node_at(1)) / NS_PER_MS) + 500);
    front_disconnected(fronts[1], holder);
    await_reply(staying);
    pass(1000);
    hears(staying, "\\*2 :1 :1");
    ask(writer, "MGET a b", "\\*2 $1 1 $1 1");
}

static void a_node_that_stops_leaves_nothing_of_its_script(void **state)
{
    (void)state;
    struct connection *client = connect_to(3);
    send_to(client, EVAL("call('incr', 'a') " BUSY(200)) "2 a b");
    await_pause(client, 20);
    stop(3);
    start(3, false);
    join_third();
    pass(3000);
    ask(writer, BOTH "0", "\\*2 :1 :1");
}

#define SHARDED(name) cmocka_unit_test_setup_teardown(name, set_up_shards, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SHARDED(calls_go_to_their_keys_from_anywhere_in_lua),
        SHARDED(an_error_keeps_the_writes_and_a_spent_budget_undoes_them),
        SHARDED(the_work_of_its_commands_counts_against_the_budget),
        SHARDED(a_node_remembers_the_scripts_that_stray),
        SHARDED(evalsha_finds_a_script_that_its_multi_has_sent),
        SHARDED(commands_over_a_database_see_all_shards_and_the_scripts_own_writes),
        SHARDED(a_multi_runs_once_and_in_its_order),
        SHARDED(undoing_the_first_attempt_does_not_fail_a_watch),
        SHARDED(once_guard_and_functions),
        SHARDED(an_open_transaction_keeps_the_writes_of_its_scripts),
        SHARDED(the_rights_of_the_user_hold),
        SHARDED(scripts_that_take_keys_in_opposite_orders_finish),
        SHARDED(a_script_has_one_time),
        SHARDED(keys_with_one_deadline_expire_together),
        SHARDED(a_watch_notices_a_key_that_came_and_went),
        SHARDED(a_watch_notices_a_key_that_came_and_went_with_a_group),
        SHARDED(a_long_script_outlasts_its_timeout_and_a_transfer),
        SHARDED(scripts_wait_while_those_that_are_paused_fill_their_memory),
        SHARDED(script_kill_ends_only_a_long_script),
        SHARDED(a_script_ends_although_its_client_has_gone),
        SHARDED(an_endless_script_does_not_outlast_its_client),
        SHARDED(a_script_waits_again_only_for_a_client_that_is_still_there),
        SHARDED(a_node_that_stops_leaves_nothing_of_its_script),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
