/* Remote procedure calls: one member of a group as caller and as callee. The library (lib/group/calls.c) and the
 * laboratory (remote_call.h) each put it behind a door.
 *
 * Birrell and Nelson, "Implementing remote procedure calls" (TOCS 1984); Nelson, "Remote procedure call" (thesis, 1981)
 * for orphans; Lee et al., "Implementing linearizability at large scale and low latency" (SOSP 2015) for completion
 * records.
 *
 * A call first locates a callee, and so learns its life. Then its request is sent until that is accepted, and polled
 * until the result comes. Three rules give the semantics:
 *
 *   - A call takes a slot of its caller, and a callee remembers the last call of each slot. The next one there says
 *     that the last is over, so nothing is acknowledged, a long call holds up no other, and the table is bounded.
 *   - A callee executes only requests that are bound to its present life. After its restart the caller is told
 *     FORGOTTEN, and decides by the semantics whether to bind anew.
 *   - A procedure changes its program's state by returning a *change*. That is stored in one record with the result,
 *     and no answer leaves before all records are durable.
 *
 * RPC-AMO     at most once: a call begins to execute once at most, over all lives
 * RPC-ALO     a call that returns has been executed
 * RPC-EO      exactly once: its change is applied once at most, and stays when it has returned
 * RPC-CORR    a result is given to the call that it was computed for
 * RPC-LOCATE  a call that could not be located is never executed
 * ARPC-1      asynchronous and exactly once: what was accepted takes effect, crash or not
 * ARPC-2      a call ends once
 * ORPH-1      after its strategy's bound no orphan runs
 * ORPH-2      no call is killed while its caller waits; under expiration, as long as polls come in time
 * ORPH-3      the program is told of each killed call, whose change is never applied
 *
 * Time is counted in ticks, which the host gives while rpc_is_busy(): so a member that was paused takes nobody for dead
 * on waking. The door's functions for the program may call rpc_begin, rpc_release and rpc_finish. */
#ifndef LOCKSTEP_PROTOCOL_CALL_RPC_H
#define LOCKSTEP_PROTOCOL_CALL_RPC_H

#include "base/buffer.h"
#include "contract/canon.h"
#include "lib/protocol/call/rpc_messages.h"

enum { RPC_MEMBERS_MAX = 64, RPC_NAME_SIZE_MAX = 128, RPC_BINDINGS = 16 };

enum rpc_semantics { RPC_AT_MOST_ONCE, RPC_MAYBE, RPC_AT_LEAST_ONCE, RPC_EXACTLY_ONCE };
/* A call ends with its result, when it is accepted, or when it is sent. */
enum rpc_mode { RPC_DEFERRED, RPC_ASYNCHRONOUS, RPC_ONE_WAY };
enum rpc_orphans { RPC_RUN_ON, RPC_EXTERMINATION, RPC_REINCARNATION, RPC_GENTLE_REINCARNATION, RPC_EXPIRATION };
enum rpc_outcome { RPC_DONE, RPC_CANNOT_LOCATE, RPC_OUTCOME_UNKNOWN, RPC_ROLLED_BACK };

/* X(NAME, "name"): rules that the laboratory switches off. */
#define RPC_ABLATION_LIST(X)                                                                                           \
    X(DUPLICATES_NOT_FILTERED, "duplicates-not-filtered")                                                              \
    X(LIFE_NOT_CHECKED, "life-not-checked")                                                                            \
    X(ANSWER_BEFORE_STORED, "answer-before-stored")                                                                    \
    X(COMPLETION_NOT_STORED, "completion-not-stored")                                                                  \
    X(COMPLETION_NOT_IN_CHECKPOINT, "completion-not-in-checkpoint")                                                    \
    X(RESULT_NOT_MATCHED, "result-not-matched")                                                                        \
    X(PROMISE_NOT_STORED, "promise-not-stored")                                                                        \
    X(ACCEPTED_WHEN_SENT, "accepted-when-sent")                                                                        \
    X(SILENCE_READ_AS_ABSENCE, "silence-read-as-absence")                                                              \
    X(CALL_NOT_LOGGED, "call-not-logged")                                                                              \
    X(EPOCH_IGNORED, "epoch-ignored")                                                                                  \
    X(EPOCH_KILLS_ALL, "epoch-kills-all")                                                                              \
    X(OWNER_NOT_SOUGHT, "owner-not-sought")                                                                            \
    X(QUANTUM_NOT_RENEWED, "quantum-not-renewed")                                                                      \
    X(QUANTUM_NEVER_ENDS, "quantum-never-ends")                                                                        \
    X(KILL_WITHOUT_ROLLBACK, "kill-without-rollback")
