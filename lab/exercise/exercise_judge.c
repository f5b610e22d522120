/* Tells an exercise's judge what clients and the network see of a run (exercise.h).
 *
 * An answer is told when the node lets it go, which is after the write that it waits for. The client may have given up
 * by then, but a more patient one would have heard it. A node's messages to itself are not told. */
#include <lauxlib.h>
#include <string.h>

#include "base/array.h"
#include "base/number.h"
#include "base/panic.h"
#include "base/time.h"
#include "contract/command.h"
#include "contract/header.h"
#include "lab/exercise/exercise_internal.h"
#include "lab/scenario/scenario_stage.h"

#define THREAD "thread" /* in the registry */

enum { ANSWER_SIZE = 64 };

struct request {
    uint32_t node;
    uint64_t number;
    const struct service_command *command; /* NULL until the step that brings it is over */
    int64_t value;
    bool told, refused;
    uint64_t after; /* the position that its answer waits for */
    uint8_t answer[ANSWER_SIZE];
    size_t answer_size; /* 0: it has none yet */
};

struct node {
    struct random random; /* as it was when the node started */
    uint64_t stored, highest_number;
};

/* Only one run is under way in a process. */
static struct judging {
    struct exercise *exercise;
    struct world *const *world;
    uint32_t node_count;
    lua_State *thread; /* between calls, its stack has only the table that `judge` returned */
    bool begun;
    int64_t healed_ns; /* 0: not yet */
    struct node nodes[WORLD_MEMBERS_MAX];
    struct request *requests; /* that are open */
    uint32_t request_count, request_capacity;
    char broken[OWN_SENTENCE_SIZE];
} run;

/* ---- what the judge may call ---- */

static uint32_t take_place(lua_State *state)
{
    lua_Integer node = luaL_checkinteger(state, 1);
    luaL_argcheck(state, node >= 1 && node <= run.node_count, 1, "there is no such node");
    return (uint32_t)node - 1;
}

static int run_require(lua_State *state)
{
    if (lua_toboolean(state, 1))
        return 0;
    lua_getglobal(state, "string");
    lua_getfield(state, -1, "format");
    lua_replace(state, 1);
    lua_pop(state, 1);
    lua_call(state, lua_gettop(state) - 1, 1);
    snprintf(run.broken, sizeof run.broken, "%s", lua_tostring(state, -1));
    return lua_error(state);
}

static int run_now(lua_State *state)
{
    lua_pushinteger(state, world_now_ns(*run.world) / NS_PER_MS);
    return 1;
}

static int run_healed(lua_State *state)
{
    lua_pushinteger(state, run.healed_ns / NS_PER_MS);
    return run.healed_ns != 0;
}

static int run_is_up(lua_State *state)
{
    lua_pushboolean(state, world_is_up(*run.world, take_place(state)));
    return 1;
}

static int run_first_random(lua_State *state)
{
    struct random random = run.nodes[take_place(state)].random;
    lua_Integer count = luaL_checkinteger(state, 2);
    luaL_argcheck(state, count >= 1, 2, "it must be at least 1");
    lua_pushinteger(state, (lua_Integer)random_below(&random, (uint64_t)count));
    return 1;
}

/* ---- calling the judge ---- */

/* Calls the function below so many arguments, on a stack that has nothing else. Returns the number of its results. */
static int call(lua_State *thread, int arguments)
{
    char why[OWN_SENTENCE_SIZE];
    int results = 0;
    run.exercise->lua.steps_left = run.exercise->lua.steps_max;
    const char *error = scenario_lua_resume(&run.exercise->lua, thread, arguments, &results, why, sizeof why);
    if (error != nullptr && run.broken[0] == '\0')
        snprintf(run.broken, sizeof run.broken, "JUDGE the exercise's judge has failed: %.180s", error);
    return error == nullptr ? results : 0;
}

