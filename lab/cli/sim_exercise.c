/* A solution's scenario, after its random runs (sim_exercise.h). */
#include "lab/cli/sim_exercise.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/cli/scenario_folder.h"
#include "lab/exercise/exercise.h"
#include "lab/own/own.h"
#include "lab/scenario/scenario.h"
#include "tools/words.h"

enum { RULES_MAX = 32 };

/* A file that only has an exercise's name may be anybody's own protocol, so this is no failure. */
static void say_if_unjudged(const struct protocol *protocol)
{
    char folder[SCENARIO_PATH_SIZE], path[SCENARIO_PATH_SIZE + 128];
    int stem = (int)strcspn(protocol->name, ".");
    if (own_path(protocol) == nullptr || !scenario_folder(folder))
        return;
    snprintf(path, sizeof path, "%s/../exercises/%.*s.lua", folder, stem, protocol->name);
    if (access(path, F_OK) == 0)
        printf("only the file's own checks were used; if it solves the exercise %.*s, put the %.*s.lua of "
               "`lockstep new exercise` beside it\n",
               stem, protocol->name, stem, protocol->name);
}

int sim_exercise(const struct world_options *world)
{
    const struct protocol *protocol = world->protocol;
    const char *path = exercise_scenario(protocol), *breaks[RULES_MAX + 1] = {};
    if (!exercise_has_judge(protocol))
        say_if_unjudged(protocol);
    if (path == nullptr)
        return CLI_OK;
    for (uint32_t i = 0, count = 0; i < RULES_MAX && protocol->ablations[i] != nullptr; i++)
        if ((world->ablations & (uint32_t)ABLATION_PROTOCOL_FIRST << i) != 0)
            breaks[count++] = protocol->ablations[i];
    struct scenario_report report;
    scenario_run(&(struct scenario_options){.path = path, .solution = protocol, .breaks = breaks}, &report);
    char quoted[PATH_MAX];
    if (report.verdict == SCENARIO_AGREES) {
        printf("%s agrees too\n", path);
        return CLI_OK;
    }
    printf("wrong: the random runs found nothing, but the scenario %s: %s\n  see: lockstep run %s",
           report.verdict == SCENARIO_ERROR ? "cannot be run" : "DISAGREES", report.sentence,
           words_for_shell(path, quoted, sizeof quoted));
    for (const char **rule = breaks; *rule != nullptr; rule++)
        printf(" --break %s", *rule);
    putchar('\n');
    return CLI_FAILED;
}
