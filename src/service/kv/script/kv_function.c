/* FCALL and FUNCTION. Libraries are stored in own rows:
 *
 *   "libraries"            name -> source
 *   "functions"            name in lower case -> u8 enum script_flag, its library's name
 *   "library functions"    library's name, 0, function's name -> u8 flags, u8 1 if it has a description, that */
#include "service/kv/dump/kv_dump.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/call/kv_glob.h"
#include "service/kv/kv_watchers.h"
#include "service/kv/script/library_trial.h"
#include "service/kv/script/script.h"
#include "service/kv/store/kv_row.h"

static const char LIBRARIES[] = SCRIPT_LIBRARIES, FUNCTIONS[] = SCRIPT_FUNCTIONS, LISTED[] = SCRIPT_LIBRARY_FUNCTIONS;

static struct span behind(struct span bytes, size_t size)
{
    return size < bytes.size ? span_of(bytes.data + size, bytes.size - size) : span_of("", 0);
}

/* --- calling --- */

static void call_function(lua_State *lua)
{
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    script_push(lua, script_lower(script_now()->name, lower));
    lua_rawget(lua, 1);
    if (lua_istable(lua, -1))
        lua_rawgeti(lua, -1, REGISTERED_CALLBACK);
    script_push_arguments(lua);
    script_invoke(lua, 2);
}

bool script_begin_function(struct script *script)
{
    script->job.prepare = script_library_prepare;
    script->job.act = call_function;
    return script_count_keys(script, "ERR Bad number of keys provided");
}

void kv_fcall(struct kv_call *call)
{
    struct script script = {.call = call, .name = kv_call_next(call)};
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    struct span function;
    if (!script_row_get(call->kv, FUNCTIONS, script_lower(script.name, lower), &function) ||
        !script_row_get(call->kv, LIBRARIES, behind(function, 1), &script.job.source)) {
        script_answer_missing(call, "ERR Function not found");
        return;
    }
    script.flags = (unsigned)item_key_number(function, 0, 1);
    if (script_begin_function(&script))
        script_run(&script);
}

void kv_fcall_ro(struct kv_call *call)
{
    kv_fcall(call);
}

void kv_route_convert(struct kv_call *call)
{
    kv_fcall(call);
}

void kv_function_reads(struct kv_call *call)
{
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    struct span function;
    kv_call_count(call, script_row_get(call->kv, FUNCTIONS, script_lower(kv_call_next(call), lower), &function) &&
                            (item_key_number(function, 0, 1) & SCRIPT_NO_WRITES) != 0);
}

/* --- the rows --- */

/* Before a library's functions in LISTED. */
static struct items_cursor listed_from(const struct items *listed, struct span library)
{
    uint64_t rank;
    (void)items_search(listed, &(struct item_key){.tail = library}, &rank, NULL);
    return items_from(listed, rank);
}

/* The key of `out` is the function's name. */
static bool listed_next(struct items_cursor *cursor, struct span library, struct item *out)
{
    if (!items_next(cursor, out) || out->key.size <= library.size || out->key.data[library.size] != 0 ||
        !span_equal(span_of(out->key.data, library.size), library))
        return false;
    out->key = behind(out->key, library.size + 1);
    return true;
}

static bool library_remove(struct kv *kv, struct span library)
{
    if (!kv_row_remove(kv, LIBRARIES, (struct item_key){.tail = library}))
        return false;
    struct kv_value listed = kv_value_own(kv, LISTED);
    struct items_cursor cursor = listed_from(&listed.items, library);
    uint64_t first = cursor.rank, count = 0;
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    for (struct item function; listed_next(&cursor, library, &function); count++)
        (void)kv_row_remove(kv, FUNCTIONS, (struct item_key){.tail = script_lower(function.key, lower)});
    items_erase(kv_value_edit(&listed), first, count);
    kv_value_done(&listed, NULL);
    return true;
}

