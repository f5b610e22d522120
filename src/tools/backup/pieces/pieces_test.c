/* Pieces in real files: every loss, every flipped bit and every cut, repair, and the seals. */
#define _GNU_SOURCE
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/heap_system.h"

/* A sync of this file hangs. Time passes only while one does, so no other call can take too long. */
static atomic_int hanging_file = -1, seconds_waited, hangs_for_s;
static _Atomic(pthread_mutex_t *) hanging_worker;
static atomic_bool is_hanging;

static int sync_or_hang(int file)
{
    if (file == hanging_file) {
        for (is_hanging = true; file == hanging_file && seconds_waited < hangs_for_s;)
            usleep(1000);
        is_hanging = false;
    }
    return fdatasync(file);
}

static int wait_a_second(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until)
{
    (void)condition, (void)until;
    bool passes = is_hanging && mutex == hanging_worker;
    seconds_waited += passes;
    pthread_mutex_unlock(mutex);
    usleep(100);
    pthread_mutex_lock(mutex);
    return passes ? ETIMEDOUT : 0;
}

#define fdatasync sync_or_hang
#define pthread_cond_timedwait wait_a_second
#include "tools/backup/pieces/watched.c"
#undef fdatasync

#include "tools/backup/pieces/pieces_lost.c"
#include "tools/backup/pieces/pieces_open.c"
#include "tools/backup/pieces/pieces_read.c"
#include "tools/backup/pieces/pieces_write.c"
#include "tools/backup/pieces/secret.c"

enum { K = 3, M = 2, COUNT = K + M, SAVES = 3, FILE_SIZE_MAX = 1024 };
static const uint32_t SIZES[SAVES] = {100, 17, 62};
static const struct secret SECRET = {.kind = SECRET_KEY, .bytes = "a key of thirty-two bytes, or so"};

static struct heap *heap;
static jmp_buf refused;
static bool may_refuse;
static char refusal[PIECES_TEXT_SIZE], warning[PIECES_TEXT_SIZE], folder[PATH_MAX - 10], names[COUNT][PATH_MAX];
static struct backup_paths paths;
static uint8_t key[SECRET_KEY_SIZE], whole[COUNT][FILE_SIZE_MAX];
static size_t ends[SAVES]; /* of each save, in a piece */

struct heap *moving_heap(void)
{
    return heap;
}

void moving_leaves(const char *sentence)
{
    (void)sentence;
}

void moving_fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(refusal, sizeof refusal, format, arguments);
    va_end(arguments);
    if (!may_refuse)
        fail_msg("%s", refusal);
    longjmp(refused, 1);
}

void moving_warn(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(warning, sizeof warning, format, arguments);
    va_end(arguments);
}

void moving_require_memory(bool enough)
{
    assert_true(enough);
}

/* ---- files ---- */

/* In place, because a file system may sync a file that is emptied and written again. */
static void set_file(uint32_t number, const uint8_t *bytes, size_t size)
{
    int file = open(names[number], O_WRONLY | O_CREAT, 0600);
    assert_true(write(file, bytes, size) == (ssize_t)size && ftruncate(file, (off_t)size) == 0 && close(file) == 0);
}

static size_t get_file(uint32_t number, uint8_t out[FILE_SIZE_MAX])
{
    int file = open(names[number], O_RDONLY);
    ssize_t size = read(file, out, FILE_SIZE_MAX);
    assert_true(size >= 0 && close(file) == 0);
    return (size_t)size;
}

static int make_whole(void **state)
{
    (void)state;
    for (uint32_t number = 0; number < COUNT; number++)
        set_file(number, whole[number], ends[SAVES - 1]);
    return 0;
}

static void flip(uint32_t number, size_t at)
{
    uint8_t bytes[FILE_SIZE_MAX];
    size_t size = get_file(number, bytes);
    bytes[at] ^= (uint8_t)(1u << at % 8);
    set_file(number, bytes, size);
}

/* ---- saving and reading ---- */

static uint8_t byte_of(uint32_t save, uint32_t at)
{
    return (uint8_t)(save * 101 + at * 7);
}

