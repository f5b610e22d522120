/* Stations that join and are removed, coordinators and FUSE groups in the simulated world: under all faults, and with
 * each of their rules switched off. The judge sees to the one primary partition. STATIONS_SEEDS=2000 makes a campaign.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/hash.h"
#include "lib/group/station_internal.h"
#include "lib/stations/run.h"

enum { TERMS_MAX = 1024, FUSES_MAX = 128 };

struct program {
    uint32_t processes;
    bool elects, removes, fuses;
    bool calm; /* nothing fails, so no FUSE group may unless it is signalled */
    struct {
        uint64_t versions, terms, failed, lasting;
    } seen; /* in all runs */
    char report[16384];
};

struct shared {
    const char *wrong;
    uint32_t up;
    uint32_t term_count, fuse_count;
    struct lockstep_coordinator terms[TERMS_MAX], latest;
    struct known_fuse {
        uint64_t id;
        uint32_t members;
        bool broken; /* it was signalled, a member has stopped, or a handler was called */
    } fuses[FUSES_MAX];
};

struct member {
    struct lockstep_process *process;
    struct lockstep_group *group;
    struct lockstep_coordinator coordinator;
    uint64_t digest; /* of all messages, each with the epoch in which it came */
    uint32_t creating, creations, looked_at;
    struct creation {
        struct member *member;
        uint32_t members;
    } created[FUSES_MAX];
    struct handler {
        struct member *member;
        uint32_t registered, called;
    } handlers[FUSES_MAX];
};

static void expect_that(struct member *member, bool holds, const char *sentence)
{
    struct shared *shared = member->process->shared;
    if (!holds && shared->wrong == NULL)
        shared->wrong = sentence;
}

/* ---- a group with a coordinator ---- */

static void elected(void *context, const struct lockstep_coordinator *now)
{
    struct member *member = context;
    struct shared *shared = member->process->shared;
    uint64_t *highest = member->process->disk;
    expect_that(member, now->epoch >= *highest, "an epoch fell");
    expect_that(member, !now->own == (now->id != member->process->id), "it does not know whether it coordinates");
    *highest = now->epoch;
    member->coordinator = *now;
    if (now->id == 0)
        return;
    uint32_t at = 0;
    while (at < shared->term_count && shared->terms[at].epoch != now->epoch)
        at++;
    assert_true(at < TERMS_MAX);
    if (at == shared->term_count)
        shared->terms[shared->term_count++] = *now;
    expect_that(member, shared->terms[at].id == now->id, "an epoch has two coordinators");
    shared->latest = now->epoch > shared->latest.epoch ? *now : shared->latest;
}

static void deliver(void *context, const struct lockstep_message *message)
{
    struct member *member = context;
    bool partitionable = member->process->station->partitionable; /* then a minority has no epoch to agree on */
    member->digest = hash_mix(hash_mix(member->digest, message->sender.id),
                              partitionable ? 0 : member->coordinator.epoch);
}

static void view(void *context, const struct lockstep_view *view)
{
    struct member *member = context;
    if (!view->last)
        return;
    expect_that(member, member->coordinator.id == 0, "it has left, and still follows a coordinator");
    member->group = NULL;
}

static void save(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, &((struct member *)context)->digest, sizeof(uint64_t));
}

static void restore(void *context, const void *data, size_t size)
{
    memcpy(&((struct member *)context)->digest, data, size);
}

static void join(struct member *member)
{
    const struct lockstep_group_options options = {
        sizeof options, member, .deliver = deliver, .view = view, .save = save, .restore = restore, .elected = elected};
    member->coordinator = (struct lockstep_coordinator){0};
    assert_int_equal(lockstep_group_join(member->process->station, "workers", &options, &member->group), LOCKSTEP_OK);
}

static void check_coordinator(struct member *member)
{
    const struct shared *shared = member->process->shared;
    struct lockstep_member members[LOCKSTEP_STATIONS_MAX];
    size_t count = lockstep_group_members(member->process->station, "workers", members);
    expect_that(member, member->coordinator.id == members[count - 1].id, "the highest member does not coordinate");
    expect_that(member, member->coordinator.epoch == shared->latest.epoch, "the coordinator is fenced out for good");
}

