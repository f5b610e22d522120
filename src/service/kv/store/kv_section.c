/* The sections of indexed rows (kv_section.h). */
#include "service/kv/store/kv_section.h"

int64_t kv_value_first_deadline_ms(const struct items *row, enum kv_type type, enum kv_encoding encoding)
{
    if (type != TYPE_HASH || encoding != ENCODING_INDEXED || items_count(row) == 0)
        return KV_NEVER;
    struct span key = items_first_key_start(row);
    return key.size >= SORTED_HEAD_SIZE && key.data[0] == SECTION_SORTED ? (int64_t)item_key_number(key, 1, 8)
                                                                         : KV_NEVER;
}
