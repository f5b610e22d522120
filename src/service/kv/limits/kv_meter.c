/* The meter of commands (kv_meter.h). Logs are executed again by these numbers, so they change only with a level. */
#include "service/kv/limits/kv_meter.h"

#include "base/compare.h"
#include "contract/text.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/kv_rules.h"
#include "service/kv/limits/kv_reach.h"
#include "service/kv/route/kv_route.h"

enum {
    NS_A_STEP = 2,         /* of being busy: less than a step takes on any machine, so no throughput is lost */
    NS_A_WASTED_STEP = 12, /* after a whole budget was used in vain: more, so that other clients get a pause */
    BUSY_MS_MAX = 800,     /* beyond this not even trials are begun */
    TRIAL_STEPS = 100000,
    LARGE_VALUE_BYTES = 256 << 10, /* a command over less is begun even while the group is busy */
    MARGIN_BYTES_MAX = 8 << 20,
    LEAF_CHARGE = 1536,
};

static uint64_t factor_of(const struct kv *kv)
{
    return kv->spec->tuning.work_factor > 1 ? kv->spec->tuning.work_factor : 1;
}

/* ---- stopping ---- */

static bool stop(struct kv *kv, enum meter_end end, const char *error)
{
    if (kv->meter.running && kv->meter.end == METER_GOES_ON) {
        struct text text = text_begin(kv->meter.error, sizeof kv->meter.error);
        text_add(&text, error);
        kv->meter.end = end;
    }
    return false;
}

void kv_meter_stop(struct kv *kv, const char *error)
{
    (void)stop(kv, METER_FAILED, error);
}

static bool stop_for_time(struct kv *kv)
{
    return stop(kv, METER_LACKS_TIME, "TRYAGAIN the group is busy with expensive commands; nothing was executed");
}

void kv_meter_out_of_work(struct kv *kv)
{
    if (kv->meter.on_trial)
        (void)stop_for_time(kv);
    else
        kv->meter.over_budget = kv->meter.running;
}

static bool stop_for_work(struct kv *kv)
{
    char error[sizeof kv->meter.error];
    struct text text = text_begin(error, sizeof error);
    text_add(&text, kv->undo.running || kv->overlay != NULL
                        ? "EXECABORT the transaction went over its budget (script-max-steps "
                        : "ERR the command took far more work than its data explain (see script-max-steps ");
    text_add_i64(&text, kv->settings[KV_SCRIPT_STEPS]);
    text_add(&text, ") and was ended; it has changed nothing");
    kv_meter_out_of_work(kv);
    return stop(kv, METER_FAILED, error);
}

static bool stop_for_memory(struct kv *kv, uint64_t needed_bytes, bool grows)
{
    char error[sizeof kv->meter.error];
    struct text text = text_begin(error, sizeof error);
    text_add(&text, "OOM command not allowed: it needs more than the ");
    text_add_u64(&text, kv->memory.bound);
    text_add(&text, kv->memory.disk != 0 ? " bytes of memory for keys and small values; "
                                         : " bytes that the nodes' memory allows for this group; ");
    bool explains = kv->level == 0 || kv->level >= LEVEL_SHARDS;
    uint32_t node = explains ? kv_bound_limiting_node(kv, needed_bytes) : 0;
    if (node != 0) {
        text_add(&text, "node ");
        text_add_u64(&text, node);
        text_add(&text, " has no room: delete keys, give it more memory, or remove it if lost");
    } else if (explains && !grows && (kv->undo.running || kv->overlay != NULL)) {
        /* Its locks or copies do not fit, and it may itself be an attempt to delete keys. */
        text_add(&text, "name fewer keys, or use large values outside transactions and scripts");
    } else {
        text_add(&text, "delete keys, or give the nodes more memory");
    }
    if (kv->meter.end == METER_GOES_ON)
        kv->meter.needed_bytes = needed_bytes;
    return stop(kv, METER_LACKS_MEMORY, error);
}

bool kv_meter_refuse(struct kv *kv, const char *error)
{
    if (kv->meter.end == METER_GOES_ON)
        kv->meter.needed_bytes = UINT64_MAX; /* no want is left for that */
    return stop(kv, METER_LACKS_MEMORY, error);
}

