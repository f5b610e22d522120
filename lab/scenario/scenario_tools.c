/* lockstep "measure raid": a command of the laboratory, and what it must print. Whoever runs the scenario runs the
 * command (struct scenario_tools). */
#include <string.h>

#include <lauxlib.h>

#include "lab/scenario/scenario_stage.h"

static const char result_name[] = "result";

/* Where `wanted` ends if `text` begins with it, and any number of spaces counts as one; else NULL. */
static const char *skip_loosely(const char *text, const char *wanted)
{
    while (*wanted != '\0' && *text == *wanted) {
        bool space = *text == ' ';
        text += space ? strspn(text, " ") : 1;
        wanted += space ? strspn(wanted, " ") : 1;
    }
    return *wanted == '\0' ? text : NULL;
}

static const char *find_loosely(const char *text, const char *wanted)
{
    while (*text != '\0' && skip_loosely(text, wanted) == NULL)
        text++;
    return *text != '\0' ? text : NULL;
}

/* Returns the result itself, so that expectations can be chained. */
static int judge(lua_State *state, bool so, const char *expected, const char *saw)
{
    struct stage *stage = stage_of(state);
    stage_judge(stage, so, expected, saw);
    lua_settop(state, 1);
    return stage->over ? lua_yield(state, 0) : 1;
}

/* The line of the result's output in which the text of the second argument begins, from there on. NULL: there is none.
 */
static const char *find_line(lua_State *state, size_t *line_size)
{
    size_t size;
    luaL_checktype(state, 1, LUA_TTABLE);
    const char *wanted = luaL_checkstring(state, 2);
    lua_getfield(state, 1, "text");
    const char *text = luaL_checklstring(state, -1, &size);
    if (wanted[0] == '\0' || strlen(wanted) >= STAGE_SENTENCE_SIZE)
        luaL_error(state, "a text of 1 to %d bytes is wanted here", (int)STAGE_SENTENCE_SIZE - 1);
    scenario_lua_spend(state, size);
    const char *found = find_loosely(text, wanted);
    *line_size = found != NULL ? strcspn(found, "\n") : 0;
    return found;
}

static int result_says(lua_State *state)
{
    char expected[STAGE_SENTENCE_SIZE + 16];
    size_t size;
    bool so = find_line(state, &size) != NULL;
    snprintf(expected, sizeof expected, "it says: %s", lua_tostring(state, 2));
    return judge(state, so, expected, so ? "it does" : "no such text");
}

static int result_line(lua_State *state)
{
    size_t size;
    const char *line = find_line(state, &size);
    if (line != NULL)
        lua_pushlstring(state, line, size);
    return line != NULL;
}

/* A row that is missing is an error, so that no script compares figures that nobody has measured. */
static int result_numbers(lua_State *state)
{
    size_t size;
    const char *line = find_line(state, &size), *wanted = lua_tostring(state, 2);
    if (line == NULL)
        return luaL_error(state, "the output has no \"%s\"", wanted);
    lua_newtable(state);
    lua_Integer count = 0;
    for (const char *at = skip_loosely(line, wanted); at < line + size; at += strspn(at, " ")) {
        size_t length = strcspn(at, " \n");
        if (lua_stringtonumber(state, lua_pushlstring(state, at, length)) != 0)
            lua_rawseti(state, -3, ++count);
        lua_pop(state, 1);
        at += length;
    }
    return 1;
}

static int result_exits(lua_State *state)
{
    char expected[64], saw[32];
    luaL_checktype(state, 1, LUA_TTABLE);
    lua_Integer wanted = luaL_checkinteger(state, 2);
    lua_getfield(state, 1, "status");
    lua_Integer status = luaL_checkinteger(state, -1);
    snprintf(expected, sizeof expected, "its exit status is %lld", (long long)wanted);
    snprintf(saw, sizeof saw, "%lld", (long long)status);
    return judge(state, status == wanted, expected, saw);
}

static void print_command(FILE *out, const char *command, const char *input, const char *output)
{
    if (out != NULL)
        fprintf(out, "%s%s$ lockstep %s\n%s\n", input, input[0] != '\0' ? "\n" : "", command, output);
}

static int run(lua_State *state, bool quietly)
{
    struct stage *stage = stage_of(state);
    const struct scenario_tools *tools = &stage->options->tools;
    const char *command = luaL_checkstring(state, 1), *input = luaL_optstring(state, 2, ""), *output;
    if (tools->run == NULL)
        return luaL_error(state, "commands cannot be run here; use `lockstep run`");
    int status = tools->run(tools->context, command, input, &output);
    if (status < 0)
        return luaL_error(state, "%s", output);
    stage->report->commands++;
    stage_print_title(stage);
    if (!quietly) {
        scenario_lua_spend(state, strlen(input) + strlen(output));
        print_command(stage->options->out, command, input, output);
        print_command(tools->lines, command, input, output);
    }
    lua_createtable(state, 0, 2);
    lua_pushstring(state, output);
    lua_setfield(state, -2, "text");
    lua_pushinteger(state, status);
    lua_setfield(state, -2, "status");
    luaL_setmetatable(state, result_name);
    return 1;
}

static int word_lockstep(lua_State *state)
{
    return run(state, false);
}

static int word_lockstep_quietly(lua_State *state)
{
    return run(state, true);
}

void stage_define_tools(struct stage *stage)
{
    static const luaL_Reg methods[] = {
        {"says", result_says}, {"exits", result_exits}, {"line", result_line}, {"numbers", result_numbers},
        {NULL, NULL}};
    lua_State *state = stage->lua.state;
    luaL_newmetatable(state, result_name);
    luaL_newlib(state, methods);
    lua_setfield(state, -2, "__index");
    lua_pop(state, 1);
    lua_register(state, "lockstep", word_lockstep);
    lua_register(state, "lockstep_quietly", word_lockstep_quietly);
}
