/* Nothing stops a route: neither a message, nor its own backlog. On three whole nodes. */
#include "front/resp/routes/routes_nodes_test.h"

enum { COMMAND_BYTES = 200000, ANSWER_BYTES = 300000 };

static void load_function(struct connection *client, const char *body)
{
    char line[512];
    snprintf(line, sizeof line,
             "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='f', flags={'no-writes'}, "
             "callback=function(_, a) %s end}\"",
             body);
    ask(client, line, "$1 l");
}

/* A script can store more than a command can carry. `words` stand before the value. */
static void add_large(struct connection *client, const char *words, int bytes)
{
    char line[256];
    snprintf(line, sizeof line, "EVAL \"redis.call(%s, string.rep('x', %d)) return 1\" 0", words, bytes);
    ask(client, line, ":1");
}

static struct connection *found_with_small_limits(void)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->spec.tuning.command_bytes_max = COMMAND_BYTES;
    struct connection *client = found_as_prepared();
    for (uint32_t id = 1; id <= NODES; id++)
        fronts[id]->reserve.answer_max = ANSWER_BYTES;
    return client;
}

static bool reports(const char *text)
{
    struct buffer status = {.heap = heap};
    routes_print_status(leader_front(), &status);
    bool has = buffer_append(&status, "", 1) && strstr((const char *)status.data, text) != NULL;
    buffer_free(&status);
    return has;
}

static void a_fraction_arrives_and_false_drops_nothing(void **state)
{
    (void)state;
    struct connection *client = found();
    load_function(client, "if a[1] ~= 'skip' then return cjson.decode(a[1]) end");
    ask(client, "QUEUE.PUT q 21.5;QUEUE.PUT q false;QUEUE.PUT q skip;QUEUE.PUT q [1,2.5]", ":1 :2 :3 :4");
    ask(client, "ROUTE.SET r FROM QUEUE q TO STREAM s CONVERT f", "+OK");
    pass(500);
    ask(client, "XRANGE s - +", "?2 * body $4 21.5 * $1 1 $3 2.5");
    ask(client, "QUEUE.INFO q;QUEUE.POLL q DEAD", "* ready :0 * leased :0 * dead :1 * false * a boolean*");
}

static void a_value_that_no_command_can_carry_becomes_a_dead_letter_alone(void **state)
{
    (void)state;
    struct connection *client = found_with_small_limits();
    load_function(client, "return string.rep('x', tonumber(a[1]))");
    ask(client, "QUEUE.PUT q 1;QUEUE.PUT q 250000;QUEUE.PUT q 2 ATTEMPTS 1;QUEUE.PUT q 400000;QUEUE.PUT q 3", "*:5");
    ask(client, "ROUTE.SET r FROM QUEUE q TO STREAM s CONVERT f", "+OK");
    pass(1000);
    ask(client, "XLEN s;QUEUE.INFO q", ":3 * ready :0 * leased :0 * dead :2 *");
}

static void a_message_that_no_reply_can_hold_becomes_a_dead_letter(void **state)
{
    (void)state;
    struct connection *client = found_with_small_limits();
    add_large(client, "'queue.put', 'q'", 400000);
    add_large(client, "'queue.put', 'q'", 150000);
    ask(client, "QUEUE.PUT q small;ROUTE.SET r FROM QUEUE q TO STREAM s", ":3 +OK");
    pass(2000);
    ask(client, "XLEN s;QUEUE.INFO q", ":2 * ready :0 * leased :0 * dead :1 *");
}

static void the_limit_on_unread_output_does_not_stop_a_route(void **state)
{
    (void)state;
    struct connection *client = found();
    for (uint32_t id = 1; id <= NODES; id++)
        fronts[id]->options.output_bytes_max = 20000;
    add_large(client, "'queue.put', 'q'", 50000);
    ask(client, "ROUTE.SET r FROM QUEUE q TO STREAM s", "+OK");
    pass(1000);
    ask(client, "XLEN s", ":1");
}

#define ENTRY(id) "'xadd', 'route-out:out', '" id "', 'body'"

