/* Transfers between two services, which the test drives as a leader would.
 *
 * A third service gets the giver's commands without ever reading a slice, and must keep the same digest. The receiver
 * goes on from a checkpoint after every step. */
#include <stdlib.h>

#include "base/crc32c.h"
#include "service/directory/directory.h"
#include "service/kv/kv_families_test.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer_internal.h"
#include "service/kv/transfer/transfer_outflow.h"

enum { GIVER, RECEIVER, FOLLOWER, MODEL, SIDES };
static const char DONE[] = ":0|";

static struct {
    struct kv_test *sides[SIDES];
    uint64_t index, number, adopted;
    int64_t now_ns;
    uint32_t level;
    size_t piece_size;
    struct random random;
    bool has_clients;
    const char *(*draw)(struct random *random); /* a client's command */
    uint64_t closed_bytes;                      /* that were sent while a slice was closed */
    struct transfer_words slice;
} run;

static const struct kv_transfer *state_of(int side)
{
    return &run.sides[side]->kv->shard.transfer;
}

static struct kv_test *at(int side)
{
    run.sides[side]->index = run.index;
    run.sides[side]->now_ns = run.now_ns;
    run.sides[side]->level = run.level;
    return run.sides[side];
}

static struct kv_test *start_side(uint32_t group, bool is_empty)
{
    struct kv_test *test = kv_test_start();
    test->spec.group = group;
    test->spec.is_shard = is_empty;
    test->spec.first_slot = is_empty ? SLOT_COUNT : 0;
    kv_shard_load(test->kv);
    return test;
}

/* Giver and receiver get a directory, as `default` and the shards have. */
static int start(void **state)
{
    static const struct directory none;
    (void)state;
    memset(&run, 0, sizeof run);
    for (int side = 0; side < SIDES; side++) {
        run.sides[side] = start_side(side == RECEIVER ? 1 : 0, side == RECEIVER);
        kv_follow_directory(run.sides[side]->kv, &none);
    }
    run.now_ns = run.sides[GIVER]->now_ns;
    run.piece_size = 700;
    run.draw = draw_line;
    run.level = LEVEL_NEWEST;
    return 0;
}

static int start_before_records(void **state)
{
    (void)start(state);
    run.level = LEVEL_RECORDS - 1;
    return 0;
}

static int stop(void **state)
{
    (void)state;
    assert_int_equal(kv_service.digest(run.sides[GIVER]->kv), kv_service.digest(run.sides[FOLLOWER]->kv));
    for (int side = 0; side < SIDES; side++)
        kv_test_free(run.sides[side]);
    return 0;
}

static void restart(int side)
{
    struct kv_test *test = run.sides[side];
    struct buffer bytes = {.heap = test->other};
    uint64_t digest = kv_service.digest(test->kv);
    kv_test_checkpoint(test, &bytes, 1 << 20);
    assert_true(kv_test_restore(test, buffer_span(&bytes), 1 << 20));
    assert_int_equal(kv_service.digest(test->kv), digest);
    buffer_free(&bytes);
}

static const char *deliver(int side, struct span command)
{
    for (int copy = side == GIVER ? 1 : 0; copy >= 0; copy--) {
        struct kv_test *test = at(copy == 1 ? FOLLOWER : side);
        buffer_clear(&test->command);
        assert_true(buffer_append(&test->command, command.data, command.size));
        kv_test_deliver(test, false);
    }
    run.index++;
    return kv_test_text(run.sides[side]);
}

static const char *update(int side, const char *line)
{
    struct buffer command = {.heap = run.sides[MODEL]->other};
    kv_test_encode(&command, line);
    const char *answer = deliver(side, buffer_span(&command));
    buffer_free(&command);
    return answer;
}

static const char *once(int side, const char *token, const char *line)
{
    struct buffer inner = {.heap = run.sides[MODEL]->other}, command = inner;
    kv_test_encode(&inner, line);
    size_t begin = command_begin(&command, OP_ONCE, 0, 3);
    assert_true(command_argument(&command, span_string(token)) && command_argument(&command, span_string("u")) &&
                command_argument(&command, buffer_span(&inner)));
    command_end(&command, begin);
    return deliver(side, buffer_span(&command));
}

