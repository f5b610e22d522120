/* Tells people what was found about the lines of a configuration (config_file.h). Control characters from a file are
 * shown as question marks. */
#ifndef LOCKSTEP_CLI_CONFIG_FINDINGS_H
#define LOCKSTEP_CLI_CONFIG_FINDINGS_H

#include "tools/server/config/config_file.h"
#include "host/real/report.h"

/* Writes all problems into `why`, one a line, and returns their number. */
size_t config_problems_print(const struct config_lines *lines, char *why, size_t why_size);
/* Logs the warnings, and the lines that have no effect, grouped by their reason. */
void config_notes_report(const struct config_lines *lines, struct report *log);

#endif
