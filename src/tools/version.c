/* lockstep version. */
#include <stdio.h>

#include "tools/build.h"
#include "tools/cli.h"

static int version(int argc, char **argv)
{
    subcommand_read(&cli_version, NULL, argc, argv);
    puts(cli_release());
    return CLI_OK;
}

const struct subcommand cli_version = {"version", "print the version", version,
                                       .about = "Prints release and commit of this build, and the levels it speaks.",
                                       .options = &(const struct option){0}};
