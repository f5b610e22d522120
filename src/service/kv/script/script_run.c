/* From a command to the machine and back: arguments, flags, budgets, errors. */
#include "contract/text.h"
#include "service/kv/call/kv_answer.h"
#include "contract/level.h"
#include "service/kv/kv_watchers.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/script/script.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx_driven.h"

/* A user's name has no spaces. At a gateway, a space and the client's address follow it. */
static void take_rights(struct script *script)
{
    struct kv_call *call = script->call;
    script->selectors = directory_borders_take(&call->rest);
    script->user = user_take_line(&script->selectors);
    script->is_checked = script->user.size > 0;
    call->argc--;
    const uint8_t *space = script->user.size > 0 ? memchr(script->user.data, ' ', script->user.size) : NULL;
    if (space == NULL || (call->kv->level != 0 && call->kv->level < LEVEL_SCRIPT_ADDRESSES))
        return;
    script->address = span_from(script->user, (size_t)(space - script->user.data) + 1);
    script->user.size -= script->address.size + 1;
    script->is_checked = !user_may_do_all(script->selectors); /* at a node, such a user is charged no steps for that */
}

bool script_count_keys(struct script *script, const char *error)
{
    struct kv_call *call = script->call;
    int64_t count;
    if (!kv_call_between(call, kv_call_next(call), INT64_MIN, INT64_MAX, error, &count))
        return false;
    if ((call->command->flags & KV_FLAG_RIGHTS) != 0 && call->operated && kv_call_more(call))
        take_rights(script);
    if ((call->command->flags & KV_FLAG_BORDERS) != 0 && kv_call_more(call)) {
        script->borders = directory_borders_take(&call->rest);
        call->argc--;
    }
    if (count > call->argc - 2)
        return !kv_call_failed(call, "ERR Number of keys can't be greater than number of args");
    if (count < 0)
        return !kv_call_failed(call, "ERR Number of keys can't be negative");
    script->key_count = (uint32_t)count;
    script_tally_keys(script, call->spec, call->command);
    return true;
}

void script_answer_missing(struct kv_call *call, const char *error)
{
    static const char early[] = "TRYAGAIN the group is new, and has no scripts and functions yet; nothing was executed";
    struct kv *kv = call->kv;
    if (kv_has_one_keyspace(kv) && kv_awaits_inheritance(kv) && driven_may_take_script(call)) {
        kv->meter.end = METER_LACKS_TIME;
        error = memcpy(kv->meter.error, early, sizeof early);
    }
    kv_call_error(call, error);
}

static void answer_over_budget(struct script *script, enum kv_setting budget)
{
    struct kv_call *call = script->call;
    char error[192];
    struct text line = text_begin(error, sizeof error);
    if (budget == KV_SCRIPT_MEMORY && script->job.bytes_max < (uint64_t)call->kv->settings[budget]) {
        text_add(&line, "OOM the script needs more than the ");
        text_add_u64(&line, script->job.bytes_max);
        text_add(&line, " bytes that the nodes' memory allows for one command");
    } else {
        bool slow_load = call->spec->op == OP_FUNCTION_LOAD && budget == KV_SCRIPT_STEPS;
        text_add(&line, slow_load       ? "ERR FUNCTION LOAD timeout: the library"
                        : script->joins ? "EXECABORT the transaction"
                                        : "ERR the script");
        text_add(&line, " went over its budget (");
        text_add(&line, kv_setting_specs[budget].name);
        text_add(&line, " ");
        text_add_i64(&line, call->kv->settings[budget]);
        text_add(&line, ")");
    }
    text_add(&line, " and was ended; it has changed nothing");
    (void)kv_call_failed(call, error);
    if (budget == KV_SCRIPT_STEPS)
        kv_meter_out_of_work(call->kv);
    if (script->joins)
        kv_meter_stop(call->kv, error);
}

/* A script is usually prepared once for many calls, each of which pays for finding and copying its image. One that is
 * being loaded pays for its preparation too, and so does one whose image is so large that it will not be kept for long.
 */
