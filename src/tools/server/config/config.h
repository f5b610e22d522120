/* The options of a node, and of a gateway: from flags over environment over a file, all from one table
 * (config_options.c).
 *
 *   --heartbeat 50ms           a flag
 *   LOCKSTEP_HEARTBEAT=50ms    the environment
 *   heartbeat 50ms             a line of the file that --config or LOCKSTEP_CONFIG names (config_file.h)
 *
 * A flag or a line that only the other command takes is refused; in the environment it is ignored. */
#ifndef LOCKSTEP_CLI_CONFIG_H
#define LOCKSTEP_CLI_CONFIG_H

#include <stddef.h>

#include "tools/subcommand.h"
#include "host/real/host.h"

struct config;

enum { CONFIG_OPTIONS_MAX = 128 };
/* For struct host_options. */
extern struct option config_options[CONFIG_OPTIONS_MAX];
void config_defaults(struct host_options *out);

/* Reads all three; arguments and environment are borrowed. 0 and the configuration, or ERROR_INVALID with a sentence
 * that names the flag or variable, what was there and what is expected. For a file, `why` gets such a sentence for
 * every line that cannot be taken, with its place. */
int config_read(struct config **out, const struct subcommand *command, int argc, char **argv, char *why,
                size_t why_size);
void config_free(struct config *config);

/* Logs which lines have no effect or are overridden. */
void config_report_notes(const struct config *config, struct report *log);
/* To be called when the node has started. The first call logs those notes, and drops the outdated settings that
 * CONFIG REWRITE saved (config_rewrite.h). */
void config_started(struct config *config, struct report *log);
/* The path that a `pidfile` line names, or NULL. */
const char *config_pidfile(const struct config *config);

/* What the host needs; borrowed from the configuration. CONFIG GET of a running node reads the same table. */
const struct host_options *config_host_options(const struct config *config);
/* CONFIG GET shows these instead: a node that joins is told some of them. Borrowed. */
void config_show(struct config *config, const struct host_options *options);

#endif
