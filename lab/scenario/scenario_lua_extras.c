/* What students' code has beyond the Lua of scenarios (scenario_lua_extras.h). */
#include "lab/scenario/scenario_lua_extras.h"

#include <lauxlib.h>
#include <math.h>

/* In the order of pairs. */
static int next(lua_State *state)
{
    luaL_checktype(state, 1, LUA_TTABLE);
    lua_settop(state, 2);
    if (scenario_lua_next(state, 1))
        return 2;
    lua_pushnil(state);
    return 1;
}

/* Does the value at the top go before the one below it? */
static bool goes_before(lua_State *state)
{
    scenario_lua_spend(state, 1);
    if (lua_isnil(state, 2))
        return lua_compare(state, -1, -2, LUA_OPLT);
    lua_pushvalue(state, 2);
    lua_pushvalue(state, -2);
    lua_pushvalue(state, -4);
    lua_call(state, 2, 1);
    bool before = lua_toboolean(state, -1);
    lua_pop(state, 1);
    return before;
}

/* Sorts the values from `first` to before `end`. The table at index 3 takes the first half while both are merged. */
static void merge_sort(lua_State *state, lua_Integer first, lua_Integer end)
{
    lua_Integer half = (end - first) / 2, right = first + half;
    if (half == 0)
        return;
    merge_sort(state, first, right);
    merge_sort(state, right, end);
    for (lua_Integer i = 0; i < half; i++) {
        lua_geti(state, 1, first + i);
        lua_rawseti(state, 3, i + 1);
    }
    for (lua_Integer left = 1; left <= half; lua_settop(state, 3)) {
        lua_rawgeti(state, 3, left);
        if (right < end && (lua_geti(state, 1, right), goes_before(state))) {
            right++;
        } else {
            lua_settop(state, 4);
            left++;
        }
        lua_seti(state, 1, first++);
    }
}

/* By merging, which is stable. Lua's own draws its pivots from the clock. */
static int sort(lua_State *state)
{
    luaL_checktype(state, 1, LUA_TTABLE);
    lua_settop(state, 2);
    lua_newtable(state);
    merge_sort(state, 1, luaL_len(state, 1) + 1);
    return 0;
}

void scenario_lua_open_extras(lua_State *state)
{
    lua_register(state, "next", next);
    lua_getglobal(state, "table");
    lua_pushcfunction(state, sort);
    lua_setfield(state, -2, "sort");
    lua_getglobal(state, "math");
    lua_pushnumber(state, HUGE_VAL);
    lua_setfield(state, -2, "huge");
    lua_pushinteger(state, LUA_MAXINTEGER);
    lua_setfield(state, -2, "maxinteger");
    lua_pushinteger(state, LUA_MININTEGER);
    lua_setfield(state, -2, "mininteger");
    lua_pop(state, 2);
}
