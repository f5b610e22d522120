/* What Lua calls in place of libc and of its own functions (script_hooks.h). */
#include "service/kv/script/script_hooks.h"

#include <float.h>
#include <stdarg.h>
#include <stdio.h>

#include "service/kv/script/lua51_numbers.h"
#include "service/kv/script/script_inside.h"
#include "service/kv/script/script_machine.h"

/* Inside of Lua 5.1.5, for which no header is installed. */
int lua51_luaO_str2d(const char *text, double *out);
void lua51_luaK_concat(struct lua_compiling *compiling, int *jumps, int more);
void lua51_luaK_infix(struct lua_compiling *compiling, int operation, struct lua_expression *left);

void *const script_hook_stdin = NULL;
void *const script_hook_stdout = NULL;
void *const script_hook_stderr = NULL;

void *script_hook_malloc(size_t size)
{
    return script_resize(NULL, size);
}

void *script_hook_realloc(void *block, size_t size)
{
    return script_resize(block, size);
}

void script_hook_free(void *block)
{
    (void)script_resize(block, 0);
}

/* POSIX's lrand48, so that a seed gives the numbers that it gives in Redis. */
int script_hook_rand(void)
{
    uint64_t *state = &script_job()->random;
    *state = *state * UINT64_C(0x5deece66d) + 11;
    return (int)(*state >> 17 & INT32_MAX);
}

void script_hook_srand(unsigned seed)
{
    script_job()->random = (uint64_t)seed << 16 | 0x330e;
}

/* For tostring: the place in the arena. */
const void *script_hook_lua_topointer(lua_State *lua, int index)
{
    return (const void *)((uintptr_t)lua_topointer(lua, index) & UINT32_MAX);
}

/* libm chooses its functions of doubles by the processor, and their last bits differ. Those of binary128 are computed
 * with integers. */
#if LDBL_MANT_DIG == 113
#define QUAD long double
#else
#define QUAD __float128
#endif
enum { STEPS_PER_QUAD = 200 };

