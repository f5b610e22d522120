/* A library of functions: its first line, and running its top level, which registers them.
 *
 * Its globals are an empty table. While it loads, that table's metatable leads to little more than
 * redis.register_function; afterwards to the globals of all scripts. */
#include "service/kv/script/script.h"

/* In Lua's registry. The second is there only while a library loads. */
static const char GLOBALS[] = "library", REGISTERED[] = "registered";

static const char *name_error(struct span name)
{
    if (name.size > SCRIPT_NAME_SIZE_MAX)
        return "ERR Names of libraries and functions have at most 255 characters";
    if (!script_is_name(name))
        return "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one "
               "character long";
    return NULL;
}

bool script_library_name(struct kv_call *call, struct span source, struct span *out)
{
    struct span line;
    *out = (struct span){0};
    if (!script_take_prefix(&source, "#!"))
        return !kv_call_failed(call, "ERR Missing library metadata");
    if (!script_first_line(source, &line))
        return !kv_call_failed(call, "ERR Invalid library metadata");
    struct span engine = script_take_word(&line, " \t\r");
    while (line.size > 0) {
        struct span word = script_take_word(&line, " \t\r");
        if (!script_take_prefix(&word, "name=")) {
            kv_call_error_with(call, "ERR Invalid metadata value given: ", word, "");
            return false;
        }
        if (out->data != NULL)
            return !kv_call_failed(call, "ERR Invalid metadata value, name argument was given multiple times");
        *out = script_unquote(word);
    }
    if (kv_call_failed(call, out->data == NULL ? "ERR Library name was not given" : name_error(*out)))
        return false;
    if (kv_argument_is(engine, "lua"))
        return true;
    kv_call_error_with(call, "ERR Engine '", engine, "' not found");
    return false;
}

/* --- redis.register_function. Its arguments are brought to the places REGISTERED_… of the stack. Texts are errors. */

static const char *spread_named(lua_State *lua)
{
    static const struct {
        const char *name;
        int type;
        const char *error;
    } named[] = {
        [REGISTERED_NAME] = {"function_name", LUA_TSTRING,
                             "ERR function_name argument given to server.register_function must be a string"},
        [REGISTERED_CALLBACK] = {"callback", LUA_TFUNCTION,
                                 "ERR callback argument given to server.register_function must be a function"},
        [REGISTERED_DESCRIPTION] = {"description", LUA_TSTRING,
                                    "ERR description argument given to server.register_function must be a string"},
        [REGISTERED_FLAGS] = {"flags", LUA_TTABLE,
                              "ERR flags argument to server.register_function must be a table representing function "
                              "flags"},
    };
    if (!lua_istable(lua, 1))
        return "ERR calling server.register_function with a single argument is only applicable to Lua table "
               "(representing named arguments).";
    lua_settop(lua, 1 + REGISTERED_FLAGS);
    for (lua_pushnil(lua); lua_next(lua, 1);) {
        int place = REGISTERED_FLAGS;
        while (place > 0 && !kv_argument_is(script_span(lua, -2), named[place].name))
            place--;
        if (place == 0)
            return "ERR unknown argument given to server.register_function";
        if (lua_type(lua, -1) != named[place].type)
            return named[place].error;
        lua_replace(lua, 1 + place);
    }
    lua_remove(lua, 1);
    if (lua_isnil(lua, REGISTERED_NAME))
        return "ERR server.register_function must get a function name argument";
    return lua_isnil(lua, REGISTERED_CALLBACK) ? "ERR server.register_function must get a callback argument" : NULL;
}

static const char *spread_positional(lua_State *lua)
{
    if (lua_gettop(lua) != 2)
        return "ERR wrong number of arguments to server.register_function";
    if (!lua_isstring(lua, REGISTERED_NAME))
        return "ERR first argument to server.register_function must be a string";
    if (!lua_isfunction(lua, REGISTERED_CALLBACK))
        return "ERR second argument to server.register_function must be a function";
    lua_settop(lua, REGISTERED_FLAGS);
    return NULL;
}