static bool stop_for_disk(struct kv *kv)
{
    char error[sizeof kv->meter.error];
    struct text text = text_begin(error, sizeof error);
    text_add(&text, "OOM command not allowed: it needs more than the ");
    text_add_u64(&text, kv_meter_disk_max(kv));
    text_add(&text, kv_meter_disk_max(kv) < kv->memory.disk
                        ? " bytes of data that one group can hold; delete keys, or use more shards"
                        : " bytes of data that the nodes' disks allow for this group; delete keys, or give the nodes "
                          "more disk space (see --disk-limit)");
    return kv_meter_refuse(kv, error);
}

/* ---- memory ---- */

/* The store's count of bytes at some moment, and how many of those the bound does not count. */
struct data {
    uint64_t bytes, on_disk;
};

static struct data data_now(const struct kv *kv)
{
    return (struct data){kv->bytes, kv_bytes_on_disk(kv)};
}

static bool is_bounded(const struct kv *kv)
{
    return kv->meter.running && kv->memory.share != 0;
}

/* What undoing holds: its copies, and the parts of rows and databases that the store has let go of. */
static uint64_t undo_bytes(const struct kv *kv, struct data data)
{
    uint64_t before = kv->meter.bytes_before - kv->meter.on_disk_before;
    uint64_t let_go = beyond(before + kv->pool.usage.made, beyond(data.bytes, data.on_disk));
    return kv->undo.bytes + smaller(kv->undo.row_bytes, let_go);
}

/* How much of a step's workspace is still rows that were copied in, and not what its commands have made. */
static uint64_t step_rows(const struct kv *kv, const struct meter_step *step, uint64_t data_bytes)
{
    uint64_t made = beyond(kv->pool.usage.made, step->rewritten);
    return smaller(step->rows, beyond(data_bytes, step->bytes_before + step->beside_rows + made));
}

/* What a command may take beside the data, if the nodes that execute it have at least that share. */
static uint64_t own_scratch(const struct kv *kv, uint64_t share)
{
    return smaller(kv->memory.scratch, share / 4);
}

/* The bound that this would take; 0: any. Scratch memory beyond the command's own comes out of the bound too. */
static uint64_t bound_needed(const struct kv *kv, struct data data, uint64_t growth, uint64_t scratch)
{
    uint64_t own = own_scratch(kv, kv->memory.share);
    uint64_t shared = kv->tx.shared_bytes;
    const struct meter_step *step = tx_step_meter(kv);
    if (step != NULL) {
        uint64_t rows = step_rows(kv, step, data.bytes);
        shared += rows;
        scratch += smaller(rows, step->rewritten);
    }
    uint64_t more = growth + beyond(scratch + undo_bytes(kv, data), own);
    return more == 0 ? 0 : beyond(data.bytes, shared + data.on_disk) + more;
}

static bool fits_disk(const struct kv *kv, struct data data, uint64_t growth, uint64_t disk_max)
{
    if (kv->memory.disk == 0 || growth == 0)
        return true;
    const struct meter_step *step = tx_step_meter(kv);
    uint64_t shared = kv->tx.shared_bytes + (step != NULL ? step_rows(kv, step, data.bytes) : 0);
    return beyond(data.bytes, shared) + growth <= disk_max;
}

static bool allows(struct kv *kv, struct data data, uint64_t growth, uint64_t scratch)
{
    if (!is_bounded(kv))
        return true;
    if (!fits_disk(kv, data, growth, kv->meter.disk_max))
        return stop_for_disk(kv);
    if (kv_hold_counts(kv) && !kv_hold_allows(kv, growth + scratch))
        return false;
    uint64_t needed = bound_needed(kv, data, growth, scratch);
    return needed <= kv->meter.bytes_max || stop_for_memory(kv, needed, growth > 0);
}

bool kv_meter_allows(struct kv *kv, uint64_t data_bytes, uint64_t growth, uint64_t scratch)
{
    return allows(kv, (struct data){data_bytes, kv_bytes_on_disk(kv)}, growth, scratch);
}

bool kv_meter_has_room(const struct kv *kv, uint64_t growth)
{
    return !is_bounded(kv) || (bound_needed(kv, data_now(kv), growth, 0) <= kv->memory.bound &&
                               fits_disk(kv, data_now(kv), growth, kv_meter_disk_max(kv)));
}

bool kv_meter_has_scratch(const struct kv *kv, uint64_t bytes)
{
    return !is_bounded(kv) || bound_needed(kv, data_now(kv), 0, bytes) <= kv->memory.bound;
}

