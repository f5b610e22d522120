/* Jobs of several ranks: crashes at every step, lost and rotten disks, and files that do not belong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/test_seed.h"
#include "lib/checkpoints/rank_job_testing.h"

enum { STATE_BYTES_MAX = 8 * BLOCK };

struct outcome {
    int error;
    char why[LOCKSTEP_WHY_SIZE], logged[LOCKSTEP_WHY_SIZE];
    uint64_t restored, reported; /* steps */
    bool wrong;                  /* the restored bytes are not those of that step */
    uint64_t written_blocks;     /* for the last checkpoint */
};

/* A run restores, and then takes a checkpoint after each step up to `until`. */
static struct job {
    uint32_t count, parity, keep;
    uint32_t per_machine; /* 0: all on one */
    bool threads;
    bool still; /* the steps change nothing but their counter */
    uint64_t until;
} job;

static struct test_disk disks[RANKS], saved[RANKS];
static struct test_post post = {.lock = PTHREAD_MUTEX_INITIALIZER};
static struct outcome outcomes[RANKS];
static struct random chance;

/* The size differs from rank to rank, and grows and shrinks. Each step changes a third of the blocks. */
static size_t state_at(uint32_t rank, uint64_t step, uint8_t *out)
{
    step = job.still ? 0 : step;
    size_t size = (1 + rank % 3 + step % 3) * BLOCK + rank;
    for (size_t i = 0; i < size; i++)
        out[i] = (uint8_t)(i * 7 + rank * 31 + (step + (i + BLOCK / 2) / BLOCK) / 3 * 101);
    return size;
}

static void remember(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)level;
    snprintf(((struct outcome *)context)->logged, LOCKSTEP_WHY_SIZE, "%s", sentence);
}

static int compute(struct lockstep_checkpoints *checkpoints, uint32_t rank, struct outcome *outcome)
{
    uint8_t state[STATE_BYTES_MAX], expected[STATE_BYTES_MAX];
    uint64_t step = 0;
    size_t size = 0;
    (void)lockstep_checkpoints_region_size(checkpoints, 7, &size);
    lockstep_checkpoints_protect(checkpoints, 7, state, size);
    lockstep_checkpoints_protect(checkpoints, 0, &step, sizeof step);
    int result = lockstep_checkpoints_restore(checkpoints, outcome->why, sizeof outcome->why);
    outcome->restored = outcome->reported = step;
    outcome->wrong = result == 1 && (size != state_at(rank, step, expected) || memcmp(state, expected, size) != 0);
    while (result >= 0 && step++ < job.until) {
        struct lockstep_checkpoints_figures figures = {.size = sizeof figures};
        lockstep_checkpoints_protect(checkpoints, 7, state, state_at(rank, step, state));
        result = lockstep_checkpoints_take(checkpoints, outcome->why, sizeof outcome->why);
        memset(state, 0xEE, sizeof state);
        if (job.threads)
            (void)lockstep_checkpoints_due(checkpoints);
        if (result == 0)
            result = lockstep_checkpoints_wait(checkpoints, outcome->why, sizeof outcome->why);
        if (result == 0)
            outcome->reported = step;
        lockstep_checkpoints_figures(checkpoints, &figures);
        outcome->written_blocks = figures.written_bytes / BLOCK;
        if (result < 0 && disks[0].survives && step < job.until)
            result = 0; /* the program goes on, and tries again after the next step */
    }
    return result < 0 ? result : 0;
}