static void save(struct pieces *pieces, uint32_t number)
{
    const struct stripe stripe = pieces_next(pieces, SIZES[number], false);
    for (uint32_t at = 0; at < stripe.size; at++)
        pieces->bytes[at] = byte_of(number, at);
    secret_seal(key, &stripe, pieces->bytes);
    pieces_write(pieces, &stripe);
    pieces_commit(pieces);
    ends[number] = pieces->saved.offset;
}

struct outcome {
    uint32_t saves, whole;
    bool damaged;
};

static struct outcome scan(struct pieces *pieces)
{
    struct outcome out = {0};
    struct stripe_place place = STRIPE_FIRST;
    uint8_t plain[FILE_SIZE_MAX];
    for (struct stripe stripe; pieces->label.k > 0 && pieces_scan(pieces, &place, &stripe);) {
        assert_true(stripe.is_mark || secret_unseal(key, &stripe, pieces->bytes, plain));
        for (uint32_t at = 0; at + SEAL_SIZE < stripe.size; at++)
            assert_int_equal(plain[at], byte_of(out.saves, at));
        out.saves += stripe.is_mark;
    }
    out.whole = pieces_whole_count(pieces);
    out.damaged = pieces->damaged;
    return out;
}

static struct outcome outcome_of(const struct backup_paths *named)
{
    struct pieces *pieces = pieces_open(named, O_RDONLY, -1);
    struct outcome out = scan(pieces);
    pieces_close(pieces);
    return out;
}

static void assert_restores(uint32_t whole_count)
{
    struct outcome outcome = outcome_of(&paths);
    assert_true(outcome.saves == SAVES && !outcome.damaged);
    assert_int_equal(outcome.whole, whole_count);
}

static bool repairs(void)
{
    struct pieces *volatile pieces = pieces_open(&paths, O_RDWR, -1);
    assert_false(scan(pieces).damaged);
    may_refuse = true;
    if (setjmp(refused) == 0) {
        pieces_repair(pieces);
        refusal[0] = '\0';
    }
    may_refuse = false;
    pieces_close(pieces);
    return refusal[0] == '\0';
}

static void assert_files_are_whole(void)
{
    uint8_t bytes[FILE_SIZE_MAX];
    for (uint32_t number = 0; number < COUNT; number++) {
        assert_int_equal(get_file(number, bytes), ends[SAVES - 1]);
        assert_memory_equal(bytes, whole[number], ends[SAVES - 1]);
    }
}

/* ---- tests ---- */

static void any_k_pieces_restore_in_any_order_and_fewer_are_damage(void **state)
{
    (void)state;
    for (uint32_t set = 1; set < 1u << COUNT; set++) {
        struct backup_paths named = {0};
        for (uint32_t i = 0; i < COUNT; i++)
            if ((set >> (set + 2 * i) % COUNT & 1) != 0)
                named.list[named.count++] = names[(set + 2 * i) % COUNT];
        struct outcome outcome = outcome_of(&named);
        assert_int_equal(outcome.saves, named.count >= K ? SAVES : 0);
        assert_int_equal(outcome.damaged, named.count < K);
    }
}

static void every_flipped_bit_is_found_and_never_passes_for_a_torn_end(void **state)
{
    for (size_t at = 0; at < ends[SAVES - 1]; at++) {
        (void)make_whole(state);
        for (uint32_t count = 1; count <= COUNT; count++) {
            flip((uint32_t)(at + count) % COUNT, at);
            struct outcome outcome = outcome_of(&paths);
            assert_true(count > M || (outcome.saves == SAVES && outcome.whole == COUNT - count));
            assert_true(outcome.saves == SAVES || outcome.damaged || (at < PIECE_HEAD_SIZE && count == COUNT));
        }
    }
}

static void a_cut_of_all_pieces_is_a_torn_end_and_one_of_some_is_damage(void **state)
{
    for (size_t size = 0; size < ends[SAVES - 1]; size++) {
        uint32_t saves = (size >= ends[0] ? 1u : 0u) + (size >= ends[1] ? 1u : 0u);
        bool lacks_only_mark = size >= ends[SAVES - 1] - BLOCK_HEAD_SIZE;
        (void)make_whole(state);
        for (uint32_t count = 1; count <= COUNT; count++) {
            set_file(count - 1, whole[count - 1], size);
            struct outcome outcome = outcome_of(&paths);
            assert_int_equal(outcome.damaged, count > M && count < COUNT && !lacks_only_mark);
            assert_int_equal(outcome.saves == SAVES, count <= M || (count < COUNT && lacks_only_mark));
            assert_true(count < COUNT || outcome.saves == saves);
        }
    }
}