/* A single command has no budget, but one that names the same keys thousands of times could run for minutes. */
static bool is_to_be_cut(const struct kv *kv)
{
    enum { BUDGETS = 10, STEPS_A_BYTE = 32 };
    uint64_t work = kv->pool.usage.work;
    if (!kv->meter.running || work <= kv->meter.work_max || rule_is_off(kv->spec, SAFEGUARD_WORK_COUNTED))
        return false;
    return kv->meter.may_cut || beyond(work, STEPS_A_BYTE * kv->meter.bytes_before) / BUDGETS > kv->meter.work_max;
}

/* While a row is edited the store's count of bytes differs between members, so this goes by the one before. */
bool kv_meter_allows_items(struct kv_call *call, uint64_t bytes)
{
    struct kv *kv = call->kv;
    if (!kv->meter.running)
        return true;
    if (is_to_be_cut(kv) && (kv->undo.running || !kv->change_counted))
        return stop_for_work(kv);
    uint64_t made = kv->pool.usage.made - kv->meter.made_before;
    bool stays = (call->spec->flags & CMD_DENYOOM) != 0;
    return allows(kv, (struct data){kv->meter.data_bytes, kv->meter.on_disk}, stays ? made : 0,
                  stays ? bytes : made + bytes);
}

/* To be undone, a command that replaces or deletes a string needs a copy of it. One that patches it does not. A
 * large string that DEL hands over counts in `spared` instead. */
static uint64_t strings_replaced(const struct kv_call *call, uint64_t *spared)
{
    uint16_t op = call->spec->op;
    if ((call->spec->flags & CMD_WRITE) == 0 || op == OP_SETBIT || op == OP_SETRANGE || op == OP_APPEND ||
        op == OP_BITFIELD || op == OP_PERSIST || op == OP_EXPIRE || op == OP_PEXPIRE || op == OP_EXPIREAT ||
        op == OP_PEXPIREAT)
        return 0;
    uint64_t bytes = 0;
    struct command_keys keys = command_keys_of(call->spec, call->command);
    for (struct span key; command_keys_next(&keys, &key);) {
        const struct entry *entry = kv_store_find(call->kv, call->db, key).block;
        if (entry != NULL && (op == OP_DEL || op == OP_UNLINK) && kv_store_hands_over(call->kv, entry))
            *spared += entry_value_size(entry);
        else
            bytes += entry != NULL && !entry->noted ? entry_value_size(entry) : 0;
    }
    return bytes;
}

/* Undoing shares a row with the store, and a write then copies the whole leaf that it lands in. Members differ in their
 * leaves, so each field or member that a command names counts for a full one. */
static uint64_t leaves_named(const struct kv_call *call)
{
    switch (call->spec->op) {
        // clang-format off
    case OP_HSETNX: case OP_HINCRBY: case OP_HINCRBYFLOAT: case OP_LSET: case OP_LINSERT: case OP_SMOVE:
        return 1;
    case OP_HSET: case OP_HMSET: case OP_HSETEX:
        return call->argc / 2;
    case OP_ZADD: case OP_ZINCRBY: case OP_GEOADD: /* a member is in two leaves */
    case OP_SADD: case OP_SREM: case OP_HDEL: case OP_XDEL:
        return call->argc - 1;
    case OP_ZREM:
        return 2 * beyond(call->argc, 1);
    case OP_XACK:
        return beyond(call->argc, 2);
    case OP_HEXPIRE: case OP_HPEXPIRE: case OP_HEXPIREAT: case OP_HPEXPIREAT: case OP_HPERSIST: case OP_HGETEX:
    case OP_HGETDEL: case OP_XCLAIM: case OP_XNACK: case OP_XDELEX: case OP_XACKDEL:
        return beyond(call->argc, 3);
        // clang-format on
    default:
        return 0;
    }
}

/* No more of a row can be copied than is still shared. */
static uint64_t within_row(struct kv *kv, const struct entry *entry, uint64_t bytes)
{
    const struct meter_step *step = tx_step_meter(kv);
    if (entry != NULL && entry->noted)
        bytes = smaller(bytes, kv->undo.bytes + kv->undo.row_bytes - undo_bytes(kv, data_now(kv)));
    else if (step != NULL && !kv->undo.running)
        bytes = smaller(bytes, beyond(step_rows(kv, step, kv->bytes), step->rewritten));
    return smaller(bytes, kv_store_charge(kv, entry));
}

