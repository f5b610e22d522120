/* Tokens of transactions over several groups, at three whole nodes with shards. */
#include "front/groups_nodes_test.h"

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

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_key_with_a_prefix_acknowledges_the_record_in_a_newer_shard),
        TEST(a_guest_acknowledges_the_record_in_an_older_group),
        TEST(a_record_stays_if_the_group_of_the_key_took_no_part),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
