/* The rules that a lesson's page offers to switch off, each with its sentence from web/lessons/rules.txt. */
#ifndef LOCKSTEP_CLI_LESSONS_SITE_RULES_H
#define LOCKSTEP_CLI_LESSONS_SITE_RULES_H

#include "lab/cli/lessons/index.h"

/* A hidden list, from which web/lessons/runner.js makes the switches. */
void site_rules_write(FILE *out, const struct lesson *lesson);

#endif
