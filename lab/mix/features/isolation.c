/* A client at each node asks for one lock. The node of the first that gets it is then partitioned for longer than a
 * node vouches for caches, which the feature `caches` checks. The other clients go on asking.
 *
 *     LEASE  nobody else gets the lock within half its TTL, although the holder's node has left the view */
#include "lab/mix/feature.h"

enum { THINK_MS = 400, TTL_MS = 24000, LATE_S = 10, CUT_S = 14, FAULTS_S = 17 };

static struct {
    int64_t asked_ns[MIX_NODES_MAX]; /* 0: that client awaits nothing */
    int64_t held_until_ns, cut_ns;   /* 0: nobody has had the lock */
    bool may_cut, was_refused_late;
} run;

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    run.may_cut = (mix->faults & WORLD_PARTITION) != 0;
    mix->faults &= ~(uint32_t)WORLD_PARTITION; /* or the others would seldom have a majority */
    mix->faults_ns = FAULTS_S * NS_PER_S;
}

static void hear_grant(struct mix *mix, const struct process *process)
{
    struct world *world = mix->world;
    if (world->now_ns < run.held_until_ns)
        world_fail(world, "LEASE", "node %u grants a lock whose lease has not run out", process->id);
    run.held_until_ns = run.asked_ns[process->place] + TTL_MS * NS_PER_MS / 2;
    if (run.cut_ns != 0)
        return;
    run.cut_ns = world->now_ns;
    if (run.may_cut)
        world_do(world, &(struct plan_item){.kind = PLAN_CUT,
                                            .at_ns = world->now_ns,
                                            .set = 1u << process->place,
                                            .amount = 3,
                                            .duration_ns = CUT_S * NS_PER_S});
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    const struct process *process = line->site->process;
    int64_t now_ns = mix->world->now_ns, *asked_ns = &run.asked_ns[process->place];
    (void)which;
    for (char reply[SITE_ANSWER_SIZE]; line_hear(line, reply); *asked_ns = 0) {
        if (reply[0] == ':')
            hear_grant(mix, process);
        run.was_refused_late |= reply[0] == '*' && run.cut_ns != 0 && *asked_ns > run.cut_ns + LATE_S * NS_PER_S;
    }
    if (line_connects(line))
        *asked_ns = 0;
    bool is_time = now_ns + (CUT_S + 1) * NS_PER_S >= mix->world->heal_at_ns && !mix->world->healed;
    if (!line_is_open(line) || *asked_ns != 0 || !is_time || !mix_is_due(THINK_MS))
        return;
    *asked_ns = now_ns;
    line_say(line, "LOCK.ACQUIRE isolated TTL %d%s\n", TTL_MS, mix_has(mix, FEATURE_upgrade) ? " DETACHED" : "");
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.may_cut && run.was_refused_late;
}

const struct feature isolation_feature = {.name = "isolation",
                                          .evidence = "a lock was still held ten seconds after its node was cut off",
                                          .percent = 50,
                                          .needs = FEATURE_BIT(caches),
                                          .configure = configure,
                                          .line_count = 1,
                                          .talk = talk,
                                          .has_occurred = has_occurred};
