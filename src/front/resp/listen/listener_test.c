/* Listeners at the two fronts of one whole node. What a connection has heard is compared as its words alone: without
 * sizes and line ends, with ">" before a push and "nil" for a null. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/resp/core/front_internal.h"
#include "testing/node_testing.h"
#include "protocol/registry.h"

enum { FRONTS = 2 };

static struct bench *bench;
static struct heap *heap;
static struct front *fronts[FRONTS];
static struct connection *one, *two, *far; /* `far` is at the other front */

static struct connection *connect_to(struct front *front)
{
    return front_accept(front, "10.0.0.1:5", "10.0.0.2:6379", NULL);
}

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(1, protocol_find("raft"), &kv_service);
    struct machine *machine = bench_machine(bench, 1);
    machine->spec.group = 0;
    machine->spec.tuning.service_heap_bytes = 64 << 20;
    assert_int_equal(machine_start(machine, true), 0);
    bench_advance(bench, 3 * NS_PER_S);
    heap = heap_create_system(64 << 20);
    struct front_options options;
    for (front_options_default(&options); options.number < FRONTS; options.number++)
        fronts[options.number] = front_create(heap, machine->node, &options);
    one = connect_to(fronts[0]);
    two = connect_to(fronts[0]);
    far = connect_to(fronts[1]);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (int i = 0; i < FRONTS; i++)
        front_destroy(fronts[i]);
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    bench_free(bench);
    return 0;
}

static void settle(void)
{
    for (int quiet = 0; quiet < 2; quiet++) {
        bench_settle(bench);
        for (int i = 0; i < FRONTS; i++)
            if (front_turn(fronts[i], bench->now_ns, 1500 * NS_PER_MS))
                quiet = -1;
    }
}

/* Commands are separated by semicolons, and sent at once. */
static void send_to(struct connection *connection, const char *commands)
{
    for (const char *at = commands; *at != '\0'; at++)
        front_receive(connection->front, connection, (const uint8_t *)(*at == ';' ? "\n" : at), 1);
    front_receive(connection->front, connection, (const uint8_t *)"\n", 1);
}

static const char *heard(struct connection *connection)
{
    static char text[16384];
    struct span output = connection_output(connection);
    size_t size = 0;
    assert_true(output.size < sizeof text);
    text[1] = '\0';
    for (size_t at = 0; at < output.size;) {
        const char *line = (const char *)output.data + at;
        int length = (int)((const char *)memchr(line, '\r', output.size - at) - line);
        int typed = line[0] == '+' || line[0] == ':';
        at += (size_t)length + 2;
        if ((line[0] == '_' && length == 1) || (line[0] == '$' && line[1] == '-'))
            size += (size_t)sprintf(text + size, " nil");
        else if (strchr("$*%~=", line[0]) == NULL)
            size += (size_t)sprintf(text + size, " %.*s", line[0] == '>' ? 1 : length - typed, line + typed);
    }
    connection_output_sent(connection, output.size);
    return text + 1;
}

static const char *said(struct connection *connection, const char *commands)
{
    send_to(connection, commands);
    settle();
    return heard(connection);
}

#define ask(connection, commands, answers) assert_string_equal(said(connection, commands), answers)
#define ask_for(connection, commands, part) assert_non_null(strstr(said(connection, commands), part))
#define hears(connection, pushes) assert_string_equal(heard(connection), pushes)