/* The copies of the leaves that are named. Outside a step, only near the bound is it worth looking whether the row is
 * smaller. In one, looking brings the row into the workspace, where it begins to count. */
static uint64_t leaves_rewritten(const struct kv_call *call, bool near_bound)
{
    uint64_t leaves = kv_meter_counts_rewrites(call->kv) ? leaves_named(call) : 0;
    if (leaves == 0)
        return 0;
    uint64_t bytes = leaves * LEAF_CHARGE + call->rest.size;
    struct span rest = call->rest, key;
    struct kv *kv = call->kv;
    bool in_step = kv->overlay != NULL;
    if ((!near_bound && !in_step) || !argument_next(&rest, &key))
        return bytes;
    return within_row(kv, (in_step ? kv->overlay->find(kv, call->db, key) : kv_store_find(kv, call->db, key)).entry,
                      bytes);
}

/* The copies stay until the undoing ends, but they are no growth of the data. */
static void count_rewritten(struct kv *kv, uint64_t bytes)
{
    kv->pool.usage.made += bytes;
    kv->meter.made_before += bytes;
    struct meter_step *step = tx_step_meter(kv);
    if (step != NULL)
        step->rewritten += bytes;
}

bool kv_meter_allows_rewrite(struct kv_call *call, uint64_t bytes)
{
    if (!kv_call_scratch(call, bytes))
        return false;
    count_rewritten(call->kv, bytes);
    return true;
}

bool kv_meter_allows_scattered(struct kv_call *call, const struct entry *entry, uint64_t places)
{
    return places == 0 || !kv_meter_counts_rewrites(call->kv) ||
           kv_meter_allows_rewrite(call, within_row(call->kv, entry, places * LEAF_CHARGE));
}

/* Only this member executes a read, so the cap of another node need not take its scratch memory. Where members may lie,
 * their answers are compared and must be the same. */
static uint64_t more_scratch_for_read(const struct kv *kv)
{
    if (kv->memory.own.share <= kv->memory.share || (kv->spec->protocol != NULL && spec_proven(kv->spec)))
        return 0;
    return own_scratch(kv, kv->memory.own.share) - own_scratch(kv, kv->memory.share);
}

static bool moves_message(const struct kv_call *call)
{
    return (call->command->flags & KV_FLAG_MOVES) != 0 &&
           (call->kv->level == 0 || call->kv->level >= LEVEL_ROUTE_RESULTS);
}

static bool admits_memory(struct kv_call *call)
{
    struct kv *kv = call->kv;
    uint64_t bound = kv->memory.bound;
    bool grows = (call->spec->flags & CMD_DENYOOM) != 0;
    /* What frees, or only keeps the books of the data, may pass the bound a little. */
    kv->meter.bytes_max = grows ? bound : bound + bound / 8 + smaller(kv->memory.share / 32, MARGIN_BYTES_MAX);
    /* The source may be in another group, which gives memory back only once it has freed a sixteenth of its data. */
    if (grows && call->spec->group == GROUP_QUEUES && moves_message(call))
        kv->meter.bytes_max += kv->memory.share / 12;
    if (call->read && !grows)
        kv->meter.bytes_max += more_scratch_for_read(kv);
    uint64_t disk = kv_meter_disk_max(kv);
    kv->meter.disk_max = disk + (grows ? 0 : disk / 8 + MARGIN_BYTES_MAX);
    if (grows && call->spec->group == GROUP_QUEUES && moves_message(call))
        kv->meter.disk_max += kv->memory.share / 12;
    kv->meter.data_bytes = kv->bytes;
    kv->meter.on_disk = kv_bytes_on_disk(kv);
    kv->meter.made_before = kv->pool.usage.made;
    /* The store asks for a string by itself, and knows what it replaces. */
    uint64_t growth = !grows ? 0 : call->spec->op < OP_TYPES_FIRST ? 0 : call->rest.size;
    uint64_t copies = 0, spared = 0; /* the second are made only if a checkpoint goes on */
    if (kv->undo.running || kv_meter_counts_rewrites(kv)) {
        bool near_bound = bound_needed(kv, data_now(kv), growth, kv->bytes) > kv->meter.bytes_max;
        uint64_t rewritten = leaves_rewritten(call, near_bound);
        copies = near_bound ? (kv->undo.running ? strings_replaced(call, &spared) : 0) + rewritten : 0;
        if (!kv_meter_allows(kv, kv->bytes, growth, copies))
            return false;
        count_rewritten(kv, rewritten);
    } else if (growth > 0 && !kv_meter_allows(kv, kv->bytes, growth, 0)) {
        return false;
    }
    if (!call->read && (kv->checkpoint.running || kv->garbage != NULL || kv->pool.garbage != NULL))
        kv->hooks->make_room(kv, growth + copies + spared);
    return true;
}

