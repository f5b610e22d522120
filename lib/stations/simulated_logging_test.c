/* A program with message logging, in the world of lockstep_group_simulate.
 *
 * Its messages go round in cycles, fork, and return to their sender. Each holds a digest of all that its sender has
 * handled, and so does each output: any difference in a replay shows. */
#include "lockstep_logging.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash.h"

enum { PROCESSES_MAX = 5, OUTPUTS_MAX = 8192, LONG_SIZE = 3000, MEMORY_BYTES_MAX = 256 << 10 };

struct note {
    uint64_t digest, hops;
};

struct state {
    uint64_t digest, inputs, outputs;
    uint64_t sent[PROCESSES_MAX], received[PROCESSES_MAX]; /* digests of the channels */
};

struct program {
    struct lockstep_process *process;
    struct lockstep_logging *logging;
    struct state state;
    const char *wrong;
    uint64_t offers, fed;
};

/* What outlasts a crash: the sink, and how much input the library has called durable. */
struct disk {
    uint64_t outputs, flushed, durable;
    uint64_t available; /* inputs of a source that repeats */
};

struct run {
    const struct program *programs[PROCESSES_MAX];
    uint64_t outputs[PROCESSES_MAX][OUTPUTS_MAX];
};

struct setting {
    const char *scheme;
    int at_receiver;
    uint32_t processes;
    bool random; /* the handler is not deterministic */
    bool blamed; /* and the report shows that */
    const char *replay;
    uint64_t draws, replayed, rollbacks, outputs, repeats;
};

static void pass_on(struct program *program, uint64_t hops)
{
    const struct setting *setting = program->process->context;
    struct state *state = &program->state;
    uint8_t bytes[LONG_SIZE] = {0};
    const struct note note = {state->digest = hash_mix(state->digest, hops), hops};
    uint32_t to = (uint32_t)(note.digest % setting->processes);
    memcpy(bytes, &note, sizeof note);
    state->sent[to] = hash_mix(state->sent[to], note.digest);
    size_t size = note.digest % 101 == 0 ? sizeof bytes : sizeof note + note.digest % 7;
    assert_int_equal(lockstep_logging_send(program->logging, to + 1, bytes, size), LOCKSTEP_OK);
}

static void handle(void *context, const struct lockstep_delivery *delivery)
{
    struct program *program = context;
    struct setting *setting = program->process->context;
    struct state *state = &program->state;
    struct note note;
    memcpy(&note, delivery->data, sizeof note);
    state->digest = hash_mix(state->digest, note.digest + (setting->random ? ++setting->draws : 0));
    if (delivery->sender == 0)
        state->inputs++;
    else
        state->received[delivery->sender - 1] = hash_mix(state->received[delivery->sender - 1], note.digest);
    if (state->digest % 4 == 0) {
        assert_int_equal(lockstep_logging_send(delivery->logging, 1, NULL, 1), LOCKSTEP_ERROR_INVALID);
        assert_int_equal(lockstep_logging_output(delivery->logging, NULL, 1), LOCKSTEP_ERROR_INVALID);
        state->outputs++;
        assert_int_equal(lockstep_logging_output(delivery->logging, &state->digest, 8), LOCKSTEP_OK);
    }
    bool forks = note.hops > 1 && state->digest % 8 == 1;
    if (note.hops > 0)
        pass_on(program, forks ? note.hops / 2 : note.hops - 1);
    if (forks)
        pass_on(program, note.hops / 2 - 1);
}

static void save(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, &((struct program *)context)->state, sizeof(struct state));
}

static void restore(void *context, const void *data, size_t size)
{
    struct program *program = context;
    struct setting *setting = program->process->context;
    assert_int_equal(size, sizeof program->state);
    memcpy(&program->state, data, size);
    if (program->logging != NULL && strcmp(setting->scheme, "optimistic") != 0)
        program->wrong = "a process that did not crash went back";
}

