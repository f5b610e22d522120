/* Lua's values as the bytes of own_value.h. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lab/own/lua/own_lua.h"
#include "lab/own/own_value.h"

enum { DEPTH_MAX = 100, LONG_STRING_SIZE = 64, STEPS_A_TABLE = 8 };

struct key {
    const char *text;   /* NULL: it is a number */
    lua_Integer number; /* or the text's size */
};

static struct buffer keys; /* of the tables that are being packed */

static void check_size(const struct own_lua_packer *packer, size_t more)
{
    if (packer->out->size + more > packer->capacity)
        own_lua_misuse(packer->state, "has made %s too large: it may take %zu MiB; look for a table that keeps growing",
                       packer->what, packer->capacity >> 20);
}

static void put_integer(struct buffer *out, lua_Integer integer)
{
    if (integer < 0)
        own_put_number(out, OWN_TAG_NEGATIVE);
    own_put_number(out, integer < 0 ? ~(uint64_t)integer : OWN_TAG_SMALL + (uint64_t)integer);
}

/* Of the value at the top. False: it has got a new number, and must be written out. */
static bool put_again(struct own_lua_packer *packer)
{
    lua_State *state = packer->state;
    if (lua_isnil(state, packer->numbers)) {
        lua_newtable(state);
        lua_replace(state, packer->numbers);
    }
    lua_pushvalue(state, -1);
    bool known = lua_rawget(state, packer->numbers) != LUA_TNIL;
    if (known) {
        own_put_number(packer->out, OWN_TAG_AGAIN);
        own_put_number(packer->out, (uint64_t)lua_tointeger(state, -1));
    } else {
        lua_pushvalue(state, -2);
        lua_pushinteger(state, ++packer->count);
        lua_rawset(state, packer->numbers);
    }
    lua_pop(state, 1);
    return known;
}

static void put_string(struct own_lua_packer *packer)
{
    size_t size;
    const char *text = lua_tolstring(packer->state, -1, &size);
    bool kept = packer->lasting && size > LONG_STRING_SIZE;
    if (kept && put_again(packer))
        return;
    check_size(packer, size);
    own_put_number(packer->out, kept ? OWN_TAG_KEPT_STRING : OWN_TAG_STRING);
    own_put_bytes(packer->out, span_of(text, size));
}

static int compare_keys(const void *first, const void *second)
{
    const struct key *a = first, *b = second;
    if (a->text != NULL && b->text != NULL)
        return span_compare(span_of(a->text, (size_t)a->number), span_of(b->text, (size_t)b->number));
    if (a->text != NULL || b->text != NULL)
        return a->text != NULL ? 1 : -1;
    return (a->number > b->number) - (a->number < b->number);
}

void own_lua_refuse_key(lua_State *state, const char *what)
{
    own_lua_misuse(state, "has a key in %s that is neither a whole number nor a string", what);
}

/* Adds the keys of the table at the top, but for 1 to `length`, in order. */
static void list_keys(const struct own_lua_packer *packer, lua_Integer length)
{
    lua_State *state = packer->state;
    size_t first = keys.size, size;
    for (lua_pushnil(state); lua_next(state, -2) != 0;) {
        struct key key = {0};
        lua_pop(state, 1);
        if (!own_lua_is_key(state, -1))
            own_lua_refuse_key(state, packer->what);
        if (lua_type(state, -1) == LUA_TSTRING) {
            key.text = lua_tolstring(state, -1, &size);
            key.number = (lua_Integer)size;
        } else if ((key.number = lua_tointeger(state, -1)) >= 1 && key.number <= length) {
            continue;
        }
        own_need_room(buffer_append(&keys, &key, sizeof key));
    }
    if (keys.size > first)
        qsort(keys.data + first, (keys.size - first) / sizeof(struct key), sizeof(struct key), compare_keys);
}

static void put_table(struct own_lua_packer *packer, const char *name)
{
    lua_State *state = packer->state;
    luaL_checkstack(state, 8, NULL);
    if (put_again(packer))
        return;
    if (packer->depth++ == DEPTH_MAX)
        own_lua_misuse(state, "has nested more than %d tables in %s", DEPTH_MAX, packer->what);
    if (packer->lasting)
        own_lua_watch(state);
    own_lua_thaw(state, -1);
    lua_Integer length = 0;
    for (; lua_rawgeti(state, -1, length + 1) != LUA_TNIL; length++)
        lua_pop(state, 1);
    lua_pop(state, 1);
    size_t first = keys.size;
    list_keys(packer, length);
    size_t count = (keys.size - first) / sizeof(struct key);
    scenario_lua_spend(state, STEPS_A_TABLE + (uint64_t)length + count);
    own_put_number(packer->out, OWN_TAG_TABLE);
    own_put_number(packer->out, (uint64_t)length);
    own_put_number(packer->out, count);
    for (lua_Integer i = 1; i <= length; i++) {
        lua_rawgeti(state, -1, i);
        own_lua_put(packer, name);
    }
    for (size_t i = 0; i < count; i++) {
        const struct key key = ((const struct key *)(const void *)(keys.data + first))[i];
        if (key.text != NULL)
            lua_pushlstring(state, key.text, (size_t)key.number);
        else
            lua_pushinteger(state, key.number);
        lua_pushvalue(state, -1);
        own_lua_put(packer, name);
        lua_rawget(state, -2);
        own_lua_put(packer, key.text != NULL ? key.text : name);
    }
    keys.size = first;
    packer->depth--;
}

