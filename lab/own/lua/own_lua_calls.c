/* The table `lockstep`. Each function turns its arguments into those of include/lockstep_protocol.h, and calls that. */
#include <limits.h>
#include <string.h>

#include "lab/own/lua/own_lua.h"

static const char message_metatable[] = "message";

/* ---- arguments ---- */

/* The name of the function that runs is its upvalue. */
static const char *called(lua_State *state)
{
    return lua_tostring(state, lua_upvalueindex(1));
}

static const char *shown(lua_State *state, int index)
{
    int type = lua_type(state, index);
    if (type == LUA_TSTRING)
        return lua_pushfstring(state, "\"%s\"", lua_tostring(state, index));
    if (type == LUA_TNUMBER || type == LUA_TBOOLEAN)
        return luaL_tolstring(state, index, NULL);
    return type == LUA_TTABLE ? "a table" : type == LUA_TFUNCTION ? "a function" : "nil";
}

static int integer_at(lua_State *state, int index, const char *what)
{
    int whole = 0, type = lua_type(state, index);
    lua_Integer integer = type == LUA_TNUMBER ? lua_tointegerx(state, index, &whole) : 0;
    if (whole && integer >= INT_MIN && integer <= INT_MAX)
        return (int)integer;
    const char *advice = whole                                ? " of 32 bits"
                         : type == LUA_TNUMBER                ? "; // divides without a fraction"
                         : type == LUA_TFUNCTION              ? "; add () to call it"
                         : strcmp(called(state), "send") != 0 ? ""
                         : type == LUA_TBOOLEAN               ? "; in .messages, a boolean field ends with ?"
                         : type == LUA_TSTRING                ? "; in .messages, a field for a string ends with $"
                         : type == LUA_TTABLE                 ? "; in .messages, a field for any value ends with *"
                                                              : "";
    own_lua_misuse(state, "gave lockstep.%s() %.40s as %s, which must be a whole number%s", called(state),
                   shown(state, index), what, advice);
}

/* True is 1 and false is 0. */
static int value_at(lua_State *state, int index)
{
    return lua_isboolean(state, index) ? lua_toboolean(state, index) : integer_at(state, index, "the value");
}

/* The number of the entry that the argument names. */
static int name_at(lua_State *state, int index, const char *const *list, int count, const char *what)
{
    size_t size = 0;
    const char *name = lua_type(state, index) == LUA_TSTRING ? lua_tolstring(state, index, &size) : NULL;
    for (int i = 0; name != NULL && i < count && list[i] != NULL; i++)
        if (strlen(list[i]) == size && memcmp(list[i], name, size) == 0)
            return i;
    own_lua_misuse(state, "gave lockstep.%s() %.40s, which is no name in .%s", called(state), shown(state, index),
                   what);
}

static int timer_at(lua_State *state, int index)
{
    return name_at(state, index, own_lua_of(state)->code.timers, OWN_COUNT(timers), "timers");
}

/* string.format() of the arguments from that one on. */
static const char *formatted(lua_State *state, int first)
{
    int count = lua_gettop(state) - first + 1;
    if (!lua_isstring(state, first))
        own_lua_misuse(state, "gave lockstep.%s() %s in place of a text", called(state), shown(state, first));
    luaL_checkstack(state, count + 1, NULL);
    lua_rawgeti(state, LUA_REGISTRYINDEX, own_lua_of(state)->format);
    for (int i = 0; i < count; i++)
        lua_pushvalue(state, first + i);
    lua_call(state, count, 1);
    return lua_tostring(state, -1);
}

/* ---- messages ---- */

static bool carries(const struct own_message *message, const char *name)
{
    for (int i = 0; i < message->field_count; i++)
        if (strcmp(message->fields[i].name, name) == 0)
            return true;
    return false;
}

/* NULL if the value at that index is no message's name. */
static const struct own_message *message_at(lua_State *state, int index)
{
    const struct own *own = own_lua_of(state)->own;
    for (uint32_t i = 0; lua_type(state, index) == LUA_TSTRING && i < own->protocol.messages.count; i++)
        if (strcmp(own->messages[i].name, lua_tostring(state, index)) == 0)
            return &own->messages[i];
    return NULL;
}

/* A field for any value may be nil. */
static int refuse_field(lua_State *state)
{
    lua_pushliteral(state, "type");
    lua_rawget(state, 1);
    const struct own_message *message = message_at(state, -1);
    if (message != NULL && lua_type(state, 2) == LUA_TSTRING && carries(message, lua_tostring(state, 2)))
        return 0;
    const char *type = shown(state, -1);
    own_lua_misuse(state, "read the field %.40s of a message %.40s, but .messages does not list that field for it",
                   shown(state, 2), type);
}

static void push_number(lua_State *state, const struct own_field *field, int64_t number)
{
    if (field->kind == OWN_BOOLEAN)
        lua_pushboolean(state, number != 0);
    else
        lua_pushinteger(state, (int)number);
}

