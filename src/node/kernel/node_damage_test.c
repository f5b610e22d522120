/* Missing and damaged files. A node with peers starts, tells its member what it cannot be sure of, and is rid of the
 * damaged files when it is whole again; a node that is alone loses nothing that it could still have, and gives up the
 * rest only when it is told to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/time.h"
#include "contract/command.h"
#include "testing/node_testing.h"

enum { BUSY = 9, SEGMENT_BYTES = 4 * DISK_ALIGNMENT, BLOCK = DISK_ALIGNMENT };

static struct bench *begin(uint32_t nodes)
{
    struct bench *bench = bench_create(nodes, &puppet_protocol, &tally_service);
    bench_machine(bench, 1)->options.wal_segment_bytes = SEGMENT_BYTES; /* two writes each */
    return bench;
}

static struct machine *start(struct bench *bench)
{
    struct machine *machine = bench_machine(bench, 1);
    if (machine_start(machine, true) < 0)
        fail_msg("%s", machine->why);
    machine_settle(machine);
    return machine;
}

static void add(struct machine *machine, int times)
{
    for (int i = 0; i < times; i++) {
        machine_request(machine, false, TALLY_ADD, 1, 1);
        machine_settle(machine);
        machine->answer_count = 0;
    }
}

static uint64_t keep_from;

static void takes_checkpoint(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_REQUEST && event->request.kind == REQUEST_READ && puppet->word == 1)
        effect_checkpoint(out, keep_from, span_string("own part"));
    if (event->kind == EVENT_REQUEST)
        puppet->word = 0;
}

static void checkpoint(struct machine *machine, uint64_t keep)
{
    keep_from = keep;
    machine_puppet(machine)->script = takes_checkpoint;
    machine_puppet(machine)->word = 1;
    machine_request(machine, true, TALLY_GET, 0, 500);
    for (int i = 0; i < 20; i++) {
        machine_settle(machine);
        machine->bench->now_ns += NS_PER_MS;
    }
    assert_int_equal(puppet_last(machine_puppet(machine), EVENT_STATE)->a, STATE_DURABLE);
    machine->answer_count = 0;
}

/* ---- files ---- */

enum deed { MISSING, DAMAGED };

static void hurt_file(struct machine *machine, const char *name, enum deed deed)
{
    struct disk_testing_file *file = disk_testing_file(&machine->disk, name);
    assert_non_null(file);
    if (deed == MISSING) {
        struct disk_request remove = {.op = DISK_REMOVE, .name = name};
        assert_int_equal(machine->disk.door.now(&machine->disk.door, &remove), OK);
        return;
    }
    for (size_t at = 0; at < file->size; at += BLOCK)
        file->seen[at + 20] = file->stable[at + 20] = 0xdb;
}

struct names {
    char list[DISK_TESTING_FILES_MAX][DISK_NAME_SIZE_MAX];
    uint32_t count;
    const char *prefix;
};

static void name_keep(void *context, const char *name)
{
    struct names *names = context;
    if (strncmp(name, names->prefix, strlen(names->prefix)) == 0)
        strcpy(names->list[names->count++], name);
}

static const struct names *files(struct machine *machine, const char *prefix)
{
    static struct names names;
    names = (struct names){.prefix = prefix};
    machine->disk.door.list(&machine->disk.door, name_keep, &names);
    return &names;
}

static bool said(const struct machine *machine, const char *words)
{
    const char *finding;
    for (uint32_t i = 0; (finding = node_finding(machine->node, i)) != NULL; i++)
        if (strstr(finding, words) != NULL)
            return true;
    return false;
}

/* The last segment that holds something: spares have higher numbers and are empty. */
static const char *last_segment(struct machine *machine)
{
    const struct names *names = files(machine, "log-");
    for (uint32_t i = names->count; i > 0; i--)
        if (disk_testing_file(&machine->disk, names->list[i - 1])->seen[BLOCK] != 0)
            return names->list[i - 1];
    fail_msg("the log is empty");
    return NULL;
}

/* ---- among others ---- */

