/* Histories of a store that works, serially or by snapshots: accepted; and the same with something spoilt: refused.
 *
 * LOCKSTEP_TXN_COUNT says how many transactions the large history has; with 1000000 this is the benchmark of the check:
 *
 *     LOCKSTEP_TXN_COUNT=1000000 unit/txn_executor_test */
#include "lib/check/txn/txn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "lib/check/txn/txn_testing.h"

enum { PROCESSES = 20, MICROS = 4, KEYS = 32, APPENDS = 32 };

/* One active key: what was appended, as value ids; a register has the last only. */
struct cell {
    uint32_t name, count, version, values[APPENDS];
};

struct job {
    bool running, executed, failed;
    uint32_t operation, count;
    struct {
        bool reads;
        uint32_t cell, name, value;
        uint32_t got_count, got[APPENDS];
    } micros[MICROS];
    struct cell seen[KEYS]; /* the snapshot */
};

struct executor {
    struct record *record;
    struct random random;
    bool lists, snapshots;
    uint32_t text_txn, text_r, text_write, null, next_key, next_value;
    struct cell cells[KEYS];
    struct job jobs[PROCESSES];
};

static uint32_t txn_value(struct executor *executor, const struct job *job, bool answered)
{
    uint32_t micros[MICROS];
    for (uint32_t at = 0; at < job->count; at++) {
        uint32_t parts[3] = {job->micros[at].reads ? executor->text_r : executor->text_write, job->micros[at].name,
                             executor->null};
        if (!job->micros[at].reads)
            parts[2] = job->micros[at].value;
        else if (answered && executor->lists)
            parts[2] = record_list(executor->record, VALUE_LIST, job->micros[at].got, job->micros[at].got_count);
        else if (answered && job->micros[at].got_count > 0)
            parts[2] = job->micros[at].got[0];
        micros[at] = record_list(executor->record, VALUE_LIST, parts, 3);
    }
    return record_list(executor->record, VALUE_LIST, micros, job->count);
}

/* A key that has had its appends is replaced by a new one, once nobody uses it any more. */
static void renew_keys(struct executor *executor)
{
    for (uint32_t key = 0; key < KEYS; key++) {
        bool used = false;
        for (uint32_t process = 0; process < PROCESSES; process++)
            for (uint32_t at = 0; executor->jobs[process].running && at < executor->jobs[process].count; at++)
                used |= executor->jobs[process].micros[at].cell == key;
        if (!used && executor->cells[key].version + 8 >= APPENDS)
            executor->cells[key] = (struct cell){.name = record_integer(executor->record, executor->next_key++)};
    }
}

static void begin(struct executor *executor, uint32_t process)
{
    struct job *job = &executor->jobs[process];
    job->running = true;
    job->executed = job->failed = false;
    job->count = (uint32_t)random_between(&executor->random, 1, MICROS);
    for (uint32_t at = 0; at < job->count; at++) {
        uint32_t cell = (uint32_t)random_below(&executor->random, KEYS);
        while (executor->cells[cell].version + 8 >= APPENDS)
            cell = (cell + 1) % KEYS;
        job->micros[at].reads = random_chance(&executor->random, 1, 2);
        job->micros[at].cell = cell;
        job->micros[at].name = executor->cells[cell].name;
        job->micros[at].got_count = 0;
        if (!job->micros[at].reads)
            job->micros[at].value = record_integer(executor->record, executor->next_value++);
    }
    if (executor->snapshots)
        memcpy(job->seen, executor->cells, sizeof job->seen);
    job->operation = record_invoke(executor->record, process, executor->text_txn, VALUE_NONE,
                                   txn_value(executor, job, false), 0);
}

