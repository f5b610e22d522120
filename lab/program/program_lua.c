/* Nodes in Lua (program_run.h). The file returns a table of handlers, which gets the methods that a kit has. Each life
 * of a node has a Lua of its own, that of scenarios, so it is deterministic and can reach nothing else. */
#include <math.h>
#include <stdlib.h>

#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/program/program_json.h"
#include "lab/program/program_run.h"
#include "lab/scenario/scenario_lua_extras.h"

enum { MEMORY_MIB_MAX = 64, STEPS_MAX = 20000000, WHY_SIZE = 600 };

struct lua_node {
    struct scenario_lua lua;
    struct run *run;
    uint32_t place;
    struct random dice;
    int self; /* in the registry */
};

static struct lua_node *node_of(lua_State *state)
{
    return scenario_lua_of(state)->context;
}

/* ---- its methods ---- */

static struct lua_node *called(lua_State *state)
{
    struct lua_node *node = node_of(state);
    lua_rawgeti(state, LUA_REGISTRYINDEX, node->self);
    if (!lua_rawequal(state, 1, -1))
        luaL_error(state, "call a node's method with a colon, as in self:send(...)");
    lua_pop(state, 1);
    return node;
}

/* `request` is the place of the message that this one answers, or 0. */
static int send_body(lua_State *state, int body_at, int request)
{
    struct lua_node *node = called(state);
    const char *name = luaL_checkstring(state, 2);
    uint32_t to = place_named(node->run, name);
    if (to == NOBODY)
        return luaL_error(state, "'%s' names no node, client or service of this workload; a node's name is like n1",
                          name);
    luaL_checktype(state, body_at, LUA_TTABLE);
    if (lua_getfield(state, body_at, "type") != LUA_TSTRING)
        return luaL_error(state, "a message needs a `type`, which is a string");
    bool answers = request != 0 && lua_getfield(state, request, "msg_id") != LUA_TNIL;
    json_int_t id = answers ? lua_tointeger(state, -1) : 0;
    json_t *body = json_from_lua(state, body_at);
    if (answers)
        json_object_set_new(body, "in_reply_to", json_integer(id));
    if (node_may_act(node->run, node->place))
        parcels_send(node->run, node->place, to, body);
    else
        json_decref(body);
    return 0;
}

static int send_message(lua_State *state)
{
    return send_body(state, 3, 0);
}

static int reply(lua_State *state)
{
    called(state);
    luaL_checktype(state, 3, LUA_TTABLE);
    return send_body(state, 4, 3);
}

/* Of a timer or a stored value. */
static const char *name_at(lua_State *state, int at)
{
    const char *name = luaL_checkstring(state, at);
    json_decref(json_from_lua(state, at));
    return name;
}

static int set_timer(lua_State *state)
{
    struct lua_node *node = called(state);
    const char *name = name_at(state, 2);
    node_set_timer(node->run, node->place, name, fmax(luaL_checknumber(state, 3), 0));
    return 0;
}

static int cancel_timer(lua_State *state)
{
    struct lua_node *node = called(state);
    node_set_timer(node->run, node->place, luaL_checkstring(state, 2), -1);
    return 0;
}

static int now(lua_State *state)
{
    lua_pushinteger(state, node_of(state)->run->now_ns / NS_PER_MS);
    return 1;
}

static int draw(lua_State *state)
{
    struct lua_node *node = called(state);
    lua_Integer count = luaL_checkinteger(state, 2);
    luaL_argcheck(state, count > 0, 2, "it must be above 0");
    lua_pushinteger(state, (lua_Integer)random_below(&node->dice, (uint64_t)count));
    return 1;
}

static int store(lua_State *state)
{
    struct lua_node *node = called(state);
    const char *key = name_at(state, 2);
    luaL_checkany(state, 3);
    node_store(node->run, node->place, key, json_from_lua(state, 3));
    return 0;
}

static int load(lua_State *state)
{
    struct lua_node *node = called(state);
    json_t *value = json_object_get(node->run->nodes[node->place].stored, luaL_checkstring(state, 2));
    lua_settop(state, 3);
    if (value != NULL)
        json_push_lua(state, value);
    return 1;
}

static int note(lua_State *state)
{
    struct lua_node *node = called(state);
    const char *text = luaL_checkstring(state, 2);
    if (node_may_act(node->run, node->place))
        run_note(node->run, node->place, "%s", text);
    return 0;
}

static void print_line(void *context, const char *text, size_t size)
{
    struct lua_node *node = context;
    node_log(node->run, node->place, span_of(text, size));
    node_log(node->run, node->place, span_string("\n"));
}

static const luaL_Reg methods[] = {{"send", send_message},
                                   {"reply", reply},
                                   {"set_timer", set_timer},
                                   {"cancel_timer", cancel_timer},
                                   {"now", now},
                                   {"random", draw},
                                   {"store", store},
                                   {"load", load},
                                   {"note", note},
                                   {NULL, NULL}};

/* ---- its handlers. The node's table is at the bottom of the stack. ---- */

