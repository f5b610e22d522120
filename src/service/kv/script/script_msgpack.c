/* cmsgpack: MessagePack without its extensions. As in Redis, a number takes the shortest form that is exact, an empty
 * table is an array, and what has no form or lies deeper than 16 tables is nil. */
#include "service/kv/script/script_binary.h"

enum { PACK_DEPTH_MAX = 16, UNPACK_DEPTH_MAX = 1000 };

/* First bytes. Those with a number of bits are followed by the same of twice as many. */
enum {
    SHORT_MAP = 0x80,
    SHORT_ARRAY = 0x90,
    SHORT_STRING = 0xa0,
    NIL = 0xc0,
    BOOLEAN = 0xc2,
    BYTES_8 = 0xc4,
    REAL_32 = 0xca,
    UNSIGNED_8 = 0xcc,
    SIGNED_8 = 0xd0,
    STRING_8 = 0xd9,
    ARRAY_16 = 0xdc,
    MAP_16 = 0xde,
    SHORT_NEGATIVE = 0xe0,
};

static void put_byte(uint64_t byte)
{
    binary_put(byte, 1, true);
}

/* In the first form of a family, from that of `size` bytes on, that has room for `magnitude`. */
static void put_fitting(unsigned form, size_t size, uint64_t magnitude, uint64_t bits)
{
    for (; size < 8 && magnitude >> 8 * size != 0; size *= 2)
        form++;
    put_byte(form);
    binary_put(bits, size, true);
}

static void pack_number(double number)
{
    int64_t integer = script_integer(number);
    uint64_t bits = (uint64_t)integer;
    if ((double)integer != number) {
        size_t size = (float)number == number ? 4 : 8;
        put_fitting(size == 4 ? REAL_32 : REAL_32 + 1, size, 0, binary_of_real(number, size));
    } else if (integer >= -32 && integer < SHORT_MAP) {
        put_byte(bits);
    } else {
        put_fitting(integer < 0 ? SIGNED_8 : UNSIGNED_8, 1, integer < 0 ? ~bits << 1 : bits, bits);
    }
}

static void pack_string(struct span bytes)
{
    if (bytes.size < 32)
        put_byte(SHORT_STRING + bytes.size);
    else
        put_fitting(STRING_8, 1, bytes.size, bytes.size);
    script_put(bytes);
}

static void pack_value(lua_State *lua, int depth);

/* Whether its keys are 1 to `count`. */
static bool is_array(lua_State *lua, uint32_t *count)
{
    int64_t highest = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        int64_t place = key >= 1 && (double)script_integer(key) == key ? script_integer(key) : INT64_MAX;
        highest = place > highest ? place : highest;
        ++*count;
    }
    return highest == *count;
}

static void pack_table(lua_State *lua, int depth)
{
    luaL_checkstack(lua, 4, "too many values to pack");
    uint32_t count = 0;
    bool array = is_array(lua, &count);
    if (count < 16)
        put_byte((array ? SHORT_ARRAY : SHORT_MAP) + count);
    else
        put_fitting(array ? ARRAY_16 : MAP_16, 2, count, count);
    if (array) {
        for (int place = 1; place <= (int)count; place++) {
            lua_rawgeti(lua, -1, place);
            pack_value(lua, depth + 1);
        }
        return;
    }
    for (lua_pushnil(lua); lua_next(lua, -2);) {
        lua_pushvalue(lua, -2);
        pack_value(lua, depth + 1);
        pack_value(lua, depth + 1);
    }
}

/* Pops it. */
static void pack_value(lua_State *lua, int depth)
{
    int type = lua_type(lua, -1);
    if (type == LUA_TNUMBER)
        pack_number(lua_tonumber(lua, -1));
    else if (type == LUA_TSTRING)
        pack_string(script_span(lua, -1));
    else if (type == LUA_TBOOLEAN)
        put_byte(lua_toboolean(lua, -1) ? BOOLEAN + 1 : BOOLEAN);
    else if (type == LUA_TTABLE && depth < PACK_DEPTH_MAX)
        pack_table(lua, depth);
    else
        put_byte(NIL);
    lua_pop(lua, 1);
}

static int msgpack_pack(lua_State *lua)
{
    struct buffer *scratch = &script_job()->scratch;
    luaL_argcheck(lua, lua_gettop(lua) > 0, 0, "MessagePack pack needs input.");
    buffer_clear(scratch);
    for (int i = 1; i <= lua_gettop(lua); i++) {
        lua_pushvalue(lua, i);
        pack_value(lua, 0);
    }
    script_push(lua, buffer_span(scratch));
    return 1;
}

