/* A client at each node asks it as a sentinel. All clients are on that client's machine, so a node that is partitioned
 * closes their connections.
 *
 *     SENTINEL  once all has healed, all nodes name the same master, which votes in `default` */
#include "lab/mix/feature.h"

enum { THINK_MS = 500 };

static struct {
    struct asker {
        uint32_t awaited; /* replies, of which the last names the master */
        uint32_t master;  /* as it was last named after the healing, or 0 */
    } askers[MIX_NODES_MAX];
    bool none_was_named;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void hear_master(const struct world *world, struct asker *asker, const char *reply)
{
    uint32_t master = 0;
    run.none_was_named |= sscanf(reply, "*2 $%*d 10.0.0.%u", &master) != 1;
    asker->master = world->healed ? master : 0;
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    struct asker *asker = &run.askers[line->site->process->place];
    (void)which;
    for (char reply[SITE_ANSWER_SIZE]; line_hear(line, reply);)
        if (--asker->awaited == 0)
            hear_master(mix->world, asker, reply);
    if (line_connects(line))
        asker->awaited = 0;
    if (!line_is_open(line) || asker->awaited > 0 || !mix_is_due(THINK_MS))
        return;
    bool wants_replicas = draw(4) == 0;
    asker->awaited = wants_replicas ? 3 : 1;
    line_say(line, "%sSENTINEL GET-MASTER-ADDR-BY-NAME mymaster\n",
             wants_replicas ? "SENTINEL REPLICAS mymaster\nROLE\n" : "");
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.none_was_named;
}

static bool has_settled(struct mix *mix)
{
    const struct process *first = &mix->world->processes[0];
    uint32_t master = run.askers[0].master;
    struct roster roster;
    if (!first->up || !node_roster(first->node, WORLD_GROUP, &roster) || !roster_has(&roster, master, SEAT_MEMBER))
        return UNSETTLED("SENTINEL node 1 names no master that votes");
    for (uint32_t place = 1; place < mix->world->node_count; place++)
        if (run.askers[place].master != master && !process_is_shunned(&mix->world->processes[place]))
            return UNSETTLED("SENTINEL node 1 names the master %u, and node %u names %u", master, place + 1,
                             run.askers[place].master);
    return true;
}

const struct feature sentinels_feature = {.name = "sentinels",
                                          .evidence = "a sentinel named no master",
                                          .percent = 15,
                                          .configure = configure,
                                          .line_count = 1,
                                          .talk = talk,
                                          .has_occurred = has_occurred,
                                          .has_settled = has_settled};