void own_lua_put(struct own_lua_packer *packer, const char *name)
{
    lua_State *state = packer->state;
    int type = lua_type(state, -1);
    if (type == LUA_TNIL || type == LUA_TBOOLEAN) {
        own_put_number(packer->out, type == LUA_TNIL           ? OWN_TAG_NIL
                                    : lua_toboolean(state, -1) ? OWN_TAG_TRUE
                                                               : OWN_TAG_FALSE);
    } else if (lua_isinteger(state, -1)) {
        put_integer(packer->out, lua_tointeger(state, -1));
    } else if (type == LUA_TNUMBER && !isnan(lua_tonumber(state, -1))) {
        double real = lua_tonumber(state, -1);
        uint64_t bits;
        memcpy(&bits, &real, sizeof bits);
        own_put_number(packer->out, OWN_TAG_FLOAT);
        own_put_number(packer->out, bits);
    } else if (type == LUA_TSTRING) {
        put_string(packer);
    } else if (type == LUA_TTABLE) {
        put_table(packer, name);
    } else {
        own_lua_misuse(state, "has %s%s%.30s%s in %s, which may hold numbers, strings, booleans and tables",
                       type == LUA_TNUMBER ? "NaN" : "a function", name != NULL ? " under '" : "",
                       name != NULL ? name : "", name != NULL ? "'" : "", packer->what);
    }
    check_size(packer, 0);
    lua_pop(state, 1);
}

struct own_lua_packer own_lua_packer(lua_State *state, struct buffer *out, size_t capacity, const char *what)
{
    keys.heap = own_heap();
    buffer_clear(&keys);
    buffer_clear(out);
    return (struct own_lua_packer){
        .state = state, .out = out, .capacity = capacity, .what = what, .numbers = lua_gettop(state)};
}

struct span own_lua_pack(lua_State *state, int index, struct buffer *out, size_t capacity, const char *what)
{
    index = lua_absindex(state, index);
    lua_pushnil(state);
    struct own_lua_packer packer = own_lua_packer(state, out, capacity, what);
    lua_pushvalue(state, index);
    own_lua_put(&packer, NULL);
    lua_pop(state, 1);
    return buffer_span(out);
}

/* ---- unpacking ---- */

/* Of the value at the top. */
static void number(struct own_lua_unpacker *from)
{
    if (from->count++ == 0) {
        lua_newtable(from->state);
        lua_replace(from->state, from->numbered);
    }
    lua_pushvalue(from->state, -1);
    lua_rawseti(from->state, from->numbered, from->count);
}

static void take_table(struct own_lua_unpacker *from)
{
    lua_State *state = from->state;
    int length = (int)own_take_number(&from->at);
    int others = (int)own_take_number(&from->at);
    luaL_checkstack(state, 8, NULL);
    lua_createtable(state, length, others);
    number(from);
    for (int i = 1; i <= length; i++) {
        own_lua_take(from);
        lua_rawseti(state, -2, i);
    }
    for (int i = 0; i < others; i++) {
        own_lua_take(from);
        own_lua_take(from);
        lua_rawset(state, -3);
    }
}

void own_lua_take(struct own_lua_unpacker *from)
{
    lua_State *state = from->state;
    uint64_t tag = own_take_number(&from->at);
    if (tag >= OWN_TAG_SMALL) {
        lua_pushinteger(state, (lua_Integer)(tag - OWN_TAG_SMALL));
    } else if (tag == OWN_TAG_STRING || tag == OWN_TAG_KEPT_STRING) {
        struct span text = own_take_bytes(&from->at);
        lua_pushlstring(state, (const char *)text.data, text.size);
        if (tag == OWN_TAG_KEPT_STRING)
            number(from);
    } else if (tag == OWN_TAG_TABLE) {
        take_table(from);
    } else if (tag == OWN_TAG_NEGATIVE) {
        lua_pushinteger(state, (lua_Integer)~own_take_number(&from->at));
    } else if (tag == OWN_TAG_FLOAT) {
        uint64_t bits = own_take_number(&from->at);
        double real;
        memcpy(&real, &bits, sizeof real);
        lua_pushnumber(state, real);
    } else if (tag == OWN_TAG_AGAIN) {
        lua_rawgeti(state, from->numbered, (lua_Integer)own_take_number(&from->at));
    } else if (tag == OWN_TAG_NIL) {
        lua_pushnil(state);
    } else {
        lua_pushboolean(state, tag == OWN_TAG_TRUE);
    }
}

struct own_lua_unpacker own_lua_unpacker(lua_State *state, struct span bytes)
{
    lua_pushnil(state);
    return (struct own_lua_unpacker){.state = state, .at = bytes.data, .numbered = lua_gettop(state)};
}

void own_lua_unpack(lua_State *state, struct span bytes)
{
    struct own_lua_unpacker from = own_lua_unpacker(state, bytes);
    own_lua_take(&from);
    lua_replace(state, from.numbered);
}
