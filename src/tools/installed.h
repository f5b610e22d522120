/* Finds the files that came with the program. In a build directory they lie beside it. In an installed tree they lie
 * relative to its folder, so the tree can be moved. */
#ifndef LOCKSTEP_TOOLS_INSTALLED_H
#define LOCKSTEP_TOOLS_INSTALLED_H

#include <stdbool.h>

enum { INSTALLED_PATH_SIZE = 4096 + 256 };

enum installed_kind {
    INSTALLED_MODULE,  /* in lib/lockstep */
    INSTALLED_PROGRAM, /* in libexec/lockstep */
    INSTALLED_DATA,    /* in share/lockstep */
};

/* What to do where the database is installed alone. */
#define INSTALLED_ADVICE "Install the package lockstep, or run `make` in a checkout, and start again"

/* The path from the installed program's folder to bin/. Each program defines it. */
extern const char installed_bin_from_program[];

/* The first of the two places that has it. False: neither has, and `out` is where it is missed. */
bool installed_find(enum installed_kind kind, const char *name, char out[INSTALLED_PATH_SIZE]);

#endif
