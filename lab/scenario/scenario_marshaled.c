/* What `marshaled` gives a script: the fields of a message, each with its bytes as they travel. */
#include <string.h>

#include <lauxlib.h>

#include "lab/scenario/scenario_stage.h"

static void add_field(lua_State *state, const char *name, const uint8_t *bytes, size_t size)
{
    lua_createtable(state, 0, 2);
    lua_pushstring(state, name);
    lua_setfield(state, -2, "name");
    lua_pushlstring(state, (const char *)bytes, size);
    lua_setfield(state, -2, "bytes");
    lua_rawseti(state, -2, (lua_Integer)lua_rawlen(state, -2) + 1);
}

void stage_push_marshaled(lua_State *state, const struct message_type *type, const void *body)
{
    lua_newtable(state);
    for (const struct field *field = type->fields; field < type->fields + type->field_count; field++) {
        struct message_type alone = *type;
        uint8_t head[MESSAGE_HEAD_SIZE_MAX];
        struct span bulk;
        alone.fields = field;
        alone.field_count = 1;
        size_t size = message_encode(&alone, body, head, &bulk);
        add_field(state, field->kind == FIELD_BYTES ? "length" : field->name, head, size);
        if (field->kind == FIELD_BYTES)
            add_field(state, field->name, (const uint8_t *)body + type->struct_size,
                      bulk.size < STAGE_BULK_KEPT ? bulk.size : STAGE_BULK_KEPT);
    }
}
