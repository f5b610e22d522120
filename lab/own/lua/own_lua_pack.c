/* Lua's values as bytes, which depend neither on the order in which a table was filled nor on the machine.
 *
 * Two bytes give the size, and one says whether any table occurs twice. Then comes the value, which begins with a tag.
 * A table has the lengths of its two parts, the values of the keys 1, 2, 3 and so on, and then the other keys in
 * ascending order, each with its value. A table that occurs again is given by its number, so it stays one table. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lab/own/lua/own_lua.h"

enum { TAG_FALSE, TAG_TRUE, TAG_INTEGER, TAG_FLOAT, TAG_STRING, TAG_TABLE, TAG_AGAIN, TAG_SMALL /* + a number */ };
enum { HEAD_SIZE = 3, SHARES_AT = 2, DEPTH_MAX = 32, ITEMS_MAX = LOCKSTEP_STATE_MAX / 2 };

struct key {
    const char *text;   /* NULL: it is a number */
    lua_Integer number; /* or the text's size */
};

struct packer {
    lua_State *state;
    uint8_t *out;
    size_t size, capacity;
    const char *what;
    const void *tables[ITEMS_MAX];
    size_t table_count;
    struct key keys[ITEMS_MAX]; /* of the tables that are being packed */
    size_t key_count;
};

static _Noreturn void too_large(const struct packer *packer)
{
    own_lua_misuse(packer->state, "has made %s too large: it may take %zu bytes; look for a table that keeps growing",
                   packer->what, packer->capacity);
}

static void put(struct packer *packer, const void *bytes, size_t size)
{
    if (size > packer->capacity - packer->size)
        too_large(packer);
    memcpy(packer->out + packer->size, bytes, size);
    packer->size += size;
}

/* Seven bits to a byte. A tag is a number below 128. */
static void put_number(struct packer *packer, uint64_t number)
{
    do {
        if (packer->size == packer->capacity)
            too_large(packer);
        packer->out[packer->size++] = (uint8_t)(number > 127 ? number | 128 : number);
        number >>= 7;
    } while (number > 0);
}

static void put_integer(struct packer *packer, lua_Integer integer)
{
    if (integer >= 0) {
        put_number(packer, TAG_SMALL + (uint64_t)integer);
        return;
    }
    put_number(packer, TAG_INTEGER);
    put_number(packer, ~(uint64_t)integer);
}

