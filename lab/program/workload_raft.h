/* The term project (exercises/raft/raft.md): a replicated store on Raft.
 *
 *     workload_raft.c        what the clients ask, and whether the answers are linearizable
 *     workload_raft_watch.c  whether the messages between the nodes keep Raft's rules
 *
 * Neither believes a node anything but what it has sent. */
#ifndef LOCKSTEP_LAB_PROGRAM_WORKLOAD_RAFT_H
#define LOCKSTEP_LAB_PROGRAM_WORKLOAD_RAFT_H

#include "lab/program/program_run.h"

enum { STAGE_ELECTION = 1, STAGE_REPLICATION, STAGE_CRASHES, STAGE_ONCE, STAGE_SNAPSHOTS };

void raft_sent(struct run *run, uint32_t from, uint32_t to, json_t *body);
void raft_received(struct run *run, uint32_t from, uint32_t to, json_t *body);
void raft_crashed(struct run *run, uint32_t node);
uint32_t raft_leader(struct run *run);
json_t *raft_abridge(json_t *body);
/* Waits until a leader has heard from every node that it has all committed entries, and fails the run if none does. */
void raft_await_calm(struct run *run);

#endif
