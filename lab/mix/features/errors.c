/* A client at each node sends writes that fail when they are executed, one of them a script that logs a line.
 *
 *     ERROR  each gets its own error, or one that says that it was not executed or that its fate is unknown */
#include "lab/mix/feature.h"

enum { THINK_MS = 700 };

/* The key stands between `before` and `behind`. */
static const struct mistake {
    const char *before, *behind, *error;
} mistakes[] = {
    {"EVAL \"redis.log(redis.LOG_NOTICE, 'a line') return redis.error_reply('MISTAKE here')\" 1 ", "", "-MISTAKE here"},
    {"EVAL \"redis.call('SET', KEYS[1], 'x') return redis.call('INCR', KEYS[1])\" 1 ", "", "is not an integer"},
    {"RESTORE ", " 0 nonsense REPLACE", "-ERR DUMP payload"},
};

static struct {
    const struct mistake *awaited[MIX_NODES_MAX];
    bool has_failed;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void hear(struct world *world, const struct mistake *mistake, struct span reply)
{
    if (says(reply, mistake->error))
        run.has_failed = true;
    else if (!has_had_no_effect(reply) && !says(reply, "-INDETERMINATE "))
        world_fail(world, "ERROR", "a client expects %s, and gets %.*s", mistake->error, (int)reply.size - 2,
                   (const char *)reply.data);
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    const struct mistake **awaited = &run.awaited[line->site->process->place];
    char reply[SITE_ANSWER_SIZE];
    (void)which;
    if (*awaited != NULL && line_hear(line, reply)) {
        hear(mix->world, *awaited, span_string(reply));
        *awaited = NULL;
    }
    if (line_connects(line))
        *awaited = NULL;
    if (!line_is_open(line) || *awaited != NULL || mix->world->healed || !mix_is_due(THINK_MS))
        return;
    *awaited = &mistakes[draw(sizeof mistakes / sizeof mistakes[0])];
    line_say(line, "%s%smistaken%s\n", (*awaited)->before, prefixes[draw(GROUPS)], (*awaited)->behind);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.has_failed;
}

static bool has_settled(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        if (run.awaited[place] != NULL && !process_is_shunned(&mix->world->processes[place]))
            return UNSETTLED("PROGRESS node %u does not answer a write that fails", place + 1);
    return true;
}

const struct feature errors_feature = {.name = "errors",
                                       .evidence = "a write failed as it was executed",
                                       .percent = 15,
                                       .configure = configure,
                                       .line_count = 1,
                                       .talk = talk,
                                       .has_occurred = has_occurred,
                                       .has_settled = has_settled};
