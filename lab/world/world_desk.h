/* Runs of the service desk (lessons/desk/desk.h), in which all that contract/speech.h promises is judged.
 *
 * Each node has two fronts, and beside the desk's group a second one, of kv, that the desk calls; a connector stands
 * for what is outside. Of three clients one works (GIVE, RING, CALL), one waits for permits and one listens.
 *
 *     TICKET  a request gets one permit, the one that the desk gave it; in the end the desk knows just who waits
 *     PUSH    a listener hears each ring, in order, while it is connected; in the end the desk knows just who listens
 *     CALL    the n-th call finds a counter at n; in the end all are answered
 *     VIEW    in the end it has the nodes that are up, in their present starts */
#ifndef LOCKSTEP_HOST_WORLD_DESK_H
#define LOCKSTEP_HOST_WORLD_DESK_H

#include "lab/world/world_state.h"

static inline bool desk_is_shown(const struct world_options *options)
{
    return strcmp(options->service->name, "desk") == 0;
}

void desk_begin(struct world *world);

/* It goes on waiting, long after others would have left. */
bool desk_is_patient(struct world *world, struct client *client);
/* Must it get an answer once everything has healed? */
bool desk_asks_progress(const struct client *client);
/* Of a request that is being written, for desk_answered. */
uint64_t desk_note(const struct words *words);
void desk_answered(struct world *world, struct client *client, uint64_t note, uint64_t number);
void desk_rang(struct world *world, struct client *client, uint64_t number);

/* The connector: struct connector_door, whose context is the process; and its answer when that arrives. */
void desk_call_outside(void *context, const struct connector_call *call, struct span bytes);
void desk_answer_arrives(struct process *process, uint64_t number);

/* After each command that a believed member has executed, and at the end, when they all hold what this one does. */
void desk_applied(struct process *process);
void desk_end(struct process *process);

#endif