/* Their names become a number. */
static const char *fold_flags(lua_State *lua)
{
    unsigned flags = 0;
    for (int i = (int)lua_objlen(lua, REGISTERED_FLAGS); i > 0; i--) {
        script_hook_lua_rawgeti(lua, REGISTERED_FLAGS, i);
        unsigned flag = script_flag_named(script_span(lua, -1));
        if (flag == 0)
            return "ERR unknown flag given";
        flags |= flag;
        lua_pop(lua, 1);
    }
    lua_pushnumber(lua, flags);
    lua_replace(lua, REGISTERED_FLAGS);
    return NULL;
}

static const char *enter(lua_State *lua)
{
    uint8_t lower[SCRIPT_NAME_SIZE_MAX];
    lua_getfield(lua, LUA_REGISTRYINDEX, REGISTERED);
    if (lua_isnil(lua, -1))
        return "ERR server.register_function can only be called on FUNCTION LOAD command";
    script_push(lua, script_lower(script_span(lua, REGISTERED_NAME), lower));
    lua_pushvalue(lua, -1);
    lua_rawget(lua, -3);
    if (!lua_isnil(lua, -1))
        return "ERR Function already exists in the library";
    lua_pop(lua, 1);
    lua_createtable(lua, REGISTERED_FLAGS, 0);
    for (int place = REGISTERED_NAME; place <= REGISTERED_FLAGS; place++) {
        lua_pushvalue(lua, place);
        lua_rawseti(lua, -2, place);
    }
    lua_rawset(lua, -3);
    return NULL;
}

static int register_function(lua_State *lua)
{
    const char *error = lua_gettop(lua) == 1 ? spread_named(lua) : spread_positional(lua);
    if (error == NULL)
        error = fold_flags(lua);
    if (error == NULL)
        error = name_error(script_span(lua, REGISTERED_NAME));
    if (error == NULL)
        error = enter(lua);
    if (error == NULL)
        return 0;
    lua_pushstring(lua, error);
    script_wrap(lua, "err");
    return lua_error(lua);
}

/* --- loading --- */

void script_library_open(lua_State *lua)
{
    lua_newtable(lua);
    lua_pushcfunction(lua, register_function);
    script_wrap(lua, "register_function");
    script_open_common_api(lua);
    script_make_strict(lua);
    script_wrap(lua, "redis");
    lua_getfield(lua, -1, "redis");
    lua_setfield(lua, -2, "server");
    script_make_strict(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, LUA_REGISTRYINDEX, "loading"); /* what is sealed is never collected */
    script_wrap(lua, "__index");
    lua_setmetatable(lua, -2);
    script_seal(lua_topointer(lua, -1), true);
    lua_setfield(lua, LUA_REGISTRYINDEX, GLOBALS);
}

bool script_library_prepare(lua_State *lua, struct span source)
{
    lua_newtable(lua);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, LUA_REGISTRYINDEX, REGISTERED);
    lua_getfield(lua, LUA_REGISTRYINDEX, GLOBALS);
    if (!script_compile(lua, source, "@user_function", "ERR Error compiling function"))
        return false;
    lua_pushvalue(lua, 2);
    lua_setfenv(lua, -2);
    if (lua_pcall(lua, 0, 0, 0) != 0) {
        const char *code = script_field(lua, "err", LUA_TSTRING) ? "" : "ERR ";
        kv_call_error(script_now()->call,
                      lua_pushfstring(lua, "ERR Error registering functions: %s%s", code, lua_tostring(lua, -1)));
        return false;
    }
    lua_pushnil(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, REGISTERED);
    lua_getmetatable(lua, 2);
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setfield(lua, -2, "__index");
    script_seal(lua_topointer(lua, -1), true);
    lua_settop(lua, 1);
    return true;
}
