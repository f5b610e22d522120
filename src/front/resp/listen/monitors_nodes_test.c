/* What a monitor shows of the commands that its node hands to several shards. */
#include "front/resp/listen/listen_nodes_test.h"

#define SHA "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"

static struct connection *monitor;

/* The keys a and b are in different shards. */
static void monitor_two_shards(void)
{
    split_first();
    pass(3000);
    send_to(writer, "SHARD.SPLIT shard-1");
    pass(3000);
    hears(writer, "*");
    monitor = connect_to(1);
    ask(monitor, "MONITOR", "+OK");
}

/* The lines since the last call, without their times, addresses and quotes. Each ends with a semicolon. */
static const char *shown(void)
{
    static char text[1024];
    size_t size = 0;
    bool in_words = false;
    pass(100);
    struct span lines = connection_output(monitor);
    for (size_t i = 0; i < lines.size && size + 1 < sizeof text; i++) {
        char letter = (char)lines.data[i];
        in_words = letter != '\n' && (in_words || letter == '"');
        if (in_words && letter != '"')
            text[size++] = letter == '\r' ? ';' : letter;
    }
    text[size] = '\0';
    hears(monitor, "*");
    return text;
}

static void shows(const char *expected)
{
    assert_string_equal(shown(), expected);
}

static void a_command_for_all_shards_is_shown_once(void **state)
{
    (void)state;
    monitor_two_shards();
    ask(writer, "SCRIPT EXISTS 0;DBSIZE;DBSIZE;KEYS k;SCAN 0;SCRIPT LOAD \"return 1\"", "*" SHA);
    shows("script EXISTS 0;dbsize;dbsize;keys k;scan 0;script LOAD return 1;");
    ask(writer, "CLIENT CONSISTENCY eventual;DBSIZE", "+OK :0");
    shows("CLIENT CONSISTENCY eventual;dbsize;");
}

static void a_change_of_scripts_at_another_node_is_shown_once(void **state)
{
    (void)state;
    monitor_two_shards();
    struct connection *other = connect_to(2);
    send_to(other, "SCRIPT LOAD \"return 1\";SCRIPT FLUSH");
    pass(1000);
    hears(other, "$40 " SHA " +OK");
    shows("script LOAD return 1;script FLUSH;");
}

static void the_search_for_a_script_is_not_shown(void **state)
{
    (void)state;
    monitor_two_shards();
    ask(writer, "EVAL \"return 1\" 1 a;EVALSHA " SHA " 1 a", ":1 :1");
    ask(writer, "EVALSHA " SHA " 1 b", ":1");
    shows("eval return 1 1 a;evalsha " SHA " 1 a;evalsha " SHA " 1 b;");
}

static void a_library_is_shown_once_and_its_trial_is_not(void **state)
{
    (void)state;
    monitor_two_shards();
    struct connection *other = connect_to(2);
    send_to(other, "FUNCTION LOAD x");
    pass(1000);
    hears(other, "-ERR*");
    shows("function LOAD x;");
}

static void a_blocking_command_over_shards_is_shown_as_it_was_sent(void **state)
{
    (void)state;
    monitor_two_shards();
    struct connection *waiter = connect_to(1);
    ask(waiter, "BLPOP a b 0", "");
    shows("blpop a b 0;");
    ask(writer, "RPUSH b x", ":1");
    shows("rpush b x;");
    hears(waiter, "?2 $1 b $1 x");
}

/* Sends the commands at the monitor's node, and then at another. The lines of that may come in any order, since they
 * are of different shards. */
static void shows_here_and_there(const char *commands, const char *here, const char *there)
{
    send_to(connect_to(1), commands);
    pass(500);
    shows(here);
    send_to(connect_to(2), commands);
    pass(500);
    const char *text = shown();
    char line[200];
    assert_int_equal(strlen(text), strlen(there));
    for (; *there != '\0'; there += strlen(line)) {
        snprintf(line, sizeof line, "%.*s", (int)strcspn(there, ";") + 1, there);
        assert_non_null(strstr(text, line));
    }
}

static void every_write_over_shards_is_shown(void **state)
{
    (void)state;
    monitor_two_shards();
    shows_here_and_there("MSET a 1 b 2", "mset a 1 b 2;", "mset b 2;mset a 1;");
    shows_here_and_there("COPY a b REPLACE", "copy a b REPLACE;", "copy a b REPLACE;");
    shows_here_and_there("MULTI;INCR a;INCR b;EXEC", "MULTI;incr a;incr b;exec;", "incr b;incr a;");
    shows_here_and_there("MULTI;FLUSHALL;EXEC", "MULTI;flushall;exec;", "flushall;");
    shows_here_and_there("TX.BEGIN;INCR a;SET a 1;TX.COMMIT", "TX.BEGIN;incr a;set a 1;TX.COMMIT;", "incr a;set a 1;");
#define BOTH "redis.call('incr', 'a') redis.call('incr', 'b')"
    shows_here_and_there("EVAL \"" BOTH "\" 2 a b", "eval " BOTH " 2 a b;incr a;incr b;", "incr a;incr b;");
}

#define INCR_A "redis.call('incr', 'a')"

static void the_calls_of_a_script_in_an_open_transaction_are_shown(void **state)
{
    (void)state;
    monitor = connect_to(1);
    ask(monitor, "MONITOR", "+OK");
    shows_here_and_there("TX.BEGIN;EVAL \"" INCR_A "\" 1 a;TX.COMMIT", "TX.BEGIN;eval " INCR_A " 1 a;incr a;TX.COMMIT;",
                         "eval " INCR_A " 1 a;incr a;");
}

