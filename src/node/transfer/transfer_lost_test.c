/* A cluster of one loses its log, and its groups have checkpoints from any moment of a transfer. It must either go on
 * with each key in one shard, or stop and ask for a recovery. */
#include "node/succession/succession_groups_testing.h"
#include "node/transfer/transfer_internal.h"
#include "service/directory/directory_keys.h"

enum { LOWER = 1, UPPER = 2, MIDDLE = SLOT_COUNT / 2, ALL_SAVED = 7, TURNS_MAX = 200 };
static const char *const keys[] = {"p:{b}", "{b}", "p:{c}", "{c}", "p:{d}", "{d}"}; /* slots 3300, 7365 and 11298 */
enum { KEYS = sizeof keys / sizeof *keys };

static const struct directory *directory(void)
{
    return node_directory(node_at(1));
}

static void save(uint32_t groups)
{
    for (uint32_t number = 0; number <= UPPER; number++)
        if ((groups >> number & 1) != 0 && node_hosts(node_at(1), number))
            node_checkpoint_ask(node_at(1), number);
}

/* The gathering makes the second shard. */
static struct transfer_request shift = {LOWER, UPPER, 2000, .end_slot = MIDDLE};
static struct transfer_request gathering = {LOWER, .end_slot = SLOT_COUNT, .prefix = {(const uint8_t *)"p:", 2}};

static void prepare_for(const struct transfer_request *request)
{
    found_cluster(1);
    bench_machine(bench, 1)->options.groups_max = 4;
    for (uint32_t i = 0; i < KEYS; i++)
        submit(1, DEFAULT, OP_INCR, (struct span[]){span_string(keys[i])}, 1);
    transfer((struct transfer_request){.end_slot = SLOT_COUNT});
    if (request->receiver == UPPER)
        transfer((struct transfer_request){.giver = LOWER, .first_slot = MIDDLE, .end_slot = SLOT_COUNT});
    save(ALL_SAVED);
    pass(500);
}

/* Returns false if the node has stopped instead. */
static bool goes_on_without_log(void)
{
    struct machine *machine = bench_machine(bench, 1);
    machine_stop(machine);
    lose_files(1, "log");
    accept_loss(machine);
    pass(3000);
    if (node_failure(node_at(1)) != NULL) {
        assert_non_null(strstr(node_failure(node_at(1)), "has lost a transfer of keys"));
        return false;
    }
    assert_int_equal(directory()->transfer_count, 0);
    for (uint32_t i = 0; i < KEYS; i++) {
        const struct span key = span_string(keys[i]);
        for (uint32_t shard = LOWER; shard <= UPPER; shard++) {
            submit(1, shard, OP_INCR, &key, 1);
            if (shard == directory_range_owner(directory(), key))
                assert_string_equal(answer_at(1), ":2\r\n");
            else
                assert_int_not_equal(answer_at(1)[0], ':');
        }
    }
    return true;
}

static void after_a_transfer_it_goes_on_only_if_both_shards_have_saved_it(void **state)
{
    for (uint32_t saved = 0; saved <= ALL_SAVED; saved++) {
        prepare_for(*state);
        transfer(*(struct transfer_request *)*state);
        save(saved);
        pass(500);
        assert_int_equal(goes_on_without_log(), saved >> LOWER == 3);
        tear_down(state);
    }
}

/* Its driver then waits for answers that never come. Returns false if the transfer has ended within so many turns. */
static bool halt_after(const struct transfer_request *request, uint32_t turns)
{
    struct transfers *transfers = transfers_of(node_at(1));
    assert_true(node_transfer_begin(node_at(1), request, ++cookie, why));
    for (bool has_begun = false; turns > 0; turns -= has_begun) {
        machine_turn(bench_machine(bench, 1));
        assert_true(node_write(node_at(1)) >= 0);
        has_begun |= transfers->count > 0;
    }
    for (uint32_t i = 0; i < transfers->count; i++)
        transfers->drivers[i].awaited += 100;
    return directory()->transfer_count > 0;
}

static void in_the_middle_of_one_it_loses_no_key_silently(void **state)
{
    uint32_t outcomes[2] = {0};
    for (uint32_t turns = 1, goes_on = true; goes_on; turns += 2) {
        assert_true(turns < TURNS_MAX);
        for (uint32_t saved = 1; saved <= ALL_SAVED; saved++) {
            prepare_for(*state);
            goes_on = halt_after(*state, turns);
            save(saved);
            pass(200);
            outcomes[goes_on_without_log()]++;
            tear_down(state);
        }
    }
    assert_true(outcomes[false] > 0 && outcomes[true] > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(after_a_transfer_it_goes_on_only_if_both_shards_have_saved_it, &shift),
        cmocka_unit_test_prestate(after_a_transfer_it_goes_on_only_if_both_shards_have_saved_it, &gathering),
        cmocka_unit_test_prestate(in_the_middle_of_one_it_loses_no_key_silently, &shift),
        cmocka_unit_test_prestate(in_the_middle_of_one_it_loses_no_key_silently, &gathering),
    };
    protocol_name = "raft";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
