/* redis.call: a command from inside a script. It is laid out in the scratch buffer; its answer stands for a moment
 * where the script's will. No budget ends a script while the command runs. */
#include "base/compare.h"
#include "base/crc32c.h"
#include "service/directory/directory_keys.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/kv_rules.h"
#include "service/kv/route/kv_spool.h"
#include "service/kv/script/script.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx.h"
#include "service/kv/tx/tx_driven.h"
#include "service/kv/types/hash/fieldsets.h"

enum { STEPS_PER_COMMAND = 64, STEPS_PER_ARGUMENT = 16 };

/* --- commands of the front that have the same answer on every member --- */

static void own_ping(struct kv_call *call)
{
    if (call->argc > 1)
        kv_call_error_arity(call);
    else if (call->argc == 1)
        kv_call_bulk(call, kv_call_next(call));
    else
        (void)reply_simple(call->reply, "PONG");
}

static void own_select(struct kv_call *call)
{
    int64_t db;
    if (!kv_call_integer(call, kv_call_next(call), &db) ||
        kv_call_failed(call, db < 0 || db >= KV_DATABASES ? "ERR DB index is out of range" : NULL))
        return;
    script_now()->db = (uint32_t)db;
    kv_call_ok(call);
}

static void own_time(struct kv_call *call)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    int64_t time_ns = call->time_ms > call->kv->now_ms ? call->time_ms * NS_PER_MS : call->kv->now_ns;
    time_ns -= kv_lead_left_ms(call->kv->lead, time_ns / NS_PER_MS) * NS_PER_MS;
    kv_call_array(call, 2);
    kv_call_bulk(call, span_of(digits, number_print_i64(digits, time_ns / NS_PER_S)));
    kv_call_bulk(call, span_of(digits, number_print_i64(digits, time_ns % NS_PER_S / 1000)));
}

/* A script cannot wait, so nothing is confirmed. */
static void own_wait(struct kv_call *call)
{
    kv_call_count(call, 0);
}

static void own_waitaof(struct kv_call *call)
{
    kv_call_array(call, 2);
    kv_call_count(call, 0);
    kv_call_count(call, 0);
}

static void own_himport(struct kv_call *call)
{
    struct script *script = script_now();
    int64_t discarded;
    script_spend((script->fieldsets.size + call->rest.size) / SCRIPT_BYTES_PER_STEP);
    script->fieldsets.heap = script->job.scratch.heap;
    if (kv_call_failed(call,
                       fieldsets_change(&script->fieldsets, call->spec->op, call->rest, call->random, &discarded)))
        return;
    if (call->spec->op == OP_HIMPORT_PREPARE)
        kv_call_ok(call);
    else
        kv_call_count(call, discarded);
}

typedef void own_command(struct kv_call *call);

static own_command *own_of(const struct command_spec *spec)
{
    static const struct {
        const char *name;
        own_command *function;
    } own[] = {{"ping", own_ping}, {"echo", own_ping}, {"select", own_select},
               {"time", own_time}, {"wait", own_wait}, {"waitaof", own_waitaof}};
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        if (strcmp(spec->name, own[i].name) == 0)
            return own[i].function;
    return fieldsets_are_changed_by(spec->op) ? own_himport : NULL;
}

/* --- what may be called. Texts are errors. --- */

/* Some commands of the front came with LEVEL_REDIS_8 but have lower numbers. */
static bool is_of_redis_8(const struct command_spec *spec)
{
    return spec->op >= OP_REDIS_8_FIRST || spec->op == OP_LOCKSTEP_PROBE || spec->op == OP_SENTINEL ||
           spec->op == OP_MEMBER_INTEND;
}

/* The same of LEVEL_SHARDS. */
static bool is_of_shards(const struct command_spec *spec)
{
    return spec->op >= OP_SHARDS_FIRST || spec->op == OP_CLIENT_CONSISTENCY || spec->op == OP_CLIENT_TOKEN;
}

