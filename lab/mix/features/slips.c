/* An operator at node 2 makes mistakes. Some commands are wrong, and must be refused (SLIP). The others are allowed,
 * but come at any time, and so cancel or cross what the other operators and the balancer have begun. */
#include "lab/mix/feature.h"

static const char *const wrong[] = {
    "GROUP.DROP default",
    "GROUP.DROP shard-1",
    "GROUP.CREATE default PROTOCOL raft",
    "GROUP.CREATE stray PROTOCOL raft MEMBERS 1,2,99",
    "MEMBER.PLAN default 1,2,99",
    "MEMBER.PLAN default 1,2,3 K 2",
    "MEMBER.PLAN shard-1 1,2,99",
    "SHARD.MOVE shard-1 99",
    "SHARD.SPLIT nothing",
};
static const char *const untimely[] = {
    "MEMBER.CANCEL default", "MEMBER.CANCEL shard-1", "MEMBER.CANCEL shard-2", "MEMBER.CANCEL shard-3",
    "SHARD.DRAIN 1",         "SHARD.DRAIN 1 UNDO",    "SHARD.MOVE shard-2 4",  "SHARD.REBALANCE",
    "SHARD.PAUSE",           "SHARD.RESUME",          "MEMBER.DISMISS 99",
};

static struct {
    const char *command; /* that awaits its reply, or NULL */
    bool is_wrong;
    uint32_t refusals;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void hear(struct world *world, const char *reply)
{
    if (run.is_wrong && reply[0] != '-')
        world_fail(world, "SLIP", "%s is not refused", run.command);
    run.refusals += run.is_wrong && strncmp(reply, "-ERR", 4) == 0;
    run.command = NULL;
}

static bool serve(struct mix *mix, struct line *line)
{
    char reply[SITE_ANSWER_SIZE];
    if (line->number != 1 || line->site->process->id != 2)
        return false;
    if (line_hear(line, reply))
        hear(mix->world, reply);
    if (line_connects(line))
        run.command = NULL;
    if (!line_is_open(line) || run.command != NULL || mix->world->healed || !mix_is_due(200))
        return true;
    run.is_wrong = draw(2) == 0;
    run.command = run.is_wrong ? wrong[draw(sizeof wrong / sizeof wrong[0])]
                               : untimely[draw(sizeof untimely / sizeof untimely[0])];
    line_say(line, "%s\n", run.command);
    return true;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.refusals > 0;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    return run.command == NULL || UNSETTLED("PROGRESS node 2 does not answer %s", run.command);
}

const struct feature slips_feature = {.name = "slips",
                                      .evidence = "a wrong command was refused",
                                      .percent = 30,
                                      .configure = configure,
                                      .serve = serve,
                                      .has_occurred = has_occurred,
                                      .has_settled = has_settled};