static void all_pieces_may_be_damaged_in_different_places(void **state)
{
    (void)state;
    assert_int_equal(unlink(names[0]), 0);
    flip(1, PIECE_HEAD_SIZE + 30);
    flip(2, ends[0] + 5);
    flip(3, HEAD_NUMBER);
    set_file(4, whole[4], ends[1] + 30);
    assert_restores(0);
    assert_true(repairs());
    assert_files_are_whole();
}

static void a_save_completes_the_mark_at_which_the_last_one_was_stopped(void **state)
{
    (void)state;
    for (uint32_t number = 1; number < COUNT; number++)
        set_file(number, whole[number], ends[SAVES - 1] - BLOCK_HEAD_SIZE);
    assert_restores(COUNT);
    struct pieces *pieces = pieces_open(&paths, O_RDWR, -1);
    (void)scan(pieces);
    pieces_cut(pieces);
    pieces_close(pieces);
    assert_files_are_whole();
}

static void what_is_not_of_this_backup_is_neither_used_nor_overwritten(void **state)
{
    (void)state;
    for (uint32_t number = 0; number < COUNT; number++)
        set_file(number, whole[number], ends[1]);
    struct pieces *pieces = pieces_open(&paths, O_RDWR, -1);
    (void)scan(pieces);
    pieces_cut(pieces);
    save(pieces, SAVES - 1);
    pieces_close(pieces);
    set_file(0, whole[0], ends[SAVES - 1]);
    assert_restores(COUNT - 1);
    assert_true(!repairs() && strstr(refusal, "went on differently") != NULL && strstr(refusal, names[0]) != NULL);

    (void)make_whole(state);
    set_file(1, whole[0], ends[SAVES - 1]);
    assert_restores(COUNT - 1);
    assert_true(!repairs() && strstr(refusal, "the same piece") != NULL);
    set_file(1, (const uint8_t *)"a thesis", 8);
    assert_true(!repairs() && strstr(refusal, "not a backup") != NULL);
}

/* M pieces alone have the last save. The others have, in its place, a save that was never completed. */
static void a_save_that_a_stale_majority_hides_is_not_taken_for_a_torn_end(void **state)
{
    (void)state;
    for (uint32_t number = 0; number < COUNT; number++)
        set_file(number, whole[number], ends[1]);
    struct pieces *pieces = pieces_open(&paths, O_RDWR, -1);
    (void)scan(pieces);
    pieces_cut(pieces);
    const struct stripe stripe = pieces_next(pieces, SIZES[2], false);
    for (uint32_t at = 0; at < stripe.size; at++)
        pieces->bytes[at] = byte_of(2, at);
    secret_seal(key, &stripe, pieces->bytes);
    pieces_write(pieces, &stripe);
    pieces_close(pieces);
    assert_false(outcome_of(&paths).damaged);
    for (uint32_t number = 0; number < M; number++)
        set_file(number, whole[number], ends[SAVES - 1]);
    assert_true(outcome_of(&paths).damaged);
}

static void hang(const struct piece_file *file, int seconds)
{
    seconds_waited = 0;
    hangs_for_s = seconds;
    hanging_worker = &watch.workers[file->disk]->mutex;
    hanging_file = file->file;
}

static void end_hanging(uint32_t disk)
{
    hanging_file = -1;
    while (watched_hangs(disk))
        usleep(1000);
}

/* The writer is about to make its last save. */
static struct pieces *follow_without_one_piece(struct piece_disks *disks)
{
    for (uint32_t number = 0; number < COUNT; number++)
        set_file(number, whole[number], ends[SAVES - 2]);
    watched_begin(M);
    struct pieces *pieces = pieces_open(&paths, O_RDWR, -1);
    pieces->disks = disks;
    (void)scan(pieces);
    pieces_cut(pieces);
    piece_lose(pieces, &pieces->files[0], "it has failed");
    return pieces;
}

static void regain_and_expect_all(struct pieces *pieces)
{
    pieces_regain(pieces, NS_PER_S);
    assert_int_equal(pieces_lost_count(pieces), 0);
    pieces_close(pieces);
    watched_begin(0);
    assert_restores(COUNT);
}

