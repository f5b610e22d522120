/* Now and then an operator tries what `lockstep recover` makes of the nodes' disks (lab/world/sites/survivors.h), once
 * with all of them and once with some. The outcome is judged at the end, when it is known what each transaction wrote.
 * It draws by its own dice, so a run is the same with and without it.
 *
 *     SALVAGE  from all nodes it gets every transaction that had been acknowledged, and each one whole
 *     PARTIAL  from some nodes it names at least as many transactions as are not whole, or says that it cannot */
#include "base/panic.h"
#include "lab/world/sites/survivors.h"
#include "lab/mix/feature.h"
#include "service/directory/directory_shards.h"

enum { BETWEEN_MS_MAX = 3000, TRIALS_MAX = 12 };

struct trial {
    int64_t at_ns;
    uint32_t event_count; /* of the deeds, at that time */
    uint32_t places;
    bool has_all;
    uint64_t named; /* transactions that are not whole; UINT64_MAX: it says that it cannot name them */
    uint32_t key_count;
    struct touch *values; /* by key */
};

static struct {
    struct random dice;
    int64_t next_ns;
    struct trial trials[TRIALS_MAX];
    uint32_t count;
    const struct trial *judged;
} run;

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    run.dice = world_dice(mix->options.seed, KEY_OUTSIDE, 5, 0);
}

/* ---- recovering, by the steps of tools/rebuild/cluster/new_cluster.c ---- */

struct claimants {
    struct shard_claim *claims;
    struct revival **revivals;
    uint32_t count;
};

/* Returns false if the survivors lack the first group. */
static bool read_copies(const struct survivors *survivors, struct refounding *refounding, struct claimants *out)
{
    const struct salvage *salvage = &survivors->salvage;
    struct directory *directory = &refounding->directory;
    const struct salvaged_copy *first = salvage_of_group(salvage, 0);
    if (first == NULL)
        return false;
    *out = (struct claimants){heap_alloc(survivors->heap, salvage->count * sizeof *out->claims),
                              .revivals = heap_alloc(survivors->heap, salvage->count * sizeof(struct revival *))};
    bool done = out->claims != NULL && out->revivals != NULL && directory_copy(directory, first->status.directory);
    for (const struct salvaged_copy *copy = salvage->list; done && copy < salvage->list + salvage->count; copy++) {
        enum salvaged_use use = salvage_use(salvage, copy, directory);
        if (use == SALVAGED_UNUSED)
            continue;
        out->claims[out->count] = revival_claim(copy->revival, use == SALVAGED_SPARE);
        out->revivals[out->count++] = copy->revival;
        done = use == SALVAGED_SPARE || revival_note_commits(copy->revival, refounding);
    }
    invariant(done, "a recovery has the memory that it needs");
    return true;
}

/* One copy may serve several shards, so the keys are read before the next is refounded. */
static void refound_and_read(struct trial *trial, struct heap *heap, const struct refounding *refounding,
                             uint32_t group, struct revival *revival)
{
    struct roster roster;
    struct tx_settled settled;
    revival_roster(revival, &roster);
    bool done = (group == 0 ||
                 revival_become_shard(revival, directory_find_number(&refounding->directory, group), refounding)) &&
                revival_refound(revival, &roster, refounding, &settled);
    for (uint32_t key = 0; key < trial->key_count; key++) {
        struct buffer command = {.heap = heap}, value = {.heap = heap};
        if (directory_range_owner(&refounding->directory, key_name(key)) != group)
            continue;
        trial->values[key].key = key;
        done = done && key_compose_read(&command, key) && revival_read(revival, buffer_span(&command), &value) &&
               touch_hear(&trial->values[key], buffer_span(&value));
    }
    invariant(done, "a recovered group has a value for each of its keys");
}

static void ignore(void *context, const struct partial_transaction *partial)
{
    (void)context, (void)partial;
}

