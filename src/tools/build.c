/* The program's identity (build.h), which cmake/commit.cmake finds at each build. */
#include "tools/build.h"

#include <stdio.h>

#include "base/version.h"
#include "contract/level.h"

const char *cli_source_hash(void)
{
    return LOCKSTEP_SOURCE_HASH;
}

const char *cli_build(void)
{
    return LOCKSTEP_VERSION " " LOCKSTEP_SOURCE_HASH;
}

const char *cli_commit(void)
{
    return LOCKSTEP_COMMIT;
}

const char *cli_release(void)
{
    static char release[128];
    snprintf(release, sizeof release, "lockstep " LOCKSTEP_VERSION " (commit %.64s, levels %d to %d)", LOCKSTEP_COMMIT,
             LEVEL_OLDEST, LEVEL_NEWEST);
    return release;
}
