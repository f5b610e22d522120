/* Tokens of transactions over several groups, at three whole nodes with shards. */
#include "front/resp/groups/groups_nodes_test.h"
#include "service/kv/once/kv_once.h"

#define ask_slowly(connection, commands, pattern)                                                                      \
    (send_to(connection, commands), pass(2000), hears(connection, pattern))

static void a_key_with_a_prefix_acknowledges_the_record_in_a_newer_shard(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    ask_slowly(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    make_shard();
    ask_slowly(client, "ONCE t MSET a:k 1 k 1;ONCE.ACK a:k t;ONCE t MSET a:k 2 k 2", "+OK :1 +OK");
}

static void a_guest_acknowledges_the_record_in_an_older_group(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3);
    ask_slowly(guest, "ONCE t MSET b:k 1 a:k 1;ONCE.ACK b:k t;ONCE t MSET b:k 2 a:k 2", "+OK :1 +OK");
}

static void a_record_stays_if_the_group_of_the_key_took_no_part(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3);
    ask_slowly(guest, "ONCE t INCR k;ONCE t INCR a:k;ONCE.ACK b:k t;ONCE t INCR k;ONCE t INCR a:k", ":1 :1 :0 :1 :1");
}

#define HAS_TOKENS "-ERR a retry under ONCE could execute again*"

static void a_group_is_not_dropped_while_a_retry_needs_it(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3);
    ask_slowly(guest, "ONCE t MSET b:k 1 a:k 1;SET b:k 2", "+OK +OK");
    ask_slowly(guest, "GROUP.DROP a", HAS_TOKENS);
    ask_slowly(guest, "ONCE t MSET b:k 1 a:k 1;GET b:k", "+OK $1 2");
    ask_slowly(guest, "GROUP.DROP b", HAS_TOKENS);
    ask_slowly(guest, "ONCE.ACK a:k t;ONCE alone INCR a:k;GROUP.DROP a", ":1 :2 +OK");
}

/* The search takes several steps, and only one token matters to it. */
static void force_drops_a_group_whose_token_is_one_of_many(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *client = connect_to(1);
    for (int i = 0; i < 3 * ONCE_SEARCH_PIECE; i++) {
        char line[64];
        snprintf(line, sizeof line, "CLIENT REPLY SKIP;ONCE t%d DEL k", i);
        send_to(client, line);
        if (i % 64 == 0)
            pass(0);
    }
    ask_slowly(client, "ONCE t MSET a:k 1 k 1", "+OK");
    ask_slowly(client, "GROUP.DROP b;GROUP.DROP a", "+OK " HAS_TOKENS);
    ask_slowly(client, "GROUP.DROP a NOW;GROUP.DROP a FORCE;GROUP.DROP a", "-ERR syntax* +OK -ERR there is no group*");
}

#define MULTI_OF_TWO "MULTI;STRLEN a:k;PING;INCRBY n 5;EXISTS a:k;ONCE m EXEC"
#define SCRIPT_OF_TWO "ONCE s EVAL \"return {redis.call('incr', KEYS[2])}\" 2 a:k n"

static void expect_first_replies(struct connection *client)
{
    ask_slowly(client, MULTI_OF_TWO, "*QUEUED ?4 :0 +PONG :5 :0");
    ask_slowly(client, SCRIPT_OF_TWO ";GET n", "?1 :6 $1 6");
    ask_slowly(client, "MULTI;STRLEN a:k;INCRBY n 6;ONCE m EXEC", "*QUEUED -TOKENUSED*");
}

static void no_new_group_comes_between_a_command_and_its_retry(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    expect_first_replies(client);
    ask_slowly(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "-ERR * still has a token of ONCE*");
    expect_first_replies(client);
}

static void a_retry_that_no_longer_spans_groups_gets_the_first_reply(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    ask_slowly(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    expect_first_replies(client);
    ask_slowly(client, "GROUP.DROP a FORCE", "+OK");
    expect_first_replies(client);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_key_with_a_prefix_acknowledges_the_record_in_a_newer_shard),
        TEST(a_guest_acknowledges_the_record_in_an_older_group),
        TEST(a_record_stays_if_the_group_of_the_key_took_no_part),
        TEST(a_group_is_not_dropped_while_a_retry_needs_it),
        TEST(force_drops_a_group_whose_token_is_one_of_many),
        TEST(no_new_group_comes_between_a_command_and_its_retry),
        TEST(a_retry_that_no_longer_spans_groups_gets_the_first_reply),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