static struct connection *found_with_reader(void)
{
    struct connection *client = found_with_small_limits();
    ask_new_broker(client, "ROUTE.SET in FROM MQTT t TO STREAM s", "+OK");
    return client;
}

/* The first large entry can be read but not put into a queue, and the second cannot even be read. */
static void entries_that_cannot_be_moved_stay_in_the_outbox_and_stop_no_others(void **state)
{
    (void)state;
    struct connection *client = found_with_reader();
    add_large(client, ENTRY("1-1"), 1);
    add_large(client, ENTRY("1-2"), 250000);
    add_large(client, ENTRY("1-3"), 2);
    add_large(client, ENTRY("1-4"), 400000);
    ask(client, "QUEUE.PUT q last;ROUTE.SET out FROM QUEUE q TO MQTT t", ":1 +OK");
    pass(8000);
    ask(client, "XRANGE s - +;XLEN route-out:out", "?3 * $1 x * $2 xx * last :2");
    assert_true(reports("too large to be published"));
    ask(client, "XDEL route-out:out 1-2 1-4", ":2");
    pass(61000);
    assert_true(reports("[]"));
}

/* The outbox is made again as a publisher leaves it that dies before it deletes what it has published. */
static void expect_bookmark_found_behind(int large_bytes)
{
    struct connection *client = found_with_reader();
    for (int round = 1; round <= 2; round++) {
        ask(client, "DEL route-out:out", ":*");
        add_large(client, ENTRY("1-1"), large_bytes);
        add_large(client, ENTRY("1-2"), 1);
        add_large(client, ENTRY("1-3"), 2);
        if (round == 2)
            add_large(client, ENTRY("1-4"), 3);
        ask(client, "ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK");
        pass(6000);
        ask(client, "SELECT 1;ROUTE.SET out FROM QUEUE q TO MQTT t;SELECT 0", "+OK +OK +OK"); /* keeps its session */
        pass(500);
    }
    ask(client, "XRANGE s - +;XLEN route-out:out", "?3 * $1 x * $2 xx * $3 xxx :1");
}

static void an_entry_that_was_left_is_not_taken_for_a_published_one(void **state)
{
    (void)state;
    expect_bookmark_found_behind(250000);
}

static void nor_is_it_when_the_outbox_is_read_entry_by_entry(void **state)
{
    (void)state;
    expect_bookmark_found_behind(400000);
}

static void a_large_message_that_the_broker_refuses_becomes_a_dead_letter(void **state)
{
    (void)state;
    struct connection *client = found_with_reader();
    refused_bytes = 100000;
    add_large(client, "'queue.put', 'q'", 100000);
    ask(client, "QUEUE.PUT q small;ROUTE.SET out FROM QUEUE q TO MQTT t", ":2 +OK");
    pass(15000);
    ask(client, "XRANGE s - +;XLEN route-out:out;QUEUE.INFO q", "?1 * small :0 * dead :1 *");
}

static void small_messages_wait_for_a_broker_that_refuses_all(void **state)
{
    (void)state;
    struct connection *client = found_with_reader();
    refused_bytes = 0;
    ask(client, "QUEUE.PUT q one;QUEUE.PUT q two;ROUTE.SET out FROM QUEUE q TO MQTT t", ":1 :2 +OK");
    pass(15000);
    assert_true(reports("the MQTT broker refuses"));
    refused_bytes = SIZE_MAX;
    pass(5000);
    ask(client, "XRANGE s - +;QUEUE.INFO q", "?2 * one * two * dead :0 *");
    assert_true(reports("[]"));
}

static void a_key_of_the_wrong_type_is_reported(void **state)
{
    (void)state;
    struct connection *client = found();
    ask(client, "SET route-out:out text;QUEUE.PUT q one;ROUTE.SET out FROM QUEUE q TO MQTT t", "+OK :1 +OK");
    pass(6000);
    assert_true(reports("stream route-out:out: WRONGTYPE"));
    ask(client, "DEL route-out:out;SET text x;ROUTE.SET r FROM QUEUE text TO STREAM s", ":1 +OK +OK");
    pass(5000);
    assert_false(reports("route-out"));
    assert_true(reports("queue text: WRONGTYPE"));
    ask(client, "DEL text;QUEUE.INFO q", ":1 * ready :0 * dead :0 *");
    pass(5000);
    assert_true(reports("[]"));
}

