/* The use of keys, for eviction (kv_evict.h). An update notes it at once. Reads are gathered, and proposed. */
#include "service/kv/limits/kv_evict.h"
#include "service/kv/store/kv_snapshot.h"
#include "service/kv/store/kv_use.h"

enum { REPORT_BYTES = 32 << 10 }; /* of keys in one proposal; reads beyond go unreported */

void kv_evict_note_use(struct kv_call *call, const struct spot *spot)
{
    struct kv *kv = call->kv;
    if (!call->read) {
        kv_snapshot_set_use(kv, spot, kv_use_next(kv, spot, call->random + call->rest.size));
        return;
    }
    if (!kv_use_matters(kv) || kv->read_keys.size + spot->key.size > REPORT_BYTES ||
        (!kv_use_is_counted(kv) && kv_use_idle_s(spot->entry->use, call->time_ms) == 0))
        return;
    uint8_t *at = buffer_grow(&kv->read_keys, ARGUMENT_HEADER_SIZE + 1 + spot->key.size);
    if (at == NULL)
        return;
    store_u32(at, (uint32_t)spot->key.size + 1);
    at[ARGUMENT_HEADER_SIZE] = (uint8_t)spot->db;
    memcpy(at + ARGUMENT_HEADER_SIZE + 1, entry_key(spot->entry).data, spot->key.size);
    kv->read_count++;
}

bool kv_upkeep_propose(void *self, uint64_t bytes_max, struct buffer *out)
{
    struct kv *kv = self;
    uint8_t limit[8];
    store_u64(limit, bytes_max);
    size_t at = command_begin(out, OP_UPKEEP, 0, 1 + kv->read_count);
    if (at == SIZE_MAX || !command_argument(out, span_of(limit, sizeof limit)) ||
        !buffer_append(out, kv->read_keys.data, kv->read_keys.size))
        return false;
    command_end(out, at);
    buffer_clear(&kv->read_keys);
    kv->read_count = 0;
    return true;
}
