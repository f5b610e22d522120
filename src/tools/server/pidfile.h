/* The file of Redis' `pidfile` directive, which holds the number of the process. A path of NULL means none. */
#ifndef LOCKSTEP_CLI_PIDFILE_H
#define LOCKSTEP_CLI_PIDFILE_H

#include "host/real/report.h"

/* Is it a file too large to hold just a number, as when a mistyped path names the configuration? */
bool pidfile_holds_other_data(const char *path);
/* As in Redis, a failure is logged and the node goes on. */
void pidfile_write(const char *path, struct report *log);
/* Leaves the file alone if it names another process, which has taken over. */
void pidfile_remove(const char *path);

#endif
