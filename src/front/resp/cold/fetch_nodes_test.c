/* What is fetched ahead of its command, at three whole nodes that keep no value in memory. */
#include <stdlib.h>

#include "testing/front_nodes_testing.h"

enum { STRINGS = 20, ELEMENTS = 200, ELEMENT_SIZE = 400 };

static struct connection *client;

static void halt(void *, const char *)
{
    abort();
}

static struct disk_testing *disk_at(uint32_t id)
{
    return &bench_machine(bench, id)->disk;
}

static uint64_t waits_at(uint32_t id)
{
    return node_counters(node_at(id))->cold_reads_awaited;
}

static void expect_no_error(void)
{
    struct span output = connection_output(client);
    assert_true(output.size > 0 && output.data[0] != '-');
    connection_output_sent(client, output.size);
}

/* Sends the command for each number from 1 on. That replaces each `#`, and a `@` is a long text that ends in it. */
static void send_each(const char *pattern, int count)
{
    for (int number = 1; number <= count; number++) {
        char text[2 * ELEMENT_SIZE];
        int size = 0;
        for (const char *at = pattern; *at != '\0'; at++) {
            if (*at == '#' || *at == '@')
                size += snprintf(text + size, sizeof text - (size_t)size, "%0*d", *at == '@' ? ELEMENT_SIZE : 1,
                                 number);
            else
                text[size++] = *at;
        }
        front_receive(client->front, client, (const uint8_t *)text, (size_t)size);
        front_receive(client->front, client, (const uint8_t *)"\r\n", 2);
    }
}

static void fill(const char *pattern, int count)
{
    send_each(pattern, count);
    pass(500);
    expect_no_error();
}

static int set_up(void **)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.cache = (struct node_cache){.halt = halt};
    start_and_join(true);
    client = connect_to(1);
    fill("SET k# @", STRINGS);
    return 0;
}

/* ---- many commands ---- */

static void all_members_fetch_what_they_have_stored(void **)
{
    fill("APPEND k# s", STRINGS);
    for (uint32_t id = 1; id <= NODES; id++) {
        assert_int_equal(node_counters(node_at(id))->cold_reads, STRINGS);
        assert_int_equal(waits_at(id), 0);
    }
}

/* These members execute a batch before they hear of their reads. */
static void a_read_that_is_under_way_is_not_repeated(void **)
{
    uint64_t reads = disk_at(2)->reads;
    struct disk_testing_pending held[STRINGS];
    uint32_t count = 0;
    disk_at(2)->completes_later = true;
    send_each("APPEND k# s", STRINGS);
    for (int round = 0; round < 100 && node_counters(node_at(2))->cold_reads < STRINGS; round++) {
        turn_at(1);
        for (uint32_t pair = 0; pair < NODES * NODES; pair++)
            if (pair / NODES != pair % NODES)
                (void)bench_carry(bench, pair / NODES + 1, pair % NODES + 1);
        struct disk_testing *disk = disk_at(2);
        for (uint32_t place = disk->pending_count; place-- > 0;) {
            if (disk->pending[place].op != DISK_READ)
                continue;
            held[count++] = disk->pending[place];
            disk->pending[place] = disk->pending[--disk->pending_count];
        }
        for (uint32_t id = 1; id <= NODES; id++) {
            machine_disk(bench_machine(bench, id));
            machine_settle(bench_machine(bench, id));
        }
        bench->now_ns += NS_PER_MS;
    }
    assert_int_equal(node_counters(node_at(2))->cold_reads, STRINGS);
    assert_int_equal(count, STRINGS);
    assert_int_equal(disk_at(2)->reads - reads, STRINGS);
    while (count > 0)
        disk_at(2)->pending[disk_at(2)->pending_count++] = held[--count];
}

/* As a node does with the reads of nodes that do not host the group. */
static void after_one_wait_the_commands_behind_it_are_fetched(void **)
{
    for (int number = 1; number <= BENCH_WINDOW / 2; number++) {
        char key[16];
        (void)snprintf(key, sizeof key, "k%d", number);
        assert_true(
            access_compose(node_request_begin(node_at(1), 0, true), OP_GET, (struct span[]){span_string(key)}, 1));
        node_request_commit(node_at(1), 0, true, UNHEARD);
    }
    pass(100);
    assert_int_equal(node_counters(node_at(1))->cold_reads, BENCH_WINDOW / 2);
    assert_int_equal(waits_at(1), 1);
}

static void a_pipeline_is_fetched_together(void **)
{
    disk_at(1)->completes_later = true;
    for (int number = 1; number <= 5; number++) {
        char text[64];
        int size = snprintf(text, sizeof text, "*2\r\n$3\r\nGET\r\n$2\r\nk%d\r\n", number);
        front_receive(fronts[1], client, (const uint8_t *)text, (size_t)size);
    }
    (void)turn_and_check(fronts[1]);
    assert_int_equal(disk_at(1)->pending_count, 5);
    pass(100);
    hears(client, "$400 0*01 $400 0*02 $400 0*03 $400 0*04 $400 0*05");
}

static void a_transaction_waits_for_the_values_of_its_commands(void **)
{
    ask(client, "WATCH k1;MULTI;GETRANGE k2 -1 -1;DEL k3;APPEND k4 s", "+OK +OK +QUEUED +QUEUED +QUEUED");
    disk_at(1)->completes_later = true;
    send_to(client, "EXEC");
    assert_int_equal(disk_at(1)->pending_count, 2);
    assert_true(is_parked(client, PARK_COLD));
    pass(100);
    hears(client, "?3 $1 2 :1 :401");
}

