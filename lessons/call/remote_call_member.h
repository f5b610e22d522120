/* A member of remote_call.h: remote_call.c is its host, remote_call_program.c its procedures and its clients. */
#ifndef LOCKSTEP_PROTOCOL_CALL_REMOTE_CALL_MEMBER_H
#define LOCKSTEP_PROTOCOL_CALL_REMOTE_CALL_MEMBER_H

#include "contract/command.h"
#include "lessons/call/remote_call.h"

/* An execution that has not returned, and so holds a lock. All fields are words, for the canonical state. */
struct remote_job {
    uint64_t ticket; /* 0: free */
    struct remote_call_id id;
    uint64_t procedure, semantics, orphans;
    uint64_t ticks; /* until it returns; 0: not by itself */
};

/* Who waits for the call in a slot: a client, or a job. */
struct remote_asker {
    uint64_t request, ticket;
    uint64_t adds; /* the procedure has a change */
};

/* What survives a crash. The ledger is kept apart from rpc.h's table, to check that. */
struct remote_books {
    uint64_t total;
    uint64_t entered; /* into the ledger, which is a ring */
    uint64_t ledger[REMOTE_CALL_LEDGER];
};

struct remote_member {
    const struct group_spec *spec;
    struct rpc rpc;
    struct effects *out; /* of this step */
    const char *broken;
    bool started, damaged, ticking;

    uint64_t written, stored, checkpointed; /* positions */
    bool checkpointing, cut, full;
    struct buffer part;

    struct remote_books books;
    struct remote_job jobs[REMOTE_CALL_JOBS];
    struct remote_asker askers[REMOTE_CALL_SLOTS];
    uint64_t highest_request;
    uint64_t unprinted; /* of print-last */
    bool claims;
    uint8_t reference[RPC_REFERENCE_SIZE];
    struct remote_call_deed deeds[REMOTE_CALL_DEEDS];
    uint32_t deed_count;
};

/* The door, but for `send` and `store`. */
struct rpc_door remote_program_door(struct remote_member *self);
void remote_program_start(struct remote_member *self);
/* NULL, or the error with which the command is refused. */
const char *remote_program_ask(struct remote_member *self, const struct command *command, uint64_t request);
void remote_program_tick(struct remote_member *self);
bool remote_program_is_busy(const struct remote_member *self);
uint32_t remote_program_locks(const struct remote_member *self);

#endif
