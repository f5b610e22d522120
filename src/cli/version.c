/* lockstep version. */
#include <stdio.h>

#include "cli/cli.h"

static int version(int argc, char **argv)
{
    subcommand_read(&cli_version, NULL, argc, argv);
    puts("lockstep " LOCKSTEP_VERSION);
    return CLI_OK;
}

const struct subcommand cli_version = {"version", "print the version", version,
                                       .about = "Prints the version of this build.",
                                       .options = &(const struct option){0}};