/* A script must get the same error on a member of an older build, which does not know the newer names. */
static const struct command_spec *if_agreed(const struct command_spec *spec)
{
    const struct kv *kv = script_now()->call->kv;
    if (spec != NULL && is_of_shards(spec) && kv->level != 0 && kv->level < LEVEL_SHARDS)
        return NULL;
    if (spec != NULL && spec->op >= OP_RESERVES_FIRST && kv->level != 0 && kv->level < LEVEL_RESERVES)
        return NULL;
    if (spec != NULL && spec->op >= OP_REDIS_8_10_FIRST && !kv_has_redis_8_10(kv))
        return NULL;
    if (spec != NULL && spec->op == OP_TX_DO && kv->level != 0 && kv->level < LEVEL_TX_DO)
        return NULL;
    return spec != NULL && is_of_redis_8(spec) && !kv_has_redis_8(kv) ? NULL : spec;
}

const struct command_spec *script_command_named(lua_State *lua)
{
    const struct command_spec *spec = if_agreed(command_find(script_span(lua, 1)));
    if (spec == NULL || spec->kind != COMMAND_FRONT || own_of(spec) != NULL)
        return spec;
    const struct command_spec *sub = if_agreed(command_find_sub(spec, script_span(lua, 2)));
    return sub != NULL ? sub : spec;
}

/* The error must be that of older builds, in which BACKUP.MARK has exactly two arguments, and GROUP.DROP one. */
static bool arity_suits(const struct command_spec *spec, int count)
{
    const struct kv *kv = script_now()->call->kv;
    if (spec->op == OP_BACKUP_MARK && !kv_has_redis_8(kv))
        return count == 3;
    if (spec->op == OP_GROUP_DROP && kv->level != 0 && kv->level < LEVEL_SHARDS)
        return count == 2;
    return command_arity_suits(spec, (uint64_t)count);
}

static const char *check_words(lua_State *lua, const struct command_spec *spec)
{
    int count = lua_gettop(lua);
    if (count == 0)
        return "ERR Please specify at least one argument for this call";
    for (int i = 1; i <= count; i++)
        if (!lua_isstring(lua, i))
            return "ERR Command arguments must be strings or integers";
    /* Of CLUSTER the table has only a part, and none is allowed. */
    if (spec == NULL ||
        (count > 1 && spec->kind == COMMAND_FRONT && spec->op != OP_CLUSTER && command_is_container(spec)))
        return "ERR Unknown command called from script";
    return arity_suits(spec, count) ? NULL : "ERR Wrong number of args calling command from script";
}

static const char *check_rights(const struct script *script, const struct command_spec *spec)
{
    if (spec->kind == COMMAND_FRONT ? own_of(spec) == NULL : (spec->flags & CMD_NOSCRIPT) != 0)
        return "ERR This command is not allowed from script";
    if (spec->kind == COMMAND_UPDATE && (script->flags & SCRIPT_NO_WRITES) != 0)
        return "ERR Write commands are not allowed from read-only scripts.";
    /* Once it has written, a script may finish. */
    bool limited = (script->call->command->flags & KV_FLAG_FULL) != 0 && !script->wrote &&
                   (script->flags & SCRIPT_ALLOW_OOM) == 0;
    return limited && (spec->flags & CMD_DENYOOM) != 0 ? KV_ERROR_MEMORY : NULL;
}

/* The state's own claims count first: the node that took the command may not have heard of a new group. */
static bool is_of_group(const struct script *script, struct span key)
{
    const struct kv *kv = script->call->kv;
    return !kv_key_is_claimed(kv, key) &&
           (kv->directory != NULL || directory_borders_owner(script->borders, key) == kv->shard.group);
}

/* The author cannot know where a split will fall, so the script is undone whole. One that declares no keys has no shard
 * yet: its node is told to take it to that of its first key. */
