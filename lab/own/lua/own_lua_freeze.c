/* Keeps everything but a node's state constant. All nodes and runs share the rest, and a crash would not clear it.
 *
 * A table is emptied into a second one, which its metatable reads from, so each assignment to it raises an error. That
 * covers global variables. Lua has no such means for the file's local variables, which its functions have as upvalues.
 * They are listed with their values, and compared after each call. */
#include <string.h>

#include "lab/own/lua/own_lua.h"

enum { FUNCTION = 1, NUMBER, VALUE, ROW = VALUE }; /* a row of the list of variables */

static int refuse_assignment(lua_State *state)
{
    lua_pushglobaltable(state);
    if (lua_rawequal(state, 1, -1))
        own_lua_misuse(state,
                       "assigned to the global variable '%.30s', which all nodes would share; keep it in self, "
                       "or declare it with `local` in the function",
                       luaL_tolstring(state, 2, NULL));
    own_lua_misuse(state, "changed a table that is defined outside the handlers, which all nodes would share; keep it "
                          "in self");
}

void own_lua_thaw(lua_State *state, int index)
{
    index = lua_absindex(state, index);
    if (!lua_getmetatable(state, index))
        return;
    if (lua_rawgeti(state, -1, OWN_LUA_CONTENTS) == LUA_TTABLE)
        lua_copy(state, -1, index);
    lua_pop(state, 2);
}

/* Up to the first gap, whatever the order in which the contents were moved. */
static int length_of_contents(lua_State *state)
{
    lua_Integer length = 0;
    own_lua_thaw(state, 1);
    for (; lua_rawgeti(state, 1, length + 1) != LUA_TNIL; length++)
        lua_pop(state, 1);
    scenario_lua_spend(state, (uint64_t)length / 16);
    lua_pushinteger(state, length);
    return 1;
}

/* Indexes of the stack, of what has been met and of those that are still to be frozen. */
struct walk {
    int met, waiting;
    lua_Integer waiting_count;
};

/* Notes the key at the top as met, and takes it off. */
static bool is_new(lua_State *state, const struct walk *walk)
{
    lua_pushvalue(state, -1);
    bool fresh = lua_rawget(state, walk->met) == LUA_TNIL;
    lua_pop(state, 1);
    lua_pushboolean(state, true);
    lua_rawset(state, walk->met);
    return fresh;
}

static void meet(lua_State *state, struct walk *walk, int index)
{
    if (!lua_istable(state, index) && !lua_isfunction(state, index))
        return;
    lua_pushvalue(state, index);
    if (!is_new(state, walk))
        return;
    lua_pushvalue(state, index);
    lua_rawseti(state, walk->waiting, ++walk->waiting_count);
}

static void freeze_table(lua_State *state, struct walk *walk)
{
    static const luaL_Reg methods[] = {{"__newindex", refuse_assignment}, {"__len", length_of_contents}, {NULL, NULL}};
    int table = lua_gettop(state), contents = table + 1;
    lua_newtable(state);
    for (lua_pushnil(state); lua_next(state, table) != 0;) {
        meet(state, walk, -2);
        meet(state, walk, -1);
        lua_pushvalue(state, -2);
        lua_insert(state, -2);
        lua_rawset(state, contents);
        lua_pushvalue(state, -1);
        lua_pushnil(state);
        lua_rawset(state, table);
    }
    if (lua_getmetatable(state, table)) /* the library's, which explain a missing name */
        lua_setmetatable(state, contents);
    lua_newtable(state);
    luaL_setfuncs(state, methods, 0);
    lua_pushvalue(state, contents);
    lua_setfield(state, -2, "__index");
    lua_pushvalue(state, contents);
    lua_rawseti(state, -2, OWN_LUA_CONTENTS);
    lua_setmetatable(state, table);
}

/* Of the functions in C, only the iterator of pairs() changes an upvalue, which is its position. */
static bool is_constant(lua_State *state, int function)
{
    return lua_iscfunction(state, function) && !lua_isinteger(state, -1);
}

static void list_variables(lua_State *state, struct walk *walk, int list)
{
    struct own_lua *lua = own_lua_of(state);
    int function = lua_gettop(state);
    for (int number = 1; lua_getupvalue(state, function, number) != NULL; number++) {
        meet(state, walk, -1);
        lua_pushlightuserdata(state, lua_upvalueid(state, function, number));
        if (!is_new(state, walk) || is_constant(state, function)) {
            lua_pop(state, 1);
            continue;
        }
        lua_Integer row = (lua_Integer)ROW * lua->variable_count++;
        lua_rawseti(state, list, row + VALUE);
        lua_pushinteger(state, number);
        lua_rawseti(state, list, row + NUMBER);
        lua_pushvalue(state, function);
        lua_rawseti(state, list, row + FUNCTION);
    }
}

void own_lua_freeze(lua_State *state)
{
    int root = lua_gettop(state), list = root + 3;
    struct walk walk = {.met = root + 1, .waiting = root + 2};
    for (int i = root; i < list; i++)
        lua_newtable(state);
    meet(state, &walk, root);
    while (walk.waiting_count > 0) {
        if (lua_rawgeti(state, walk.waiting, walk.waiting_count--) == LUA_TTABLE)
            freeze_table(state, &walk);
        else
            list_variables(state, &walk, list);
        lua_settop(state, list);
    }
    own_lua_of(state)->variables = luaL_ref(state, LUA_REGISTRYINDEX);
    lua_settop(state, root);
}

/* The two at the top. Unlike ==, this tells 1 from 1.0, and takes NaN for itself. */
static bool are_same(lua_State *state)
{
    if (lua_type(state, -1) != LUA_TNUMBER || lua_type(state, -2) != LUA_TNUMBER)
        return lua_rawequal(state, -1, -2);
    if (lua_isinteger(state, -1) || lua_isinteger(state, -2))
        return lua_isinteger(state, -1) && lua_isinteger(state, -2) && lua_rawequal(state, -1, -2);
    const double reals[] = {lua_tonumber(state, -1), lua_tonumber(state, -2)};
    uint64_t bits[2];
    memcpy(bits, reals, sizeof bits);
    return bits[0] == bits[1];
}

const char *own_lua_changed(lua_State *state, bool restore)
{
    const struct own_lua *lua = own_lua_of(state);
    const char *first = NULL; /* in the alphabet, since the list is in no fixed order */
    lua_rawgeti(state, LUA_REGISTRYINDEX, lua->variables);
    int list = lua_gettop(state);
    for (lua_Integer row = 0; row < (lua_Integer)ROW * lua->variable_count; row += ROW) {
        lua_rawgeti(state, list, row + FUNCTION);
        lua_rawgeti(state, list, row + NUMBER);
        int number = (int)lua_tointeger(state, -1);
        const char *name = lua_getupvalue(state, list + 1, number);
        lua_rawgeti(state, list, row + VALUE);
        if (!are_same(state)) {
            first = first == NULL || strcmp(name, first) < 0 ? name : first;
            if (restore)
                lua_setupvalue(state, list + 1, number);
        }
        lua_settop(state, list);
    }
    lua_pop(state, 1);
    return first;
}
