/* Hands subcommands over to the laboratory (laboratory.h). */
#include "tools/laboratory.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli.h"
#include "tools/installed.h"

static const struct subcommand commands[] = {
    {"protocols", "list the protocols of this build and what they guarantee", .run = laboratory_run},
    {"sim", "run a cluster in the simulated world, under faults", .run = laboratory_run},
    {"run", "run scenarios: scripts that say what fails and what must be seen", .run = laboratory_run},
    {"lessons", "list and search the lessons, or write them as a site", .run = laboratory_run},
    {"explore", "execute every ordering of a small configuration", .run = laboratory_run},
    {"mutants", "switch rules off and count the seeds until the laboratory notices", .run = laboratory_run},
    {"new", "begin a protocol of your own, or an exercise", .run = laboratory_run},
    {"grade", "mark a class's submissions, each in a sandbox", .run = laboratory_run},
    {"measure", "count what protocols cost in groups of up to thousands, beside theory", .run = laboratory_run},
    {"check", "check recorded histories and traces", .run = laboratory_run},
    {"plan", "say what can agree under given failures, and how available it is", .run = laboratory_run},
    {"diagram", "draw a stored trace, or recordings of nodes", .run = laboratory_run},
    {"replay", "step the members of a recorded node again", .run = laboratory_run},
};

const struct subcommand *laboratory_command_at(size_t place)
{
    return place < sizeof commands / sizeof commands[0] ? &commands[place] : NULL;
}

bool laboratory_is_installed(void)
{
    char path[INSTALLED_PATH_SIZE];
    return installed_find(INSTALLED_PROGRAM, "lockstep-lab", path);
}

int laboratory_run(int argc, char **argv)
{
    char path[INSTALLED_PATH_SIZE];
    if (!installed_find(INSTALLED_PROGRAM, "lockstep-lab", path)) {
        fprintf(stderr, "lockstep %s: this needs the laboratory, and %s is missing. " INSTALLED_ADVICE "\n", argv[0],
                path);
        return CLI_USAGE;
    }
    char **words = calloc((size_t)argc + 2, sizeof *words);
    if (words != NULL) {
        words[0] = path;
        memcpy(words + 1, argv, (size_t)argc * sizeof *words);
        execv(path, words);
    }
    fprintf(stderr, "lockstep %s: cannot start %s: %s\n", argv[0], path, strerror(errno));
    free(words);
    return CLI_USAGE;
}
