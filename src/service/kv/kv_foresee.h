/* Fetching keys into the processor's cache ahead of their commands. */
#ifndef LOCKSTEP_SERVICE_KV_FORESEE_H
#define LOCKSTEP_SERVICE_KV_FORESEE_H

#include "contract/service.h"

/* The keys that the next commands are likely to use (kv_foresee.c). */
enum { KV_FORESEEN_KEYS_MAX = 2 * SERVICE_FORESEEN };
struct kv_foreseen {
    uint32_t db, count;
    uint32_t slots, entries; /* of so many keys they have been fetched */
    uint32_t step;           /* so many more are fetched with each command */
    bool writes;
    uint64_t hashes[KV_FORESEEN_KEYS_MAX];
};

struct kv;
void kv_foresee(const void *self, struct span commands);
void kv_fetch_foreseen(struct kv *kv, uint32_t more);
/* For a probe: as many as for one command. */
void kv_fetch_foreseen_stubs(struct kv *kv);

#endif