static uint64_t steps_taken(const struct script *script)
{
    enum { STEPS_A_START = 100, IMAGE_BYTES_A_STEP = 128, LARGE_IMAGE_BYTES = 8 << 20 };
    const struct script_job *job = &script->job;
    bool prepares = !script->runs || job->image_bytes > LARGE_IMAGE_BYTES;
    return STEPS_A_START + job->steps + job->image_bytes / IMAGE_BYTES_A_STEP +
           (prepares ? job->prepare_steps + job->source.size : job->source.size / KV_BYTES_A_STEP);
}

void script_set_budgets(struct script *script)
{
    const struct kv *kv = script->call->kv;
    uint64_t scratch = kv->memory.scratch;
    script->job.prepare_steps_max = (uint64_t)kv->settings[KV_SCRIPT_STEPS];
    script->job.steps_max = kv->meter.running ? kv_meter_work_left(kv) : script->job.prepare_steps_max;
    if (kv->meter.running && script->job.steps_max > kv_meter_script_budget(kv))
        script->job.steps_max = kv_meter_script_budget(kv);
    script->job.pays_for_json = kv->level == 0 || kv->level >= LEVEL_SHARDS;
    script->job.bytes_max = (uint64_t)kv->settings[KV_SCRIPT_MEMORY];
    if (scratch != 0 && scratch < script->job.bytes_max)
        script->job.bytes_max = scratch;
    script->undo_bytes_before = kv->undo.bytes;
}

/* One that cannot wait for a locked key, as in an EXEC, can do so when its front drives it. */
static bool is_left_to_front(const struct script *script, enum script_end end)
{
    bool cannot_wait = end == SCRIPT_HINDERED && script->call->kv->tx.hindrance.kind == HINDERED_NOT;
    return ((end == SCRIPT_STRAYED && !script->follows) || cannot_wait) && driven_may_take_script(script->call);
}

void script_answer_end(struct script *script, enum script_end end)
{
    struct kv *kv = script->call->kv;
    if (is_left_to_front(script, end)) {
        driven_take_script(kv);
        (void)kv_call_failed(script->call, kv->meter.error);
    } else if (end == SCRIPT_HINDERED || end == SCRIPT_STRAYED) {
        static const char strayed[] = "CROSSGROUP the script named a key of another shard, which is not among its "
                                      "KEYS; it was ended, and has changed nothing: declare the key";
        static const char hindered[] = "TRYAGAIN the script needs a key that it has not declared, and that a "
                                       "transaction holds; it was ended, and has changed nothing";
        const char *error = end == SCRIPT_STRAYED ? strayed : hindered;
        (void)kv_call_failed(script->call, error);
        if (script->joins)
            kv_meter_stop(kv, error);
    } else if (end == SCRIPT_STOPPED) {
        (void)kv_call_failed(script->call, kv->meter.error);
    } else if (end != SCRIPT_DONE) {
        answer_over_budget(script, end == SCRIPT_OUT_OF_STEPS ? KV_SCRIPT_STEPS : KV_SCRIPT_MEMORY);
    }
}

bool script_work(struct script *script)
{
    struct kv *kv = script->call->kv;
    uint64_t work_before = kv->pool.usage.work;
    script_set_budgets(script);
    enum script_end end = script_machine_run(&script->job);
    kv->meter.may_cut = kv->meter.on_trial;
    kv->meter.in_script = false;
    kv->pool.usage.work = work_before + steps_taken(script);
    script_answer_end(script, end);
    return end == SCRIPT_DONE;
}

/* Is a script of a transaction undone by itself? Only if its budget was lowered, and the transaction can afford it. */
static bool fails_alone(const struct kv *kv)
{
    return kv->settings[KV_SCRIPT_STEPS] < kv_setting_specs[KV_SCRIPT_STEPS].usual &&
           kv_meter_work_left(kv) > kv_meter_script_budget(kv);
}

