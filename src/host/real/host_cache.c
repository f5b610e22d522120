/* What a real node needs to hold more data than it has memory (host_cache.h). */
#include "host/real/host_cache.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/compare.h"
#include "contract/memory.h"
#include "host/real/host_internal.h"

enum { NOTICED_PARTS = 128 };

static void halt(void *context, const char *why)
{
    struct real_host *host = context;
    crash_file_note(&host->crashes);
    host_fail(host, why);
    _exit(EXIT_FAILURE);
}

static bool differ(uint64_t one, uint64_t other, uint64_t disk_bytes)
{
    return larger(one, other) - smaller(one, other) > disk_bytes / NOTICED_PARTS;
}

/* Never 0: a node whose disk has become too small must still load the cold values that it has. Files in memory would
 * save none. */
static uint64_t measure_disk(struct real_host *host)
{
    host->measured_room = host->door->room(host->door);
    if (host->measured_room == UINT64_MAX || real_disk_space(host->disk).in_memory)
        return larger(host->options.disk_limit, 1);
    uint64_t bytes = host->measured_room + real_disk_held(host->disk);
    return larger(host->options.disk_limit != 0 ? smaller(bytes, host->options.disk_limit) : bytes, 1);
}

void host_cache_begin(struct real_host *host)
{
    if (host->options.gateway)
        return;
    struct node_cache *cache = &host->node_options.cache;
    *cache = (struct node_cache){.halt = halt,
                                 .context = host,
                                 .value_bytes_min = MEMORY_COOLABLE_BYTES_MIN,
                                 .heap_bytes = UINT64_MAX,
                                 .disk_bytes = measure_disk(host)};
#ifdef LOCKSTEP_ADVERSARY
    /* In builds for tests, this gives the bytes that a service may use before all its values go cold. */
    const char *planted = getenv("LOCKSTEP_PLANTED_CACHE");
    if (planted != nullptr) {
        cache->value_bytes_min = 0;
        cache->heap_bytes = strtoull(planted, nullptr, 10);
    }
#endif
}

/* Measuring looks at each file, and a new figure makes the groups renew their grants. So both wait for a clear change.
 */
void host_cache_follow_disk(struct real_host *host)
{
    uint64_t *bytes = &host->node_options.cache.disk_bytes;
    uint64_t room = *bytes != 0 ? host->door->room(host->door) : UINT64_MAX;
    if (room == UINT64_MAX || !differ(room, host->measured_room, larger(*bytes, room)))
        return;
    uint64_t now = measure_disk(host);
    if (differ(now, *bytes, *bytes)) {
        *bytes = now;
        real_host_wake(host);
    }
}
