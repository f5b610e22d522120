/* Clients also use ONCE, locks, commands with many keys or none, and blocking pops (lab/world/sites/tasks.h). */
#include "lab/mix/feature.h"

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return tasks.answered > 0;
}

const struct feature commands_feature = {
    .name = "commands", .evidence = "such a command succeeded", .percent = 50, .has_occurred = has_occurred};
