/* JSON as Lua sees it, for nodes and for scenarios. A table is a list if its keys are 1 to n, which an empty one is
 * too, and else an object. The globals `null` and `empty` stand for null in a list, and for an object without fields.
 */
#ifndef LOCKSTEP_LAB_PROGRAM_JSON_H
#define LOCKSTEP_LAB_PROGRAM_JSON_H

#include <jansson.h>
#include <lauxlib.h>
#include <stdio.h>

void json_open_lua(lua_State *state);
/* NULL becomes nil. */
void json_push_lua(lua_State *state, json_t *value);
/* A new value. Raises a Lua error if JSON cannot hold it. */
json_t *json_from_lua(lua_State *state, int at);
/* As Lua's source. Its strings must be ASCII without control characters. */
void json_write_lua(json_t *value, FILE *out);

#endif