static void *run_rank(void *context)
{
    struct test_rank *me = context;
    struct outcome *outcome = &outcomes[me->rank];
    struct lockstep_checkpoints *checkpoints;
    char directory[16], machine[16];
    snprintf(directory, sizeof directory, "disk%u", me->rank);
    snprintf(machine, sizeof machine, "machine%u", job.per_machine != 0 ? me->rank / job.per_machine : 0);
    struct lockstep_ranks ranks = {me->rank, job.count, job.threads, me, post_exchange, post_leave};
    struct lockstep_checkpoints_options options = {sizeof options, directory, &ranks, job.parity, job.keep, 0,
                                                   machine,        remember,  outcome};
    outcome->error = checkpoints_open_on(&(struct checkpoints_disk){&test_files, me->disk, BLOCK}, "job", &options,
                                         &checkpoints, outcome->why, sizeof outcome->why);
    if (outcome->error == 0)
        outcome->error = compute(checkpoints, me->rank, outcome);
    lockstep_checkpoints_close(checkpoints);
    return NULL;
}

/* Returns the newest step that any rank was told is whole. Failures that were planted apply to this run alone. */
static uint64_t run(uint64_t until)
{
    pthread_t threads[RANKS];
    uint64_t reported = 0;
    job.until = until;
    for (uint32_t i = 0; i < job.count; i++) {
        outcomes[i] = (struct outcome){0};
        post.ranks[i].gone = false;
        disks[i].steps = 0;
    }
    for (uint32_t i = 0; i < job.count; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, run_rank, &post.ranks[i]), 0);
    for (uint32_t i = 0; i < job.count; i++)
        pthread_join(threads[i], NULL);
    for (uint32_t i = 0; i < job.count; i++) {
        assert_false(outcomes[i].wrong);
        reported = outcomes[i].reported > reported ? outcomes[i].reported : reported;
        disks[i].fails_at = NEVER;
        disks[i].dead = disks[i].survives = false;
    }
    return reported;
}

/* Returns the step from which all ranks have continued. */
static uint64_t run_well(uint64_t until)
{
    run(until);
    for (uint32_t i = 0; i < job.count; i++) {
        if (outcomes[i].error != 0)
            fail_msg("rank %u: %s", i, outcomes[i].why);
        assert_int_equal(outcomes[i].restored, outcomes[0].restored);
    }
    return outcomes[0].restored;
}

static void assert_says(const char *sentence, const char *text)
{
    if (strstr(sentence, text) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", text, sentence);
}

/* All ranks give the same reason, and no file that was there has changed. */
static void assert_refused(int error, const char *text)
{
    static struct test_disk before[RANKS];
    memcpy(before, disks, job.count * sizeof *disks);
    run(9);
    for (uint32_t i = 0; i < job.count; i++) {
        assert_int_equal(outcomes[i].error, error);
        assert_says(outcomes[i].why, text);
        for (int f = 0; f < FILES; f++)
            if (before[i].files[f].name[0] != '\0')
                assert_memory_equal(&before[i].files[f], &disks[i].files[f], sizeof before[i].files[f]);
    }
}

static void lose(uint32_t rank)
{
    disks[rank] = (struct test_disk){.fails_at = NEVER};
}

static void lose_all_of(uint32_t mask)
{
    for (uint32_t i = 0; i < job.count; i++)
        if (mask >> i & 1)
            lose(i);
}

static void begin(struct job wanted)
{
    job = wanted;
    lose_all_of(UINT32_MAX);
}

static void save(void)
{
    memcpy(saved, disks, job.count * sizeof *disks);
}

static void go_back(void)
{
    memcpy(disks, saved, job.count * sizeof *disks);
}

/* ---- crashes ---- */

/* After a crash: the processes were only killed, or all unsynced writes are lost, or some are. */
static void suffer(int kind)
{
    for (uint32_t i = 0; i < job.count && kind > 0; i++)
        disk_lose_power(&disks[i], kind == 1 ? NULL : &chance);
}

/* Crashes a run from the saved disks at every step of every rank, and of all ranks at once. Then up to `losses`
 * directories go. The next run must continue from the last step that was reported or the one after, and go on well. */
static void crash_everywhere(uint64_t from, uint64_t until, uint32_t losses)
{
    int steps = 0, went_ahead = 0;
    go_back();
    run_well(until);
    for (uint32_t i = 0; i < job.count; i++)
        steps = disks[i].steps > steps ? disks[i].steps : steps;
    assert_true(steps > 5);
    for (int trial = 0; trial < steps * 3 * (int)(job.count + 1); trial++) {
        uint32_t victim = (uint32_t)(trial / 3 / steps);
        go_back();
        for (uint32_t i = 0; i < job.count; i++)
            disks[i].fails_at = i == victim || victim == job.count ? trial / 3 % steps : NEVER;
        uint64_t reported = run(until);
        reported = reported > from ? reported : from;
        suffer(trial % 3);
        for (uint32_t i = 0; i < losses; i++)
            if (random_chance(&chance, 3, 4))
                lose((uint32_t)random_below(&chance, job.count));
        uint64_t restored = run_well(until + 1);
        assert_in_range(restored, reported, reported + 1);
        went_ahead += restored > reported;
        if (trial % 8 == 0) {
            suffer(1);
            lose_all_of((1U << job.parity) - 1);
            assert_int_equal(run_well(0), until + 1);
        }
    }
    assert_true(went_ahead > 0 || until == from);
}

static void a_process_alone_survives_a_crash_at_every_step(void **state)
{
    (void)state;
    begin((struct job){.count = 1});
    save();
    crash_everywhere(0, 5, 0);
}

/* With keep = 1 the second checkpoint drops the only other one, and the third uses its slots. */
static void a_job_survives_a_crash_at_every_step_and_then_a_lost_directory(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1, .keep = 1});
    save();
    crash_everywhere(0, 3, 1);
}

