/* Hooks for single instructions that can take long: on a table that was emptied, whose keys collide, or that is hashed
 * anew, and calls with very many arguments. */
#include "service/kv/script/script_hooks.h"
#include "service/kv/script/script.h"
#include "service/kv/script/script_inside.h"
#include "service/kv/script/script_machine.h"

const struct lua_value *lua51_luaH_get(struct lua_table *table, const struct lua_value *key);
struct lua_value *lua51_luaH_set(lua_State *lua, struct lua_table *table, const struct lua_value *key);
int lua51_luaH_next(lua_State *lua, struct lua_table *table, struct lua_value *key);
int lua51_luaD_precall(lua_State *lua, struct lua_value *function, int result_count);
void lua51_luaG_runerror(lua_State *lua, const char *format, ...);

enum { SMALL_LOG = 5, SLOTS_PER_STEP = 4 };

/* Of the chain in which a key is looked for. */
static uint64_t chain_length(const struct lua_table *table, const struct lua_value *key)
{
    if (table->node_count_log <= SMALL_LOG || key->type == LUA_TNIL || key->type == LUA_TBOOLEAN)
        return 0;
    uint32_t last = (1u << table->node_count_log) - 1;
    uint32_t place = key->type == LUA_TSTRING   ? key->string->hash & last
                     : key->type == LUA_TNUMBER ? (key->words[0] + key->words[1]) % last
                                                : (uint32_t)(uintptr_t)key->string % last;
    uint64_t length = 0;
    for (const struct lua_node *node = &table->nodes[place]; node != NULL; node = node->next)
        length++;
    return length;
}

const struct lua_value *script_hook_luaH_get(struct lua_table *table, const struct lua_value *key)
{
    script_spend(1 + chain_length(table, key));
    return lua51_luaH_get(table, key);
}

static void refuse_sealed(lua_State *lua, const void *table)
{
    if (script_is_sealed(table))
        lua51_luaG_runerror(lua, "Attempt to modify a readonly table");
}

struct lua_value *script_hook_luaH_set(lua_State *lua, struct lua_table *table, const struct lua_value *key)
{
    refuse_sealed(lua, table);
    const struct lua_node *nodes = table->nodes;
    struct lua_value *slot = lua51_luaH_set(lua, table, key);
    uint64_t recounted = table->nodes != nodes ? (uint64_t)table->array_count : 0;
    script_spend(1 + chain_length(table, key) + recounted / SLOTS_PER_STEP);
    return slot;
}

int script_hook_lua_setmetatable(lua_State *lua, int index)
{
    refuse_sealed(lua, lua_topointer(lua, index));
    return lua_setmetatable(lua, index);
}

static uint64_t slot_count(const struct lua_table *table)
{
    return (uint64_t)table->array_count + (UINT64_C(1) << table->node_count_log);
}

/* In the order of `next`: the array, then the nodes. 0 for a key that is not there. */
static uint64_t slot_of(struct lua_table *table, const struct lua_value *key)
{
    uintptr_t slot = (uintptr_t)script_hook_luaH_get(table, key);
    uint64_t in_array = (slot - (uintptr_t)table->array) / sizeof *table->array;
    uint64_t in_nodes = (slot - (uintptr_t)table->nodes) / sizeof *table->nodes + (uint64_t)table->array_count;
    return in_array < (uint64_t)table->array_count ? in_array : in_nodes < slot_count(table) ? in_nodes : 0;
}

int script_hook_luaH_next(lua_State *lua, struct lua_table *table, struct lua_value *key)
{
    script_spend(4);
    if (slot_count(table) <= 2 << SMALL_LOG)
        return lua51_luaH_next(lua, table, key);
    uint64_t from = key->type == LUA_TNIL ? 0 : slot_of(table, key);
    int more = lua51_luaH_next(lua, table, key);
    script_spend(((more ? slot_of(table, key) : slot_count(table)) - from) / SLOTS_PER_STEP);
    return more;
}

int script_hook_luaD_precall(lua_State *lua, struct lua_value *function, int result_count)
{
    script_spend(2 + (uint64_t)(((const struct lua_thread *)(void *)lua)->top - function) / 2);
    script_now()->ignores_result = result_count == 0;
    return lua51_luaD_precall(lua, function, result_count);
}