static void messages_reach_those_that_are_counted(void **state)
{
    (void)state;
    ask(one, "SUBSCRIBE a b a;PSUBSCRIBE a*;SSUBSCRIBE a;PING",
        "subscribe a 1 subscribe b 2 subscribe a 2 psubscribe a* 3 ssubscribe a 1 pong ");
    ask(far, "PSUBSCRIBE a* c?", "psubscribe a* 1 psubscribe c? 2");
    ask(two, "FLUSHALL;PUBLISH a 1;SPUBLISH a 2;PUBLISH c 3", "OK 3 1 0");
    hears(one, "message a 1 pmessage a* a 1 smessage a 2");
    hears(far, "pmessage a* a 1");
    ask(two, "PUBSUB CHANNELS;PUBSUB CHANNELS b*;PUBSUB NUMPAT;PUBSUB NUMSUB b c;PUBSUB SHARDNUMSUB a b",
        "a b b 2 b 1 c 0 a 1 b 0");
    ask_for(two, "CLIENT LIST TYPE pubsub", "flags=P db=0 sub=2 psub=1 ssub=1");
    ask_for(two, "INFO", "pubsub_channels:2 pubsub_patterns:1 pubsubshard_channels:1");
    ask_for(one, "GET a", "-ERR Can't execute 'get'");
    ask(one, "UNSUBSCRIBE;UNSUBSCRIBE;PUNSUBSCRIBE a* x;SUNSUBSCRIBE;GET a",
        "unsubscribe a 2 unsubscribe b 1 unsubscribe nil 1 punsubscribe a* 0 punsubscribe x 0 sunsubscribe a 0 nil");
    ask(one, "SUBSCRIBE a;RESET;PING", "subscribe a 1 RESET PONG");
    front_disconnected(fronts[1], far);
    settle();
    ask(two, "PUBLISH a 4;PUBSUB NUMPAT", "0 0");
    assert_int_equal(fronts[0]->door.notices_wanted | fronts[1]->door.notices_wanted, 0);
}

static void transactions_subscribe_and_publish(void **state)
{
    (void)state;
    said(one, "HELLO 3");
    ask(one, "MULTI;PUBLISH a 1;SUBSCRIBE a;PING;PUBLISH a 2;EXEC",
        "OK QUEUED QUEUED QUEUED QUEUED 0 > subscribe a 1 PONG 1 > message a 2");
    ask(one, "CLIENT REPLY OFF;SUBSCRIBE b c;PING", "> subscribe b 2 > subscribe c 3");
}

static void reset_and_hello_wait_for_the_pushes_before_them(void **state)
{
    (void)state;
    ask_for(one, "HELLO 3;SUBSCRIBE a;PUBLISH a 1;RESET", "1 > message a 1 RESET");
    ask_for(one, "HELLO 3;CLIENT TRACKING ON;GET k;SET k v;HELLO 2", "nil OK > invalidate k server");
}

static void scripts_are_heard_unless_they_are_undone(void **state)
{
    (void)state;
    said(one, "HELLO 3;SUBSCRIBE a;CLIENT TRACKING on");
    ask(one, "EVAL \"redis.call('get', 'r') redis.call('incr', 'w') return redis.call('publish', 'a', 1)\" 0",
        "1 > message a 1");
    ask_for(far, "EVAL \"redis.call('incr', 'r') redis.call('publish', 'a', 2) return ('x'):rep(2^30)\" 0", "-");
    ask(far, "INCR w;GET r", "2 nil");
    hears(one, "");
    ask(far, "INCR r", "1");
    hears(one, "> invalidate r");
}

static void events_are_of_clients_keys_alone(void **state)
{
    (void)state;
    ask(one, "CONFIG SET notify-keyspace-events EAnm;PSUBSCRIBE _*", "OK psubscribe _* 1");
    ask(far, "SELECT 3;GET k;SET k v;SUBSCRIBE x", "OK nil OK subscribe x 1");
    hears(one,
          "pmessage _* __keyevent@3__:keymiss k pmessage _* __keyevent@3__:new k pmessage _* __keyevent@3__:set k");
}

static void invalidations_stand_between_old_and_new_answers(void **state)
{
    (void)state;
    said(one, "HELLO 3;CLIENT TRACKING on");
    ask(one, "SET k 1;GET k;INCR k;INCR k;GET k", "OK 1 2 > invalidate k 3 3");
    send_to(one, "SET other 1;GET k");
    send_to(far, "INCR k");
    ask(one, "GET k", "OK 3 > invalidate k 4");
    ask(one, "MULTI;GET j;INCR j;EXEC;GET j", "OK QUEUED QUEUED nil 1 > invalidate j 1");
    ask(one, "READONLY;GET here;BLPOP list 0", "OK nil");
    said(far, "SET here 1;FLUSHALL");
    hears(one, "> invalidate here > invalidate nil");
}

/* What the connection's front hands in now is executed. No other front has a turn. */
static void step(const struct connection *connection)
{
    (void)front_turn(connection->front, bench->now_ns, 1500 * NS_PER_MS);
    bench_settle(bench);
}