static void a_repair_survives_a_crash_at_every_step(void **state)
{
    (void)state;
    begin((struct job){.count = 4, .parity = 2});
    run_well(2);
    lose(1);
    struct test_file *blocks = disk_find(&disks[2], ".blocks");
    blocks->durable.size = blocks->now.size /= 2;
    save();
    crash_everywhere(2, 2, 0);
}

static void a_checkpoint_that_fails_at_any_step_fails_for_all_and_the_next_one_works(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1, .keep = 1});
    run_well(1);
    save();
    run_well(2);
    int failures = 0;
    for (int steps = disks[1].steps, trial = 2; trial < 2 * steps; trial++) {
        bool again = trial % 2 == 1;
        go_back();
        disks[0].survives = disks[1].survives = true;
        disks[1].fails_at = trial / 2;
        uint64_t reported = run(again ? 3 : 2);
        assert_int_equal(outcomes[0].error, outcomes[1].error);
        assert_true(!again || reported == 3);
        if (outcomes[0].error != 0) {
            assert_says(outcomes[0].why, "rank 1: cannot ");
            assert_says(outcomes[0].why, " disk1/");
            failures++;
        }
        suffer(2);
        lose(2);
        assert_in_range(run_well(0), reported, again ? 3 : 2);
    }
    assert_true(failures > 5);
}

static void a_checkpoint_that_fails_midway_gives_its_space_back_on_all_ranks(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1});
    run_well(1);
    save();
    disks[1].survives = true;
    disks[1].fails_at = 2; /* the second block */
    run(2);
    for (uint32_t i = 0; i < job.count; i++) {
        assert_int_equal(outcomes[i].error, LOCKSTEP_ERROR_NO_SPACE);
        assert_int_equal(disk_find(&disks[i], ".blocks")->now.size, disk_find(&saved[i], ".blocks")->now.size);
    }
    assert_int_equal(run_well(3), 1);
}

/* ---- lost directories ---- */

static void any_m_directories_may_be_lost_and_no_more(void **state)
{
    (void)state;
    begin((struct job){.count = 6, .parity = 2, .threads = true});
    run_well(4);
    save();
    for (uint32_t mask = 0; mask < 64; mask++) {
        if (__builtin_popcount(mask) > 3)
            continue;
        go_back();
        lose_all_of(mask);
        if (__builtin_popcount(mask) == 3) {
            assert_refused(LOCKSTEP_ERROR_CORRUPT, ".whole is missing; 3 ranks of its group");
            continue;
        }
        assert_int_equal(run_well(0), 4);
        lose_all_of(mask & 3 ? mask & 12 ? 48 : 12 : 3); /* the repair has restored the parity too */
        assert_int_equal(run_well(0), 4);
    }
}