/* It is busy now and then, and loses at a crash what it has not flushed. */
static int output(void *context, uint64_t number, const void *data, size_t size)
{
    struct program *program = context;
    struct setting *setting = program->process->context;
    struct disk *disk = program->process->disk;
    if (++program->offers % 50 == 0)
        return 1;
    assert_true(size == 8 && number < OUTPUTS_MAX);
    uint64_t *before = &((struct run *)program->process->shared)->outputs[program->process->id - 1][number];
    if (number != ++disk->outputs)
        program->wrong = "the sink got an output twice, or missed one";
    if (*before != 0 && memcmp(before, data, size) != 0)
        program->wrong = "an output was taken back";
    setting->outputs++;
    setting->repeats += *before != 0;
    memcpy(before, data, size);
    return 0;
}

static int flush(void *context)
{
    struct disk *disk = ((struct program *)context)->process->disk;
    disk->flushed = disk->outputs;
    return 0;
}

static bool repeats(const struct lockstep_process *process)
{
    return process->seed % 4 == 2;
}

static void feed(void *context)
{
    struct program *program = context;
    const struct lockstep_process *process = program->process;
    for (; program->fed < ((struct disk *)process->disk)->available; program->fed++) {
        uint64_t random = hash_mix(program->fed, process->id);
        if (lockstep_logging_input(program->logging, &(struct note){random, random % 60}, sizeof(struct note)) !=
            LOCKSTEP_OK)
            return;
    }
}

static void start(struct lockstep_process *process)
{
    struct program *program = process->memory;
    const struct setting *setting = process->context;
    struct disk *disk = process->disk;
    disk->outputs = process->seed % 2 == 0 ? disk->flushed : disk->outputs;
    const struct lockstep_logging_options options = {sizeof options,
                                                     program,
                                                     setting->scheme,
                                                     "data",
                                                     handle,
                                                     save,
                                                     restore,
                                                     output,
                                                     flush,
                                                     disk->outputs,
                                                     feed,
                                                     setting->at_receiver,
                                                     repeats(process),
                                                     .checkpoint_bytes = 200u << process->seed % 6};
    program->process = process;
    ((struct run *)process->shared)->programs[process->id - 1] = program;
    assert_int_equal(lockstep_logging_open(process->station, "notes", &options, &program->logging, NULL, 0),
                     LOCKSTEP_OK);
    struct lockstep_logging_status status;
    lockstep_logging_status(program->logging, &status);
    program->fed = status.inputs;
    feed(program);
}

static void stop(struct lockstep_process *process)
{
    struct setting *setting = process->context;
    struct lockstep_logging_status status;
    lockstep_logging_status(((struct program *)process->memory)->logging, &status);
    setting->replayed += status.replayed;
    setting->rollbacks += status.rollbacks;
}

static void act(struct lockstep_process *process, uint64_t random)
{
    if (repeats(process)) {
        ((struct disk *)process->disk)->available++;
        feed(process->memory);
        return;
    }
    const struct note note = {random, random % 60};
    struct lockstep_logging *logging = ((struct program *)process->memory)->logging;
    assert_int_equal(lockstep_logging_input(logging, NULL, 1), LOCKSTEP_ERROR_INVALID);
    int status = lockstep_logging_input(logging, &note, sizeof note);
    assert_true(status == LOCKSTEP_OK || status == LOCKSTEP_ERROR_BUSY);
}

static const char *check(struct lockstep_process *process, int at_rest)
{
    const struct program *program = process->memory, *const *all = ((struct run *)process->shared)->programs;
    struct disk *disk = process->disk;
    struct lockstep_logging_status status;
    lockstep_logging_status(program->logging, &status);
    if (status.inputs_durable < disk->durable)
        return "input that was durable is lost";
    disk->durable = status.inputs_durable;
    if (status.memory_bytes > MEMORY_BYTES_MAX)
        return "its memory grows";
    for (uint32_t other = 0; at_rest && other < ((struct setting *)process->context)->processes; other++)
        if (program->state.received[other] != all[other]->state.sent[process->id - 1])
            return "it has not handled exactly what was sent to it";
    if (at_rest && (program->state.inputs != (repeats(process) ? disk->available : status.inputs) ||
                    program->state.outputs != disk->outputs))
        return "input or output is missing";
    return program->wrong;
}

