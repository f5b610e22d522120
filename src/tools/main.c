/* The program: finds the subcommand and hands over to it. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "tools/cli.h"
#include "tools/installed.h"
#include "tools/laboratory.h"

const char installed_bin_from_program[] = ".";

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
    &cli_mqtt,
    &cli_backup,
    &cli_restore,
    &cli_recover,
    &cli_import,
    &cli_export,
    &cli_follow,
    &cli_bench,
    &cli_version,
    &cli_help,
    &cli_complete,
};
enum { COMMAND_COUNT = sizeof commands / sizeof commands[0] };

/* The database's come first, and then the laboratory's. NULL behind the last. */
static const struct subcommand *command_at(size_t place)
{
    return place < COMMAND_COUNT ? commands[place] : laboratory_command_at(place - COMMAND_COUNT);
}

static const struct subcommand *command_find(const char *name)
{
    const struct subcommand *command;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++)
        if (strcmp(command->name, name) == 0)
            break;
    return command;
}

static void print_commands(FILE *out)
{
    fputs("usage: lockstep SUBCOMMAND [OPTION]...\n\n", out);
    const struct subcommand *command;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
        if (i == COMMAND_COUNT)
            fputs("\nThe laboratory:\n", out);
        if (command->summary != NULL)
            fprintf(out, "  %-12s %s\n", command->name, command->summary);
    }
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
    if (found->run == laboratory_run)
        return laboratory_run(argc, argv);
    char word[] = "--help";
    char *arguments[] = {argv[1], word, NULL};
    return found->run(2, arguments);
}

static const struct subcommand cli_help = {
    .name = "help", .summary = "explain a subcommand: lockstep help NAME", .run = help};

/* For shells: what could stand in place of the last word of `lockstep WORD...`. */
static int complete(int argc, char **argv)
{
    const struct subcommand *found = argc > 2 ? command_find(argv[1]) : NULL;
    if (found != NULL && found->run == laboratory_run && laboratory_is_installed())
        return laboratory_run(argc, argv);
    if (found != NULL && found->options != NULL)
        subcommand_complete(found, argc - 1, argv + 1);
    if (argc == 2 || (argc == 3 && found == &cli_help))
        for (size_t i = 0; (found = command_at(i)) != NULL; i++)
            if (found->summary != NULL)
                printf("%s\t%s\n", found->name, found->summary);
    return CLI_OK;
}

static const struct subcommand cli_complete = {.name = "complete", .run = complete};

/* Each client of a node takes a descriptor, and so does each value file that a node or a tool has open. */
static void raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max)
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit); /* if not, a node makes do with what it has, and says so */
}

int main(int argc, char **argv)
{
    (void)signal(SIGCHLD, SIG_DFL); /* if our parent ignored it, our children would leave no status */
    raise_descriptor_limit();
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
    return found != NULL ? subcommand_run(found, argc - 1, argv + 1) : unknown(name);
}