static void stop_straying(struct script *script, struct span key)
{
    const struct kv_call *call = script->call;
    script->follows = call->kv->shard.has_range && script->key_count == 0 && !script->has_key && !call->nested &&
                      is_of_group(script, key);
    script->followed_slot = slot_of_key(key);
    script->followed_beginning = key_prefix_of(key_has_tag(key) ? (struct span){0} : key);
    script_stop(SCRIPT_STRAYED);
}

/* Only `default` knows who hears a message. A script that does not look at their number may publish elsewhere, unless a
 * topic or a route may need the message. */
static bool publishes_in_default(const struct script *script, const struct command *command)
{
    const struct kv *kv = script->call->kv;
    bool counts = (command->op == OP_PUBLISH || command->op == OP_SPUBLISH) && !script->ignores_result;
    return (counts && kv->shard.group != 0 && kv_has_one_keyspace(kv)) ||
           kv_spool_is_needed(kv, script->borders, command);
}

/* Beside the keys that it names. Without a directory, SORT cannot tell whose the keys of its patterns are. */
static bool needs_other_groups(const struct script *script, const struct command_spec *spec,
                               const struct command *command)
{
    const struct kv *kv = script->call->kv;
    struct span rest = command_patterns(command), head;
    return (spec->key_flags & KEYS_OF_ALL_GROUPS) != 0 || (spec->parent == OP_PUBSUB && kv->shard.group != 0) ||
           publishes_in_default(script, command) ||
           (kv->directory == NULL && !kv->shard.has_range && command_pattern_next(&rest, &head));
}

static const char *check_keys(struct script *script, const struct command_spec *spec, const struct command *command)
{
    const struct kv *kv = script->call->kv;
    const struct kv_shard *shard = &kv->shard;
    if (script->is_driven ||
        (!shard->has_range && !shard->others.exist && (kv->directory != NULL || script->borders.size == 0)))
        return NULL;
    bool may_stray = driven_may_take_script(script->call);
    if (may_stray && needs_other_groups(script, spec, command))
        script_stop(SCRIPT_STRAYED);
    if ((spec->key_flags & KEYS_OF_ALL_GROUPS) != 0)
        return shard->has_range ? "CROSSGROUP a script runs in one shard, so it cannot call a command over a whole "
                                  "database; send that command alone, or in a MULTI"
                                : "CROSSGROUP this concerns all groups, and a script runs in one";
    if (spec->parent == OP_PUBSUB && shard->has_range && shard->group != 0)
        return "CROSSGROUP a script with keys runs in their shard, which does not know the subscriptions; send PUBSUB "
               "alone, or in a MULTI";
    struct command_keys keys = command_keys_of(spec, command);
    for (struct span key; command_keys_next(&keys, &key); script->has_key = true) {
        if ((is_of_group(script, key) && kv_shard_owns(shard, key)) || tx_is_guest(kv, key))
            continue;
        if (shard->has_range || kv_has_one_keyspace(kv))
            stop_straying(script, key);
        return "CROSSGROUP the script named a key of another group, which is not among its KEYS";
    }
    return NULL;
}

/* --- calling --- */

/* Lua itself would print only 14 digits of a number. */
static struct span argument_at(lua_State *lua, int index, char digits[NUMBER_DOUBLE_SIZE_MAX])
{
    if (lua_type(lua, index) != LUA_TNUMBER)
        return script_span(lua, index);
    double number = lua_tonumber(lua, index);
    if ((double)script_integer(number) == number)
        return span_of(digits, number_print_i64(digits, script_integer(number)));
    script_spend(SCRIPT_STEPS_PER_DOUBLE);
    return span_of(digits, number_print_score(digits, number));
}

static void put_argument(struct span argument)
{
    store_u32(script_grow(ARGUMENT_HEADER_SIZE), (uint32_t)argument.size);
    script_put(argument);
}

