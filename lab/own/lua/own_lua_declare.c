/* Reads the table that a protocol's file returns into what a C file would define. own_declare.c checks the rest. */
#include <stdlib.h>
#include <string.h>

#include "lab/own/lua/own_lua.h"

/* Every key must be known, or a handler with a misspelt name would never be called. */
static void check_keys(lua_State *state, int table)
{
    static const char known[] = " state messages requests timers rules faults dead falls_silent on_start on_message "
                                "on_timer on_request print check check_end ";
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

/* Reads "round", "yes?" or "clock[4]". */
static bool read_field(const char **text, struct own_lua_field *field)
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
    field->boolean = **text == '?';
    *text += field->boolean;
    return strchr(" ,", **text) != NULL && strcmp(field->name, "type") != 0;
}

/* Returns its index. Messages that name the same field share it. */
static int add_field(lua_State *state, struct own_lua_field field)
{
    struct own_lua *lua = own_lua_of(state);
    for (int i = 0; i < lua->field_count; i++) {
        const struct own_lua_field *other = &lua->fields[i];
        field.place += other->length > 0 ? other->length : 1;
        if (strcmp(other->name, field.name) != 0)
            continue;
        if (other->boolean != field.boolean || other->length != field.length)
            own_lua_misuse(state, "declares the field '%s' in two ways in .messages", field.name);
        return i;
    }
    if (field.place + (field.length > 0 ? field.length : 1) > LOCKSTEP_FIELDS_MAX)
        own_lua_misuse(state, "has too many fields in .messages: with '%s' they hold more than %d numbers", field.name,
                       LOCKSTEP_FIELDS_MAX);
    lua->fields[lua->field_count] = field;
    return lua->field_count++;
}

static void take_message(lua_State *state, int number)
{
    struct own_lua *lua = own_lua_of(state);
    const char *given = lua->code.messages[number], *rest = given + strspn(given, " ");
    struct text text = text_begin(lua->messages[number], sizeof lua->messages[number]);
    size_t length = strcspn(rest, " ,");
    text_add(&text, lua_pushlstring(state, rest, length));
    lua_pop(state, 1);
    for (rest += length; *(rest += strspn(rest, " ,")) != '\0';) {
        struct own_lua_field field = {0};
        bool read = read_field(&rest, &field);
        uint32_t bit = read ? UINT32_C(1) << add_field(state, field) : 0;
        if (!read || (lua->carried[number] & bit) != 0)
            own_lua_misuse(state,
                           "has \"%.60s\" in .messages; name each field once, and none `type`, as in "
                           "\"VOTE round yes? clock[4]\"",
                           given);
        lua->carried[number] |= bit;
        text_add(&text, " ");
        text_add(&text, field.name);
    }
    lua->code.messages[number] = lua->messages[number];
}

static void take_messages(lua_State *state, int table, char fields[OWN_LUA_TEXT_SIZE])
{
    struct own_lua *lua = own_lua_of(state);
    struct text text = text_begin(fields, OWN_LUA_TEXT_SIZE);
    take_list(state, table, "messages", lua->code.messages, OWN_COUNT(messages));
    for (int number = 0; number < OWN_COUNT(messages) && lua->code.messages[number] != NULL; number++)
        take_message(state, number);
    for (const struct own_lua_field *at = lua->fields; at < lua->fields + lua->field_count; at++) {
        text_add(&text, lua_pushfstring(state, at->length > 0 ? "%s[%d]," : "%s,", at->name, at->length));
        lua_pop(state, 1);
    }
}

void own_lua_declare(lua_State *state, char fields[OWN_LUA_TEXT_SIZE])
{
    struct own_lua *lua = own_lua_of(state);
    struct lockstep_protocol *code = &lua->code;
    int table = lua_gettop(state);
    if (!lua_istable(state, table))
        own_lua_misuse(state, "must end with `return protocol`; `lockstep new protocol NAME.lua` writes an example");
    check_keys(state, table);
    take_messages(state, table, fields);
    take_list(state, table, "requests", code->requests, OWN_COUNT(requests));
    take_list(state, table, "timers", code->timers, OWN_COUNT(timers));
    take_list(state, table, "rules", code->rules, OWN_COUNT(rules));
    code->faults = has(state, table, "faults", LUA_TSTRING) ? lua_tostring(state, -1) : NULL;
    code->falls_silent = has(state, table, "falls_silent", LUA_TBOOLEAN) && lua_toboolean(state, -1);
    if (has(state, table, "dead", LUA_TNUMBER)) {
        lua_Integer dead = lua_isinteger(state, -1) ? lua_tointeger(state, -1) : -1;
        if (dead < 0 || dead >= LOCKSTEP_NODES_MAX)
            own_lua_misuse(state, "must have a number of nodes as .dead, from 0 to %d", LOCKSTEP_NODES_MAX - 1);
        code->dead = (int)dead;
    }
    if (!has(state, table, "state", LUA_TTABLE))
        lua_newtable(state);
    code->state_size = sizeof lua->first_state;
    own_lua_pack(state, -1, lua->first_state, sizeof lua->first_state, "its state");
    for (int entry = 0; entry < OWN_ENTRY_COUNT; entry++) {
        lua->own->has[entry] = has(state, table, own_entry_names[entry], LUA_TFUNCTION);
        lua->functions[entry] = luaL_ref(state, LUA_REGISTRYINDEX);
    }
    lua_settop(state, table);
}
