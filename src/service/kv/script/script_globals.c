/* The globals of a script: Lua's libraries less what reaches outside, those that Redis adds, all sealed. */
#include "service/kv/script/script.h"

static int missing_global(lua_State *lua)
{
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", luaL_checkstring(lua, 2));
}

void script_make_strict(lua_State *lua)
{
    lua_pushcfunction(lua, missing_global);
    script_wrap(lua, "__index");
    script_seal(lua_topointer(lua, -1), true);
    lua_setmetatable(lua, -2);
    script_seal(lua_topointer(lua, -1), true);
}

/* --- Functions around those of the libraries, which are their first upvalue and have none themselves. --- */

static int original(lua_State *lua)
{
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* The error of a command is caught as its text. */
static int around_pcall(lua_State *lua)
{
    script_spend(16);
    int count = original(lua);
    if (!lua_toboolean(lua, 1) && script_field(lua, "err", LUA_TSTRING))
        lua_remove(lua, -2);
    return count;
}

/* Lua's own count of the results overflows. */
static int around_unpack(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t first = luaL_optint(lua, 2, 1), last = luaL_optint(lua, 3, (int)lua_objlen(lua, 1));
    return last - first >= LUAI_MAXCSTACK ? luaL_error(lua, "too many results to unpack") : original(lua);
}

static int around_tonumber(lua_State *lua)
{
    if (lua_gettop(lua) > 1 && lua_type(lua, 1) == LUA_TSTRING)
        script_spend(lua_objlen(lua, 1));
    return original(lua);
}

/* The library cannot negate the least width, and then writes outside its buffer. */
static int around_tohex(lua_State *lua)
{
    if (!lua_isnone(lua, 2)) {
        double width = luaL_checknumber(lua, 2);
        lua_pushnumber(lua, width < -8 ? -8 : width <= 8 ? width : 8);
        lua_replace(lua, 2);
    }
    return original(lua);
}

static void surround(lua_State *lua, const char *table, const char *name, lua_CFunction around)
{
    lua_getglobal(lua, table);
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, around, 1);
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
}

/* No member's clock may show, so it counts steps. */
static int os_clock(lua_State *lua)
{
    enum { STEPS_PER_S = 40 * 1000 * 1000 };
    lua_pushnumber(lua, (double)script_job()->steps / STEPS_PER_S);
    return 1;
}

static void open_os(lua_State *lua)
{
    lua_pushcfunction(lua, os_clock);
    lua_setfield(lua, -2, "clock");
}

static void open_own(lua_State *lua, const char *name, void (*open)(lua_State *lua))
{
    lua_newtable(lua);
    open(lua);
    lua_setglobal(lua, name);
}

static void open_linked(lua_State *lua, const char *name, lua_CFunction open)
{
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 1);
    lua_setglobal(lua, name);
}

static void seal_all(lua_State *lua)
{
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    script_seal(lua_topointer(lua, -1), true);
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    script_make_strict(lua);
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        if (lua_istable(lua, -1))
            script_seal(lua_topointer(lua, -1), true);
}

void script_globals_open(lua_State *lua)
{
    /* newproxy gives finalisers, whose instructions Lua does not count. */
    static const char *const withheld[] = {"dofile", "loadfile", "print", "newproxy"};
    open_linked(lua, "_G", luaopen_base);
    open_linked(lua, "table", luaopen_table);
    open_linked(lua, "string", luaopen_string);
    open_linked(lua, "math", luaopen_math);
    open_linked(lua, "cjson", luaopen_cjson);
    open_linked(lua, "bit", luaopen_bit);
    open_own(lua, "os", open_os);
    open_own(lua, "cmsgpack", script_open_msgpack);
    open_own(lua, "struct", script_open_struct);
    open_own(lua, "redis", script_open_api);
    lua_getglobal(lua, "redis");
    lua_setglobal(lua, "server");
    lua_getglobal(lua, "string");
    script_open_patterns(lua);
    for (size_t i = 0; i < sizeof withheld / sizeof withheld[0]; i++) {
        lua_pushnil(lua);
        lua_setglobal(lua, withheld[i]);
    }
    surround(lua, "_G", "pcall", around_pcall);
    surround(lua, "_G", "unpack", around_unpack);
    surround(lua, "_G", "tonumber", around_tonumber);
    surround(lua, "bit", "tohex", around_tohex);
    script_library_open(lua);
    seal_all(lua);
    lua_settop(lua, 0);
}
