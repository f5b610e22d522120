/* The laboratory's subcommands, as the database's program sees them: it knows their names, and hands each over to the
 * program lockstep-lab, which takes the place of this process. */
#ifndef LOCKSTEP_TOOLS_LABORATORY_H
#define LOCKSTEP_TOOLS_LABORATORY_H

#include "tools/subcommand.h"

/* Each has only a name, a summary and laboratory_run. NULL behind the last. */
const struct subcommand *laboratory_command_at(size_t place);

bool laboratory_is_installed(void);

/* argv[0] is one of those subcommands, or `help` or `complete` before one. It returns only if the laboratory cannot be
 * started, and has then said why. */
int laboratory_run(int argc, char **argv);

#endif
