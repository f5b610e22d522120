/* A cohort: a member of a commit protocol that can end a transaction without its coordinator. It is all that
 * three-phase commit and Paxos Commit do alike: requests, votes, decisions, restarts, and who leads next. What happens
 * between a vote for commit and the decision is left to `struct cohort_rules`.
 *
 * The member whose node takes a client's update coordinates it, and all members take part. A member finds its vote by
 * delivering the command as read: an error votes no. The coordinator votes first. On commit every member delivers the
 * command as update; on abort the client gets an error that begins with "ABORTED" and says why.
 *
 * Intuition. Nobody can wait for acknowledgements before it forgets a transaction, since the dead send none. So the
 * group numbers its transactions, a member takes up only higher numbers, one at a time, and every message and record
 * begins with its *standing*: the newest transaction, its state there, and the last one that it committed. Nothing
 * commits without every vote, so while somebody is prepared for n, nobody commits anything later. Thus any standing
 * that has gone past n tells its outcome: commit if n is the last commit, else abort. One standing is all that a member
 * keeps, however long another is away.
 *
 * A transaction has *epochs*. The coordinator leads epoch 0, the member after it epoch 1, and so on in a ring. Who
 * hears nothing leads its own next epoch, after a time that grows with the number of members before it.
 *
 * Invariants. AC1 to AC5 and AC-D (two_phase_commit.h); COH-1 numbers of transactions and of commits never fall.
 *
 * Limits. Every member must vote: while one is down, or for ever once it has lost its disk, all transactions abort. Two
 * that begin at once both abort, and so does the first of a member that has not heard of the last. Reads are answered
 * by the own member and may be stale. Calls of the service are dropped. COHORT_MEMBERS_MAX members; and the limits of
 * commit_queue.h. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_COHORT_H
#define LOCKSTEP_PROTOCOL_COMMIT_COHORT_H

#include "base/buffer.h"
#include "lessons/commit/commit_log.h"
#include "lessons/commit/commit_machine.h"
#include "lessons/commit/commit_queue.h"

enum { COHORT_MEMBERS_MAX = 64 }; /* sets of members are bits by place */

/* The numbers are those of enum machine_state. Only commit by quorum has PREABORT. */
enum cohort_state {
    COHORT_INIT,
    COHORT_READY,
    COHORT_PRECOMMIT,
    COHORT_COMMIT,
    COHORT_ABORT,
    COHORT_PREABORT,
    COHORT_STATES,
};

/* ---- messages, records and ablations: a protocol's own follow these ---- */

/* A transaction is a number and a coordinator: two may take one number, but no member votes for both. */
#define COHORT_STANDING_FIELDS(FIELD, S)                                                                               \
    FIELD(S, U64, number) FIELD(S, NODE, coordinator) FIELD(S, U8, state) FIELD(S, U64, epoch) FIELD(S, U64, committed)
#define COHORT_COMMAND_FIELDS(FIELD, S) COHORT_STANDING_FIELDS(FIELD, S) FIELD(S, TIME, time_ns) FIELD(S, BYTES, bundle)
#define COHORT_REFUSAL_FIELDS(FIELD, S) COHORT_STANDING_FIELDS(FIELD, S) FIELD(S, BYTES, reason)
MESSAGE_STRUCT(cohort_standing, COHORT_STANDING_FIELDS)
MESSAGE_STRUCT(cohort_command, COHORT_COMMAND_FIELDS)
MESSAGE_STRUCT(cohort_refusal, COHORT_REFUSAL_FIELDS)
extern const struct field cohort_standing_fields[5], cohort_command_fields[7], cohort_refusal_fields[6];

enum cohort_message {
    COHORT_VOTE_REQUEST,
    COHORT_VOTE_COMMIT,
    COHORT_VOTE_ABORT,
    COHORT_GLOBAL_COMMIT,
    COHORT_GLOBAL_ABORT,
    COHORT_ACK,
    COHORT_STATE, /* answers a question with the standing alone */
    COHORT_MESSAGES,
};
enum cohort_record { COHORT_RECORD_READY, COHORT_RECORD_COMMIT, COHORT_RECORD_ABORT, COHORT_RECORDS };
enum cohort_ablation { COHORT_VOTE_BEFORE_READY_STORED, COHORT_EARLIER_EPOCH_OBEYED, COHORT_ABLATIONS };

