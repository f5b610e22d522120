/* Loads a protocol in Lua, and calls its functions within the bounds on instructions and memory. */
#include "lab/own/lua/own_lua.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/address_space.h"
#include "base/heap_system.h"

enum { MEMORY_MIB = ADDRESS_SPACE_IS_SMALL ? 96 : 512 };   /* of all nodes together */
enum { MEMORY_PERCENT = ADDRESS_SPACE_IS_SMALL ? 30 : 8 }; /* under `ulimit -v`, the world needs most */
enum { STEPS_A_HOOK = 1000, LONG_STRING_SIZE = 1024, BYTES_A_STEP = 64, PLACE_SIZE = OWN_WHY_SIZE / 2 };

/* ---- errors ---- */

static _Noreturn void fail(lua_State *state, const char *tag, const char *deed)
{
    lua_pushstring(state, deed);
    own_lua_of(state)->tag = tag;
    lua_error(state);
    abort();
}

void own_lua_misuse(lua_State *state, const char *format, ...)
{
    char deed[OWN_SENTENCE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(deed, sizeof deed, format, arguments);
    va_end(arguments);
    fail(state, "MISUSE", deed);
}

static void leave(struct own_call *call, const char *tag, const char *deed)
{
    const struct own_lua *lua = call->own->runtime;
    fail(lua->thread, tag, tag != NULL ? luaL_gsub(lua->thread, deed, "lockstep_", "lockstep.") : "");
}

struct failure {
    const char *tag;
    int line; /* 0: it is unknown */
    char deed[OWN_SENTENCE_SIZE];
};

/* Lua begins its messages with "FILE:LINE: ". */
static const char *without_place(const char *error, const char *file)
{
    size_t length = strlen(file);
    if (strncmp(error, file, length) != 0 || error[length] != ':')
        return error;
    error += length + strspn(error + length, ":0123456789");
    return error + (*error == ' ');
}

static bool is_in_assert(lua_State *thread)
{
    lua_Debug info;
    return lua_getstack(thread, 0, &info) != 0 && lua_getinfo(thread, "nS", &info) != 0 && info.what[0] == 'C' &&
           info.name != NULL && strcmp(info.name, "assert") == 0;
}

/* Reads what has ended the thread. */
static void describe(const struct own_lua *lua, int status, struct failure *out)
{
    lua_State *thread = lua->thread;
    lua_Debug info = {0};
    for (int level = 0; info.currentline <= 0 && lua_getstack(thread, level, &info) != 0; level++)
        lua_getinfo(thread, "Sl", &info);
    const char *error = lua_type(thread, -1) == LUA_TSTRING ? lua_tostring(thread, -1) : "an error that is no text";
    out->line = lua->line > 0 ? lua->line : info.currentline > 0 ? info.currentline : 0;
    out->tag = lua->tag != NULL ? lua->tag : is_in_assert(thread) ? "ASSERT" : "CRASH";
    if (status == LUA_ERRMEM)
        snprintf(out->deed, sizeof out->deed,
                 "needed more memory than all nodes have, at most %zu MiB; look for an endless loop or recursion",
                 lua->sandbox.memory_max >> 20);
    else if (lua->tag != NULL)
        snprintf(out->deed, sizeof out->deed, "%s", error);
    else if (lua->sandbox.steps_left == 0)
        snprintf(out->deed, sizeof out->deed, "did not return within %d instructions; look for an endless loop",
                 OWN_LUA_STEPS_MAX);
    else
        snprintf(out->deed, sizeof out->deed, "failed: %s", without_place(error, info.short_src));
}

static void write_place(char place[PLACE_SIZE], const char *file, int line)
{
    size_t size = strlen(file), room = PLACE_SIZE - 16;
    snprintf(place, PLACE_SIZE, line > 0 ? "%s:%d" : "%s", size > room ? file + size - room : file, line);
}

/* ---- the bounds ---- */

/* Long strings cost steps, or a loop that appends to one would run for minutes. */
static void *allocate(void *context, void *block, size_t old_size, size_t new_size)
{
    struct scenario_lua *sandbox = context;
    const struct own_lua *lua = sandbox->context;
    uint64_t steps = new_size / BYTES_A_STEP;
    if (block == NULL && old_size == LUA_TSTRING && new_size > LONG_STRING_SIZE && sandbox->steps_left > 0)
        sandbox->steps_left = steps < sandbox->steps_left ? sandbox->steps_left - steps : 1; /* the hook ends it */
    return lua->allocate(context, block, old_size, new_size);
}

/* `self = lockstep.load()` would change only the parameter. The table itself lies at index 1 of enter(). */
static void check_self(lua_State *state, lua_Debug *handler)
{
    lua_Debug caller;
    if (lua_getstack(state, 2, &caller) != 0 || lua_getstack(state, 1, &caller) == 0 ||
        lua_getinfo(state, "tu", handler) == 0 || handler->istailcall || handler->nparams == 0)
        return;
    const char *name = lua_getlocal(state, handler, 1);
    if (name != NULL && lua_getlocal(state, &caller, 1) != NULL && !lua_rawequal(state, -1, -2))
        own_lua_misuse(state, "assigned to %.30s, which does not change the node's state; assign to its fields", name);
}

static void on_hook(lua_State *state, lua_Debug *info)
{
    struct own_lua *lua = own_lua_of(state);
    if (info->event == LUA_HOOKCOUNT)
        scenario_lua_spend(state, STEPS_A_HOOK);
    else if (lua->repeating && own_lua_changed(state, false) != NULL)
        fail(state, NULL, "");
    else if (lua->repeating && lua_getinfo(state, "l", info) != 0 && info->currentline > 0)
        lua->line = info->currentline;
    else if (!lua->repeating)
        check_self(state, info);
}

/* The main thread's stack holds only this one. */
static void renew_thread(struct own_lua *lua)
{
    lua_settop(lua->sandbox.state, 0);
    lua->thread = lua_newthread(lua->sandbox.state);
}

/* Runs the function that lies on the thread's stack, below its arguments. `events` are hooked besides the count. */
static bool resume(struct own_lua *lua, int arguments, int events, struct failure *failure)
{
    int results;
    lua->tag = NULL;
    lua->line = 0;
    lua->sandbox.steps_left = OWN_LUA_STEPS_MAX + 1;
    lua_sethook(lua->thread, on_hook, LUA_MASKCOUNT | events, STEPS_A_HOOK); /* which begins to count anew */
    lua->sandbox.bounded = true;
    int status = lua_resume(lua->thread, NULL, arguments, &results);
    lua->sandbox.bounded = false;
    if (status == LUA_OK)
        return true;
    describe(lua, status, failure);
    renew_thread(lua);
    lua_gc(lua->thread, LUA_GCCOLLECT); /* what it has left must not count against the next call */
    return false;
}

/* ---- calls ---- */

static void release(struct own_node *node)
{
    const struct own_lua *lua = node->own->runtime;
    if (node->state.size == 0)
        return;
    own_lua_close_journal(lua->sandbox.state, own_lua_node(node));
    luaL_unref(lua->sandbox.state, LUA_REGISTRYINDEX, own_lua_node(node)->state);
    node->state.size = 0;
}

static void push_state(lua_State *state, struct own_node *node)
{
    if (node->holds != node->wants) {
        struct own_lua_node fresh = {.numbers = LUA_NOREF, .changes = LUA_NOREF};
        own_lua_unpack(state, own_shelved(node->wants));
        own_lua_watch(state);
        fresh.state = luaL_ref(state, LUA_REGISTRYINDEX);
        release(node);
        own_need_room(buffer_append(&node->state, &fresh, sizeof fresh));
        node->holds = node->wants;
    }
    lua_rawgeti(state, LUA_REGISTRYINDEX, node->state.size > 0 ? own_lua_node(node)->state : LUA_NOREF);
}

static void push_nodes(lua_State *state, const struct own_call *call)
{
    lua_createtable(state, (int)call->node_count, 0);
    for (uint32_t node = 1; node <= call->node_count; node++) {
        if (call->nodes[node] == NULL)
            continue;
        push_state(state, call->nodes[node]);
        lua_rawseti(state, -2, node);
    }
}

/* Those behind the first. */
static void push_arguments(lua_State *state, const struct own_call *call)
{
    if (call->entry == OWN_MESSAGE) {
        lua_pushinteger(state, call->number);
        own_lua_push_message(state, call->letter);
    } else if (call->entry == OWN_TIMER) {
        lua_pushstring(state, call->subject);
    } else if (call->entry == OWN_REQUEST) {
        lua_pushstring(state, call->own->request_names[call->number]);
        if (call->forms[0] == '\0')
            lua_pushinteger(state, 0);
        for (int i = 0; call->forms[i] != '\0'; i++)
            if (call->forms[i] == OWN_FORM_NUMBER)
                lua_pushinteger(state, strtoll(call->arguments[i], NULL, 10));
            else
                lua_pushstring(state, call->arguments[i]);
    }
}

static int enter(lua_State *state)
{
    struct own_lua *lua = own_lua_of(state);
    const struct own_call *call = own_calling();
    struct own_node *node = call->nodes[call->node];
    if (call->entry >= OWN_CHECK)
        push_nodes(state, call);
    else
        push_state(state, node);
    lua_rawgeti(state, LUA_REGISTRYINDEX, lua->functions[call->entry]);
    lua_pushvalue(state, 1);
    push_arguments(state, call);
    lua_call(state, lua_gettop(state) - 2, 0);
    /* Packing also says what is wrong with a state, and names the same thing in every process. */
    if (call->member != NULL && (!own_lua_settle(state, own_lua_node(node)) || node->explored))
        own_lua_pack(state, 1, &node->packed, LOCKSTEP_STATE_MAX, "its state");
    return 0;
}

static int first_line(const struct own_lua *lua, enum own_entry entry)
{
    lua_Debug info;
    lua_rawgeti(lua->thread, LUA_REGISTRYINDEX, lua->functions[entry]);
    lua_getinfo(lua->thread, ">S", &info);
    return info.linedefined;
}

/* Runs the call again, and looks at the variables before each line, to find the one that changes a variable. What the
 * first try has stored or answered may lead the second another way; then only the variable is named. */
static void find_change(struct own_lua *lua, const char *name, struct failure *failure)
{
    lua->repeating = true;
    lua_pushcfunction(lua->thread, enter);
    (void)resume(lua, 0, LUA_MASKLINE | LUA_MASKRET, failure);
    own_lua_end_writes(lua->thread, true);
    lua->repeating = false;
    const char *found = own_lua_changed(lua->thread, true);
    snprintf(
        failure->deed, sizeof failure->deed,
        "changed the variable '%.30s', which is defined outside the handlers, so all nodes would share it; keep it "
        "in self",
        found != NULL ? found : name);
    failure->tag = "MISUSE";
    failure->line = found != NULL ? lua->line : 0;
}

/* Only a handler that succeeds changes a state. */
static void run(struct own_call *call)
{
    struct own_lua *lua = call->own->runtime;
    struct failure failure;
    char place[PLACE_SIZE];
    const struct random random = call->member != NULL ? call->member->random : (struct random){0};
    const struct effects out = call->member != NULL ? *call->out : (struct effects){0};
    lua_pushcfunction(lua->thread, enter);
    bool done = resume(lua, 0, call->entry == OWN_START ? LUA_MASKRET : 0, &failure);
    const char *changed = own_lua_changed(lua->thread, true);
    own_lua_end_writes(lua->thread, !done || changed != NULL || call->member == NULL);
    if (changed == NULL && (done || call->broken[0] != '\0'))
        return;
    if (changed != NULL && call->member != NULL) {
        call->member->random = random;
        *call->out = out;
    }
    if (changed != NULL)
        find_change(lua, changed, &failure);
    write_place(place, call->own->name, failure.line > 0 ? failure.line : first_line(lua, call->entry));
    own_blame(call, failure.tag, place, failure.deed);
}

/* ---- loading ---- */

/* Arguments: the file's main function, and its path. */
static int start(lua_State *state)
{
    lua_newtable(state);
    own_lua_of(state)->writes = luaL_ref(state, LUA_REGISTRYINDEX);
    own_lua_open_calls(state);
    own_lua_open_library(state);
    lua_createtable(state, 3, 0); /* of all that the file's code can reach */
    lua_pushglobaltable(state);
    lua_rawseti(state, -2, 1);
    lua_getglobal(state, "string"); /* through any string, even if the file takes that name for something else */
    lua_rawseti(state, -2, 2);
    lua_pushvalue(state, 1);
    lua_call(state, 0, 1);
    if (!own_lua_declare(state, lua_touserdata(state, 2)))
        return 0;
    lua_rawseti(state, -2, 3);
    own_lua_freeze(state);
    (void)luaL_ref(state, LUA_REGISTRYINDEX);
    return 0;
}

bool own_lua_load(struct own *own, const char *path)
{
    static const struct own_language language = {.first_index = 1, .release = release, .run = run, .leave = leave};
    const size_t memory_max = address_space_share((size_t)MEMORY_MIB << 20, MEMORY_PERCENT);
    char place[PLACE_SIZE];
    struct failure failure;
    struct own_lua *lua = own->runtime = calloc(1, sizeof *lua);
    struct heap *heap = lua != NULL ? heap_create_sparse(memory_max + SCENARIO_LUA_SLACK) : NULL;
    if (heap == NULL || !scenario_lua_open(&lua->sandbox, heap, memory_max, OWN_LUA_STEPS_MAX))
        return own_refuse(own->why, path, "there is no memory to load it");
    lua->sandbox.context = lua;
    lua->own = own;
    lua->allocate = lua_getallocf(lua->sandbox.state, NULL);
    lua_setallocf(lua->sandbox.state, allocate, &lua->sandbox);
    own->language = &language;
    own->code = &lua->code;
    own_mix_file(path, &own->digest);

    renew_thread(lua);
    lua_pushcfunction(lua->thread, start);
    if (!scenario_lua_load(&lua->sandbox, lua->thread, path, own->why, sizeof own->why))
        return false;
    lua_pushlightuserdata(lua->thread, (void *)(uintptr_t)path);
    if (resume(lua, 2, 0, &failure))
        return own->why[0] == '\0' && own_declare(own, path);
    write_place(place, path, failure.line);
    return own_refuse(own->why, place, "it %s", failure.deed);
}
