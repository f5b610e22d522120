/* Reads the table that a protocol's file returns into what a C file would define. own_declare.c checks the rest. */
#include <stdlib.h>
#include <string.h>

#include "lab/own/lua/own_lua.h"

/* Every key must be known, or a handler with a misspelt name would never be called. */
static void check_keys(lua_State *state, int table)
{
    static const char known[] = " state messages requests timers rules faults dead falls_silent concurrent on_start "
                                "on_message on_timer on_request print check check_end ";
    const char *stray = NULL; /* the first in the alphabet, since the table is in no fixed order */
    for (lua_pushnil(state); lua_next(state, table) != 0; lua_settop(state, table + 1)) {
        const char *name = lua_type(state, -2) == LUA_TSTRING ? lua_tostring(state, -2) : "[]";
        if (strstr(known, lua_pushfstring(state, " %s ", name)) == NULL && (stray == NULL || strcmp(name, stray) < 0))
            stray = name;
    }
    if (stray == NULL)
        return;
    lua_Debug info;
    if (lua_getfield(state, table, stray) == LUA_TFUNCTION && lua_getinfo(state, ">S", &info) != 0)
        own_lua_of(state)->line = info.linedefined;
    own_lua_misuse(state, "has '%.30s' in its protocol, which may have only:%.*s", stray, (int)sizeof known - 2, known);
}

/* Pushes the field, and says whether it is there. */
static bool has(lua_State *state, int table, const char *name, int type)
{
    int found = lua_getfield(state, table, name);
    if (found != type && found != LUA_TNIL)
        own_lua_misuse(state, "has a %s as .%s, which must be a %s", lua_typename(state, found), name,
                       lua_typename(state, type));
    return found == type;
}

/* The strings live on in the file's table, which cannot change any more. */
static void take_list(lua_State *state, int table, const char *name, const char **list, int capacity)
{
    if (has(state, table, name, LUA_TTABLE)) {
        lua_Integer length = luaL_len(state, -1);
        if (length > capacity)
            own_lua_misuse(state, "has %d .%s, and the limit is %d", (int)length, name, capacity);
        for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) {
            lua_Integer key = lua_isinteger(state, -2) ? lua_tointeger(state, -2) : 0;
            if (key < 1 || key > length || lua_type(state, -1) != LUA_TSTRING)
                own_lua_misuse(state, "must have a list of strings as .%s, such as { \"A\", \"B\" }", name);
            list[key - 1] = lua_tostring(state, -1);
        }
    }
    lua_pop(state, 1);
}

/* Reads "round", "yes?", "clock[4]", "key$" or "entries*". */
static bool read_field(const char **text, struct own_field *field)
{
    size_t length = strspn(*text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    if (length == 0 || length >= OWN_NAME_SIZE)
        return false;
    memcpy(field->name, *text, length);
    *text += length;
    if (**text == '[') {
        char *end;
        long count = strtol(*text + 1, &end, 10);
        if (*end != ']' || count < 1 || count > INT16_MAX)
            return false;
        field->length = (int)count;
        *text = end + 1;
    }
    field->kind = **text == '?' ? OWN_BOOLEAN : **text == '$' ? OWN_STRING : **text == '*' ? OWN_ANY : OWN_NUMBER;
    *text += field->kind != OWN_NUMBER;
    return strchr(" ,", **text) != NULL && strcmp(field->name, "type") != 0 &&
           (field->length == 0 || !own_is_bulky(field));
}

static bool take_message(lua_State *state, int number, const char *path)
{
    struct own *own = own_lua_of(state)->own;
    const char *given = own->code->messages[number], *rest = given;
    own_declare_message(own, number, &rest);
    while (*(rest += strspn(rest, " ,")) != '\0') {
        struct own_field field = {0};
        if (!read_field(&rest, &field))
            own_lua_misuse(state,
                           "has \"%.60s\" in .messages; write fields as in \"VOTE round yes? clock[4] text$ "
                           "anything*\", and call none `type`",
                           given);
        if (!own_declare_field(own, field, path))
            return false;
    }
    return true;
}

bool own_lua_declare(lua_State *state, const char *path)
{
    struct own_lua *lua = own_lua_of(state);
    struct lockstep_protocol *code = &lua->code;
    int table = lua_gettop(state);
    luaL_checkstack(state, LUA_MINSTACK, NULL);
    if (!lua_istable(state, table))
        own_lua_misuse(state, "must end with `return protocol`; `lockstep new protocol NAME.lua` writes an example");
    check_keys(state, table);
    take_list(state, table, "messages", code->messages, OWN_COUNT(messages));
    for (int number = 0; number < OWN_COUNT(messages) && code->messages[number] != NULL; number++)
        if (!take_message(state, number, path))
            return false;
    take_list(state, table, "requests", code->requests, OWN_COUNT(requests));
    take_list(state, table, "timers", code->timers, OWN_COUNT(timers));
    take_list(state, table, "rules", code->rules, OWN_COUNT(rules));
    code->faults = has(state, table, "faults", LUA_TSTRING) ? lua_tostring(state, -1) : NULL;
    code->falls_silent = has(state, table, "falls_silent", LUA_TBOOLEAN) && lua_toboolean(state, -1);
    code->concurrent = has(state, table, "concurrent", LUA_TBOOLEAN) && lua_toboolean(state, -1);
    if (has(state, table, "dead", LUA_TNUMBER)) {
        lua_Integer dead = lua_isinteger(state, -1) ? lua_tointeger(state, -1) : -1;
        if (dead < 0 || dead >= LOCKSTEP_NODES_MAX)
            own_lua_misuse(state, "must have a number of nodes as .dead, from 0 to %d", LOCKSTEP_NODES_MAX - 1);
        code->dead = (int)dead;
    }
    if (!has(state, table, "state", LUA_TTABLE))
        lua_newtable(state);
    buffer_init(&lua->first_state, own_heap());
    lua->own->first_state = own_lua_pack(state, -1, &lua->first_state, LOCKSTEP_STATE_MAX, "its state");
    code->state_size = lua->first_state.size;
    for (int entry = 0; entry < OWN_ENTRY_COUNT; entry++) {
        lua->own->has[entry] = has(state, table, own_entry_names[entry], LUA_TFUNCTION);
        lua->functions[entry] = luaL_ref(state, LUA_REGISTRYINDEX);
    }
    lua_settop(state, table);
    return true;
}
