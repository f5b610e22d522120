/* CONFIG REWRITE, and reading back what it wrote.
 *
 * A configuration of one file is changed in place, as Redis does it. With `include` that would go wrong. A line added
 * to the main file would hide every later edit of an included file, and the main file may belong to a package, whose
 * upgrade stops at a changed one. Included files may be shared with other nodes, so they cannot be changed either.
 *
 * In that case the settings go to a file of their own, MAIN.rewritten, which is read last. Before each setting, a line
 * `replaces` records what the other files said about it. If they say something else at a later start, then somebody has
 * edited them since, and that edit wins. */
#ifndef LOCKSTEP_CLI_CONFIG_REWRITE_H
#define LOCKSTEP_CLI_CONFIG_REWRITE_H

#include "tools/server/config/config_file.h"
#include "front/resp/core/front.h"

/* Reads the main file, those that it includes, and MAIN.rewritten. A saved setting that an edit has outdated keeps only
 * a warning. Returns whether there is such a setting. */
bool config_read_all(struct config_lines *lines, const char *path);

/* Saves these settings for the main file `path`, and drops the outdated ones. All other lines, comments too, stay as
 * they are. Each file is whole at any time, the old or the new one. False: `why` says why not. */
bool config_file_rewrite(void *path, const struct front_setting *changed, uint32_t count, char *why, size_t why_size);

#endif
