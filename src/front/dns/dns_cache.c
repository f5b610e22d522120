/* Responses by their question (dns_cache.h). */
#include "front/dns/dns_cache.h"

#include "base/hash.h"

static uint64_t hash_of(const struct dns_cache *cache, const struct dns_question *question)
{
    return hash_mix(hash_keyed(cache->secret, question->name.bytes, question->name.size), question->type);
}

static struct dns_cached *slot_of(const struct dns_cache *cache, uint64_t hash, unsigned choice)
{
    return &cache->slots[(hash >> 32 * choice) % DNS_CACHE_SLOTS];
}

/* A response repeats its question, so the cache keeps no key. */
static bool holds(const struct dns_cached *slot, const struct dns_question *question)
{
    size_t type_at = LDNS_HEADER_SIZE + (size_t)question->name.size;
    return slot->response != NULL && slot->response->size >= type_at + 2 &&
           memcmp(slot->response->bytes + LDNS_HEADER_SIZE, question->name.bytes, question->name.size) == 0 &&
           ldns_read_uint16(slot->response->bytes + type_at) == question->type;
}

const struct dns_cached *dns_cache_find(const struct dns_cache *cache, const struct dns_question *question,
                                        uint64_t stamp, int64_t now_ns)
{
    uint64_t hash = hash_of(cache, question);
    for (unsigned choice = 0; cache->slots != NULL && choice < 2; choice++) {
        const struct dns_cached *slot = slot_of(cache, hash, choice);
        if (slot->stamp == stamp && now_ns < slot->until_ns && holds(slot, question))
            return slot;
    }
    return NULL;
}

static size_t bytes_of(const struct dns_response *response)
{
    return response != NULL ? sizeof *response + response->size : 0;
}

static void empty(struct dns_cache *cache, struct dns_cached *slot)
{
    cache->bytes -= bytes_of(slot->response);
    heap_free(cache->heap, slot->response);
    *slot = (struct dns_cached){0};
}

void dns_cache_keep(struct dns_cache *cache, const struct dns_question *question, struct dns_cached cached)
{
    if (cache->slots == NULL)
        cache->slots = heap_alloc_zero(cache->heap, DNS_CACHE_SLOTS * sizeof *cache->slots);
    if (cache->slots == NULL) {
        heap_free(cache->heap, cached.response);
        return;
    }
    uint64_t hash = hash_of(cache, question);
    struct dns_cached *slot = slot_of(cache, hash, 0), *other = slot_of(cache, hash, 1);
    if (holds(other, question) || (slot->response != NULL && !holds(slot, question) &&
                                   (other->response == NULL || other->since_ns < slot->since_ns)))
        slot = other;
    empty(cache, slot);
    while (cache->bytes > 0 && cache->bytes + bytes_of(cached.response) > DNS_CACHE_BYTES_MAX)
        empty(cache, &cache->slots[cache->hand++ % DNS_CACHE_SLOTS]);
    cache->bytes += bytes_of(cached.response);
    *slot = cached;
}