/* ---- work ---- */

uint64_t kv_meter_work_left(const struct kv *kv)
{
    return beyond(kv->meter.work_max, kv->pool.usage.work);
}

uint64_t kv_meter_script_budget(const struct kv *kv)
{
    return (uint64_t)kv->settings[KV_SCRIPT_STEPS] / factor_of(kv);
}

void kv_meter_begin_scripts(struct kv *kv)
{
    uint64_t usual = (uint64_t)kv_setting_specs[KV_SCRIPT_STEPS].usual / factor_of(kv);
    if (!kv->meter.on_trial)
        kv->meter.work_max += beyond(usual, kv_meter_script_budget(kv));
}

bool kv_meter_allows_work(struct kv_call *call, uint64_t steps)
{
    kv_work(call->kv, steps);
    if (!is_to_be_cut(call->kv))
        return true;
    call->kv->pool.usage.work -= steps; /* they are not taken */
    (void)stop_for_work(call->kv);
    return !kv_call_failed(call, call->kv->meter.error);
}

bool kv_meter_goes_on(struct kv *kv)
{
    if (kv->meter.running && kv->pool.usage.work > kv->meter.work_max)
        (void)stop_for_work(kv);
    return kv->meter.end == METER_GOES_ON;
}

static bool runs_lua(const struct command_spec *spec)
{
    return spec != NULL && spec->group == GROUP_SCRIPTING;
}

void kv_meter_forgive(const struct kv_call *call, uint64_t work_before, uint64_t *longest)
{
    enum { STEPS_A_COMMAND = 512, STEPS_AN_ARGUMENT = 128, BYTES_A_STEP = 8 };
    struct kv *kv = call->kv;
    const struct command *command = call->command;
    uint64_t usual = STEPS_A_COMMAND + STEPS_AN_ARGUMENT * (uint64_t)command->argc + command->whole.size / BYTES_A_STEP;
    uint64_t steps = kv->pool.usage.work - work_before;
    if (!runs_lua(call->spec))
        steps = rule_is_off(kv->spec, SAFEGUARD_WORK_COUNTED) ? 0 : beyond(steps, usual);
    kv->memory.steps += (kv->pool.usage.work - work_before - steps) * factor_of(kv);
    kv->pool.usage.work = work_before + steps;
    if (!runs_lua(call->spec) && !kv->meter.on_trial && steps > *longest) {
        kv->meter.work_max += steps - *longest;
        *longest = steps;
    }
}

void kv_meter_stand_down(struct kv *kv)
{
    if (kv->meter.running && (kv->checkpoint.running || kv->garbage != NULL || kv->pool.garbage != NULL))
        kv->hooks->make_room(kv, 0);
    kv->meter.running = kv->meter.may_cut = false;
}

/* ---- the pace ---- */

static bool holds_commands(uint16_t op)
{
    return op == OP_EXEC || op == OP_TX_STEP || op == OP_TX_ONCE || command_wraps(op);
}

/* Fronts hand these in again when they are deferred, since transactions' locks defer them too. */
static bool may_be_deferred(const struct command *command)
{
    const struct command_spec *spec = command_by_op(command->op);
    if (holds_commands(command->op))
        return true;
    if (spec == NULL || spec->group == GROUP_PUBSUB || command->op == OP_AUDIT)
        return false;
    struct command_keys keys = command_keys_of(spec, command);
    struct span key;
    return runs_lua(spec) || command->op == OP_KEYS || command->op == OP_SCAN || command_keys_next(&keys, &key);
}