/* Runs the transaction on the store, or on its snapshot, and if nobody wrote its keys since, brings that in. */
static void execute(struct executor *executor, struct job *job)
{
    struct cell *cells = executor->snapshots ? job->seen : executor->cells;
    job->executed = true;
    for (uint32_t at = 0; at < job->count; at++) {
        uint32_t key = job->micros[at].cell;
        bool conflict = executor->snapshots && !job->micros[at].reads &&
                        cells[key].version != executor->cells[key].version;
        job->failed |= conflict || (!job->micros[at].reads && cells[key].version + 2 >= APPENDS);
    }
    for (uint32_t at = 0; !job->failed && at < job->count; at++) {
        struct cell *cell = &cells[job->micros[at].cell];
        if (job->micros[at].reads) {
            job->micros[at].got_count = cell->count;
            memcpy(job->micros[at].got, cell->values, cell->count * sizeof(uint32_t));
            continue;
        }
        if (!executor->lists)
            cell->count = 0;
        cell->values[cell->count++] = job->micros[at].value;
        cell->version++;
    }
    for (uint32_t at = 0; executor->snapshots && !job->failed && at < job->count; at++)
        if (!job->micros[at].reads)
            executor->cells[job->micros[at].cell] = cells[job->micros[at].cell];
}

static void run(struct executor *executor, uint32_t count)
{
    uint32_t begun = 0, running = 0;
    for (uint32_t key = 0; key < KEYS; key++)
        executor->cells[key] = (struct cell){.name = record_integer(executor->record, executor->next_key++)};
    while (begun < count || running > 0) {
        uint32_t process = (uint32_t)random_below(&executor->random, PROCESSES);
        struct job *job = &executor->jobs[process];
        if (!job->running && begun < count) {
            begin(executor, process);
            begun++;
            running++;
        } else if (job->running && !job->executed) {
            execute(executor, job);
        } else if (job->running) {
            bool info = random_chance(&executor->random, 1, 200);
            enum record_outcome outcome = info ? RECORD_INFO : job->failed ? RECORD_FAIL : RECORD_OK;
            record_end(executor->record, job->operation, outcome,
                       outcome == RECORD_OK ? txn_value(executor, job, true) : VALUE_NONE, 0);
            job->running = false;
            running--;
            renew_keys(executor);
        }
    }
}

static struct record *history(struct heap *heap, uint64_t seed, bool lists, bool snapshots, uint32_t count)
{
    static struct executor executor;
    executor = (struct executor){.record = record_create(heap), .lists = lists, .snapshots = snapshots};
    random_seed(&executor.random, seed);
    executor.text_txn = testing_text(executor.record, "txn");
    executor.text_r = testing_text(executor.record, "r");
    executor.text_write = testing_text(executor.record, lists ? "append" : "w");
    executor.null = record_null(executor.record);
    run(&executor, count);
    return executor.record;
}

static double seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void check(const struct record *record, bool lists, enum txn_level level, struct heap *heap,
                  struct verdict *verdict)
{
    (lists ? txn_check_list_append : txn_check_rw_register)(record, level, NULL, heap, verdict);
}

static void expect_ok(const struct record *record, bool lists, enum txn_level level, struct heap *heap)
{
    struct verdict verdict;
    char reason[200];
    check(record, lists, level, heap, &verdict);
    if (verdict.kind != VERDICT_OK)
        fail_msg("%s at %s: %s", lists ? "lists" : "registers", txn_level_name(level), verdict.reason);
    if (!txn_verify(record, level, &verdict, heap, reason, sizeof reason))
        fail_msg("%s at %s: %s", lists ? "lists" : "registers", txn_level_name(level), reason);
    verdict_clear(&verdict, heap);
}

static void good_histories(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system((size_t)2 << 30);
    uint64_t seed = test_seed("txn_executor_test");
    for (uint64_t number = 0; number < 12; number++) {
        bool lists = number % 2 == 0, snapshots = number % 4 >= 2;
        struct record *record = history(heap, seed * 100 + number, lists, snapshots, 1500);
        for (int level = snapshots ? TXN_SNAPSHOT_ISOLATION : 0; level < TXN_LEVELS; level++)
            if (!snapshots || level != TXN_REPEATABLE_READ)
                expect_ok(record, lists, (enum txn_level)level, heap);
        if (snapshots) {
            struct verdict verdict;
            check(record, lists, TXN_SERIALIZABLE, heap, &verdict);
            /* Snapshots skew writes sooner or later. Of registers that may be too hard to tell. */
            if (lists)
                assert_int_equal(verdict.kind, VERDICT_ILLEGAL);
            assert_int_not_equal(verdict.kind, VERDICT_OK);
            verdict_clear(&verdict, heap);
        }
        record_free(record);
    }
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
}