static uint32_t gaps(const struct machine *machine, uint64_t *first)
{
    const struct puppet *puppet = machine_puppet(machine);
    uint32_t count = 0;
    for (uint32_t i = 0; i < puppet->seen_count; i++) {
        if (puppet->seen[i].kind != EVENT_RESTORE || puppet->seen[i].a != RESTORE_GAP)
            continue;
        if (count++ == 0)
            *first = puppet->seen[i].b;
    }
    return count;
}

/* The younger one may have been another member's: no older one stands for it, though the log goes on from there. */
static void a_lost_checkpoint_is_told_until_there_is_another(void **state)
{
    (void)state;
    for (enum deed deed = MISSING; deed <= DAMAGED; deed++) {
        struct bench *bench = begin(3);
        bench_machine(bench, 1)->options.wal_segment_bytes = 1 << 20;
        struct machine *machine = start(bench);
        add(machine, 3);
        checkpoint(machine, 2);
        add(machine, 3);
        checkpoint(machine, 5);
        machine_stop(machine);
        hurt_file(machine, "checkpoint-7-00000000000000000006", deed);
        for (int life = 0; life < 3; life++) {
            uint64_t first = 0;
            machine = start(bench);
            assert_int_equal(gaps(machine, &first), 1);
            assert_int_equal(first, 7);               /* behind all that it had when this was found */
            bool seen = life == 0 && deed == DAMAGED; /* then it was set aside */
            assert_true(said(machine, seen ? "checkpoint-7-00000000000000000006 is damaged" : "is missing"));
            assert_int_equal(files(machine, "damaged-checkpoint-7-")->count, deed == DAMAGED);
            machine_stop(machine);
        }
        machine = start(bench);
        add(machine, 1);
        checkpoint(machine, 5);
        machine_settle(machine);
        assert_int_equal(files(machine, "damaged-")->count, 0); /* it is whole */
        machine_stop(machine);
        uint64_t first = 0;
        machine = start(bench);
        assert_int_equal(gaps(machine, &first), 0);
        bench_free(bench);
    }
}

static void without_any_checkpoint_all_is_fetched(void **state)
{
    (void)state;
    for (enum deed deed = MISSING; deed <= DAMAGED; deed++) {
        struct bench *bench = begin(3);
        struct machine *machine = start(bench);
        add(machine, 9);
        checkpoint(machine, 8);
        machine_stop(machine);
        hurt_file(machine, files(machine, "checkpoint-")->list[0], deed);
        machine = start(bench);
        uint64_t first = 0;
        assert_int_equal(gaps(machine, &first), 2); /* what the checkpoint stood for, and the checkpoint */
        assert_int_equal(first, 1);
        bench_free(bench);
    }
}

/* What was written last is in the last segment: without it the log looks whole, and shorter. */
static void the_last_segment_is_missed(void **state)
{
    (void)state;
    for (enum deed deed = MISSING; deed <= DAMAGED; deed++) {
        struct bench *bench = begin(3);
        struct machine *machine = start(bench);
        add(machine, 12);
        machine_stop(machine);
        hurt_file(machine, last_segment(machine), deed);
        for (int life = 0; life < 2; life++) {
            machine = start(bench);
            uint64_t first = 0;
            assert_true(gaps(machine, &first) == 1 && first > 6 && first <= 12);
            assert_true(said(machine, deed == MISSING || life > 0 ? "or a file behind it is gone" : "is damaged"));
            assert_int_equal(puppet_nth(machine_puppet(machine), EVENT_START, 0)->a, START_RESTARTED);
            machine_stop(machine);
        }
        bench_free(bench);
    }
}

static void the_first_segment_is_missed(void **state)
{
    (void)state;
    struct bench *bench = begin(3);
    struct machine *machine = start(bench);
    add(machine, 12);
    machine_stop(machine);
    hurt_file(machine, "log-0000000001", MISSING);
    machine = start(bench);
    uint64_t first = 0;
    assert_int_equal(gaps(machine, &first), 1);
    assert_int_equal(first, 1);
    assert_true(said(machine, "the log lacks records of group"));
    bench_free(bench);
}

