/* JSON as Lua sees it (program_json.h). */
#include "lab/program/program_json.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/panic.h"
#include "lab/scenario/scenario_lua.h"

enum { DEPTH_MAX = 100, VALUES_MAX = 1000000 };

static char empty; /* its address is the value of that global */

void json_open_lua(lua_State *state)
{
    lua_pushlightuserdata(state, NULL);
    lua_setglobal(state, "null");
    lua_pushlightuserdata(state, &empty);
    lua_setglobal(state, "empty");
}

void json_push_lua(lua_State *state, json_t *value)
{
    const char *name;
    size_t place;
    json_t *inner;
    luaL_checkstack(state, 3, "a value is nested too deeply");
    if (json_is_object(value)) {
        lua_createtable(state, 0, (int)json_object_size(value));
        json_object_foreach (value, name, inner) {
            json_push_lua(state, inner);
            lua_setfield(state, -2, name);
        }
    } else if (json_is_array(value)) {
        lua_createtable(state, (int)json_array_size(value), 0);
        json_array_foreach (value, place, inner) {
            if (json_is_null(inner))
                lua_pushlightuserdata(state, NULL);
            else
                json_push_lua(state, inner);
            lua_rawseti(state, -2, (lua_Integer)place + 1);
        }
    } else if (json_is_string(value)) {
        lua_pushlstring(state, json_string_value(value), json_string_length(value));
    } else if (json_is_integer(value)) {
        lua_pushinteger(state, json_integer_value(value));
    } else if (json_is_real(value)) {
        lua_pushnumber(state, json_real_value(value));
    } else if (json_is_boolean(value)) {
        lua_pushboolean(state, json_is_true(value));
    } else {
        lua_pushnil(state);
    }
}

/* ---- from Lua. No error is raised before all is freed. ---- */

struct reading {
    lua_State *state;
    uint32_t depth, values;
    const char *why;
};

static json_t *read_value(struct reading *reading);

static json_t *refuse(struct reading *reading, const char *why)
{
    reading->why = reading->why != NULL ? reading->why : why;
    return NULL;
}

static int by_text(const void *one, const void *other)
{
    return strcmp(*(const char *const *)one, *(const char *const *)other);
}

/* By their names, since Lua's own order differs from process to process. */
static json_t *read_fields(struct reading *reading, size_t count)
{
    lua_State *state = reading->state;
    const char **names = malloc(count * sizeof *names);
    json_t *object = json_object();
    size_t place = 0;
    invariant(names != NULL, "PROGRAM there is memory for a message");
    for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1))
        names[place++] = lua_tostring(state, -2);
    qsort(names, count, sizeof *names, by_text);
    for (place = 0; place < count && reading->why == NULL; place++) {
        lua_getfield(state, -1, names[place]);
        if (json_object_set_new(object, names[place], read_value(reading)) != 0)
            refuse(reading, "a key that is not UTF-8");
        lua_pop(state, 1);
    }
    free(names);
    return object;
}

static json_t *read_table(struct reading *reading)
{
    lua_State *state = reading->state;
    size_t count = 0, named = 0, listed = 0, length = lua_rawlen(state, -1);
    for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) {
        count++;
        named += lua_type(state, -2) == LUA_TSTRING;
        listed += lua_isinteger(state, -2) && (lua_Unsigned)lua_tointeger(state, -2) - 1 < length;
    }
    if (named > 0 && named == count)
        return read_fields(reading, count);
    if (listed != count || length != count)
        return refuse(reading, "a table whose keys are neither 1 to n without a gap, nor all strings");
    json_t *list = json_array();
    for (size_t place = 1; place <= count && reading->why == NULL; place++) {
        lua_rawgeti(state, -1, (lua_Integer)place);
        json_array_append_new(list, read_value(reading));
        lua_pop(state, 1);
    }
    return list;
}

/* The one at the top. */
static json_t *read_value(struct reading *reading)
{
    lua_State *state = reading->state;
    json_t *value;
    size_t size;
    if (++reading->values > VALUES_MAX)
        return refuse(reading, "more than the limit of a million values");
    switch (lua_type(state, -1)) {
    case LUA_TNIL:
    case LUA_TLIGHTUSERDATA:
        return lua_touserdata(state, -1) == &empty ? json_object() : json_null();
    case LUA_TBOOLEAN:
        return json_boolean(lua_toboolean(state, -1));
    case LUA_TNUMBER: {
        int is_whole;
        lua_Integer whole = lua_tointegerx(state, -1, &is_whole);
        value = is_whole ? json_integer(whole) : json_real(lua_tonumber(state, -1));
        return value != NULL ? value : refuse(reading, "a number that is not finite");
    }
    case LUA_TSTRING: {
        const char *text = lua_tolstring(state, -1, &size);
        reading->values += (uint32_t)(size / 16);
        value = json_stringn(text, size);
        return value != NULL ? value : refuse(reading, "a string that is not UTF-8");
    }
    case LUA_TTABLE:
        if (++reading->depth > DEPTH_MAX || !lua_checkstack(state, 4))
            return refuse(reading, "a table that holds itself, or more than the limit of 100 within each other");
        value = read_table(reading);
        reading->depth--;
        return value;
    default:
        return refuse(reading, "a function");
    }
}

json_t *json_from_lua(lua_State *state, int at)
{
    struct reading reading = {.state = state};
    lua_pushvalue(state, at);
    json_t *value = read_value(&reading);
    lua_pop(state, 1);
    struct scenario_lua *lua = scenario_lua_of(state);
    lua->steps_left -= reading.values < lua->steps_left ? reading.values : lua->steps_left;
    if (reading.why == NULL)
        return value;
    json_decref(value);
    luaL_error(state, "this has %s, which JSON cannot hold", reading.why);
    return NULL;
}

/* ---- as source ---- */

void json_write_lua(json_t *value, FILE *out)
{
    const char *name, *before = "{ ";
    size_t place;
    json_t *inner;
    json_array_foreach (value, place, inner) {
        fputs(place == 0 ? "{ " : ", ", out);
        json_write_lua(inner, out);
    }
    json_object_foreach (value, name, inner) {
        fprintf(out, isalpha((unsigned char)name[0]) ? "%s%s = " : "%s[\"%s\"] = ", before, name);
        json_write_lua(inner, out);
        before = ", ";
    }
    if (json_array_size(value) + json_object_size(value) > 0)
        fputs(" }", out);
    else if (json_is_array(value) || json_is_object(value))
        fputs(json_is_array(value) ? "{}" : "empty", out);
    else
        (void)json_dumpf(value, out, JSON_ENCODE_ANY);
}