/* With ACKED or DELREF, the trim of XADD may look at every pending entry. */
static bool trims_by_references(const struct kv_call *call)
{
    if (call->spec->op != OP_XADD || !kv_has_redis_8(call->kv))
        return false;
    for (struct span rest = call->rest, word; argument_next(&rest, &word);)
        if (kv_argument_is(word, "ACKED") || kv_argument_is(word, "DELREF"))
            return true;
    return false;
}

/* Can it take long, and not be stopped once it has begun? */
static bool may_be_long(const struct kv_call *call)
{
    uint16_t op = call->spec->op;
    if (op == OP_KEYS || op == OP_SCAN)
        return call->kv->databases[call->db]->bytes > LARGE_VALUE_BYTES;
    if (runs_lua(call->spec))
        return op == OP_FUNCTION_LOAD || op == OP_FUNCTION_RESTORE || call->rest.size > LARGE_VALUE_BYTES;
    bool fast = (call->spec->flags & CMD_FAST) != 0 && op != OP_XAUTOCLAIM && !trims_by_references(call);
    if (fast || holds_commands(op) || op == OP_SET || op == OP_DEL)
        return false;
    uint64_t bytes = 0;
    struct command_keys keys = command_keys_of(call->spec, call->command);
    for (struct span key; command_keys_next(&keys, &key);)
        bytes += kv_store_charge(call->kv, kv_store_find(call->kv, call->db, key).entry);
    return bytes > LARGE_VALUE_BYTES;
}

void kv_meter_begin_trial(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    if (!call->bounded || !may_be_deferred(command))
        return;
    int64_t busy_ns = *kv_meter_busy_until_ns(call) - call->time_ms * NS_PER_MS;
    kv->meter.on_trial = kv->meter.may_cut = true;
    kv->meter.work_max = busy_ns > BUSY_MS_MAX * NS_PER_MS ? 0
                                                           : smaller(kv->meter.work_max, TRIAL_STEPS / factor_of(kv));
}

bool kv_meter_admits(struct kv_call *call)
{
    struct kv *kv = call->kv;
    /* Inside a script the estimate of script_price.c takes the place of this. */
    if (kv->meter.on_trial && !kv->meter.in_script && may_be_long(call))
        return stop_for_time(kv);
    return !is_bounded(kv) || ((!kv_hold_counts(kv) || kv_reach_admits(call)) && admits_memory(call));
}

void kv_meter_count_busy(struct kv_call *call)
{
    struct kv *kv = call->kv;
    if (!call->bounded || kv->pool.usage.work <= METER_CHEAP_STEPS / factor_of(kv))
        return;
    uint64_t steps = smaller(kv->pool.usage.work, INT64_MAX / NS_PER_S) * factor_of(kv);
    uint64_t usual_budget = (uint64_t)kv_setting_specs[KV_SCRIPT_STEPS].usual;
    uint64_t wasted = kv->meter.over_budget ? smaller(steps, usual_budget) : 0;
    int64_t now_ns = call->time_ms * NS_PER_MS, *until_ns = kv_meter_busy_until_ns(call);
    kv->memory.steps += steps;
    kv->memory.work += call->read ? 0 : steps;
    /* A group without grants has no node that would wait for it. */
    if (kv->memory.share == 0 || rule_is_off(kv->spec, SAFEGUARD_WORK_PACED))
        return;
    int64_t busy_ns = (int64_t)smaller(NS_A_STEP * steps + (NS_A_WASTED_STEP - NS_A_STEP) * wasted,
                                       BUSY_MS_MAX * NS_PER_MS);
    *until_ns = (*until_ns > now_ns ? *until_ns : now_ns) + busy_ns;
}

void kv_meter_count_made(struct kv_call *call)
{
    int64_t now_ns = call->time_ms * NS_PER_MS, *until_ns = kv_meter_busy_until_ns(call);
    int64_t busy_ns = kv_hold_busy_ns(call->kv);
    if (busy_ns > 0)
        *until_ns = (*until_ns > now_ns ? *until_ns : now_ns) + busy_ns;
}

void kv_meter_turn_away(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    bool again = kv_meter_turned_away(kv) && (may_be_deferred(command) || command->op == OP_PUBLISH);
    if (again && kv->meter.end == METER_LACKS_TIME)
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_TIME};
    else if (again && kv_bound_may_grow(kv, kv->meter.needed_bytes, call->read))
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_MEMORY};
    else
        kv_call_error(call, kv->meter.error);
}
