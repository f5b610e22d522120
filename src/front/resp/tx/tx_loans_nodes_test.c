/* Commands over several shards, at three whole nodes: they do what they do in one shard, and write little to the log.
 *
 * The tags {a}, {b} and {c} are in three shards, of which that of {b} is taken last. Most tests run their commands
 * again on *twins* of the keys, which all have the tag {t}. */
#include "base/random.h"
#include "base/test_seed.h"
#include "front/resp/groups/groups_nodes_test.h"
#include "front/resp/tx/coordinator.h"

enum { COMMAND_BYTES = 256 << 10, GROUPS = 4, LITTLE = 6000 /* bytes of the log */, LINE_SIZE = 400 };

static struct connection *client;
static struct buffer spread, twin;
static uint64_t logged; /* bytes, by the last commands that ran over shards */

static uint64_t log_bytes_since(uint64_t positions[GROUPS])
{
    const struct wal *wal = node_at(1)->wal;
    uint64_t bytes = 0;
    for (uint32_t group = 0; group < GROUPS; group++)
        while (positions[group] < wal_next_position(wal, group))
            bytes += wal_record_size(wal, group, positions[group]++);
    return bytes;
}

static void make_twins(struct buffer *text)
{
    for (size_t at = 0; at + 2 < text->size; at++)
        if (text->data[at] == '{' && text->data[at + 2] == '}')
            text->data[at + 1] = 't';
}

static void take_output(struct connection *connection, struct buffer *out)
{
    for (struct span output; (output = connection_output(connection)).size > 0;) {
        assert_true(buffer_append(out, output.data, output.size));
        connection_output_sent(connection, output.size);
    }
}

/* Returns the bytes that node 1 has logged meanwhile. */
static uint64_t run(const char *commands, struct buffer *out)
{
    static const char end[] = "$3\r\nend\r\n";
    uint64_t positions[GROUPS], bytes = 0;
    for (uint32_t group = 0; group < GROUPS; group++)
        positions[group] = wal_next_position(node_at(1)->wal, group);
    buffer_clear(out);
    send_to(client, commands);
    send_to(client, "ECHO end");
    for (int waits = 0; out->size < strlen(end) || memcmp(out->data + out->size - strlen(end), end, strlen(end)) != 0;
         waits++) {
        assert_true(waits < 500);
        pass(10);
        take_output(client, out);
        bytes += log_bytes_since(positions);
    }
    out->size -= strlen(end);
    return bytes;
}

static void expect_equal(const char *commands, const struct buffer *one, const struct buffer *other)
{
    if (!span_equal(buffer_span(one), buffer_span(other)))
        fail_msg("%s:\n%.*s\ninstead of\n%.*s", commands, (int)(one->size < 600 ? one->size : 600),
                 (const char *)one->data, (int)(other->size < 600 ? other->size : 600), (const char *)other->data);
}

static void run_on_twins(const char *commands)
{
    struct buffer text = {.heap = heap};
    assert_true(buffer_append(&text, commands, strlen(commands) + 1));
    make_twins(&text);
    (void)run((const char *)text.data, &twin);
    buffer_free(&text);
}

static void both(const char *commands)
{
    logged = run(commands, &spread);
    make_twins(&spread);
    run_on_twins(commands);
    expect_equal(commands, &spread, &twin);
}

static void both_cheaply(const char *commands)
{
    both(commands);
    if (logged == 0 || logged > LITTLE)
        fail_msg("%s: %llu bytes in the log", commands, (unsigned long long)logged);
}

/* `call` has the arguments of a redis.call, in which i is a number and s a string of about 100 bytes. */
static void fill(const char *key, unsigned count, const char *call)
{
    char line[LINE_SIZE];
    (void)snprintf(line, sizeof line,
                   "EVAL \"local k = KEYS[1] for i = 1, %u do local s = i .. string.rep('x', 100) redis.call(%s) end\" "
                   "1 %s",
                   count, call, key);
    both(line);
    assert_int_equal(spread.data[0], '$');
}

