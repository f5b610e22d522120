/* Answers of commands as values of Lua, and a script's value as its answer. */
#include "base/panic.h"
#include "contract/reply_read.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/script/script.h"

enum { DEPTH_MAX = 1000, STACK_PER_DEPTH = 8 };

void script_wrap(lua_State *lua, const char *field)
{
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, field);
}

bool script_field(lua_State *lua, const char *field, int type)
{
    if (!lua_istable(lua, -1))
        return false;
    lua_pushstring(lua, field);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type)
        return true;
    lua_pop(lua, 1);
    return false;
}

/* --- RESP3 to Lua; without `resp3`, as its translation to RESP2 would be --- */

static void push_value(lua_State *lua, struct span *rest, bool resp3);

static void push_aggregate(lua_State *lua, struct span *rest, uint8_t type, int count, bool resp3)
{
    luaL_checkstack(lua, STACK_PER_DEPTH, "answer too deep");
    if (type == '*' || !resp3) {
        lua_createtable(lua, count, 0);
        for (int place = 1; place <= count; place++) {
            push_value(lua, rest, resp3);
            lua_rawseti(lua, -2, place);
        }
        return;
    }
    lua_newtable(lua);
    for (; count > 0; count -= type == '%' ? 2 : 1) {
        push_value(lua, rest, true);
        if (type == '%')
            push_value(lua, rest, true);
        else
            lua_pushboolean(lua, true);
        lua_rawset(lua, -3);
    }
    script_wrap(lua, type == '%' ? "map" : "set");
}

static void push_verbatim(lua_State *lua, struct span bytes, bool resp3)
{
    struct span format = script_take_word(&bytes, ":");
    script_push(lua, bytes);
    if (!resp3)
        return;
    script_wrap(lua, "string");
    script_push(lua, format);
    lua_setfield(lua, -2, "format");
    script_wrap(lua, "verbatim_string");
}

static void push_line(lua_State *lua, uint8_t type, struct span line, bool resp3)
{
    script_push(lua, line);
    if (type == '+' || type == '-') {
        script_wrap(lua, type == '+' ? "ok" : "err");
    } else if (resp3 && type == ',') {
        lua_pushnumber(lua, lua_tonumber(lua, -1));
        lua_remove(lua, -2);
        script_wrap(lua, "double");
    } else if (resp3) {
        script_wrap(lua, "big_number");
    }
}

static void push_value(lua_State *lua, struct span *rest, bool resp3)
{
    struct resp_token token;
    /* A member that had no room for an answer cannot go on as the others do. */
    invariant(resp_token_take(rest, &token), "SCRIPT-VALUE an answer has room in the node's heap");
    struct span line = token.text;
    uint8_t type = token.type;
    bool null = token.null;
    int64_t number = 0;
    if (type == ':')
        (void)number_parse_i64(line, &number);
    script_spend(8);
    if (null && resp3)
        lua_pushnil(lua);
    else if (null)
        lua_pushboolean(lua, false);
    else if (type == ':')
        lua_pushnumber(lua, (double)number);
    else if (type == '$')
        script_push(lua, line);
    else if (type == '*' || type == '%' || type == '~')
        push_aggregate(lua, rest, type, (int)token.count, resp3);
    else if (type == '=')
        push_verbatim(lua, line, resp3);
    else if (type == '#' && resp3)
        lua_pushboolean(lua, line.data[0] == 't');
    else if (type == '#')
        lua_pushnumber(lua, line.data[0] == 't');
    else
        push_line(lua, type, line, resp3);
}

void script_push_reply(lua_State *lua, struct span reply, bool resp3)
{
    push_value(lua, &reply, resp3);
}

/* --- Lua to RESP3, in the scratch buffer, where it counts for the budget --- */

static void put_value(lua_State *lua, int depth);

static void put_line(char type, struct span text)
{
    uint8_t *to = script_grow(text.size + 3);
    *to++ = (uint8_t)type;
    for (size_t i = 0; i < text.size; i++)
        *to++ = text.data[i] == '\r' || text.data[i] == '\n' ? ' ' : text.data[i];
    memcpy(to, "\r\n", 2);
}

