/* Value files in checkpoints, in adoptions and under damage, at three whole nodes that keep no value in memory. */
#include "base/error.h"
#include "node/backup/revival.h"
#include "node/node_scrub.h"
#include "testing/front_nodes_testing.h"

enum { VALUE_BYTES = 4000 };

static struct connection *client;

static void halt(void *, const char *why)
{
    fail_msg("%s", why);
}

static int set_up(void **)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.cache = (struct node_cache){.halt = halt};
        bench_machine(bench, id)->options.seed = id;
        bench_machine(bench, id)->options.wal_segment_bytes = 64 << 10;
        bench_machine(bench, id)->spec.tuning.log_entries_max = 64;
    }
    start_and_join(true);
    client = connect_to(1);
    return 0;
}

/* Of so many strings, and of as many elements of a list and of a hash. */
static void fill(unsigned first, unsigned end)
{
    char line[400];
    (void)snprintf(line, sizeof line,
                   "EVAL \"for i=%u,%u do local v=string.rep(string.format('%%04d',i),%d) redis.call('SET','k'..i,v) "
                   "redis.call('RPUSH','list',v) redis.call('HSET','hash',i,v) end\" 0",
                   first, end - 1, VALUE_BYTES / 4);
    ask(client, line, "$-1");
    pass(1000);
}

static void check_values(uint32_t id, unsigned end)
{
    char line[400];
    (void)snprintf(line, sizeof line,
                   "EVAL_RO \"for i=0,%u do local v=string.rep(string.format('%%04d',i),%d) assert(redis.call('GET',"
                   "'k'..i)==v and redis.call('LINDEX','list',i)==v and redis.call('HGET','hash',i)==v) end\" 0",
                   end - 1, VALUE_BYTES / 4);
    struct connection *reader = connect_to(id);
    ask(reader, line, "$-1");
}

static void save_all(void)
{
    for (uint32_t id = 1; id <= NODES; id++)
        if (node_at(id) != nullptr)
            node_checkpoint_ask(node_at(id), 0);
    pass(1000);
}

static bool begins(const struct disk_testing_file *file, const char *beginning)
{
    return file->used && strncmp(file->name, beginning, strlen(beginning)) == 0;
}

static size_t bytes_of(uint32_t id, const char *beginning)
{
    const struct disk_testing *disk = &bench_machine(bench, id)->disk;
    size_t bytes = 0;
    for (size_t i = 0; i < DISK_TESTING_FILES_MAX; i++)
        bytes += begins(&disk->files[i], beginning) ? disk->files[i].size : 0;
    return bytes;
}

static struct disk_testing_file *value_file(uint32_t id, unsigned place)
{
    struct disk_testing *disk = &bench_machine(bench, id)->disk;
    for (struct disk_testing_file *file = disk->files; file < disk->files + DISK_TESTING_FILES_MAX; file++)
        if (begins(file, "values-") && place-- == 0)
            return file;
    return nullptr;
}

static void cut_power(uint32_t id)
{
    stop(id);
    disk_testing_crash(&bench_machine(bench, id)->disk);
}

static void come_back(uint32_t id)
{
    start(id, false);
    for (uint32_t other = 1; other <= NODES; other++)
        if (other != id && node_at(other) != nullptr)
            bench_connect(bench, id, other);
    pass(3000);
}

static void a_checkpoint_and_a_start_cost_what_the_keys_cost(void **)
{
    fill(0, 100);
    save_all();
    const size_t values = bytes_of(1, "values-");
    assert_true(values > 300 * VALUE_BYTES && bytes_of(1, "checkpoint-") < values / 4);
    for (uint32_t id = 1; id <= NODES; id++)
        cut_power(id);
    for (uint32_t id = 1; id <= NODES; id++)
        come_back(id);
    assert_int_equal(node_counters(node_at(1))->cold_reads, 0);
    assert_int_equal(bytes_of(1, "values-"), values);
    check_values(1, 100);
}

static void the_space_of_deleted_values_comes_back(void **)
{
    fill(0, 100);
    save_all();
    ask(client, "DEL list hash", ":2");
    pass(5000);
    assert_in_range(bytes_of(1, "values-"), 100 * VALUE_BYTES, 200 * VALUE_BYTES);
    ask(client, "FLUSHALL", "+OK");
    pass(5000);
    assert_in_range(bytes_of(1, "values-"), 0, 64 << 10);
}

static bool loses_later_frames(struct bench *, const struct header *header)
{
    return header->kind == HEADER_FRAGMENT && bench->receiver == 3 && bytes_of(3, "values-") > bench->word;
}