static void encode(lua_State *lua, struct script *script, uint16_t op, struct command *out)
{
    struct buffer *scratch = &script->job.scratch;
    unsigned flags = script->db | (script->resp3 ? KV_FLAG_RESP3 : 0) |
                     (script->call->command->flags & KV_FLAG_NO_TOUCH);
    int count = lua_gettop(lua);
    buffer_clear(scratch);
    if (command_begin(scratch, op, (uint16_t)flags, (uint32_t)count - 1 + (op == OP_HIMPORT_SET)) == SIZE_MAX)
        script_stop(SCRIPT_OUT_OF_MEMORY);
    char digits[NUMBER_DOUBLE_SIZE_MAX];
    for (int i = 2; i <= count; i++)
        put_argument(argument_at(lua, i, digits));
    if (op == OP_HIMPORT_SET) {
        script_spend(smaller(script->fieldsets.size / SCRIPT_BYTES_PER_STEP, FIELDSETS_MAX));
        put_argument(fieldsets_find(buffer_span(&script->fieldsets), argument_at(lua, 4, digits)));
    }
    command_end(scratch, 0);
    struct span whole = buffer_span(scratch);
    (void)command_next(&whole, out);
}

static void execute(struct script *script, const struct command_spec *spec, const struct command *command)
{
    struct kv_call inner = *script->call;
    inner.nested = true;
    /* The script reads this answer on every member, and script_need ends it if the answer is longer. */
    inner.built_max = kv_answer_position(&inner) + script->job.bytes_max;
    inner.room_end = SIZE_MAX;
    inner.random = kv_call_random(script->call, UINT64_MAX);
    if ((spec->flags & CMD_WRITE) != 0) {
        script->wrote = true;
        script->writes = crc32c(script->writes, command->whole.data, command->whole.size);
    }
    if (spec->kind != COMMAND_FRONT) {
        if (script->is_driven)
            script_relay(script, command);
        else
            kv_execute(&inner, command);
        return;
    }
    inner.spec = spec;
    inner.rest = command->arguments;
    inner.argc = command->argc;
    own_of(spec)(&inner);
}

/* Messages wait for the script's end, and so does a flushed database with what the script had put there. */
static void count_memory(struct script *script, const struct command_spec *spec, uint64_t bytes_before)
{
    uint64_t bytes = script->call->kv->bytes, grown = bytes > bytes_before ? bytes - bytes_before : 0;
    script_spend(grown / (2 * SCRIPT_BYTES_PER_STEP));
    script->grown_bytes += grown;
    if (spec->group == GROUP_PUBSUB)
        script->held_bytes += script->job.scratch.size;
    if (spec->op == OP_FLUSHDB || spec->op == OP_FLUSHALL) {
        script->held_bytes += script->grown_bytes;
        script->grown_bytes = 0;
    }
}

/* A deleted string that is kept for taking back needs the room that it had, and the time of copying it. */
static void count_moved(struct script *script, uint64_t bytes_before, uint64_t kept_before)
{
    const struct kv *kv = script->call->kv;
    uint64_t kept = kv->undo.bytes - kept_before, freed = bytes_before > kv->bytes ? bytes_before - kv->bytes : 0;
    script->moved_bytes += kept < freed ? kept : freed;
    script_spend(kept / (4 * SCRIPT_BYTES_PER_STEP));
}

/* Executes a command under the meter. The price list only refuses one that is too long to begin. Returns the steps that
 * it took, beyond those that the flat price of a command covers. */
static uint64_t execute_metered(struct script *script, const struct command_spec *spec, const struct command *command)
{
    struct kv *kv = script->call->kv;
    uint64_t left = script->job.steps_max - script->job.steps;
    uint64_t covered = 2 * (STEPS_PER_COMMAND + STEPS_PER_ARGUMENT * (command->argc + UINT64_C(1)));
    if (script_command_steps(script, spec, command) > left)
        script_stop(SCRIPT_OUT_OF_STEPS);
    kv->pool.usage.work = kv->meter.work_max > left + covered ? kv->meter.work_max - left - covered : 0;
    uint64_t before = kv->pool.usage.work;
    kv->meter.may_cut = kv->meter.in_script = true;
    execute(script, spec, command);
    if (kv->meter.end == METER_FAILED && kv->meter.over_budget) {
        kv->meter.end = METER_GOES_ON; /* it is the script that has gone over its budget */
        script_spend(left + 1);
    }
    if (kv->meter.end != METER_GOES_ON)
        script_stop(SCRIPT_STOPPED);
    uint64_t steps = kv->pool.usage.work - before;
    if (!rule_is_off(kv->spec, SAFEGUARD_WORK_COUNTED))
        return steps > covered ? steps - covered : 0;
    kv->memory.steps += steps * kv->spec->tuning.work_factor;
    return 0;
}

