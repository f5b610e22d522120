/* The value of a route's function as the answer of ROUTE.CONVERT (docs/using/routes.md).
 *
 * Redis' rules for the values of scripts lose information: they cut fractions, end a list at its first hole, and turn
 * `false` into null. A route acknowledges the original, so here a value is answered whole or refused. The answer is
 * null, a bulk string, an array of bulk strings, or an error. */
#include <math.h>

#include "service/kv/script/script.h"

#define SUITABLE "; it must return a string, a finite number or nil, or for a stream a list of names and values"

static bool is_word(lua_State *lua)
{
    return lua_type(lua, -1) == LUA_TSTRING || (lua_type(lua, -1) == LUA_TNUMBER && isfinite(lua_tonumber(lua, -1)));
}

/* Lua does not tell a number's integer from its double, so every whole number that can be is written as an integer. */
static void write_as_text(lua_State *lua)
{
    if (lua_type(lua, -1) != LUA_TNUMBER)
        return;
    char digits[NUMBER_DOUBLE_SIZE_MAX];
    double number = lua_tonumber(lua, -1);
    int64_t whole = script_integer(number);
    script_spend(SCRIPT_STEPS_PER_DOUBLE);
    lua_pop(lua, 1);
    script_push(lua, span_of(digits, (double)whole == number ? number_print_i64(digits, whole)
                                                             : number_print_score(digits, number)));
}

/* Pushes a copy of the list with texts for its numbers. The function may keep the table, so that is not changed. */
static const char *copy_fields(lua_State *lua)
{
    int count = 0;
    lua_gc(lua, LUA_GCSTOP, 0); /* a weak table must keep the items that were counted */
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        count++;
    lua_createtable(lua, count, 0);
    for (int place = 1; place <= count; place++) {
        script_hook_lua_rawgeti(lua, -2, place);
        if (lua_isnil(lua, -1))
            return "ERR the function returned a table that has named keys or holes" SUITABLE;
        if (!is_word(lua))
            return "ERR the function returned a list with an item that is no string or finite number" SUITABLE;
        write_as_text(lua);
        lua_rawseti(lua, -2, place);
    }
    return count > 0 && count % 2 == 0 ? NULL
                                       : "ERR the function returned a list that is empty or has an odd length" SUITABLE;
}

const char *script_convert(lua_State *lua)
{
    if (lua_isnil(lua, -1))
        return NULL;
    if (is_word(lua)) {
        write_as_text(lua);
        return NULL;
    }
    if (script_field(lua, "err", LUA_TSTRING)) {
        script_wrap(lua, "err");
        return NULL;
    }
    switch (lua_type(lua, -1)) {
    case LUA_TTABLE:
        return copy_fields(lua);
    case LUA_TNUMBER:
        return "ERR the function returned NaN or an infinity" SUITABLE;
    case LUA_TBOOLEAN:
        return "ERR the function returned a boolean" SUITABLE;
    default:
        return "ERR the function returned cjson.null, a function or another object" SUITABLE;
    }
}
