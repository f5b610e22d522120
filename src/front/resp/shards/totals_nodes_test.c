/* The keys and commands that are shown of shards, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "front/resp/shards/shards.h"
#include "node/node_totals.h"

enum { KEYS = 40, HOPS = 1200 };

static struct shard_totals sum_at(uint32_t id)
{
    uint32_t groups[DIRECTORY_GROUPS_MAX + 1], count = shards_in_order(node_directory(node_at(id)), groups);
    struct shard_totals sum = {.has_keys = count > 0};
    for (uint32_t i = 0; i < count; i++) {
        const struct shard_totals totals = node_shard_totals(node_at(id), groups[i]);
        sum.has_keys &= totals.has_keys;
        sum.keys += totals.keys;
        sum.commands_per_s += totals.commands_per_s;
    }
    return sum;
}

static struct connection *found_with_keys(void)
{
    found();
    struct connection *client = connect_to(1);
    for (int i = 0; i < KEYS; i++) {
        char command[32];
        snprintf(command, sizeof command, "SET key:%d x", i);
        ask(client, command, "+OK");
    }
    return client;
}

/* Until there is a first census, a node may say that it does not know. */
static void keys_stay_during(struct connection *admin, const char *request, bool is_first, uint32_t shard_count)
{
    send_to(admin, request);
    for (int hops = 0; hops < HOPS; hops++) {
        hop(0);
        for (uint32_t id = 1; id <= NODES; id++) {
            const struct shard_totals sum = sum_at(id);
            assert_true(sum.has_keys ? sum.keys == KEYS && (is_first || sum.commands_per_s == 0) : is_first);
        }
    }
    hears(admin, "+OK");
    assert_int_equal(node_directory(node_at(1))->shard_count, shard_count);
}

static void no_key_is_missed_or_counted_twice_while_slots_move(void **state)
{
    (void)state;
    struct connection *admin = found_with_keys();
    keys_stay_during(admin, "SHARD.SPLIT INTO 1", true, 1);
    keys_stay_during(admin, "SHARD.SPLIT INTO 4", false, 4);
    for (uint32_t group = 1; group <= 4; group++)
        assert_int_equal(node_shard_totals(node_at(2), group).keys, node_group_figures(node_at(2), group)->keys);
    keys_stay_during(admin, "SHARD.MERGE INTO 2", false, 2);
}

static void each_command_of_a_transaction_counts_for_two_seconds(void **state)
{
    (void)state;
    found();
    make_shard();
    struct connection *client = connect_to(2);
    ask(client, "MULTI", "+OK");
    for (int i = 0; i < 99; i++)
        ask(client, "INCR a", "+QUEUED");
    ask(client, "EXEC", "*");
    pass(1200);
    assert_in_range(sum_at(3).commands_per_s, 33, 50); /* an idle node looks only once a second */
    pass(4000);
    assert_int_equal(sum_at(3).commands_per_s, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(no_key_is_missed_or_counted_twice_while_slots_move, tear_down),
        cmocka_unit_test_teardown(each_command_of_a_transaction_counts_for_two_seconds, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
