/* Which leaves of a long row a command is likely to read; for kv_probe.c. */
#ifndef LOCKSTEP_SERVICE_KV_KV_PROBE_ROW_H
#define LOCKSTEP_SERVICE_KV_KV_PROBE_ROW_H

#include "service/kv/kv_state.h"

struct probed_row {
    const struct kv *kv;
    const struct command *command;
    uint32_t key_number; /* among the command's keys, from 0 */
    struct items items;  /* a tree */
    enum kv_type type;
    enum kv_encoding encoding;
};

void kv_probe_row(const struct probed_row *row);

/* Names a value, unless it is NULL or has its bytes in memory. */
static inline void kv_probe_want(const struct kv *kv, const struct cold_value *value)
{
    const struct cold_door *door = kv->memory.cache.door;
    if (value == nullptr)
        return;
    if (value->body == nullptr)
        door->want(door->context, value->place, value->size);
    else
        __builtin_prefetch(value->body);
}

#endif