static bool is_refusal(const char *answer)
{
    return shard_is_refusal(span_string(answer));
}

/* The model executes whatever one of the two shards has taken, under the same index. */
static void act_as_client(void)
{
    const char *line = run.draw(&run.random);
    if (strchr(line, ':') == NULL)
        return;
    run.now_ns += (int64_t)random_below(&run.random, 3) * NS_PER_MS;
    bool is_taken = !is_refusal(update(GIVER, line)) || !is_refusal(update(RECEIVER, line));
    run.index -= is_taken;
    if (is_taken)
        (void)update(MODEL, line);
}

static const char *say_with(int side, uint16_t op, struct transfer_words words, struct span bytes)
{
    struct buffer command = {.heap = run.sides[MODEL]->other};
    words.number = run.number;
    assert_true(transfer_command_encode(&command, op, &words, bytes));
    for (uint64_t count = run.has_clients ? random_below(&run.random, 4) : 0; count > 0; count--)
        act_as_client();
    if (!run.has_clients || random_chance(&run.random, 1, 8))
        restart(RECEIVER);
    const char *answer = deliver(side, buffer_span(&command));
    buffer_free(&command);
    return answer;
}

static const char *say(int side, uint16_t op, struct transfer_words words)
{
    return say_with(side, op, words, (struct span){0});
}

/* Repeats a step for as long as it asks for that. */
static void finish(int side, uint16_t op, struct transfer_words words)
{
    const char *answer;
    while (strcmp(answer = say(side, op, words), "+AGAIN|") == 0)
        continue;
    assert_string_equal(answer, DONE);
}

static void begin(uint32_t first_slot, uint32_t end_slot, bool downward, const char *prefix)
{
    struct transfer_words words = {.first_slot = first_slot, .end_slot = end_slot, .downward = downward};
    run.number++;
    run.adopted = 0;
    assert_string_equal(say_with(GIVER, OP_TRANSFER_GIVE, words, span_string(prefix)), DONE);
    assert_string_equal(say_with(RECEIVER, OP_TRANSFER_TAKE, words, span_string(prefix)), DONE);
}

static void copy(bool first_pass)
{
    struct span piece;
    for (enum outflow_result result;
         (result = outflow_read(run.sides[GIVER]->kv, run.piece_size, first_pass, &piece)) != OUTFLOW_DONE;) {
        assert_int_not_equal(result, OUTFLOW_FAILED);
        if (result == OUTFLOW_BUSY)
            continue;
        assert_true(piece.size <= run.piece_size);
        bool begins_frame = run.slice.verb == 0 && piece.size > ARGUMENT_HEADER_SIZE;
        run.closed_bytes += first_pass ? 0 : piece.size;
        if (begins_frame && piece.data[ARGUMENT_HEADER_SIZE] != FRAME_GONE &&
            piece.data[ARGUMENT_HEADER_SIZE] != FRAME_FOUNDED)
            assert_int_equal(frame_form(piece.data[ARGUMENT_HEADER_SIZE]) == RECORD_FORM, run.level >= LEVEL_RECORDS);
        run.slice.verb = result == OUTFLOW_FRAGMENT;
        run.slice.digest = crc32c((uint32_t)run.slice.digest, piece.data, piece.size);
        assert_string_equal(say_with(RECEIVER, OP_TRANSFER_PIECE, run.slice, piece), DONE);
        run.slice.count++;
    }
}

static void open_slice(uint64_t bytes)
{
    struct kv *kv = run.sides[GIVER]->kv;
    while (outflow_prepare(kv) != OUTFLOW_DONE)
        continue;
    run.slice = (struct transfer_words){.attempt = state_of(GIVER)->attempt + 1, .count = run.adopted};
    outflow_choose(kv, bytes, &run.slice);
    finish(GIVER, OP_TRANSFER_OPEN, run.slice);
    run.slice.count = 0;
    finish(RECEIVER, OP_TRANSFER_RESERVE, run.slice);
    outflow_begin_slice(kv);
    copy(true);
}

