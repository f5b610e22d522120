/* lockstep.store() and lockstep.load(), of which the first takes time only for what has changed since its last call.
 *
 * The storage is a *journal*. Each entry has changes, a 0, and the stored value. Tables and long strings are numbered
 * through all entries, so one that the journal has already is only named. A change is a table's number, a key and its
 * new value. The journal begins anew when it is twice as long as its first entry, and each time while that is small. */
#include "lab/own/lua/own_lua.h"
#include "lab/own/own_value.h"

static const char what[] = "its stable storage";

void own_lua_close_journal(lua_State *state, struct own_lua_node *node)
{
    luaL_unref(state, LUA_REGISTRYINDEX, node->numbers);
    luaL_unref(state, LUA_REGISTRYINDEX, node->changes);
    node->numbers = node->changes = LUA_NOREF;
    node->number_count = node->change_count = 0;
}

void own_lua_note_change(lua_State *state, struct own_lua_node *node)
{
    int key = lua_gettop(state), table = key - 1;
    if (node->change_count > (lua_Integer)node->first_size) /* then it takes less to write all */
        own_lua_close_journal(state, node);
    if (node->numbers != LUA_NOREF) {
        lua_rawgeti(state, LUA_REGISTRYINDEX, node->changes);
        lua_rawgeti(state, LUA_REGISTRYINDEX, node->numbers);
        lua_pushvalue(state, table);
        for (int at = lua_rawget(state, -2) != LUA_TNIL ? table : key + 1; at <= key; at++) {
            lua_pushvalue(state, at);
            lua_rawseti(state, key + 1, ++node->change_count);
        }
    }
    lua_settop(state, table - 1);
}

static void put_changes(struct own_lua_packer *packer, const struct own_lua_node *node)
{
    lua_State *state = packer->state;
    lua_rawgeti(state, LUA_REGISTRYINDEX, node->changes);
    int changes = lua_gettop(state), table = changes + 1, key = changes + 2;
    for (lua_Integer at = 1; at < node->change_count; at += 2, lua_settop(state, changes)) {
        lua_rawgeti(state, changes, at);
        lua_rawgeti(state, changes, at + 1);
        lua_pushvalue(state, key);
        lua_gettable(state, table);
        if (lua_isnil(state, -1) && !own_lua_is_key(state, key))
            continue;
        if (!own_lua_is_key(state, key))
            own_lua_refuse_key(state, what);
        lua_pushvalue(state, table);
        lua_rawget(state, packer->numbers);
        own_put_number(packer->out, (uint64_t)lua_tointeger(state, -1));
        lua_copy(state, key, -1);
        own_lua_put(packer, nullptr);
        own_lua_put(packer, lua_type(state, key) == LUA_TSTRING ? lua_tostring(state, key) : nullptr);
    }
    lua_pop(state, 1);
}

/* With the value at index 1. */
static void make_entry(lua_State *state, struct own_lua_node *node, struct buffer *out)
{
    lua_rawgeti(state, LUA_REGISTRYINDEX, node->numbers); /* nil without a journal */
    struct own_lua_packer packer = own_lua_packer(state, out, LOCKSTEP_STABLE_MAX, what);
    packer.count = node->number_count;
    packer.lasting = node->numbers != LUA_NOREF;
    put_changes(&packer, node);
    own_put_number(out, 0);
    lua_pushvalue(state, 1);
    own_lua_put(&packer, nullptr);
    node->number_count = packer.lasting ? packer.count : 0;
    node->change_count = 0;
    lua_pop(state, 1);
}

int own_lua_store(lua_State *state)
{
    if (lua_gettop(state) != 1 || lua_isnil(state, 1))
        own_lua_misuse(state, "must give lockstep.store() one value that is not nil, which replaces all that was "
                              "stored; use a table");
    size_t size = own_stable_read("lockstep_store").size;
    struct own_node *memory = own_calling()->member->node;
    struct own_lua_node *node = own_lua_node(memory);
    struct buffer *entry = &memory->packed;
    own_lua_note_writes(state, node);
    if (node->numbers != LUA_NOREF) {
        make_entry(state, node, entry);
        if (size + entry->size <= 2 * node->first_size && size + entry->size <= LOCKSTEP_STABLE_MAX) {
            own_stable_write(size + entry->size, size, buffer_span(entry));
            return 0;
        }
        own_lua_close_journal(state, node);
    }
    make_entry(state, node, entry);
    if (entry->size > OWN_SMALL_STABLE && !memory->explored) { /* again, with numbers that last */
        lua_newtable(state);
        node->numbers = luaL_ref(state, LUA_REGISTRYINDEX);
        lua_newtable(state);
        node->changes = luaL_ref(state, LUA_REGISTRYINDEX);
        make_entry(state, node, entry);
    }
    node->first_size = entry->size;
    own_stable_write(entry->size, 0, buffer_span(entry));
    return 0;
}

int own_lua_load_stored(lua_State *state)
{
    if (lua_gettop(state) != 0)
        own_lua_misuse(state, "gave lockstep.load() an argument, but it returns what was stored, or nil");
    struct span journal = own_stable_read("lockstep_load");
    struct own_lua_unpacker from = own_lua_unpacker(state, journal);
    lua_pushnil(state);
    while (journal.size > 0 && from.at < journal.data + journal.size) {
        lua_pop(state, 1);
        for (uint64_t number; (number = own_take_number(&from.at)) != 0; lua_pop(state, 1)) {
            lua_rawgeti(state, from.numbered, (lua_Integer)number);
            own_lua_take(&from);
            own_lua_take(&from);
            lua_rawset(state, -3);
        }
        own_lua_take(&from);
    }
    own_lua_watch(state);
    return 1;
}
