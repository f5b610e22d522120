/* Settings that would make a cache of data that exceeds the memory (config_cache.h). */
#include "front/resp/config/config_cache.h"

#include "front/resp/core/front_text.h"
#include "front/resp/settings/cluster_settings.h"
#include "node/node_cache.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"

static bool evicts_any_key(struct span policy)
{
    static const char start[] = "allkeys-";
    return policy.size > strlen(start) && front_same(span_of(policy.data, strlen(start)), start);
}

static bool makes_a_cache(const struct front_call *call)
{
    bool any_key = cluster_settings_evict_any_key(call->front);
    uint64_t maxmemory = call->front->options.memory_bytes_max;
    for (uint32_t i = 2; i + 1 < call->words.count; i += 2) {
        if (front_same(call_argument(call, i), "maxmemory-policy"))
            any_key = evicts_any_key(call_argument(call, i + 1));
        else if (front_same(call_argument(call, i), "maxmemory"))
            (void)config_bytes_read(call_argument(call, i + 1), &maxmemory);
    }
    return any_key && maxmemory == 0;
}

bool config_spares_large_data(const struct front_call *call)
{
    struct front *front = call->front;
    if (node_cache_figures(front->node).disk_bytes_max == 0 || !makes_a_cache(call))
        return true;
    const struct node_maxmemory limit = node_maxmemory(front->node);
    uint64_t bytes = node_data_bytes(front->node) - limit.uncounted;
    if (bytes <= limit.keys_max)
        return true;
    buffer_clear(&front->text);
    front_print(&front->text,
                "ERR CONFIG SET failed - with an allkeys- policy and no maxmemory all keys stay in memory, but they "
                "take %llu bytes, and this node's memory holds %llu; set maxmemory too, or delete keys first",
                (unsigned long long)bytes, (unsigned long long)limit.keys_max);
    return false;
}
