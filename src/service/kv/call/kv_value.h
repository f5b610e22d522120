/* Values of all types but strings. Each is one row of items (items.h), laid out as its type's header says; so
 * checkpoints, digests, accounting, COPY, freeing and undoing are written once.
 *
 *     struct kv_value list;
 *     if (!kv_value_find(call, kv_call_next(call), TYPE_LIST, &list))
 *         return;
 *     items_insert(kv_value_edit(&list), 0, NULL, element);
 *     kv_value_done(&list, "lpush");
 *
 * An absent key is an empty value, and a value that has become empty is deleted. Between edit and done its key must
 * not be looked up; a value of the same key that was found before the edit is stale. */
#ifndef LOCKSTEP_SERVICE_KV_VALUE_H
#define LOCKSTEP_SERVICE_KV_VALUE_H

#include "service/kv/call/kv_call.h"
#include "service/kv/store/kv_section.h"

struct kv_value {
    struct kv *kv;
    struct spot spot;   /* .entry is NULL when the key is absent */
    struct items items; /* to be read at any time */
    enum kv_type type;
    enum kv_encoding encoding; /* ENCODING_PACKED when absent; may be set while it is edited */
    bool overwritten;          /* in its entry's block, by kv_value_assign */
    bool edited;
};

/* False after WRONGTYPE. `look` is for a client that wants to know the value: a hit or a miss. */
bool kv_value_find(struct kv_call *call, struct span key, enum kv_type type, struct kv_value *out);
bool kv_value_look(struct kv_call *call, struct span key, enum kv_type type, struct kv_value *out);
/* Of a spot that is absent or of that type. */
struct kv_value kv_value_at(struct kv *kv, const struct spot *spot, enum kv_type type);
/* A row of the service's own, which no client sees or flushes. */
struct kv_value kv_value_own(struct kv *kv, const char *name);
/* Is there any beside the grants of memory and the peer secret, which are nearly always there? Quicker than looking for
 * one. */
static inline bool kv_has_own_rows(const struct kv *kv)
{
    return kv->databases[KV_OWN]->table->count > (unsigned)(kv->memory.share != 0) + kv->has_peer_secret;
}

/* The items, to be changed; as often as one likes. It counts as a modification, so it is called only for one. */
struct items *kv_value_edit(struct kv_value *value);
/* Edits it by items_assign; a short row stays where it is if the size does. */
void kv_value_assign(struct kv_value *value, uint64_t rank, struct span bytes);
/* If it was edited: stores it, notifies the event (NULL: none) in its type's class, and "del" if it is gone. The value
 * stays valid, spans of its items do not. */
void kv_value_done(struct kv_value *value, const char *event);

/* An empty value under no key, also in a read. It is edited like any, and ends in one of the two below. */
struct kv_value kv_value_fresh(struct kv *kv, enum kv_type type);
/* Puts it in the place of whatever the key holds, and notifies the event; an empty one deletes, and notifies "del". */
void kv_value_store(struct kv_call *call, struct span key, struct kv_value *fresh, int64_t deadline_ms,
                    const char *event);
void kv_value_free(struct kv_value *fresh);

/* HSCAN, SSCAN and ZSCAN, whole (kv_scan.c). An indexed value is walked through SECTION_NAMED, another one at once. */
struct kv_scanner {
    enum kv_type type;
    size_t packed_head_size; /* before the name, in keys of a value that is not indexed */
    const char *bare;        /* the option that asks for names alone, or NULL */
    /* Appends what is said of an item; returns how many values that are. */
    unsigned (*answer)(struct kv_call *call, const struct kv_value *value, struct span name, struct item item,
                       bool bare);
};
void kv_value_scan(struct kv_call *call, const struct kv_scanner *scanner);

#endif
