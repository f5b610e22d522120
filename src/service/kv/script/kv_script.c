/* EVAL and SCRIPT. script_rows.c keeps their sources. */
#include "service/kv/limits/kv_meter.h"
#include "service/kv/script/script.h"
#include "service/kv/store/kv_row.h"

static const char LOADED[] = SCRIPT_LOADED, EVALUATED[] = SCRIPT_EVALUATED;
static const char NO_SCRIPT[] = "NOSCRIPT No matching script. Please use EVAL.";

static bool refuse(struct script *script, const char *head, struct span word)
{
    kv_call_error_with(script->call, head, word, "");
    return false;
}

/* #!lua flags=a,b */
static bool read_flags(struct script *script)
{
    struct span source = script->job.source, line;
    if (!script_take_prefix(&source, "#!")) {
        script->flags = SCRIPT_UNDECLARED;
        return true;
    }
    if (!script_first_line(source, &line))
        return !kv_call_failed(script->call, "ERR Invalid script shebang");
    struct span engine = script_take_word(&line, " \t\r");
    if (!kv_argument_is(engine, "lua"))
        return refuse(script, "ERR Unexpected engine in script shebang: #!", engine);
    while (line.size > 0) {
        struct span option = script_take_word(&line, " \t\r");
        if (!script_take_prefix(&option, "flags="))
            return refuse(script, "ERR Unknown lua shebang option: ", option);
        for (option = script_unquote(option); option.size > 0;) {
            struct span name = script_take_word(&option, ",");
            if (script_flag_named(name) == 0)
                return refuse(script, "ERR Unexpected flag in script shebang: ", name);
            script->flags |= script_flag_named(name);
        }
    }
    return true;
}

/* Pops both. */
static void set_keys_and_arguments(lua_State *lua)
{
    const void *globals = lua_topointer(lua, LUA_GLOBALSINDEX);
    script_seal(globals, false);
    lua_setglobal(lua, "ARGV");
    lua_setglobal(lua, "KEYS");
    script_seal(globals, true);
}

static bool prepare(lua_State *lua, struct span source)
{
    /* Their places are made once, in the image. */
    lua_pushboolean(lua, false);
    lua_pushboolean(lua, false);
    set_keys_and_arguments(lua);
    return script_compile(lua, source, "@user_script", "ERR Error compiling script (new function)");
}

static void evaluate(lua_State *lua)
{
    script_push_arguments(lua);
    set_keys_and_arguments(lua);
    script_invoke(lua, 0);
}

bool script_begin_eval(struct script *script)
{
    script->job.prepare = prepare;
    script->job.act = evaluate;
    return script_count_keys(script, KV_ERROR_INTEGER);
}

/* A stored source is data like any other. */
static bool may_keep(const struct kv_call *call, struct span source)
{
    return call->kv->bytes + source.size <= call->bytes_max &&
           !(call->bounded && (call->command->flags & KV_FLAG_FULL) != 0);
}

void kv_eval(struct kv_call *call)
{
    uint8_t sha[SCRIPT_SHA_SIZE];
    struct span source = kv_call_next(call), known;
    script_sha(source, sha);
    struct script script = {.job.source = source, .call = call, .name = span_of(sha, sizeof sha)};
    if (!script_begin_eval(&script) || !read_flags(&script))
        return;
    script_run(&script);
    if (script.began && may_keep(call, source) && kv_meter_has_room(call->kv, source.size) &&
        !script_source_find(call->kv, script.name, &known))
        script_keep_evaluated(call->kv, script.name, source);
}

void kv_eval_ro(struct kv_call *call)
{
    kv_eval(call);
}

void kv_evalsha(struct kv_call *call)
{
    struct script script = {.call = call, .name = kv_call_next(call)};
    if (script.name.size == SCRIPT_SHA_SIZE && !script_begin_eval(&script))
        return;
    if (!script_source_find(call->kv, script.name, &script.job.source))
        script_answer_missing(call, NO_SCRIPT);
    else if (read_flags(&script))
        script_run(&script);
}

void kv_evalsha_ro(struct kv_call *call)
{
    kv_evalsha(call);
}

void kv_script_reads(struct kv_call *call)
{
    struct span given = kv_call_next(call), known;
    struct script script = {.job = {.source = script_source_find(call->kv, given, &known) ? known : given},
                            .call = call};
    if (read_flags(&script))
        kv_call_count(call, (script.flags & SCRIPT_NO_WRITES) != 0);
}

static void keep_loaded(lua_State *lua)
{
    (void)lua;
    struct script *script = script_now();
    uint8_t digits[SCRIPT_SHA_SIZE];
    script_sha(script->job.source, digits);
    struct span sha = span_of(digits, sizeof digits);
    (void)kv_row_remove(script->call->kv, EVALUATED, (struct item_key){.tail = sha});
    script_row_add(script->call->kv, LOADED, sha, script->job.source);
    kv_call_bulk(script->call, sha);
}

void kv_script_load(struct kv_call *call)
{
    struct script script = {.job = {.source = kv_call_next(call), .prepare = prepare, .act = keep_loaded},
                            .call = call};
    uint8_t sha[SCRIPT_SHA_SIZE];
    struct span source = script.job.source, known;
    script_sha(source, sha);
    bool is_known = call->bounded && script_source_find(call->kv, span_of(sha, sizeof sha), &known);
    if (!is_known && !(may_keep(call, source) && kv_call_may_grow(call, source.size)))
        kv_call_error(call, KV_ERROR_MEMORY);
    else if (read_flags(&script))
        (void)script_work(&script);
}

void kv_script_exists(struct kv_call *call)
{
    kv_call_array(call, call->argc);
    for (struct span source; kv_call_more(call);)
        kv_call_count(call, script_source_find(call->kv, kv_call_next(call), &source));
}

void kv_script_is_loaded(struct kv_call *call)
{
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    struct span source;
    kv_call_count(call, script_row_get(call->kv, LOADED, script_lower(kv_call_next(call), lower), &source));
}

void kv_script_show(struct kv_call *call)
{
    struct span source;
    if (script_source_find(call->kv, kv_call_next(call), &source))
        kv_call_bulk(call, source);
    else
        kv_call_error(call, NO_SCRIPT);
}

void kv_script_flush(struct kv_call *call)
{
    struct span mode = kv_call_next(call);
    if (call->argc > 1 || (call->argc == 1 && !kv_argument_is(mode, "sync") && !kv_argument_is(mode, "async"))) {
        kv_call_error(call, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    kv_row_clear(call->kv, LOADED);
    kv_row_clear(call->kv, EVALUATED);
    kv_row_clear(call->kv, SCRIPT_ORDER);
    kv_call_ok(call);
}

void kv_script_kill(struct kv_call *call)
{
    kv_call_error(call, SCRIPT_ERROR_NOT_BUSY);
}

void kv_script_debug(struct kv_call *call)
{
    if (kv_argument_is(kv_call_next(call), "no"))
        kv_call_ok(call);
    else
        kv_call_error(call, SCRIPT_ERROR_DEBUGGER);
}