/* Answers of two reads of a key that are swapped, an append that is gone from all later reads, a list that is
 * turned. */
static uint32_t spoil_micro(struct record *record, uint32_t micro, int how)
{
    uint32_t parts[3], list[APPENDS];
    memcpy(parts, record_elements_of(record, micro), sizeof parts);
    uint32_t count = record_size_of(record, parts[2]);
    memcpy(list, record_elements_of(record, parts[2]), count * sizeof *list);
    if (how == 0) { /* the first two the other way round */
        uint32_t swap = list[0];
        list[0] = list[1];
        list[1] = swap;
    } else { /* one is missing */
        memmove(list, list + 1, --count * sizeof *list);
    }
    parts[2] = record_list(record, VALUE_LIST, list, count);
    return record_list(record, VALUE_LIST, parts, 3);
}

/* Spoils a read of at least three elements; false when there was none at hand. */
static bool spoil(struct record *record, struct random *random, int how)
{
    for (int attempt = 0; attempt < 1000; attempt++) {
        struct record_operation *operation = &record->operations[random_below(random, record->operation_count)];
        if (operation->outcome != RECORD_OK)
            continue;
        uint32_t micros[MICROS], count = record_size_of(record, operation->answered);
        memcpy(micros, record_elements_of(record, operation->answered), count * sizeof *micros);
        uint32_t at = (uint32_t)random_below(random, count), last = record_elements_of(record, micros[at])[2];
        if (record_kind(record, last) != VALUE_LIST || record_size_of(record, last) < 3)
            continue;
        micros[at] = spoil_micro(record, micros[at], how);
        operation->answered = record_list(record, VALUE_LIST, micros, count);
        return true;
    }
    return false;
}

static void mutants(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system((size_t)2 << 30);
    struct random random;
    random_seed(&random, test_seed("txn_executor_test"));
    uint32_t survivors = 0;
    for (uint64_t number = 0; number < 60; number++) {
        struct record *record = history(heap, number, true, false, 600);
        struct verdict verdict;
        assert_true(spoil(record, &random, number % 2 == 0 ? 0 : 1));
        check(record, true, TXN_STRICT_SERIALIZABLE, heap, &verdict);
        survivors += verdict.kind != VERDICT_ILLEGAL;
        verdict_clear(&verdict, heap);
        record_free(record);
    }
    /* Where nobody else read the key, and its writers overlapped, the spoilt read is as good as the true one. */
    assert_true(survivors <= 3);
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
}

static void large_history(void **state)
{
    (void)state;
    const char *text = getenv("LOCKSTEP_TXN_COUNT");
    uint32_t count = text == NULL ? 20000 : (uint32_t)strtoul(text, NULL, 10);
    struct heap *heap = heap_create_system((size_t)16 << 30);
    for (int lists = 1; lists >= 0; lists--) {
        struct record *record = history(heap, 7, lists == 1, false, count);
        size_t of_record = heap_used(heap);
        double before = seconds();
        struct verdict verdict;
        check(record, lists == 1, TXN_STRICT_SERIALIZABLE, heap, &verdict);
        double after = seconds();
        struct rusage usage;
        getrusage(RUSAGE_SELF, &usage);
        printf("%s: %u transactions in %.2f s; the record %zu MB, the process at most %ld MB, %llu steps: %s %s\n",
               lists == 1 ? "list-append" : "rw-register", (unsigned)count, after - before, of_record >> 20,
               usage.ru_maxrss >> 10, (unsigned long long)verdict.work, verdict_name(verdict.kind), verdict.reason);
        assert_int_equal(verdict.kind, VERDICT_OK);
        verdict_clear(&verdict, heap);
        record_free(record);
    }
    heap_destroy_system(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_history), cmocka_unit_test(good_histories), cmocka_unit_test(mutants)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