static void a_machine_may_be_lost_with_all_its_ranks(void **state)
{
    (void)state;
    begin((struct job){.count = 12, .parity = 1, .per_machine = 4});
    for (uint32_t machine = 0; machine < 3; machine++) {
        assert_int_equal(run_well(machine + 1), machine);
        lose_all_of(15U << 4 * machine);
    }
    assert_int_equal(run_well(0), 3);
    assert_says(outcomes[8].logged, "checkpoint 3 was repaired from parity");
    job.parity = 3;
    assert_refused(LOCKSTEP_ERROR_INVALID, "takes at least 4 machines");
    job.parity = 1;
    job.per_machine = 8;
    assert_refused(LOCKSTEP_ERROR_INVALID, "there are 2, and one has 8 of the 12 ranks");
}

static void the_groups_and_the_parity_may_change_between_runs(void **state)
{
    (void)state;
    begin((struct job){.count = 19, .parity = 1, .still = true});
    run_well(1);
    lose(18);
    job.parity = 3;
    job.per_machine = 3;
    assert_int_equal(run_well(2), 1);
    lose_all_of(0x1FFU << 3);
    job.parity = 0;
    assert_int_equal(run_well(3), 2);
    job.keep = 1;
    run_well(4);
    lose(5);
    assert_refused(LOCKSTEP_ERROR_CORRUPT, "is missing, and no other rank has parity for it");
}

static void only_changed_blocks_and_their_parity_are_written(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1, .still = true});
    run_well(1);
    assert_int_equal(outcomes[2].written_blocks, 5 + 3);
    for (uint64_t step = 2; step < 12; step += 3) {
        run_well(step);
        for (uint32_t i = 0; i < job.count; i++)
            assert_int_equal(outcomes[i].written_blocks, 1 + 1);
    }
    assert_int_equal(disk_find(&disks[2], ".blocks")->now.size, (8 + 2 * 2) * BLOCK);
    assert_null(disk_find(&disks[2], "job.2.9."));
    assert_non_null(disk_find(&disks[2], "job.2.10."));
}

/* More are there after a crash just before the oldest was dropped, or when `keep` has been lowered for a full disk. */
static void checkpoints_beyond_keep_make_room_for_the_next(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1, .keep = 3, .still = true});
    run_well(3);
    size_t size = disk_find(&disks[2], ".blocks")->now.size;
    job.keep = 2;
    run_well(0);
    assert_non_null(disk_find(&disks[2], "job.2.1."));
    save();
    run_well(4);
    assert_int_equal(disk_find(&disks[2], ".blocks")->now.size, size);
    assert_non_null(disk_find(&disks[2], "job.2.3."));
    job.keep = 1;
    crash_everywhere(3, 4, 1);
}

/* ---- damage ---- */

static void rot_on_every_disk_is_repaired_stripe_by_stripe(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1});
    run_well(1);
    for (uint32_t i = 0; i < job.count; i++)
        disk_find(&disks[i], ".blocks")->now.bytes[BLOCK + 5] ^= 1;
    assert_int_equal(run_well(0), 1);
    assert_says(outcomes[1].logged, "disk1/job.1.blocks is damaged at byte 128 (wrong checksum)");
    assert_int_equal(run_well(0), 1);
    assert_string_equal(outcomes[1].logged, "");
}