void script_run(struct script *script)
{
    struct kv_call *call = script->call;
    uint16_t op = call->spec->op;
    bool read_only = op == OP_EVAL_RO || op == OP_EVALSHA_RO || op == OP_FCALL_RO || op == OP_ROUTE_CONVERT;
    bool declares_writes = (script->flags & (SCRIPT_UNDECLARED | SCRIPT_NO_WRITES)) == 0;
    if (declares_writes && read_only) {
        kv_call_error(call, "ERR Can not execute a script with write flag using *_ro command.");
        return;
    }
    if (declares_writes && (script->flags & SCRIPT_ALLOW_OOM) == 0 && (call->command->flags & KV_FLAG_FULL) != 0) {
        kv_call_error(call, KV_ERROR_MEMORY);
        return;
    }
    script->flags |= read_only ? SCRIPT_NO_WRITES : 0;
    script->db = call->db;
    script->job.random = kv_call_random(call, UINT64_MAX);
    script->runs = true;
    if (driven_manner(call->kv) != 0)
        script->job.act = script_describe;
    script->joins = call->kv->undo.running && !fails_alone(call->kv);
    if (!script->joins)
        kv_undo_begin(call->kv);
    bool within_budget = script_work(script) && kv_answer_fits(call);
    if (!script->joins)
        kv_undo_end(call->kv, within_budget);
    call->kv->change_counted &= within_budget;
    if (script->follows)
        kv_shard_refuses_script(call, script->followed_slot, &script->followed_beginning);
    script_tally_end(script);
    if (within_budget && script->wrote)
        script_audit_add(call->kv, script->writes);
}

void script_need(const struct script *script, uint64_t bytes)
{
    const struct kv *kv = script->call->kv;
    uint64_t outside = kv->undo.bytes - script->undo_bytes_before + script->held_bytes + bytes;
    /* The second bound is for a small heap, which has little room beside the data. */
    if (outside - script->moved_bytes + script_bytes_used() > script->job.bytes_max || outside > kv->admitted_max / 4)
        script_stop(SCRIPT_OUT_OF_MEMORY);
}

bool script_compile(lua_State *lua, struct span source, const char *name, const char *error_head)
{
    struct span line;
    if (script_take_prefix(&source, "#!") && script_first_line(source, &line))
        source = span_of(source.data + line.size, source.size - line.size);
    if (luaL_loadbuffer(lua, (const char *)source.data, source.size, name) == 0)
        return true;
    kv_call_error(script_now()->call, lua_pushfstring(lua, "%s: %s", error_head, lua_tostring(lua, -1)));
    return false;
}

static void push_next(lua_State *lua, struct kv_call *call, uint32_t count)
{
    lua_createtable(lua, (int)count, 0);
    for (int place = 1; place <= (int)count; place++) {
        script_push(lua, kv_call_next(call));
        lua_rawseti(lua, -2, place);
    }
}

void script_push_arguments(lua_State *lua)
{
    struct script *script = script_now();
    push_next(lua, script->call, script->key_count);
    push_next(lua, script->call, script->call->argc - 2 - script->key_count);
}

/* Makes {err = text and place} of whatever was raised, while the stack still tells where. */
static int describe_error(lua_State *lua)
{
    if (lua_isstring(lua, 1))
        lua_pushfstring(lua, "ERR %s", lua_tostring(lua, 1));
    else if (!script_field(lua, "err", LUA_TSTRING))
        lua_pushstring(lua, lua_isnil(lua, 1) ? "ERR nil" : "ERR unknown error");
    lua_Debug place;
    for (int level = 1; level <= 2 && lua_getstack(lua, level, &place); level++) {
        lua_getinfo(lua, "Sl", &place);
        if (level == 1 && strcmp(place.what, "C") == 0)
            continue;
        lua_pushliteral(lua, " script: ");
        script_push(lua, script_now()->name);
        lua_pushfstring(lua, ", on %s:%d.", place.source, place.currentline);
        lua_concat(lua, 4);
        break;
    }
    script_wrap(lua, "err");
    return 1;
}

void script_invoke(lua_State *lua, int argument_count)
{
    struct script *script = script_now();
    script->began = script->call->kv->script_began = true;
    lua_pushcfunction(lua, describe_error);
    lua_insert(lua, 1);
    if (lua_pcall(lua, argument_count, 1, 1) != 0 && !lua_istable(lua, -1))
        kv_call_error_with(script->call, "ERR Error running script: ", script_span(lua, -1), "");
    else if (script->call->spec->op != OP_ROUTE_CONVERT || !kv_call_failed(script->call, script_convert(lua)))
        script_answer(lua);
    script->call->kv->figures.script_bytes = script_bytes_used();
}
