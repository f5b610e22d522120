/* Typed calls to a whole group, with arguments and results of many datagrams, in the world of lockstep_group_simulate.
 *
 * The last process offers nothing, and the first gives other results than the rest. Checked are: a procedure gets the
 * bytes that were sent, and a caller those that were computed for its call; no change is applied twice; a station that
 * has answered keeps its change; a call ends once, and well just if it has the answers that it wanted; and when the
 * faults are over it ends, unless a callee stays down. */
#include "lockstep_stub.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ACTS = 30, PROCESSES = 4, CALLEES = 3, BULK_MAX = 100000 };

LOCKSTEP_STUBS(note, (integer, number)(bytes, bulk), (integer, odd)(bytes, bulk));

struct run {
    uint8_t count;
    bool up[1 + PROCESSES];
    const char *wrong;
    struct asked {
        struct run *run;
        uint8_t number;
        uint32_t caller; /* 0: it has crashed */
        enum lockstep_wanted wanted;
        bool ended, answered[1 + PROCESSES];
    } asked[ACTS];
};

struct program {
    struct lockstep_process *process;
    struct lockstep_calls *calls;
    uint8_t applied[ACTS]; /* the state: how often */
};

static struct campaign {
    enum lockstep_semantics semantics;
    unsigned succeeded[LOCKSTEP_ALL_ANSWERS + 1], failed;
    bool twice;
    uint32_t founders; /* not 0: the last process joins the others */
} campaign;

/* Arguments have an even key and results an odd one. Few are longer than a window of pieces. */
static struct lockstep_part bulk_of(uint64_t key)
{
    static uint8_t noise[BULK_MAX + 2 * ACTS];
    for (uint32_t i = 0, x = 1; noise[sizeof noise - 1] == 0; i++)
        noise[i] = (uint8_t)((x = x * 1103515245 + 12345) >> 16 | (i == sizeof noise - 1));
    return (struct lockstep_part){noise + key, key % 29 == 14 ? BULK_MAX : key % 5 == 0 ? key : key * 7919 % 9000};
}

static bool is_bulk(struct lockstep_part given, uint64_t key)
{
    return given.size == bulk_of(key).size && memcmp(given.data, bulk_of(key).data, given.size) == 0;
}

LOCKSTEP_SERVE(note, context, request, arguments)
{
    const struct lockstep_process *process = ((struct program *)context)->process;
    uint8_t number = (uint8_t)arguments->number;
    if (!is_bulk(arguments->bulk, 2 * (uint64_t)number))
        ((struct run *)process->shared)->wrong = "a procedure has got other arguments than were sent";
    const struct note_result result = {process->id == 1, bulk_of(2 * (uint64_t)number + 1)};
    assert_int_equal(note_reply(request->calls, request->ticket, &result, &number, 1), LOCKSTEP_OK);
}

static void apply(void *context, const void *change, size_t size)
{
    assert_int_equal(size, 1);
    ((struct program *)context)->applied[*(const uint8_t *)change]++;
}

static void save(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, ((struct program *)context)->applied, ACTS);
}

static void restore(void *context, const void *data, size_t size)
{
    memcpy(((struct program *)context)->applied, data, size);
}

static void start(struct lockstep_process *process)
{
    static const struct lockstep_procedure offered[] = {LOCKSTEP_OFFER(note), {NULL, NULL}};
    struct program *program = process->memory;
    const struct lockstep_calls_options options = {
        sizeof options, program, process->id <= CALLEES ? offered : NULL, "data", apply, save, .restore = restore};
    program->process = process;
    ((struct run *)process->shared)->up[process->id] = true;
    assert_int_equal(lockstep_calls_open(process->station, "notes", &options, &program->calls, NULL, 0), LOCKSTEP_OK);
}