static void libraries_clear(struct kv *kv)
{
    kv_row_clear(kv, LIBRARIES);
    kv_row_clear(kv, FUNCTIONS);
    kv_row_clear(kv, LISTED);
}

/* Key and value stand in the scratch buffer. */
static void add_from_scratch(struct script *script, const char *row, size_t key_size)
{
    struct span item = buffer_span(&script->job.scratch);
    script->held_bytes += item.size;
    script_need(script, 0);
    script_row_add(script->call->kv, row, span_of(item.data, key_size), behind(item, key_size));
    buffer_clear(&script->job.scratch);
}

/* Of the name in lower case and what was registered under it, on top of the stack. */
static bool function_add(lua_State *lua, struct script *script)
{
    int top = lua_gettop(lua);
    for (int place = REGISTERED_NAME; place <= REGISTERED_FLAGS; place++)
        lua_rawgeti(lua, top, place);
    struct span lower = script_span(lua, top - 1), name = script_span(lua, top + REGISTERED_NAME), other;
    if (script_row_get(script->call->kv, FUNCTIONS, lower, &other)) {
        kv_call_error_with(script->call, "ERR Function ", name, " already exists");
        return false;
    }
    uint8_t head[] = {(uint8_t)lua_tointeger(lua, top + REGISTERED_FLAGS),
                      !lua_isnil(lua, top + REGISTERED_DESCRIPTION)};
    script_put(lower);
    script_put(span_of(head, 1));
    script_put(script->name);
    add_from_scratch(script, FUNCTIONS, lower.size);

    script_put(script->name);
    script_put(span_of("", 1));
    script_put(name);
    script_put(span_of(head, sizeof head));
    script_put(script_span(lua, top + REGISTERED_DESCRIPTION));
    add_from_scratch(script, LISTED, script->name.size + 1 + name.size);
    return true;
}

static void add_registered(lua_State *lua)
{
    struct script *script = script_now();
    bool any = false;
    for (lua_pushnil(lua); lua_next(lua, 1); lua_settop(lua, 2)) {
        if (!function_add(lua, script))
            return;
        any = true;
    }
    if (any)
        script_row_add(script->call->kv, LIBRARIES, script->name, script->job.source);
    else
        kv_call_error(script->call, "ERR No functions registered");
}

/* False after an answered error; the caller undoes what was added. */
static bool library_add(struct kv_call *call, struct span name, struct span source)
{
    struct script script = {.job = {.source = source, .prepare = script_library_prepare, .act = add_registered},
                            .call = call,
                            .name = name};
    return script_work(&script) && kv_answer_position(call) == call->reply_begin &&
           !kv_call_failed(call, kv_call_may_grow(call, 0) ? NULL : KV_ERROR_MEMORY);
}

/* --- changing --- */

void kv_function_load(struct kv_call *call)
{
    struct span source = kv_call_next(call), name, old;
    bool is_trial = kv_call_more(call) && span_equal(source, span_string(LIBRARY_TRIAL)) &&
                    (call->kv->level == 0 || call->kv->level >= LEVEL_SHARDS);
    if (is_trial)
        source = kv_call_next(call);
    bool replace = kv_call_more(call);
    for (; kv_call_more(call); source = kv_call_next(call)) {
        if (!kv_argument_is(source, "replace")) {
            kv_call_error_with(call, "ERR Unknown option given: ", source, "");
            return;
        }
    }
    if (!script_library_name(call, source, &name))
        return;
    if (!replace && script_row_get(call->kv, LIBRARIES, name, &old)) {
        kv_call_error_with(call, "ERR Library '", name, "' already exists");
        return;
    }
    kv_undo_begin(call->kv);
    (void)library_remove(call->kv, name);
    bool added = library_add(call, name, source);
    kv_undo_end(call->kv, added && !is_trial);
    if (added && is_trial)
        kv_call_error(call, "ERR the library was only tried, and has not been stored");
    else if (added)
        kv_call_bulk(call, name);
}