/* ---- FUSE groups ---- */

static void failed(void *context, uint64_t id)
{
    struct handler *handler = context;
    struct member *member = handler->member;
    const struct program *program = member->process->context;
    struct known_fuse *fuse = &((struct shared *)member->process->shared)->fuses[handler - member->handlers];
    expect_that(member, id == fuse->id && ++handler->called <= handler->registered, "a handler was called twice");
    expect_that(member, fuse->broken || !program->calm, "a FUSE group failed without a cause");
    fuse->broken = true;
}

static void add_handler(struct member *member, uint32_t at)
{
    const struct known_fuse *fuse = &((struct shared *)member->process->shared)->fuses[at];
    if ((fuse->members & set_of(member->process->id - 1)) == 0)
        return;
    member->handlers[at].member = member;
    member->handlers[at].registered++;
    assert_int_equal(lockstep_fuse_register(member->process->station, fuse->id, failed, &member->handlers[at]),
                     LOCKSTEP_OK);
}

/* The others learn the number at once, sooner than any message could tell them. */
static void created(void *context, uint64_t id)
{
    const struct creation *creation = context;
    struct member *member = creation->member;
    struct shared *shared = member->process->shared;
    expect_that(member, member->creating-- > 0, "a creation ended twice");
    expect_that(member, id != 0 || !((struct program *)member->process->context)->calm, "a creation failed");
    if (id != 0 && shared->fuse_count < FUSES_MAX)
        shared->fuses[shared->fuse_count++] = (struct known_fuse){id, creation->members,
                                                                  (creation->members & ~shared->up) != 0};
}

static void create(struct member *member, uint32_t members)
{
    uint32_t ids[LOCKSTEP_STATIONS_MAX], count = station_ids(member->process->station, members, ids);
    struct creation *creation = &member->created[member->creations++];
    *creation = (struct creation){member, members | set_of(member->process->id - 1)};
    member->creating++;
    assert_int_equal(lockstep_fuse_create(member->process->station, ids, count, created, creation), LOCKSTEP_OK);
}

static void use_fuses(struct member *member, uint64_t random)
{
    const struct program *program = member->process->context;
    struct shared *shared = member->process->shared;
    uint32_t at = shared->fuse_count > 0 ? (uint32_t)(random >> 8) % shared->fuse_count : 0;
    if (random % 4 < 2 || shared->fuse_count == 0) {
        create(member, (uint32_t)(random >> 8) % set_of(program->processes));
    } else if (random % 4 == 2) {
        add_handler(member, at);
    } else {
        shared->fuses[at].broken |= (shared->fuses[at].members & set_of(member->process->id - 1)) != 0;
        assert_int_equal(lockstep_fuse_signal(member->process->station, shared->fuses[at].id), LOCKSTEP_OK);
    }
}

static void check_fuses(struct member *member)
{
    struct program *program = member->process->context;
    const struct shared *shared = member->process->shared;
    expect_that(member, member->creating == 0, "a creation never ended");
    uint32_t lasting = 0;
    for (uint32_t at = 0; at < shared->fuse_count; at++) {
        const struct handler *handler = &member->handlers[at];
        expect_that(member, handler->called == (shared->fuses[at].broken ? handler->registered : 0),
                    "a FUSE group has failed, and a member was not told");
        program->seen.failed += handler->called;
        lasting += handler->called < handler->registered;
    }
    program->seen.lasting += lasting;
    expect_that(member, member->process->station->fuses.living == lasting, "a FUSE group is kept that nobody knows");
}

/* ---- the process ---- */

static void start(struct lockstep_process *process)
{
    struct member *member = process->memory;
    member->process = process;
    ((struct shared *)process->shared)->up |= set_of(process->id - 1);
    if (((struct program *)process->context)->elects)
        join(member);
}

static void stop(struct lockstep_process *process)
{
    struct shared *shared = process->shared;
    shared->up &= ~set_of(process->id - 1);
    for (uint32_t at = 0; at < shared->fuse_count; at++)
        shared->fuses[at].broken |= (shared->fuses[at].members & set_of(process->id - 1)) != 0;
}

