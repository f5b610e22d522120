/* Scenarios for programs (program.h): the Lua of other scenarios, with the verbs of program_deeds.c and those here. A
 * call that waits runs the laboratory until it is over. Once a run is wrong, the next call ends the script. */
#include <stdlib.h>

#include "base/compare.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/program/program_json.h"
#include "lab/program/program_run.h"
#include "lab/scenario/scenario_lua.h"
#include "lab/scenario/scenario_time.h"

enum { MEMORY_MIB_MAX = 64, STEPS_MAX = 200000000, WAIT_S = 10, HOURS_MAX = 24, WHY_SIZE = 800 };

struct script {
    struct scenario_lua lua;
    const struct program_options *options;
    struct run *run;              /* that is under way */
    struct program_result result; /* of the last that has ended */
    uint32_t run_count;
    json_t *held; /* the arguments of the present call, which an error would lose */
    char models[128];
};

static struct script *script_of(lua_State *state)
{
    return scenario_lua_of(state)->context;
}

static struct run *run_of(lua_State *state)
{
    struct run *run = script_of(state)->run;
    if (run == NULL)
        luaL_error(state, "a run begins with group { ... }");
    else if (run->verdict != PROGRAM_OK)
        luaL_error(state, "the run has ended");
    return run;
}

static json_t *hold(lua_State *state, json_t *value)
{
    json_decref(script_of(state)->held);
    return script_of(state)->held = value;
}

/* ---- runs ---- */

static void end_run(struct script *script)
{
    if (script->run == NULL)
        return;
    program_result_free(&script->result);
    script->result = run_end(script->run);
    script->run = NULL;
}

static void set_option(lua_State *state, struct program_options *options, const char *name, const json_t *value)
{
    char spelt[64], why[300];
    snprintf(spelt, sizeof spelt, "%s", name);
    for (char *at = spelt; (at = strchr(at, '_')) != NULL;)
        *at = '-';
    const struct option *option = options->table;
    while (option->name != NULL && strcmp(option->name, spelt) != 0 &&
           (option->also == NULL || strcmp(option->also, spelt) != 0))
        option++;
    if (option->name == NULL || option->offset < offsetof(struct program_options, workload) ||
        option->offset >= offsetof(struct program_options, table))
        luaL_error(state, "group has no field `%s`; it takes `title`, and options such as `nodes` and `latency_dist`",
                   name);
    else if (!option_set(options, option, json_is_string(value) ? json_string_value(value) : json_text(value), why,
                         sizeof why))
        luaL_error(state, "`%s` takes %s", name, why);
}

static int group(lua_State *state)
{
    struct script *script = script_of(state);
    struct program_options options = *script->options;
    const char *name;
    json_t *value;
    luaL_checktype(state, 1, LUA_TTABLE);
    end_run(script);
    if (script->result.verdict != PROGRAM_OK)
        return luaL_error(state, "the run has ended");
    json_t *fields = hold(state, json_from_lua(state, 1));
    json_object_foreach (fields, name, value)
        if (strcmp(name, "title") != 0)
            set_option(state, &options, name, value);
    if (options.workload == PROGRAM_UNSET)
        return luaL_error(state, "group needs a `workload`, unless the command line has --workload");
    if (options.workload == PROGRAM_RAFT && options.node_count == 1)
        return luaL_error(state, PROGRAM_RAFT_ALONE);
    snprintf(script->models, sizeof script->models, "%s", options.models);
    options.models = script->models;
    const char *title = json_string_value(json_object_get(fields, "title"));
    script->run = run_begin(&options, title != NULL ? title : "", true);
    script->run_count++;
    (void)run_of(state);
    return 0;
}

/* ---- deeds ---- */

