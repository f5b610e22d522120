/* The bytes of areas and scopes (kv_scope.h). */
#include "service/kv/shard/kv_scope.h"

enum { AREA_HEAD_SIZE = 5 };

bool shard_area_add(struct buffer *out, struct shard_area area)
{
    uint8_t head[AREA_HEAD_SIZE];
    store_u16(head, (uint16_t)area.first_slot);
    store_u16(head + 2, (uint16_t)area.end_slot);
    head[4] = (uint8_t)area.prefix.size;
    return buffer_append(out, head, sizeof head) && buffer_append(out, area.prefix.data, area.prefix.size);
}

bool shard_scope_add(struct buffer *out, const struct shard_scope *scope)
{
    uint8_t position[8];
    store_u64(position, scope->end_position);
    return buffer_append(out, position, sizeof position) && shard_area_add(out, scope->area);
}

bool shard_area_next(struct span *rest, struct shard_area *out)
{
    const uint8_t *head = span_take(rest, AREA_HEAD_SIZE);
    if (head == NULL || head[4] > rest->size)
        return false;
    *out = (struct shard_area){load_u16(head), load_u16(head + 2), span_of(span_take(rest, head[4]), head[4])};
    return out->first_slot <= out->end_slot && out->end_slot <= SLOT_COUNT;
}

bool shard_scope_read(struct span bytes, struct shard_scope *out)
{
    const uint8_t *position = span_take(&bytes, 8);
    out->end_position = position != NULL ? load_u64(position) : 0;
    return position != NULL && shard_area_next(&bytes, &out->area) && bytes.size == 0;
}