void kv_function_delete(struct kv_call *call)
{
    if (library_remove(call->kv, kv_call_next(call)))
        kv_call_ok(call);
    else
        kv_call_error(call, "ERR Library not found");
}

static void error_too_many(struct kv_call *call, const char *subcommand)
{
    kv_call_error_with(call, "ERR unknown subcommand or wrong number of arguments for '", span_string(subcommand),
                       "'. Try FUNCTION HELP.");
}

void kv_function_flush(struct kv_call *call)
{
    struct span mode = kv_call_next(call);
    if (call->argc > 1) {
        error_too_many(call, "flush");
    } else if (call->argc == 1 && !kv_argument_is(mode, "sync") && !kv_argument_is(mode, "async")) {
        kv_call_error(call, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    } else {
        libraries_clear(call->kv);
        kv_call_ok(call);
    }
}

/* --- payloads --- */

void kv_function_dump(struct kv_call *call)
{
    struct kv_value libraries = kv_value_own(call->kv, LIBRARIES);
    struct buffer payload;
    buffer_init(&payload, call->reply->heap);
    struct rdb_writer writer = {.out = &payload};
    struct items_cursor cursor = items_from(&libraries.items, 0);
    for (struct item library; items_next(&cursor, &library);) {
        rdb_write_unsigned(&writer, RDB_FUNCTION, 1);
        rdb_write_string(&writer, library.value);
    }
    rdb_write_trailer(&writer, 0, RDB_VERSION_WRITTEN);
    if (!kv_call_failed(call, writer.failed ? KV_ERROR_MEMORY : NULL))
        kv_call_bulk(call, buffer_span(&payload));
    buffer_free(&payload);
}

static bool source_read(struct kv_call *call, struct rdb_reader *reader, struct buffer *scratch, struct span *out)
{
    if (rdb_read_unsigned(reader, 1) != RDB_FUNCTION)
        return !kv_call_failed(call, "ERR given type is not a function");
    if (!kv_call_room(call, 4 * rdb_unpacked_size(*reader)))
        return false;
    *out = rdb_read_string(reader, scratch);
    return !kv_call_failed(call, reader->failed ? "ERR can not read data" : NULL);
}

static bool for_each_library(struct kv_call *call, struct rdb_reader reader,
                             bool (*visit)(struct kv_call *call, struct span name, struct span source))
{
    struct buffer scratch;
    buffer_init(&scratch, call->kv->heap);
    bool good = true;
    for (struct span source = {0}, name; good && reader.rest.size > 0;)
        good = source_read(call, &reader, &scratch, &source) && script_library_name(call, source, &name) &&
               visit(call, name, source);
    buffer_free(&scratch);
    return good;
}

static bool make_way(struct kv_call *call, struct span name, struct span source)
{
    (void)source;
    (void)library_remove(call->kv, name);
    return true;
}

static bool add_restored(struct kv_call *call, struct span name, struct span source)
{
    struct span old;
    if (!script_row_get(call->kv, LIBRARIES, name, &old))
        return library_add(call, name, source);
    kv_call_error_with(call, "ERR Library ", name, " already exists");
    return false;
}

void kv_function_restore(struct kv_call *call)
{
    struct span payload = kv_call_next(call), policy = kv_call_next(call);
    bool flush = kv_argument_is(policy, "flush"), replace = kv_argument_is(policy, "replace");
    struct rdb_reader reader;
    if (call->argc > 2) {
        error_too_many(call, "restore");
    } else if (call->argc == 2 && !flush && !replace && !kv_argument_is(policy, "append")) {
        kv_call_error(call, "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    } else if (!kv_dump_open(call->kv, payload, &reader)) {
        kv_call_error(call, RDB_ERROR_PAYLOAD);
    } else {
        kv_undo_begin(call->kv);
        if (flush)
            libraries_clear(call->kv);
        /* All old ones go first, since a function may have moved from one library to another. */
        bool whole = (!replace || for_each_library(call, reader, make_way)) &&
                     for_each_library(call, reader, add_restored);
        kv_undo_end(call->kv, whole);
        if (whole)
            kv_call_ok(call);
    }
}

/* --- telling --- */

static void say(struct kv_call *call, const char *word)
{
    kv_call_bulk(call, span_string(word));
}

static void list_function(struct kv_call *call, struct item function)
{
    unsigned flags = (unsigned)item_key_number(function.value, 0, 1) % (1u << SCRIPT_FLAG_COUNT);
    (void)reply_map(call->reply, 3);
    say(call, "name");
    kv_call_bulk(call, function.key);
    say(call, "description");
    if (item_key_number(function.value, 1, 1) != 0)
        kv_call_bulk(call, behind(function.value, 2));
    else
        kv_call_null(call);
    say(call, "flags");
    (void)reply_set(call->reply, (uint64_t)__builtin_popcount(flags));
    for (unsigned i = 0; i < SCRIPT_FLAG_COUNT; i++)
        if ((flags >> i & 1) != 0)
            (void)reply_simple(call->reply, script_flag_names[i]);
}

static void list_library(struct kv_call *call, struct item library, bool with_code)
{
    (void)reply_map(call->reply, with_code ? 4 : 3);
    say(call, "library_name");
    kv_call_bulk(call, library.key);
    say(call, "engine");
    say(call, "LUA");
    say(call, "functions");
    struct kv_value listed = kv_value_own(call->kv, LISTED);
    struct items_cursor cursor = listed_from(&listed.items, library.key);
    size_t begin = kv_answer_position(call), count = 0;
    for (struct item function; listed_next(&cursor, library.key, &function); count++)
        list_function(call, function);
    kv_call_array_insert(call, begin, count);
    if (with_code) {
        say(call, "library_code");
        kv_call_bulk(call, library.value);
    }
}

void kv_function_list(struct kv_call *call)
{
    uint8_t lower_pattern[SCRIPT_NAME_SIZE_MAX], lower[SCRIPT_NAME_SIZE_MAX];
    struct span pattern = {0};
    bool with_code = false;
    while (kv_call_more(call)) {
        struct span option = kv_call_next(call);
        if (!with_code && kv_argument_is(option, "withcode")) {
            with_code = true;
        } else if (pattern.data == NULL && kv_argument_is(option, "libraryname")) {
            if (kv_call_failed(call, kv_call_more(call) ? NULL : "ERR library name argument was not given"))
                return;
            pattern = script_lower(kv_call_next(call), lower_pattern);
        } else {
            kv_call_error_with(call, "ERR Unknown argument ", option, "");
            return;
        }
    }
    struct kv_value libraries = kv_value_own(call->kv, LIBRARIES);
    struct items_cursor cursor = items_from(&libraries.items, 0);
    uint64_t count = 0;
    for (struct item library; items_next(&cursor, &library);) {
        if (pattern.data == NULL || kv_glob_match(pattern, script_lower(library.key, lower))) {
            list_library(call, library, with_code);
            count++;
        }
    }
    kv_call_array_insert(call, call->reply_begin, count);
}

void kv_function_stats(struct kv_call *call)
{
    (void)reply_map(call->reply, 2);
    say(call, "running_script");
    kv_call_null(call);
    say(call, "engines");
    (void)reply_map(call->reply, 1);
    say(call, "LUA");
    (void)reply_map(call->reply, 2);
    say(call, "libraries_count");
    kv_call_count(call, (int64_t)kv_row_count(call->kv, LIBRARIES));
    say(call, "functions_count");
    kv_call_count(call, (int64_t)kv_row_count(call->kv, FUNCTIONS));
}

void kv_function_kill(struct kv_call *call)
{
    kv_call_error(call, SCRIPT_ERROR_NOT_BUSY);
}