static void seal(void)
{
    finish(GIVER, OP_TRANSFER_CLOSE, (struct transfer_words){.attempt = run.slice.attempt, .time_ns = NS_PER_S * 60});
    copy(false);
    assert_int_equal(say(RECEIVER, OP_TRANSFER_SEAL, run.slice)[0], ':');
}

static void adopt(void)
{
    const struct kv_transfer *giver = state_of(GIVER);
    finish(RECEIVER, OP_TRANSFER_ADOPT,
           (struct transfer_words){.attempt = giver->decided,
                                   .generation = run.sides[GIVER]->kv->shard.generation,
                                   .time_ns = (uint64_t)giver->time_ns,
                                   .token = giver->token});
    run.adopted = giver->decided;
    while (giver->has_leftovers)
        finish(GIVER, OP_TRANSFER_SHED, (struct transfer_words){0});
}

static void end(void)
{
    outflow_end(run.sides[GIVER]->kv);
    finish(GIVER, OP_TRANSFER_END, (struct transfer_words){.count = run.adopted});
    finish(RECEIVER, OP_TRANSFER_END, (struct transfer_words){0});
}

/* With clients, one attempt in four is given up, at its last moment. */
static void move_all(uint64_t slice_bytes)
{
    while (state_of(GIVER)->first_slot < state_of(GIVER)->end_slot) {
        open_slice(slice_bytes);
        seal();
        if (run.has_clients && random_chance(&run.random, 1, 4)) {
            outflow_end(run.sides[GIVER]->kv);
            continue;
        }
        finish(GIVER, OP_TRANSFER_DECIDE, run.slice);
        adopt();
    }
    end();
}

static void test_all_types_arrive_as_they_were_while_clients_write(void **state)
{
    for (uint64_t seed = 1; seed <= 9; seed++) {
        run.level = seed <= 6 ? LEVEL_NEWEST : LEVEL_RECORDS - 1;
        random_seed(&run.random, seed);
        run.piece_size = seed % 2 == 0 ? 700 : 20000;
        for (int i = 0; i < 600; i++)
            act_as_client();
        run.has_clients = true;
        begin(0, SLOT_COUNT, seed % 3 == 0, "");
        move_all(4000);
        run.now_ns += 100 * NS_PER_S;
        for (int i = 0; i < 100; i++) {
            kv_test_tick(at(RECEIVER));
            kv_test_tick(at(MODEL));
            run.index++;
        }
        assert_int_equal(contents(run.sides[RECEIVER]->kv, KV_OWN), contents(run.sides[MODEL]->kv, KV_OWN));
        assert_true(kv_service.item_count(run.sides[RECEIVER]->kv) > 5);
        assert_int_equal(run.sides[GIVER]->kv->databases[0]->table->count, 0);
        assert_int_equal(stop(state) + start(state), 0);
    }
}

static unsigned below(struct random *random, unsigned bound)
{
    return (unsigned)random_below(random, bound);
}

enum { LARGE_ELEMENTS = 1500 };

/* Each takes two numbers. The first ones make the values, the next change a little, and the last replace much. */
static const char *const large_lines[] = {
    "HSET {a}:h f%u v%u",       "ZADD {a}:z %u m%u",     "SADD {a}:s m%u-%u",        "RPUSH {a}:l %u-%u",
    "XADD {a}:x * f%u v%u",     "SETRANGE {a}:b %u0 %u", "HDEL {a}:h f%u f%u",       "ZREMRANGEBYSCORE {a}:z %u 9",
    "LSET {a}:l %u %u",         "LPUSH {a}:l %u %u",     "XTRIM {a}:x MAXLEN 1%03u", "APPEND {a}:b %u-%u",
    "PEXPIRE {a}:b 9000%u%u",   "PEXPIRE {a}:h 9000%u%u", "LTRIM {a}:l %u -1",       "ZREMRANGEBYRANK {a}:z %u %u",
    "COPY {a}:z {a}:h REPLACE", "COPY {a}:b {a}:s REPLACE", "RENAME {a}:l {a}:x",    "SET {a}:b %u-%u",
    "DEL {a}:z"};