/* ---- memory ---- */

/* Repeats those words with a value of 2,000 bytes until memory is full. Returns how often that has worked. */
static int fill(struct connection *client, const char *before)
{
    static char line[2100];
    snprintf(line, sizeof line, "%s %02000d", before, 0);
    for (int count = 0;; count++) {
        assert_true(count < 5000);
        send_to(client, line);
        for (int waits = 0; connection_output(client).size == 0; waits++) {
            assert_true(waits < 1000);
            pass(waits > 0 ? 10 : 0);
        }
        bool is_full = connection_output(client).data[0] == '-';
        hears(client, is_full ? "-OOM *" : "*");
        if (is_full)
            return count;
    }
}

static void set_maxmemory(uint64_t bytes)
{
    char line[64];
    snprintf(line, sizeof line, "CONFIG SET maxmemory %llu", (unsigned long long)bytes);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct connection *admin = connect_to(id);
        ask(admin, line, "+OK");
    }
}

static void expect_backlog_moved(struct connection *client, const char *source)
{
    char line[64], moved[96];
    snprintf(line, sizeof line, "QUEUE.PUT %s", source);
    int count = fill(client, line);
    assert_true(count > 50);
    struct route_runner *runner = routes_of(leader_front())->runners;
    assert_non_null(runner);
    runner->rests_until_ns = 0;
    pass(4000);
    snprintf(line, sizeof line, "XLEN s;QUEUE.INFO %s", source);
    snprintf(moved, sizeof moved, ":%d * ready :0 * leased :0 * dead :0 *", count);
    ask(client, line, moved);
}

/* The route is made to rest before it has begun to take. */
static void set_resting_route(struct connection *client, const char *source, const char *more)
{
    char line[128];
    snprintf(line, sizeof line, "SET %s text;ROUTE.SET r FROM QUEUE %s TO STREAM s%s", source, source, more);
    ask(client, line, "+OK +OK");
    pass(500);
    routes_of(leader_front())->runners->rests_until_ns = INT64_MAX;
    snprintf(line, sizeof line, "DEL %s", source);
    ask(client, line, ":1");
}

static void a_backlog_that_fills_maxmemory_is_moved(void **state)
{
    (void)state;
    struct connection *client = found();
    set_resting_route(client, "q", "");
    set_maxmemory(500000);
    expect_backlog_moved(client, "q");
}

static void a_backlog_that_fills_the_nodes_memory_is_moved(void **state)
{
    (void)state;
    prepare(4 << 20);
    struct connection *client = found_as_prepared();
    set_resting_route(client, "q", "");
    expect_backlog_moved(client, "q");
}

/* The target's group cannot have the memory that the source frees before the transaction has ended. */
static void a_backlog_that_fills_the_nodes_memory_is_moved_to_another_group(void **state)
{
    (void)state;
    prepare(4 << 20);
    struct connection *client = found_as_prepared();
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    set_resting_route(client, "a:q", "");
    expect_backlog_moved(client, "a:q");
}

/* With shards, a node forwards the commands of all groups that it does not host. */
static void a_backlog_that_fills_another_nodes_memory_is_moved(void **state)
{
    char line[192];
    (void)state;
    prepare(4 << 20);
    struct connection *client = found_as_prepared();
    split_first();
    pass(3000);
    uint32_t other = node_group_leader(node_at(1), 0) % NODES + 1;
    snprintf(line, sizeof line,
             "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS %u PREFIX a:;"
             "GROUP.CREATE s PROTOCOL raft K 0 MEMBERS %u PREFIX s",
             other, other);
    send_to(client, line);
    pass(3000);
    hears(client, "+OK +OK +OK");
    set_resting_route(client, "a:q", "");
    assert_false(node_hosts(leader_front()->node, front_group_of_key(leader_front(), span_string("s"))));
    expect_backlog_moved(client, "a:q");
}

