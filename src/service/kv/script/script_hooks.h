/* What the files of Lua and its libraries call in place of libc and of each other. cmake/lua51.sh reads this list. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_HOOKS_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_HOOKS_H

#include "service/kv/script/lua51.h"

#pragma GCC visibility push(hidden)

/* Of functions that no script reaches. The archives name these in a way that a shared library cannot. */
extern void *const script_hook_stdin;
extern void *const script_hook_stdout;
extern void *const script_hook_stderr;

/* The same on every member. */
void *script_hook_malloc(size_t size);
void *script_hook_realloc(void *block, size_t size);
void script_hook_free(void *block);
int script_hook_rand(void);
void script_hook_srand(unsigned seed);
const void *script_hook_lua_topointer(lua_State *lua, int index);
double script_hook_acos(double x);
double script_hook_asin(double x);
double script_hook_atan(double x);
double script_hook_atan2(double y, double x);
double script_hook_cos(double x);
double script_hook_cosh(double x);
double script_hook_exp(double x);
double script_hook_log(double x);
double script_hook_log10(double x);
double script_hook_pow(double x, double y);
double script_hook_sin(double x);
double script_hook_sinh(double x);
double script_hook_tan(double x);
double script_hook_tanh(double x);

/* Work that counting instructions would miss. */
int script_hook_memcmp(const void *one, const void *other, size_t size);
int script_hook_strcoll(const char *one, const char *other);
int script_hook___sprintf_chk(char *out, int level, size_t room, const char *format, ...);
int script_hook___snprintf_chk(char *out, size_t size, int level, size_t room, const char *format, ...);
int script_hook_sprintf(char *out, const char *format, ...);
int script_hook_snprintf(char *out, size_t size, const char *format, ...);
int script_hook_luaO_str2d(const char *text, double *out);
void *script_hook_luaS_newlstr(lua_State *lua, const char *bytes, size_t size);
void script_hook_luaL_addlstring(luaL_Buffer *buffer, const char *bytes, size_t size);
void script_hook_luaL_checkstack(lua_State *lua, int count, const char *why);
void script_hook_lua_rawgeti(lua_State *lua, int index, int place);
const char *script_hook_lua_tolstring(lua_State *lua, int index, size_t *size);
int script_hook_lua_gc(lua_State *lua, int what, int amount);
int script_hook_lua_load(lua_State *lua, lua_Reader reader, void *context, const char *name);

struct lua_compiling;
struct lua_expression;
void script_hook_luaK_concat(struct lua_compiling *compiling, int *jumps, int more);
void script_hook_luaK_infix(struct lua_compiling *compiling, int operation, struct lua_expression *left);

/* No bytecode is loaded. */
int script_hook_luaZ_lookahead(void *stream);

/* More such work, and sealed tables (script_table.c). */
struct lua_table;
struct lua_value;
const struct lua_value *script_hook_luaH_get(struct lua_table *table, const struct lua_value *key);
struct lua_value *script_hook_luaH_set(lua_State *lua, struct lua_table *table, const struct lua_value *key);
int script_hook_luaH_next(lua_State *lua, struct lua_table *table, struct lua_value *key);
int script_hook_luaD_precall(lua_State *lua, struct lua_value *function, int result_count);
int script_hook_lua_setmetatable(lua_State *lua, int index);

#pragma GCC visibility pop

#endif
