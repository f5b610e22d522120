/* The memory limit of a real node (host_memory.h). */
#include "host/real/host_memory.h"

#include <inttypes.h>
#include <sys/resource.h>

#include "base/compare.h"
#include "base/memory_limit.h"
#include "front/resp/core/front_resize.h"
#include "host/real/host_internal.h"
#include "node/node_memory_limit.h"

uint64_t host_address_space_limit(void)
{
    struct rlimit space;
    return getrlimit(RLIMIT_AS, &space) == 0 && space.rlim_cur != RLIM_INFINITY ? space.rlim_cur : UINT64_MAX;
}

/* --memory-limit may exceed the machine's memory, which can swap, but a control group would kill the process. */
static uint64_t allowed_bytes(const struct host_options *options)
{
    if (options->memory_limit != 0)
        return smaller(options->memory_limit, memory_limit_of_own_cgroups());
    uint64_t all = memory_limit();
    if (all == UINT64_MAX || options->memory_sharers <= 1)
        return all;
    return larger(all / options->memory_sharers, smaller(all, HOST_MEMORY_MIN));
}

/* Of limited address space about half goes to regions that are reserved and never filled. */
uint64_t host_memory_limit(const struct host_options *options)
{
    uint64_t bytes = allowed_bytes(options), space = host_address_space_limit();
    if (space != UINT64_MAX && space / 2 < bytes)
        return space / 2;
    return bytes == UINT64_MAX ? 0 : bytes;
}

/* The program, its buffers and the requests that other members pass on do not shrink in step with the limit. */
void host_warn_of_little_memory(struct real_host *host)
{
    uint64_t bytes = host->node_options.memory_bytes;
    if (bytes != 0 && bytes < HOST_MEMORY_ENOUGH && !host->options.gateway)
        report(&host->report, REPORT_WARNING,
               "node %" PRIu32 " has a memory limit of only %" PRIu64 " MiB, which it may exceed under load, so that a "
               "container would kill it. Give it at least %d MiB (--memory-limit, or the limit of its container)",
               host->options.id, bytes >> 20, HOST_MEMORY_ENOUGH >> 20);
}

/* Some virtual machines change their size a little all the time. */
static bool has_changed(uint64_t before, uint64_t now)
{
    enum { NOTICED_PARTS = 128 };
    return larger(before, now) - smaller(before, now) > before / NOTICED_PARTS;
}

void host_follow_memory_limit(struct real_host *host)
{
    uint64_t before = host->node_options.memory_bytes, now = host_memory_limit(&host->options);
    if (now == 0 || !has_changed(before, now))
        return;
    host->node_options.memory_bytes = now;
    report(&host->report, REPORT_NOTICE,
           "node %" PRIu32 " now has a memory limit of %" PRIu64 " MiB, where it had %" PRIu64 " MiB", host->options.id,
           now >> 20, before >> 20);
    host_warn_of_little_memory(host);
    node_follow_memory_limit(host->node);
    node_announce_memory_limit(host->node);
    front_follow_memory_limit(host->front);
    heap_trim_above(host->node_heap, node_idle_bytes_max(&host->node_options));
    heap_trim_above(host->front_heap, node_idle_bytes_max(&host->node_options));
    real_host_wake(host);
}