static void put_string(struct packer *packer, const char *text, size_t size)
{
    put_number(packer, TAG_STRING);
    put_number(packer, size);
    put(packer, text, size);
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

/* Adds the keys of the table at the top, but for 1 to `length`, in order. */
static void list_keys(struct packer *packer, lua_Integer length)
{
    lua_State *state = packer->state;
    size_t first = packer->key_count, size;
    bool odd = false, full = false; /* which of these is met first differs from run to run */
    for (lua_pushnil(state); lua_next(state, -2) != 0;) {
        struct key key = {0};
        lua_pop(state, 1);
        if (lua_type(state, -1) == LUA_TSTRING) {
            key.text = lua_tolstring(state, -1, &size);
            key.number = (lua_Integer)size;
        } else if (!lua_isinteger(state, -1)) {
            odd = true;
        } else if ((key.number = lua_tointeger(state, -1)) >= 1 && key.number <= length) {
            continue;
        }
        full = packer->key_count == ITEMS_MAX;
        if (!full)
            packer->keys[packer->key_count++] = key;
    }
    if (odd)
        own_lua_misuse(state, "has a key in %s that is neither a whole number nor a string", packer->what);
    if (full)
        too_large(packer);
    qsort(packer->keys + first, packer->key_count - first, sizeof *packer->keys, compare_keys);
}

static void put_value(struct packer *packer, int depth, const char *name);

static void put_table(struct packer *packer, int depth, const char *name)
{
    lua_State *state = packer->state;
    const void *table = lua_topointer(state, -1);
    for (size_t i = 0; i < packer->table_count; i++)
        if (packer->tables[i] == table) {
            packer->out[SHARES_AT] = 1;
            put_number(packer, TAG_AGAIN);
            put_number(packer, i + 1);
            return;
        }
    if (depth == DEPTH_MAX)
        own_lua_misuse(state, "has nested more than %d tables in %s", DEPTH_MAX, packer->what);
    packer->tables[packer->table_count++] = table; /* each takes three bytes or more, so there is room */
    luaL_checkstack(state, 4, NULL);
    own_lua_thaw(state, -1);
    lua_Integer length = 0;
    for (; lua_rawgeti(state, -1, length + 1) != LUA_TNIL; length++)
        lua_pop(state, 1);
    lua_pop(state, 1);
    size_t first = packer->key_count;
    list_keys(packer, length);
    put_number(packer, TAG_TABLE);
    put_number(packer, (uint64_t)length);
    put_number(packer, packer->key_count - first);
    for (lua_Integer i = 1; i <= length; i++) {
        lua_rawgeti(state, -1, i);
        put_value(packer, depth + 1, name);
    }
    for (const struct key *key = packer->keys + first; key < packer->keys + packer->key_count; key++) {
        if (key->text != NULL) {
            put_string(packer, key->text, (size_t)key->number);
            lua_pushlstring(state, key->text, (size_t)key->number);
        } else {
            put_integer(packer, key->number);
            lua_pushinteger(state, key->number);
        }
        lua_rawget(state, -2);
        put_value(packer, depth + 1, key->text != NULL ? key->text : name);
    }
    packer->key_count = first;
}

/* Takes it off the stack. `name` is the nearest key above it that is a string, or NULL. */
static void put_value(struct packer *packer, int depth, const char *name)
{
    lua_State *state = packer->state;
    int type = lua_type(state, -1);
    size_t size;
    if (type == LUA_TBOOLEAN) {
        put_number(packer, lua_toboolean(state, -1) ? TAG_TRUE : TAG_FALSE);
    } else if (lua_isinteger(state, -1)) {
        put_integer(packer, lua_tointeger(state, -1));
    } else if (type == LUA_TNUMBER && !isnan(lua_tonumber(state, -1))) {
        double real = lua_tonumber(state, -1);
        uint64_t bits;
        memcpy(&bits, &real, sizeof bits);
        put_number(packer, TAG_FLOAT);
        put_number(packer, bits);
    } else if (type == LUA_TSTRING) {
        const char *text = lua_tolstring(state, -1, &size);
        put_string(packer, text, size);
    } else if (type == LUA_TTABLE) {
        put_table(packer, depth, name);
    } else {
        own_lua_misuse(state, "has %s%s%.30s%s in %s, which may hold numbers, strings, booleans and tables",
                       type == LUA_TNUMBER ? "NaN"
                       : type == LUA_TNIL  ? "nil"
                                           : "a function",
                       name != NULL ? " under '" : "", name != NULL ? name : "", name != NULL ? "'" : "", packer->what);
    }
    lua_pop(state, 1);
}

size_t own_lua_pack(lua_State *state, int index, uint8_t *out, size_t capacity, const char *what)
{
    static struct packer packer; /* too large to clear for each step */
    packer.state = state;
    packer.out = out;
    packer.size = HEAD_SIZE;
    packer.capacity = capacity;
    packer.what = what;
    packer.table_count = packer.key_count = 0;
    out[SHARES_AT] = 0;
    lua_pushvalue(state, index);
    put_value(&packer, 0, NULL);
    out[0] = (uint8_t)packer.size;
    out[1] = (uint8_t)(packer.size >> 8);
    return packer.size;
}

size_t own_lua_packed_size(const uint8_t *bytes)
{
    return bytes[0] | (size_t)bytes[1] << 8;
}

/* ---- unpacking ---- */

struct unpacker {
    lua_State *state;
    const uint8_t *at;
    int metatable; /* an index of the stack */
    int tables;    /* the same, of the list of tables so far; 0: none occurs twice */
    lua_Integer table_count;
};

static uint64_t take_number(struct unpacker *from)
{
    uint64_t number = 0;
    for (int shift = 0;; shift += 7) {
        uint8_t byte = *from->at++;
        number |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            return number;
    }
}

static void take_value(struct unpacker *from);

static void take_table(struct unpacker *from)
{
    lua_State *state = from->state;
    int length = (int)take_number(from);
    int others = (int)take_number(from);
    lua_createtable(state, length, others);
    if (from->tables != 0) {
        lua_pushvalue(state, -1);
        lua_rawseti(state, from->tables, ++from->table_count);
    }
    for (int i = 1; i <= length; i++) {
        take_value(from);
        lua_rawseti(state, -2, i);
    }
    for (int i = 0; i < others; i++) {
        take_value(from);
        take_value(from);
        lua_rawset(state, -3);
    }
    lua_pushvalue(state, from->metatable);
    lua_setmetatable(state, -2);
}

static void take_value(struct unpacker *from)
{
    lua_State *state = from->state;
    uint64_t tag = take_number(from);
    if (tag >= TAG_SMALL) {
        lua_pushinteger(state, (lua_Integer)(tag - TAG_SMALL));
    } else if (tag == TAG_STRING) {
        size_t size = (size_t)take_number(from);
        lua_pushlstring(state, (const char *)from->at, size);
        from->at += size;
    } else if (tag == TAG_TABLE) {
        take_table(from);
    } else if (tag == TAG_INTEGER) {
        lua_pushinteger(state, (lua_Integer)~take_number(from));
    } else if (tag == TAG_FLOAT) {
        uint64_t bits = take_number(from);
        double real;
        memcpy(&real, &bits, sizeof real);
        lua_pushnumber(state, real);
    } else if (tag == TAG_AGAIN) {
        lua_rawgeti(state, from->tables, (lua_Integer)take_number(from));
    } else {
        lua_pushboolean(state, tag == TAG_TRUE);
    }
}

/* Lua leaves # undefined for a table with gaps. Votes by node are such a table, and # is how a beginner counts them. */
static int length_without_gaps(lua_State *state)
{
    lua_Integer count = 0, highest = 0;
    for (lua_pushnil(state); lua_next(state, 1) != 0;) {
        lua_pop(state, 1);
        scenario_lua_spend(state, 1);
        lua_Integer key = lua_isinteger(state, -1) ? lua_tointeger(state, -1) : 0;
        count += key > 0;
        highest = key > highest ? key : highest;
    }
    if (count != highest)
        own_lua_misuse(state, "took the length of a table with gaps, which Lua does not define; count with pairs()");
    lua_pushinteger(state, count);
    return 1;
}

void own_lua_unpack(lua_State *state, const uint8_t *bytes)
{
    static const char metatable_key = 0;
    luaL_checkstack(state, 2 * DEPTH_MAX + LUA_MINSTACK, NULL);
    struct unpacker from = {.state = state, .at = bytes + HEAD_SIZE, .metatable = lua_gettop(state) + 1};
    if (lua_rawgetp(state, LUA_REGISTRYINDEX, &metatable_key) == LUA_TNIL) {
        lua_pop(state, 1);
        lua_newtable(state);
        lua_pushcfunction(state, length_without_gaps);
        lua_setfield(state, -2, "__len");
        lua_pushvalue(state, -1);
        lua_rawsetp(state, LUA_REGISTRYINDEX, &metatable_key);
    }
    if (bytes[SHARES_AT] != 0) {
        lua_newtable(state);
        from.tables = lua_gettop(state);
    }
    take_value(&from);
    lua_replace(state, from.metatable);
    lua_settop(state, from.metatable);
}