#define THROUGH_QUAD(name)                                                                                             \
    __extension__ QUAD quad_##name(QUAD x) __asm__(#name "f128");                                                      \
    double script_hook_##name(double x)                                                                                \
    {                                                                                                                  \
        script_spend(STEPS_PER_QUAD);                                                                                  \
        return x86_result((double)quad_##name(x), x, x);                                                               \
    }
THROUGH_QUAD(acos)
THROUGH_QUAD(asin)
THROUGH_QUAD(atan)
THROUGH_QUAD(cos)
THROUGH_QUAD(cosh)
THROUGH_QUAD(exp)
THROUGH_QUAD(log)
THROUGH_QUAD(log10)
THROUGH_QUAD(sin)
THROUGH_QUAD(sinh)
THROUGH_QUAD(tan)
THROUGH_QUAD(tanh)
__extension__ QUAD quad_atan2(QUAD y, QUAD x) __asm__("atan2f128");
__extension__ QUAD quad_pow(QUAD x, QUAD y) __asm__("powf128");

double script_hook_atan2(double y, double x)
{
    script_spend(STEPS_PER_QUAD);
    return x86_quad_result((double)quad_atan2(y, x), x, y);
}

double script_hook_pow(double x, double y)
{
    if (y == 2)
        return x * x;
    if (x == 2 && y >= 0 && y < 64 && y == (int)y)
        return (double)(UINT64_C(1) << (int)y);
    script_spend(2 * STEPS_PER_QUAD);
    return x86_quad_result((double)quad_pow(x, y), x, y);
}

int script_hook_memcmp(const void *one, const void *other, size_t size)
{
    script_spend(1 + size / (8 * SCRIPT_BYTES_PER_STEP));
    return size == 0 ? 0 : memcmp(one, other, size);
}

int script_hook_strcoll(const char *one, const char *other)
{
    script_spend(2 + strlen(one) / (4 * SCRIPT_BYTES_PER_STEP));
    return strcmp(one, other);
}

static int pay_for_printing(int length, size_t room)
{
    if (length < 0 || (size_t)length >= room)
        script_stop(SCRIPT_OUT_OF_MEMORY);
    script_spend(64 + 2 * (uint64_t)length);
    return length;
}

/* sprintf and snprintf, as the archives call them. */
int script_hook___sprintf_chk(char *out, int level, size_t room, const char *format, ...)
{
    (void)level;
    va_list values;
    va_start(values, format);
    int length = vsnprintf(out, room, format, values);
    va_end(values);
    return pay_for_printing(length, room);
}

int script_hook___snprintf_chk(char *out, size_t size, int level, size_t room, const char *format, ...)
{
    (void)level;
    va_list values;
    va_start(values, format);
    int length = vsnprintf(out, size, format, values);
    va_end(values);
    return pay_for_printing(length, room);
}

/* The same at the same price, for libraries that were compiled without _FORTIFY_SOURCE. Lua sizes its buffers for the
 * longest number that it can print. */
int script_hook_sprintf(char *out, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int length = vsprintf(out, format, values);
    va_end(values);
    return pay_for_printing(length, SIZE_MAX);
}

int script_hook_snprintf(char *out, size_t size, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int length = vsnprintf(out, size, format, values);
    va_end(values);
    return pay_for_printing(length, SIZE_MAX);
}

int script_hook_luaO_str2d(const char *text, double *out)
{
    script_spend(8 + strlen(text) / 4);
    return lua51_luaO_str2d(text, out);
}

void script_hook_luaL_addlstring(luaL_Buffer *buffer, const char *bytes, size_t size)
{
    script_spend(1 + size / 4);
    luaL_addlstring(buffer, bytes, size);
}

void script_hook_luaL_checkstack(lua_State *lua, int count, const char *why)
{
    luaL_checkstack(lua, count, why);
    script_spend(count > 0 ? (uint64_t)count : 0);
}

void script_hook_lua_rawgeti(lua_State *lua, int index, int place)
{
    script_spend(2);
    lua_rawgeti(lua, index, place);
}

/* Only the functions of cjson have userdata, their settings, as an upvalue. */
static bool runs_cjson(lua_State *lua)
{
    lua_Debug frame;
    return lua_getstack(lua, 0, &frame) && lua_type(lua, lua_upvalueindex(1)) == LUA_TUSERDATA;
}

/* cjson copies strings into a buffer that it keeps. If it then raises an error, no result pays for that. */
const char *script_hook_lua_tolstring(lua_State *lua, int index, size_t *size)
{
    enum { JSON_BYTES_PER_STEP = 8 };
    const char *bytes = lua_tolstring(lua, index, size);
    if (size != NULL && *size >= JSON_BYTES_PER_STEP && script_job()->pays_for_json && runs_cjson(lua))
        script_spend(*size / JSON_BYTES_PER_STEP);
    return bytes;
}

/* The price of a block pays for the collector at its usual pace, so that stays. */
int script_hook_lua_gc(lua_State *lua, int what, int amount)
{
    if (what == LUA_GCSETPAUSE || what == LUA_GCSETSTEPMUL)
        return what == LUA_GCSETPAUSE ? LUAI_GCPAUSE : LUAI_GCMUL;
    if (what == LUA_GCCOLLECT || what == LUA_GCSTEP || what == LUA_GCRESTART)
        script_spend(script_bytes_used() / SCRIPT_BYTES_PER_STEP);
    return lua_gc(lua, what, amount);
}

struct reading {
    lua_Reader reader;
    void *context;
};

static const char *read_counted(lua_State *lua, void *context, size_t *size)
{
    const struct reading *reading = context;
    const char *bytes = reading->reader(lua, reading->context, size);
    script_spend(bytes != NULL ? 4 * *size : 0);
    return bytes;
}

int script_hook_lua_load(lua_State *lua, lua_Reader reader, void *context, const char *name)
{
    /* The parser keeps the name from the collector too late, when it has begun to read. */
    lua_pushstring(lua, name);
    int status = lua_load(lua, read_counted, &(struct reading){reader, context}, name);
    lua_remove(lua, -2);
    return status;
}

/* At each `elseif`, `break`, `and` and `or` the compiler walks the list of those before, linked by their offsets. */
static void pay_for_jumps(const struct lua_compiling *compiling, int at)
{
    enum { NO_JUMP = -1, OFFSET_SHIFT = 14, OFFSET_ZERO = 131071 };
    while (at != NO_JUMP) {
        int offset = (int)(compiling->prototype->code[at] >> OFFSET_SHIFT) - OFFSET_ZERO;
        at = offset == NO_JUMP ? NO_JUMP : at + 1 + offset;
        script_spend(1);
    }
}

void script_hook_luaK_concat(struct lua_compiling *compiling, int *jumps, int more)
{
    pay_for_jumps(compiling, *jumps);
    lua51_luaK_concat(compiling, jumps, more);
}

void script_hook_luaK_infix(struct lua_compiling *compiling, int operation, struct lua_expression *left)
{
    pay_for_jumps(compiling, left->jumps_if_true);
    pay_for_jumps(compiling, left->jumps_if_false);
    lua51_luaK_infix(compiling, operation, left);
}

/* Lua looks ahead only to tell bytecode, which it cannot check, from text. All is text. */
int script_hook_luaZ_lookahead(void *stream)
{
    (void)stream;
    return ' ';
}