#define LIST "'RPUSH', k, s"
#define SET "'SADD', k, s"
#define ZSET "'ZADD', k, i, s"
#define STREAM "'XADD', k, i, 'f', s"
#define X10 "xxxxxxxxxx"
#define MEMBER(number) #number X10 X10 X10 X10 X10 X10 X10 X10 X10 X10

static int set_up_at(uint32_t level)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct machine *machine = bench_machine(bench, id);
        machine->options.seed = id;
        machine->options.holds_level = level < LEVEL_NEWEST;
        machine->spec.tuning.command_bytes_max = COMMAND_BYTES;
        start(id, true);
        struct node *node = machine->node;
        node->members[0]->sessions.level = node->identity.birth_level = node->identity.level = level;
    }
    bench_connect(bench, 1, 2);
    join_third();
    client = connect_to(1);
    send_to(client, "SHARD.SPLIT INTO 3");
    pass(6000);
    hears(client, "+OK");
    ask(client, "SHARD.PAUSE", "+OK");
    uint32_t a = front_group_of_key(fronts[1], span_string("a")), b = front_group_of_key(fronts[1], span_string("b"));
    uint32_t c = front_group_of_key(fronts[1], span_string("c"));
    assert_true(b < a && b < c && a != c && a < GROUPS && c < GROUPS);
    spread = twin = (struct buffer){.heap = heap};
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    return set_up_at(LEVEL_NEWEST);
}

static int set_up_for_upgrade(void **state)
{
    (void)state;
    return set_up_at(LEVEL_SERVED_MIN);
}

static int end_test(void **state)
{
    pass(500);
    ask(client, "TX.LIST", "?0");
    buffer_free(&spread);
    buffer_free(&twin);
    return tear_down(state);
}

static void one_element_moves_and_not_its_list_or_set(void **state)
{
    (void)state;
    fill("{a}1", 3000, LIST); /* each is larger than a command may be */
    fill("{b}2", 3000, LIST);
    fill("{a}3", 3000, SET);
    fill("{b}4", 3000, SET);
    fill("{a}5", 1500, ZSET);
    both("EXPIREAT {a}1 4000000000");
    both_cheaply("LMOVE {a}1 {b}2 LEFT RIGHT");
    both_cheaply("LMOVE {b}2 {a}1 LEFT LEFT");
    both_cheaply("RPOPLPUSH {a}1 {c}new");
    both_cheaply("BLMOVE {a}1 {b}2 RIGHT LEFT 1");
    both_cheaply("BRPOPLPUSH {b}2 {a}1 1");
    both_cheaply("LMOVEM {a}1 {b}2 RIGHT RIGHT COUNT 3 OBO");
    both_cheaply("BLMOVEM {b}2 {a}1 LEFT LEFT 1 EXACTLY 2 BULK");
    both_cheaply("LMOVE {b}2 {a}3 LEFT LEFT");
    both_cheaply("LMPOP 3 {c}none {a}1 {b}2 RIGHT COUNT 3");
    both_cheaply("ZMPOP 2 {b}none {a}5 MAX COUNT 2");
    both_cheaply("MULTI;BZPOPMIN {b}none {a}5 0;BLPOP {b}none {a}1 0;EXEC");
    both_cheaply("SREM {b}4 " MEMBER(7) ";SMOVE {a}3 {b}4 " MEMBER(7));
    both_cheaply("SMOVE {b}4 {a}3 " MEMBER(7));
    both_cheaply("SMOVE {a}3 {b}4 none");
    both_cheaply("TX.BEGIN;LMOVE {a}1 {b}2 LEFT RIGHT;LMOVE {b}2 {a}1 RIGHT RIGHT;LPOP {a}1;TX.COMMIT");
    both_cheaply("EVAL \"return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])\" 2 {a}1 {b}2");
    both("EXPIRETIME {a}1;DUMP {a}1;DUMP {b}2;DUMP {a}3;DUMP {b}4;DUMP {a}5;DUMP {c}new");
}

