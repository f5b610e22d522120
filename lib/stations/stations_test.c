/* Light groups in the simulated world: a program that uses all of them, under all faults; each rule switched off; and
 * what the simulation tells its user. STATIONS_SEEDS=2000 makes a campaign of the first test. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/random.h"
#include "lib/group/station_internal.h"
#include "lib/stations/run.h"
#include "protocol/cast/synchrony_member.h"

/* ---- the program ---- */

enum kind {
    LOG,  /* a digest of all messages and views in their order */
    SUM,  /* of messages in any order */
    CHAT, /* no state; messages are answered */
    BOOK, /* as LOG, and kept on disk */
    KINDS,
};

enum { VIEWS_MAX = 256 };

struct state {
    uint64_t digest;
    bool passed[VIEWS_MAX]; /* by place in the history */
    uint8_t ballast[6000];  /* more than one queue, so that a transfer takes several rounds */
};

/* The views of BOOK in one run. */
struct history {
    uint32_t count;
    struct known_view {
        uint64_t name;
        size_t members, told;
    } views[VIEWS_MAX];
};

struct disk {
    struct lockstep_mark mark;
    struct state state;
};

struct member {
    struct lockstep_process *process;
    enum kind kind;
    struct lockstep_group *group;
    struct state state;
};

struct program {
    bool partitionable;
    bool forgets;    /* a bug: it restores only half of the state */
    uint32_t broken; /* in the heavy group: bits by enum synchrony_rule */
    char report[16384];
};

static void write_book(struct member *member)
{
    struct disk *disk = member->process->disk;
    lockstep_group_mark(member->group, &disk->mark);
    disk->state = member->state;
}

static void deliver(void *context, const struct lockstep_message *message)
{
    struct member *member = context;
    uint64_t digest = hash_keyed((const uint64_t[2]){message->sender.id}, message->data, message->size);
    member->state.digest = member->kind == SUM ? member->state.digest + digest : hash_mix(member->state.digest, digest);
    member->state.ballast[digest % sizeof member->state.ballast]++;
    if (member->kind == BOOK && digest % 3 == 0)
        write_book(member);
    if (member->kind == CHAT && message->size > 1 && (digest + member->process->id) % 2 == 0)
        lockstep_group_multicast(member->group, LOCKSTEP_CAUSAL, LOCKSTEP_RELIABLE, "!", 1);
}

static void note_view(struct member *member, const struct lockstep_view *view)
{
    struct history *history = member->process->shared;
    uint64_t name = hash_mix(member->state.digest, view->number);
    uint32_t at = 0;
    while (at < history->count && history->views[at].name != name)
        at++;
    assert_true(at < VIEWS_MAX);
    if (at == history->count)
        history->views[history->count++] = (struct known_view){name, view->member_count, 0};
    history->views[at].told++;
    member->state.passed[at] = true;
}

static void view(void *context, const struct lockstep_view *view)
{
    struct member *member = context;
    if (view->last) {
        member->group = NULL;
        return;
    }
    if (member->kind == BOOK)
        note_view(member, view);
    for (size_t i = 0; i < view->member_count; i++)
        member->state.digest = hash_mix(member->state.digest, 4 * view->members[i].id + view->members[i].change);
    for (size_t i = 0; i < view->gone_count; i++)
        member->state.digest = hash_mix(member->state.digest, 4 * view->gone[i].id + view->gone[i].change);
    if (member->kind == BOOK)
        write_book(member);
}

static void save(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, &((struct member *)context)->state, sizeof(struct state));
}

static void restore(void *context, const void *data, size_t size)
{
    struct member *member = context;
    assert_int_equal(size, sizeof member->state);
    memcpy(&member->state, data, ((struct program *)member->process->context)->forgets ? size / 2 : size);
}

static void join(struct lockstep_process *process, enum kind kind)
{
    static const char *const names[] = {"log", "sum", "chat", "book"};
    struct member *member = (struct member *)process->memory + kind;
    const struct disk *disk = process->disk;
    *member = (struct member){.process = process, .kind = kind};
    struct lockstep_group_options options = {sizeof options, member, .deliver = deliver, .view = view};
    if (kind != CHAT) {
        options.save = save;
        options.restore = restore;
    }
    if (kind == BOOK) {
        options.mark = &disk->mark;
        member->state = disk->state;
    }
    assert_int_equal(lockstep_group_join(process->station, names[kind], &options, &member->group), LOCKSTEP_OK);
}

static void start(struct lockstep_process *process)
{
    ((struct synchrony *)process->station->runner.core)->broken = ((struct program *)process->context)->broken;
    for (enum kind kind = 0; kind < KINDS; kind++)
        join(process, kind);
}

