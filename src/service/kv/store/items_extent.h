/* How large a part of a row is (items.h). */
#ifndef LOCKSTEP_SERVICE_KV_ITEMS_EXTENT_H
#define LOCKSTEP_SERVICE_KV_ITEMS_EXTENT_H

#include "service/kv/store/items.h"

/* What so many items from a rank on add to items_bytes. It reads at most the two leaves at the ends, and counts as no
 * work. The items need not exist. */
uint64_t items_bytes_from(const struct items *items, uint64_t rank, uint64_t count);

#endif