static void a_multi_copies_no_value_of_its_other_commands(void **state)
{
    (void)state;
    fill("{a}1", 3000, LIST);
    fill("{c}2", 3000, "'HSET', k, i, s");
    fill("{a}3", 3000, STREAM);
    both_cheaply("MULTI;HSET {c}2 f v;RPUSH {a}1 last;LMOVE {a}1 {b}4 RIGHT LEFT;XADD {a}3 9000 f v;LLEN {a}1;"
                 "HLEN {c}2;PUBLISH news moved;LLEN {b}4;EXEC");
    both("MULTI;LMOVE {a}1 {b}4 LEFT LEFT;LREM {a}1 0 " MEMBER(2) ";LMOVE {a}1 {c}5 LEFT LEFT;LINDEX {c}5 0;"
                                                                  "RENAME {c}5 {b}6;EXEC");
    assert_in_range(logged, 1, 2 * LITTLE);
    both("DUMP {a}1;DUMP {c}2;DUMP {b}4;DUMP {c}5;DUMP {b}6");
}

static void values_are_combined_where_the_largest_is(void **state)
{
    (void)state;
    fill("{a}1", 3000, SET);
    fill("{b}2", 1500, ZSET);
    fill("{c}3", 3000, LIST);
    fill("{a}4", 1500, ZSET);
    both("SADD {b}small " MEMBER(5) " other;SETRANGE {a}bits 400000 x;SET {b}mask abc;SETRANGE {c}text 400000 x");
    both_cheaply("SINTERSTORE {c}3 {a}1 {b}small");
    both_cheaply("SUNIONSTORE {a}1 {a}1 {b}small");
    both_cheaply("SINTERCARD 2 {b}small {a}1");
    both_cheaply("ZRANGESTORE {c}text {a}4 0 2");
    both_cheaply("ZINTERSTORE {a}4 2 {b}2 {c}3");
    both_cheaply("BITOP OR {a}bits {a}bits {b}mask");
    both_cheaply("TX.BEGIN;SDIFF {b}small {a}1;TX.COMMIT");
    both("ZUNIONSTORE {c}all 2 {a}1 {b}2"); /* the smaller input travels in pieces, and so does the result */
    both("DUMP {a}1;DUMP {c}3;DUMP {a}4;DUMP {c}text;DUMP {a}bits;DUMP {c}all");
}

static void streams_are_read_in_their_shards(void **state)
{
    (void)state;
    fill("{a}1", 3000, STREAM);
    fill("{b}2", 3000, STREAM);
    both("XGROUP CREATE {a}1 g 0;XGROUP CREATE {b}2 g 0;XADD {c}3 1 f v");
    both_cheaply("XREAD COUNT 2 STREAMS {a}1 {c}none {b}2 5 0 2999");
    both_cheaply("XREAD STREAMS {a}1 {b}2 $ $");
    both_cheaply("XREAD STREAMS {a}1 {b}2 0 wrong");
    both_cheaply("XREADGROUP GROUP g streams COUNT 1 STREAMS {b}2 {a}1 > >");
    both_cheaply("XREADGROUP GROUP g one COUNT 1 STREAMS {b}2 {a}1 {c}3 > > >");
    ask(client, "HELLO 3", "*");
    both_cheaply("XREADGROUP GROUP g one COUNT 1 BLOCK 100 STREAMS {a}1 {b}2 > >");
    both_cheaply("XREAD STREAMS {a}1 {b}2 $ $");
    both("XPENDING {a}1 g;XPENDING {b}2 g");
}

static void expect_moved(const char *from, const char *to)
{
    struct buffer before = {.heap = heap};
    char line[LINE_SIZE];
    (void)snprintf(line, sizeof line, "DUMP %s;PEXPIRETIME %s;OBJECT ENCODING %s", from, from, from);
    (void)run(line, &before);
    assert_true(before.size > COMMAND_BYTES);
    (void)snprintf(line, sizeof line, "RENAME %s %s;EXISTS %s", from, to, from);
    assert_in_range(run(line, &spread), COMMAND_BYTES, 3 * before.size);
    assert_true(span_equal(buffer_span(&spread), span_string("+OK\r\n:0\r\n")));
    (void)snprintf(line, sizeof line, "DUMP %s;PEXPIRETIME %s;OBJECT ENCODING %s", to, to, to);
    (void)run(line, &spread);
    expect_equal(line, &spread, &before);
    buffer_free(&before);
}