static void multicast(struct member *member, struct random *random)
{
    uint64_t words[600];
    size_t size = random_below(random, random_chance(random, 1, 4) ? sizeof words : 10);
    for (size_t i = 0; 8 * i < size; i++)
        words[i] = random_u64(random);
    bool total = member->kind == LOG || member->kind == BOOK;
    enum lockstep_order order = (enum lockstep_order)random_between(random, 0,
                                                                    total ? LOCKSTEP_TOTAL : LOCKSTEP_UNORDERED);
    lockstep_group_multicast(member->group, order, (enum lockstep_level)random_chance(random, 1, 3), words, size);
}

static void act(struct lockstep_process *process, uint64_t seed)
{
    struct random random;
    random_seed(&random, seed);
    enum kind kind = (enum kind)random_below(&random, KINDS);
    struct member *member = (struct member *)process->memory + kind;
    if (member->group == NULL)
        join(process, kind);
    for (uint64_t count = random_below(&random, 6); count > 0; count--)
        multicast(member, &random);
    if (random_chance(&random, 1, 8))
        lockstep_group_leave(member->group);
}

/* Whatever fails, a state on disk never goes back behind a view that all its members have had. */
static const char *check(struct lockstep_process *process, int at_rest)
{
    const struct member *book = (struct member *)process->memory + BOOK;
    const struct history *history = process->shared;
    if (!at_rest || process->station->partitionable || book->group == NULL || !book->group->current)
        return NULL;
    for (uint32_t at = 0; at < history->count; at++)
        if (history->views[at].told == history->views[at].members && !book->state.passed[at])
            return "the group goes on from an old state";
    return NULL;
}

static void print(void *context, const char *line)
{
    struct program *program = context;
    size_t length = strlen(program->report);
    snprintf(program->report + length, sizeof program->report - length, "%s\n", line);
}

static struct lockstep_simulation simulation_of(struct program *program, uint32_t processes, uint32_t seeds)
{
    program->report[0] = '\0';
    return (struct lockstep_simulation){
        .size = sizeof(struct lockstep_simulation),
        .context = program,
        .memory_size = KINDS * sizeof(struct member),
        .disk_size = sizeof(struct disk),
        .shared_size = sizeof(struct history),
        .start = start,
        .act = act,
        .check = check,
        .processes = processes,
        .seeds = seeds,
        .acts = 100,
        .partitionable = program->partitionable,
        .queue_bytes_max = 4096,
        .print = print,
    };
}

/* ---- the tests ---- */

static void expect(struct lockstep_simulation simulation, const char *rule_off, int result, const char *words)
{
    const struct program *program = simulation.context;
    if (stations_simulate(&simulation, RULE_LIST(rule_off)) != result || strstr(program->report, words) == NULL)
        fail_msg("%u processes, partitionable %d, without %s: \"%s\" was expected\n%s", simulation.processes,
                 simulation.partitionable, rule_off != NULL ? rule_off : "-", words,
                 fputs(program->report, stderr) < 0 ? program->report : "");
}

static void promises_hold_under_all_faults(void **unused)
{
    (void)unused;
    const char *seeds = getenv("STATIONS_SEEDS");
    for (uint32_t processes = 1; processes <= 5; processes++)
        for (int partitionable = 0; partitionable <= 1; partitionable++) {
            struct program program = {.partitionable = partitionable};
            expect(simulation_of(&program, processes, seeds != NULL ? (uint32_t)atoi(seeds) : 12), 0, LOCKSTEP_OK,
                   "pass");
        }
}

static void act_and_remove(struct lockstep_process *process, uint64_t seed)
{
    act(process, seed);
    if (seed % 8 == 0)
        lockstep_station_remove(process->station, 1 + (uint32_t)(seed >> 8) % 5);
}

/* A station that is removed takes its disk along, so the check of the book holds only while they join. */
static void promises_hold_in_a_set_that_changes(void **unused)
{
    (void)unused;
    const char *seeds = getenv("STATIONS_SEEDS");
    for (uint32_t founders = 1; founders <= 4; founders++) {
        struct program program = {.partitionable = founders == 4};
        struct lockstep_simulation simulation = simulation_of(&program, 5, seeds != NULL ? (uint32_t)atoi(seeds) : 5);
        simulation.founders = founders;
        simulation.act = founders == 2 ? act : act_and_remove;
        simulation.check = founders == 2 ? check : NULL;
        expect(simulation, 0, LOCKSTEP_OK, "pass");
    }
}

