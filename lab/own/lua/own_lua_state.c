/* A node's state as tables that stay alive from step to step, so that a step takes no time for what it leaves alone.
 *
 * Each of them is *watched*: it is emptied into a second table, which its metatable reads from, so every assignment
 * calls assign(). That lists the writes of a call. The list tells which new tables have joined the state, what the next
 * lockstep.store() must write, and how to take back what a check or a failed handler has changed. */
#include <math.h>

#include "lab/own/lua/own_lua.h"

/* Keys in a watched table's metatable: how many positive whole numbers the table has as keys, and their sum. They are 1
 * to COUNT exactly if that sum is the least possible. */
enum { COUNT = OWN_LUA_CONTENTS + 1, SUM };
enum { TABLE = 1, KEY, OLD, ROW = OLD }; /* a row of the list of writes */
enum { STEPS_A_WRITE = 8, ROWS_KEPT = 1024 };

/* ---- watched tables ---- */

/* What a key adds to the sum; 0: it is no positive whole number. */
static lua_Integer weight_of(lua_State *state, int key)
{
    lua_Integer number = lua_type(state, key) == LUA_TNUMBER ? lua_tointeger(state, key) : 0;
    return number < 0 ? 0 : number < INT32_MAX ? number : INT32_MAX;
}

static void add_to(lua_State *state, int metatable, int figure, lua_Integer amount)
{
    lua_rawgeti(state, metatable, figure);
    lua_pushinteger(state, lua_tointeger(state, -1) + amount);
    lua_rawseti(state, metatable, figure);
    lua_pop(state, 1);
}

/* The table, a key and a value lie at the top. Leaves the key's old value in place of the new one. */
static void exchange(lua_State *state)
{
    int value = lua_gettop(state), key = value - 1, metatable = value + 1, contents = value + 2;
    lua_getmetatable(state, key - 1);
    lua_rawgeti(state, metatable, OWN_LUA_CONTENTS);
    lua_pushvalue(state, key);
    int change = (lua_rawget(state, contents) == LUA_TNIL) - lua_isnil(state, value);
    lua_pushvalue(state, key);
    lua_pushvalue(state, value);
    lua_rawset(state, contents);
    lua_Integer weight = change != 0 ? weight_of(state, key) : 0;
    if (weight > 0) {
        add_to(state, metatable, COUNT, change);
        add_to(state, metatable, SUM, change * weight);
    }
    lua_replace(state, value);
    lua_settop(state, value);
}

static int assign(lua_State *state)
{
    struct own_lua *lua = own_lua_of(state);
    scenario_lua_spend(state, STEPS_A_WRITE);
    exchange(state);
    lua_rawgeti(state, LUA_REGISTRYINDEX, lua->writes);
    for (int column = TABLE; column <= OLD; column++) {
        lua_pushvalue(state, column);
        lua_rawseti(state, -2, ROW * lua->write_count + column);
    }
    lua->write_count++;
    return 0;
}

/* Lua leaves # undefined for a table with gaps. Votes by node are such a table, and # is how a beginner counts them. */
static int length_without_gaps(lua_State *state)
{
    lua_getmetatable(state, 1);
    lua_rawgeti(state, -1, SUM);
    lua_rawgeti(state, -2, COUNT);
    lua_Integer count = lua_tointeger(state, -1);
    if (lua_tointeger(state, -2) != count * (count + 1) / 2)
        own_lua_misuse(state, "took the length of a table with gaps, which Lua does not define; count with pairs()");
    return 1;
}

/* Makes the table at the top a watched one, with the keys and values of `source`, which may be the same. */
static void watch(lua_State *state, int source)
{
    int table = lua_gettop(state), metatable = table + 1, contents = table + 2, total = 0;
    lua_Integer count = 0, sum = 0;
    for (lua_pushnil(state); lua_next(state, source) != 0; lua_pop(state, 1), total++) {
        lua_Integer weight = weight_of(state, -2);
        count += weight > 0;
        sum += weight;
    }
    int listed = sum == count * (count + 1) / 2 ? (int)count : 0;
    lua_createtable(state, SUM, 3);
    lua_createtable(state, listed, total - listed);
    for (lua_pushnil(state); lua_next(state, source) != 0;) {
        lua_pushvalue(state, -2);
        lua_insert(state, -2);
        lua_rawset(state, contents);
        if (source != table)
            continue;
        lua_pushvalue(state, -1);
        lua_pushnil(state);
        lua_rawset(state, table);
    }
    lua_pushvalue(state, contents);
    lua_setfield(state, metatable, "__index");
    lua_rawseti(state, metatable, OWN_LUA_CONTENTS);
    lua_pushinteger(state, count);
    lua_rawseti(state, metatable, COUNT);
    lua_pushinteger(state, sum);
    lua_rawseti(state, metatable, SUM);
    lua_pushcfunction(state, assign);
    lua_setfield(state, metatable, "__newindex");
    lua_pushcfunction(state, length_without_gaps);
    lua_setfield(state, metatable, "__len");
    lua_setmetatable(state, table);
}

/* ---- new tables ---- */

enum standing { PLAIN, WATCHED, CONSTANT };

static enum standing standing_of(lua_State *state, int table)
{
    if (!lua_getmetatable(state, table))
        return PLAIN;
    bool counts = lua_rawgeti(state, -1, COUNT) != LUA_TNIL;
    bool holds = lua_rawgeti(state, -2, OWN_LUA_CONTENTS) != LUA_TNIL;
    lua_pop(state, 3);
    return counts ? WATCHED : holds ? CONSTANT : PLAIN;
}

