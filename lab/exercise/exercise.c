/* Finds the scenario of a solution, and reads its `exercise { … }` (exercise.h).
 *
 * The script runs here in a Lua of its own, up to that statement, and again in each run of the scenario. So the judge
 * shares no variable with the script. */
#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>

#include "base/heap_system.h"
#include "base/utf8.h"
#include "lab/exercise/exercise_internal.h"
#include "lab/scenario/scenario.h"

enum { JUDGE_MEMORY_BYTES = 16 << 20 };

static struct exercise *attached;

struct exercise *exercise_of(const struct protocol *protocol)
{
    struct exercise *exercise = attached;
    while (exercise != nullptr && &exercise->solution->protocol != protocol)
        exercise = exercise->next;
    return exercise;
}

const char *exercise_scenario(const struct protocol *protocol)
{
    const struct exercise *exercise = exercise_of(protocol);
    return exercise != nullptr ? exercise->scenario : nullptr;
}

bool exercise_has_judge(const struct protocol *protocol)
{
    const struct exercise *exercise = exercise_of(protocol);
    return exercise != nullptr && exercise->lua.state != nullptr;
}

/* ---- finding ---- */

/* The file beside a protocol may be anything, such as the same protocol in Lua. So its text decides whether it is run.
 * Returns whether it is about that protocol. */
static bool find_scenario(const char *path, char scenario[PATH_MAX], bool *has_judge)
{
    const char *ending = strrchr(path, '.'), *slash = strrchr(path, '/'), *name = slash != nullptr ? slash + 1 : path;
    char subject[NAME_MAX + 8], *line = nullptr;
    if (strcmp(ending, ".c") != 0)
        ending = strstr(name, OWN_LUA_ENDING);
    if (ending == nullptr || snprintf(scenario, PATH_MAX, "%.*s.lua", (int)(ending - path), path) >= PATH_MAX)
        return false;
    snprintf(subject, sizeof subject, "\"./%.*s\"", (int)(ending - name), name);
    FILE *in = fopen(scenario, "r");
    if (in == nullptr)
        return false;
    bool about = false;
    for (size_t room = 0; getline(&line, &room, in) > 0;) {
        const char *text = line + utf8_mark_size(span_string(line));
        char brace = 0;
        about |= strstr(text, subject) != nullptr;
        *has_judge |= sscanf(text, " exercise %c", &brace) == 1 && (brace == '{' || brace == '(');
    }
    free(line);
    fclose(in);
    return about || *has_judge;
}

/* ---- the names that the solution must keep ---- */

/* The entry "VOTE yes" has the name VOTE. */
static bool has_name(const char *entry, const char *name)
{
    return strcspn(entry, " ") == strlen(name) && strncmp(entry, name, strlen(name)) == 0;
}

static bool has_number(const struct message_type *type, const char *name)
{
    for (uint32_t i = 0; i < type->field_count; i++)
        if (type->fields[i].kind == FIELD_I64 && has_name(name, type->fields[i].name))
            return true;
    return false;
}

static bool has_message(const struct own *own, const char *entry)
{
    const struct message_table *table = &own->protocol.messages;
    for (const struct message_type *type = table->types; type < table->types + table->count; type++) {
        bool fits = has_name(entry, type->name);
        for (const char *blank = strchr(entry, ' '); fits && blank != nullptr; blank = strchr(blank + 1, ' '))
            fits = has_number(type, blank + 1);
        if (fits)
            return true;
    }
    return false;
}

static bool has_request(const struct own *own, const char *entry)
{
    for (const struct service_command *command = own->service.commands; command->name != nullptr; command++)
        if (has_name(entry, command->name))
            return strcmp(own->commands.forms[command - own->service.commands],
                          strchr(entry, ' ') != nullptr ? (const char[]){OWN_FORM_NUMBER, 0} : "") == 0;
    return false;
}