static void every_broken_rule_is_found(void **unused)
{
    (void)unused;
    static const struct {
        const char *rule;
        bool partitionable;
        const char *words;
    } rules[] = {
        {STATION_NOTHING_HELD_BACK, false, "fails"},
        {STATION_DONOR_NOT_REPLACED, false, "is still joining"},
        {STATION_NO_PART_GIVES_WAY, true, "save different states"},
        {STATION_NOBODY_AWAITED, false, "goes on from an old state"},
        {STATION_DOUBTFUL_SENT, true, "in doubt"},
        {STATION_PIECES_UNORDERED, false, "fails"},
        {STATION_LEAVES_AT_ONCE, false, "fails"},
        {STATION_MINORITY_TRUSTED, false, "goes on from an old state"},
        {STATION_SAVE_BLOCKS, false, "only because a callback took long"},
        {STATION_RESTORE_BLOCKS, false, "only because a callback took long"},
    };
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        struct program program = {.partitionable = rules[i].partitionable};
        expect(simulation_of(&program, 3, 2000), rules[i].rule, LOCKSTEP_FOUND, rules[i].words);
    }
}

static void the_judge_needs_no_state_to_see_a_broken_promise(void **unused)
{
    (void)unused;
    static const struct {
        enum synchrony_rule rule;
        const char *words;
    } rules[] = {
        {SYNCHRONY_CAUSAL_NOT_HELD, "causal-order is broken"},
        {SYNCHRONY_TOTAL_ON_RECEIPT, "total-order is broken"},
        {SYNCHRONY_SAFE_ON_RECEIPT, "uniform-delivery is broken"},
        {SYNCHRONY_NOTHING_FETCHED, "virtual-synchrony is broken"},
    };
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        struct program program = {.broken = 1u << rules[i].rule};
        struct lockstep_simulation simulation = simulation_of(&program, 3, 1);
        simulation.states_differ = 1;
        simulation.check = NULL;
        char seed[16];
        simulation.replay = seed; /* which is not shrunk */
        for (int number = 1; strstr(program.report, rules[i].words) == NULL; number++) {
            assert_in_range(number, 1, 1000);
            snprintf(seed, sizeof seed, "%d", number);
            program.report[0] = '\0';
            lockstep_group_simulate(&simulation);
        }
    }
}

/* Only the first two processes join at once, and the others late or never. Nobody leaves. */
static void start_few(struct lockstep_process *process)
{
    if (process->id <= 2)
        join(process, LOG);
}

static void act_safely(struct lockstep_process *process, uint64_t seed)
{
    struct member *member = (struct member *)process->memory + LOG;
    if (member->group == NULL && seed % 32 == 0)
        join(process, LOG);
    if (member->group != NULL)
        lockstep_group_multicast(member->group, LOCKSTEP_AGREED, seed % 8 != 1, &seed, sizeof seed);
}

static struct lockstep_simulation without_crashes(struct program *program, uint32_t processes, uint32_t seeds)
{
    struct lockstep_simulation simulation = simulation_of(program, processes, seeds);
    simulation.start = start_few;
    simulation.act = act_safely;
    simulation.check = NULL;
    simulation.spared = LOCKSTEP_CRASH;
    return simulation;
}

static void safe_messages_outlast_pauses_in_turn(void **unused)
{
    (void)unused;
    const char *seeds = getenv("STATIONS_SEEDS");
    struct program program = {0};
    for (uint32_t processes = 3; processes <= 5; processes++)
        expect(without_crashes(&program, processes, seeds != NULL ? (uint32_t)atoi(seeds) : 60), 0, LOCKSTEP_OK,
               "pass");
    struct lockstep_simulation simulation = without_crashes(&program, 3, 200);
    simulation.spared = LOCKSTEP_ALL_FAULTS & ~LOCKSTEP_PAUSE;
    expect(simulation, STATION_KEEPERS_FORGOTTEN, LOCKSTEP_FOUND, "it was forgotten");
}

static void start_pair(struct lockstep_process *process)
{
    if (process->id <= 2)
        join(process, SUM);
}

static void act_without_order(struct lockstep_process *process, uint64_t seed)
{
    struct member *member = (struct member *)process->memory + SUM;
    if (member->group != NULL)
        lockstep_group_multicast(member->group, (enum lockstep_order)(LOCKSTEP_CAUSAL + seed % 3), seed % 8 > 2, &seed,
                                 sizeof seed);
}