static void look_for_blame(void *context, const char *line)
{
    ((struct setting *)context)->blamed |= strstr(line, "not deterministic") != NULL ||
                                           strstr(line, "taken back") != NULL ||
                                           strstr(line, "exactly what was sent") != NULL;
}

static int simulate(struct setting *setting, unsigned spared)
{
    const char *seeds = getenv("CAMPAIGN_SEEDS");
    const struct lockstep_simulation simulation = {sizeof simulation,
                                                   setting,
                                                   sizeof(struct program),
                                                   sizeof(struct disk),
                                                   sizeof(struct run),
                                                   start,
                                                   act,
                                                   check,
                                                   stop,
                                                   setting->processes,
                                                   .first_seed = 1000000u * setting->processes,
                                                   .seeds = seeds != NULL ? (uint32_t)atoi(seeds) : 10,
                                                   .spared = spared,
                                                   .replay = setting->replay,
                                                   .queue_bytes_max = setting->processes == 3 ? 2048 : 0,
                                                   .print = setting->random || setting->replay != NULL ? look_for_blame
                                                                                                       : NULL};
    return lockstep_group_simulate(&simulation);
}

static void survives_all_faults(const char *scheme)
{
    for (int at_receiver = 0; at_receiver <= 1; at_receiver++) {
        struct setting setting = {scheme, at_receiver, .processes = 3};
        assert_int_equal(simulate(&setting, 0), LOCKSTEP_OK);
        setting.processes = PROCESSES_MAX;
        assert_int_equal(simulate(&setting, 0), LOCKSTEP_OK);
        assert_true(setting.replayed > 100 && setting.outputs > 1000 && setting.repeats > 0);
        assert_int_equal(setting.rollbacks > 0, strcmp(scheme, "optimistic") == 0);
    }
}

static void pessimistic_logging_survives_all_faults(void **state)
{
    (void)state;
    survives_all_faults("pessimistic");
}

static void optimistic_logging_survives_all_faults(void **state)
{
    (void)state;
    survives_all_faults("optimistic");
}

/* An orphan once kept the part of its last vector that was stable, although the process named there had gone back. */
static void a_rollback_forgets_the_whole_vector_of_what_it_undoes(void **state)
{
    (void)state;
    struct setting setting = {"optimistic", .processes = 5, .replay = "5000029"};
    assert_int_equal(simulate(&setting, 0), LOCKSTEP_OK);
    assert_true(setting.rollbacks > 0);
}

static void causal_logging_survives_all_faults(void **state)
{
    (void)state;
    survives_all_faults("causal");
}

static void without_logging_all_but_crashes_are_survived(void **state)
{
    (void)state;
    assert_int_equal(simulate(&(struct setting){"none", .processes = 3}, LOCKSTEP_CRASH), LOCKSTEP_OK);
}

static void a_handler_that_is_not_deterministic_is_found(void **state)
{
    (void)state;
    struct setting setting = {"causal", .processes = 2, .random = true};
    assert_int_equal(simulate(&setting, 0), LOCKSTEP_FOUND);
    assert_true(setting.blamed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pessimistic_logging_survives_all_faults),
        cmocka_unit_test(optimistic_logging_survives_all_faults),
        cmocka_unit_test(a_rollback_forgets_the_whole_vector_of_what_it_undoes),
        cmocka_unit_test(causal_logging_survives_all_faults),
        cmocka_unit_test(without_logging_all_but_crashes_are_survived),
        cmocka_unit_test(a_handler_that_is_not_deterministic_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
