/* picture { … }: what the diagram of a run shows. It goes into the trace as notes (TRACE_PICTURE), so a stored trace
 * gives the same picture. */
#include <string.h>

#include <lauxlib.h>

#include "contract/text.h"
#include "lab/diagram/diagram_figure.h"
#include "lab/scenario/scenario_stage.h"
#include "lab/search/mutants.h"
#include "trace/trace.h"

enum { LIST_HIDE, LIST_SHOW, LIST_NAMES, LIST_CLOCKS, LIST_TICKS, LIST_FIGURE };
enum { TICK_MAX = 1000 };

static const char *const list_names[STAGE_LISTS] = {"hide",  "show",   "names",  "clocks",
                                                    "ticks", "figure", "layers", "rename"};

static void tell(const struct stage *stage, const char *word, const char *text)
{
    char line[2 * STAGE_SENTENCE_SIZE];
    snprintf(line, sizeof line, "%s%s%s", word, text[0] != '\0' ? " " : "", text);
    stage_narrate(stage, TRACE_PICTURE, line);
}

/* What sets a run apart that the script gives no title. */
static void describe(const struct stage *stage, uint32_t run, struct text *out)
{
    const struct world_options *options = &stage->world_options;
    text_add(out, "run ");
    text_add_u64(out, run + 1);
    text_add(out, ": ");
    text_add(out, options->protocol->name);
    if (options->settings[0] != '\0') {
        text_add(out, ", ");
        text_add(out, options->settings);
    }
    struct mutant mutant;
    const char *before = ", broken on purpose: ";
    for (uint32_t place = 0; mutant_at(options->protocol, place, &mutant); place++) {
        if (!mutant_is_applied(&mutant, options))
            continue;
        text_add(out, before);
        text_add(out, mutant.rule);
        before = ", ";
    }
}

static void tell_heading(struct stage *stage, uint32_t run, const char *title)
{
    char heading[STAGE_SENTENCE_SIZE];
    struct text text = text_begin(heading, sizeof heading);
    if (title[0] != '\0')
        text_add(&text, title);
    else
        describe(stage, run, &text);
    tell(stage, "heading", heading);
    if (run == stage->options->traced_run)
        snprintf(stage->report->heading, sizeof stage->report->heading, "%s", heading);
}

void stage_tell_failure(struct stage *stage)
{
    if (stage->world == NULL && stage->runs == 0)
        return;
    if (stage->report->verdict == SCENARIO_ERROR)
        stage_narrate(stage, TRACE_MISSED, stage->report->sentence);
    if (stage->world_options.calm)
        tell_heading(stage, stage->runs - (stage->world == NULL), "");
}

void stage_tell_picture(struct stage *stage)
{
    stage->drawn = 0;
    if (!stage->world_options.calm) /* a shrunk run is drawn for debugging, with all its fields */
        return;
    tell_heading(stage, stage->runs, stage->next_title);
    for (uint32_t i = 0; i < STAGE_LISTS; i++)
        if (stage->lists[i][0] != '\0')
            tell(stage, list_names[i], stage->lists[i]);
}

static void check_clocks(lua_State *state, const char *list)
{
    static const char *const known[] = {"lamport", "vector", "lamport,vector", "vector,lamport"};
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strcmp(list, known[i]) == 0)
            return;
    luaL_error(state, "clocks of picture is \"lamport\", \"vector\" or \"lamport,vector\", not '%s'", list);
}

/* Adds the element at the top. */
static void add_element(lua_State *state, uint32_t which, bool table, struct text *out)
{
    if (which != LIST_TICKS) {
        if (lua_type(state, -1) != LUA_TSTRING)
            luaL_error(state, "%s of picture is a text with commas, or a list of texts", list_names[which]);
        text_add(out, lua_tostring(state, -1));
        return;
    }
    lua_Integer tick = table && lua_isinteger(state, -1) ? lua_tointeger(state, -1) : 0;
    if (tick < 1 || tick > TICK_MAX)
        luaL_error(state, "ticks of picture is a list of numbers from 1 to %d, such as { 6, 8, 10 }", (int)TICK_MAX);
    text_add_u64(out, (uint64_t)tick);
}

/* The value at the top is a text with commas, or a list. */
static void take_list(lua_State *state, struct stage *stage, uint32_t which)
{
    char list[STAGE_SENTENCE_SIZE];
    struct text text = text_begin(list, sizeof list);
    bool table = lua_istable(state, -1);
    for (lua_Integer i = 1; i <= (table ? luaL_len(state, -1) : 1); i++) {
        if (table)
            lua_rawgeti(state, -1, i);
        text_add(&text, i > 1 ? "," : "");
        add_element(state, which, table, &text);
        lua_pop(state, table ? 1 : 0);
    }
    if (text.length + 1 >= sizeof list)
        luaL_error(state, "%s of picture is longer than %d characters", list_names[which], (int)sizeof list - 2);
    if (which == LIST_CLOCKS)
        check_clocks(state, list);
    if (which == LIST_FIGURE && diagram_figure_find(span_string(list)) == NULL)
        luaL_error(state, "figure of picture is " DIAGRAM_FIGURE_NAMES ", not '%s'", list);
    if (stage->world != NULL)
        tell(stage, list_names[which], list);
    else
        memcpy(stage->lists[which], list, text.length + 1);
}

static void take_runs(lua_State *state, struct scenario_report *report)
{
    lua_Integer count = lua_istable(state, -1) ? luaL_len(state, -1) : 0;
    bool good = count >= 1 && count <= SCENARIO_SHOWN_MAX;
    for (lua_Integer i = 0; good && i < count; i++) {
        lua_rawgeti(state, -1, i + 1);
        lua_Integer run = lua_isinteger(state, -1) ? lua_tointeger(state, -1) : 0;
        good = run >= 1 && run <= UINT32_MAX;
        report->shown_runs[i] = (uint32_t)(run - 1);
        lua_pop(state, 1);
    }
    if (!good)
        luaL_error(state, "runs of picture is a list of 1 to %d runs, counted from 1", (int)SCENARIO_SHOWN_MAX);
    report->shown_count = (uint32_t)count;
}

/* One entry of picture{}, whose value is at the top. */
static void take_entry(lua_State *state, struct stage *stage, const char *name)
{
    for (uint32_t i = 0; i < STAGE_LISTS; i++)
        if (strcmp(name, list_names[i]) == 0) {
            take_list(state, stage, i);
            return;
        }
    if (strcmp(name, "runs") == 0) {
        take_runs(state, stage->report);
    } else if (strcmp(name, "from") == 0 || strcmp(name, "to") == 0) {
        stage_want_world(state);
        if (lua_type(state, -1) != LUA_TSTRING || strcmp(lua_tostring(state, -1), "here") != 0)
            luaL_error(state, "%s of picture can only be \"here\"", name);
        tell(stage, name, "");
    } else {
        luaL_error(
            state,
            "picture has no '%s'; it has from, to, hide, show, names, runs, clocks, ticks, figure, layers, rename",
            name);
    }
}

static int word_picture(lua_State *state)
{
    luaL_checktype(state, 1, LUA_TTABLE);
    lua_settop(state, 1);
    for (lua_pushnil(state); scenario_lua_next(state, 1); lua_pop(state, 1)) {
        if (lua_type(state, -2) != LUA_TSTRING)
            luaL_error(state, "picture takes names and values: picture { from = \"here\" }");
        take_entry(state, stage_of(state), lua_tostring(state, -2));
    }
    return 0;
}

void stage_define_picture(struct stage *stage)
{
    lua_register(stage->lua.state, "picture", word_picture);
}