static void an_adoption_goes_on_where_it_was(void **)
{
    stop(3);
    client = connect_to(1);
    pass(3000);
    fill(0, 150);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < 40; i++)
            ask(client, "SET n 1", "+OK");
        save_all();
    }
    const size_t values = bytes_of(1, "values-");
    bench->word = values / 4 * 3;
    bench->lose = loses_later_frames;
    come_back(3);
    assert_true(node_counters(node_at(3))->adoptions > 0);
    assert_in_range(bytes_of(3, "values-"), values / 4 * 3, values - 1);
    cut_power(3);
    bench->lose = nullptr;
    come_back(3);
    assert_in_range(node_counters(node_at(3))->bytes_in, 1, values / 2);
    assert_in_range(bytes_of(3, "values-"), values - values / 8, values + values / 8);
    check_values(3, 150);
}

/* With a cache of nothing, each node has much the same values in the same places. */
static void damage_one_block_each(void)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        struct disk_testing_file *file = value_file(id, 4 * id);
        file->seen[100] = file->stable[100] ^= 1;
    }
}

static void scrubbing_mends_damage_at_all_members(void **)
{
    fill(0, 100);
    save_all();
    damage_one_block_each();
    for (uint32_t id = 1; id <= NODES; id++)
        node_scrub_ask(node_at(id), 0);
    pass(10000);
    for (uint32_t id = 1; id <= NODES; id++) {
        const struct scrub_status status = node_scrub_status(node_at(id));
        assert_true(status.counters.damaged_files == 1 && status.counters.repaired_files == 1);
        assert_true(node_counters(node_at(id))->cold_mended > 0 && node_counters(node_at(id))->adoptions == 0);
        check_values(id, 100);
        cut_power(id);
        come_back(id);
        check_values(id, 100);
    }
}

static void a_member_that_has_lost_a_file_is_filled_again(void **)
{
    fill(0, 50);
    save_all();
    stop(3);
    struct disk *disk = &bench_machine(bench, 3)->disk.door;
    char name[DISK_NAME_SIZE_MAX];
    memcpy(name, value_file(3, 1)->name, sizeof name);
    assert_int_equal(disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = name}), OK);
    come_back(3);
    assert_non_null(strstr(node_finding(node_at(3), 0), name));
    pass(3000);
    check_values(3, 50);
}

static void a_backup_has_the_values_however_it_is_cut(void **)
{
    fill(0, 50);
    save_all();
    struct backup_offer offer;
    assert_int_equal(node_backup_offer(node_at(1), 0, &offer), OK);
    struct archive_base base = {.origin = offer.origin, .index = offer.checkpoint_index};
    struct buffer state = {.heap = heap}, piece = state;
    do {
        buffer_clear(&piece);
        assert_int_equal(node_backup_state(node_at(1), 0, base.index, state.size, &piece), OK);
        assert_true(buffer_append(&state, piece.data + STATE_PIECE_HEAD_SIZE, piece.size - STATE_PIECE_HEAD_SIZE));
        base.size = load_u64(piece.data);
        base.table_size = load_u64(piece.data + 8);
    } while (state.size < base.size);
    for (size_t cut = 1; cut < state.size; cut *= 97) {
        static struct disk_testing disk;
        disk_testing_init(&disk, heap, 1);
        struct revival *revival = revival_create(
            &base, &(struct revival_memory){heap_create_system, heap_destroy_system, 0, &disk.door, {.halt = halt}});
        for (size_t at = 0; at < state.size; at += cut)
            assert_null(revival_load(revival, span_of(state.data + at, state.size - at < cut ? state.size - at : cut)));
        buffer_clear(&piece);
        struct buffer command = {.heap = heap};
        size_t begin = command_begin(&command, OP_LINDEX, 0, 2);
        assert_true(command_argument(&command, span_string("list")) && command_argument(&command, span_string("49")));
        command_end(&command, begin);
        assert_true(revival_read(revival, buffer_span(&command), &piece));
        assert_memory_equal(piece.data, "$4000\r\n00490049", 15);
        buffer_free(&command);
        revival_free(revival);
        assert_int_equal(disk_testing_bytes(&disk), 0);
        disk_testing_free(&disk);
    }
    buffer_free(&state);
    buffer_free(&piece);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_checkpoint_and_a_start_cost_what_the_keys_cost),
        TEST(the_space_of_deleted_values_comes_back),
        TEST(an_adoption_goes_on_where_it_was),
        TEST(scrubbing_mends_damage_at_all_members),
        TEST(a_member_that_has_lost_a_file_is_filled_again),
        TEST(a_backup_has_the_values_however_it_is_cut),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
