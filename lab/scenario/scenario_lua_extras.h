/* What students' code has beyond the Lua of scenarios: next, table.sort, math.huge, math.maxinteger and
 * math.mininteger. */
#ifndef LOCKSTEP_LAB_SCENARIO_LUA_EXTRAS_H
#define LOCKSTEP_LAB_SCENARIO_LUA_EXTRAS_H

#include "lab/scenario/scenario_lua.h"

void scenario_lua_open_extras(lua_State *state);

#endif
