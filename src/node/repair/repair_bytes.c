/* The bytes of a repair's record (node/node_repair.h):
 *
 *     u64 cluster, u64 ticket, u64 index, i64 time, u32 instance, u32 group, and for each member u32 node and u64 start */
#include "node/node_repair.h"

enum { HEAD_SIZE = 40, SEAT_SIZE = 12 };

struct span repair_record_encode(const struct repair_record *record, uint8_t out[REPAIR_RECORD_BYTES_MAX])
{
    store_u64(out, record->cluster);
    store_u64(out + 8, record->ticket);
    store_u64(out + 16, record->index);
    store_u64(out + 24, (uint64_t)record->time_ns);
    store_u32(out + 32, record->instance);
    store_u32(out + 36, record->group);
    uint8_t *at = out + HEAD_SIZE;
    for (uint32_t i = 0; i < record->count; i++, at += SEAT_SIZE) {
        store_u32(at, record->nodes[i]);
        store_u64(at + 4, record->starts[i]);
    }
    return span_of(out, (size_t)(at - out));
}

bool repair_record_decode(struct span bytes, struct repair_record *out)
{
    const uint8_t *at = span_take(&bytes, HEAD_SIZE);
    if (at == NULL || bytes.size == 0 || bytes.size % SEAT_SIZE != 0 || bytes.size / SEAT_SIZE > ROSTER_MEMBERS_MAX)
        return false;
    *out = (struct repair_record){.cluster = load_u64(at),
                                  .ticket = load_u64(at + 8),
                                  .index = load_u64(at + 16),
                                  .time_ns = (int64_t)load_u64(at + 24),
                                  .instance = load_u32(at + 32),
                                  .group = load_u32(at + 36)};
    for (; (at = span_take(&bytes, SEAT_SIZE)) != NULL; out->count++) {
        out->nodes[out->count] = load_u32(at);
        out->starts[out->count] = load_u64(at + 4);
    }
    return true;
}
