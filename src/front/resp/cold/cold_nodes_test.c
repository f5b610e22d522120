/* Cold values at three whole nodes, of which the first keeps no value in memory. */
#include <stdlib.h>

#include "node/cold/cold_rules.h"
#include "testing/front_nodes_testing.h"

static struct connection *client;

static jmp_buf landing;

static void halt(void *, const char *)
{
    longjmp(landing, 1);
}

static void found_with(const char *const *rules_off)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.allow_ablations = true;
        bench_machine(bench, id)->spec.rules_off = rules_off;
    }
    bench_machine(bench, 1)->options.cache = (struct node_cache){.halt = halt};
    bench_machine(bench, 2)->options.cache = (struct node_cache){.halt = halt, .heap_bytes = 8 << 20};
    start_and_join(true);
    client = connect_to(1);
    ask(client, "SET k value", "+OK");
}

/* Flips a bit of each value file's first value, and returns their number. */
static unsigned damage_files(uint32_t id)
{
    struct disk_testing *disk = &bench_machine(bench, id)->disk;
    unsigned count = 0;
    for (struct disk_testing_file *file = disk->files; file < disk->files + DISK_TESTING_FILES_MAX; file++) {
        if (file->used && strncmp(file->name, "values-", strlen("values-")) == 0) {
            file->seen[0] ^= 1;
            count++;
        }
    }
    return count;
}

static void data_that_fits_writes_no_file(void **)
{
    found_with(nullptr);
    ask(client, "GET k;GET k", "$5 value $5 value");
    assert_int_equal(node_counters(node_at(1))->cold_reads, 1);
    assert_int_equal(damage_files(2), 0);
    ask(client, "DEL k", ":1");
    assert_int_equal(damage_files(1), 0);
}

/* Sends the commands, and keeps the one read that they begin from completing. */
static struct disk_testing_pending hold_read_of(const char *commands)
{
    struct disk_testing *disk = &bench_machine(bench, 1)->disk;
    disk->completes_later = true;
    send_to(client, commands);
    assert_true(disk->pending_count == 1 && disk->pending[0].op == DISK_READ);
    return disk->pending[--disk->pending_count];
}

static void let_complete(struct disk_testing_pending read)
{
    struct disk_testing *disk = &bench_machine(bench, 1)->disk;
    disk->pending[disk->pending_count++] = read;
    pass(10);
}

static void a_slow_read_holds_up_only_its_connection(void **)
{
    found_with(nullptr);
    const struct disk_testing_pending read = hold_read_of("APPEND k s;ECHO behind");
    struct connection *other = connect_to(1);
    ask(other, "SET other 1;STRLEN k", "+OK :5");
    pass(5000);
    assert_int_equal(connection_output(client).size, 0);
    let_complete(read);
    hears(client, ":6 $6 behind");
    assert_int_equal(node_counters(node_at(1))->cold_reads, 1);
    assert_int_equal(node_counters(node_at(1))->cold_reads_awaited, 0);
}

static void a_value_may_change_while_it_is_fetched(void **)
{
    found_with(nullptr);
    const struct disk_testing_pending read = hold_read_of("GET k");
    struct connection *other = connect_to(1);
    ask(other, "SET k newer", "+OK");
    let_complete(read);
    hears(client, "$5 newer");
    assert_int_equal(node_counters(node_at(1))->cold_reads_awaited, 0);
}

static void expect_silent_stop(const char *commands)
{
    assert_int_equal(damage_files(1), 1);
    if (setjmp(landing) == 0) {
        send_to(client, commands);
        pass(100);
        fail_msg("%s has not noticed the damage", commands);
    }
    free(bench->carried);
    assert_true(node_begins_anew(node_at(1)));
    assert_int_equal(connection_output(client).size, 0);
    stop(1);
    start(1, false);
    bench_connect(bench, 1, 2);
    bench_connect(bench, 1, 3);
    pass(3000);
    client = connect_to(1);
}

static void a_command_that_would_meet_damage_is_refused_until_that_is_mended(void **)
{
    found_with(nullptr);
    assert_int_equal(damage_files(1), 1);
    ask(client, "MULTI;APPEND k s;EXEC", "+OK +QUEUED -TRYAGAIN nothing was executed: a value is damaged*");
    ask(client, "APPEND k s;GET k", ":6 $6 values");
    assert_int_equal(node_counters(node_at(1))->cold_mended, 1);
}

static void an_unforeseen_read_of_a_damaged_value_loses_no_checkpoint(void **)
{
    found_with(nullptr);
    ask(client, "RPUSH l k", ":1");
    node_checkpoint_ask(node_at(1), 0);
    pass(100);
    expect_silent_stop("SORT_RO l BY nosort GET *");
    assert_true(node_counters(node_at(1))->cold_mended == 1 && node_counters(node_at(1))->adoptions == 0);
    ask(client, "GET k", "$5 value");
}

static void a_member_is_filled_again_after_an_update_of_a_damaged_value(void **)
{
    found_with(nullptr);
    node_checkpoint_ask(node_at(1), 0);
    pass(100);
    expect_silent_stop("EVAL return(redis.call([[APPEND]],[[k]],[[s]])) 0");
    ask(client, "GET k", "$6 values");
}

static void a_script_that_meets_a_damaged_leaf_is_executed_once(void **)
{
    found_with(nullptr);
    ask(client, "DEL k;HSET h f 1", ":1 :1");
    expect_silent_stop("EVAL redis.call([[INCR]],[[n]])return(redis.call([[HINCRBY]],[[h]],[[f]],1)) 0");
    ask(client, "GET n;HGET h f", "$1 1 $1 2");
}

static void without_the_rule_the_damage_is_served(void **)
{
    static const char *const rules_off[] = {COLD_DAMAGE_SERVED, nullptr};
    found_with(rules_off);
    assert_int_equal(damage_files(1), 1);
    ask(client, "BITCOUNT k", ":0");
}

static void the_files_go_with_their_group(void **)
{
    found_with(nullptr);
    ask(client, "DEL k;GROUP.CREATE g PROTOCOL raft PREFIX g:", ":1 +OK");
    pass(3000);
    ask(client, "SET g:k value", "+OK");
    assert_int_equal(damage_files(1), 1);
    send_to(client, "GROUP.DROP g");
    pass(3000);
    hears(client, "+OK");
    assert_int_equal(damage_files(1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(data_that_fits_writes_no_file, tear_down),
        cmocka_unit_test_teardown(a_slow_read_holds_up_only_its_connection, tear_down),
        cmocka_unit_test_teardown(a_value_may_change_while_it_is_fetched, tear_down),
        cmocka_unit_test_teardown(a_command_that_would_meet_damage_is_refused_until_that_is_mended, tear_down),
        cmocka_unit_test_teardown(an_unforeseen_read_of_a_damaged_value_loses_no_checkpoint, tear_down),
        cmocka_unit_test_teardown(a_member_is_filled_again_after_an_update_of_a_damaged_value, tear_down),
        cmocka_unit_test_teardown(a_script_that_meets_a_damaged_leaf_is_executed_once, tear_down),
        cmocka_unit_test_teardown(without_the_rule_the_damage_is_served, tear_down),
        cmocka_unit_test_teardown(the_files_go_with_their_group, tear_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
