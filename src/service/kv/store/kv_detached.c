/* Values that are entered nowhere (kv_store.h). */
#include "service/kv/store/kv_store_inside.h"

static struct entry *block_of(struct kv *kv, size_t value_size, int64_t deadline_ms)
{
    struct entry *entry = kv_store_block(kv, 0, value_size, deadline_ms);
    if (entry != nullptr && deadline_ms != KV_NEVER)
        entry_field(entry)->at_ms = deadline_ms;
    return entry;
}

struct entry *kv_detached_string(struct kv *kv, struct span string, int64_t deadline_ms)
{
    struct entry *entry = block_of(kv, string.size, deadline_ms);
    if (entry != nullptr && string.size > 0)
        memcpy(entry_value_bytes(entry), string.data, string.size);
    return entry;
}

struct entry *kv_detached_copy(struct kv *kv, const struct entry *source)
{
    if (source->type == TYPE_STRING)
        return kv_detached_string(kv, entry_string(kv, source), entry_deadline_ms(source));
    struct entry *entry = block_of(kv, ENTRY_ROOT_SIZE, entry_deadline_ms(source));
    if (entry == nullptr)
        return nullptr;
    const struct items row = entry_items(kv, source);
    entry_set_type(entry, source->type, source->encoding);
    entry_set_root(entry, items_copy(&row).root);
    return entry;
}
