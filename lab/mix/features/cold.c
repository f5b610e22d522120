/* Some nodes drop strings from their memory and read them back from value files, and the others do not. So the digests
 * and the clients' replies show that nobody can tell. Each node's cache changes from time to time, down to nothing. */
#include "lab/mix/feature.h"

static uint64_t draw_heap_bytes(void)
{
    return draw(2) == 0 ? 0 : (uint64_t)draw(1024) << 10;
}

static void start(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++) {
        struct node_cache *cache = &mix->world->processes[place].options.cache;
        cache->is_bounded = place == 0 || draw(3) != 0;
        cache->value_bytes_min = place == 0 ? 0 : (const uint32_t[]){0, 8, 128}[draw(3)];
        cache->heap_bytes = place == 0 ? 0 : draw_heap_bytes();
    }
}

static void act(struct mix *mix)
{
    if (mix_is_due(1000))
        mix->world->processes[draw(mix->world->node_count)].options.cache.heap_bytes = draw_heap_bytes();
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
                                     .start = start,
                                     .act = act,
                                     .has_occurred = has_occurred};
