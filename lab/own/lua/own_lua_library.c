/* What protocols have beyond the library of scenarios: next, table.sort and a few constants. A name that is not defined
 * is an error, and not nil. */
#include <string.h>

#include "lab/own/lua/own_lua.h"
#include "lab/scenario/scenario_lua_extras.h"

/* Lists have a blank before and after each name. */
static const struct {
    const char *names, *advice;
} instead[] = {
    {" math.random math.randomseed ", "which does not follow the seed; use lockstep.random()"},
    {" os ", "but the time of a run is simulated; use lockstep.now() and lockstep.set_timer()"},
    {" io ", "but a node's disk is simulated; use lockstep.store(), or print() for debugging"},
    {" require dofile load loadfile ", "but a protocol is one file, and `lockstep` is there already"},
    {" scenario group ",
     "so it is a scenario, which `lockstep run` takes; an exercise's protocol is NAME" OWN_LUA_ENDING},
    {" self ", "which only handlers get; pass it on as an argument"},
    {" pcall xpcall setmetatable getmetatable rawget rawset rawequal rawlen coroutine debug collectgarbage utf8 ",
     "which protocols do not have"},
};

/* Upvalue: "math." or the like, which is empty for the globals. */
static int refuse_name(lua_State *state)
{
    char word[2 * OWN_NAME_SIZE];
    const char *prefix = lua_tostring(state, lua_upvalueindex(1));
    const char *name = lua_isstring(state, 2) ? lua_tostring(state, 2) : luaL_typename(state, 2);
    const char *advice = prefix[0] != '\0' ? "which protocols do not have"
                                           : "which is not defined; check its spelling, quote a name, and define a "
                                             "local above its use";
    snprintf(word, sizeof word, " %s%.40s ", prefix, name);
    for (size_t i = 0; i < sizeof instead / sizeof instead[0]; i++)
        if (strstr(instead[i].names, word) != NULL)
            advice = instead[i].advice;
    own_lua_misuse(state, "used '%s%.40s', %s", prefix, name, advice);
}

/* Takes the table off the stack. */
static void make_strict(lua_State *state, const char *prefix)
{
    lua_newtable(state);
    lua_pushstring(state, prefix);
    lua_pushcclosure(state, refuse_name, 1);
    lua_setfield(state, -2, "__index");
    lua_setmetatable(state, -2);
    lua_pop(state, 1);
}

/* Upvalues: the sandbox's iterator, and the table. That may come to be watched while it is walked. */
static int next_pair(lua_State *state)
{
    lua_pushvalue(state, lua_upvalueindex(1));
    lua_pushvalue(state, lua_upvalueindex(2));
    own_lua_thaw(state, -1);
    lua_call(state, 1, 2);
    return 2;
}

/* Upvalue: the sandbox's pairs, which does not know read-only tables. Pushes an iterator for the first argument. */
static int pairs(lua_State *state)
{
    luaL_checktype(state, 1, LUA_TTABLE);
    lua_pushvalue(state, lua_upvalueindex(1));
    lua_pushvalue(state, 1);
    own_lua_thaw(state, -1);
    lua_call(state, 1, 1);
    lua_pushvalue(state, 1);
    lua_pushcclosure(state, next_pair, 2);
    return 1;
}

/* Does the key at the top come after the second argument? Numbers come before strings. */
static bool is_behind(lua_State *state)
{
    if (lua_type(state, 2) != lua_type(state, -1))
        return lua_isnil(state, 2) || lua_type(state, -1) == LUA_TSTRING;
    return lua_compare(state, 2, -1, LUA_OPLT);
}

/* In the order of pairs(), and with the same upvalue. */
static int next(lua_State *state)
{
    lua_settop(state, 2);
    pairs(state);
    do {
        lua_settop(state, 3);
        lua_pushvalue(state, 3);
        lua_call(state, 0, 2);
        lua_pushvalue(state, 4);
    } while (!lua_isnil(state, -1) && !is_behind(state));
    lua_pop(state, 1);
    return 2;
}

static void print_line(void *context, const char *text, size_t size)
{
    const struct own_lua *lua = context;
    if (!lua->repeating)
        printf("%.*s\n", (int)size, text);
}

void own_lua_open_library(lua_State *state)
{
    static const luaL_Reg walkers[] = {{"pairs", pairs}, {"next", next}, {NULL, NULL}};
    scenario_lua_of(state)->print = print_line;
    scenario_lua_open_extras(state);
    lua_getglobal(state, "table");
    make_strict(state, "table.");
    lua_getglobal(state, "math");
    make_strict(state, "math.");
    lua_getglobal(state, "string");
    make_strict(state, "string.");
    lua_getglobal(state, "lockstep");
    make_strict(state, "lockstep.");
    lua_pushglobaltable(state);
    lua_getglobal(state, "pairs");
    luaL_setfuncs(state, walkers, 1);
    make_strict(state, "");
}
