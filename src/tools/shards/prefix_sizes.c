/* Measuring prefixes (prefix_sizes.h). */
#include "tools/shards/prefix_sizes.h"

#include "tools/shards/key_scan.h"

struct measuring {
    struct prefix_size *sizes;
    size_t count;
    double bytes_max;
};

static bool is_open(const struct measuring *work, const struct prefix_size *size)
{
    return size->bytes <= work->bytes_max;
}

static bool any_is_open(const void *context)
{
    const struct measuring *work = context;
    for (size_t i = 0; i < work->count; i++)
        if (is_open(work, &work->sizes[i]))
            return true;
    return false;
}

static bool is_wanted(const void *context, struct span key)
{
    const struct measuring *work = context;
    for (size_t i = 0; i < work->count; i++)
        if (is_open(work, &work->sizes[i]) && key_prefix_claims(&work->sizes[i].prefix, key))
            return true;
    return false;
}

static void add_key(void *context, struct span key, int64_t bytes)
{
    const struct measuring *work = context;
    for (struct prefix_size *at = work->sizes; at < work->sizes + work->count; at++)
        if (key_prefix_claims(&at->prefix, key)) {
            at->keys++;
            at->bytes += (double)bytes;
        }
}

static void forget_keys(void *context)
{
    const struct measuring *work = context;
    for (size_t i = 0; i < work->count; i++)
        work->sizes[i].keys = work->sizes[i].bytes = 0;
}

bool prefix_sizes_measure(const char *address, struct prefix_size *sizes, size_t count, double bytes_max,
                          char why[CLUSTER_WHY_SIZE])
{
    struct measuring work = {sizes, count, bytes_max};
    const struct key_scan scan = {"measuring prefixes", &work, forget_keys, add_key, is_wanted, any_is_open};
    return key_scan_run(address, &scan, why);
}
