/* What the files of this folder share. */
#ifndef LOCKSTEP_LAB_EXERCISE_EXERCISE_INTERNAL_H
#define LOCKSTEP_LAB_EXERCISE_EXERCISE_INTERNAL_H

#include <limits.h>

#include "lab/exercise/exercise.h"
#include "lab/own/own_internal.h"
#include "lab/scenario/scenario_lua.h"

/* In the registry of an exercise's Lua: the table of `exercise { … }`. */
#define EXERCISE_TABLE "exercise"

struct exercise {
    const struct own *solution;
    char scenario[PATH_MAX];
    struct scenario_lua lua;       /* without a state if there is no judge */
    struct lockstep_protocol code; /* the solution's, with the exercise's faults */
    struct exercise *next;
};

/* NULL if the protocol is no solution. */
struct exercise *exercise_of(const struct protocol *protocol);

#endif