static void the_writes_of_commands_that_have_waited_for_a_lock_are_shown(void **state)
{
    (void)state;
    struct connection *holder = connect_to(2), *script = connect_to(3), *multi = connect_to(3);
    ask(holder, "TX.BEGIN;SET a 1", "+OK +OK");
    monitor = connect_to(1);
    ask(monitor, "MONITOR", "+OK");
    send_to(script, "EVAL \"" INCR_A "\" 1 a");
    shows("eval " INCR_A " 1 a;");
    send_to(multi, "MULTI;DECR a;EXEC");
    shows("");
    send_to(holder, "TX.COMMIT");
    shows("incr a;decr a;");
}

static void a_forwarded_read_is_shown_only_at_the_node_of_its_client(void **state)
{
    (void)state;
    (void)make_group("1");
    struct connection *client = connect_to(3), *at_client = connect_to(3);
    monitor = connect_to(1);
    ask(monitor, "MONITOR", "+OK");
    ask(at_client, "MONITOR", "+OK");
    pass(100);
    ask(client, "GET a:k", "$-1");
    shows("");
    monitor = at_client;
    shows("get a:k;");
}

static bool is_on_line_from_third(struct bench *network, const struct header *header)
{
    (void)network;
    return header->sender == 3 && header->kind == HEADER_NODE && header->type == REMOTE_ASK;
}

static void monitor_while_a_group_is_not_heard(void)
{
    (void)make_group("1");
    bench->lose = is_on_line_from_third;
    monitor = connect_to(3);
    send_to(monitor, "MONITOR");
    pass(50);
    send_to(writer, "SET k early;SET a:k early");
    pass(50);
    hears(writer, "+OK +OK");
    hears(monitor, "");
}

static void a_monitor_misses_nothing_after_its_confirmation(void **state)
{
    (void)state;
    monitor_while_a_group_is_not_heard();
    bench->lose = NULL;
    for (int ms = 0; ms < 5000 && connection_output(monitor).size == 0; ms++)
        pass(1);
    hears(monitor, "+OK");
    write_without_third("SET a:k v");
    shows("set a:k v;");
    ask(monitor, "MONITOR;RESET", "+RESET");
    assert_int_equal(node_at(3)->notices_wanted, 0);
}

static void a_monitor_does_not_wait_for_ever(void **state)
{
    (void)state;
    monitor_while_a_group_is_not_heard();
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS);
    hears(monitor, "+OK");
    bench->lose = NULL;
    pass(3000);
    write_without_third("SET a:k v");
    shows("set a:k v;");
}

static void a_monitor_misses_nothing_of_a_later_split_that_its_node_hears_of_late(void **state)
{
    (void)state;
    make_third_follow();
    split_first();
    pass(3000);
    monitor = connect_to(3);
    ask(monitor, "MONITOR", "+OK");
    uint32_t parent = front_group_of_key(fronts[1], span_string("k"));
    split_at(parent, slot_of_key(span_string("k")));
    for (int ms = 0; front_group_of_key(fronts[1], span_string("k")) == parent; ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    write_without_third("SET k early");
    pass(2000);
    assert_false(node_hosts(node_at(3), writer->last_write_group));
    shows("set k early;");
}

/* Node 3 does not host the first shard, and has not heard of it yet. */
static void monitor_before_the_first_shard(void)
{
    make_third_follow();
    monitor = connect_to(3);
    ask(monitor, "MONITOR", "+OK");
    split_without_third();
}

static void a_monitor_misses_nothing_of_the_first_shard(void **state)
{
    (void)state;
    monitor_before_the_first_shard();
    write_without_third("SET k early");
    pass(2000);
    assert_false(node_hosts(node_at(3), writer->last_write_group));
    shows("set k early;");
}

static void a_monitor_misses_nothing_of_a_new_group_with_a_prefix(void **state)
{
    (void)state;
    split_first();
    pass(3000);
    monitor = connect_to(3);
    ask(monitor, "MONITOR", "+OK");
    write_without_third("GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:");
    write_without_third("SET a:k early");
    pass(2000);
    shows("set a:k early;");
}

static void a_monitor_that_has_missed_commands_is_closed_and_a_subscriber_is_not(void **state)
{
    (void)state;
    static char set[50 << 10];
    struct connection *subscriber = connect_to(3);
    ask(subscriber, "SUBSCRIBE c", "*:1");
    monitor_before_the_first_shard();
    snprintf(set, sizeof set, "SET k %0*d", (int)sizeof set - 10, 0);
    for (int i = 0; i < 25; i++)
        write_without_third(set);
    pass(2000);
    assert_true(monitor->ending);
    assert_false(subscriber->ending);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_command_for_all_shards_is_shown_once),
        TEST(every_write_over_shards_is_shown),
        TEST(the_calls_of_a_script_in_an_open_transaction_are_shown),
        TEST(the_writes_of_commands_that_have_waited_for_a_lock_are_shown),
        TEST(a_forwarded_read_is_shown_only_at_the_node_of_its_client),
        TEST(a_change_of_scripts_at_another_node_is_shown_once),
        TEST(the_search_for_a_script_is_not_shown),
        TEST(a_library_is_shown_once_and_its_trial_is_not),
        TEST(a_blocking_command_over_shards_is_shown_as_it_was_sent),
        TEST(a_monitor_misses_nothing_after_its_confirmation),
        TEST(a_monitor_does_not_wait_for_ever),
        TEST(a_monitor_misses_nothing_of_the_first_shard),
        TEST(a_monitor_misses_nothing_of_a_new_group_with_a_prefix),
        TEST(a_monitor_that_has_missed_commands_is_closed_and_a_subscriber_is_not),
        TEST(a_monitor_misses_nothing_of_a_later_split_that_its_node_hears_of_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