/* Upvalue: the verb. */
static int act(lua_State *state)
{
    struct run *run = run_of(state);
    enum verb verb = (enum verb)lua_tointeger(state, lua_upvalueindex(1));
    json_t *arguments = hold(state, json_array());
    uint32_t number;
    while (lua_gettop(state) > 0 && lua_isnil(state, -1))
        lua_pop(state, 1);
    for (int at = 1; at <= lua_gettop(state); at++)
        json_array_append_new(arguments, json_from_lua(state, at));
    if (verb == VERB_STALL && !run->options->is_virtual)
        return luaL_error(state, "stall needs a program with a kit");
    const char *wrong = deed_do(run, verb, json_incref(arguments), &number);
    if (wrong != NULL)
        return luaL_error(state, "%s takes %s", verb_names[verb], wrong);
    lua_pushinteger(state, number);
    return 1;
}

/* ---- waiting and looking ---- */

static int64_t time_after(lua_State *state, int at)
{
    int64_t time_ns = WAIT_S * NS_PER_S;
    if (!lua_isnoneornil(state, at) && (!scenario_time_parse(span_string(luaL_checkstring(state, at)), &time_ns) ||
                                        time_ns > HOURS_MAX * 3600 * NS_PER_S))
        luaL_argerror(state, at, "it must be a time such as \"200ms\", of at most 24 hours");
    return run_of(state)->now_ns + time_ns;
}

struct search {
    json_t *pattern;
    size_t next; /* of the run's messages */
};

static bool is_found(struct run *run, void *context)
{
    struct search *search = context;
    for (json_t *sent; (sent = json_array_get(run->messages, search->next)) != NULL; search->next++)
        if (pattern_matches(run, search->pattern, (uint32_t)json_integer_value(json_array_get(sent, 0)),
                            (uint32_t)json_integer_value(json_array_get(sent, 1)), json_array_get(sent, 2)))
            return true;
    return false;
}

static json_t *pattern_at(lua_State *state, int at)
{
    json_t *pattern = hold(state, json_from_lua(state, at));
    if (pattern_check(run_of(state), pattern) != NULL)
        luaL_argerror(state, at, lua_pushfstring(state, "it must be %s", pattern_check(run_of(state), pattern)));
    return pattern;
}

static void push_message(lua_State *state, const struct run *run, size_t place)
{
    json_t *sent = json_array_get(run->messages, place);
    json_push_lua(state, json_array_get(sent, 2));
    for (size_t end = 0; end < 2; end++) {
        uint32_t who = (uint32_t)json_integer_value(json_array_get(sent, end));
        if (place_is_node(run, who))
            lua_pushinteger(state, who + 1);
        else
            lua_pushliteral(state, "client");
        lua_setfield(state, -2, end == 0 ? "src" : "dest");
    }
}

static int fail(lua_State *state, const char *sentence)
{
    struct run *run = run_of(state);
    int level = 1;
    while (lua_getstack(state, level + 1, &(lua_Debug){0}))
        level++;
    luaL_where(state, level); /* the script's own line, and not that of a function which it has called */
    run_fail(run, NOBODY, "%s\n  expected at %.*s", sentence, (int)beyond(lua_rawlen(state, -1), 2),
             lua_tostring(state, -1));
    return luaL_error(state, "the run has ended");
}

static int wait_for(lua_State *state)
{
    struct run *run = run_of(state);
    if (!lua_istable(state, 1)) {
        luaL_checkstring(state, 1);
        (void)run_until(run, time_after(state, 1), NULL, NULL);
        (void)run_of(state);
        return 0;
    }
    struct search search = {pattern_at(state, 1), json_array_size(run->messages)};
    bool is_limited = !lua_isnoneornil(state, 2), has_come = run_until(run, time_after(state, 2), is_found, &search);
    (void)run_of(state);
    if (!has_come && !is_limited)
        return fail(state, lua_pushfstring(state, "No message like %s was sent within %d s.", json_text(search.pattern),
                                           WAIT_S));
    if (has_come)
        push_message(state, run, search.next);
    return has_come;
}

static int sent(lua_State *state)
{
    struct run *run = run_of(state);
    lua_Integer count = 0;
    struct search search = {pattern_at(state, 1), 0};
    for (lua_newtable(state); is_found(run, &search); search.next++) {
        push_message(state, run, search.next);
        lua_rawseti(state, -2, ++count);
    }
    return 1;
}