#define COHORT_STANDING_TYPE(text) MESSAGE_TYPE(text, cohort_standing, cohort_standing_fields)
#define COHORT_MESSAGE_TYPES                                                                                           \
    MESSAGE_TYPE("VOTE_REQUEST", cohort_command, cohort_command_fields), COHORT_STANDING_TYPE("VOTE_COMMIT"),          \
        MESSAGE_TYPE("VOTE_ABORT", cohort_refusal, cohort_refusal_fields), COHORT_STANDING_TYPE("GLOBAL_COMMIT"),      \
        COHORT_STANDING_TYPE("GLOBAL_ABORT"), COHORT_STANDING_TYPE("ACK"), COHORT_STANDING_TYPE("STATE")
#define COHORT_RECORD_TYPES                                                                                            \
    MESSAGE_TYPE("READY", cohort_command, cohort_command_fields), COHORT_STANDING_TYPE("COMMIT"),                      \
        COHORT_STANDING_TYPE("ABORT")
#define COHORT_ABLATION_NAMES "vote-before-ready-stored", "earlier-epoch-obeyed"

/* The beginning of a message's or record's initializer. */
#define COHORT_STANDING_OF(self)                                                                                       \
    .number = (self)->standing.number, .coordinator = (self)->standing.coordinator, .state = (self)->standing.state,   \
    .epoch = (self)->standing.epoch, .committed = (self)->standing.committed

/* ---- a member ---- */

struct cohort;

struct cohort_rules {
    const struct protocol *protocol;
    bool preaborts;     /* it moves by quorum_roles, and not by three_phase_roles */
    size_t own_size;    /* of its state for one transaction, which is zeros before and after */
    uint32_t questions; /* bits by type: its messages that want an answer, which is STATE where they come too late */
    /* Only members' logs keep a decision: it is stored before it is told, and told until it is acknowledged or the next
     * transaction begins. Else it can be found again, and is told once. */
    bool keeps_decision;
    unsigned decision_ablation; /* then: the one under which it is told before it is stored */
    /* It has written READY, and the coordinator has asked the others. */
    void (*voted)(struct cohort *self, struct effects *out);
    /* A message of the present, undecided transaction, from the member at that place. A later epoch is taken over
     * already. In INIT it is no question. */
    void (*hear)(struct cohort *self, uint32_t from, uint16_t type, const void *body, struct effects *out);
    /* It is prepared, and cohort_wait() has run out; or it has started again. */
    void (*timeout)(struct cohort *self, struct effects *out);
    void (*recover)(struct cohort *self, struct effects *out);
    /* One of its own records, whose standing is restored already. May be NULL. */
    void (*restore)(struct cohort *self, const void *body);
    /* Of `own`, as in struct protocol. */
    const char *(*check)(const struct cohort *self);
    void (*print)(const struct cohort *self, struct text *out);
    void (*canonical)(const struct cohort *self, struct canon *out);
};

struct cohort {
    const struct cohort_rules *rules;
    const struct group_spec *spec;
    uint32_t place;
    uint32_t others[COHORT_MEMBERS_MAX]; /* nodes */
    bool started, inert;                 /* inert: it has lost promises and takes no part */
    uint64_t incarnation;
    int64_t now_ns;
    struct commit_queue queue;
    struct commit_log log;

    struct cohort_standing standing, checked; /* checked: as check() saw it last */
    uint64_t forced;                          /* position: what is sent waits for it */
    uint64_t ready_position;                  /* of READY, which holds the bundle */
    int64_t time_ns;                          /* at which the command executes */
    struct buffer bundle;                     /* while the service is asked */
    bool asking;
    bool serves;     /* the transaction is that of the queue's first request */
    bool leads;      /* the epoch; it tells all of the decision */
    bool blocked;    /* it has asked around in vain */
    uint64_t untold; /* who has not acknowledged the decision that it told */
    void *own;
};