enum rpc_ablation {
#define RPC_ABLATION_ENUM(name, text) RPC_##name,
    RPC_ABLATION_LIST(RPC_ABLATION_ENUM)
#undef RPC_ABLATION_ENUM
};

struct rpc_options {
    uint32_t self;
    const uint32_t *members; /* borrowed; with `self` */
    uint32_t member_count;
    uint32_t calls_max; /* slots; the same at all members */
    uint32_t running_max;
    int64_t tick_ns;
    int64_t patience_ns; /* of silence, and of locating */
    int64_t quantum_ns;  /* of expiration, and of the search for an owner */
    bool durable;        /* it has a disk */
    uint32_t ablations;  /* bits by enum rpc_ablation */
};

/* ---- a caller's ---- */

struct rpc_wish {
    struct span name, arguments;
    struct rpc_reference to; /* each 0: any node, no object, any life */
    enum rpc_semantics semantics;
    enum rpc_mode mode;
    enum rpc_orphans orphans;
    uint64_t owner;     /* for gentle reincarnation */
    int64_t timeout_ns; /* of the whole call; 0: none */
};

enum rpc_phase { RPC_FREE, RPC_BEGUN, RPC_LOCATING, RPC_SENT, RPC_WAITING, RPC_ENDED };

struct rpc_call {
    enum rpc_phase phase;
    struct rpc_request request; /* its bytes are owned */
    struct rpc_reference to;
    uint32_t callee; /* 0: no request was sent */
    uint64_t absent; /* places that do not offer it */
    int64_t left_ns; /* until its timeout; INT64_MAX: there is none */
    int64_t silent_ns;
    bool fresh;  /* it was sent since the last tick */
    bool logged; /* the disk names it: the slot is taken until the callee is rid of it */
    enum rpc_outcome outcome;
    struct span result; /* owned */
};

/* Who offered a procedure a moment ago. */
struct rpc_binding {
    uint64_t key, life;
    uint32_t node;
    uint32_t ticks; /* that it still holds */
};

/* ---- a callee's ---- */

enum rpc_kept { RPC_KEPT_NOTHING, RPC_KEPT_ACCEPTED, RPC_KEPT_RESULT, RPC_KEPT_ABORTED };

/* The last call of one slot of a caller. */
struct rpc_entry {
    uint64_t life, number;
    enum rpc_kept kept;
    bool durable;
    struct span result; /* owned */
};

struct rpc_execution {
    uint64_t ticket;            /* 0: the place is free */
    struct rpc_request request; /* with its bytes, owned, only if it is promised */
    int64_t left_ns;            /* of its quantum */
    bool sought;                /* its caller has restarted, and its owner is being looked for */
    bool restored;              /* the program has yet to be given it */
};

struct rpc_peer {
    uint64_t life; /* the latest that was heard */
    struct rpc_entry *entries;
    uint32_t entry_count, entry_capacity;
};

/* ---- a member ---- */

/* Whatever is passed is borrowed during the call. */
struct rpc_door {
    void *context;
    /* To that node, which may be the own, or to all for 0. `durably`: not before all records so far are durable. */
    void (*send)(void *context, uint32_t to, enum rpc_message type, const void *body, bool durably);
    void (*store)(void *context, enum rpc_record type, const void *body);
    /* The program's. `run` is answered by rpc_finish, at once or later, unless `abort` comes first. */
    bool (*offers)(void *context, struct span name);
    void (*run)(void *context, uint64_t ticket, const struct rpc_request *request);
    void (*abort)(void *context, uint64_t ticket);
    void (*apply)(void *context, struct span change);
    bool (*owns)(void *context, uint64_t owner);
    void (*ended)(void *context, struct rpc_call *call);
};

