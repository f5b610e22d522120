/* Runs one saga that a worker has taken (saga_run.h). */
#include "lib/saga/saga_run.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/escape.h"

enum { REASON_SIZE = 600, DOUBLINGS_MAX = 6 };

/* Memory that lasts as long as the run. */
struct block {
    struct block *next;
    max_align_t bytes[];
};

/* What it takes to undo a step. */
struct undo {
    const struct undo *earlier;
    lockstep_action *compensation;
    const char *name;
    uint64_t position;
    struct lockstep_part argument, result;
    bool in_doubt;
};

enum phase {
    FORWARD,
    BACKWARD, /* the function is to return, and the compensations follow */
    OVER,     /* this worker has no more to do with the saga */
};

struct lockstep_saga {
    struct saga_store store;
    const struct lockstep_sagas_options *options;
    const struct saga_record *record;
    struct lockstep_saga_facts facts;
    enum phase phase;
    int error;
    uint64_t position; /* entries that were replayed or added */
    uint64_t failures;
    struct saga_write write; /* the next one: it gathers the entries, and keeps `state` and `doing` */
    const struct undo *undo; /* the latest */
    struct block *blocks;
    bool in_action;
    bool result_null;   /* the action gave NULL with a size */
    size_t result_size; /* as the action gave it, so it may be too large */
    char result[LOCKSTEP_SAGA_RESULT_BYTES_MAX];
};

static const struct lockstep_part nothing = {"", 0};

/* Zeroed. Without memory the run is over. */
static void *allocate(struct lockstep_saga *saga, size_t size)
{
    struct block *block = size < SIZE_MAX / 2 ? calloc(1, sizeof *block + size + 1) : NULL;
    if (block == NULL) {
        saga->error = saga_link_fail(saga->store.link, ERROR_NO_MEMORY, "no memory to run the saga %s", saga->facts.id);
        saga->phase = OVER;
        return NULL;
    }
    block->next = saga->blocks;
    saga->blocks = block;
    return block->bytes;
}

/* A copy with a zero behind it. */
static const void *keep(struct lockstep_saga *saga, const void *data, size_t size)
{
    void *copy = allocate(saga, size);
    return copy != NULL && size > 0 ? memcpy(copy, data, size) : copy;
}

/* ---- writing ---- */

/* Adds an entry to the next write, and returns its data. */
static struct lockstep_part add_entry(struct lockstep_saga *saga, enum saga_entry_kind kind, const char *name,
                                      const void *data, size_t size)
{
    size_t head = strlen(saga_entry_words[kind]) + strlen(name) + 2;
    char *entry = allocate(saga, head + size);
    if (entry == NULL)
        return nothing;
    snprintf(entry, head + 1, "%s %s ", saga_entry_words[kind], name);
    memcpy(entry + head, data, size);
    saga->write.entries[saga->write.entry_count++] = span_of(entry, head + size);
    saga->write.doing = "";
    saga->position++;
    saga->failures = 0;
    return (struct lockstep_part){entry + head, size};
}

/* True if the cluster has it. The run is over unless that is so and the worker holds on. */
static bool store(struct lockstep_saga *saga, enum saga_next next, uint64_t ms, const char *reason)
{
    if (saga->phase == OVER)
        return false;
    saga->write.number++;
    saga->write.next = next;
    saga->write.ms = ms < SAGA_MS_MAX ? ms : SAGA_MS_MAX;
    saga->write.reason = reason;
    int status = saga_store_write(saga->store, saga->record, &saga->write);
    saga->write.entry_count = 0;
    if (status == ERROR_CLOSED)
        saga->options->log(saga->options->context, LOCKSTEP_LOG_WARNING, saga->store.link->why);
    else
        saga->error = status;
    if (status != OK || next != SAGA_NEXT_HOLD)
        saga->phase = OVER;
    return status == OK;
}

