/* Some nodes drop values from their memory and read them back from value files, and the others do not. So the digests
 * and the clients' replies show that nobody can tell. Each node's cache changes from time to time, down to nothing. */
#include "lab/mix/feature.h"

static void configure(struct mix *mix)
{
    mix->options.cold = true;
}

static void act(struct mix *mix)
{
    if (!mix_is_due(1000))
        return;
    struct node_cache *cache = &mix->world->processes[draw(mix->world->node_count)].options.cache;
    cache->heap_bytes = draw(2) == 0 ? 0 : draw(1 << 20);
}

static bool has_read_one(const struct process *process)
{
    return node_counters(process->node)->cold_reads > 0;
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_read_one);
}

const struct feature cold_feature = {.name = "cold",
                                     .evidence = "a node read a value back from its value files",
                                     .percent = 40,
                                     .lasts = true,
                                     .configure = configure,
                                     .act = act,
                                     .has_occurred = has_occurred};
