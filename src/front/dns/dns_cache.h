/* Responses by their question, in bounded memory.
 *
 * A question has two possible slots, by a keyed hash. A new response displaces an old one when both are taken, or when
 * the cache is over its size. Nothing is ever searched for stale entries: their reader sees that the stamp is old. */
#ifndef LOCKSTEP_DNS_DNS_CACHE_H
#define LOCKSTEP_DNS_DNS_CACHE_H

#include "front/dns/dns_message.h"

enum { DNS_CACHE_SLOTS = 32768, DNS_CACHE_BYTES_MAX = 16 << 20 };

struct dns_cached {
    struct dns_response *response; /* NULL: the slot is free */
    uint64_t stamp;                /* of what it was made from */
    int64_t since_ns, until_ns;
};

struct dns_cache {
    struct heap *heap;
    uint64_t secret[2];
    struct dns_cached *slots; /* made when the first response is kept */
    size_t bytes;
    uint32_t hand; /* the next slot to be emptied for room */
};

/* NULL: it has none with that stamp whose time is not over. Valid until the next dns_cache_keep. */
const struct dns_cached *dns_cache_find(const struct dns_cache *cache, const struct dns_question *question,
                                        uint64_t stamp, int64_t now_ns);
/* Takes the response over, which is on the cache's heap. It may be freed at once. */
void dns_cache_keep(struct dns_cache *cache, const struct dns_question *question, struct dns_cached cached);

#endif
