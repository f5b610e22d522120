/* A program that makes calls, in the world of lockstep_group_simulate: its directory outlasts crashes there too. */
#include "lockstep_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { ACTS = 60, PROCESSES = 3 };

/* A call's argument, change and result are its number in the run. */
struct program {
    struct lockstep_calls *calls;
    uint8_t applied[ACTS]; /* the state: how often */
};

struct run {
    uint8_t count;
    struct asked {
        uint8_t number;
        uint32_t callee;
        bool returned, wrong;
    } asked[ACTS];
};

static void note(void *context, const struct lockstep_request *request)
{
    (void)context;
    lockstep_reply(request->calls, request->ticket, request->data, request->size, request->data, request->size);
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
    static const struct lockstep_procedure offered[] = {{"note", note}, {NULL, NULL}};
    struct program *program = process->memory;
    const struct lockstep_calls_options options = {sizeof options, program, offered, "data",
                                                   apply,          save,    restore, .checkpoint_bytes = 1};
    assert_int_equal(lockstep_calls_open(process->station, "notes", &options, &program->calls, NULL, 0), LOCKSTEP_OK);
}

static unsigned returned;

static void done(void *context, int status, const void *result, size_t size)
{
    struct asked *asked = context;
    asked->returned = status == LOCKSTEP_OK;
    asked->wrong = size > 0 && *(const uint8_t *)result != asked->number;
    returned += asked->returned;
}

static void act(struct lockstep_process *process, uint64_t random)
{
    struct run *run = process->shared;
    struct asked *asked = &run->asked[run->count];
    *asked = (struct asked){run->count++, .callee = 1 + (uint32_t)(random % PROCESSES)};
    const struct lockstep_call_options how = {sizeof how,
                                              *(const enum lockstep_semantics *)process->context,
                                              random / 4 % 4 == 0 ? LOCKSTEP_ASYNCHRONOUS : LOCKSTEP_DEFERRED,
                                              .station = asked->callee,
                                              .done = done,
                                              .context = asked};
    assert_int_equal(lockstep_call(((struct program *)process->memory)->calls, "note", &asked->number, 1, &how, NULL),
                     LOCKSTEP_OK);
}

static const char *check(struct lockstep_process *process, int at_rest)
{
    (void)at_rest;
    const struct run *run = process->shared;
    const struct program *program = process->memory;
    for (const struct asked *asked = run->asked; asked < run->asked + run->count; asked++) {
        if (program->applied[asked->number] > 1)
            return "a change was applied twice";
        if (asked->wrong || (asked->returned && asked->callee == process->id && program->applied[asked->number] == 0))
            return "a call has returned without its change, or with another's result";
    }
    return NULL;
}

static bool twice;

static void print(void *context, const char *line)
{
    (void)context;
    twice |= strstr(line, "applied twice") != NULL;
}

static int simulate(enum lockstep_semantics semantics)
{
    const char *seeds = getenv("CAMPAIGN_SEEDS");
    const struct lockstep_simulation simulation = {sizeof simulation,
                                                   &semantics,
                                                   .memory_size = sizeof(struct program),
                                                   .shared_size = sizeof(struct run),
                                                   .start = start,
                                                   .act = act,
                                                   .check = check,
                                                   .processes = PROCESSES,
                                                   .seeds = seeds != NULL ? (uint32_t)atoi(seeds) : 100,
                                                   .acts = ACTS,
                                                   .print = semantics == LOCKSTEP_AT_LEAST_ONCE ? print : NULL};
    return lockstep_group_simulate(&simulation);
}

static void a_change_is_applied_once_under_all_faults(void **state)
{
    (void)state;
    assert_int_equal(simulate(LOCKSTEP_EXACTLY_ONCE), LOCKSTEP_OK);
    assert_true(returned > 1000);
    assert_int_equal(simulate(LOCKSTEP_AT_MOST_ONCE), LOCKSTEP_OK);
}

static void at_least_once_is_found_to_be_more(void **state)
{
    (void)state;
    assert_int_equal(simulate(LOCKSTEP_AT_LEAST_ONCE), LOCKSTEP_FOUND);
    assert_true(twice);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_is_applied_once_under_all_faults),
        cmocka_unit_test(at_least_once_is_found_to_be_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