/* To be read by its host, and changed by the functions below. */
struct rpc {
    struct heap *heap;
    struct rpc_options options;
    struct rpc_door door;
    uint64_t life;
    uint64_t numbers, tickets; /* given out */
    struct rpc_call *calls;
    struct rpc_execution *executions;
    uint32_t call_count, execution_count; /* places up to the last that is taken */
    struct rpc_peer *peers;               /* by place */
    struct rpc_binding bindings[RPC_BINDINGS];
    uint64_t vacant;    /* places that nobody has now */
    uint64_t untold;    /* places that may not know of this life */
    int64_t untold_ns;  /* since they were told last */
    int64_t settled_ns; /* until the quanta of former lives are over */
};

/* False: the heap has no room. */
bool rpc_init(struct rpc *self, struct heap *heap, const struct rpc_options *options, const struct rpc_door *door);
void rpc_free(struct rpc *self);

/* Before rpc_start: a stored record, whose change is applied. False: it makes no sense, or there is no room. */
bool rpc_restore(struct rpc *self, enum rpc_record type, const void *body);
/* The same for a row of them as record_next() walks it. */
bool rpc_restore_all(struct rpc *self, struct span records);
/* Appends the records that stand for all that were stored, but for their changes. False: no room. */
bool rpc_checkpoint(const struct rpc *self, struct buffer *out);
/* Appends one, behind its prefix. False: no room. */
bool rpc_record_write(struct buffer *out, enum rpc_record type, const void *body);

/* `life` is above all former ones. Called again, with a higher one, it gives up the calls that were sent. */
void rpc_start(struct rpc *self, uint64_t life);
/* For a host whose members come and go: no answer is awaited from these places. At first there are none. */
void rpc_set_vacant(struct rpc *self, uint64_t places);
/* A decoded message, from that life of that node. */
void rpc_receive(struct rpc *self, uint32_t from, uint64_t life, enum rpc_message type, const void *body);
/* After any inputs: sends what was begun, and runs what was restored. */
void rpc_turn(struct rpc *self);
void rpc_tick(struct rpc *self);
bool rpc_is_busy(const struct rpc *self);

/* OK and the call, which the door's `ended` is told of once, and which stays until rpc_release. ERROR_INVALID: the wish
 * contradicts itself, or needs a disk; ERROR_BUSY: no slot is free; ERROR_NO_MEMORY. */
int rpc_begin(struct rpc *self, const struct rpc_wish *wish, struct rpc_call **out);
/* Gives it up, if it has not ended. */
void rpc_release(struct rpc *self, struct rpc_call *call);

/* It is given up after that time, if not before. */
void rpc_hurry(struct rpc_call *call, int64_t within_ns);

/* For a host that sends long messages in pieces. The first gives the call, if it waits for an answer of that callee. */
struct rpc_call *rpc_awaiting(const struct rpc *self, uint32_t callee, struct rpc_about about);
/* Before a tick: the call's request is still on its way, so that tick need not repeat it. `heard`: the callee is taking
 * pieces, so it is not silent. False: the request is needed no more. */
bool rpc_prolong(struct rpc *self, uint32_t callee, struct rpc_about about, bool heard);
/* The latest that was heard of that member. */
uint64_t rpc_life_of(const struct rpc *self, uint32_t node);

/* NULL: it has finished, or was aborted. */
struct rpc_execution *rpc_running(const struct rpc *self, uint64_t ticket);
/* Stores, applies and answers. OK; ERROR_NOT_FOUND as above; ERROR_NO_MEMORY, and it runs on. */
int rpc_finish(struct rpc *self, uint64_t ticket, struct span result, struct span change);

void rpc_canonical(const struct rpc *self, struct canon *out);

#endif
