/* struct.pack, unpack and size, with the sizes and the byte order of x86-64. A format is made of
 *
 *   > <   byte order          ![n]  alignment           x     a byte of padding
 *   b h l i[n]  integers of 1, 2, 8 and n (4) bytes; unsigned in upper case, as is T (8)
 *   f d   float and double    s     a string and a zero  c[n]  n bytes; c0: all, or as many as the value before says */
#include "service/kv/script/script_binary.h"

enum { INTEGER_SIZE_MAX = 32 };

struct format {
    lua_State *lua;
    const char *rest;
    bool big_endian;
    size_t alignment;
    /* The present field: */
    char letter;
    size_t size, padding;
};

static struct format format_begin(lua_State *lua)
{
    struct span text = script_check_span(lua, 1);
    script_spend(4 * text.size);
    return (struct format){.lua = lua, .rest = (const char *)text.data, .alignment = 1};
}

static size_t take_number(struct format *format, size_t usual)
{
    const char *begin = format->rest;
    size_t number = 0;
    for (; *format->rest >= '0' && *format->rest <= '9'; format->rest++)
        if ((number = 10 * number + (size_t)(*format->rest - '0')) > INT32_MAX)
            luaL_error(format->lua, "integral size overflow");
    return format->rest == begin ? usual : number;
}

static size_t take_size(struct format *format)
{
    static const uint8_t sizes[256] = {['x'] = 1, ['b'] = 1, ['B'] = 1, ['h'] = 2, ['H'] = 2,
                                       ['f'] = 4, ['d'] = 8, ['l'] = 8, ['L'] = 8, ['T'] = 8};
    char letter = format->letter;
    if (letter == 'c')
        return take_number(format, 1);
    if (letter == 'i' || letter == 'I') {
        size_t size = take_number(format, 4);
        if (size > INTEGER_SIZE_MAX)
            luaL_error(format->lua, "integral size %d is larger than limit of %d", (int)size, INTEGER_SIZE_MAX);
        return size;
    }
    if (sizes[(uint8_t)letter] == 0 && letter != 's')
        luaL_argerror(format->lua, 1, lua_pushfstring(format->lua, "invalid format option '%c'", letter));
    return sizes[(uint8_t)letter];
}

/* Goes on to the field that follows so many bytes. False at the end. */
static bool field_next(struct format *format, size_t offset)
{
    while ((format->letter = *format->rest++) != '\0') {
        if (format->letter == '<' || format->letter == '>') {
            format->big_endian = format->letter == '>';
        } else if (format->letter == '!') {
            format->alignment = take_number(format, 8);
            if (format->alignment == 0 || (format->alignment & (format->alignment - 1)) != 0)
                luaL_error(format->lua, "alignment %d is not a power of 2", (int)format->alignment);
        } else if (format->letter != ' ') {
            format->size = take_size(format);
            size_t unit = format->size < format->alignment ? format->size : format->alignment;
            format->padding = unit == 0 || format->letter == 'c' ? 0 : (unit - (offset & (unit - 1))) & (unit - 1);
            return true;
        }
    }
    return false;
}

static void pack_field(const struct format *format, int argument)
{
    lua_State *lua = format->lua;
    if (format->letter == 'c' || format->letter == 's') {
        struct span bytes = script_check_span(lua, argument);
        luaL_argcheck(lua, bytes.size >= format->size, argument, "string too short");
        script_put(span_of(bytes.data, format->size > 0 ? format->size : bytes.size + (format->letter == 's')));
        return;
    }
    double number = luaL_checknumber(lua, argument);
    uint64_t bits = format->letter == 'f' || format->letter == 'd' ? binary_of_real(number, format->size)
                    : number >= 0 && number < 0x1p64               ? (uint64_t)number
                                                                   : (uint64_t)script_integer(number);
    binary_put(bits, format->size, format->big_endian);
}

static int struct_pack(lua_State *lua)
{
    struct buffer *scratch = &script_job()->scratch;
    struct format format = format_begin(lua);
    buffer_clear(scratch);
    for (int argument = 2; field_next(&format, scratch->size);) {
        binary_put(0, format.padding + (format.letter == 'x'), false);
        if (format.letter != 'x')
            pack_field(&format, argument++);
    }
    script_push(lua, buffer_span(scratch));
    return 1;
}

/* Pushes its value and returns its size. */
static size_t unpack_field(const struct format *format, struct span rest)
{
    lua_State *lua = format->lua;
    size_t size = format->size;
    if (format->letter == 's') {
        script_push(lua, span_string((const char *)rest.data));
        size = lua_objlen(lua, -1) + 1;
        if (size > rest.size)
            luaL_error(lua, "unfinished string in data");
        return size;
    }
    if (format->letter == 'c' && size == 0) {
        if (lua_gettop(lua) == 2 || !lua_isnumber(lua, -1))
            luaL_error(lua, "format 'c0' needs a previous size");
        size = (size_t)script_integer(lua_tonumber(lua, -1));
        lua_pop(lua, 1);
    }
    luaL_argcheck(lua, size <= rest.size, 2, "data string too short");
    if (format->letter == 'c') {
        script_push(lua, span_of(rest.data, size));
    } else if (format->letter != 'x') {
        uint64_t bits = binary_get(span_of(rest.data, size), format->big_endian);
        lua_pushnumber(lua, format->letter == 'f' || format->letter == 'd' ? binary_real(bits, size)
                            : format->letter >= 'a'                        ? binary_signed(bits, size)
                                                                           : (double)bits);
    }
    return size;
}

static int struct_unpack(lua_State *lua)
{
    struct format format = format_begin(lua);
    struct span data = script_check_span(lua, 2);
    lua_Integer first = luaL_optinteger(lua, 3, 1);
    luaL_argcheck(lua, first > 0, 3, "offset must be 1 or greater");
    lua_settop(lua, 2);
    size_t offset = (size_t)first - 1;
    while (field_next(&format, offset)) {
        offset += format.padding;
        luaL_argcheck(lua, offset <= data.size, 2, "data string too short");
        luaL_checkstack(lua, 8, "too many results");
        offset += unpack_field(&format, span_of(data.data + offset, data.size - offset));
    }
    lua_pushnumber(lua, (double)offset + 1);
    return lua_gettop(lua) - 2;
}

static int struct_size(lua_State *lua)
{
    size_t size = 0;
    for (struct format format = format_begin(lua); field_next(&format, size); size += format.padding + format.size) {
        luaL_argcheck(lua, format.letter != 's', 1, "option 's' has no fixed size");
        luaL_argcheck(lua, format.letter != 'c' || format.size > 0, 1, "option 'c0' has no fixed size");
    }
    lua_pushnumber(lua, (double)size);
    return 1;
}

void script_open_struct(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"pack", struct_pack}, {"unpack", struct_unpack}, {"size", struct_size}, {NULL, NULL}};
    luaL_register(lua, NULL, functions);
}