static void safe_messages_without_total_order_outlast_the_exclusion_of_all_members(void **unused)
{
    (void)unused;
    const char *seeds = getenv("STATIONS_SEEDS");
    struct program program = {0};
    struct lockstep_simulation simulation = without_crashes(&program, 5, seeds != NULL ? (uint32_t)atoi(seeds) : 20);
    simulation.start = start_pair;
    simulation.act = act_without_order;
    simulation.acts = 600;
    expect(simulation, 0, LOCKSTEP_OK, "pass");
    simulation.replay = "382:1,3,6,255,328"; /* each member delivers another message, and both are cut off */
    expect(simulation, STATION_LEFTOVERS_DROPPED, LOCKSTEP_FOUND, "it was forgotten");
    expect(simulation, 0, LOCKSTEP_OK, "passes");
}

static void every_detector_serves(void **unused)
{
    (void)unused;
    const char *seeds = getenv("STATIONS_SEEDS");
    for (const struct detector *const *each = detector_registry(); *each != NULL; each++) {
        struct program program = {0};
        struct lockstep_simulation simulation = simulation_of(&program, 3, seeds != NULL ? (uint32_t)atoi(seeds) : 3);
        simulation.detector = (*each)->part.name;
        expect(simulation, 0, (*each)->step != NULL ? LOCKSTEP_OK : LOCKSTEP_ERROR_INVALID, "");
    }
}

static void a_report_is_short_and_replays(void **unused)
{
    (void)unused;
    struct program program = {.forgets = true}, again = program;
    expect(simulation_of(&program, 3, 100), 0, LOCKSTEP_FOUND, "save different states");
    char replay[64];
    assert_int_equal(sscanf(strstr(program.report, "LOCKSTEP_REPLAY="), "LOCKSTEP_REPLAY=%63s", replay), 1);
    assert_in_range(strlen(replay), 3, 16);
    struct lockstep_simulation simulation = simulation_of(&again, 3, 100);
    simulation.replay = replay;
    expect(simulation, 0, LOCKSTEP_FOUND, program.report);

    again.forgets = false;
    expect(simulation, 0, LOCKSTEP_OK, "passes");
    simulation = simulation_of(&program, 3, 3);
    simulation.states_differ = 1;
    expect(simulation, 0, LOCKSTEP_OK, "3 seeds pass");
}

static void spared_faults_do_not_happen(void **unused)
{
    (void)unused;
    struct program program = {.partitionable = true};
    struct lockstep_simulation simulation = simulation_of(&program, 3, 5);
    simulation.spared = LOCKSTEP_ALL_FAULTS;
    expect(simulation, STATION_NO_PART_GIVES_WAY, LOCKSTEP_OK, "pass");
}

static void bad_options_are_named(void **unused)
{
    (void)unused;
    struct program program = {0};
    struct lockstep_simulation simulation = simulation_of(&program, 33, 1);
    expect(simulation, 0, LOCKSTEP_ERROR_INVALID, "LOCKSTEP_STATIONS_MAX");
    simulation = simulation_of(&program, 3, 1);
    simulation.datagram_bytes_max = 100;
    expect(simulation, 0, LOCKSTEP_ERROR_INVALID, "datagram_bytes_max must be");
    simulation = simulation_of(&program, 3, 1);
    simulation.detector = "crystal ball";
    expect(simulation, 0, LOCKSTEP_ERROR_INVALID, "no detector");
    static const char *const replays[] = {"", "x", "1:x", "1:5-2", "1:99999", "1;2", "99999999999999999999"};
    for (size_t i = 0; i < sizeof replays / sizeof *replays; i++) {
        simulation = simulation_of(&program, 3, 1);
        simulation.replay = replays[i];
        expect(simulation, 0, LOCKSTEP_ERROR_INVALID, "is no run");
    }
    assert_int_equal(lockstep_group_simulate(NULL), LOCKSTEP_ERROR_INVALID);
    struct {
        struct lockstep_simulation known;
        uint64_t added;
    } later = {simulation_of(&program, 3, 1), 1};
    later.known.size = sizeof later;
    assert_int_equal(lockstep_group_simulate(&later.known), LOCKSTEP_ERROR_INVALID);
    later.added = 0;
    assert_int_equal(lockstep_group_simulate(&later.known), LOCKSTEP_OK);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(promises_hold_under_all_faults),
        cmocka_unit_test(promises_hold_in_a_set_that_changes),
        cmocka_unit_test(every_broken_rule_is_found),
        cmocka_unit_test(safe_messages_outlast_pauses_in_turn),
        cmocka_unit_test(safe_messages_without_total_order_outlast_the_exclusion_of_all_members),
        cmocka_unit_test(a_report_is_short_and_replays),
        cmocka_unit_test(spared_faults_do_not_happen),
        cmocka_unit_test(bad_options_are_named),
        cmocka_unit_test(the_judge_needs_no_state_to_see_a_broken_promise),
        cmocka_unit_test(every_detector_serves),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