/* A message of another name would escape the scenario's faults and counts. Further fields do no harm. */
static void compare_list(lua_State *state, struct own *own, const char *list, uint32_t declared,
                         bool (*has)(const struct own *own, const char *entry))
{
    if (lua_getfield(state, 1, list) != LUA_TTABLE)
        luaL_error(state, "exercise wants a list of %s", list);
    lua_Integer count = luaL_len(state, -1);
    for (lua_Integer i = 1; i <= count && own->why[0] == '\0'; i++) {
        if (lua_geti(state, -1, i) != LUA_TSTRING)
            luaL_error(state, "the %s of an exercise are texts such as \"NAME value\"", list);
        if (!has(own, lua_tostring(state, -1)))
            own_refuse(own->why, own->name, "its exercise needs \"%.80s\" in .%s, as in the skeleton",
                       lua_tostring(state, -1), list);
        lua_pop(state, 1);
    }
    if (own->why[0] == '\0' && declared != count)
        own_refuse(own->why, own->name, "it has %u %s, but its exercise allows only the skeleton's %lld", declared,
                   list, (long long)count);
}

/* ---- reading ---- */

static int word_ignored(lua_State *)
{
    return 0;
}

static int word_exercise(lua_State *state)
{
    static const char *const entries[] = {"messages", "requests", "faults", "dead", "judge", nullptr};
    struct own *own = lua_touserdata(state, lua_upvalueindex(1));
    struct exercise *exercise = scenario_lua_of(state)->context;
    luaL_checktype(state, 1, LUA_TTABLE);
    for (lua_pushnil(state); scenario_lua_next(state, 1); lua_pop(state, 1)) {
        const char *name = lua_type(state, -2) == LUA_TSTRING ? lua_tostring(state, -2) : "", *const *entry = entries;
        while (*entry != nullptr && strcmp(*entry, name) != 0)
            entry++;
        if (*entry == nullptr)
            luaL_error(state, "exercise has no '%s'; it has messages, requests, faults, dead and judge", name);
    }
    compare_list(state, own, "messages", own->protocol.messages.count, has_message);
    compare_list(state, own, "requests", own->command_count, has_request);
    if (lua_getfield(state, 1, "judge") != LUA_TFUNCTION || lua_getfield(state, 1, "faults") != LUA_TSTRING)
        luaL_error(state, "exercise wants a function `judge`, and `faults` such as \"crash,loss\"");
    exercise->code = *own->code;
    exercise->code.faults = lua_tostring(state, -1); /* the table keeps it alive */
    if (lua_getfield(state, 1, "dead") != LUA_TNIL && !lua_isinteger(state, -1))
        luaL_error(state, "the `dead` of an exercise is a number of nodes");
    exercise->code.dead = (int)lua_tointeger(state, -1);
    own->code = &exercise->code;
    lua_settop(state, 1);
    lua_setfield(state, LUA_REGISTRYINDEX, EXERCISE_TABLE);
    return lua_yield(state, 0);
}

static bool read_table(struct exercise *exercise, struct own *own)
{
    struct scenario_lua *lua = &exercise->lua;
    struct heap *heap = heap_create_sparse(JUDGE_MEMORY_BYTES + SCENARIO_LUA_SLACK);
    char why[OWN_WHY_SIZE];
    if (heap == nullptr || !scenario_lua_open(lua, heap, JUDGE_MEMORY_BYTES, SCENARIO_STEPS_MAX))
        return own_refuse(own->why, exercise->scenario, "there is no memory for its judge");
    lua->context = exercise;
    lua_register(lua->state, "scenario", word_ignored);
    lua_pushlightuserdata(lua->state, own);
    lua_pushcclosure(lua->state, word_exercise, 1);
    lua_setglobal(lua->state, "exercise");
    lua_State *thread = lua_newthread(lua->state);
    int results;
    const char *error = scenario_lua_load(lua, thread, exercise->scenario, why, sizeof why)
                            ? scenario_lua_resume(lua, thread, 0, &results, why, sizeof why)
                            : why;
    if (error != nullptr)
        snprintf(own->why, sizeof own->why, "%s", error);
    else if (lua_status(thread) != LUA_YIELD)
        own_refuse(own->why, exercise->scenario, "it ends without calling `exercise`");
    return own->why[0] == '\0';
}

bool exercise_attach(struct own *own, const char *path)
{
    struct exercise found = {.solution = own, .next = attached};
    bool has_judge = false;
    if (!find_scenario(path, found.scenario, &has_judge))
        return true;
    struct exercise *exercise = malloc(sizeof *exercise);
    if (exercise == nullptr)
        return own_refuse(own->why, path, "there is no memory to load it");
    *exercise = found;
    attached = exercise;
    return !has_judge || read_table(exercise, own);
}
