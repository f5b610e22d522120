/* Values that have a place outside the memory (contract/cold.h): strings, and leaves of rows.
 *
 * The entry of such a string is a stub (kv_entry.h), which points to a struct cold_value. Such a leaf is replaced by a
 * stub that contains one (items_node.h). A cold value never changes its bytes, so copies, drafts, old versions and the
 * undoing of a script share it, and none of them needs the disk. A write makes an ordinary block again.
 *
 * The value is *warm* while it also has its bytes in memory, as its *body*. Reading makes it so. Bodies are dropped
 * only between deliveries, so the bytes are borrowed for as long as those of any value. */
#ifndef LOCKSTEP_SERVICE_KV_STORE_KV_COLD_H
#define LOCKSTEP_SERVICE_KV_STORE_KV_COLD_H

#include "base/heap.h"
#include "base/list.h"
#include "contract/cold.h"

struct cold_value {
    uint64_t place;
    uint64_t hash;          /* what it adds to a digest, which then needs no disk */
    struct cold_body *body; /* NULL unless it is warm */
    uint32_t size;
    uint32_t users; /* of a string */
};

/* A pass over all entries (kv_cool.c). */
struct cooling {
    bool running;
    bool reclaims;   /* it began after the node had asked for that */
    bool has_spared; /* it has left a value in memory because there was room */
    uint32_t db;
    uint64_t position;   /* the hash of the next entry */
    uint64_t rank;       /* in that entry's row */
    uint64_t index;      /* of the last update before it began */
    uint64_t left_bytes; /* of the heap, without bodies, at the end of the last pass */
};

struct kv_cold {
    struct heap *heap;
    struct service_cache *cache;
    const uint64_t *hash_key;
    struct link bodies; /* the next to be dropped comes first */
    uint64_t body_bytes;
    /* Checkpoints and transfers take a large value in pieces, so the last one that was read stays for a while. */
    struct cold_body *large;
    uint32_t large_idle_calls;
    bool is_loading; /* places have been claimed that cannot be read yet */
    struct cooling cooling;
};

/* Gives the bytes a place. False: the door has no room. The value must not move while it is warm. */
bool cold_begin(struct kv_cold *cold, struct cold_value *value, struct span bytes);
/* The same for the place, size and hash that a checkpoint has. False: the loading fails. */
bool cold_claim(struct kv_cold *cold, struct cold_value *value);
void cold_end(struct kv_cold *cold, struct cold_value *value);

/* A cold string in a block of its own, with one user. NULL: the heap or the door has no room. */
struct cold_value *cold_make(struct kv_cold *cold, struct span bytes);
void cold_release(struct kv_cold *cold, struct cold_value *value);

/* They are aligned as a leaf needs it. */
struct span cold_bytes(struct kv_cold *cold, struct cold_value *value);

/* Makes it warm, for a reader who can do without it. False: it is damaged. */
bool cold_try_warm(struct kv_cold *cold, struct cold_value *value);

/* For the one reader that needs the bytes beyond a delivery. They stay until cold_let_go, whatever happens to keys. */
struct span cold_hold(struct kv_cold *cold, struct cold_value *value);
void cold_let_go(struct kv_cold *cold, struct cold_value *value);

/* Gives it a new place. */
enum cold_moved { COLD_MOVED, COLD_LACKS_ROOM, COLD_IS_DAMAGED };
enum cold_moved cold_move(struct kv_cold *cold, struct cold_value *value);
/* Once in each call of kv_cool. */
void cold_age(struct kv_cold *cold);
/* Drops the oldest body, unless that has been read since it was last spared. False: there is none. */
bool cold_drop_body(struct kv_cold *cold);

#endif
