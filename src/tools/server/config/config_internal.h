/* What config.c and config_apply.c share. */
#ifndef LOCKSTEP_CLI_CONFIG_INTERNAL_H
#define LOCKSTEP_CLI_CONFIG_INTERNAL_H

#include "tools/server/config/config.h"
#include "tools/server/config/config_file.h"

enum { SETTINGS_MAX = 256 };

struct config {
    struct host_options host;
    const struct host_options *shown; /* NULL: those */
    const struct subcommand *command;
    struct config_lines lines;                            /* of the files, which values point into */
    struct config_line *option_lines[CONFIG_OPTIONS_MAX]; /* the last one that set each option, or NULL */
    struct config_line *setting_lines[SETTINGS_MAX];
    const char *pidfile;
    bool outdated; /* an edit has overtaken something that CONFIG REWRITE saved */
    bool started;
    struct front_parameter parameters[2 * CONFIG_OPTIONS_MAX];
    uint32_t parameter_count;
    struct front_setting settings[SETTINGS_MAX];
    const char *places[SETTINGS_MAX]; /* FILE:LINE of each */
};

/* These record on each line what they find about it (config_file.h).
 *
 * Reads the files, and applies their lines to config->host. */
void config_apply_file(struct config *config, const char *path);
/* Judges the lines once flags and variables have applied too. `of_file` are the options as they were before that. */
void config_judge_lines(struct config *config, const struct host_options *of_file);

#endif
