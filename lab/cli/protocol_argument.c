/* The protocol that a subcommand's first argument names: a built-in one, or a file (cli.h). */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/own/own.h"
#include "protocol/registry.h"

static const struct protocol *load_protocol(const struct subcommand *command, const char *path)
{
    char why[OWN_WHY_SIZE];
    const struct protocol *protocol = own_load(path, why);
    if (protocol != NULL)
        return protocol;
    fprintf(stderr, "lockstep %s: %s\n", command->name, why);
    exit(CLI_USAGE);
}

const struct protocol *subcommand_protocol(const struct subcommand *command, int argc, char **argv)
{
    char name[64], text[4096] = "";
    size_t size = 0;
    if (argc > 1 && own_is_file(argv[1]) && !subcommand_asks_for_help(command, argc, argv))
        return load_protocol(command, argv[1]);
    snprintf(name, sizeof name, "%s", subcommand_asks_for_help(command, argc, argv) ? "raft" : argc > 1 ? argv[1] : "");
    for (char *at = strchr(name, '_'); at != NULL; at = strchr(at, '_'))
        *at = '-'; /* two_phase_commit is its file's name */
    const struct protocol *found = protocol_find(name);
    for (const struct protocol *const *at = protocol_registry(); *at != NULL && size < sizeof text; at++)
        size += (size_t)snprintf(text + size, sizeof text - size, " %s", (*at)->name);
    if (name[0] == '\0')
        subcommand_refuse(command, "a protocol is missing; there are%s", text);
    char file[PATH_MAX];
    static const char *const endings[] = {".c", OWN_LUA_ENDING, ".lua"};
    for (size_t i = 0; found == NULL && i < sizeof endings / sizeof endings[0]; i++)
        if (snprintf(file, sizeof file, "%s%s", argv[1], endings[i]) < PATH_MAX && access(file, F_OK) == 0)
            subcommand_refuse(command, "there is no protocol '%s'; for your own, write %s", name, file);
    if (found == NULL)
        subcommand_refuse(command, "there is no protocol '%s'; there are%s", name, text);
    return found;
}
