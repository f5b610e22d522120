/* Settling who owns which keys (ownership.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "contract/text.h"
#include "node/backup/ownership.h"
#include "service/directory/directory_bytes.h"
#include "service/directory/directory_transfers.h"

enum { HALF = SLOT_COUNT / 2, CLAIMS_MAX = 16 };

static struct {
    struct heap *heap;
    struct directory directory;
    struct shard_claim claims[CLAIMS_MAX];
    uint32_t count;
    struct ownership out;
} test;

static const struct directory_group model = {.protocol = "raft", .service = "kv", .members = {1}, .member_count = 1};

static struct kv_shard *claim(uint32_t group, uint32_t first_slot, uint32_t end_slot, uint64_t generation)
{
    test.claims[test.count] = (struct shard_claim){
        group, .state = {.has_range = true, .first_slot = first_slot, .end_slot = end_slot, .generation = generation}};
    return &test.claims[test.count++].state;
}

static uint32_t begin_transfer(uint32_t giver, uint32_t first_slot, uint32_t end_slot, const char *prefix,
                               uint32_t receiver)
{
    struct directory_transfer transfer = {.giver = giver,
                                          .receiver = receiver,
                                          .first_slot = first_slot,
                                          .end_slot = end_slot,
                                          .prefix = key_prefix_of(span_string(prefix))};
    struct directory_group shard = model;
    char why[200];
    assert_null(directory_check_transfer(&test.directory, &transfer));
    assert_int_equal(directory_begin_transfer(&test.directory, &transfer, &shard, why, sizeof why), 0);
    return transfer.number;
}

static void transfer_whole(uint32_t giver, uint32_t first_slot, uint32_t end_slot, const char *prefix,
                           uint32_t receiver)
{
    uint32_t number = begin_transfer(giver, first_slot, end_slot, prefix, receiver);
    bool downward = directory_find_transfer(&test.directory, number)->downward;
    directory_end_transfer(&test.directory, number, downward ? first_slot : end_slot);
}

/* Shard 1 is listed with all slots, and `default` claims none. */
static int set_up(void **state)
{
    (void)state;
    memset(&test, 0, sizeof test);
    test.heap = heap_create_system(16 << 20);
    directory_init(&test.directory, test.heap);
    transfer_whole(0, 0, SLOT_COUNT, "", 0);
    (void)claim(0, 0, 0, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    heap_destroy_system(test.heap);
    return 0;
}

static void add_range(struct text *text, const struct key_prefix *prefix, uint32_t first_slot, uint32_t end_slot)
{
    char name[KEY_PREFIX_SIZE_MAX + 1] = "";
    memcpy(name, prefix->bytes, prefix->size);
    text_add(text, name);
    text_add_u64(text, first_slot);
    text_add(text, "-");
    text_add_u64(text, end_slot);
}

/* A share is "GROUP=SLOTS<SOURCE", where the source is a claim's group. Each outcome must make a sound directory. */
static void expect(const char *wanted)
{
    static uint8_t bytes[DIRECTORY_BYTES_MAX];
    char found[400];
    struct text text = text_begin(found, sizeof found);
    struct directory entered, decoded;
    directory_init(&entered, test.heap);
    directory_init(&decoded, test.heap);
    assert_true(ownership_settle(&test.directory, test.claims, test.count, test.heap, &test.out));
    assert_true(directory_copy(&entered, &test.directory) && ownership_enter(&test.out, &model, &entered));
    assert_true(directory_decode(span_of(bytes, directory_encode(&entered, bytes)), &decoded));
    for (const struct ownership_share *at = test.out.shares; at < test.out.shares + test.out.share_count; at++) {
        text_add(&text, at > test.out.shares ? " " : "");
        text_add_u64(&text, at->group);
        text_add(&text, "=");
        add_range(&text, &at->prefix, at->first_slot, at->end_slot);
        if (at->claim != OWNERSHIP_NONE) {
            text_add(&text, "<");
            text_add_u64(&text, test.claims[at->claim].group);
        }
    }
    for (uint32_t i = 0; i < test.out.gap_count; i++) {
        text_add(&text, " lost ");
        add_range(&text, &test.out.gaps[i].prefix, test.out.gaps[i].first_slot, test.out.gaps[i].end_slot);
    }
    if (wanted != NULL)
        assert_string_equal(found, wanted);
    directory_free(&entered);
    directory_free(&decoded);
}

static void the_higher_generation_wins_whatever_the_directory_says(void **state)
{
    (void)state;
    (void)claim(1, 0, SLOT_COUNT, 1);
    (void)claim(7, 12000, SLOT_COUNT, 3);
    expect("1=0-12000<1 3=12000-16384<7");
    assert_int_equal(test.out.generation, 4);
}

static void slots_that_nobody_claims_are_listed_and_go_to_the_receiver(void **state)
{
    (void)state;
    (void)begin_transfer(1, HALF, SLOT_COUNT, "", 0);
    (void)claim(1, 0, 10000, 5);
    expect("1=0-10000<1 2=10000-16384 lost 10000-16384");
    (void)claim(2, 12000, SLOT_COUNT, 3);
    expect("1=0-10000<1 2=10000-16384<2 lost 10000-12000");
}

static void a_sealed_slice_counts_if_it_was_decided_or_nobody_else_has_it(void **state)
{
    (void)state;
    uint32_t number = begin_transfer(1, HALF, SLOT_COUNT, "", 0);
    struct kv_shard *giver = claim(1, 0, SLOT_COUNT, 2);
    claim(2, 0, 0, 0)->transfer = (struct kv_transfer){
        number, .partner = 1, .downward = true, .attempt = 4, SLICE_SEALED, .slice_first = 12000, SLOT_COUNT};
    expect("1=0-16384<1");
    *giver = (struct kv_shard){.has_range = true, .end_slot = 12000, .generation = 3};
    expect("1=0-12000<1 2=12000-16384<2");
    (void)claim(1, 0, SLOT_COUNT, 2);
    test.claims[test.count - 1].is_spare = true;
    giver->transfer = (struct kv_transfer){number, .phase = SLICE_DECIDED, .decided = 4};
    expect("1=0-12000<1 2=12000-16384<2");
}

static void an_old_copy_fills_a_shard_that_is_lost(void **state)
{
    (void)state;
    transfer_whole(1, HALF, SLOT_COUNT, "", 0);
    (void)claim(1, 0, SLOT_COUNT, 1);
    expect("1=0-8192<1 2=8192-16384<1");
}

static void default_keeps_all_slots_or_none(void **state)
{
    (void)state;
    directory_init(&test.directory, test.heap);
    (void)begin_transfer(0, 0, SLOT_COUNT, "", 0);
    test.claims[0].state.end_slot = SLOT_COUNT;
    struct kv_shard *receiver = claim(1, 0, 0, 0);
    expect("0=0-16384<0");
    *receiver = (struct kv_shard){.has_range = true, .first_slot = HALF, .end_slot = SLOT_COUNT, .generation = 2};
    expect("3=0-8192<0 1=8192-16384<1");
}

static void a_running_shard_keeps_its_slots_and_gets_no_others(void **state)
{
    (void)state;
    transfer_whole(1, HALF, SLOT_COUNT, "", 0);
    (void)claim(1, 0, 6000, 2);
    test.claims[0].is_fixed = test.claims[1].is_fixed = true;
    (void)claim(2, 5000, 7000, 9);
    expect("1=0-6000<1 2=6000-16384<2 lost 7000-8192 lost 8192-16384");
}

static void a_prefix_ends_where_an_ordinary_shard_has_it_later(void **state)
{
    const struct key_prefix prefix = key_prefix_of(span_string("p:"));
    (void)state;
    transfer_whole(1, HALF, SLOT_COUNT, "", 0);
    transfer_whole(1, 0, HALF, "p:", 0);
    claim(1, 0, HALF, 3)->claims = (struct prefix_claims){1, {{prefix, SLOT_COUNT}}};
    struct kv_shard *upper = claim(2, HALF, SLOT_COUNT, 2);
    expect("1=0-8192<1 2=8192-16384<2 3=p:0-8192 lost p:0-8192");
    claim(3, 0, SLOT_COUNT, 4)->prefix = prefix;
    expect("1=0-8192<1 2=8192-16384<2 3=p:0-16384<3");
    upper->claims = (struct prefix_claims){1, {{prefix, 10000}}};
    upper->generation = 5;
    expect("1=0-8192<1 2=8192-16384<2 3=p:0-10000<3");
}

/* ---- against a model that remembers when each state got each slot ---- */

enum { SHARDS = 4, UNITS = 16, UNIT = SLOT_COUNT / UNITS, MOVES = 30 };

struct modelled {
    uint32_t first, end; /* in units */
    uint64_t generation;
    uint32_t got_at[UNITS];
};

static void move_unit(struct modelled shards[SHARDS], struct random *random, uint32_t time)
{
    uint32_t lower = (uint32_t)random_below(random, SHARDS - 1);
    bool downward = random_chance(random, 1, 2);
    struct modelled *giver = &shards[lower + !downward], *receiver = &shards[lower + downward];
    if (giver->end - giver->first == 1)
        return;
    uint32_t unit = downward ? --giver->end : giver->first++;
    *(downward ? &receiver->first : &receiver->end) = unit + !downward;
    receiver->got_at[unit] = time;
    giver->generation = receiver->generation =
        (giver->generation > receiver->generation ? giver->generation : receiver->generation) + 1;
}

static void check_unit(const struct modelled copies[SHARDS], uint32_t unit)
{
    const struct modelled *latest = NULL;
    bool is_lost = false;
    for (const struct modelled *at = copies; at < copies + SHARDS; at++)
        if (unit >= at->first && unit < at->end && (latest == NULL || at->got_at[unit] > latest->got_at[unit]))
            latest = at;
    for (uint32_t i = 0; i < test.out.gap_count; i++)
        is_lost |= unit * UNIT >= test.out.gaps[i].first_slot && unit * UNIT < test.out.gaps[i].end_slot;
    const struct ownership_share *share = test.out.shares;
    while (share->end_slot <= unit * UNIT)
        share++;
    assert_int_equal(is_lost, latest == NULL);
    if (latest != NULL)
        assert_int_equal(share->claim, 1 + (latest - copies));
}

static void each_slot_goes_to_the_state_that_got_it_last(void **state)
{
    (void)state;
    for (uint32_t shard = SHARDS - 1; shard > 0; shard--)
        transfer_whole(1, shard * (SLOT_COUNT / SHARDS), (shard + 1) * (SLOT_COUNT / SHARDS), "", 0);
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct random random;
        random_seed(&random, seed);
        struct modelled shards[SHARDS], copies[SHARDS];
        for (uint32_t i = 0; i < SHARDS; i++)
            copies[i] = shards[i] = (struct modelled){i * UNITS / SHARDS, (i + 1) * UNITS / SHARDS, .generation = 1};
        for (uint32_t time = 1; time <= MOVES; time++) {
            move_unit(shards, &random, time);
            uint32_t copied = (uint32_t)random_below(&random, 3 * SHARDS);
            if (copied < SHARDS)
                copies[copied] = shards[copied];
        }
        test.count = 1;
        for (uint32_t i = 0; i < SHARDS; i++)
            (void)claim(i == 0 ? 1 : SHARDS + 1 - i, copies[i].first * UNIT, copies[i].end * UNIT,
                        copies[i].generation);
        expect(NULL);
        for (uint32_t unit = 0; unit < UNITS; unit++)
            check_unit(copies, unit);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_higher_generation_wins_whatever_the_directory_says),
        TEST(slots_that_nobody_claims_are_listed_and_go_to_the_receiver),
        TEST(a_sealed_slice_counts_if_it_was_decided_or_nobody_else_has_it),
        TEST(an_old_copy_fills_a_shard_that_is_lost),
        TEST(default_keeps_all_slots_or_none),
        TEST(a_running_shard_keeps_its_slots_and_gets_no_others),
        TEST(a_prefix_ends_where_an_ordinary_shard_has_it_later),
        TEST(each_slot_goes_to_the_state_that_got_it_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
