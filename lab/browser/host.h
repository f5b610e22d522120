/* What the module asks of the JavaScript around it (web/lessons/module_library.js). */
#ifndef LOCKSTEP_LAB_BROWSER_HOST_H
#define LOCKSTEP_LAB_BROWSER_HOST_H

#include <stddef.h>

/* How large the memory of this instance may become. */
size_t host_memory_max(void);

/* Runs another instance to its end, on these file descriptors, and returns its exit status. `plot` may be -1. */
int host_spawn(char *const *argv, int input, int output, int plot);

/* Ends the whole run, because it needs something that the module does not have. */
_Noreturn void host_lacks(const char *what);

#endif
