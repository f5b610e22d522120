/* A script that runs outside the groups, because it needs keys of several shards. A front *drives* it: the script
 * pauses at each command that it calls, the front has that command executed in a transaction (tx/tx_driven.h), and
 * resumes the script with the answer.
 *
 * The front first asks a shard for the script's *description*: its source and flags, the budgets, the time, and a seed
 * for math.random. The script then runs the same code as in a shard, on a state without keys. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_DRIVEN_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_DRIVEN_H

#include "contract/command.h"
#include "contract/service.h"

struct driven_script;

enum driven_end {
    DRIVEN_CALLS,     /* the output is a whole command */
    DRIVEN_ANSWERS,   /* the output is the script's answer, which may be an error; its writes are to be kept */
    DRIVEN_FAILS,     /* the output is an error; its writes are to be undone */
    DRIVEN_DISPLACED, /* it cannot go on, and is to be run again from its start */
};

/* Does EVALSHA know that source by that name? */
bool script_has_sha(struct span source, struct span sha);

/* Appends what a driven step executes to describe the script of that command. False: there is no memory. */
bool driven_script_question(const struct command *command, struct buffer *out);

struct driven_start {
    struct heap *heap;
    struct command command;  /* EVAL or one of its kin; borrowed for the life of the script */
    struct span description; /* borrowed for the call */
    int64_t *time_ns;        /* of the transaction. If that is 0, it becomes the time of the description */
    bool joins;              /* it is part of a MULTI */
    const struct service_tally *tally;
    const struct service_log *log;
};
/* Runs it up to its first call. NULL: there is no memory, or that is no description. */
struct driven_script *driven_script_start(const struct driven_start *start, enum driven_end *end);
/* After DRIVEN_CALLS. The steps that the command has taken in the shards count against the script's budget. */
enum driven_end driven_script_resume(struct driven_script *driven, struct span answer, uint64_t steps);
/* It is valid until the script is resumed or freed. */
struct span driven_script_output(const struct driven_script *driven);
/* Of the heap. */
size_t driven_script_bytes(const struct driven_script *driven);
/* At any pause or end. `driven` may be NULL. */
void driven_script_free(struct driven_script *driven);

#endif