/* Behind the mark of the last write stands what none left there. */
static void spoil_end(struct machine *machine)
{
    struct disk_testing_file *file = disk_testing_file(&machine->disk, last_segment(machine));
    size_t last = BLOCK;
    for (size_t at = BLOCK; at < file->size; at += BLOCK)
        last = file->seen[at] != 0 ? at : last;
    memset(file->seen + last + HEADER_SIZE, 0xa5, 30);
    memset(file->stable + last + HEADER_SIZE, 0xa5, 30);
}

/* A write that the machine's end had cut is no reason to take the next damaged one for cut as well. */
static void after_a_torn_write_damage_is_damage_again(void **state)
{
    (void)state;
    struct bench *bench = begin(3);
    struct machine *machine = bench_machine(bench, 1);
    machine->options.wal_segment_bytes = 1 << 20;
    for (uint64_t boot = 1; boot <= 3; boot++) {
        uint64_t first = 0;
        machine->options.boot = boot < 3 ? boot : 2; /* the third time its process alone has died */
        machine = start(bench);
        assert_int_equal(gaps(machine, &first), boot == 3);
        if (boot < 3)
            add(machine, 3);
        machine_stop(machine);
        spoil_end(machine);
    }
    bench_free(bench);
}

static bool inventory_is_synced(struct machine *machine)
{
    const struct disk_testing_file *file = disk_testing_file(&machine->disk, "inventory");
    return memcmp(file->seen, file->stable, file->size) == 0;
}

static void rest(struct machine *machine, int64_t ms)
{
    machine->bench->now_ns += ms * NS_PER_MS;
    machine_settle(machine);
}

/* The machine restarts, and the last write is unreadable. Only the note at rest tells that it was not torn. */
static void damage_of_a_write_that_came_alone_is_damage(void **state)
{
    (void)state;
    enum { AT_ONCE, AFTER_A_REST, AFTER_A_LONG_REST };
    for (int stop = AT_ONCE; stop <= AFTER_A_LONG_REST; stop++) {
        struct bench *bench = begin(3);
        struct machine *machine = bench_machine(bench, 1);
        machine->options.wal_segment_bytes = 1 << 20;
        machine->options.boot = 1;
        machine = start(bench);
        for (int i = 0; i < 3; i++) {
            rest(machine, 100);
            add(machine, 1);
        }
        if (stop >= AFTER_A_REST) {
            rest(machine, 50);
            assert_false(inventory_is_synced(machine));
            assert_true(node_next_timer_ns(machine->node) <= bench->now_ns + 5 * NS_PER_S);
        }
        if (stop == AFTER_A_LONG_REST) {
            rest(machine, 5000);
            assert_true(inventory_is_synced(machine));
        }
        machine_stop(machine);
        struct disk_testing_file *file = disk_testing_file(&machine->disk, "inventory");
        memcpy(file->stable, file->seen, file->size); /* the disk has kept its power */
        spoil_end(machine);
        machine->options.boot = 2;
        uint64_t first = 0;
        assert_int_equal(gaps(start(bench), &first), stop != AT_ONCE);
        bench_free(bench);
    }
}

/* The log has its life's number in each record, and takes none of an older life behind them: a clock that was set back
 * must not make this life an older one. */
static void request_busy(struct machine *machine, bool read)
{
    struct buffer *out = node_request_begin(machine->node, BUSY, read);
    size_t at = command_begin(out, read ? TALLY_GET : TALLY_ADD, 0, 1);
    assert_true(at != SIZE_MAX && command_argument(out, span_string("1")));
    command_end(out, at);
    node_request_commit(machine->node, BUSY, read, 1);
    for (int i = 0; i < 5; i++) {
        machine_settle(machine);
        machine->bench->now_ns += 20 * NS_PER_MS; /* the log is at rest now and then */
    }
    machine->answer_count = 0;
}