static bool push_handler(lua_State *state, const char *name)
{
    if (lua_getfield(state, 1, name) == LUA_TNIL)
        return false;
    lua_pushvalue(state, 1);
    return true;
}

static void initialise(lua_State *state, const struct parcel *parcel, json_t *body)
{
    json_push_lua(state, json_object_get(body, "node_id"));
    lua_setfield(state, 1, "id");
    json_push_lua(state, json_object_get(body, "node_ids"));
    lua_setfield(state, 1, "nodes");
    parcels_send(node_of(state)->run, parcel->to, parcel->from,
                 json_pack("{s:s,s:O}", "type", "init_ok", "in_reply_to", json_object_get(body, "msg_id")));
    if (push_handler(state, "on_start"))
        lua_call(state, 1, 0);
}

static int handle(lua_State *state)
{
    struct lua_node *node = node_of(state);
    const struct parcel *parcel = node->run->handed;
    json_t *body = json_object_get(parcel->message, "body");
    lua_rawgeti(state, LUA_REGISTRYINDEX, node->self);
    if (parcel->serial == node->run->nodes[node->place].greeting) {
        initialise(state, parcel, body);
        return 0;
    }
    const char *name = parcel->from == NOBODY ? "on_timer" : lua_pushfstring(state, "on_%s", json_type_name(body));
    if (!push_handler(state, name) && (parcel->from == NOBODY || !push_handler(state, "on_message")))
        return luaL_error(state, "the node has no function %s", name);
    if (parcel->from == NOBODY) {
        lua_pushstring(state, parcel->line);
        lua_pushnil(state);
    } else {
        json_push_lua(state, json_object_get(parcel->message, "src"));
        json_push_lua(state, body);
    }
    lua_call(state, 3, 0);
    return 0;
}

/* The file's main function is on the stack. */
static int begin(lua_State *state)
{
    lua_call(state, 0, 1);
    if (!lua_istable(state, 1))
        return luaL_error(state, "the file must return the table of its handlers");
    if (lua_getfield(state, 1, "messages") != LUA_TNIL && lua_getfield(state, 1, "requests") != LUA_TNIL)
        return luaL_error(state, "this file is a protocol, which `lockstep sim` takes without --bin");
    for (const luaL_Reg *method = methods; method->name != NULL; method++, lua_settop(state, 1))
        if (lua_getfield(state, 1, method->name) != LUA_TNIL)
            return luaL_error(state, "every node has the method `%s`; give your own another name", method->name);
    luaL_setfuncs(state, methods, 0);
    node_of(state)->self = luaL_ref(state, LUA_REGISTRYINDEX);
    return 0;
}

/* Calls what is on the stack. */
static bool call(struct lua_node *node, int arguments)
{
    char why[WHY_SIZE];
    int results;
    node->lua.steps_left = STEPS_MAX;
    const char *error = scenario_lua_resume(&node->lua, node->lua.state, arguments, &results, why, sizeof why);
    if (error != NULL && !node->run->nodes[node->place].is_dying) /* else it has crashed before it got there */
        run_fail(node->run, node->place, "n%u has failed: %.600s\n  it got%s: %.600s", node->place + 1, error,
                 node->run->handed != NULL && node->run->handed->from == NOBODY ? " the timer" : "",
                 node->run->handed != NULL ? node->run->handed->line : "nothing yet");
    return error == NULL;
}

static bool start(struct run *run, uint32_t place)
{
    char why[WHY_SIZE];
    struct heap *heap = heap_create_system(((size_t)MEMORY_MIB_MAX << 20) + SCENARIO_LUA_SLACK);
    struct lua_node *node = heap != NULL ? heap_alloc_zero(heap, sizeof *node) : NULL;
    if (node == NULL || !scenario_lua_open(&node->lua, heap, (size_t)MEMORY_MIB_MAX << 20, STEPS_MAX)) {
        run_fail(run, NOBODY, "There is no memory for %u nodes in Lua.", place + 1);
        return false;
    }
    run->nodes[place].lua = node;
    node->run = run;
    node->place = place;
    node->lua.context = node;
    node->lua.print = print_line;
    random_seed(&node->dice, node_seed(run, place));
    json_open_lua(node->lua.state);
    scenario_lua_open_extras(node->lua.state);
    lua_pushcfunction(node->lua.state, begin);
    if (scenario_lua_load(&node->lua, node->lua.state, run->options->words[0], why, sizeof why))
        return call(node, 1);
    run_fail(run, NOBODY, "%s", why);
    return false;
}

static void stop(struct run *run, uint32_t place)
{
    struct lua_node *node = run->nodes[place].lua;
    if (node != NULL)
        heap_destroy_system(node->lua.heap);
    run->nodes[place].lua = NULL;
}

static void hand(struct run *run, const struct parcel *parcel)
{
    struct lua_node *node = run->nodes[parcel->to].lua;
    lua_pushcfunction(node->lua.state, handle);
    (void)call(node, 0);
}

const struct node_host lua_host = {.start = start, .kill = stop, .hand = hand};
