/* The making of a member of calls, and its journal (calls_internal.h, journal.h).
 *
 *   checkpoint = u32 version, u32 station, u64 group, u64 size of the state, u8 the program has one, the state, records
 *
 * Every other frame is records. A member begins each life with a checkpoint, which also gets rid of a torn write. */
#include "base/error.h"
#include "base/hash.h"
#include "base/time.h"
#include "contract/header.h"
#include "contract/text.h"
#include "lib/group/calls_internal.h"
#include "lib/group/later_options.h"

/* The fields up to `checkpoint_bytes` are in every version of the options. */
#define OPTIONS_SIZE_MIN (offsetof(struct lockstep_calls_options, checkpoint_bytes) + sizeof(uint64_t))

enum { VERSION = 1, CHECKPOINT_HEAD_SIZE = 25, CHECKPOINT_BYTES = 1 << 20 };
enum { PATIENCE_TICKS = 30, QUANTUM_TICKS = 10, QUANTUM_TICKS_MIN = 4 };

static const char no_memory[] = "the station has no memory left for calls; raise memory_bytes_max";

/* ---- writing ---- */

void calls_store(void *context, enum rpc_record type, const void *body)
{
    struct lockstep_calls *calls = context;
    if ((calls->frame.size == 0 && buffer_grow(&calls->frame, JOURNAL_HEAD_SIZE) == NULL) ||
        !rpc_record_write(&calls->frame, type, body))
        station_out_of_memory(calls->station);
}

struct checkpoint {
    struct lockstep_calls *calls;
    bool in_turn; /* so the station can go on working during the long steps */
    struct lockstep_state state;
    struct buffer bytes;
    int error;
};

static void call_save(struct task *task)
{
    struct checkpoint *checkpoint = *(struct checkpoint **)task_data(task);
    checkpoint->calls->options.save(checkpoint->calls->options.context, &checkpoint->state);
}

static void write_file(struct task *task)
{
    struct checkpoint *checkpoint = *(struct checkpoint **)task_data(task);
    journal_seal(&checkpoint->bytes);
    checkpoint->error = task->station->door.journals->write(checkpoint->calls->file, buffer_span(&checkpoint->bytes),
                                                            true);
}

static void long_step(struct checkpoint *checkpoint, const struct task_kind *kind)
{
    struct task *task = task_make(checkpoint->calls->station, NULL, kind, sizeof checkpoint);
    if (task == NULL)
        return;
    *(struct checkpoint **)task_data(task) = checkpoint;
    task->slow = checkpoint->in_turn ? SLOW_CHECKPOINT : SLOW_NONE;
    backlog_run_now(task);
}

/* It stands for the records of this turn too. */
static int write_checkpoint(struct lockstep_calls *calls, bool in_turn)
{
    static const struct task_kind saving = {.call = call_save}, writing = {.call = write_file};
    struct lockstep_station *station = calls->station;
    struct checkpoint checkpoint = {calls, in_turn, {.station = station}, {.heap = station->heap}, ERROR_NO_MEMORY};
    if (calls->options.save != NULL)
        long_step(&checkpoint, &saving);
    size_t size = checkpoint.state.size;
    if (buffer_grow(&checkpoint.bytes, JOURNAL_HEAD_SIZE + CHECKPOINT_HEAD_SIZE + size) != NULL) {
        uint8_t *head = checkpoint.bytes.data + JOURNAL_HEAD_SIZE;
        store_u32(head, VERSION);
        store_u32(head + 4, station->spec.self);
        store_u64(head + 8, calls->group);
        store_u64(head + 16, size);
        head[24] = calls->options.save != NULL;
        state_read(&checkpoint.state, head + CHECKPOINT_HEAD_SIZE, size);
        if (rpc_checkpoint(&calls->rpc, &checkpoint.bytes) && station->failure == NULL)
            long_step(&checkpoint, &writing);
    }
    calls->checkpoint_size = checkpoint.bytes.size;
    calls->appended_size = 0;
    state_free(&checkpoint.state);
    buffer_free(&checkpoint.bytes);
    return checkpoint.error;
}

void calls_sync(struct lockstep_calls *calls)
{
    struct lockstep_station *station = calls->station;
    if (calls->frame.size == 0 || station->failure != NULL)
        return;
    calls->appended_size += calls->frame.size;
    journal_seal(&calls->frame);
    bool long_enough = calls->appended_size >= calls->options.checkpoint_bytes &&
                       calls->appended_size >= calls->checkpoint_size;
    int error = long_enough ? write_checkpoint(calls, true)
                            : station->door.journals->write(calls->file, buffer_span(&calls->frame), false);
    buffer_clear(&calls->frame);
    if (error == ERROR_NO_MEMORY)
        station_out_of_memory(station);
    else if (error == ERROR_NO_SPACE)
        station->failure = "the disk with options.data of its calls is full; make room, and start it again";
    else if (error != OK)
        station->failure = "options.data of its calls cannot be written; see to the disk, and start it again";
}

