/* The subcommands of the laboratory. Each has a file of its own, which declares it; main.c lists them. Their summaries
 * are in tools/laboratory.c, so that `lockstep help` shows them where the laboratory is not installed. */
#ifndef LOCKSTEP_LAB_CLI_CLI_H
#define LOCKSTEP_LAB_CLI_CLI_H

#include "tools/cli.h"

extern const struct subcommand cli_protocols, cli_sim, cli_run, cli_lessons, cli_explore, cli_mutants, cli_new,
    cli_measure, cli_check, cli_plan, cli_diagram, cli_replay;
/* `plan` hands over to these. */
extern const struct subcommand cli_plan_placement, cli_plan_shards, cli_plan_checkpoint, cli_plan_depends;
/* The one of those that `lockstep plan WORD` means, or NULL. */
const struct subcommand *plan_variant(const char *word);

/* The protocol that argv[1] names, for who must know it before the options; a mistake ends the process. Where only help
 * is asked for it is any. */
const struct protocol *subcommand_protocol(const struct subcommand *command, int argc, char **argv);

/* `lockstep sim --bin`, which has options of its own. */
extern const struct subcommand cli_sim_program;
bool sim_runs_program(int argc, char **argv);
/* One seed, or A..B. */
bool sim_read_seeds(const char *text, uint64_t *first, uint64_t *last);

/* `lockstep grade` starts `lockstep-lab graded COMMAND…` in each sandbox, and grade_inside() then runs that command. */
extern const struct subcommand cli_grade;
#define GRADE_INSIDE "graded"
int grade_inside(const struct subcommand *command, int argc, char **argv);

#endif
