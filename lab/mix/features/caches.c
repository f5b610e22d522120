/* A client at each node raises counters, and keeps those that it reads in a cache, with CLIENT TRACKING.
 *
 *     CACHE  a read returns the cached value unless that was invalidated first, and once all has healed no cache keeps
 *            an old value
 *     STALE  nor does any for more than ten seconds, while its node runs */
#include "lab/mix/feature.h"

enum { THINK_MS = 250, UNKNOWN = -1, STALE_S_MAX = 10 };

struct cache {
    enum { IDLE, GREETS, TRACKS, READS, WRITES } awaits;
    uint32_t counter; /* that the request names */
    int64_t values[GROUPS];
    int64_t stale_ns[GROUPS]; /* since when that value is known to be old; 0: it is not */
};

static struct {
    struct cache caches[MIX_NODES_MAX];
    int64_t highest[GROUPS]; /* that a write has returned */
    uint32_t invalidated;    /* values that were in a cache */
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

/* A push without keys invalidates them all. */
static void hear_invalidation(struct cache *cache, const char *push)
{
    for (uint32_t counter = 0; counter < GROUPS; counter++) {
        if (strchr(push, '*') != NULL && strstr(push, prefixes[counter]) == NULL)
            continue;
        run.invalidated += cache->values[counter] != UNKNOWN;
        cache->values[counter] = UNKNOWN;
    }
}

static void hear_reply(struct world *world, struct line *line, struct cache *cache, const char *reply)
{
    int64_t *cached = &cache->values[cache->counter], *highest = &run.highest[cache->counter];
    if (reply[0] == '-' && cache->awaits == TRACKS)
        line_close(line);
    if (reply[0] != '-' && cache->awaits >= READS) {
        int64_t value = reply[0] == '_' ? 0 : (int64_t)number_in(span_string(reply));
        if (cache->awaits == READS && *cached != UNKNOWN && *cached != value)
            world_fail(world, "CACHE", "node %u answers %lld for cached%s, and has not invalidated %lld",
                       line->site->process->id, (long long)value, prefixes[cache->counter], (long long)*cached);
        *cached = cache->awaits == READS ? value : *cached;
        *highest = value > *highest ? value : *highest;
    }
    cache->awaits = cache->awaits == GREETS ? TRACKS : IDLE;
}

/* A node counts by its own clock, which may be slow. */
static void check_age(struct world *world, const struct line *line, struct cache *cache)
{
    const struct process *process = line->site->process;
    bool runs = line_is_open(line) && process->paused_until_ns < world->now_ns;
    int64_t now_ns = process_mono_ns(process, world->now_ns);
    for (uint32_t counter = 0; counter < GROUPS; counter++) {
        int64_t *stale_ns = &cache->stale_ns[counter];
        if (!runs || cache->values[counter] == UNKNOWN || cache->values[counter] >= run.highest[counter])
            *stale_ns = 0;
        else if (*stale_ns == 0)
            *stale_ns = now_ns;
        else if (now_ns - *stale_ns > STALE_S_MAX * NS_PER_S)
            world_fail(world, "STALE", "node %u has not invalidated cached%s within %d s", process->id,
                       prefixes[counter], STALE_S_MAX);
    }
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    struct cache *cache = &run.caches[line->site->process->place];
    (void)which;
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);)
        if (text[0] == '>')
            hear_invalidation(cache, text);
        else
            hear_reply(mix->world, line, cache, text);
    if (line_connects(line)) {
        *cache = (struct cache){.awaits = GREETS, .values = {UNKNOWN, UNKNOWN, UNKNOWN}};
        line_say(line, "HELLO 3\nCLIENT TRACKING on%s\n", draw(3) == 0 ? " BCAST PREFIX cached" : "");
    }
    check_age(mix->world, line, cache);
    if (!line_is_open(line) || cache->awaits != IDLE || is_over(mix->world) || !mix_is_due(THINK_MS))
        return;
    cache->awaits = draw(4) == 0 ? WRITES : READS;
    cache->counter = draw(GROUPS);
    line_say(line, "%s cached%s\n", cache->awaits == WRITES ? "INCR" : "GET", prefixes[cache->counter]);
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && run.invalidated > 0;
}

static bool has_settled(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++) {
        const struct cache *cache = &run.caches[place];
        if (process_is_shunned(&mix->world->processes[place]))
            continue;
        if (cache->awaits != IDLE)
            return UNSETTLED("PROGRESS node %u does not answer a client that has a cache", place + 1);
        for (uint32_t counter = 0; counter < GROUPS; counter++)
            if (cache->values[counter] != UNKNOWN && cache->values[counter] < run.highest[counter])
                return UNSETTLED("CACHE node %u does not invalidate cached%s", place + 1, prefixes[counter]);
    }
    return true;
}

const struct feature caches_feature = {.name = "caches",
                                       .evidence = "a cached value was invalidated before the faults ended",
                                       .percent = 15,
                                       .configure = configure,
                                       .line_count = 1,
                                       .talk = talk,
                                       .has_occurred = has_occurred,
                                       .has_settled = has_settled};
