/* Makes Lua's strings. Its own function hashes at most 31 bytes of one, so that records which differ in a number all
 * collide, and reading n of them takes n * n steps. */
#include "base/crc32c.h"
#include "service/kv/script/script_hooks.h"
#include "service/kv/script/script_inside.h"
#include "service/kv/script/script_machine.h"

void *lua51_luaM_realloc_(lua_State *lua, void *block, size_t old_size, size_t size);
void lua51_luaS_resize(lua_State *lua, int list_count);

/* The collector's two colours of what it has not reached: in this round, and in the one that it is sweeping. */
enum { WHITES = 3 };

/* What may be a key gets the hash that it has in Redis, and so the same place in `pairs` and in JSON. */
static uint32_t hash_of(const uint8_t *bytes, size_t size)
{
    enum { KEY_SIZE_MAX = 256 };
    uint32_t hash = (uint32_t)size;
    if (size > KEY_SIZE_MAX)
        return crc32c(hash, bytes, size);
    while (size > 0)
        hash ^= (hash << 5) + (hash >> 2) + bytes[--size];
    return hash;
}

static struct lua_string *find(struct lua_string *list, uint32_t hash, const char *bytes, size_t size)
{
    for (; list != NULL; list = list->next) {
        script_spend(1);
        if (list->hash == hash && list->size == size && script_hook_memcmp(list->bytes, bytes, size) == 0)
            break;
    }
    return list;
}

void *script_hook_luaS_newlstr(lua_State *lua, const char *bytes, size_t size)
{
    script_spend(8 + size / SCRIPT_BYTES_PER_STEP);
    struct lua_shared *shared = ((struct lua_thread *)(void *)lua)->shared;
    uint32_t hash = hash_of((const uint8_t *)bytes, size);
    struct lua_string **list = &shared->lists[hash & (uint32_t)(shared->list_count - 1)];
    struct lua_string *string = find(*list, hash, bytes, size);
    if (string != NULL) {
        if ((string->marks & ~shared->white & WHITES) != 0) /* garbage that is not swept yet lives again */
            string->marks ^= WHITES;
        return string;
    }
    string = lua51_luaM_realloc_(lua, NULL, 0, sizeof *string + size + 1);
    *string = (struct lua_string){
        .next = *list, .type = LUA_TSTRING, .marks = shared->white & WHITES, .hash = hash, .size = size};
    if (size > 0)
        memcpy(string->bytes, bytes, size);
    string->bytes[size] = '\0';
    *list = string;
    if (++shared->string_count > (uint32_t)shared->list_count)
        lua51_luaS_resize(lua, 2 * shared->list_count);
    return string;
}