/* ---- reading ---- */

static int refuse(int error, struct text *why, const char *sentence)
{
    text_add(why, sentence);
    return error;
}

static int refuse_data(const struct lockstep_calls *calls, int error, struct text *why, const char *rest)
{
    text_add(why, "options.data '");
    text_add(why, calls->options.data);
    text_add(why, "' ");
    return refuse(error, why, rest);
}

static int read_journal(struct lockstep_calls *calls, struct span rest, struct text *why)
{
    static const char damaged[] =
        "is damaged; put back a copy, or remove it, which loses the state and lets calls that "
        "are exactly once execute again";
    struct span body, records = {0};
    const uint8_t *head = journal_next(&rest, &records) ? span_take(&records, CHECKPOINT_HEAD_SIZE) : NULL;
    if (head != NULL && load_u32(head) != VERSION)
        return refuse_data(calls, ERROR_VERSION, why, "was written by a later release; use that one");
    const uint8_t *state = head != NULL ? span_take(&records, load_u64(head + 16)) : NULL;
    struct span end = rest;
    while (journal_next(&end, &body))
        continue;
    if (state == NULL || journal_is_damaged(end))
        return refuse_data(calls, ERROR_CORRUPT, why, damaged);
    if (load_u32(head + 4) != calls->station->spec.self || load_u64(head + 8) != calls->group)
        return refuse_data(calls, ERROR_WRONG_NODE, why, "belongs to another station or group; give each its own");
    if (head[24] != 0 && calls->options.restore == NULL)
        return refuse_data(calls, ERROR_INVALID, why, "holds a state; give options.apply, save and restore");
    if (head[24] != 0)
        calls->options.restore(calls->options.context, state, load_u64(head + 16));
    size_t refused = heap_refused(calls->station->heap);
    bool read = rpc_restore_all(&calls->rpc, records);
    while (read && journal_next(&rest, &body))
        read = rpc_restore_all(&calls->rpc, body);
    if (heap_refused(calls->station->heap) > refused && !read)
        return refuse(ERROR_NO_MEMORY, why, no_memory);
    return read ? OK : refuse_data(calls, ERROR_CORRUPT, why, damaged);
}

static int open_journal(struct lockstep_calls *calls, struct text *why)
{
    struct lockstep_station *station = calls->station;
    struct buffer bytes;
    buffer_init(&bytes, station->heap);
    int error = station->door.journals->open(station->door.context, calls->options.data, "calls", &bytes, &calls->file,
                                             why->out, why->size);
    if (error == OK && bytes.size > 0)
        error = read_journal(calls, buffer_span(&bytes), why);
    buffer_free(&bytes);
    if (error != OK || (error = write_checkpoint(calls, false)) == OK)
        return error;
    refuse_data(calls, error, why, "takes no checkpoint: ");
    return refuse(error, why, error_text(error));
}

/* ---- opening ---- */

static const char *objection(const struct lockstep_station *station, const struct lockstep_calls_options *options)
{
    if (later_options_are_set(options, sizeof *options))
        return LATER_OPTIONS_ADVICE;
    const struct lockstep_procedure *all = options->procedures;
    for (const struct lockstep_procedure *each = all; each != NULL && each->name != NULL; each++) {
        if (each->run == NULL || each->name[0] == '\0' || strlen(each->name) > RPC_NAME_SIZE_MAX)
            return "each of options.procedures needs a function, and a name of 1 to 128 bytes";
        for (const struct lockstep_procedure *other = all; other < each; other++)
            if (strcmp(other->name, each->name) == 0)
                return "two of options.procedures have the same name";
    }
    if ((options->save == NULL) != (options->restore == NULL) ||
        (options->data != NULL && (options->save == NULL) != (options->apply == NULL)))
        return "with options.data, give apply, save and restore together, or none of them";
    if (options->data != NULL && (options->data[0] == '\0' || station->door.journals == NULL))
        return "options.data names no directory that this station can use";
    if (options->quantum_ms != 0 && options->quantum_ms * NS_PER_MS < QUANTUM_TICKS_MIN * station_heartbeat_ns(station))
        return "options.quantum_ms must be at least 4 times the station's heartbeat_ms";
    return NULL;
}