void own_lua_push_message(lua_State *state, const struct own_letter *letter)
{
    const struct own_message *message = letter->message;
    lua_createtable(state, 0, 1 + message->field_count);
    lua_pushstring(state, message->name);
    lua_setfield(state, -2, "type");
    for (int i = 0; i < message->field_count; i++) {
        const struct own_field *field = &message->fields[i];
        if (own_is_bulky(field))
            own_lua_unpack(state, letter->values[i]);
        else if (field->length == 0)
            push_number(state, field, letter->numbers[field->first]);
        else
            lua_createtable(state, field->length, 0);
        for (int at = 0; at < field->length; at++) {
            push_number(state, field, letter->numbers[field->first + at]);
            lua_rawseti(state, -2, at + 1);
        }
        lua_setfield(state, -2, field->name);
    }
    luaL_setmetatable(state, message_metatable);
}

/* Takes it off the stack. What is left out is 0 or false. */
static int take_number(lua_State *state, const struct own_field *field)
{
    int number = lua_toboolean(state, -1);
    if (!lua_isnil(state, -1) && field->kind == OWN_NUMBER)
        number = integer_at(state, -1, field->name);
    else if (!lua_isnil(state, -1) && !lua_isboolean(state, -1))
        own_lua_misuse(state, "gave lockstep.send() %.40s as %s, which must be true or false", shown(state, -1),
                       field->name);
    lua_pop(state, 1);
    return number;
}

/* Takes it off the stack. */
static void take_array(lua_State *state, const struct own_field *field, int64_t *numbers)
{
    bool fits = lua_istable(state, -1);
    if (fits) {
        own_lua_thaw(state, -1);
        for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1))
            fits &= lua_isinteger(state, -2) && lua_tointeger(state, -2) >= 1 &&
                    lua_tointeger(state, -2) <= field->length;
    }
    if (!fits)
        own_lua_misuse(state, "must give lockstep.send() a table with keys from 1 to %d as %s", field->length,
                       field->name);
    for (int at = 0; at < field->length; at++) {
        lua_rawgeti(state, -1, at + 1);
        numbers[at] = take_number(state, field);
    }
    lua_pop(state, 1);
}

/* Takes it off the stack. */
static struct span take_bulky(lua_State *state, const struct own_field *field)
{
    struct own_node *node = own_acting("lockstep_send")->node;
    if (field->kind == OWN_STRING && lua_isnil(state, -1)) {
        lua_pop(state, 1);
        lua_pushliteral(state, "");
    }
    if (field->kind == OWN_STRING && lua_type(state, -1) != LUA_TSTRING)
        own_lua_misuse(state, "gave lockstep.send() %.40s as %s, which must be a string", shown(state, -1),
                       field->name);
    struct span value = own_lua_pack(state, -1, &node->packed, LOCKSTEP_MESSAGE_MAX, "a message");
    lua_pop(state, 1);
    return own_lend_copy(node, value);
}

/* From the table at the top. */
static void take_fields(lua_State *state, struct own_letter *letter)
{
    const struct own_message *message = letter->message;
    const char *stray = NULL; /* the first in the alphabet, since the table is in no fixed order */
    for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) {
        const char *name = lua_type(state, -2) == LUA_TSTRING ? lua_tostring(state, -2) : "";
        if (strcmp(name, "type") != 0 && !carries(message, name) && (stray == NULL || strcmp(name, stray) < 0))
            stray = name;
    }
    if (stray != NULL && stray[0] == '\0')
        own_lua_misuse(state, "must give lockstep.send() the fields by name, as in { value = 7 }");
    if (stray != NULL)
        own_lua_misuse(state, "sent %s with '%.40s', but .messages does not list that field for it", message->name,
                       stray);
    for (int i = 0; i < message->field_count; i++) {
        const struct own_field *field = &message->fields[i];
        int64_t *numbers = letter->numbers + field->first;
        lua_pushstring(state, field->name);
        bool given = lua_rawget(state, -2) != LUA_TNIL;
        if (own_is_bulky(field))
            letter->values[i] = take_bulky(state, field);
        else if (given && field->length > 0)
            take_array(state, field, numbers);
        else
            *numbers = take_number(state, field);
    }
}

/* send(to, "VOTE", { round = 7 }), or send(to, message) with the type in the table. */
static int call_send(lua_State *state)
{
    int to = integer_at(state, 1, "the receiver");
    lua_settop(state, 3);
    if (lua_istable(state, 2)) {
        lua_copy(state, 2, 3);
        lua_getfield(state, 3, "type");
        lua_replace(state, 2);
    }
    struct own_letter letter = {.message = message_at(state, 2)};
    if (letter.message == NULL)
        own_lua_misuse(state, "gave lockstep.send() %.40s, which is no name in .messages", shown(state, 2));
    if (lua_isnil(state, 3))
        lua_newtable(state);
    if (!lua_istable(state, -1))
        own_lua_misuse(state, "must give lockstep.send() the fields by name, as in { value = 7 }");
    own_lua_thaw(state, -1);
    take_fields(state, &letter);
    own_send(to, &letter);
    return 0;
}

/* ---- the other calls ---- */