static void any_damaged_byte_of_a_manifest_leads_to_the_checkpoint_before(void **state)
{
    (void)state;
    begin((struct job){.count = 1});
    run_well(2);
    save();
    for (size_t i = 0, size = disk_find(&disks[0], "job.0.2.")->now.size; i < 2 * size; i++) {
        go_back();
        struct contents *manifest = &disk_find(&disks[0], "job.0.2.")->now;
        if (i < size)
            manifest->bytes[i] ^= 0x10;
        else
            manifest->size = i - size;
        assert_int_equal(run_well(0), 1);
        assert_says(outcomes[0].logged,
                    ".whole is damaged, and no other rank has parity for it; going back to checkpoint 1");
    }
    run_well(2);
    assert_null(disk_find(&disks[0], "job.0.2."));
    assert_non_null(disk_find(&disks[0], "job.0.1."));
    assert_int_equal(run_well(0), 2);
    disk_find(&disks[0], ".blocks")->now.size = 0;
    assert_refused(LOCKSTEP_ERROR_CORRUPT, "checkpoint 3 cannot be restored: disk0/job.0.blocks is missing or empty");
    disk_find(&disks[0], ".blocks")->now.size = BLOCK;
    assert_refused(LOCKSTEP_ERROR_CORRUPT, "checkpoint 3 cannot be restored: disk0/job.0.blocks is damaged");
    disk_find(&disks[0], "job.0.3.")->name[0] = disk_find(&disks[0], "job.0.1.")->name[0] = '\0';
    assert_refused(LOCKSTEP_ERROR_CORRUPT, "disk0/job.0.blocks holds data, but no rank has a .whole file");
}

/* Checkpoint 3 is beyond repair, 2 is restored, and 1 is surplus. Whichever step of the next one fails, 2 stays. */
static void a_failure_after_dropping_the_surplus_spares_the_only_good_checkpoint(void **state)
{
    (void)state;
    begin((struct job){.count = 2, .keep = 3});
    run_well(3);
    struct test_file *manifest = disk_find(&disks[1], "job.1.3.");
    manifest->durable.bytes[20] = manifest->now.bytes[20] ^= 1;
    job.keep = 1;
    save();
    assert_int_equal(run_well(3), 2);
    for (int steps = disks[0].steps, step = 1; step < steps; step++) {
        go_back();
        disks[0].survives = true;
        disks[0].fails_at = step;
        uint64_t reported = run(3);
        suffer(2);
        assert_in_range(run_well(0), reported > 2 ? reported : 2, 3);
    }
}

static void blocks_without_manifests_are_kept_until_those_are_back(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1});
    run_well(1);
    lose(0);
    static struct test_file away[2];
    struct test_file *manifests[] = {disk_find(&disks[1], ".whole"), disk_find(&disks[2], ".whole")};
    for (int i = 0; i < 2; i++) {
        away[i] = *manifests[i];
        memset(manifests[i], 0, sizeof *manifests[i]);
    }
    assert_refused(LOCKSTEP_ERROR_CORRUPT, "disk1/job.1.blocks holds data, but no rank has a .whole file");
    for (int i = 0; i < 2; i++)
        *manifests[i] = away[i];
    assert_int_equal(run_well(0), 1);
}

/* Only rank 0 has made checkpoint 2 whole. While its disk is away, the others write another checkpoint 2. */
static void a_disk_that_was_away_does_not_mix_two_checkpoints_of_one_number(void **state)
{
    (void)state;
    static struct test_disk away;
    begin((struct job){.count = 3, .parity = 1});
    run_well(2);
    disk_find(&disks[1], "job.1.2.")->name[0] = disk_find(&disks[2], "job.2.2.")->name[0] = '\0';
    away = disks[0];
    lose(0);
    assert_int_equal(run_well(2), 1);
    disks[0] = away;
    assert_int_equal(run_well(0), 2);
    assert_says(outcomes[0].logged, "checkpoint 2");
    lose(1);
    assert_int_equal(run_well(3), 2);
}

