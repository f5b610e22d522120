/* Lists: an item for each element, from the left; its key is empty and its value the element. So items_count, items_at
 * and items_next read one. The encoding is only the name that Redis would give it. */
#ifndef LOCKSTEP_SERVICE_KV_LIST_H
#define LOCKSTEP_SERVICE_KV_LIST_H

#include "service/kv/call/kv_value.h"

/* These edit the value, which may be a fresh one, and keep its encoding right. */
void kv_list_insert(struct kv_value *list, uint64_t rank, struct span element);
void kv_list_erase(struct kv_value *list, uint64_t rank, uint64_t count);

static inline void kv_list_append(struct kv_value *list, struct span element)
{
    kv_list_insert(list, items_count(&list->items), element);
}

#endif