static void begin_judge(void)
{
    static const luaL_Reg functions[] = {{"require", run_require},           {"now", run_now},
                                         {"healed", run_healed},             {"is_up", run_is_up},
                                         {"first_random", run_first_random}, {nullptr, nullptr}};
    lua_State *thread = run.thread;
    run.begun = true;
    lua_getfield(thread, LUA_REGISTRYINDEX, EXERCISE_TABLE);
    lua_getfield(thread, 1, "judge");
    lua_remove(thread, 1);
    luaL_newlib(thread, functions);
    lua_pushinteger(thread, run.node_count);
    lua_setfield(thread, -2, "nodes");
    if ((call(thread, 1) != 1 || !lua_istable(thread, 1)) && run.broken[0] == '\0')
        snprintf(run.broken, sizeof run.broken, "JUDGE the exercise's judge must return a table of functions");
}

/* False if the judge does not listen to this. Otherwise the caller pushes the arguments, and calls tell(). */
static bool listens(const char *name)
{
    if (run.healed_ns == 0 && world_is_healed(*run.world))
        run.healed_ns = world_now_ns(*run.world);
    if (!run.begun)
        begin_judge();
    if (run.broken[0] != '\0')
        return false;
    if (lua_getfield(run.thread, 1, name) != LUA_TNIL)
        return true;
    lua_pop(run.thread, 1);
    return false;
}

static void tell(void)
{
    (void)call(run.thread, lua_gettop(run.thread) - 2);
    if (run.broken[0] == '\0')
        lua_settop(run.thread, 1);
}

/* For what is found outside a step. */
static void report(void)
{
    if (run.broken[0] != '\0')
        world_violate_tagged(*run.world, run.broken);
}

/* ---- messages ---- */

static void tell_message(const char *name, uint32_t from, uint32_t to, const struct message_type *type,
                         const uint8_t *body)
{
    if (from == to || !listens(name))
        return;
    lua_pushinteger(run.thread, from);
    lua_pushinteger(run.thread, to);
    lua_createtable(run.thread, 0, (int)type->field_count + 1);
    for (const struct field *field = type->fields; field < type->fields + type->field_count; field++) {
        int64_t number;
        if (field->kind != FIELD_I64)
            continue;
        memcpy(&number, body + field->offset, sizeof number);
        lua_pushinteger(run.thread, number);
        lua_setfield(run.thread, -2, field->name);
    }
    lua_pushstring(run.thread, type->name);
    lua_setfield(run.thread, -2, "type");
    tell();
}

static void on_sent(void *, uint32_t place, uint32_t to, struct span message)
{
    alignas(uint64_t) uint8_t body[MESSAGE_STRUCT_SIZE_MAX];
    struct header header;
    header_decode(message.data, &header);
    const struct message_table *table = &run.exercise->solution->protocol.messages;
    if (header.kind != HEADER_MESSAGE || header.group != 0 || header.slot != 0 || header.type >= table->count ||
        !message_decode(&table->types[header.type], span_of(message.data + HEADER_SIZE, message.size - HEADER_SIZE),
                        body))
        return;
    tell_message("sent", place + 1, to, &table->types[header.type], body);
    report();
}

/* ---- requests and answers ---- */

static struct request *request_of(uint32_t node, uint64_t number)
{
    for (uint32_t i = 0; i < run.request_count; i++)
        if (run.requests[i].node == node && run.requests[i].number == number)
            return &run.requests[i];
    invariant(array_append(run.exercise->lua.heap, &run.requests, &run.request_count, &run.request_capacity,
                           (struct request){.node = node, .number = number}),
              "the judge has room for the open requests");
    return &run.requests[run.request_count - 1];
}