static void a_value_larger_than_a_command_moves_with_all_that_it_has(void **state)
{
    (void)state;
    fill("{a}1", 3000, "'HSET', k, i, s");
    fill("{a}2", 3000, STREAM);
    fill("{a}3", 3000, "'QUEUE.PUT', k, s");
    fill("{a}5", 2, "'RPUSH', k, string.rep(s, 3000)");
    (void)run("HPEXPIREAT {a}1 4000000000000 FIELDS 1 7;XGROUP CREATE {a}2 g 0;XREADGROUP GROUP g c COUNT 2 STREAMS "
              "{a}2 >;QUEUE.GET {a}3;SETRANGE {a}4 300000 x;EXPIREAT {a}4 4000000000;EXPIREAT {a}2 4000000000",
              &spread);
    assert_null(memchr(spread.data, 'E', spread.size));
    for (char key[] = "{a}1"; key[3] <= '5'; key[3]++) {
        expect_moved(key, "{b}last"); /* it is lent */
        expect_moved("{b}last", key); /* it is returned */
    }
    fill("{a}8", 2, "'RPUSH', k, string.rep(s, 3000)");
    both("COPY {a}8 {c}6 DB 2;LMOVE {a}8 {b}7 LEFT LEFT;LMOVE {b}7 {a}8 LEFT RIGHT;DUMP {a}8");
    both("SELECT 2;DUMP {c}6;SELECT 0");
    assert_true(spread.size > COMMAND_BYTES);
}

static void a_group_with_a_prefix_lends_and_borrows_like_a_shard(void **state)
{
    (void)state;
    send_to(client, "GROUP.CREATE p PROTOCOL raft PREFIX p:");
    pass(3000);
    hears(client, "+OK");
    fill("{a}1", 3000, SET);
    both("RENAME {a}1 p:{a}1");
    both_cheaply("SMOVE p:{a}1 {b}2 " MEMBER(7));
    both("SISMEMBER p:{a}1 " MEMBER(8) ";SCARD p:{a}1;RENAME p:{a}1 {c}3;DUMP {c}3");
}

/* The hash is larger than a command may be. */
static void a_pattern_or_a_script_borrows_whole_values(void **state)
{
    (void)state;
    fill("{a}1", 3000, "'HSET', k, i, s");
    both("RPUSH {b}2 1;SET {c}v1 5;RPUSH {c}list 1 2;SET {a}w1 2;SET {a}w2 1");
    both("SORT {b}2 GET {a}*->7 GET {c}v*");
    both("MULTI;SET {a}w2 3;SORT {c}list BY {a}w* STORE {b}3;DEL {a}w1;LRANGE {b}3 0 -1;EXEC");
    both(
        "TX.BEGIN;EVAL \"redis.call('HSET', KEYS[1], 7, 'x') return redis.call('LLEN', KEYS[2])\" 2 {a}1 {b}2;TX.COMMIT");
    both(
        "TX.BEGIN;EVAL \"redis.call('GET', ARGV[1]) return redis.call('RENAME', KEYS[1], KEYS[2])\" 2 {a}1 {b}2 {c}v1;TX.COMMIT");
    both("DUMP {a}1;DUMP {b}2");
    assert_true(spread.size > COMMAND_BYTES);
}

static unsigned long long memory_of_data(void)
{
    struct node_group_status status;
    unsigned long long bytes = 0;
    for (uint32_t group = 0; group < GROUPS; group++)
        bytes += node_group_status(node_at(1), group, &status) ? status.bytes_used : 0;
    return bytes;
}