/* Indexes of the stack, which hold nil until their table is needed. */
struct walk {
    int waiting; /* tables that are watched now, and whose values have yet to be met */
    int copies;  /* of constants */
    lua_Integer waiting_count;
    bool odd; /* it has met what a state cannot hold */
};

static struct walk begin_walk(lua_State *state)
{
    luaL_checkstack(state, LUA_MINSTACK, nullptr);
    lua_settop(state, lua_gettop(state) + 2);
    return (struct walk){.waiting = lua_gettop(state) - 1, .copies = lua_gettop(state)};
}

static int made(lua_State *state, int index)
{
    if (lua_isnil(state, index)) {
        lua_newtable(state);
        lua_replace(state, index);
    }
    return index;
}

/* Replaces the constant at the top with its copy. False: there was one already. */
static bool copy_constant(lua_State *state, const struct walk *walk)
{
    int constant = lua_gettop(state);
    lua_pushvalue(state, constant);
    bool fresh = lua_rawget(state, made(state, walk->copies)) == LUA_TNIL;
    if (fresh) {
        lua_copy(state, constant, -1);
        own_lua_thaw(state, -1);
        lua_newtable(state);
        watch(state, constant + 1);
        lua_pushvalue(state, constant);
        lua_pushvalue(state, -2);
        lua_rawset(state, walk->copies);
    }
    lua_replace(state, constant);
    lua_settop(state, constant);
    return fresh;
}

/* Of the value at the top. True: it was a constant, and a copy that the node may change has taken its place. */
static bool meet(lua_State *state, struct walk *walk)
{
    int type = lua_type(state, -1);
    walk->odd |= type == LUA_TFUNCTION || (type == LUA_TNUMBER && isnan(lua_tonumber(state, -1)));
    enum standing standing = type == LUA_TTABLE ? standing_of(state, -1) : WATCHED;
    if (standing == PLAIN)
        watch(state, lua_gettop(state));
    if (standing == PLAIN || (standing == CONSTANT && copy_constant(state, walk))) {
        lua_pushvalue(state, -1);
        lua_rawseti(state, made(state, walk->waiting), ++walk->waiting_count);
    }
    return standing == CONSTANT;
}

/* The contents of a watched table, a key and its value lie at the top. Takes the value off, and returns as meet(). */
static bool meet_entry(lua_State *state, struct walk *walk)
{
    walk->odd |= !own_lua_is_key(state, -2);
    if (!meet(state, walk)) {
        lua_pop(state, 1);
        return false;
    }
    lua_pushvalue(state, -2);
    lua_insert(state, -2);
    lua_rawset(state, -4);
    return true;
}

static void end_walk(lua_State *state, struct walk *walk)
{
    while (walk->waiting_count > 0) {
        lua_rawgeti(state, walk->waiting, walk->waiting_count--);
        own_lua_thaw(state, -1);
        for (lua_pushnil(state); lua_next(state, -2) != 0;)
            meet_entry(state, walk);
        lua_pop(state, 1);
    }
    lua_settop(state, walk->waiting - 1);
}

void own_lua_watch(lua_State *state)
{
    if (!lua_istable(state, -1) || standing_of(state, -1) != PLAIN)
        return;
    struct walk walk = begin_walk(state);
    lua_pushvalue(state, walk.waiting - 1);
    meet(state, &walk);
    end_walk(state, &walk);
}

/* ---- the writes of a call ---- */

/* Pushes the first columns of a row. */
static void push_write(lua_State *state, lua_Integer row, int columns)
{
    lua_rawgeti(state, LUA_REGISTRYINDEX, own_lua_of(state)->writes);
    for (int column = TABLE; column <= columns; column++)
        lua_rawgeti(state, -column, ROW * row + column);
    lua_remove(state, -columns - 1);
}

void own_lua_note_writes(lua_State *state, struct own_lua_node *node)
{
    struct own_lua *lua = own_lua_of(state);
    for (; node->numbers != LUA_NOREF && lua->writes_noted < lua->write_count; lua->writes_noted++) {
        push_write(state, lua->writes_noted, KEY);
        own_lua_note_change(state, node);
    }
    lua->writes_noted = lua->write_count;
}

bool own_lua_settle(lua_State *state, struct own_lua_node *node)
{
    own_lua_note_writes(state, node);
    struct walk walk = begin_walk(state);
    for (lua_Integer row = 0; row < own_lua_of(state)->write_count; row++) {
        push_write(state, row, KEY);
        lua_pushvalue(state, -2);
        own_lua_thaw(state, -1);
        lua_pushvalue(state, -2);
        lua_pushvalue(state, -1);
        if (lua_rawget(state, -3) != LUA_TNIL && meet_entry(state, &walk)) {
            lua_pop(state, 2);
            own_lua_note_change(state, node);
        }
        lua_settop(state, walk.copies);
    }
    end_walk(state, &walk);
    return !walk.odd;
}

void own_lua_end_writes(lua_State *state, bool undo)
{
    struct own_lua *lua = own_lua_of(state);
    for (lua_Integer row = lua->write_count; undo && row > 0; row--) {
        push_write(state, row - 1, OLD);
        exchange(state);
        lua_pop(state, 3);
    }
    if (lua->write_count > ROWS_KEPT) {
        lua_newtable(state);
        lua_rawseti(state, LUA_REGISTRYINDEX, lua->writes);
    } else if (lua->write_count > 0) { /* or it would keep a state alive after its run */
        lua_rawgeti(state, LUA_REGISTRYINDEX, lua->writes);
        for (lua_Integer at = ROW * lua->write_count; at > 0; at--) {
            lua_pushboolean(state, false);
            lua_rawseti(state, -2, at);
        }
        lua_pop(state, 1);
    }
    lua->write_count = lua->writes_noted = 0;
}
