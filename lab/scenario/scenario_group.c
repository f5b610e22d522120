/* group { … }: what a run is like, read into the options of the world. */
#include <limits.h>
#include <string.h>

#include <lauxlib.h>

#include "base/time.h"
#include "lab/exercise/exercise.h"
#include "lab/own/own.h"
#include "lab/search/mutants.h"
#include "lab/scenario/scenario_stage.h"
#include "protocol/detect/detector.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "service/registry.h"

enum { RUN_S = 60, GROUPS_MAX = 3 /* that a script may create */ };

/* A relative path begins at the script's folder. */
static const struct protocol *take_file(lua_State *state, const char *name)
{
    const char *script = stage_of(state)->options->path, *slash = strrchr(script, '/');
    const struct protocol *solution = stage_of(state)->options->solution;
    char path[2 * PATH_MAX], why[OWN_WHY_SIZE];
    if (solution != NULL && strncmp(name, "./", 2) == 0 && strchr(name + 2, '.') == NULL)
        return solution;
    snprintf(path, sizeof path, "%.*s%s", slash != NULL && name[0] != '/' ? (int)(slash + 1 - script) : 0, script,
             name);
    const struct protocol *protocol = own_load(path, why);
    if (protocol == NULL)
        luaL_error(state, "%s", why);
    return protocol;
}

static const struct protocol *take_protocol(lua_State *state, const char *name)
{
    const struct protocol *protocol = own_is_file(name) ? take_file(state, name) : protocol_find(name);
    if (protocol != NULL)
        return protocol;
    luaL_Buffer list;
    luaL_buffinit(state, &list);
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++) {
        luaL_addchar(&list, ' ');
        luaL_addstring(&list, (*at)->name);
    }
    luaL_pushresult(&list);
    luaL_error(state, "there is no protocol '%s'; there are%s", name, lua_tostring(state, -1));
    return NULL;
}

static void take_break(lua_State *state, struct world_options *options, const char *name)
{
    const struct protocol *protocol = options->protocol;
    struct mutant mutant;
    if (mutant_find(protocol, name, &mutant)) {
        mutant_apply(&mutant, options);
        return;
    }
    luaL_Buffer list;
    luaL_buffinit(state, &list);
    for (uint32_t place = 0; mutant_at(protocol, place, &mutant); place++) {
        luaL_addchar(&list, ' ');
        luaL_addstring(&list, mutant.rule);
    }
    luaL_pushresult(&list);
    luaL_error(state, "%s has no rule '%s' to switch off; it has%s", protocol->name, name, lua_tostring(state, -1));
}

static void take_breaks(lua_State *state, struct world_options *options)
{
    if (!lua_istable(state, -1))
        luaL_error(state, "breaks is a list of rules: { \"vote-not-stored\" }");
    for (lua_Integer i = 1; lua_rawgeti(state, -1, i) != LUA_TNIL; i++) {
        take_break(state, options, luaL_checkstring(state, -1));
        lua_pop(state, 1);
    }
    lua_pop(state, 1);
}

static void take_elections(lua_State *state, struct stage *stage)
{
    luaL_checktype(state, -1, LUA_TTABLE);
    memset(stage->next_elections_ns, 0, sizeof stage->next_elections_ns);
    for (lua_pushnil(state); scenario_lua_next(state, -2); lua_pop(state, 1)) {
        lua_Integer node = lua_isinteger(state, -2) ? lua_tointeger(state, -2) : 0;
        if (node < 1 || node > (lua_Integer)stage->next.node_count)
            luaL_error(state, "elections gives each node its time: { \"100ms\", \"300ms\" } or { [3] = \"100ms\" }");
        stage->next_elections_ns[node - 1] = stage_take_time(state, -1);
        if (stage->next_elections_ns[node - 1] > NS_PER_S * 3600 * 24 * 365 * 10)
            luaL_error(state, "an election timeout is at most ten years");
    }
    stage->next.election_timeouts_ns = stage->elections_ns;
}

static uint32_t take_count(lua_State *state, const char *name, lua_Integer least, lua_Integer most)
{
    lua_Integer value = lua_isinteger(state, -1) ? lua_tointeger(state, -1) : least - 1;
    if (value < least || value > most)
        luaL_error(state, "%s must be a number from %I to %I", name, (LUAI_UACINT)least, (LUAI_UACINT)most);
    return (uint32_t)value;
}

static int64_t take_positive_time(lua_State *state, const char *name)
{
    int64_t time_ns = stage_take_time(state, -1);
    if (time_ns <= 0 || time_ns > 24 * 3600 * NS_PER_S)
        luaL_error(state, "%s must be more than nothing and at most a day", name);
    return time_ns;
}

