/* The caches of the nodes (world_cache.h). */
#include "lab/world/world_cache.h"

#include <setjmp.h>

#include "base/panic.h"
#include "lab/world/world_keys.h"
#include "lab/world/world_state.h"

static void halt(void *context)
{
    struct process *process = context;
    jmp_buf *landing = process->halt_landing;
    invariant(landing != nullptr && process->world->stepping == process, "a node meets damage only while it runs");
    longjmp(*landing, 1);
}

struct node_cache cache_draw(struct process *process)
{
    struct random dice = world_dice(process->world->options.seed, KEY_CACHE, process->place, 0);
    bool is_bounded = process->place == 0 || random_chance(&dice, 2, 3);
    struct node_cache cache = {.halt = is_bounded ? halt : nullptr, .context = process};
    if (process->place > 0) {
        cache.value_bytes_min = (const uint32_t[]){0, 8, 128}[random_below(&dice, 3)];
        cache.heap_bytes = random_chance(&dice, 1, 2) ? 0 : random_below(&dice, 1 << 20);
    }
    return cache;
}

bool cache_guard(struct process *process, void (*action)(struct process *process))
{
    if (process->options.cache.halt == nullptr) {
        action(process);
        return true;
    }
    jmp_buf landing;
    process->halt_landing = &landing;
    if (setjmp(landing) != 0) {
        process->halt_landing = nullptr;
        return false;
    }
    action(process);
    process->halt_landing = nullptr;
    return true;
}