/* What a quiet group stored last lies before segments that a busy one has released: the log looks whole without it. */
static void a_quiet_groups_last_records_are_missed(void **state)
{
    (void)state;
    static struct group_spec specs[2];
    struct bench *bench = begin(3);
    struct machine *machine = bench_machine(bench, 1);
    machine->options.wal_segment_bytes = 8 * DISK_ALIGNMENT;
    specs[0] = specs[1] = machine->spec;
    specs[0].group = BUSY;
    specs[0].name = "busy";
    machine->options.groups = specs;
    machine->options.group_count = 2;
    machine = start(bench);
    add(machine, 2);
    checkpoint(machine, 3);
    add(machine, 2);
    for (int i = 0; i < 40; i++)
        request_busy(machine, false);
    struct puppet *busy = node_member(machine->node, BUSY);
    keep_from = 41;
    busy->script = takes_checkpoint;
    busy->word = 1;
    request_busy(machine, true);
    for (int i = 0; i < 30; i++)
        request_busy(machine, false);
    machine_stop(machine);
    for (int life = 0; life < 2; life++) {
        uint64_t first = 0;
        if (life == 1)
            hurt_file(machine, "log-0000000001", MISSING);
        machine = start(bench);
        assert_int_equal(gaps(machine, &first), life);
        assert_int_equal(first, life == 1 ? 3 : 0);
        machine_stop(machine);
    }
    bench_free(bench);
}

static void without_its_identity_a_life_is_a_later_one(void **state)
{
    (void)state;
    for (enum deed deed = MISSING; deed <= DAMAGED; deed++) {
        struct bench *bench = begin(3);
        struct machine *machine = start(bench);
        add(machine, 5);
        uint64_t incarnation = node_incarnation(machine->node);
        machine_stop(machine);
        hurt_file(machine, "identity", deed);
        bench->now_ns = NS_PER_S;
        machine->options.wall_ns = 1;
        machine = start(bench);
        uint64_t first = 0;
        assert_int_equal(gaps(machine, &first), 0);
        assert_int_equal(puppet_nth(machine_puppet(machine), EVENT_START, 0)->a, START_RESTARTED);
        assert_true(node_incarnation(machine->node) > incarnation);
        assert_true(said(machine, deed == MISSING ? "identity is missing" : "identity is damaged"));
        add(machine, 2);
        machine_stop(machine);
        machine = start(bench);
        assert_int_equal(machine_tally(machine)->total, 7);
        bench_free(bench);
    }
}