static struct span take(lua_State *lua, struct span *rest, uint64_t size)
{
    if (size > rest->size)
        luaL_error(lua, "Missing bytes in input.");
    *rest = span_of(rest->data + size, rest->size - size);
    return span_of(rest->data - size, size);
}

/* A first byte and the number that goes with it. */
struct head {
    unsigned family; /* its first form; else the byte */
    size_t size;
    uint64_t number;
};

static struct head take_head(lua_State *lua, struct span *rest)
{
    static const struct {
        uint8_t first, count, size; /* of size 0: the number is in the byte */
    } families[] = {{SHORT_MAP, 16, 0}, {SHORT_ARRAY, 16, 0}, {SHORT_STRING, 32, 0}, {BOOLEAN, 2, 0},
                    {BYTES_8, 3, 1},    {REAL_32, 2, 4},      {UNSIGNED_8, 4, 1},    {SIGNED_8, 4, 1},
                    {STRING_8, 3, 1},   {ARRAY_16, 2, 2},     {MAP_16, 2, 2}};
    unsigned byte = take(lua, rest, 1).data[0];
    if (byte < SHORT_MAP || byte >= SHORT_NEGATIVE)
        return (struct head){SIGNED_8, 1, byte};
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        unsigned form = byte - families[i].first;
        if (form >= families[i].count)
            continue;
        size_t size = (size_t)families[i].size << form;
        return (struct head){families[i].first, size, size == 0 ? form : binary_get(take(lua, rest, size), true)};
    }
    return (struct head){.family = byte};
}

static void unpack_value(lua_State *lua, struct span *rest, int depth)
{
    if (depth > UNPACK_DEPTH_MAX)
        luaL_error(lua, "Input is nested too deeply.");
    script_hook_luaL_checkstack(lua, 4, "too many return values at once; use unpack_one or unpack_limit instead.");
    struct head head = take_head(lua, rest);
    bool map = head.family == SHORT_MAP || head.family == MAP_16;
    if (map || head.family == SHORT_ARRAY || head.family == ARRAY_16) {
        lua_newtable(lua);
        for (uint64_t place = 1; place <= head.number; place++) {
            if (map)
                unpack_value(lua, rest, depth + 1);
            else
                lua_pushnumber(lua, (double)place);
            unpack_value(lua, rest, depth + 1);
            lua_rawset(lua, -3);
        }
    } else if (head.family == SHORT_STRING || head.family == STRING_8 || head.family == BYTES_8) {
        script_push(lua, take(lua, rest, head.number));
    } else if (head.family == UNSIGNED_8) {
        lua_pushnumber(lua, (double)head.number);
    } else if (head.family == SIGNED_8) {
        lua_pushnumber(lua, binary_signed(head.number, head.size));
    } else if (head.family == REAL_32) {
        lua_pushnumber(lua, binary_real(head.number, head.size));
    } else if (head.family == BOOLEAN) {
        lua_pushboolean(lua, head.number != 0);
    } else if (head.family == NIL) {
        lua_pushnil(lua);
    } else {
        luaL_error(lua, "Bad data format in input.");
    }
}

/* Returns the next offset (-1 at the end) and so many values; with neither limit nor offset, all values alone. */
static int unpack_some(lua_State *lua, int limit, int offset)
{
    struct span input = script_check_span(lua, 1), rest = input;
    bool all = limit == 0 && offset == 0;
    if (offset < 0 || limit < 0)
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", offset, limit);
    if ((size_t)offset > input.size)
        return luaL_error(lua, "Start offset %d greater than input length %d.", offset, (int)input.size);
    (void)take(lua, &rest, (uint64_t)offset);
    lua_settop(lua, 1);
    int count = 0;
    for (; rest.size > 0 && (all || count < limit); count++)
        unpack_value(lua, &rest, 0);
    lua_pushinteger(lua, rest.size == 0 ? -1 : rest.data - input.data);
    lua_replace(lua, 1);
    return all ? count : count + 1;
}

static int msgpack_unpack(lua_State *lua)
{
    return unpack_some(lua, 0, 0);
}

static int msgpack_unpack_one(lua_State *lua)
{
    return unpack_some(lua, 1, luaL_optint(lua, 2, 0));
}

static int msgpack_unpack_limit(lua_State *lua)
{
    int limit = luaL_checkint(lua, 2);
    return unpack_some(lua, limit, luaL_optint(lua, 3, 0));
}

void script_open_msgpack(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"pack", msgpack_pack},
                                         {"unpack", msgpack_unpack},
                                         {"unpack_one", msgpack_unpack_one},
                                         {"unpack_limit", msgpack_unpack_limit},
                                         {NULL, NULL}};
    luaL_register(lua, NULL, functions);
}
