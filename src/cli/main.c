/* The program: finds the subcommand and hands over to it. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"

static const struct subcommand cli_help, cli_complete;

static const struct subcommand *const commands[] = {
    &cli_server,
    &cli_gateway,
    &cli_keys,
    &cli_certificates,
    &cli_up,
    &cli_status,
    &cli_doctor,
    &cli_top,
    &cli_scrub,
    &cli_level,
    &cli_member,
    &cli_leader,
    &cli_site,
    &cli_shard,
    &cli_saga,
    &cli_name,
    &cli_backup,
    &cli_restore,
    &cli_recover,
    &cli_import,
    &cli_export,
    &cli_protocols,
    &cli_sim,
    &cli_run,
    &cli_lessons,
    &cli_explore,
    &cli_mutants,
    &cli_new,
    &cli_measure,
    &cli_check,
    &cli_plan,
    &cli_diagram,
    &cli_replay,
    &cli_bench,
    &cli_version,
    &cli_help,
    &cli_complete,
};
enum { COMMAND_COUNT = sizeof commands / sizeof commands[0] };

static const struct subcommand *command_find(const char *name)
{
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (strcmp(commands[i]->name, name) == 0)
            return commands[i];
    return NULL;
}

static void print_commands(FILE *out)
{
    fputs("usage: lockstep SUBCOMMAND [OPTION]...\n\n", out);
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (commands[i]->summary != NULL)
            fprintf(out, "  %-12s %s\n", commands[i]->name, commands[i]->summary);
    fputs("\nTo begin: `lockstep up` runs three nodes here, then `redis-cli -p 7001` talks to them.\n", out);
}

static int unknown(const char *name)
{
    fprintf(stderr, "lockstep: there is no subcommand '%s'; `lockstep help` lists them\n", name);
    return CLI_USAGE;
}

static int help(int argc, char **argv)
{
    if (argc < 2 || (argc == 2 && argv[1][0] == '-')) {
        print_commands(stdout);
        return CLI_OK;
    }
    const struct subcommand *found = command_find(argv[1]);
    if (found == NULL)
        return unknown(argv[1]);
    char word[] = "--help";
    char *arguments[] = {argv[1], word, NULL};
    if (found == &cli_plan && argc > 2 && plan_variant(argv[2]) != NULL)
        found = plan_variant(argv[2]);
    return found->run(2, arguments);
}

static const struct subcommand cli_help = {
    .name = "help", .summary = "explain a subcommand: lockstep help NAME", .run = help};

/* For shells: what could stand in place of the last word of `lockstep WORD...`. */
static int complete(int argc, char **argv)
{
    const struct subcommand *found = argc > 2 ? command_find(argv[1]) : NULL;
    if (found != NULL && found->options != NULL)
        subcommand_complete(found, argc - 1, argv + 1);
    if (argc == 2 || (argc == 3 && found == &cli_help))
        for (size_t i = 0; i < COMMAND_COUNT; i++)
            if (commands[i]->summary != NULL)
                printf("%s\t%s\n", commands[i]->name, commands[i]->summary);
    return CLI_OK;
}

static const struct subcommand cli_complete = {.name = "complete", .run = complete};

/* A file that a full disk has cut short must not pass for a result. A reader that has left early, as `head` does, or a
 * terminal that has gone is no failure. */
static int check_output(const char *name, int status)
{
    struct stat output;
    if ((fflush(stdout) == 0 && !ferror(stdout)) || fstat(STDOUT_FILENO, &output) != 0 || S_ISFIFO(output.st_mode) ||
        S_ISSOCK(output.st_mode) || isatty(STDOUT_FILENO))
        return status;
    fprintf(stderr, "lockstep %s: not all of the output could be written; check the disk and its free space\n", name);
    return status == CLI_OK ? CLI_FAILED : status;
}

int main(int argc, char **argv)
{
    (void)signal(SIGCHLD, SIG_DFL); /* if our parent ignored it, our children would leave no status */
    config_options_add_fronts();
    if (argc < 2) {
        print_commands(stderr);
        return CLI_USAGE;
    }
    const char *name = argv[1];
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0)
        name = "help";
    else if (strcmp(name, "--version") == 0 || strcmp(name, "-v") == 0)
        name = "version";
    /* `lockstep -h HOST status` is a mistake even if the host is called like a subcommand. */
    if (strcmp(argv[1], "-h") == 0 && argc > 3) {
        fputs("lockstep: -h asks for help; name a host after the subcommand, with --address HOST:PORT\n", stderr);
        return CLI_USAGE;
    }
    const struct subcommand *found = command_find(name);
    return found != NULL ? check_output(name, found->run(argc - 1, argv + 1)) : unknown(name);
}
