/* The meter keeps one command from taking all memory or time of a group. It works from LEVEL_BOUNDS on.
 *
 * Every member executes the same commands, and again at each start. So whether a command is stopped must follow from
 * the log alone. All that is counted here is the same on every member: it never depends on a checkpoint that is open,
 * on the shape of a row, on notices, or on whether an answer is built. kv_families_test.c compares two members that
 * differ so.
 *
 * Memory. The data of a group has a bound (kv_bound.h). A command may also take some scratch memory, for temporary
 * results and for undoing it. One that needs more fails with -OOM, or is deferred while the nodes can still grant more.
 *
 * Where the nodes grant disk, that bound is for the resident bytes (contract/memory.h), and what a command adds counts
 * as resident until it has ended. The logical bytes must then stay within the disk, for which no command waits.
 *
 * Work is counted in steps, where it is done: in rows, in the store, and by kv_work. A step is about as long as an
 * instruction of Lua. A script, or a whole transaction, has a budget of script-max-steps. A transaction is forgiven a
 * small amount for each command, and its one longest command, which its client could have sent alone.
 *
 * Pace. Work makes the group *busy* for a stretch of agreed time. While it is, scripts and transactions are only tried
 * with a small budget, and commands over large values are not begun; what does not finish is deferred. So cheap
 * commands get between any two expensive ones, whoever has sent those.
 *
 * A script or transaction that is stopped is undone whole. A single command asks before it changes anything. */
#ifndef LOCKSTEP_SERVICE_KV_METER_H
#define LOCKSTEP_SERVICE_KV_METER_H

#include "service/kv/call/kv_call.h"
#include "service/kv/limits/kv_hold.h"

/* --- around a delivered command --- */

enum {
    METER_CHEAP_STEPS = 1024,       /* a command that takes no more does not make its group busy */
    METER_BUSY_NS = 20 * NS_PER_MS, /* a group is busy while it has more than this to pay */
};

void kv_meter_begin_trial(struct kv_call *call, const struct command *command);
/* The group pays for the command's work with agreed time, unless that was cheap. */
void kv_meter_count_busy(struct kv_call *call);
/* The same for the data that an update of a large group has made (kv_hold_busy_ns). */
void kv_meter_count_made(struct kv_call *call);
/* For one that lacked time or memory: it gets an error, or it is hindered (tx/tx_state.h) and has no answer. */
void kv_meter_turn_away(struct kv_call *call, const struct command *command);

static inline int64_t *kv_meter_busy_until_ns(const struct kv_call *call)
{
    return call->read ? &call->kv->meter.read_busy_until_ns : &call->kv->meter.busy_until_ns;
}

static inline bool kv_keeps_exec_whole(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_WHOLE_EXEC;
}

/* The most data that the disks and the size of a group allow. 0: it has no disk, and its data must fit the memory. */
static inline uint64_t kv_meter_disk_max(const struct kv *kv)
{
    return smaller(kv->memory.disk, kv->admitted_max);
}

static inline void kv_meter_begin(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    uint32_t factor = kv->spec->tuning.work_factor;
    kv->meter.running = call->bounded;
    kv->meter.work_max = (uint64_t)kv->settings[KV_SCRIPT_STEPS];
    if (factor > 1)
        kv->meter.work_max /= factor;
    kv->meter.bytes_before = kv->bytes;
    kv->meter.on_disk_before = kv_bytes_on_disk(kv);
    kv->meter.disk_max = kv_meter_disk_max(kv);
    kv_hold_begin(kv);
    kv->pool.usage = (struct item_usage){0};
    if (*kv_meter_busy_until_ns(call) - METER_BUSY_NS > call->time_ms * NS_PER_MS)
        kv_meter_begin_trial(call, command);
}

/* --- for commands. What returns false has stopped the command, which then answers with any error. --- */

/* Before each command, also one inside another. */
bool kv_meter_admits(struct kv_call *call);

/* May data of `data_bytes` grow by `growth`, while the command holds `scratch` bytes more for a moment? */
bool kv_meter_allows(struct kv *kv, uint64_t data_bytes, uint64_t growth, uint64_t scratch);
/* The same for a command that inserts items: for those that it has, and `bytes` more. It may be stopped for its work.
 */
bool kv_meter_allows_items(struct kv_call *call, uint64_t bytes);
/* Counts work before it is done, in a command that has changed nothing yet. False after an answered error. */
bool kv_meter_allows_work(struct kv_call *call, uint64_t steps);

/* Do the copies count that undoing, or a step of a transaction, makes of the leaves that a command writes to? */
static inline bool kv_meter_counts_rewrites(const struct kv *kv)
{
    return (kv->undo.running || kv->overlay != NULL) && (kv->level == 0 || kv->level >= LEVEL_SHARDS);
}
/* If so, for a command that overwrites items which it does not name, before it does. False after an answered error. */
bool kv_meter_allows_rewrite(struct kv_call *call, uint64_t bytes);
/* The same in any case, for one that changes so many scattered places of a row that it has not edited yet. */
bool kv_meter_allows_scattered(struct kv_call *call, const struct entry *entry, uint64_t places);

/* Stops the command with that error, for a lack of room that no grant would mend. */
bool kv_meter_refuse(struct kv *kv, const char *error);

/* These stop nothing. Could the data grow by so much, or the command take so much scratch memory? */
bool kv_meter_has_room(const struct kv *kv, uint64_t growth);
bool kv_meter_has_scratch(const struct kv *kv, uint64_t bytes);

/* --- for scripts and transactions --- */

/* Ends the script or transaction that runs: it is undone whole, and answers with that error. The first reason counts.
 */
void kv_meter_stop(struct kv *kv, const char *error);
/* The budget is used up. On trial that defers the command. */
void kv_meter_out_of_work(struct kv *kv);
uint64_t kv_meter_work_left(const struct kv *kv);
uint64_t kv_meter_script_budget(const struct kv *kv);

/* Before a transaction that has scripts. Its budget is never below the default, so that a lowered script-max-steps
 * applies to each of its scripts, and not to their sum. */
void kv_meter_begin_scripts(struct kv *kv);

/* The store counts the values in the workspace of a step as data, although their rows are shared with those that they
 * were copied from. This tells the meter how much of them takes no memory. */
struct meter_step {
    uint64_t bytes_before;      /* of the store, when the workspace was empty */
    uint64_t rows, beside_rows; /* bytes of what was copied in */
    uint64_t rewritten;         /* the estimate of the leaves that commands have copied since */
};
/* NULL: no step runs, or the level is below LEVEL_SHARDS. */
static inline struct meter_step *tx_step_meter(const struct kv *kv)
{
    return kv->meter.step != NULL && kv_meter_counts_rewrites(kv) ? kv->meter.step : NULL;
}

/* Before each command of a transaction. */
bool kv_meter_goes_on(struct kv *kv);
/* After each. `longest` begins as 0. */
void kv_meter_forgive(const struct kv_call *call, uint64_t work_before, uint64_t *longest);
/* The rest of the delivered command must not be stopped. */
void kv_meter_stand_down(struct kv *kv);

/* The command was stopped, has changed nothing, and may succeed when it is sent again. */
static inline bool kv_meter_turned_away(const struct kv *kv)
{
    return kv->meter.end > METER_FAILED && !kv->change_counted;
}

#endif
