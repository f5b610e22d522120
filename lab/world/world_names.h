/* Runs of the name service, whose clients speak etcd's API through its front.
 *
 * The world notes each call, and the keys at each revision as the first member that reaches it has them. At the end
 * check/revisions/ judges both. That is in workload/names_history.c, and what clients ask by themselves
 * is in workload/names.c. */
#ifndef LOCKSTEP_HOST_WORLD_NAMES_H
#define LOCKSTEP_HOST_WORLD_NAMES_H

#include "lib/check/revisions/revisions.h"
#include "lab/world/world_state.h"

/* What a client has learnt from its answers. */
struct names_client {
    uint32_t call;          /* the last one, counted from 1 */
    int64_t revision;       /* the highest that it has seen */
    int64_t cursor;         /* from which its watch goes on; 0: from the present */
    int64_t lease;          /* the last that it has asked for */
    int64_t healed_written; /* the revision of a put after the healing, which its watch has yet to see */
};

struct world_names {
    struct revisions_history history;
    uint32_t state_capacity, call_capacity;
    uint64_t index; /* of the last command after which the keys were looked at */
    struct names_client clients[WORLD_CLIENTS_MAX];
};

void names_begin(struct world *world);
/* When a believed member starts (without a delivery), and after each update that it executes in any group. */
void names_look(struct process *process, uint32_t group, const struct delivery *delivery);
/* Of any world: a clock has a fault. */
void names_doubt_clocks(struct world *world);

void names_asked(struct world *world, const struct client *client, const struct words *words);
/* Takes the words of the answer, each with a blank behind it, or none for a refusal. False: no server may say that. */
bool names_answered(struct world *world, struct client *client, struct span words);
void names_judge(struct world *world);

#endif
