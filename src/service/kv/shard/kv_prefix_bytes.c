/* How much of a shard's data has a prefix (kv_prefix_bytes.h). */
#include "service/kv/shard/kv_prefix_bytes.h"

#include "base/compare.h"
#include "service/kv/kv_state.h"

static uint64_t bytes_in(const struct database *database, const struct key_prefix *prefix, uint64_t hash, uint64_t keys)
{
    const struct table *table = database->table;
    struct table_cursor cursor;
    uint64_t bytes = 0;
    kv_table_seek(table, hash, &cursor);
    for (uint64_t seen = 0; seen < keys;) {
        const struct entry *entry = kv_table_next(table, &cursor);
        if (entry == nullptr)
            kv_table_seek(table, 0, &cursor);
        else if (key_prefix_claims(prefix, entry_key(entry)))
            bytes += kv_store_charge_in(table->pool, entry);
        seen += entry != nullptr;
    }
    return smaller(bytes / keys * table->count + bytes % keys * table->count / keys, database->bytes);
}

uint64_t kv_prefix_bytes(const struct kv *kv, const struct key_prefix *prefix, uint64_t hash, uint64_t keys)
{
    uint64_t bytes = 0;
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        uint64_t looked = smaller(keys, kv->databases[db]->table->count);
        bytes += looked > 0 ? bytes_in(kv->databases[db], prefix, hash, looked) : 0;
    }
    return bytes;
}