static void act(struct lockstep_process *process, uint64_t random)
{
    const struct program *program = process->context;
    struct member *member = process->memory;
    if (program->removes && random % 4 == 0)
        lockstep_station_remove(process->station, 1 + (uint32_t)(random >> 8) % program->processes);
    if (program->fuses)
        use_fuses(member, hash_mix(random, 1));
    if (!program->elects)
        return;
    if (member->group == NULL)
        join(member);
    lockstep_group_multicast(member->group, LOCKSTEP_AGREED, (enum lockstep_level)(random >> 32 & 1), "", 0);
    if ((random >> 40) % 4 == 0)
        lockstep_group_leave(member->group);
}

static const char *check(struct lockstep_process *process, int at_rest)
{
    struct program *program = process->context;
    struct shared *shared = process->shared;
    struct member *member = process->memory;
    while (member->looked_at < shared->fuse_count)
        add_handler(member, member->looked_at++);
    if (at_rest && member->group != NULL)
        check_coordinator(member);
    if (at_rest)
        check_fuses(member);
    if (at_rest && process->id == 1) {
        struct lockstep_station_set set;
        lockstep_station_list(process->station, &set);
        expect_that(member, set.station_count == program->processes, "not all stations are in the set");
        program->seen.versions += set.version;
        program->seen.terms += shared->term_count;
    }
    return shared->wrong;
}

static void print(void *context, const char *line)
{
    struct program *program = context;
    size_t length = strlen(program->report);
    snprintf(program->report + length, sizeof program->report - length, "%s\n", line);
}

/* ---- the tests ---- */

static uint32_t seeds_or(uint32_t usual)
{
    const char *seeds = getenv("STATIONS_SEEDS");
    return seeds != NULL ? (uint32_t)strtoul(seeds, NULL, 10) : usual;
}

static struct lockstep_simulation simulation_of(struct program *program, uint32_t founders, uint32_t seeds)
{
    program->report[0] = '\0';
    return (struct lockstep_simulation){
        .size = sizeof(struct lockstep_simulation),
        .context = program,
        .memory_size = sizeof(struct member),
        .disk_size = sizeof(uint64_t),
        .shared_size = sizeof(struct shared),
        .start = start,
        .act = act,
        .check = check,
        .stop = stop,
        .processes = program->processes,
        .seeds = seeds,
        .spared = program->calm ? LOCKSTEP_ALL_FAULTS : 0,
        .print = print,
        .founders = founders,
    };
}

static void expect(struct lockstep_simulation simulation, const char *rule_off, int result, const char *words)
{
    const struct program *program = simulation.context;
    if (stations_simulate(&simulation, RULE_LIST(rule_off)) != result || strstr(program->report, words) == NULL)
        fail_msg("%u processes, %u founders, partitionable %d, without %s: \"%s\" was expected\n%s",
                 simulation.processes, simulation.founders, simulation.partitionable, rule_off != NULL ? rule_off : "-",
                 words, fputs(program->report, stderr) < 0 ? program->report : "");
}

static void promises_hold_while_stations_come_and_go(void **unused)
{
    (void)unused;
    for (uint32_t processes = 2; processes <= 6; processes++)
        for (int partitionable = 0; partitionable <= 1; partitionable++) {
            struct program program = {.processes = processes, .elects = true, .removes = true, .fuses = true};
            struct lockstep_simulation simulation = simulation_of(&program, (processes + 1) / 2, seeds_or(8));
            simulation.partitionable = partitionable;
            expect(simulation, NULL, LOCKSTEP_OK, "pass");
            assert_true(program.seen.versions > 4 * simulation.seeds && program.seen.terms > 4 * simulation.seeds);
        }
}

static void fuse_groups_of_a_fixed_set_fail_at_all_members_or_at_none(void **unused)
{
    (void)unused;
    for (uint32_t processes = 1; processes <= 5; processes++)
        for (int partitionable = 0; partitionable <= 1; partitionable++) {
            struct program program = {.processes = processes, .fuses = true};
            struct lockstep_simulation simulation = simulation_of(&program, 0, seeds_or(10));
            simulation.partitionable = partitionable;
            expect(simulation, NULL, LOCKSTEP_OK, "pass");
            assert_true(program.seen.failed > 0 && program.seen.lasting > 0);
        }
}

