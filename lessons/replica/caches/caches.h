/* Cache coherence (Tanenbaum and van Steen, "Distributed Systems", section 7.5), with leases (Gray and Cheriton,
 * "Leases", SOSP 1989).
 *
 * The first member is the server, which stores the registers. Every member has a cache in memory, and answers GET from
 * it while its lease lasts. The server remembers who holds a copy. After a write it tells each holder, by INVALIDATE or
 * by UPDATE, and answers no request for that key until all have acknowledged or their leases have ended.
 *
 * The setting `writes` says what a cache does with SET:
 *   read-only   It sends the write to the server, and drops its copy.
 *   through     The same, but it keeps the new value.
 *   back        The first write goes through, and makes the cache the key's owner (Goodman's write-once, ISCA 1983).
 *               Further writes stay in the cache. It flushes the last one when the server recalls the key, or when half
 *               of its lease is over. What a cache has not flushed is lost if it crashes, or is cut off for a lease.
 *
 * A cache counts its lease from when it asked, and a twentieth short, which allows each clock to drift by 2.5 %. With
 * `lease=0` a copy is valid for ever, so a holder that does not answer blocks its keys.
 *
 * Invariants.
 *   CCH-1   no read returns a value that is older than a write which was acknowledged before the read began.
 *   CCH-2   at most one cache owns a key.
 *   CCH-3   a dirty copy stays until the server has acknowledged its flush.
 *   CCH-4   a cache that does not answer delays a write by at most one lease.
 * With invalidation the registers are also linearizable. With updates they are not: one cache can return the new value,
 * and another the old one afterwards.
 *
 * Deviations. The server stores owners, but not holders. After a restart it gives all keys new versions, and takes
 * every cache for a holder of an old one. That a key does not exist is not cached. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_CACHES_CACHES_H
#define LOCKSTEP_PROTOCOL_REPLICA_CACHES_CACHES_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol cache_invalidation_protocol, cache_update_protocol;

enum caches_ablation { CACHES_ACK_EARLY, CACHES_RESTART_FORGETS, CACHES_LATE_DATA_KEPT };
enum caches_writes { CACHES_READ_ONLY, CACHES_WRITE_THROUGH, CACHES_WRITE_BACK };

/* In a message `stamp` is the version, and `ticket` names the request that a grant answers. */
enum caches_message {
    CACHES_UPDATE,
    CACHES_ACK, /* the sender has no version before `stamp` any more */
    CACHES_INVALIDATE,
    CACHES_READ,
    CACHES_DATA, /* `weight` is an enum caches_grant, as in WRITE_ACK */
    CACHES_WRITE,
    CACHES_WRITE_ACK,
    CACHES_RECALL,
    CACHES_FLUSH, /* of kind SET if the copy is dirty */
    CACHES_FLUSH_ACK,
    CACHES_FULL,
    CACHES_MESSAGES
};
enum caches_grant { CACHES_UNCACHED, CACHES_SHARED, CACHES_OWNED };

struct cache_line {
    uint64_t version; /* the highest that the cache has heard of */
    int64_t until_ns; /* the end of its lease; 0: it has none */
    uint64_t ticket;  /* under which it owns the key, or did; up to this one, no grant makes it the owner again */
    struct word value;
    bool present, owned, dirty, flushing;
};

struct cache_holder {
    uint64_t version, ticket;
    int64_t until_ns; /* 0: it holds no copy */
    uint64_t told;    /* the version of which it was told since the last tick */
};

/* What the server knows about the copies of a key. */
struct cache_entry {
    struct cache_holder holders[COPIES_MEMBERS_MAX];
    uint8_t owner; /* its place + 1; 0: there is none */
    bool recalled; /* since the last tick */
};

struct caches {
    struct copies copies; /* at the server, its `keys` are the registers */
    int64_t writes, lease_ms;
    uint64_t asked;                           /* the ticket of the last command that was sent to the server, */
    int64_t asked_ns;                         /* and when it was sent first */
    struct cache_line lines[COPIES_KEYS_MAX]; /* as `entries`, by the key's place in `keys` */
    struct write done;                        /* the last command that has succeeded, with its version, for checkers */

    bool started;
    struct cache_entry entries[COPIES_KEYS_MAX];
    struct write waiting[COPIES_MEMBERS_MAX]; /* each cache's last request; of kind NONE once it is answered */
    uint64_t applied[COPIES_MEMBERS_MAX];     /* the ticket of each cache's last write */
};

/* The key's place in the member's table; COPIES_KEYS_MAX if it has none below that. */
static inline uint32_t caches_place_of(const struct copies *self, const struct word *key)
{
    const struct write *copy = copies_find(&self->keys, key);
    return copy != NULL && copy - self->keys.list < COPIES_KEYS_MAX ? (uint32_t)(copy - self->keys.list)
                                                                    : COPIES_KEYS_MAX;
}

/* ---- caches_server.c ---- */

void caches_server_hear(struct caches *self, uint32_t from, uint16_t type, const struct write *body);
void caches_server_apply(struct copies *copies, const struct write *write);
/* Returns whether it needs a tick. */
bool caches_server_advance(struct caches *self, bool tick);

#endif