static void stop(struct lockstep_process *process)
{
    struct run *run = process->shared;
    run->up[process->id] = false;
    for (struct asked *asked = run->asked; asked < run->asked + run->count; asked++)
        asked->caller = asked->caller == process->id ? 0 : asked->caller;
}

static void take_result(void *context, int status, const void *data, size_t size)
{
    struct asked *asked = context;
    struct note_result result;
    if (status == LOCKSTEP_OK &&
        (note_read(data, size, &result) != LOCKSTEP_OK || !is_bulk(result.bulk, 2 * (uint64_t)asked->number + 1) ||
         (asked->wanted == LOCKSTEP_EQUAL_MAJORITY && result.odd)))
        asked->run->wrong = "a call has another's result, or that of a minority";
}

static void take_answers(void *context, int status, const struct lockstep_answer *answers, size_t count)
{
    struct asked *asked = context;
    assert_in_range(count, campaign.founders != 0 ? CALLEES : PROCESSES, PROCESSES);
    uint32_t has = 0, may_have = 0;
    uint32_t voters = count > CALLEES && answers[CALLEES].status != LOCKSTEP_ERROR_CANNOT_LOCATE ? PROCESSES : CALLEES;
    for (const struct lockstep_answer *answer = answers; answer < answers + count; answer++) {
        struct note_result result;
        bool counts = asked->wanted != LOCKSTEP_EQUAL_MAJORITY || answer->station != 1;
        asked->answered[answer->station] = answer->status == LOCKSTEP_OK;
        has += answer->status == LOCKSTEP_OK && counts;
        may_have += answer->status >= LOCKSTEP_OK && counts;
        if (answer->status == LOCKSTEP_OK &&
            (note_read(answer->result.data, answer->result.size, &result) != LOCKSTEP_OK ||
             result.odd != (answer->station == 1) || !is_bulk(result.bulk, 2 * (uint64_t)asked->number + 1)))
            asked->run->wrong = "an answer is not what its station has computed for that call";
    }
    /* A last process that was silent stays a voter, so a call may fail with answers that would else be enough. */
    const uint32_t least[] = {1, voters / 2 + 1, voters / 2 + 1, voters}, most[] = {1, 3, 3, PROCESSES};
    if (asked->ended || (status == LOCKSTEP_OK ? has < least[asked->wanted] : may_have >= most[asked->wanted]))
        asked->run->wrong = "a call has ended twice, without its answers, or while it could still get them";
    asked->ended = true;
    campaign.succeeded[asked->wanted] += status == LOCKSTEP_OK;
    campaign.failed += status != LOCKSTEP_OK;
}

static void act(struct lockstep_process *process, uint64_t random)
{
    struct run *run = process->shared;
    struct asked *asked = &run->asked[run->count];
    *asked = (struct asked){run, run->count++, process->id, .wanted = (enum lockstep_wanted)(random % 4)};
    const struct note_arguments arguments = {asked->number, bulk_of(2 * (uint64_t)asked->number)};
    const struct lockstep_call_options how = {sizeof how, campaign.semantics, .done = take_result, .context = asked};
    const struct lockstep_gather gather = {sizeof gather, asked->wanted, .done = take_answers, .context = asked};
    struct lockstep_calls *calls = ((struct program *)process->memory)->calls;
    int error = note_call_group(calls, &arguments, &how, &gather, NULL);
    asked->ended = error == LOCKSTEP_ERROR_BUSY && campaign.founders != 0 && process->id > CALLEES;
    assert_true(error == LOCKSTEP_OK || asked->ended);
}

static const char *check(struct lockstep_process *process, int at_rest)
{
    const struct run *run = process->shared;
    const struct program *program = process->memory;
    bool all_up = memchr(run->up + 1, false, PROCESSES) == NULL;
    for (const struct asked *asked = run->asked; asked < run->asked + run->count; asked++) {
        if (program->applied[asked->number] > 1 && (campaign.twice || campaign.semantics != LOCKSTEP_AT_LEAST_ONCE))
            return "a change was applied twice";
        if (asked->answered[process->id] && program->applied[asked->number] == 0)
            return "a station has answered, and lacks the change";
        if (at_rest && all_up && asked->caller != 0 && !asked->ended)
            return "a call has not ended";
    }
    return run->wrong;
}

