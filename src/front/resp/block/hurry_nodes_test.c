/* Pipelines of commands that may wait, and of WATCH, at three whole nodes. */
#include "front/resp/listen/listen_nodes_test.h"

#include "base/compare.h"

static uint64_t messages_at_first(void)
{
    return node_counters(node_at(1))->messages_in;
}

static void send_often(struct connection *client, const char *command, int count)
{
    while (count-- > 0)
        send_to(client, command);
}

static void pops_that_find_something_share_commits(void **)
{
    struct connection *client = connect_to(2);
    send_often(writer, "RPUSH list x;ZINCRBY zset 1 m;QUEUE.PUT queue x", 100);
    pass(500);
    uint64_t before = messages_at_first();
    send_often(client, "BLPOP none list 0;QUEUE.GET queue", 100);
    send_to(client, "BZPOPMIN zset 0;LLEN list");
    pass(500);
    assert_true(messages_at_first() - before < 100);
    hears(client, "\\*2 $4 list $1 x * $3 100 :0");
}

static void nothing_overtakes_a_pop_that_must_wait(void **)
{
    struct connection *client = connect_to(2), *monitor = connect_to(3);
    ask(writer, "RPUSH a 1 2 3;RPUSH c 5 6", ":3 :2");
    ask(monitor, "MONITOR", "+OK");
    ask(client, "BLPOP a 0;BLPOP a 0;BLPOP a 0;BLPOP b 0;BLPOP;BLPOP c x;BLPOP c 0;SET done 1",
        "\\*2 $1 a $1 1 \\*2 $1 a $1 2 \\*2 $1 a $1 3");
    ask(writer, "LLEN c;EXISTS done;RPUSH b 4", ":2 :0 :1");
    pass(200);
    hears(client, "\\*2 $1 b $1 4 -ERR wrong number * -ERR timeout * \\*2 $1 c $1 5 +OK");
    struct span heard = connection_output(monitor);
    int times = 0;
    for (size_t at = 0; at < heard.size; at++)
        times += span_begins_with(span_from(heard, at), "\"b\" \"0\"");
    assert_int_equal(times, 1);
}

static void the_last_of_a_pipeline_waits_and_times_out(void **)
{
    struct connection *client = connect_to(3);
    ask(writer, "RPUSH a 1 2", ":2");
    ask(client, "BRPOP a 2;BRPOP a 2;BRPOP a 2", "\\*2 $1 a $1 2 \\*2 $1 a $1 1");
    assert_true(client->held);
    pass(2500);
    hears(client, "\\*-1");
}

static void a_client_that_has_left_takes_nothing_behind_a_wait(void **)
{
    struct connection *client = connect_to(2);
    ask(writer, "RPUSH a 1 2;RPUSH c 3", ":2 :1");
    send_to(client, "BLPOP a 0;BLPOP a 0;BLPOP b 0;BLPOP c 0");
    connection_input_over(client);
    pass(500);
    hears(client, "\\*2 $1 a $1 1 \\*2 $1 a $1 2 -ERR the connection ended *");
    assert_true(connection_closing(client));
    ask(writer, "RPUSH b x;LLEN b;LLEN c", ":1 :1 :1");
}

static void a_pipeline_keeps_its_order_over_shards(void **)
{
    struct connection *client = connect_to(3);
    split_in_two();
    ask(writer, "RPUSH a 1 2 3 4", ":4");
    ask(writer, "RPUSH b 5", ":1");
    send_to(client, "BLPOP a 0;BLPOP a 0;BLPOP c a 0;BLPOP b 0;BLPOP b 0;BLPOP a 0");
    pass(1000);
    hears(client, "\\*2 $1 a $1 1 \\*2 $1 a $1 2 \\*2 $1 a $1 3 \\*2 $1 b $1 5");
    ask(writer, "LLEN a", ":1");
    ask(writer, "RPUSH b 6", ":1");
    pass(1000);
    hears(client, "\\*2 $1 b $1 6 \\*2 $1 a $1 4");
}

static void reads_go_along_with_watch_and_exec_waits_for_it(void **)
{
    struct connection *client = connect_to(2);
    send_to(client, "WATCH old;UNWATCH;WATCH k;GET k");
    assert_int_equal(connection_unanswered(client), 4);
    send_to(client, "MULTI");
    assert_int_equal(connection_unanswered(client), 4);
    pass(100);
    hears(client, "+OK +OK +OK $-1 +OK");
    ask(writer, "SET old 1", "+OK");
    ask(client, "INCR n;EXEC;WATCH k;WATCH old;GET k", "+QUEUED \\*1 :1 +OK +OK $-1");
    ask(writer, "SET k 1", "+OK");
    ask(client, "MULTI;INCR n;EXEC", "+OK +QUEUED \\*-1");
    ask(client, "WATCH k;GET k;SET k 2;MULTI;INCR n;EXEC", "+OK $1 1 +OK +OK +QUEUED \\*-1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(pops_that_find_something_share_commits),
        TEST(nothing_overtakes_a_pop_that_must_wait),
        TEST(the_last_of_a_pipeline_waits_and_times_out),
        TEST(a_client_that_has_left_takes_nothing_behind_a_wait),
        TEST(a_pipeline_keeps_its_order_over_shards),
        TEST(reads_go_along_with_watch_and_exec_waits_for_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