static void foreign_files_are_refused_by_name(void **state)
{
    (void)state;
    begin((struct job){.count = 3, .parity = 1});
    run_well(1);
    save();
    begin(job);
    run_well(1);
    disks[1] = saved[1];
    assert_refused(LOCKSTEP_ERROR_WRONG_CLUSTER, "rank 1: disk1/job.1.1.");
    go_back();
    job.count = 2;
    assert_refused(LOCKSTEP_ERROR_WRONG_CLUSTER, "is of a job with 3 ranks, and this one has 2");
    job.count = 3;
    for (uint32_t i = 0; i < job.count; i++)
        disks[i] = saved[(i + 1) % job.count];
    assert_refused(LOCKSTEP_ERROR_WRONG_CLUSTER, "give each rank the directory that it had before");
    go_back();
    disks[1] = saved[2];
    disks[2] = saved[1];
    assert_refused(LOCKSTEP_ERROR_CORRUPT, "rank 1: it has no checkpoint of its own, but has found disk1/job.2.1.");
    go_back();
    struct contents *manifest = &disk_find(&disks[2], ".whole")->now;
    manifest->bytes[8] = 2;
    store_u32(manifest->bytes + manifest->size - 4, crc32c(0, manifest->bytes, manifest->size - 4));
    assert_refused(LOCKSTEP_ERROR_VERSION, ".whole has a later format");
    *manifest = disk_find(&disks[0], ".whole")->now;
    assert_refused(LOCKSTEP_ERROR_WRONG_CLUSTER, "was written under another name, by rank 0");
}

/* Stored checkpoints must stay readable: other bytes need a new RANK_MANIFEST_VERSION, and a reader of the old one. */
static void the_files_have_the_bytes_of_version_1(void **state)
{
    (void)state;
    uint32_t crc = 0;
    begin((struct job){.count = 4, .parity = 2, .keep = 1});
    run_well(2);
    for (uint32_t i = 0; i < job.count; i++) {
        struct contents *blocks = &disk_find(&disks[i], ".blocks")->now,
                        *manifest = &disk_find(&disks[i], ".whole")->now;
        store_u64(manifest->bytes + 16, 0); /* job and id are random */
        store_u64(manifest->bytes + 32, 0);
        crc = crc32c(crc32c(crc, blocks->bytes, blocks->size), manifest->bytes, manifest->size - 4);
    }
    assert_int_equal(crc, 0x3D2E460C);
}

int main(int argc, char **argv)
{
    random_seed(&chance, test_seed("rank_set_test"));
    for (uint32_t i = 0; i < RANKS; i++)
        post.ranks[i] = (struct test_rank){&post, &disks[i], i, .woken = PTHREAD_COND_INITIALIZER};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_process_alone_survives_a_crash_at_every_step),
        cmocka_unit_test(a_job_survives_a_crash_at_every_step_and_then_a_lost_directory),
        cmocka_unit_test(a_repair_survives_a_crash_at_every_step),
        cmocka_unit_test(a_checkpoint_that_fails_at_any_step_fails_for_all_and_the_next_one_works),
        cmocka_unit_test(a_checkpoint_that_fails_midway_gives_its_space_back_on_all_ranks),
        cmocka_unit_test(any_m_directories_may_be_lost_and_no_more),
        cmocka_unit_test(a_machine_may_be_lost_with_all_its_ranks),
        cmocka_unit_test(the_groups_and_the_parity_may_change_between_runs),
        cmocka_unit_test(only_changed_blocks_and_their_parity_are_written),
        cmocka_unit_test(checkpoints_beyond_keep_make_room_for_the_next),
        cmocka_unit_test(rot_on_every_disk_is_repaired_stripe_by_stripe),
        cmocka_unit_test(any_damaged_byte_of_a_manifest_leads_to_the_checkpoint_before),
        cmocka_unit_test(a_failure_after_dropping_the_surplus_spares_the_only_good_checkpoint),
        cmocka_unit_test(blocks_without_manifests_are_kept_until_those_are_back),
        cmocka_unit_test(a_disk_that_was_away_does_not_mix_two_checkpoints_of_one_number),
        cmocka_unit_test(foreign_files_are_refused_by_name),
        cmocka_unit_test(the_files_have_the_bytes_of_version_1),
    };
    cmocka_set_test_filter(argc > 1 ? argv[1] : "*");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
