/* The commands that a student types for a lesson, one a line. Each text is to be freed, and may be empty. */
#ifndef LOCKSTEP_CLI_LESSONS_RECIPES_H
#define LOCKSTEP_CLI_LESSONS_RECIPES_H

#include "lab/cli/lessons/index.h"

/* To run it and to draw its picture. */
char *recipe_to_run(const struct lesson_index *index, const struct lesson *lesson);
/* To run it without each of the rules that its script names. */
char *recipe_to_break(const struct lesson_index *index, const struct lesson *lesson);
/* To see its point on real nodes, as its script has them. */
char *recipe_for_real_nodes(const struct lesson *lesson);

#endif