enum { MAKING_LINES = 6, SMALL_LINES = 14, LARGE_LINES = sizeof large_lines / sizeof *large_lines };

static const char *draw_of(struct random *random, unsigned count)
{
    static char line[80];
    unsigned which = below(random, count), one = below(random, LARGE_ELEMENTS), other = below(random, LARGE_ELEMENTS);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    snprintf(line, sizeof line, large_lines[which], one, other);
#pragma GCC diagnostic pop
    return line;
}

static const char *draw_making(struct random *random)
{
    return draw_of(random, MAKING_LINES);
}

static const char *draw_small_change(struct random *random)
{
    return draw_of(random, SMALL_LINES);
}

static const char *draw_any_change(struct random *random)
{
    return draw_of(random, random_chance(random, 1, 12) ? LARGE_LINES : SMALL_LINES);
}

static void test_only_the_changes_of_large_values_are_sent_while_writers_wait(void **state)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        random_seed(&run.random, seed);
        run.level = seed == 1 ? LEVEL_PATCHES - 1 : LEVEL_NEWEST;
        run.piece_size = 6000;
        run.draw = draw_making;
        for (int i = 0; i < MAKING_LINES * LARGE_ELEMENTS; i++)
            act_as_client();
        run.draw = seed <= 4 ? draw_small_change : draw_any_change;
        run.has_clients = true;
        begin(0, SLOT_COUNT, true, "");
        open_slice(UINT64_MAX);
        if (seed % 5 == 0)
            outflow_make_room(run.sides[GIVER]->kv);
        for (int i = 0; i < 20; i++)
            act_as_client();
        seal();
        finish(GIVER, OP_TRANSFER_DECIDE, run.slice);
        adopt();
        end();
        assert_int_equal(contents(run.sides[RECEIVER]->kv, KV_OWN), contents(run.sides[MODEL]->kv, KV_OWN));
        assert_true(seed == 1 ? run.closed_bytes > 100000 : seed > 4 || run.closed_bytes < 10000);
        assert_int_equal(stop(state) + start(state), 0);
    }
}

static void test_a_value_that_has_lost_fields_at_the_receiver_is_not_patched(void **state)
{
    (void)state;
    struct span piece;
    random_seed(&run.random, 1);
    run.draw = draw_making;
    for (int i = 0; i < 600; i++)
        act_as_client();
    assert_string_equal(update(GIVER, "HSET {a}:h short 1"), ":1|");
    assert_string_equal(update(GIVER, "HPEXPIRE {a}:h 500 FIELDS 1 short"), "*1|:1|");
    begin(0, SLOT_COUNT, true, "");
    open_slice(UINT64_MAX);
    run.now_ns += 2 * NS_PER_S;
    kv_test_tick(at(RECEIVER));
    assert_string_equal(update(GIVER, "HSET {a}:h new 1"), ":1|");
    assert_int_equal(outflow_read(run.sides[GIVER]->kv, run.piece_size, false, &piece), OUTFLOW_PIECE);
    assert_non_null(strstr(say_with(RECEIVER, OP_TRANSFER_PIECE, run.slice, piece), "-TRYAGAIN a large value"));
    outflow_end(run.sides[GIVER]->kv);
    move_all(UINT64_MAX);
    expect(at(RECEIVER), "HMGET {a}:h new short", "*2|$1|1|_|");
}

static void test_a_slice_is_known_to_be_in_two_states(void **state)
{
    (void)state;
    struct kv *giver = run.sides[GIVER]->kv, *behind = run.sides[MODEL]->kv;
    assert_string_equal(update(GIVER, "MSET a 1 b 2"), "+OK|");
    assert_string_equal(update(MODEL, "MSET a 1 b 2"), "+OK|");
    assert_true(kv_slots_build_some(giver) && kv_slots_build_some(behind));
    uint64_t bytes = kv_slots_count(giver, 0, 8192, SLOT_COUNT).bytes;
    begin(8192, SLOT_COUNT, true, "");
    open_slice(1 << 20);
    seal();
    assert_true(kv_slots_build_some(run.sides[RECEIVER]->kv));
    assert_true(bytes > 0 && kv_shard_hidden_bytes(run.sides[RECEIVER]->kv) == bytes);
    finish(GIVER, OP_TRANSFER_DECIDE, run.slice);
    assert_int_equal(kv_shard_hidden_bytes(giver), bytes);
    adopt();
    assert_int_equal(kv_shard_adopted_early_bytes(run.sides[RECEIVER]->kv, giver), 0);
    assert_int_equal(kv_shard_adopted_early_bytes(run.sides[RECEIVER]->kv, behind), bytes);
    end();
}