static int call_self(lua_State *state)
{
    lua_pushinteger(state, lockstep_self());
    return 1;
}

static int call_nodes(lua_State *state)
{
    lua_pushinteger(state, lockstep_nodes());
    return 1;
}

static int call_set_timer(lua_State *state)
{
    int timer = timer_at(state, 1);
    lockstep_set_timer(timer, integer_at(state, 2, "the milliseconds"));
    return 0;
}

static int call_cancel_timer(lua_State *state)
{
    lockstep_cancel_timer(timer_at(state, 1));
    return 0;
}

static int call_random(lua_State *state)
{
    if (lua_gettop(state) > 1)
        own_lua_misuse(state, "gave lockstep.random() a range, but it takes a count and returns 0 to count - 1");
    lua_pushinteger(state, lockstep_random(integer_at(state, 1, "the count")));
    return 1;
}

static int call_now(lua_State *state)
{
    lua_pushinteger(state, lockstep_now());
    return 1;
}

static int call_request(lua_State *state)
{
    lua_pushinteger(state, lockstep_request());
    return 1;
}

static int answer_with(lua_State *state, int request, int index)
{
    size_t size = 0;
    if (lua_istable(state, index))
        own_lua_misuse(state, "gave lockstep.%s() a table, but an answer is a whole number, a string or nil",
                       called(state));
    if (lua_isinteger(state, index)) {
        own_answer_number(request, lua_tointeger(state, index));
    } else if (lua_isnil(state, index) || lua_type(state, index) == LUA_TSTRING) {
        const char *text = lua_tolstring(state, index, &size);
        own_answer_text(request, span_of(text, size));
    } else {
        own_answer_number(request, value_at(state, index));
    }
    return 0;
}

static int call_answer(lua_State *state)
{
    if (lua_gettop(state) > 1)
        own_lua_misuse(state, "gave lockstep.answer() more than one value; lockstep.answer_to() takes a request's id");
    return answer_with(state, own_served("lockstep_answer"), 1);
}

static int call_answer_to(lua_State *state)
{
    return answer_with(state, integer_at(state, 1, "the request's id"), 2);
}

static int call_require(lua_State *state)
{
    if (lua_toboolean(state, 1))
        return 0;
    const char *sentence = formatted(state, 2);
    own_violate(lua_tostring(state, 2), sentence);
}

static int call_decide(lua_State *state)
{
    int about = integer_at(state, 1, "the subject");
    struct buffer *packed = &own_acting("lockstep_decide")->node->packed;
    if (lua_istable(state, 2) || lua_type(state, 2) == LUA_TSTRING)
        own_decide_packed(about, own_lua_pack(state, 2, packed, LOCKSTEP_MESSAGE_MAX, "a decision"));
    else
        lockstep_decide(about, value_at(state, 2));
    return 0;
}

static int call_broken(lua_State *state)
{
    int rule = name_at(state, 1, own_lua_of(state)->code.rules, OWN_COUNT(rules), "rules");
    lua_pushboolean(state, lockstep_broken(rule));
    return 1;
}

static int call_print(lua_State *state)
{
    lockstep_print("%s", formatted(state, 1));
    return 0;
}

static int call_note(lua_State *state)
{
    lockstep_note("%s", formatted(state, 1));
    return 0;
}

static const luaL_Reg calls[] = {
    {"self", call_self},       {"nodes", call_nodes},         {"send", call_send},
    {"random", call_random},   {"set_timer", call_set_timer}, {"cancel_timer", call_cancel_timer},
    {"store", own_lua_store},  {"load", own_lua_load_stored}, {"answer", call_answer},
    {"require", call_require}, {"decide", call_decide},       {"broken", call_broken},
    {"print", call_print},     {"note", call_note},           {"now", call_now},
    {"request", call_request}, {"answer_to", call_answer_to},
};

/* Upvalues: the function's name, and the function. */
static int dispatch(lua_State *state)
{
    if (own_calling() == NULL)
        own_lua_misuse(state, "called lockstep.%s() outside the handlers, where there is no node yet; use on_start",
                       called(state));
    return lua_tocfunction(state, lua_upvalueindex(2))(state);
}

void own_lua_open_calls(lua_State *state)
{
    lua_getglobal(state, "string");
    lua_getfield(state, -1, "format");
    own_lua_of(state)->format = luaL_ref(state, LUA_REGISTRYINDEX);
    luaL_newmetatable(state, message_metatable);
    lua_pushcfunction(state, refuse_field);
    lua_setfield(state, -2, "__index");
    lua_pop(state, 2);

    lua_newtable(state);
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        lua_pushstring(state, calls[i].name);
        lua_pushcfunction(state, calls[i].func);
        lua_pushcclosure(state, dispatch, 2);
        lua_setfield(state, -2, calls[i].name);
    }
    lua_pushinteger(state, LOCKSTEP_ALL);
    lua_setfield(state, -2, "ALL");
    lua_pushinteger(state, LOCKSTEP_OTHERS);
    lua_setfield(state, -2, "OTHERS");
    lua_setglobal(state, "lockstep");
}
