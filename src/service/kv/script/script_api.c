/* The table `redis`, also named `server`. */
#include "contract/text.h"
#include "service/kv/script/script.h"

enum { LOG_DEBUG, LOG_VERBOSE, LOG_NOTICE, LOG_WARNING };
enum { REPL_NONE, REPL_AOF, REPL_REPLICA, REPL_ALL };

static int return_error(lua_State *lua, const char *text)
{
    lua_pushstring(lua, text);
    script_wrap(lua, "err");
    return 1;
}

static int raise_error(lua_State *lua, const char *text)
{
    (void)return_error(lua, text);
    return lua_error(lua);
}

static int api_call(lua_State *lua)
{
    return script_command(lua) ? 1 : lua_error(lua);
}

static int api_pcall(lua_State *lua)
{
    (void)script_command(lua);
    return 1;
}

static int api_error_reply(lua_State *lua)
{
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING)
        return return_error(lua, "ERR wrong number or type of arguments");
    struct span text = script_span(lua, 1);
    script_spend(text.size / 4);
    (void)script_take_prefix(&text, "-");
    while (text.size > 0 && (text.data[text.size - 1] == '\r' || text.data[text.size - 1] == '\n'))
        text.size--;
    bool has_code = memchr(text.data, ' ', text.size) != NULL;
    lua_pushstring(lua, has_code ? "" : "ERR ");
    script_push(lua, text);
    lua_concat(lua, 2);
    script_wrap(lua, "err");
    return 1;
}

static int api_status_reply(lua_State *lua)
{
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING)
        return return_error(lua, "ERR wrong number or type of arguments");
    script_wrap(lua, "ok");
    return 1;
}

static int api_sha1hex(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return raise_error(lua, "ERR wrong number of arguments");
    struct span bytes = script_span(lua, 1);
    uint8_t sha[SCRIPT_SHA_SIZE];
    script_spend(32 + bytes.size / 2);
    script_sha(bytes, sha);
    script_push(lua, span_of(sha, sizeof sha));
    return 1;
}

static int api_setresp(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return raise_error(lua, "ERR server.setresp() requires one argument.");
    int64_t version = script_integer(lua_tonumber(lua, 1));
    if (version != 2 && version != 3)
        return raise_error(lua, "ERR RESP version must be 2 or 3.");
    script_now()->resp3 = version == 3;
    return 0;
}

/* All members make the line and pay for it; the one that was asked writes it. */
static int api_log(lua_State *lua)
{
    enum { LINE_SIZE_MAX = 415, STEPS_PER_LINE = 2000 };
    if (lua_gettop(lua) < 2)
        return raise_error(lua, "ERR server.log() requires two arguments or more.");
    if (!lua_isnumber(lua, 1))
        return raise_error(lua, "ERR First argument must be a number (log level).");
    int64_t level = script_integer(lua_tonumber(lua, 1));
    if (level < LOG_DEBUG || level > LOG_WARNING)
        return raise_error(lua, "ERR Invalid log level.");
    if (level < LOG_NOTICE)
        return 0;
    struct script *script = script_now();
    script_spend(STEPS_PER_LINE);
    buffer_clear(&script->job.scratch);
    for (int i = 2; i <= lua_gettop(lua); i++) {
        script_put(span_string(i > 2 ? " " : ""));
        script_put(script_span(lua, i));
    }
    const struct kv *kv = script->call->kv;
    if (!kv->asked_here || kv->log == NULL || kv->log->write == NULL)
        return 0;
    char bytes[LINE_SIZE_MAX];
    struct text line = text_begin(bytes, sizeof bytes);
    text_add(&line, "a script says: ");
    text_add_bytes(&line, (const char *)script->job.scratch.data, script->job.scratch.size);
    kv->log->write(kv->log->context, span_of(bytes, line.length));
    return 0;
}

/* Whatever it asks for, all members have all writes. */
static int api_set_repl(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return raise_error(lua, "ERR server.set_repl() requires one argument.");
    int64_t flags = script_integer(lua_tonumber(lua, 1));
    if (flags < REPL_NONE || flags > REPL_ALL)
        return raise_error(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    return 0;
}

static int api_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

static int api_acl_check_cmd(lua_State *lua)
{
    const struct command_spec *spec = script_command_named(lua);
    if (spec == NULL)
        return raise_error(lua, "ERR Invalid command passed to server.acl_check_cmd()");
    lua_pushboolean(lua, script_command_allowed(lua, spec));
    return 1;
}

static int api_breakpoint(lua_State *lua)
{
    return raise_error(lua, SCRIPT_ERROR_DEBUGGER);
}

/* Speaks only to a debugger. */
static int api_debug(lua_State *lua)
{
    (void)lua;
    return 0;
}

static void set_number(lua_State *lua, const char *name, int number)
{
    lua_pushnumber(lua, number);
    lua_setfield(lua, -2, name);
}

void script_open_common_api(lua_State *lua)
{
    lua_pushcfunction(lua, api_log);
    lua_setfield(lua, -2, "log");
    set_number(lua, "LOG_DEBUG", LOG_DEBUG);
    set_number(lua, "LOG_VERBOSE", LOG_VERBOSE);
    set_number(lua, "LOG_NOTICE", LOG_NOTICE);
    set_number(lua, "LOG_WARNING", LOG_WARNING);
    set_number(lua, "REDIS_VERSION_NUM", 0x070204);
    lua_pushliteral(lua, "7.2.4");
    lua_setfield(lua, -2, "REDIS_VERSION");
}

void script_open_api(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"call", api_call},
        {"pcall", api_pcall},
        {"error_reply", api_error_reply},
        {"status_reply", api_status_reply},
        {"sha1hex", api_sha1hex},
        {"setresp", api_setresp},
        {"set_repl", api_set_repl},
        {"replicate_commands", api_replicate_commands},
        {"acl_check_cmd", api_acl_check_cmd},
        {"breakpoint", api_breakpoint},
        {"debug", api_debug},
        {NULL, NULL},
    };
    luaL_register(lua, NULL, functions);
    script_open_common_api(lua);
    set_number(lua, "REPL_NONE", REPL_NONE);
    set_number(lua, "REPL_AOF", REPL_AOF);
    set_number(lua, "REPL_SLAVE", REPL_REPLICA);
    set_number(lua, "REPL_REPLICA", REPL_REPLICA);
    set_number(lua, "REPL_ALL", REPL_ALL);
}