/* The client of node 2 sends the command, and nothing of it may be left when that node is lost half-way. */
static void pieces_are_dropped_with_their_transaction(void **state)
{
    (void)state;
    fill("{a}1", 8000, LIST);
    pass(500);
    unsigned long long before = memory_of_data();
    struct connection *mover = connect_to(2);
    send_to(mover, "RENAME {a}1 {b}2");
    for (int hops = 0; memory_of_data() < before + COMMAND_BYTES; hops++) {
        assert_true(hops < 200);
        hop(0);
    }
    stop(2);
    pass(15000);
    ask(client, "LLEN {a}1;EXISTS {b}2", ":8000 :0");
    assert_true(memory_of_data() < before + LITTLE);
    start(2, false);
    bench_connect(bench, 1, 2);
    bench_connect(bench, 2, 3);
    pass(3000);
}

/* The third shard only has a lock, whose lease must last too. */
static void a_move_may_take_longer_than_the_timeout_of_a_request(void **state)
{
    (void)state;
    fill("{a}1", 16000, LIST);
    int64_t began_ns = bench->now_ns;
    send_to(client, "MULTI;INCR {c}n;RENAME {a}1 {b}2;EXEC");
    for (int hops = 0; hops < 1000 && connection_output(client).size < 30; hops++) {
        hop(0);
        bench->now_ns += 100 * NS_PER_MS;
    }
    hears(client, "+OK +QUEUED +QUEUED ?2 :1 +OK");
    assert_true(bench->now_ns - began_ns > 7 * NS_PER_S);
    ask(client, "LLEN {b}2;EXISTS {a}1;GET {c}n", ":16000 :0 $1 1");
}

static void notifications_are_those_of_one_shard(void **state)
{
    (void)state;
    static const char *const commands[] = {
        "LMOVE {a}1 {b}2 LEFT RIGHT", "RPOPLPUSH {a}1 {c}3",      "RPOPLPUSH {b}2 {a}1",    "RENAME {a}1 {b}2",
        "RENAME {b}2 {a}1",           "COPY {a}1 {c}3 REPLACE",   "SMOVE {a}4 {b}5 x",      "SMOVE {b}5 {a}4 x",
        "SUNIONSTORE {c}3 {a}4 {b}5", "SINTERSTORE {c}3 {a}4 {b}5", "ZMPOP 2 {b}none {a}6 MIN"};
    struct connection *subscriber = connect_to(3);
    struct buffer heard = {.heap = heap}, expected = {.heap = heap};
    both("RPUSH {a}1 x y z;SADD {a}4 x y;ZADD {a}6 1 x 2 y 3 z");
    ask(client, "CONFIG SET notify-keyspace-events EAn", "+OK");
    ask(subscriber, "PSUBSCRIBE __keyevent*", "* :1");
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        heard.size = expected.size = 0;
        (void)run(commands[i], &spread);
        pass(200);
        take_output(subscriber, &heard);
        make_twins(&heard);
        run_on_twins(commands[i]);
        pass(200);
        take_output(subscriber, &expected);
        assert_true(expected.size > 0);
        expect_equal(commands[i], &heard, &expected);
    }
    ask(subscriber, "PUNSUBSCRIBE;SUBSCRIBE __keyspace@0__:{a}7", "* :1");
    ask(client, "CONFIG SET notify-keyspace-events KA", "+OK");
    ask(client, "MULTI;RPUSH {a}7 x;LMOVE {a}7 {b}8 LEFT LEFT;SADD {a}7 x;EXEC", "* :1");
    hears(subscriber, "* rpush * lpop * del * sadd");
    buffer_free(&heard);
    buffer_free(&expected);
}

/* In a form, @ stands for any key, and # for a digit. */
static void add_random_command(struct random *random, struct buffer *out)
{
    static const char *const forms[] = {
        "RPUSH @ # # # # #", "SADD @ # # # #",     "ZADD @ # a# # b# # c# # d#", "LMOVE @ @ LEFT RIGHT",
        "RPOPLPUSH @ @",     "LMOVE @ @ LEFT LEFT", "LMPOP 2 @ @ RIGHT COUNT #",  "SMOVE @ @ #",
        "SMOVE @ @ #",       "ZMPOP 2 @ @ MIN",    "ZMPOP 2 @ @ MAX COUNT 2",    "RENAME @ @",
        "RENAMENX @ @",      "COPY @ @ REPLACE",   "SUNIONSTORE @ @ @",          "ZUNIONSTORE @ 2 @ @",
        "DEL @ @",           "LPOP @",             "LRANGE @ 0 -1",              "EXISTS @ @ @",
        "MSETNX @ # @ #",    "EXPIREAT @ 400000000#"};
    for (const char *at = forms[random_below(random, sizeof forms / sizeof forms[0])]; *at != '\0'; at++) {
        unsigned number = (unsigned)random_below(random, 6);
        if (*at == '@')
            front_print(out, "{%c}%u", 'a' + number % 3, number);
        else if (*at == '#')
            front_print(out, "%u", number);
        else
            front_print(out, "%c", *at);
    }
    front_print(out, ";");
}