static bool init_core(struct lockstep_calls *calls)
{
    const struct lockstep_station *station = calls->station;
    const struct lockstep_calls_options *given = &calls->options;
    int64_t tick_ns = station_heartbeat_ns(station);
    const struct rpc_options options = {
        .self = station->spec.self,
        .members = station->nodes,
        .member_count = station->spec.member_count,
        .calls_max = LOCKSTEP_CALLS_MAX,
        .running_max = LOCKSTEP_CALLS_MAX,
        .tick_ns = tick_ns,
        .patience_ns = given->patience_ms != 0 ? given->patience_ms * NS_PER_MS : PATIENCE_TICKS * tick_ns,
        .quantum_ns = given->quantum_ms != 0 ? given->quantum_ms * NS_PER_MS : QUANTUM_TICKS * tick_ns,
        .durable = given->data != NULL,
    };
    const struct rpc_door door = calls_door(calls);
    calls->parcels = (struct parcels){
        .heap = station->heap,
        .door = calls_parcels_door(calls),
        .datagram_bytes = station->datagram_bytes_max - HEADER_SIZE,
        .size_max = RPC_HEAD_SIZE_MAX + RPC_NAME_SIZE_MAX + LOCKSTEP_CALL_BYTES_MAX,
        .patience_ticks = (uint64_t)(options.patience_ns / tick_ns) + 2, /* longer than a call's */
    };
    parcels_start(&calls->parcels, station->incarnation);
    return rpc_init(&calls->rpc, station->heap, &options, &door);
}

static void destroy(struct lockstep_calls *calls)
{
    if (calls->file != NULL)
        calls->station->door.journals->close(calls->file);
    gatherings_free(calls);
    parcels_free(&calls->parcels);
    rpc_free(&calls->rpc);
    buffer_free(&calls->outbox);
    buffer_free(&calls->leaving);
    buffer_free(&calls->frame);
    heap_free(calls->station->heap, calls);
}

static int open_calls(struct lockstep_station *station, uint64_t group, const struct lockstep_calls_options *options,
                      struct lockstep_calls **out, struct text *why)
{
    if (station->failure != NULL)
        return refuse(ERROR_CLOSED, why, station->failure);
    for (const struct lockstep_calls *other = station->calls; other != NULL; other = other->next)
        if (other->group == group)
            return refuse(ERROR_INVALID, why, "the station has opened the calls of that name before; use those");
    struct lockstep_calls *calls = heap_alloc_zero(station->heap, sizeof *calls);
    if (calls == NULL)
        return refuse(ERROR_NO_MEMORY, why, no_memory);
    calls->station = station;
    calls->group = group;
    calls->tick_ns = INT64_MAX;
    memcpy(&calls->options, options, options->size < sizeof *options ? options->size : sizeof *options);
    if (calls->options.checkpoint_bytes == 0)
        calls->options.checkpoint_bytes = CHECKPOINT_BYTES;
    buffer_init(&calls->outbox, station->heap);
    buffer_init(&calls->leaving, station->heap);
    buffer_init(&calls->frame, station->heap);
    int error = init_core(calls) ? OK : refuse(ERROR_NO_MEMORY, why, no_memory);
    if (error == OK && options->data != NULL)
        error = open_journal(calls, why);
    if (error != OK) {
        destroy(calls);
        return error;
    }
    calls->next = station->calls;
    *out = station->calls = calls;
    rpc_start(&calls->rpc, station->incarnation);
    calls->due = true;
    station_wake(station);
    return OK;
}

int lockstep_calls_open(struct lockstep_station *station, const char *name,
                        const struct lockstep_calls_options *options, struct lockstep_calls **calls, char *why_text,
                        size_t why_size)
{
    struct text why = text_begin(why_text, why_text != NULL ? why_size : 0);
    if (station == NULL || name == NULL || name[0] == '\0' || options == NULL || options->size < OPTIONS_SIZE_MIN ||
        calls == NULL)
        return refuse(
            ERROR_INVALID, &why,
            "lockstep_calls_open needs a station, a name, options with their size, and a place for the calls");
    const char *wrong = objection(station, options);
    if (wrong != NULL)
        return refuse(ERROR_INVALID, &why, wrong);
    station_enter(station);
    int error = open_calls(station, hash_keyed((const uint64_t[2]){0}, name, strlen(name)), options, calls, &why);
    station_exit(station);
    return error;
}

void station_close_journals(struct lockstep_station *station)
{
    logging_close(station);
    census_close(station);
    while (station->calls != NULL) {
        struct lockstep_calls *calls = station->calls;
        station->calls = calls->next;
        destroy(calls);
    }
}