/* Only they know which disks were lost: so it counts as one, and keeps what it has. */
static void the_others_tell_a_lost_identity(void **state)
{
    (void)state;
    struct bench *bench = begin(3);
    struct machine *machine = start(bench);
    add(machine, 5);
    for (uint32_t id = 2; id <= 3; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    machine_stop(machine);
    hurt_file(machine, "identity", DAMAGED);
    assert_int_equal(machine_start(machine, false), 0);
    machine_settle(machine);
    char sentence[200];
    assert_true(node_waits(machine->node, sentence, sizeof sentence));
    assert_non_null(strstr(sentence, "has lost its identity"));
    for (uint32_t id = 2; id <= 3; id++)
        bench_connect(bench, 1, id);
    bench_settle(bench);
    assert_int_equal(puppet_nth(machine_puppet(machine), EVENT_START, 0)->a, START_AMNESIAC);
    assert_int_equal(machine_tally(machine)->total, 5);
    bench_free(bench);
}

/* ---- alone ---- */

/* Starts with any word; the refusal's own word, 0 if it started. */
static uint32_t refused(struct bench *bench, uint32_t word)
{
    struct machine *machine = bench_machine(bench, 1);
    machine->options.accept_loss = word;
    int error = machine_start(machine, true);
    if (error == 0) {
        machine_settle(machine);
        return 0;
    }
    assert_int_equal(error, ERROR_CORRUPT);
    const char *at = strstr(machine->why, "--accept-loss ");
    assert_non_null(at);
    return (uint32_t)strtoul(at + strlen("--accept-loss "), NULL, 16);
}

static void alone_the_older_checkpoint_and_the_log_are_enough(void **state)
{
    (void)state;
    for (enum deed deed = MISSING; deed <= DAMAGED; deed++) {
        struct bench *bench = begin(1);
        bench_machine(bench, 1)->options.wal_segment_bytes = 1 << 20;
        struct machine *machine = start(bench);
        add(machine, 3);
        checkpoint(machine, 2);
        add(machine, 3);
        checkpoint(machine, 5);
        add(machine, 3);
        machine_stop(machine);
        hurt_file(machine, "checkpoint-7-00000000000000000006", deed);
        machine = start(bench);
        assert_int_equal(machine_tally(machine)->total, 9);
        bench_free(bench);
    }
}

/* The state is that before the damage, now and later; what is written from then on stays. */
static void alone_a_loss_is_accepted_once(void **state)
{
    (void)state;
    struct bench *bench = begin(1);
    struct machine *machine = start(bench);
    add(machine, 12);
    machine_stop(machine);
    hurt_file(machine, "log-0000000003", DAMAGED);
    const struct names before = *files(machine, "");
    uint32_t word = refused(bench, 0);
    assert_non_null(strstr(machine->why, "log-0000000003 is damaged"));
    assert_int_equal(refused(bench, word + 1), word);
    assert_memory_equal(before.list, files(machine, "")->list, sizeof before.list); /* refusing changes nothing */
    assert_int_equal(refused(bench, word), 0);
    int64_t total = machine_tally(machine)->total;
    assert_true(total > 0 && total < 12);
    add(machine, 5);
    for (int life = 0; life < 2; life++) {
        machine_stop(machine);
        assert_int_equal(refused(bench, word), 0);
        assert_int_equal(machine_tally(machine)->total, total + 5);
    }
    machine_stop(machine);
    hurt_file(machine, last_segment(machine), DAMAGED);
    uint32_t next = refused(bench, word); /* the word that was left in place is not for this one */
    assert_true(next != 0 && next != word);
    assert_int_equal(refused(bench, next), 0);
    assert_true(machine_tally(machine)->total < total + 5);
    bench_free(bench);
}

static void alone_the_word_for_damage_does_not_give_up_a_mirror(void **state)
{
    (void)state;
    struct bench *bench = begin(1);
    struct machine *machine = start(bench);
    add(machine, 12);
    machine_stop(machine);
    hurt_file(machine, "log-0000000003", DAMAGED);
    uint32_t word = refused(bench, 0);
    machine->disk.door.may_be_stale = true;
    uint32_t both = refused(bench, word);
    assert_true(both != 0 && both != word);
    assert_non_null(strstr(machine->why, "log-0000000003 is damaged"));
    assert_non_null(strstr(machine->why, "--mirror"));
    assert_int_equal(refused(bench, both), 0);
    bench_free(bench);
}

static void alone_an_empty_node_is_no_substitute(void **state)
{
    (void)state;
    struct bench *bench = begin(1);
    struct machine *machine = start(bench);
    add(machine, 3);
    machine_stop(machine);
    while (files(machine, "log-")->count > 0)
        hurt_file(machine, files(machine, "log-")->list[0], MISSING);
    uint32_t word = refused(bench, 0);
    assert_non_null(strstr(machine->why, "the log is gone"));
    for (int life = 0; life < 2; life++) { /* also before anything new is written */
        assert_int_equal(refused(bench, life == 0 ? word : 0), 0);
        assert_int_equal(machine_tally(machine)->total, 0);
        machine_stop(machine);
    }
    assert_int_equal(refused(bench, 0), 0);
    add(machine, 2);
    machine_stop(machine);
    assert_int_equal(refused(bench, 0), 0);
    assert_int_equal(machine_tally(machine)->total, 2);
    bench_free(bench);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_checkpoint_is_told_until_there_is_another),
        cmocka_unit_test(without_any_checkpoint_all_is_fetched),
        cmocka_unit_test(the_last_segment_is_missed),
        cmocka_unit_test(the_first_segment_is_missed),
        cmocka_unit_test(after_a_torn_write_damage_is_damage_again),
        cmocka_unit_test(damage_of_a_write_that_came_alone_is_damage),
        cmocka_unit_test(a_quiet_groups_last_records_are_missed),
        cmocka_unit_test(without_its_identity_a_life_is_a_later_one),
        cmocka_unit_test(the_others_tell_a_lost_identity),
        cmocka_unit_test(alone_the_older_checkpoint_and_the_log_are_enough),
        cmocka_unit_test(alone_a_loss_is_accepted_once),
        cmocka_unit_test(alone_the_word_for_damage_does_not_give_up_a_mirror),
        cmocka_unit_test(alone_an_empty_node_is_no_substitute),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