static void random_transactions_do_what_they_do_in_one_shard(void **state)
{
    (void)state;
    struct random random;
    struct buffer text = {.heap = heap};
    random_seed(&random, test_seed("tx_loans_nodes_test"));
    for (unsigned round = 0; round < 150; round++) {
        buffer_clear(&text);
        front_print(&text, round % 5 == 0 ? "TX.BEGIN;" : "MULTI;");
        for (uint64_t count = 1 + random_below(&random, 12); count > 0; count--)
            add_random_command(&random, &text);
        if (round % 5 == 1)
            front_print(&text, "ONCE {a}%u EXEC", round); /* the twins get another token */
        else
            front_print(&text, round % 5 == 0 ? "TX.COMMIT" : "EXEC");
        assert_true(buffer_append(&text, "", 1));
        both((const char *)text.data);
        both("MULTI;DUMP {a}0;DUMP {b}1;DUMP {c}2;DUMP {a}3;DUMP {b}4;DUMP {c}5;EXPIRETIME {a}0;EXPIRETIME {b}1;EXEC");
    }
    buffer_free(&text);
}

/* The keys of {c} are in a group with a prefix, so that values travel as dumps (upgrade/front_loans.h). */
static void values_travel_before_the_level_has_risen(void **state)
{
    fill("{a}7", 3000, LIST);
    both_cheaply("LMOVE {a}7 {b}8 LEFT RIGHT");
    send_to(client, "GROUP.CREATE p PROTOCOL raft PREFIX {c}");
    pass(3000);
    hears(client, "+OK");
    fill("{c}8", 1500, LIST);
    both("LMOVE {c}8 {b}8 LEFT RIGHT");
    assert_true(logged > LITTLE);
    both("RPUSH {c}list 1 2;SET {a}w1 2;SET {a}w2 1;SET {b}v1 x");
    both("MULTI;SET {a}w2 3;SORT {c}list BY {a}w* GET {b}v* STORE {b}9;LRANGE {b}9 0 -1;EXEC;DEL {b}9");
    both("EVAL \"return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])\" 2 {c}list {a}9;DUMP {a}9");
    fill("{c}q", 3000, "'QUEUE.PUT', k, s");
    both_cheaply("MULTI;RPOPLPUSH {a}9 {c}list;QUEUE.PUT {c}q last;EXEC");
    random_transactions_do_what_they_do_in_one_shard(state);
    assert_int_equal(node_level(node_at(1)), LEVEL_SERVED_MIN);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, end_test)
    const struct CMUnitTest tests[] = {
        TEST(one_element_moves_and_not_its_list_or_set),
        TEST(a_multi_copies_no_value_of_its_other_commands),
        TEST(values_are_combined_where_the_largest_is),
        TEST(streams_are_read_in_their_shards),
        TEST(a_value_larger_than_a_command_moves_with_all_that_it_has),
        TEST(a_group_with_a_prefix_lends_and_borrows_like_a_shard),
        TEST(a_pattern_or_a_script_borrows_whole_values),
        TEST(pieces_are_dropped_with_their_transaction),
        TEST(a_move_may_take_longer_than_the_timeout_of_a_request),
        TEST(notifications_are_those_of_one_shard),
        TEST(random_transactions_do_what_they_do_in_one_shard),
        cmocka_unit_test_setup_teardown(values_travel_before_the_level_has_risen, set_up_for_upgrade, end_test),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