/* More than can be fetched at once are never taken, since their command fails. */
static void values_that_nobody_takes_make_room_for_others(void **)
{
    enum { MANY = 1100 };
    fill("SET s# #", MANY);
    send_each("LRANGE s# 0 0", MANY);
    pass(100);
    connection_output_sent(client, connection_output(client).size);
    ask(client, "GETRANGE k1 -1 -1", "$1 1");
    assert_int_equal(waits_at(1), 0);
}

/* ---- probes ---- */

/* The command reads cold values, and no member waits for one. Few are fetched in vain. */
static void foreseen_at(const char *command, int line)
{
    enum { IN_VAIN_MAX = 3 };
    pass(1100); /* what was fetched earlier is dropped */
    const struct node_counters before = *node_counters(node_at(1));
    uint64_t reads = disk_at(1)->reads, waits = waits_at(1) + waits_at(2);
    send_each(command, 1);
    pass(50);
    expect_no_error();
    uint64_t taken = node_counters(node_at(1))->cold_reads - before.cold_reads;
    reads = disk_at(1)->reads - reads;
    waits = waits_at(1) + waits_at(2) - waits;
    if (taken == 0 || waits > 0 || reads > taken + IN_VAIN_MAX)
        fail_msg("line %d: %d values were taken, %d read and %d awaited", line, (int)taken, (int)reads, (int)waits);
}
#define foreseen(command) foreseen_at(command, __LINE__)

static void strings_are_foreseen(void **)
{
    foreseen("SET k1 new GET");
    foreseen("EVAL return(redis.call([[GET]],KEYS[1])) 1 k2");
    uint64_t reads = disk_at(1)->reads;
    ask(client, "SET k3 get EX 100", "+OK");
    assert_int_equal(disk_at(1)->reads, reads);
}

static void lists_are_foreseen(void **)
{
    fill("RPUSH l @", ELEMENTS);
    foreseen("LINDEX l 77");
    foreseen("LINDEX l -77");
    foreseen("LRANGE l 50 70");
    foreseen("LRANGE l -20 9223372036854775807");
    foreseen("LRANGE l -9223372036854775808 20");
    foreseen("LSET l 100 @");
    foreseen("LPOP l 10");
}

static void hashes_and_sets_are_foreseen(void **)
{
    fill("HSET h f# @", ELEMENTS);
    fill("SADD s @", ELEMENTS);
    fill("HSET packed field:#:of:a:row:that:is:packed:but:has:several:leaves #", 100);
    foreseen("HMGET h f7 f99");
    foreseen("HGET packed field:100:of:a:row:that:is:packed:but:has:several:leaves");
    foreseen("HGETALL packed");
    foreseen("HSCAN h 0");
    foreseen("HSCAN h 2000000000 COUNT 30");
    foreseen("SSCAN s 1000000000");
}

static void sorted_sets_are_foreseen(void **)
{
    fill("ZADD z # @", ELEMENTS);
    foreseen("ZRANGE z 50 70");
    foreseen("ZRANGE z 50 70 REV");
    foreseen("ZREVRANGE z 0 9");
    foreseen("ZRANGEBYSCORE z (50 70");
    foreseen("ZRANGEBYSCORE z 50 +inf LIMIT 0 10");
    foreseen("ZREVRANGEBYSCORE z 150 -inf LIMIT 0 10");
    foreseen("ZRANGE z 70 50 BYSCORE REV");
    foreseen("ZCOUNT z 50 150");
    foreseen("ZSCAN z 3000000000");
}

static void streams_are_foreseen(void **)
{
    fill("XADD x #-1 f @", ELEMENTS);
    fill("XADD y #-1 f @", ELEMENTS);
    foreseen("XRANGE x 50 70");
    foreseen("XRANGE x (50-1 + COUNT 10");
    foreseen("XREVRANGE x + - COUNT 10");
    foreseen("XREAD COUNT 10 STREAMS x y 50 120");
    foreseen("XREAD STREAMS x 180");
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.cache.heap_bytes = 8 << 20;
    fill("XGROUP CREATE x group 80", 1);
    foreseen("XREADGROUP GROUP group consumer COUNT 10 STREAMS x >");
}

static void queues_are_foreseen(void **)
{
    fill("QUEUE.PUT q @", ELEMENTS);
    foreseen("QUEUE.PUT q @");
    for (int round = 0; round < 12; round++)
        foreseen("QUEUE.POLL q LEASE 100000");
    char ack[128], receipt[64];
    send_to(client, "QUEUE.POLL q LEASE 100000");
    pass(50);
    (void)snprintf(ack, sizeof ack, "%.*s", (int)connection_output(client).size, connection_output(client).data);
    assert_int_equal(sscanf(ack, "*%*d $%*d %63s", receipt), 1);
    expect_no_error();
    for (int round = 0; round < 12; round++)
        fill("QUEUE.POLL q LEASE 100000", 1);
    (void)snprintf(ack, sizeof ack, "QUEUE.ACK q %s", receipt);
    foreseen(ack);
}

#define NODES_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        NODES_TEST(all_members_fetch_what_they_have_stored),
        NODES_TEST(a_read_that_is_under_way_is_not_repeated),
        NODES_TEST(after_one_wait_the_commands_behind_it_are_fetched),
        NODES_TEST(a_pipeline_is_fetched_together),
        NODES_TEST(a_transaction_waits_for_the_values_of_its_commands),
        NODES_TEST(values_that_nobody_takes_make_room_for_others),
        NODES_TEST(strings_are_foreseen),
        NODES_TEST(lists_are_foreseen),
        NODES_TEST(hashes_and_sets_are_foreseen),
        NODES_TEST(sorted_sets_are_foreseen),
        NODES_TEST(streams_are_foreseen),
        NODES_TEST(queues_are_foreseen),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
