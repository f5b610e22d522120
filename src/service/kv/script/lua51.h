/* Lua 5.1, under the names that it has in this program (cmake/lua51.sh). A function that is missing here would be that
 * of Lua 5.4: the tests of the service then do not link. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_LUA51_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_LUA51_H

#define luaL_addlstring lua51_luaL_addlstring
#define luaL_addvalue lua51_luaL_addvalue
#define luaL_argerror lua51_luaL_argerror
#define luaL_buffinit lua51_luaL_buffinit
#define luaL_checkinteger lua51_luaL_checkinteger
#define luaL_checklstring lua51_luaL_checklstring
#define luaL_checknumber lua51_luaL_checknumber
#define luaL_checkstack lua51_luaL_checkstack
#define luaL_checktype lua51_luaL_checktype
#define luaL_error lua51_luaL_error
#define luaL_loadbuffer lua51_luaL_loadbuffer
#define luaL_optinteger lua51_luaL_optinteger
#define luaL_pushresult lua51_luaL_pushresult
#define luaL_register lua51_luaL_register
#define lua_atpanic lua51_lua_atpanic
#define lua_call lua51_lua_call
#define lua_checkstack lua51_lua_checkstack
#define lua_concat lua51_lua_concat
#define lua_createtable lua51_lua_createtable
#define lua_error lua51_lua_error
#define lua_gc lua51_lua_gc
#define lua_getfield lua51_lua_getfield
#define lua_getinfo lua51_lua_getinfo
#define lua_getmetatable lua51_lua_getmetatable
#define lua_getstack lua51_lua_getstack
#define lua_gettable lua51_lua_gettable
#define lua_gettop lua51_lua_gettop
#define lua_insert lua51_lua_insert
#define lua_isnumber lua51_lua_isnumber
#define lua_isstring lua51_lua_isstring
#define lua_load lua51_lua_load
#define lua_newstate lua51_lua_newstate
#define lua_next lua51_lua_next
#define lua_objlen lua51_lua_objlen
#define lua_pcall lua51_lua_pcall
#define lua_pushboolean lua51_lua_pushboolean
#define lua_pushcclosure lua51_lua_pushcclosure
#define lua_pushfstring lua51_lua_pushfstring
#define lua_pushinteger lua51_lua_pushinteger
#define lua_pushlstring lua51_lua_pushlstring
#define lua_pushnil lua51_lua_pushnil
#define lua_pushnumber lua51_lua_pushnumber
#define lua_pushstring lua51_lua_pushstring
#define lua_pushvalue lua51_lua_pushvalue
#define lua_rawget lua51_lua_rawget
#define lua_rawgeti lua51_lua_rawgeti
#define lua_rawset lua51_lua_rawset
#define lua_rawseti lua51_lua_rawseti
#define lua_remove lua51_lua_remove
#define lua_replace lua51_lua_replace
#define lua_setfenv lua51_lua_setfenv
#define lua_setfield lua51_lua_setfield
#define lua_sethook lua51_lua_sethook
#define lua_setmetatable lua51_lua_setmetatable
#define lua_settop lua51_lua_settop
#define lua_toboolean lua51_lua_toboolean
#define lua_tocfunction lua51_lua_tocfunction
#define lua_tointeger lua51_lua_tointeger
#define lua_tolstring lua51_lua_tolstring
#define lua_tonumber lua51_lua_tonumber
#define lua_topointer lua51_lua_topointer
#define lua_type lua51_lua_type
#define lua_typename lua51_lua_typename
#define luaopen_base lua51_luaopen_base
#define luaopen_bit lua51_luaopen_bit
#define luaopen_cjson lua51_luaopen_cjson
#define luaopen_math lua51_luaopen_math
#define luaopen_string lua51_luaopen_string
#define luaopen_table lua51_luaopen_table

#include <lua5.1/lauxlib.h>
#include <lua5.1/lua.h>
#include <lua5.1/lualib.h>

int luaopen_bit(lua_State *lua);
int luaopen_cjson(lua_State *lua);

#endif
