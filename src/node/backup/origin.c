/* The bytes of a group's origin (node_backup.h). */
#include <stdio.h>

#include "base/key_slot.h"
#include "node/backup/node_backup.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "service/registry.h"

enum { TEXT_SIZE = DIRECTORY_TEXT_SIZE_MAX + 1, FOUNDERS_AT = 56, TEXTS_AT = FOUNDERS_AT + 4 * DIRECTORY_MEMBERS_MAX };

struct span origin_encode(const struct group_origin *origin, uint8_t out[ORIGIN_SIZE])
{
    const char *texts[] = {origin->name, origin->protocol->name, origin->service->name};
    memset(out, 0, ORIGIN_SIZE);
    store_u64(out, origin->cluster);
    store_u64(out + 8, origin->tag);
    store_u64(out + 16, origin->hash_key[0]);
    store_u64(out + 24, origin->hash_key[1]);
    store_u64(out + 32, origin->service_bytes_max);
    store_u32(out + 40, origin->birth_level);
    store_u32(out + 44, origin->group);
    store_u16(out + 48, (uint16_t)origin->k);
    /* Builds without shards read these bytes as part of k, and so refuse the origin of a shard. */
    store_u16(out + 50, origin->is_shard ? (uint16_t)(origin->first_slot + 1) : 0);
    store_u32(out + 52, origin->founder_count);
    for (size_t i = 0; i < origin->founder_count; i++)
        store_u32(out + FOUNDERS_AT + 4 * i, origin->founders[i]);
    for (size_t i = 0; i < 3; i++)
        snprintf((char *)out + TEXTS_AT + i * TEXT_SIZE, TEXT_SIZE, "%s", texts[i]);
    return span_of(out, ORIGIN_SIZE);
}

static bool decode_texts(const char *texts, struct group_origin *out)
{
    for (size_t i = 0; i < 3 * TEXT_SIZE; i++)
        if (texts[i] != '\0' && (texts[i] <= ' ' || texts[i] > '~' || i % TEXT_SIZE == TEXT_SIZE - 1))
            return false;
    memcpy(out->name, texts, TEXT_SIZE);
    out->protocol = protocol_find(texts + TEXT_SIZE);
    out->service = service_find(texts + 2 * TEXT_SIZE);
    return out->protocol != NULL && out->protocol->undelivered != NULL && out->service != NULL &&
           ((out->group != 0 && !out->is_shard) || out->service == &kv_groups_service);
}

bool origin_decode(struct span bytes, struct group_origin *out)
{
    const uint8_t *in = bytes.data;
    if (bytes.size != ORIGIN_SIZE)
        return false;
    *out = (struct group_origin){.cluster = load_u64(in),
                                 .tag = load_u64(in + 8),
                                 .hash_key = {load_u64(in + 16), load_u64(in + 24)},
                                 .service_bytes_max = load_u64(in + 32),
                                 .birth_level = load_u32(in + 40),
                                 .group = load_u32(in + 44),
                                 .k = load_u16(in + 48),
                                 .is_shard = load_u16(in + 50) > 0,
                                 .founder_count = load_u32(in + 52)};
    out->first_slot = out->is_shard ? load_u16(in + 50) - 1u : 0;
    if (out->first_slot > SLOT_COUNT || (out->is_shard && out->group == 0))
        return false;
    if (out->founder_count > DIRECTORY_MEMBERS_MAX || out->k >= out->founder_count || out->birth_level < LEVEL_OLDEST ||
        out->birth_level > LEVEL_NEWEST)
        return false;
    for (size_t i = 0; i < out->founder_count; i++) {
        out->founders[i] = load_u32(in + FOUNDERS_AT + 4 * i);
        if (out->founders[i] <= (i > 0 ? out->founders[i - 1] : 0))
            return false;
    }
    return decode_texts((const char *)in + TEXTS_AT, out);
}