static void put_number(char type, int64_t number)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    put_line(type, span_of(digits, number_print_i64(digits, number)));
}

static void put_counted(char type, struct span prefix, struct span bytes)
{
    put_number(type, (int64_t)(prefix.size + bytes.size));
    script_put(prefix);
    script_put(bytes);
    script_put(span_string("\r\n"));
}

static void put_double(double number)
{
    char digits[NUMBER_DOUBLE_SIZE_MAX];
    script_spend(SCRIPT_STEPS_PER_DOUBLE);
    put_line(',', span_of(digits, number_print_score(digits, number)));
}

static bool put_verbatim(lua_State *lua)
{
    int top = lua_gettop(lua);
    bool whole = script_field(lua, "verbatim_string", LUA_TTABLE) && script_field(lua, "format", LUA_TSTRING);
    if (whole) {
        char prefix[] = "   :";
        struct span format = script_span(lua, -1);
        memcpy(prefix, format.data, format.size < 3 ? format.size : 3);
        lua_pop(lua, 1);
        whole = script_field(lua, "string", LUA_TSTRING);
        if (whole)
            put_counted('=', span_of(prefix, 4), script_span(lua, -1));
    }
    lua_settop(lua, top);
    return whole;
}

static void put_keyed(lua_State *lua, char type, int depth)
{
    int64_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1))
        count++;
    put_number(type, count);
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        put_value(lua, depth + 1);
        if (type == '%')
            put_value(lua, depth + 1);
        else
            lua_pop(lua, 1);
    }
}

/* Up to the first nil. */
static void put_array(lua_State *lua, int depth)
{
    int count = 0;
    for (; script_hook_lua_rawgeti(lua, -1, count + 1), !lua_isnil(lua, -1); lua_pop(lua, 1))
        count++;
    lua_pop(lua, 1);
    put_number('*', count);
    for (int place = 1; place <= count; place++) {
        lua_rawgeti(lua, -1, place);
        put_value(lua, depth + 1);
    }
}

static void put_table(lua_State *lua, int depth)
{
    if (depth == DEPTH_MAX || !lua_checkstack(lua, STACK_PER_DEPTH))
        put_line('-', span_string("ERR reached lua stack limit"));
    else if (script_field(lua, "err", LUA_TSTRING))
        put_line('-', span_string(lua_tostring(lua, -1)));
    else if (script_field(lua, "ok", LUA_TSTRING))
        put_line('+', span_string(lua_tostring(lua, -1)));
    else if (script_field(lua, "double", LUA_TNUMBER))
        put_double(lua_tonumber(lua, -1));
    else if (script_field(lua, "big_number", LUA_TSTRING))
        put_line('(', script_span(lua, -1));
    else if (script_field(lua, "map", LUA_TTABLE))
        put_keyed(lua, '%', depth);
    else if (script_field(lua, "set", LUA_TTABLE))
        put_keyed(lua, '~', depth);
    else if (!put_verbatim(lua))
        put_array(lua, depth);
}

/* Pops it. */
static void put_value(lua_State *lua, int depth)
{
    int top = lua_gettop(lua), type = lua_type(lua, top);
    if (type == LUA_TSTRING)
        put_counted('$', (struct span){0}, script_span(lua, top));
    else if (type == LUA_TNUMBER)
        put_number(':', script_integer(lua_tonumber(lua, top)));
    else if (type == LUA_TTABLE)
        put_table(lua, depth);
    else if (type == LUA_TBOOLEAN && script_now()->resp3)
        put_line('#', span_string(lua_toboolean(lua, top) ? "t" : "f"));
    else if (type == LUA_TBOOLEAN && lua_toboolean(lua, top))
        put_number(':', 1);
    else
        put_line('_', (struct span){0});
    lua_settop(lua, top - 1);
}

void script_answer(lua_State *lua)
{
    struct script *script = script_now();
    lua_gc(lua, LUA_GCSTOP, 0); /* a weak table must keep the items that were counted */
    buffer_clear(&script->job.scratch);
    put_value(lua, 0);
    script_need(script, script->job.scratch.size);
    kv_answer_append(script->call, buffer_span(&script->job.scratch));
}