/* The first attempt of the read finds too little room for its answer. */
static void invalidations_precede_the_answer_of_a_read_that_is_tried_again(void **state)
{
    (void)state;
    one->output_bytes_max = 100 << 10; /* so a request gets 4 KiB of room at first */
    said(one, "HELLO 3;CLIENT TRACKING on;SETRANGE k 6000 x;STRLEN k");
    send_to(one, "GET k");
    step(one);
    assert_int_equal(one->deferred, 1);
    send_to(far, "SET k new");
    step(far);
    settle();
    hears(one, "> invalidate k new");
}

/* The value grows after the first attempt, so the second one, which may wait at the group, is deferred too. */
static void invalidations_precede_the_answer_of_a_write_that_is_deferred_twice(void **state)
{
    (void)state;
    one->output_bytes_max = 100 << 10; /* so a request gets 4 KiB of room at first */
    said(one, "HELLO 3;CLIENT TRACKING on;SETRANGE k 6000 x;GET j");
    send_to(one, "GETDEL k");
    step(one);
    assert_int_equal(one->deferred, 1);
    send_to(far, "SETRANGE k 30000 x");
    step(far);
    step(one);
    assert_int_equal(one->deferred, 1);
    send_to(far, "MSET j new k new");
    step(far);
    bench_advance(bench, 100 * NS_PER_MS);
    settle();
    hears(one, "> invalidate j new");
}

/* The error for the second read is kept until the first has its answer, and no invalidation can make it stale. */
static void invalidations_do_not_wait_behind_an_error(void **state)
{
    (void)state;
    one->output_bytes_max = 100 << 10; /* so a request gets 4 KiB of room at first */
    said(one, "HELLO 3;CLIENT TRACKING on;SETRANGE k 6000 x;SETRANGE huge 200000 x;STRLEN k");
    send_to(one, "GET k;GET huge");
    step(one);
    assert_true(one->deferred == 1 && connection_slot(one, one->tail - 1)->answered);
    send_to(far, "SETRANGE k 30000 x");
    step(far);
    step(one);
    assert_int_equal(one->deferred, 1);
    send_to(far, "SET k new");
    step(far);
    settle();
    assert_non_null(strstr(heard(one), "> invalidate k > invalidate k new -"));
}

static void who_waited_hears_of_its_own_change_behind_the_answer(void **state)
{
    (void)state;
    said(one, "HELLO 3;CLIENT TRACKING on;LLEN to;XLEN s;BLMOVE from to LEFT LEFT 0;XREAD BLOCK 0 STREAMS s 0");
    said(far, "RPUSH from x");
    hears(one, "x > invalidate to");
    said(far, "XADD s 1 f v");
    hears(one, "> invalidate s s 1-0 f v");
}

static void what_has_expired_is_invalidated_before_it_is_missed(void **state)
{
    (void)state;
    said(one, "HELLO 3;CLIENT TRACKING on NOLOOP;SET k v PX 10;GET k");
    for (int i = 0; i < 200; i++) {
        char line[32];
        snprintf(line, sizeof line, "SET earlier%d v PX 5", i);
        said(two, line);
    }
    bench->now_ns += 20 * NS_PER_MS;
    ask(one, "SET other 1;GET k", "OK > invalidate k nil");
}

static void modes_choose_the_keys(void **state)
{
    (void)state;
    said(one, "HELLO 3;CLIENT TRACKING on OPTIN NOLOOP");
    said(one, "GET a;CLIENT CACHING yes;GET b;GET c;CLIENT CACHING yes;MULTI;GET d;GET e;EXEC;GET f");
    said(one, "MULTI;CLIENT CACHING yes;GET g;EXEC;GET h");
    ask(one, "SET d 0", "OK");
    said(far, "MSET a 1 b 1 c 1 e 1 f 1 g 1 h 1");
    hears(one, "> invalidate b > invalidate e > invalidate g");
    said(one, "CLIENT TRACKING off;CLIENT TRACKING on OPTOUT;GET a;CLIENT CACHING no;GET b;GET c");
    said(far, "DEL a b");
    hears(one, "> invalidate a");
    ask_for(one, "CLIENT TRACKING on BCAST", "can't switch BCAST");
    ask(one, "CLIENT TRACKING off;CLIENT TRACKING on BCAST PREFIX p: REDIRECT 2;CLIENT TRACKINGINFO",
        "OK OK flags on bcast redirect 2 prefixes p:");
    ask_for(one, "CLIENT TRACKING on BCAST PREFIX p", "overlaps with an existing prefix 'p:'");
    ask_for(one, "CLIENT TRACKING on BCAST REDIRECT 0", "does not exist");
    said(two, "SUBSCRIBE __redis__:invalidate");
    said(far, "MSET p:1 1 c 1 p:2 1");
    hears(two, "message __redis__:invalidate p:1 p:2");
    front_disconnected(fronts[0], two);
    said(connect_to(fronts[0]), "HELLO 3;DEL p:1");
    hears(one, "> tracking-redir-broken 2");
    ask_for(one, "CLIENT INFO", "flags=tRB ");
}