/* Leaves the saga to an operator. */
__attribute__((format(printf, 2, 3))) static void get_stuck(struct lockstep_saga *saga, const char *format, ...)
{
    char reason[REASON_SIZE], sentence[2 * REASON_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    if (!store(saga, SAGA_NEXT_STUCK, 0, reason))
        return;
    snprintf(sentence, sizeof sentence, "the saga %s of %s is stuck: %s; see `lockstep saga show %s %s`",
             saga->facts.id, saga->store.name, reason, saga->store.name, saga->facts.id);
    saga->options->log(saga->options->context, LOCKSTEP_LOG_ERROR, sentence);
}

static void turn_round(struct lockstep_saga *saga)
{
    saga->write.state = LOCKSTEP_SAGA_COMPENSATING;
    if (saga->phase == FORWARD)
        saga->phase = BACKWARD;
}

/* ---- replay ---- */

/* The entry that the code has to match next, or NULL. */
static const struct saga_entry *recorded(const struct lockstep_saga *saga)
{
    return saga->position < saga->record->entry_count ? &saga->record->entries[saga->position] : NULL;
}

/* `deed` and `name` say what the code does instead. */
static void depart(struct lockstep_saga *saga, const char *deed, const char *name)
{
    const struct saga_entry *entry = recorded(saga);
    get_stuck(saga,
              "version %" PRIu32 " of the code departs from the journal of version %" PRIu32 " at entry %" PRIu64
              ": it %s%s, but the journal has '%s%s%s'",
              saga->options->version, saga->facts.version, saga->position + 1, deed, name,
              entry != NULL ? saga_entry_words[entry->kind] : "begun",
              entry == NULL || entry->name[0] != '\0' ? " " : "", entry != NULL ? entry->name : saga->write.doing);
}

static bool is(const struct saga_entry *entry, enum saga_entry_kind kind, const char *name)
{
    return entry != NULL && entry->kind == kind && strcmp(entry->name, name) == 0;
}

/* Passes the next entry if it is that one. */
static bool replay(struct lockstep_saga *saga, enum saga_entry_kind kind, const char *name)
{
    bool same = is(recorded(saga), kind, name);
    saga->position += same;
    return same;
}

/* Whether the journal ends here, with no other step begun than `name`. */
static bool is_new(const struct lockstep_saga *saga, const char *name)
{
    return recorded(saga) == NULL && (saga->write.doing[0] == '\0' || strcmp(saga->write.doing, name) == 0);
}

/* Whether the function may go on with its next step, sleep or end. */
static bool goes_forward(struct lockstep_saga *saga)
{
    if (saga->in_action)
        get_stuck(saga, "the step %s calls a function that only the saga's own function may call", saga->write.doing);
    if (saga->phase == FORWARD && replay(saga, SAGA_CANCELLED, ""))
        turn_round(saga);
    return saga->phase == FORWARD;
}

static bool may_add(struct lockstep_saga *saga, const char *name)
{
    if (!goes_forward(saga))
        return false;
    if (!saga_is_name(name))
        get_stuck(saga, "the name of step %" PRIu64 " is not 1 to %d printable characters without blanks and braces",
                  saga->position + 1, LOCKSTEP_SAGA_NAME_BYTES_MAX);
    else if (saga->position >= LOCKSTEP_SAGA_STEPS_MAX)
        get_stuck(saga, "it has more than LOCKSTEP_SAGA_STEPS_MAX (%d) steps and sleeps", LOCKSTEP_SAGA_STEPS_MAX);
    return saga->phase == FORWARD;
}

/* ---- attempts ---- */

/* Workers that failed together should not come back together. */
static uint64_t pause_ms(const struct lockstep_saga *saga)
{
    uint64_t longest = (uint64_t)saga->options->retry_ms
                       << (saga->failures < DOUBLINGS_MAX ? saga->failures : DOUBLINGS_MAX);
    return longest - longest * randombytes_uniform(501) / 1000;
}

static void on_failure(struct lockstep_saga *saga, const char *name, bool refused)
{
    char said[REASON_SIZE / 2] = "it gives no reason";
    const char *what = saga->phase == BACKWARD ? "the compensation of" : "the step";
    if (saga->result_size > 0)
        (void)escape_text(said, sizeof said, span_of(saga->result, saga->result_size), "");
    if (refused)
        get_stuck(saga, "%s %s was refused: %s", what, name, said);
    else if (saga->failures + 1 >= saga->options->attempts_max)
        get_stuck(saga, "%s %s has failed %" PRIu64 " times: %s", what, name, saga->failures + 1, said);
    else
        (void)store(saga, SAGA_NEXT_RETRY, pause_ms(saga), said);
}

/* Runs an action or a compensation once. After LOCKSTEP_STEP_RETRY the run is over. */
static enum lockstep_step_outcome attempt(struct lockstep_saga *saga, lockstep_action *action,
                                          struct lockstep_step step)
{
    saga->write.doing = step.name;
    if (!store(saga, SAGA_NEXT_HOLD, saga->options->lease_ms, ""))
        return LOCKSTEP_STEP_RETRY;
    step.saga = saga;
    step.facts = &saga->facts;
    step.fence = saga->record->fence;
    step.attempt = (uint32_t)saga->failures + 1;
    saga->result_null = false;
    saga->result_size = 0;
    saga->in_action = true;
    enum lockstep_step_outcome outcome = action(saga->options->context, &step);
    saga->in_action = false;
    bool refused = outcome == LOCKSTEP_STEP_REFUSED;
    if (saga->result_null)
        get_stuck(saga, "the result of %s is NULL, and has a size of %zu", step.name, saga->result_size);
    else if (saga->result_size > sizeof saga->result)
        get_stuck(saga, "the result of %s has %zu bytes, and LOCKSTEP_SAGA_RESULT_BYTES_MAX is %d", step.name,
                  saga->result_size, LOCKSTEP_SAGA_RESULT_BYTES_MAX);
    else if (outcome != LOCKSTEP_STEP_DONE && (!refused || saga->phase == BACKWARD))
        on_failure(saga, step.name, refused);
    return saga->phase == OVER ? LOCKSTEP_STEP_RETRY : outcome;
}

int lockstep_step_result(const struct lockstep_step *step, const void *data, size_t size)
{
    step->saga->result_null = data == NULL && size > 0;
    step->saga->result_size = size;
    if (step->saga->result_null)
        return LOCKSTEP_ERROR_INVALID;
    if (size > sizeof step->saga->result)
        return LOCKSTEP_ERROR_TOO_LARGE;
    if (size > 0)
        memcpy(step->saga->result, data, size);
    return LOCKSTEP_OK;
}

int lockstep_step_renew(const struct lockstep_step *step)
{
    return store(step->saga, SAGA_NEXT_HOLD, step->saga->options->lease_ms, "") ? LOCKSTEP_OK : LOCKSTEP_SAGA_LEAVE;
}

/* ---- forward ---- */

/* Whether the step has had an effect, or may have. */
static bool act(struct lockstep_saga *saga, lockstep_action *action, struct undo *undo)
{
    char key[SAGA_KEY_SIZE];
    saga_key(saga->record, undo->position, false, key);
    enum lockstep_step_outcome outcome =
        attempt(saga, action, (struct lockstep_step){.name = undo->name, .key = key, .argument = undo->argument});
    if (outcome == LOCKSTEP_STEP_DONE)
        undo->result = add_entry(saga, SAGA_DONE, undo->name, saga->result, saga->result_size);
    if (outcome == LOCKSTEP_STEP_REFUSED) {
        (void)add_entry(saga, SAGA_REFUSED, undo->name, saga->result, saga->result_size);
        turn_round(saga);
    }
    return outcome == LOCKSTEP_STEP_DONE;
}

static bool act_or_replay(struct lockstep_saga *saga, lockstep_action *action, struct undo *undo)
{
    const struct saga_entry *entry = recorded(saga);
    if (is_new(saga, undo->name))
        return act(saga, action, undo);
    if (replay(saga, SAGA_DONE, undo->name)) {
        undo->result = (struct lockstep_part){entry->data.data, entry->data.size};
        return true;
    }
    undo->in_doubt = replay(saga, SAGA_CANCELLED, undo->name);
    if (undo->in_doubt || replay(saga, SAGA_REFUSED, undo->name))
        turn_round(saga);
    else
        depart(saga, "takes the step ", undo->name);
    return undo->in_doubt;
}

int lockstep_saga_step(struct lockstep_saga *saga, const char *name, lockstep_action *action,
                       lockstep_action *compensation, const void *argument, size_t size, struct lockstep_part *result)
{
    if (result != NULL)
        *result = nothing;
    if (may_add(saga, name) && (action == NULL || (argument == NULL && size > 0))) {
        get_stuck(saga, "the step %s has NULL for its action or its argument", name);
        return LOCKSTEP_SAGA_LEAVE;
    }
    struct undo *undo = saga->phase == FORWARD ? allocate(saga, sizeof *undo) : NULL;
    if (undo == NULL)
        return LOCKSTEP_SAGA_LEAVE;
    *undo = (struct undo){.earlier = saga->undo, .compensation = compensation, .position = saga->position};
    undo->name = keep(saga, name, strlen(name));
    undo->argument = (struct lockstep_part){keep(saga, argument, size), size};
    undo->result = nothing;
    if (saga->phase == FORWARD && act_or_replay(saga, action, undo) && compensation != NULL)
        saga->undo = undo;
    if (saga->phase != FORWARD)
        return LOCKSTEP_SAGA_LEAVE;
    if (result != NULL)
        *result = undo->result;
    return LOCKSTEP_OK;
}

int lockstep_saga_sleep(struct lockstep_saga *saga, const char *name, uint64_t ms)
{
    if (!may_add(saga, name))
        return LOCKSTEP_SAGA_LEAVE;
    if (replay(saga, SAGA_SLEPT, name))
        return LOCKSTEP_OK;
    if (is_new(saga, "")) {
        char text[32];
        (void)add_entry(saga, SAGA_SLEPT, name, text, (size_t)snprintf(text, sizeof text, "%" PRIu64 " ms", ms));
        (void)store(saga, SAGA_NEXT_SLEEP, ms, "");
    } else {
        depart(saga, "sleeps in ", name);
    }
    return LOCKSTEP_SAGA_LEAVE;
}

void lockstep_saga_fail(struct lockstep_saga *saga, const char *reason)
{
    if (!goes_forward(saga))
        return;
    reason = reason != NULL ? reason : "";
    if (is_new(saga, ""))
        (void)add_entry(saga, SAGA_FAILED, "", reason, strnlen(reason, LOCKSTEP_SAGA_RESULT_BYTES_MAX));
    else if (!replay(saga, SAGA_FAILED, ""))
        depart(saga, "fails", "");
    turn_round(saga);
}

/* ---- backward ---- */

static void compensate(struct lockstep_saga *saga, const struct undo *undo)
{
    char key[SAGA_KEY_SIZE], action_key[SAGA_KEY_SIZE];
    if (replay(saga, SAGA_UNDONE, undo->name))
        return;
    if (!is_new(saga, undo->name)) {
        depart(saga, "compensates ", undo->name);
        return;
    }
    saga_key(saga->record, undo->position, true, key);
    saga_key(saga->record, undo->position, false, action_key);
    const struct lockstep_step step = {.name = undo->name,
                                       .key = key,
                                       .argument = undo->argument,
                                       .action_key = action_key,
                                       .action_result = undo->result,
                                       .in_doubt = undo->in_doubt};
    if (attempt(saga, undo->compensation, step) == LOCKSTEP_STEP_DONE)
        (void)add_entry(saga, SAGA_UNDONE, undo->name, saga->result, saga->result_size);
}

static void finish(struct lockstep_saga *saga)
{
    (void)goes_forward(saga);
    for (const struct undo *undo = saga->undo; undo != NULL && saga->phase == BACKWARD; undo = undo->earlier)
        compensate(saga, undo);
    if (!is_new(saga, ""))
        depart(saga, "ends", "");
    saga->write.state = saga->phase == BACKWARD ? LOCKSTEP_SAGA_COMPENSATED : LOCKSTEP_SAGA_DONE;
    (void)store(saga, SAGA_NEXT_END, 0, "");
}

int saga_run(struct saga_store store, const struct lockstep_sagas_options *options, const struct saga_record *taken)
{
    struct lockstep_saga saga = {
        .store = store,
        .options = options,
        .record = taken,
        .facts = {taken->id, {taken->input.data, taken->input.size}, (uint32_t)taken->version},
        .failures = taken->failures,
        .write = {.state = taken->state, .doing = taken->doing},
    };
    /* A saga that kills its workers must not go on to kill all of them. */
    if (taken->failures >= options->attempts_max)
        get_stuck(&saga, "it has failed %" PRIu64 " times without progress: %s", taken->failures, taken->reason);
    else if (taken->damaged)
        get_stuck(&saga, "entry %" PRIu64 " of its journal is missing or unreadable", taken->entry_count + 1);
    else
        options->run(options->context, &saga, &saga.facts);
    finish(&saga);
    for (struct block *next; saga.blocks != NULL; saga.blocks = next) {
        next = saga.blocks->next;
        free(saga.blocks);
    }
    return saga.error;
}