static void test_a_retired_shard_runs_no_script(void **state)
{
    (void)state;
    assert_string_equal(update(RECEIVER, "EVAL return(1) 0"), ":1|");
    run.number = 1;
    finish(RECEIVER, OP_TRANSFER_RETIRE, (struct transfer_words){0});
    assert_true(is_refusal(update(RECEIVER, "EVAL return(1) 0")));
}

/* The key a has a slot above the middle, and b one below. */
static void test_a_key_has_one_owner_at_most(void **state)
{
    (void)state;
    assert_string_equal(update(GIVER, "MSET a 1 b 2"), "+OK|");
    begin(8192, SLOT_COUNT, true, "");
    open_slice(1 << 20);
    assert_string_equal(update(GIVER, "INCR a"), ":2|");
    assert_int_equal(kv_service.item_count(run.sides[RECEIVER]->kv), 0);
    seal();
    assert_string_equal(update(GIVER, "INCR a"), "?moved 0/1/16384");
    assert_string_equal(update(GIVER, "INCR b"), ":3|");
    expect(at(GIVER), "GET a", "$1|2|");
    assert_true(is_refusal(kv_test_run(at(RECEIVER), "GET a")));
    finish(GIVER, OP_TRANSFER_DECIDE, run.slice);
    expect(at(GIVER), "GET a", "?moved 0/1/8192");
    assert_true(is_refusal(kv_test_run(at(RECEIVER), "GET a")));
    assert_int_equal(kv_service.item_count(run.sides[GIVER]->kv), 1);
    assert_int_equal(say(GIVER, OP_TRANSFER_END, (struct transfer_words){0})[0], '-');
    adopt();
    adopt();
    expect(at(RECEIVER), "GET a", "$1|2|");
    assert_int_equal(kv_shard_generation(&run.sides[RECEIVER]->kv->shard), 1);
    end();
}

static void test_a_closed_slice_opens_by_itself_and_cannot_be_decided_then(void **state)
{
    (void)state;
    assert_string_equal(update(GIVER, "SET a 1"), "+OK|");
    begin(0, SLOT_COUNT, true, "");
    open_slice(1 << 20);
    seal();
    run.now_ns += 62 * NS_PER_S;
    assert_string_equal(update(GIVER, "DEL a"), ":1|");
    assert_int_equal(say(GIVER, OP_TRANSFER_DECIDE, run.slice)[0], '-');
    end();
    assert_int_equal(run.sides[RECEIVER]->kv->databases[0]->table->count, 0);
    expect(at(GIVER), "DBSIZE", ":0|"); /* `default` is without shards again */
}

