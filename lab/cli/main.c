/* The program lockstep-lab. People type `lockstep`, which hands the laboratory's subcommands over to it with their help
 * and completion (tools/laboratory.h). */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "lab/cli/cli.h"
#include "tools/installed.h"

const char installed_bin_from_program[] = LOCKSTEP_BIN_FROM_LAB;

static const struct subcommand *const commands[] = {
    &cli_protocols,
    &cli_sim,
    &cli_run,
    &cli_lessons,
    &cli_explore,
    &cli_mutants,
    &cli_new,
    &cli_grade,
    &cli_measure,
    &cli_check,
    &cli_plan,
    &cli_diagram,
    &cli_replay,
};

static const struct subcommand *command_find(const char *name)
{
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        if (strcmp(commands[i]->name, name) == 0)
            return commands[i];
    return NULL;
}

static int help(const struct subcommand *command, int argc, char **argv)
{
    char word[] = "--help";
    char *arguments[] = {argv[0], word, NULL};
    if (command == &cli_plan && argc > 1 && plan_variant(argv[1]) != NULL)
        command = plan_variant(argv[1]);
    return subcommand_run(command, 2, arguments);
}

int main(int argc, char **argv)
{
    (void)signal(SIGCHLD, SIG_DFL); /* if our parent ignored it, our children would leave no status */
    bool helps = argc > 2 && strcmp(argv[1], "help") == 0, completes = argc > 3 && strcmp(argv[1], "complete") == 0;
    bool graded = argc > 2 && strcmp(argv[1], GRADE_INSIDE) == 0;
    int first = helps || completes || graded ? 2 : 1;
    const struct subcommand *command = argc > first ? command_find(argv[first]) : NULL;
    if (command == NULL) {
        fputs("lockstep-lab: this program runs the laboratory for `lockstep`; see `lockstep help`\n", stderr);
        return CLI_USAGE;
    }
    if (command == &cli_sim && sim_runs_program(argc - first, argv + first))
        command = &cli_sim_program;
    if (graded)
        return grade_inside(command, argc - first, argv + first);
    if (helps)
        return help(command, argc - first, argv + first);
    if (!completes)
        return subcommand_run(command, argc - first, argv + first);
    if (command->options != NULL)
        subcommand_complete(command, argc - first, argv + first);
    return CLI_OK;
}