static inline bool cohort_state_is_prepared(uint8_t state)
{
    return state == COHORT_READY || state == COHORT_PRECOMMIT || state == COHORT_PREABORT;
}

static inline bool cohort_is_prepared(const struct cohort *self)
{
    return cohort_state_is_prepared(self->standing.state);
}

static inline bool cohort_is_decided(const struct cohort *self)
{
    return self->standing.state == COHORT_COMMIT || self->standing.state == COHORT_ABORT;
}

/* `ablation`: one of enum cohort_ablation, or of the protocol's. */
static inline bool cohort_ablated(const struct cohort *self, unsigned ablation)
{
    return (self->spec->ablations & (uint32_t)ABLATION_PROTOCOL_FIRST << ablation) != 0;
}

static inline uint64_t cohort_bit(uint32_t place)
{
    return UINT64_C(1) << place;
}

static inline uint64_t cohort_everybody(const struct cohort *self)
{
    return UINT64_MAX >> (COHORT_MEMBERS_MAX - self->spec->member_count);
}

/* ---- for rules ---- */

/* The place of the member that leads that epoch of the present transaction. */
uint32_t cohort_leader(const struct cohort *self, uint64_t epoch);
/* Leads its next epoch from now on. */
void cohort_lead(struct cohort *self, struct effects *out);
/* Sets the timer anew: who leads waits one election timeout for answers, who follows longer. */
void cohort_wait(const struct cohort *self, struct effects *out);
/* Notes that it has asked in vain. */
void cohort_block(struct cohort *self, struct effects *out);

/* A NULL body is the standing. What is sent later waits for a record that is `forced`. */
void cohort_store(struct cohort *self, uint16_t type, const void *body, bool forced, struct effects *out);
void cohort_send(const struct cohort *self, uint32_t place, uint16_t type, const void *body, struct effects *out);
void cohort_send_others(const struct cohort *self, uint16_t type, const void *body, struct effects *out);
/* To itself as well: its own answer then shows that its disk has caught up. */
void cohort_send_all(const struct cohort *self, uint16_t type, const void *body, struct effects *out);

/* Makes the move of its state machine for that input. */
void cohort_move(struct cohort *self, enum machine_input input, struct effects *out);
/* The decision: stores it, delivers or refuses, and tells all if it leads. */
void cohort_commit(struct cohort *self, struct effects *out);
void cohort_abort(struct cohort *self, struct effects *out);

/* " name=1,3" */
void cohort_print_set(const struct cohort *self, const char *name, uint64_t set, struct text *out);

/* ---- for the protocol's table ---- */

void *cohort_create(struct heap *heap, const struct group_spec *spec, const struct cohort_rules *rules);
size_t cohort_heap_size(const struct group_spec *spec);
uint32_t cohort_effects_max(const struct group_spec *spec);
size_t cohort_scratch_max(const struct group_spec *spec);
void cohort_step(void *self, const struct event *event, struct effects *out);
const char *cohort_check(void *self);
void cohort_status(const void *self, struct member_status *out);
void cohort_print(const void *self, struct text *out);
void cohort_canonical(const void *self, struct canon *out);
extern const struct timer_kind cohort_timers[];

/* Nothing is masked, since nothing commits while a member is down. */
#define COHORT_PROTOCOL                                                                                                \
    .question = "commit", .order = ORDER_TOTAL, .atomic = true, .durable = true, .masks = MASKS_NOTHING,               \
    .traits = TRAITS_OF_LOG(NULL), .members_for_k = MEMBERS_ANY, .members_max = COHORT_MEMBERS_MAX,                    \
    .maturity = MATURITY_LAB, .heap_size = cohort_heap_size, .effects_max = cohort_effects_max,                        \
    .scratch_max = cohort_scratch_max, .step = cohort_step, .check = cohort_check, .status = cohort_status,            \
    .print = cohort_print, .canonical = cohort_canonical

#endif
