/* Rows of the service's own database as ordered maps. What is found is valid until that row changes. */
#ifndef LOCKSTEP_SERVICE_KV_ROW_H
#define LOCKSTEP_SERVICE_KV_ROW_H

#include "service/kv/store/kv_section.h"

/* To be read only. */
struct items kv_row_items(const struct kv *kv, const char *row);
uint64_t kv_row_count(const struct kv *kv, const char *row);
bool kv_row_get(const struct kv *kv, const char *row, struct item_key key, struct span *value);
/* The first item whose key is not less. */
bool kv_row_from(const struct kv *kv, const char *row, struct item_key key, struct item *out);

/* Key and value may lie in the row only while it is walked. */
void kv_row_put(struct kv *kv, const char *row, struct item_key key, struct span value);
bool kv_row_remove(struct kv *kv, const char *row, struct item_key key);
void kv_row_clear(struct kv *kv, const char *row);

/* Over the items whose keys begin with the head of `prefix`, as they were when it began: the row may change meanwhile.
 * A walk is ended by kv_row_next, when that returns false, or by kv_row_stop. */
struct kv_row_walk {
    struct items items;
    struct items_cursor cursor;
    struct item_key prefix;
};
struct kv_row_walk kv_row_walk(struct kv *kv, const char *row, struct item_key prefix);
bool kv_row_next(struct kv_row_walk *walk, struct item *out);
void kv_row_stop(struct kv_row_walk *walk);

#endif