static void a_function_that_enlarges_messages_passes_maxmemory_only_a_little(void **state)
{
    (void)state;
    struct connection *client = found();
    load_function(client, "return string.rep(a[1], 4)");
    set_resting_route(client, "q", " CONVERT f");
    set_maxmemory(1000000);
    (void)fill(client, "QUEUE.PUT q");
    routes_of(leader_front())->runners->rests_until_ns = 0;
    pass(3000);
    assert_in_range(node_data_bytes(leader_front()->node), 1100000, 1400000);
    assert_true(reports("write to s: OOM"));
}

static void consumers_go_on_in_a_full_group(void **state)
{
    (void)state;
    prepare(4 << 20);
    struct connection *client = found_as_prepared();
    ask(client, "XADD s 1-1 f v;XGROUP CREATE s g 0;QUEUE.PUT q one", "* +OK :1");
    (void)fill(client, "XADD s * f");
    ask(client, "XREADGROUP GROUP g new COUNT 1 STREAMS s >;XACK s g 1-1;XDEL s 1-1", "* 1-1 * :1 :1");
    char ack[96];
    send_to(client, "QUEUE.GET q");
    pass(100);
    struct span fields = resp_elements(connection_output(client)), receipt = resp_content(resp_next(&fields));
    snprintf(ack, sizeof ack, "QUEUE.ACK q %.*s", (int)receipt.size, (const char *)receipt.data);
    hears(client, "* one *");
    ask(client, ack, "+OK");
}

/* The pending entries of all small entries would take more than the margin. */
static void a_consumer_that_names_no_count_gets_a_part_of_a_stream_that_fills_its_group(void **state)
{
    (void)state;
    prepare(4 << 20);
    struct connection *client = found_as_prepared();
    for (int i = 0; i < 20; i++)
        ask(client, "EVAL \"for i = 1, 1000 do redis.call('xadd', 's', '*', 'f', 'v') end return 1\" 0", ":1");
    ask(client, "XGROUP CREATE s g 0", "+OK");
    (void)fill(client, "RPUSH ballast");
    send_to(client, "XREADGROUP GROUP g c STREAMS s >");
    pass(2000);
    assert_int_equal(connection_output(client).data[0], '*');
    connection_output_sent(client, connection_output(client).size);
    ask(client, "EVAL \"local n = redis.call('xpending', 's', 'g')[1] return n > 0 and n < 20000\" 0", ":1");
}

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_fraction_arrives_and_false_drops_nothing),
        TEST(a_value_that_no_command_can_carry_becomes_a_dead_letter_alone),
        TEST(a_message_that_no_reply_can_hold_becomes_a_dead_letter),
        TEST(the_limit_on_unread_output_does_not_stop_a_route),
        TEST(entries_that_cannot_be_moved_stay_in_the_outbox_and_stop_no_others),
        TEST(an_entry_that_was_left_is_not_taken_for_a_published_one),
        TEST(nor_is_it_when_the_outbox_is_read_entry_by_entry),
        TEST(a_large_message_that_the_broker_refuses_becomes_a_dead_letter),
        TEST(small_messages_wait_for_a_broker_that_refuses_all),
        TEST(a_key_of_the_wrong_type_is_reported),
        TEST(a_backlog_that_fills_maxmemory_is_moved),
        TEST(a_backlog_that_fills_the_nodes_memory_is_moved),
        TEST(a_backlog_that_fills_the_nodes_memory_is_moved_to_another_group),
        TEST(a_backlog_that_fills_another_nodes_memory_is_moved),
        TEST(a_function_that_enlarges_messages_passes_maxmemory_only_a_little),
        TEST(consumers_go_on_in_a_full_group),
        TEST(a_consumer_that_names_no_count_gets_a_part_of_a_stream_that_fills_its_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
