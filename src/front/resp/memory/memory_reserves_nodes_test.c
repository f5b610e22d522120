/* Redis' keys and the name service share the memory of three whole nodes (node/memory/node_services.c). */
#include "access/service_group.h"
#include "front/resp/groups/groups_nodes_test.h"
#include "node/node_maxmemory.h"
#include "service/broker/broker.h"

enum { MEMORY = 8 << 20, SHARE = MEMORY / 2, RESERVE = SHARE / 16, VALUE = 32 << 10 };

static struct connection *client;

static void begin(void)
{
    prepare(MEMORY);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.seed = id; /* or two members would always stand for election together */
    start_and_join(true);
    client = connect_to(1);
}

static void create_names(void)
{
    ask(client, "GROUP.CREATE names PROTOCOL raft SERVICE names", "+OK");
    pass(2000);
}

static uint32_t names_group(void)
{
    return service_group_find(&names_group_kind, node_at(1));
}

static struct node_shares names(void)
{
    return node_shares(node_at(1), names_group());
}

static bool answers(const char *command, const char *beginning)
{
    send_to(client, command);
    for (int waits = 0; connection_output(client).size == 0; waits++) {
        assert_true(waits < 1000);
        pass(10);
    }
    struct span output = connection_output(client);
    bool does = output.size >= strlen(beginning) && memcmp(output.data, beginning, strlen(beginning)) == 0;
    connection_output_sent(client, output.size);
    return does;
}

static bool put(uint32_t number)
{
    static char command[VALUE + 64];
    int size = snprintf(command, sizeof command, "NAME.PUT /skydns/%u ", number);
    memset(command + size, 'v', VALUE);
    command[size + VALUE] = '\0';
    return answers(command, "+OK");
}

static bool set(uint32_t number, uint32_t bytes)
{
    char command[64];
    snprintf(command, sizeof command, "SETRANGE k%u %u x", number, bytes);
    return answers(command, ":");
}

/* Both return the bytes that were accepted. */
static uint32_t fill_keys(uint32_t bytes)
{
    uint32_t count = 0;
    while (set(count, bytes))
        count++;
    return count * bytes;
}

static uint32_t fill_names(void)
{
    uint32_t count = 0;
    while (put(count))
        count++;
    return count * VALUE;
}

static void keys_leave_the_reserve_of_the_names(void **state)
{
    (void)state;
    begin();
    create_names();
    assert_in_range(fill_keys(VALUE), SHARE - 2 * RESERVE, SHARE - RESERVE);
    pass(100);
    assert_true(!names().refuses && node_shares(node_at(2), 0).refuses);
    assert_in_range(fill_names(), RESERVE - 2 * VALUE, 2 * RESERVE);
    assert_true(names().refuses);
}

static void names_that_come_later_get_their_reserve_too(void **state)
{
    (void)state;
    begin();
    assert_true(fill_keys(VALUE) > SHARE - RESERVE);
    create_names();
    assert_in_range(fill_names(), RESERVE - 2 * VALUE, RESERVE);
}

static void names_leave_the_reserve_of_the_keys(void **state)
{
    (void)state;
    begin();
    create_names();
    assert_in_range(fill_names(), SHARE - 3 * RESERVE, SHARE - 2 * RESERVE);
    assert_true(names().refuses && names().limit_bytes == SHARE - 2 * RESERVE);
    assert_true(fill_keys(VALUE) >= RESERVE);
    assert_true(answers("NAME.DEL /skydns/0", ":1") && answers("NAME.DEL /skydns/1", ":1") && !names().refuses);
}

static void a_broker_that_comes_later_leaves_the_reserve_of_the_keys(void **state)
{
    (void)state;
    begin();
    create_names();
    assert_true(fill_names() > SHARE - 3 * RESERVE);
    ask(client, "GROUP.CREATE mqtt PROTOCOL raft SERVICE " BROKER_SERVICE, "+OK");
    pass(2000);
    assert_in_range(fill_keys(VALUE), 2 * RESERVE - 3 * VALUE, 2 * RESERVE);
}

static void write_history(void)
{
    for (uint32_t i = 0; i < SHARE / 2 / VALUE - 2; i++)
        assert_true(put(0));
}

static void history_gives_way_to_keys(void **state)
{
    (void)state;
    begin();
    create_names();
    write_history();
    assert_true(names().history_bytes > SHARE / 3);
    assert_true(fill_keys(VALUE) > SHARE - 2 * RESERVE);
    assert_in_range(names().history_bytes, VALUE, RESERVE);
    write_history();
}

static uint64_t key_count(void)
{
    struct node_group_status status;
    assert_true(node_group_status(node_at(1), 0, &status));
    return status.items;
}

static void neither_history_nor_names_evict_keys(void **state)
{
    (void)state;
    begin();
    create_names();
    assert_true(answers("CONFIG SET maxmemory-policy allkeys-lru", "+OK"));
    for (uint32_t id = NODES; id >= 1; id--) {
        client = connect_to(id);
        assert_true(answers("CONFIG SET maxmemory 3mb", "+OK"));
    }
    for (uint32_t number = 0; number < 80; number++)
        assert_true(set(number, VALUE));
    write_history();
    assert_int_equal(key_count(), 80);
    for (uint32_t number = 80; number < 120; number++) /* the cache still evicts before it meets its bound */
        assert_true(set(number, VALUE));
    pass(500);
    uint64_t keys = key_count();
    assert_in_range(keys, 90, 96);
    assert_true(fill_names() >= RESERVE - 2 * VALUE);
    pass(500);
    assert_int_equal(key_count(), keys);
}

static void a_refusal_of_large_writes_is_told_until_room_is_made(void **state)
{
    (void)state;
    begin();
    assert_true(!set(0, 2 * SHARE) && !node_shares(node_at(2), 0).refuses); /* the fault is the command's */
    assert_int_equal(fill_keys(SHARE / 8 * 3), SHARE / 4 * 3);
    pass(100);
    assert_true(node_shares(node_at(2), 0).refuses);
    assert_true(answers("DEL k0", ":1") && !node_shares(node_at(1), 0).refuses);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(keys_leave_the_reserve_of_the_names, tear_down),
        cmocka_unit_test_teardown(names_that_come_later_get_their_reserve_too, tear_down),
        cmocka_unit_test_teardown(names_leave_the_reserve_of_the_keys, tear_down),
        cmocka_unit_test_teardown(a_broker_that_comes_later_leaves_the_reserve_of_the_keys, tear_down),
        cmocka_unit_test_teardown(history_gives_way_to_keys, tear_down),
        cmocka_unit_test_teardown(neither_history_nor_names_evict_keys, tear_down),
        cmocka_unit_test_teardown(a_refusal_of_large_writes_is_told_until_room_is_made, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