/* To Lua, 0 and "no" are true. */
static bool take_switch(lua_State *state, const char *name)
{
    if (!lua_isboolean(state, -1))
        luaL_error(state, "%s must be true or false, without quotes", name);
    return lua_toboolean(state, -1);
}

static void take_service(lua_State *state, struct world_options *options)
{
    const struct service *own = own_service(options->protocol);
    if (own != NULL && strcmp(luaL_checkstring(state, -1), own->name) != 0)
        luaL_error(state, "%s answers its requests itself, so it takes no service", options->protocol->name);
    options->service = own != NULL ? own : service_find(luaL_checkstring(state, -1));
    options->groups_max = options->service == &kv_groups_service ? GROUPS_MAX : 0;
    if (options->service != NULL)
        return;
    luaL_Buffer list;
    luaL_buffinit(state, &list);
    for (const struct service *const *at = service_registry(); *at != NULL; at++) {
        luaL_addchar(&list, ' ');
        luaL_addstring(&list, (*at)->name);
    }
    luaL_pushresult(&list);
    luaL_error(state, "there is no such service; there are%s", lua_tostring(state, -1));
}

static void take_heal(lua_State *state, struct world_options *options)
{
    const char *text = luaL_checkstring(state, -1);
    options->heal_at_ns = strcmp(text, "never") == 0 ? PLAN_FOREVER : take_positive_time(state, "heal");
}

static void take_workload(lua_State *state, struct world_options *options)
{
    enum world_workload workload = WORKLOAD_STRINGS;
    if (!world_workload_find(luaL_checkstring(state, -1), &workload))
        luaL_error(state, "a workload is \"strings\", \"all\", \"transactions\" or \"locks\"");
    world_workload_choose(options, workload);
}

static void take_fronts(lua_State *state, struct world_options *options)
{
    const char *list = luaL_checkstring(state, -1);
    if ((size_t)snprintf(options->fronts, sizeof options->fronts, "%s", list) >= sizeof options->fronts)
        luaL_error(state, "fronts is a list of at most %d bytes", (int)sizeof options->fronts - 1);
}

static void take_detector(lua_State *state, struct world_options *options)
{
    options->detector = detector_find(luaL_checkstring(state, -1));
    if (options->detector == NULL)
        luaL_error(state, "there is no detector '%s'", lua_tostring(state, -1));
}

static void take_with(lua_State *state, struct world_options *options)
{
    const char *why = settings_add_all(options->settings, span_string(luaL_checkstring(state, -1)));
    if (why != NULL)
        luaL_error(state, "with is a text such as \"R=2 W=2\": %s", why);
}

/* One entry of group{}, whose value is at the top. */
static void take_setting(lua_State *state, struct stage *stage, const char *name)
{
    struct world_options *options = &stage->next;
    if (strcmp(name, "title") == 0)
        snprintf(stage->next_title, sizeof stage->next_title, "%s", luaL_checkstring(state, -1));
    else if (strcmp(name, "service") == 0)
        take_service(state, options);
    else if (strcmp(name, "clients") == 0)
        options->client_count = take_count(state, name, 0, 64);
    else if (strcmp(name, "workload") == 0)
        take_workload(state, options);
    else if (strcmp(name, "increments") == 0)
        options->increments = take_switch(state, name);
    else if (strcmp(name, "cold") == 0)
        options->cold = take_switch(state, name);
    else if (strcmp(name, "scrub") == 0)
        options->scrub = (enum world_scrub)luaL_checkoption(state, -1, NULL,
                                                            (const char *const[]){"no", "yes", "rot", NULL});
    else if (strcmp(name, "fronts") == 0)
        take_fronts(state, options);
    else if (strcmp(name, "gateways") == 0)
        options->gateways = take_count(state, name, 0, WORLD_MEMBERS_MAX - 1);
    else if (strcmp(name, "founders") == 0)
        options->founders = take_count(state, name, 1, WORLD_MEMBERS_MAX);
    else if (strcmp(name, "dead") == 0)
        options->dead = take_count(state, name, 0, WORLD_MEMBERS_MAX);
    else if (strcmp(name, "mirror") == 0)
        options->mirrored = take_switch(state, name);
    else if (strcmp(name, "detector") == 0)
        take_detector(state, options);
    else if (strcmp(name, "with") == 0)
        take_with(state, options);
    else if (strcmp(name, "vote") == 0)
        options->vote = take_count(state, name, 1, WORLD_MEMBERS_MAX);
    else if (strcmp(name, "seed") == 0)
        options->seed = (uint64_t)luaL_checkinteger(state, -1);
    else if (strcmp(name, "breaks") == 0)
        take_breaks(state, options);
    else if (strcmp(name, "time") == 0)
        options->time_ns = take_positive_time(state, name);
    else if (strcmp(name, "heal") == 0)
        take_heal(state, options);
    else if (strcmp(name, "latency") == 0)
        options->latency_ns = take_positive_time(state, name);
    else if (strcmp(name, "elections") == 0)
        take_elections(state, stage);
    else if (strcmp(name, "append_bytes") == 0)
        options->append_bytes_max = take_count(state, name, 1, 128 << 10);
    else if (strcmp(name, "checkpoint_bytes") == 0)
        options->checkpoint_log_bytes = take_count(state, name, 1024, 128 << 10);
    else if (strcmp(name, "drawn") == 0)
        options->calm = !take_switch(state, name);
    else
        luaL_error(
            state,
            "group has no '%s'; it has protocol, service, nodes, gateways, vote, clients, seed, breaks, time, heal, "
            "dead, latency, elections, append_bytes, checkpoint_bytes, drawn, workload, increments, cold, scrub, "
            "fronts, founders, mirror, detector, with, title",
            name);
}