static void joins_alone_break_no_fuse_group(void **unused)
{
    (void)unused;
    struct program program = {.processes = 5, .elects = true, .fuses = true, .calm = true};
    expect(simulation_of(&program, 1, seeds_or(5)), NULL, LOCKSTEP_OK, "pass");
}

/* It takes two seconds, so only a campaign runs it. */
static void a_set_grows_to_its_limit(void **unused)
{
    (void)unused;
    if (seeds_or(0) == 0)
        skip();
    struct program program = {.processes = LOCKSTEP_STATIONS_MAX, .calm = true};
    struct lockstep_simulation simulation = simulation_of(&program, LOCKSTEP_STATIONS_MAX - 1, 1);
    simulation.datagram_bytes_max = STATION_DATAGRAM_BYTES_MIN;
    simulation.acts = 1;
    expect(simulation, NULL, LOCKSTEP_OK, "pass");
}

static void detectors_serve_or_are_refused(void **unused)
{
    (void)unused;
    static const char *const names[] = {"heartbeat", "adaptive-heartbeat", "ping", "phi-accrual", "gossip", "swim"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct program program = {.processes = 3, .elects = true, .removes = true, .fuses = true};
        struct lockstep_simulation simulation = simulation_of(&program, 1, seeds_or(2));
        simulation.detector = names[i];
        expect(simulation, NULL, i < 4 ? LOCKSTEP_OK : LOCKSTEP_ERROR_INVALID, i < 4 ? "pass" : "need a fixed set");
    }
}

/* Seeds are replayed one by one, which saves the shrinking. */
static void every_broken_rule_is_found(void **unused)
{
    (void)unused;
    static const struct {
        const char *rule;
        struct program program;
        uint32_t founders, first_seed;
        const char *words;
    } rules[] = {
        {STATION_CENSUS_FORGOTTEN, {.processes = 5, .removes = true}, 1, 3, "fails: "},
        {STATION_VOTERS_KEPT, {.processes = 5}, 1, 6, "two primary"},
        {STATION_ACCEPTED_IGNORED, {.processes = 5, .removes = true}, 3, 714, "has another version"},
        {STATION_BALLOTS_FORGOTTEN, {.processes = 3, .elects = true}, 3, 1, "two primary"},
        {STATION_TERM_KEPT, {.processes = 3, .elects = true}, 3, 3, "fenced out for good"},
        {STATION_SAVE_BLOCKS, {.processes = 3, .elects = true, .removes = true}, 3, 9, "a callback took long"},
        {STATION_FUSE_UNTOLD, {.processes = 3, .fuses = true}, 0, 11, "a member was not told"},
        {STATION_FUSE_UNCONFIRMED, {.processes = 3, .fuses = true}, 0, 2, "a FUSE group"},
    };
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        struct program program = rules[i].program;
        struct lockstep_simulation simulation = simulation_of(&program, rules[i].founders, 1);
        char seed[16];
        simulation.replay = seed;
        for (uint32_t number = rules[i].first_seed; strstr(program.report, rules[i].words) == NULL; number++) {
            if (number > 5000)
                fail_msg("no run fails without %s", rules[i].rule);
            snprintf(seed, sizeof seed, "%u", number);
            program.report[0] = '\0';
            stations_simulate(&simulation, RULE_LIST(rules[i].rule));
        }
        program.report[0] = '\0';
        expect(simulation, NULL, LOCKSTEP_OK, "passes");
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(promises_hold_while_stations_come_and_go),
        cmocka_unit_test(fuse_groups_of_a_fixed_set_fail_at_all_members_or_at_none),
        cmocka_unit_test(joins_alone_break_no_fuse_group),
        cmocka_unit_test(a_set_grows_to_its_limit),
        cmocka_unit_test(detectors_serve_or_are_refused),
        cmocka_unit_test(every_broken_rule_is_found),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