/* Only when SORT has run is it known which keys its patterns name. */
static void stop_if_sort_strayed(const struct script *script, const struct command_spec *spec, struct span answer)
{
    if ((spec->op == OP_SORT || spec->op == OP_SORT_RO) && script_take_prefix(&answer, "-CROSSGROUP") &&
        driven_may_take_script(script->call))
        script_stop(SCRIPT_STRAYED);
}

static bool execute_and_push(lua_State *lua, const struct command_spec *spec, const struct command *command)
{
    struct script *script = script_now();
    struct kv_call *call = script->call;
    uint64_t bytes_before = call->kv->bytes, kept_before = call->kv->undo.bytes;
    bool metered = call->kv->meter.running;
    uint64_t counted = 0;
    script_tally_keys(script, spec, command);
    int64_t begun_ns = script_time_begin(script, spec->op);
    if (metered) {
        counted = execute_metered(script, spec, command);
    } else {
        script_spend(script_command_steps(script, spec, command));
        execute(script, spec, command);
    }
    script_time_end(script, command, begun_ns);
    uint64_t steps_before = script->job.steps;
    struct span answer = kv_answer_since(call, call->reply_begin);
    kv_answer_cut(call, call->reply_begin);
    count_memory(script, spec, bytes_before);
    count_moved(script, bytes_before, kept_before);
    script_need(script, answer.size);
    stop_if_sort_strayed(script, spec, answer);
    script_push_reply(lua, answer, script->resp3);
    uint64_t paid = script->job.steps - steps_before; /* for the bytes of data and answer, which were counted too */
    script_spend(!metered ? script_range_steps(script, command, answer) : counted > paid ? counted - paid : 0);
    bool failed = answer.data[0] == '-';
    script_tally(script, spec, true, span_of(answer.data + 1, failed ? answer.size - strlen("-\r\n") : 0));
    return !failed;
}

bool script_command_allowed(lua_State *lua, const struct command_spec *spec)
{
    struct script *script = script_now();
    struct command command = {0};
    if (!script->is_checked)
        return true;
    script_spend(STEPS_PER_ARGUMENT * (uint64_t)lua_gettop(lua));
    encode(lua, script, spec->op, &command);
    return script_judge(script, spec, &command).kind == DENIED_NOTHING;
}

bool script_command(lua_State *lua)
{
    struct script *script = script_now();
    script_spend(STEPS_PER_COMMAND + STEPS_PER_ARGUMENT * (uint64_t)lua_gettop(lua));
    const struct command_spec *spec = script_command_named(lua);
    struct command command = {0};
    char denial[USER_ERROR_SIZE];
    const char *error = check_words(lua, spec);
    if (error == NULL)
        error = check_rights(script, spec);
    if (error == NULL) {
        encode(lua, script, spec->op, &command);
        error = script_denial(script, spec, &command, denial);
    }
    if (error == NULL)
        error = check_keys(script, spec, &command);
    lua_settop(lua, 0);
    if (error == NULL && script->call->kv->tx.parts > 0 && tx_stops_script(script->call->kv, &command))
        script_stop(SCRIPT_HINDERED);
    if (error == NULL)
        return execute_and_push(lua, spec, &command);
    script_tally(script, spec, false, span_string(error));
    lua_pushstring(lua, error);
    script_wrap(lua, "err");
    return false;
}