/* Returns false if the survivors lack some slots. */
static bool recover(struct world *world, struct trial *trial, const struct survivors *survivors)
{
    struct heap *heap = survivors->heap;
    struct refounding refounding = {.commits.heap = heap,
                                    .histories = {.clues.heap = heap, .periods.heap = heap},
                                    .rules_off = world->options.rules_off};
    struct directory former;
    struct claimants claimants;
    struct ownership ownership;
    struct history_period early, late;
    directory_init(&refounding.directory, heap);
    directory_init(&former, heap);
    if (!read_copies(survivors, &refounding, &claimants))
        return false;
    bool done = directory_copy(&former, &refounding.directory) &&
                refounding_settle(&refounding, claimants.claims, claimants.count, &ownership);
    invariant(done, "a recovery has the memory that it needs");
    if (ownership.gap_count > 0)
        return false;
    for (uint32_t slot = 0; slot < SLOTS_MAX; slot++)
        trial->key_count = clients.keys[slot] >= trial->key_count ? clients.keys[slot] + 1 : trial->key_count;
    trial->values = heap_alloc_zero(world->heap, trial->key_count * sizeof *trial->values);
    done = trial->values != NULL;
    for (uint32_t i = 0; i < ownership.share_count; i++)
        done &= revival_note_commits(claimants.revivals[ownership.shares[i].claim], &refounding);
    invariant(done, "the world's region has room for the recovered values");
    for (const struct ownership_share *at = ownership.shares; at < ownership.shares + ownership.share_count; at++)
        refound_and_read(trial, heap, &refounding, at->group, claimants.revivals[at->claim]);
    trial->named = histories_find_partial(&refounding.histories, &former, ignore, NULL);
    if (histories_have_gap(&refounding.histories, &early, &late))
        trial->named = UINT64_MAX;
    return true;
}

/* Reads alone leave the logs empty, and an empty log is no copy. */
static bool has_acknowledged_write(void)
{
    for (const struct deed_event *event = deeds.events; event < deeds.events + deeds.event_count; event++)
        for (uint32_t i = 0; event->ends && i < event->deed->count; i++)
            if (event->deed->touches[i].appended != 0 && !event->deed->touches[i].undone)
                return true;
    return false;
}

static void try_with(struct world *world, uint32_t places, bool has_all)
{
    struct survivors survivors;
    struct trial *trial = &run.trials[run.count];
    *trial = (struct trial){world->now_ns, deeds.event_count, places, .has_all = has_all};
    survivors_open(&survivors, world, places);
    if (recover(world, trial, &survivors))
        run.count++;
    else if (has_all && has_acknowledged_write())
        world_fail(world, "SALVAGE", "no node has a copy of the first group, or of some slots");
    survivors_close(&survivors);
}

static void act(struct mix *mix)
{
    struct world *world = mix->world;
    uint32_t all = (UINT32_C(1) << world->node_count) - 1;
    if (world->now_ns < run.next_ns || world->healed || mix->options.mirrored || run.count + 2 > TRIALS_MAX)
        return;
    if (run.next_ns > 0) {
        try_with(world, all, true);
        try_with(world, 1 + (uint32_t)random_below(&run.dice, all - 1), false);
    }
    run.next_ns = world->now_ns + random_between(&run.dice, 1, BETWEEN_MS_MAX) * NS_PER_MS;
}

/* ---- judging ---- */

static void read_recovered(struct world *world, struct touch *touch)
{
    (void)world;
    if (touch->key < run.judged->key_count)
        *touch = run.judged->values[touch->key];
}

static void judge_trial(struct world *world, const struct trial *trial)
{
    long long at_ms = trial->at_ns / NS_PER_MS;
    uint32_t torn = 0;
    run.judged = trial;
    for (const struct deed_event *event = deeds.events; event < deeds.events + trial->event_count; event++) {
        uint32_t appends, found = deed_count_appends(world, event->deed, read_recovered, &appends);
        torn += !event->ends && found != 0 && found != appends;
        if (trial->has_all && event->ends && found < appends)
            world_fail(world, "SALVAGE", "a recovery from all nodes at %lld ms lacks what was acknowledged at %lld ms",
                       at_ms, (long long)(event->at_ns / NS_PER_MS));
    }
    if (trial->has_all && torn > 0)
        world_fail(world, "SALVAGE", "a recovery from all nodes at %lld ms has only part of a transaction", at_ms);
    if (torn > trial->named)
        world_fail(world, "PARTIAL",
                   "a recovery at %lld ms from the nodes in the set %#x leaves %u transactions not whole, and names %u",
                   at_ms, trial->places, torn, (uint32_t)trial->named);
}

static void judge(struct mix *mix)
{
    for (uint32_t i = 0; i < run.count; i++)
        judge_trial(mix->world, &run.trials[i]);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.count > 0 && run.trials[run.count - 1].event_count > 0;
}

const struct feature recoveries_feature = {.name = "recoveries",
                                           .evidence = "the nodes' disks were recovered after transactions had begun",
                                           .percent = 20,
                                           .configure = configure,
                                           .act = act,
                                           .has_occurred = has_occurred,
                                           .judge = judge};