static void print_nothing(void *context, const char *line)
{
    (void)context, (void)line;
}

static int simulate(enum lockstep_semantics semantics, uint32_t founders, bool twice)
{
    const char *seeds = getenv("CAMPAIGN_SEEDS");
    campaign = (struct campaign){semantics, .twice = twice, .founders = founders};
    const struct lockstep_simulation simulation = {.size = sizeof simulation,
                                                   .memory_size = sizeof(struct program),
                                                   .shared_size = sizeof(struct run),
                                                   .start = start,
                                                   .act = act,
                                                   .check = check,
                                                   .stop = stop,
                                                   .processes = PROCESSES,
                                                   .seeds = seeds != NULL ? (uint32_t)atoi(seeds) : 25,
                                                   .acts = ACTS,
                                                   .founders = founders,
                                                   .print = twice ? print_nothing : NULL};
    return lockstep_group_simulate(&simulation);
}

static void calls_to_a_group_keep_their_promises_under_all_faults(void **state)
{
    (void)state;
    static const enum lockstep_semantics all[] = {LOCKSTEP_EXACTLY_ONCE, LOCKSTEP_AT_LEAST_ONCE, LOCKSTEP_AT_MOST_ONCE};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        assert_int_equal(simulate(all[i], 0, false), LOCKSTEP_OK);
        for (int wanted = LOCKSTEP_FIRST_ANSWER; wanted <= LOCKSTEP_ALL_ANSWERS; wanted++)
            assert_true(campaign.succeeded[wanted] > 20);
        assert_true(campaign.failed > 0);
    }
}

static void a_station_may_join_meanwhile(void **state)
{
    (void)state;
    assert_int_equal(simulate(LOCKSTEP_EXACTLY_ONCE, CALLEES, false), LOCKSTEP_OK);
    assert_true(campaign.succeeded[LOCKSTEP_ALL_ANSWERS] > 20);
}

static int unoffered;

static void note_unoffered(void *context, int status, const void *result, size_t size)
{
    (void)context, (void)result, (void)size;
    unoffered = status;
}

static void ask_for_nothing(struct lockstep_process *process)
{
    const struct lockstep_calls_options options = {sizeof options, .patience_ms = 1000000};
    const struct lockstep_call_options how = {sizeof how, .done = note_unoffered};
    struct lockstep_calls *calls;
    assert_int_equal(lockstep_calls_open(process->station, "notes", &options, &calls, NULL, 0), LOCKSTEP_OK);
    assert_int_equal(lockstep_call(calls, "none", NULL, 0, &how, NULL), LOCKSTEP_OK);
}

static void nobody_waits_for_the_empty_places_of_a_set(void **state)
{
    (void)state;
    const struct lockstep_simulation simulation = {sizeof simulation, .start = ask_for_nothing, .seeds = 1,
                                                   .spared = LOCKSTEP_ALL_FAULTS, .founders = 3};
    assert_int_equal(lockstep_group_simulate(&simulation), LOCKSTEP_OK);
    assert_int_equal(unoffered, LOCKSTEP_ERROR_CANNOT_LOCATE);
}

static void at_least_once_is_found_to_be_more(void **state)
{
    (void)state;
    assert_int_equal(simulate(LOCKSTEP_AT_LEAST_ONCE, 0, true), LOCKSTEP_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_to_a_group_keep_their_promises_under_all_faults),
        cmocka_unit_test(a_station_may_join_meanwhile),
        cmocka_unit_test(nobody_waits_for_the_empty_places_of_a_set),
        cmocka_unit_test(at_least_once_is_found_to_be_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