static void test_locks_records_and_functions_go_along(void **state)
{
    (void)state;
    uint64_t token = strtoull(update(GIVER, "LOCK.ACQUIRE a TTL 60000") + 1, NULL, 10);
    assert_string_equal(once(GIVER, "t", "INCR a"), ":1|");
    assert_string_equal(once(GIVER, "stays", "INCR b"), ":1|");
    assert_string_equal(update(GIVER, "CONFIGURE script-max-steps 123456"), "+OK|");
    assert_int_equal(update(GIVER, "SCRIPT LOAD return(7)")[0], '$');
    begin(8192, SLOT_COUNT, true, "");
    move_all(1 << 20);
    assert_string_equal(once(RECEIVER, "t", "INCR a"), ":1|");
    assert_string_equal(once(GIVER, "stays", "INCR b"), ":1|");
    assert_string_equal(once(GIVER, "t", "INCR c"), ":1|"); /* the record has gone */
    assert_string_equal(once(RECEIVER, "stays", "INCR d"), ":1|");
    assert_int_equal(run.sides[GIVER]->kv->lease_due_ns, SERVICE_NO_TICK);
    assert_string_equal(update(RECEIVER, "LOCK.ACQUIRE a TTL 60000"), "*-1|");
    assert_true(strtoull(update(RECEIVER, "LOCK.ACQUIRE d TTL 60000") + 1, NULL, 10) > token);
    assert_int_equal(run.sides[RECEIVER]->kv->settings[KV_SCRIPT_STEPS], 123456);
    assert_int_equal(kv_script_count(run.sides[RECEIVER]->kv), 1);

    begin(0, 8192, true, ""); /* now both tokens have two records */
    move_all(1 << 20);
    assert_string_equal(once(RECEIVER, "t", "INCR a"), ":1|");
    assert_string_equal(once(RECEIVER, "t", "INCR c"), ":1|");
    assert_string_equal(once(RECEIVER, "stays", "INCR b"), ":1|");
    assert_string_equal(once(RECEIVER, "stays", "INCR d"), ":1|");
}

static void test_a_prefix_takes_its_keys_without_a_tag(void **state)
{
    (void)state;
    for (int side = GIVER; side <= FOLLOWER; side += FOLLOWER) { /* only a shard gives a prefix away */
        kv_shard_assign(run.sides[side]->kv, 2, 0, SLOT_COUNT);
        run.sides[side]->kv->shard.sheds = false;
    }
    assert_string_equal(update(GIVER, "MSET job:1 1 job:2 2 job:{x} 3 other 4"), "+OK|");
    begin(0, SLOT_COUNT, false, "job:");
    open_slice(1 << 20);
    seal();
    finish(GIVER, OP_TRANSFER_DECIDE, run.slice);
    assert_true(is_refusal(kv_test_run(at(GIVER), "GET job:1")));
    adopt();
    end();
    restart(GIVER);
    assert_int_equal(kv_service.item_count(run.sides[GIVER]->kv), 2);
    expect(at(RECEIVER), "MGET job:1 job:2", "*2|$1|1|$1|2|");
    assert_true(is_refusal(kv_test_run(at(RECEIVER), "GET job:{x}")));
    assert_true(is_refusal(kv_test_run(at(GIVER), "GET job:1")));
    expect(at(GIVER), "MGET job:{x} other", "*2|$1|3|$1|4|");
}

static void test_pieces_of_one_byte_carry_a_key(void **state)
{
    (void)state;
    run.piece_size = 1;
    expect(at(GIVER), "SET key value", "+OK|");
    expect(at(FOLLOWER), "SET key value", "+OK|");
    begin(0, SLOT_COUNT, false, "");
    move_all(4000);
    expect(at(RECEIVER), "GET key", "$5|value|");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_all_types_arrive_as_they_were_while_clients_write, start, stop),
        cmocka_unit_test_setup_teardown(test_only_the_changes_of_large_values_are_sent_while_writers_wait, start, stop),
        cmocka_unit_test_setup_teardown(test_a_value_that_has_lost_fields_at_the_receiver_is_not_patched, start, stop),
        cmocka_unit_test_setup_teardown(test_a_slice_is_known_to_be_in_two_states, start, stop),
        cmocka_unit_test_setup_teardown(test_a_retired_shard_runs_no_script, start, stop),
        cmocka_unit_test_setup_teardown(test_a_key_has_one_owner_at_most, start, stop),
        cmocka_unit_test_setup_teardown(test_a_closed_slice_opens_by_itself_and_cannot_be_decided_then, start, stop),
        cmocka_unit_test_setup_teardown(test_locks_records_and_functions_go_along, start, stop),
        cmocka_unit_test_setup_teardown(test_locks_records_and_functions_go_along, start_before_records, stop),
        cmocka_unit_test_setup_teardown(test_a_prefix_takes_its_keys_without_a_tag, start, stop),
        cmocka_unit_test_setup_teardown(test_pieces_of_one_byte_carry_a_key, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