static void take_first_settings(lua_State *state, struct world_options *options)
{
    if (lua_getfield(state, 1, "protocol") != LUA_TSTRING)
        luaL_error(state, "group wants a protocol: group { protocol = \"raft\", nodes = 3 }");
    campaign_defaults(take_protocol(state, lua_tostring(state, -1)), options);
    options->node_count = 3;
    options->client_count = STAGE_CLIENTS;
    options->seed = 1;
    options->time_ns = RUN_S * NS_PER_S;
    options->heal_at_ns = PLAN_FOREVER;
    options->calm = true;
    options->faults = 0;
    if (lua_getfield(state, 1, "nodes") != LUA_TNIL)
        options->node_count = take_count(state, "nodes", 1, WORLD_MEMBERS_MAX);
    lua_pop(state, 2);
}

static void add_breaks_of_options(lua_State *state, struct stage *stage)
{
    for (const char *const *name = stage->options->breaks; name != NULL && *name != NULL; name++)
        take_break(state, &stage->next, *name);
}

/* What later settings depend on, or override. They are read in this order, behind protocol and nodes. */
static const char *const early_settings[] = {"drawn", "with", "service", "breaks", NULL};

static bool is_read_early(const char *name)
{
    for (const char *const *early = early_settings; *early != NULL; early++)
        if (strcmp(name, *early) == 0)
            return true;
    return strcmp(name, "protocol") == 0 || strcmp(name, "nodes") == 0;
}

/* Reads the table of group{}, which is the only value on the stack. */
static void take_settings(lua_State *state, struct stage *stage)
{
    stage->next_title[0] = '\0';
    take_first_settings(state, &stage->next);
    if (stage->is_exercise && !exercise_has_judge(stage->next.protocol))
        luaL_error(state,
                   "this exercise would not judge %s: a solution NAME.c or NAME" OWN_LUA_ENDING " needs "
                   "NAME.lua beside it, with a line that begins with `exercise {`",
                   stage->next.protocol->name);
    for (const char *const *name = early_settings; *name != NULL; name++) {
        if (lua_getfield(state, 1, *name) != LUA_TNIL)
            take_setting(state, stage, *name);
        lua_pop(state, 1);
    }
    if (!stage->next.calm)
        stage->next.heal_at_ns = 0;
    for (lua_pushnil(state); scenario_lua_next(state, 1); lua_pop(state, 1)) {
        if (lua_type(state, -2) != LUA_TSTRING)
            luaL_error(state, "group takes names and values: group { protocol = \"raft\", nodes = 3 }");
        if (!is_read_early(lua_tostring(state, -2)))
            take_setting(state, stage, lua_tostring(state, -2));
    }
    add_breaks_of_options(state, stage);
    stage->next.reconnects_at_once = stage->next.calm;
    if (stage->next.dead > world_process_count(&stage->next))
        luaL_error(state, "group: dead is more than there are nodes");
    char why[320];
    if (!world_gateways_fit(&stage->next, why, sizeof why) || !world_fronts_fit(&stage->next, why, sizeof why))
        luaL_error(state, "group: %s", why);
    if (stage->options->seed != NULL)
        stage->next.seed = *stage->options->seed;
}

/* group { … }: a new run; the one before it ends here. */
static int word_group(lua_State *state)
{
    struct stage *stage = stage_of(state);
    struct stage_story *story = stage_own_story(state);
    luaL_checktype(state, 1, LUA_TTABLE);
    lua_settop(state, 1);
    if (story != &stage->stories[0])
        luaL_error(state, "group is not for handlers of when");
    take_settings(state, stage);
    story->wait = STORY_GROUP;
    return lua_yield(state, 0);
}

void stage_define_group(struct stage *stage)
{
    lua_register(stage->lua.state, "group", word_group);
}