static void a_writer_goes_on_without_a_disk_that_hangs(void **state)
{
    struct piece_disks disks = {0};
    struct pieces *pieces = follow_without_one_piece(&disks);
    (void)state;
    hang(&pieces->files[1], INT_MAX);
    save(pieces, SAVES - 1);
    assert_non_null(strstr(warning, "/b is on a disk that does not answer. The backup goes on with 3 of its 5"));
    pieces_regain(pieces, NS_PER_S);
    assert_true(pieces_lost_count(pieces) == 1 && pieces->files[1].state == PIECE_LOST);
    end_hanging(1);
    regain_and_expect_all(pieces);
}

static void a_writer_waits_for_a_disk_that_it_needs(void **state)
{
    struct piece_disks disks = {0};
    struct pieces *pieces = follow_without_one_piece(&disks);
    (void)state;
    piece_lose(pieces, &pieces->files[2], "it has failed");
    hang(&pieces->files[1], 10 * PATIENCE_S);
    save(pieces, SAVES - 1);
    assert_true(seconds_waited >= 10 * PATIENCE_S && pieces->files[1].state == PIECE_OURS);
    end_hanging(1);
    regain_and_expect_all(pieces);
}

static void a_seal_holds_only_in_its_place(void **state)
{
    const struct stripe sealed = {.place = {64, 1}, .tag = 2, .size = 40};
    struct stripe moved[] = {sealed, sealed, sealed, sealed, sealed};
    uint8_t bytes[40] = {0}, plain[40];
    (void)state;
    moved[0].place.offset++;
    moved[1].place.previous++;
    moved[2].tag++;
    moved[3].goes_on = true;
    moved[4].size = SEAL_SIZE - 1;
    secret_seal(key, &sealed, bytes);
    assert_true(secret_unseal(key, &sealed, bytes, plain));
    for (size_t i = 0; i < sizeof moved / sizeof *moved; i++)
        assert_false(secret_unseal(key, &moved[i], bytes, plain));
}

static int begin(void **state)
{
    (void)state;
    heap = heap_create_system(64 << 20);
    snprintf(folder, sizeof folder, "%s/lockstep-pieces-XXXXXX", access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    assert_true(sodium_init() >= 0 && mkdtemp(folder) != NULL);
    for (; paths.count < COUNT; paths.count++) {
        snprintf(names[paths.count], sizeof names[0], "%s/%c", folder, (char)('a' + paths.count));
        paths.list[paths.count] = names[paths.count];
    }
    struct pieces *pieces = pieces_open(&paths, O_RDWR, -1);
    const struct pieces_label label = secret_label(&SECRET, (struct pieces_label){.k = K, .m = M}, key);
    pieces_begin(pieces, &label);
    for (uint32_t number = 0; number < SAVES; number++)
        save(pieces, number);
    pieces_close(pieces);
    for (uint32_t number = 0; number < COUNT; number++)
        assert_int_equal(get_file(number, whole[number]), ends[SAVES - 1]);
    return 0;
}

static int end(void **state)
{
    (void)state;
    for (uint32_t number = 0; number < COUNT; number++)
        unlink(names[number]);
    heap_destroy_system(heap);
    return rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(any_k_pieces_restore_in_any_order_and_fewer_are_damage, make_whole),
        cmocka_unit_test(every_flipped_bit_is_found_and_never_passes_for_a_torn_end),
        cmocka_unit_test(a_cut_of_all_pieces_is_a_torn_end_and_one_of_some_is_damage),
        cmocka_unit_test_setup(all_pieces_may_be_damaged_in_different_places, make_whole),
        cmocka_unit_test_setup(a_save_completes_the_mark_at_which_the_last_one_was_stopped, make_whole),
        cmocka_unit_test(what_is_not_of_this_backup_is_neither_used_nor_overwritten),
        cmocka_unit_test(a_save_that_a_stale_majority_hides_is_not_taken_for_a_torn_end),
        cmocka_unit_test(a_writer_goes_on_without_a_disk_that_hangs),
        cmocka_unit_test(a_writer_waits_for_a_disk_that_it_needs),
        cmocka_unit_test(a_seal_holds_only_in_its_place),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