static bool has_ended(struct run *run, void *number)
{
    return run->operations[*(lua_Integer *)number - 1].outcome != OUTCOME_OPEN;
}

static int answer(lua_State *state)
{
    struct run *run = run_of(state);
    lua_Integer number = luaL_checkinteger(state, 1);
    luaL_argcheck(state, number >= 1 && number <= run->operation_count, 1, "it must be what ask has returned");
    (void)run_until(run, lua_isnoneornil(state, 2) ? INT64_MAX : time_after(state, 2), has_ended, &number);
    json_push_lua(state, run_of(state)->operations[number - 1].reply);
    return 1;
}

static int expect(lua_State *state)
{
    const char *sentence = luaL_checkstring(state, 2);
    lua_settop(state, 2);
    if (!lua_toboolean(state, 1))
        return fail(state, sentence);
    lua_settop(state, 1);
    return 1;
}

static int now(lua_State *state)
{
    lua_pushinteger(state, run_of(state)->now_ns / NS_PER_MS);
    return 1;
}

static int stored(lua_State *state)
{
    struct run *run = run_of(state);
    lua_Integer node = luaL_checkinteger(state, 1);
    luaL_argcheck(state, node >= 1 && node <= run->node_count, 1, "it must be the number of a node");
    lua_pushinteger(state, (lua_Integer)json_dumpb(run->nodes[node - 1].stored, NULL, 0, JSON_COMPACT));
    return 1;
}

static void print_line(void *context, const char *text, size_t size)
{
    const struct script *script = context;
    fprintf(script->run != NULL ? script->run->out : stdout, "%.*s\n", (int)size, text);
}

/* ---- the script ---- */

static void define(lua_State *state, const struct program_options *options)
{
    static const luaL_Reg calls[] = {{"group", group},   {"wait", wait_for}, {"sent", sent},     {"answer", answer},
                                     {"expect", expect}, {"now", now},       {"stored", stored}, {NULL, NULL}};
    json_open_lua(state);
    lua_pushglobaltable(state);
    luaL_setfuncs(state, calls, 0);
    lua_pop(state, 1);
    for (int verb = 0; verb < VERBS; verb++) {
        lua_pushinteger(state, verb);
        lua_pushcclosure(state, act, 1);
        lua_setglobal(state, verb_names[verb]);
    }
    lua_pushinteger(state, options->stage);
    lua_setglobal(state, "stage");
}

struct program_result program_script(const struct program_options *options, const char *path)
{
    struct script script = {.options = options};
    struct heap *heap = heap_create_system(((size_t)MEMORY_MIB_MAX << 20) + SCENARIO_LUA_SLACK);
    char why[WHY_SIZE];
    int results;
    invariant(heap != NULL && scenario_lua_open(&script.lua, heap, (size_t)MEMORY_MIB_MAX << 20, STEPS_MAX),
              "PROGRAM there is memory for a script");
    lua_State *state = script.lua.state;
    script.lua.context = &script;
    script.lua.print = print_line;
    define(state, options);
    const char *error = !scenario_lua_load(&script.lua, state, path, why, sizeof why)
                            ? why
                            : scenario_lua_resume(&script.lua, state, 0, &results, why, sizeof why);
    if (error == NULL && script.run_count == 0)
        error = "it has no run; one begins with group { ... }";
    bool is_mistake = error != NULL && (script.run != NULL ? script.run->verdict : script.result.verdict) == PROGRAM_OK;
    if (is_mistake && script.run != NULL)
        script.run->verdict = PROGRAM_INTERRUPTED;
    end_run(&script);
    if (is_mistake) {
        program_result_free(&script.result);
        script.result.verdict = PROGRAM_UNDECIDED;
        script.result.report = text_of("undecided: the scenario has a mistake: %s\n", error);
    }
    script.result.run_count = script.run_count;
    script.result.options.models = options->models;
    json_decref(script.held);
    heap_destroy_system(heap);
    return script.result;
}
