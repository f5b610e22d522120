/* Each node has a publisher, and subscribers of two topics and of a channel of the log
 * (lab/world/sites/subscribers.h). Once all has healed, each of them must hear a message again. */
#include "lab/world/sites/subscribers.h"
#include "lab/mix/feature.h"

enum { PUBLISHES_ONE_IN = 12 };

static void configure(struct mix *mix)
{
    (void)mix;
    subscribers_begin((struct subscribers_plot){.uses_log = true, .one_in = PUBLISHES_ONE_IN});
}

/* A learner gets no messages of topics. Where there are shards, it must become a follower. */
static bool stays_learner(const struct process *process)
{
    struct roster roster;
    return process->up && !directory_is_sharded(node_directory(process->node)) &&
           node_roster(process->node, WORLD_GROUP, &roster) && roster_place(&roster, process->id) >= 0 &&
           roster.seats[roster_place(&roster, process->id)].flags == 0;
}

/* A learner closes the subscribers of topics. They give up in the end, since each attempt writes to the log. */
static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    bool is_futile = which != PUBLISHES && which != HEARS_LOG && stays_learner(line->site->process);
    if (!is_futile || !mix->world->healed)
        subscribers_serve(mix->world, line, which);
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && subscribers.heard[HEARS_SAFE] > 0;
}

/* The publishers rest so that the copies can become level. A node may join after that, and then they go on. */
static bool has_settled(struct mix *mix)
{
    subscribers.publishers_rest = false;
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        for (uint32_t role = HEARS_SAFE; role < SUBSCRIBER_ROLES; role++)
            if ((subscribers.served[role] & place_set_of(place)) == 0 &&
                !process_is_shunned(&mix->world->processes[place]) &&
                (role == HEARS_LOG || !stays_learner(&mix->world->processes[place])))
                return UNSETTLED("PROGRESS subscriber %u of node %u hears no message", role, place + 1);
    subscribers.publishers_rest = true;
    return true;
}

const struct feature topics_feature = {.name = "topics",
                                       .evidence = "a topic delivered a message before the faults ended",
                                       .percent = 15,
                                       .configure = configure,
                                       .line_count = SUBSCRIBER_ROLES,
                                       .talk = talk,
                                       .has_occurred = has_occurred,
                                       .has_settled = has_settled};