/* Effects come before the event of their step, so an answer can precede its request. */
static void on_effect(void *, uint32_t place, const struct effect *effect)
{
    const struct effect_reply *reply = &effect->reply;
    for (uint32_t i = 0; effect->kind == EFFECT_REPLY && i < reply->count; i++) {
        struct request *request = request_of(place + 1, reply->first_number + i);
        request->refused = reply->kind != REPLY_ANSWER;
        request->after = reply->after;
        request->answer_size = reply->bytes.size < ANSWER_SIZE ? reply->bytes.size : ANSWER_SIZE;
        if (request->answer_size > 0)
            memcpy(request->answer, reply->bytes.data, request->answer_size);
    }
}

static void take_requests(uint32_t place, const struct event_request *event)
{
    struct bundle bundle;
    struct command command;
    struct span word;
    if (!bundle_open(event->bytes, &bundle))
        return;
    for (uint64_t number = event->first_number; command_next(&bundle.commands, &command); number++) {
        const struct service_command *kind = run.exercise->solution->service.commands;
        while (kind->name != nullptr && kind->op != command.op)
            kind++;
        if (number <= run.nodes[place].highest_number || kind->name == nullptr)
            continue;
        run.nodes[place].highest_number = number;
        struct request *request = request_of(place + 1, number);
        request->command = kind;
        if (argument_next(&command.arguments, &word))
            (void)number_parse_i64(word, &request->value);
    }
}

static void tell_request(const char *name, const struct request *request, bool with_answer)
{
    if (!listens(name))
        return;
    lua_pushinteger(run.thread, request->node);
    lua_pushstring(run.thread, request->command->name);
    lua_pushinteger(run.thread, request->value);
    if (with_answer)
        stage_push_answer(run.thread, span_of(request->answer, request->answer_size), &(size_t){0});
    tell();
}

/* Tells of the node's new requests and of the answers that have left. Forgets what is over, or with `down` all. */
static void settle_requests(uint32_t place, bool down)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < run.request_count; i++) {
        struct request request = run.requests[i];
        if (request.node == place + 1) {
            if (down || request.refused || request.command == nullptr)
                continue;
            if (!request.told)
                tell_request("asked", &request, false);
            request.told = true;
            if (request.answer_size > 0 && request.after <= run.nodes[place].stored) {
                tell_request("answered", &request, true);
                continue;
            }
        }
        run.requests[kept++] = request;
    }
    run.request_count = kept;
}

/* ---- nodes ---- */

static void on_started(void *, uint32_t place, const struct group_spec *, void *member, void *)
{
    run.nodes[place] = (struct node){.random = ((const struct own_member *)member)->random};
}

static void on_stopped(void *, uint32_t place)
{
    settle_requests(place, true);
}

static const char *on_stepped(void *, uint32_t place, const struct event *event)
{
    struct node *node = &run.nodes[place];
    if (event->kind == EVENT_START)
        node->stored = event->start.position;
    else if (event->kind == EVENT_STORED && event->stored.position > node->stored)
        node->stored = event->stored.position;
    else if (event->kind == EVENT_REQUEST)
        take_requests(place, &event->request);
    else if (event->kind == EVENT_MESSAGE)
        tell_message("received", event->message.from.node, place + 1,
                     &run.exercise->solution->protocol.messages.types[event->message.type], event->message.body);
    settle_requests(place, false);
    return run.broken[0] != '\0' ? run.broken : nullptr;
}

/* ---- a run ---- */

struct world_watch exercise_judge_begin(const struct world_options *options, struct world *const *world)
{
    if (run.exercise != nullptr)
        heap_free(run.exercise->lua.heap, run.requests);
    run =
        (struct judging){.exercise = exercise_of(options->protocol), .world = world, .node_count = options->node_count};
    lua_State *state = run.exercise->lua.state;
    run.thread = lua_newthread(state);
    lua_setfield(state, LUA_REGISTRYINDEX, THREAD);
    return (struct world_watch){
        .started = on_started, .stopped = on_stopped, .effect = on_effect, .stepped = on_stepped, .sent = on_sent};
}

void exercise_judge_finish(void)
{
    if (listens("ended"))
        tell();
    report();
}