static void keys_over_the_limit_are_invalidated(void **state)
{
    (void)state;
    said(one, "HELLO 3;CLIENT TRACKING on;CONFIG SET tracking-table-max-keys 2");
    ask_for(one, "MGET a b c", "nil nil nil > invalidate ");
    ask_for(two, "INFO", "tracking_total_keys:2 ");
}

static void monitors_see_no_secrets(void **state)
{
    (void)state;
    ask(one, "MONITOR", "OK");
    said(two, "AUTH secret;HELLO 2 AUTH me secret SETNAME n;CONFIG SET requirepass \"\";GET \"\\n\\xff\\\"\"");
    hears(one, "1.500000 [0 10.0.0.1:5] \"AUTH\" \"(redacted)\" "
               "1.500000 [0 10.0.0.1:5] \"HELLO\" \"2\" \"AUTH\" \"(redacted)\" \"(redacted)\" \"SETNAME\" \"n\" "
               "1.500000 [0 10.0.0.1:5] \"get\" \"\\n\\xff\\\"\"");
    said(far, "SELECT 2;MULTI;INCR n;EXEC");
    hears(one, "1.500000 [2 node-1:0] \"multi\" 1.500000 [2 node-1:0] \"incr\" \"n\" 1.500000 [2 node-1:0] \"exec\"");
    said(two, "MIGRATE h 1 k 0 1 AUTH2 me secret;MIGRATE h 1 k 0 1 AUTH secret");
    assert_null(strstr(heard(one), "secret"));
    ask(one, "RESET;PING", "RESET PONG");
}

static void slow_subscribers_are_cut(void **state)
{
    (void)state;
    ask(far, "CONFIG SET client-output-buffer-limit \"pubsub 100 0 0\";SUBSCRIBE a", "OK subscribe a 1");
    ask(one, "CONFIG SET client-output-buffer-limit \"pubsub 0 50 2\";SUBSCRIBE a", "OK subscribe a 1");
    ask(two, "PUBLISH a 1;PUBLISH a 2;PUBLISH a 3", "2 2 2"); /* 31 bytes each */
    assert_false(connection_closing(far));
    ask(two, "PUBLISH a 4", "2");
    assert_true(connection_closing(far));
    assert_false(connection_closing(one));
    bench_advance(bench, 3 * NS_PER_S);
    settle();
    ask(two, "PUBLISH a 5", "1");
    assert_true(connection_closing(one));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(messages_reach_those_that_are_counted),
        TEST(transactions_subscribe_and_publish),
        TEST(reset_and_hello_wait_for_the_pushes_before_them),
        TEST(scripts_are_heard_unless_they_are_undone),
        TEST(events_are_of_clients_keys_alone),
        TEST(invalidations_stand_between_old_and_new_answers),
        TEST(invalidations_precede_the_answer_of_a_read_that_is_tried_again),
        TEST(invalidations_precede_the_answer_of_a_write_that_is_deferred_twice),
        TEST(invalidations_do_not_wait_behind_an_error),
        TEST(who_waited_hears_of_its_own_change_behind_the_answer),
        TEST(what_has_expired_is_invalidated_before_it_is_missed),
        TEST(modes_choose_the_keys),
        TEST(keys_over_the_limit_are_invalidated),
        TEST(monitors_see_no_secrets),
        TEST(slow_subscribers_are_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
