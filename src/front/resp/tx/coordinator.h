/* A transaction at its front. It does one *job* at a time for its connection: a list of *moves*, each a step in one
 * group. It holds nothing that anybody depends on: if it is lost, the groups end the transaction by themselves. */
#ifndef LOCKSTEP_FRONT_TX_COORDINATOR_H
#define LOCKSTEP_FRONT_TX_COORDINATOR_H

#include "front/resp/tx/drive/drive.h"
#include "front/resp/tx/tx.h"
#include "service/kv/tx/tx_words.h"
#include "service/kv/types/stream/stream_caps.h"

enum { TX_DEPTH_MAX = 32 };
/* A part outlasts its front's patience by so much, since a step that was begun in time may still be on its way. */
enum { TX_GRACE_MS = 1000 };

/* A group of the transaction. */
struct party {
    uint32_t group;
    uint32_t undo_from; /* for its next step */
    bool is_shard;      /* or `default` while that has slots, when the transaction first needed it */
    bool joined;        /* it has a part, or may have */
    bool untold;        /* of the outcome */
    bool telling;       /* that is with the node, and is done again if it fails */
    bool may_join_late; /* the answer to its first step is lost, and that step may still wait there for a key */
    bool held;          /* exclusively, */
    uint16_t end_slot;  /* in the belief that its slots end there */
    /* Of the job: */
    bool involved;
    uint32_t count;                          /* of commands, */
    struct buffer commands, watched, parcel; /* for its next step */
    struct buffer answers;
    size_t answers_taken; /* bytes, while the client's answer is put together */
    /* Of a job that reads without locks: */
    struct buffer versions; /* the answer to the last WATCH */
    uint64_t values_index;  /* of the state that its values were read from */
};

/* How the answers to the pieces of a command become the command's answer. */
enum join {
    JOIN_NOT,   /* the command was not cut */
    JOIN_ARRAY, /* each piece gives an array of one value */
    JOIN_SUM,
    JOIN_OK,
    JOIN_STREAMS, /* each piece gives null, or an array or map of one stream */
};

/* Which party executes a command, or a piece of one. A piece has one key. */
struct route {
    uint32_t party;
    enum join join;
    uint32_t pieces;         /* of its command, in the first of them */
    struct stream_caps caps; /* of XREAD, there too */
};

enum job {
    JOB_NONE,
    JOB_EXEC,    /* a whole transaction, answered by an array */
    JOB_SCRIPT,  /* a whole one of one command */
    JOB_COMMAND, /* of one that stays open */
    JOB_ENLIST,
    JOB_COMMIT,
};

struct move {
    uint32_t party;
    uint32_t flags; /* enum tx_step_flag, or one of the two below */
};
enum {
    MOVE_TOLD = 1 << 16,
    MOVE_LOOK = 1 << 17, /* asks the home whether the token has a record */
};

/* What a whole transaction under ONCE needs beside the rest (tx_once.c). */
struct once {
    struct buffer arguments; /* the first three of TX_ONCE: token, user and identity; empty without ONCE */
    struct buffer failure;   /* the answer of an attempt that has failed, while the home is asked for a record */
    bool of_script;
    bool only_removes; /* so a full node takes the token */
};

/* A job that reads without locks (tx_read.c). Its moves are made only if that fails. */
struct reading {
    bool active;
    bool compares;        /* the last round has brought all versions */
    bool may_be_stale;    /* some of them from this node's replicas */
    bool unread, changed; /* in this round: a shard has given no usable answer; a key may have changed */
    uint32_t asked;       /* reads that are with the node */
    uint32_t failures;
    struct buffer error; /* the client's answer, if a shard has not answered in time */
};

/* A job that runs in several stages (tx_stages.c). */
struct stages {
    /* Of the present one: */
    enum stage_kind { STAGE_NONE, STAGE_KEYS, STAGE_ALL_GROUPS, STAGE_CHECKS, STAGE_LOCKS, STAGE_SCRIPT } kind;
    bool guarded, holds_shards;
    bool locks_ahead;         /* its first stage locks the keys of all (tx_loans.h) */
    uint32_t command_parties; /* so many of the first parties have keys of commands */
    struct buffer commands;
    size_t begin, end; /* of the present stage's commands */
    struct buffer answers;
    uint32_t answer_count;
};

/* What the earlier attempts at a job have found out. */
struct lessons {
    struct buffer wanted;   /* a parcel that names keys which the host must borrow, although no command declares them */
    struct buffer refusals; /* for each guard that has failed, two arguments: its check and the error */
    bool has_patterns;      /* so the host must know whose any key is */
    uint32_t slot_changes;  /* node_slot_changes, when an attempt that holds all shards was last turned away */
    struct drive_lessons drive;
};

struct coordinator {
    struct front *front;
    struct connection *connection; /* NULL: it only has groups left to tell */
    struct coordinator *next;      /* among those that have something to hand in */
    bool listed;
    bool may_write; /* one of its commands may, or it has an outside participant; not kept for JOB_EXEC */

    struct tx_id id; /* drawn for its first step */
    uint32_t home;   /* the same */
    uint32_t party_count, party_capacity, outsider_count;
    struct party *parties;
    uint32_t outsiders[TX_OUTSIDERS_MAX], enlisted; /* by the last TX.ENLIST */
    enum tx_word outcome;                           /* 0: none yet; TX_ASK: in doubt */

    /* Of one that stays open: */
    uint32_t depth;                             /* 1: no child; 0: it is not of that kind */
    uint32_t epoch, began_in[TX_DEPTH_MAX + 1]; /* by depth, which is greater only after an abort */
    bool needs_do;                              /* its commands must come with TX.DO (tx_do.h) */
    uint64_t permissions;                       /* of its user when it began (rights_digest_of) */
    int64_t seniority;
    struct patience lease;
    int64_t retell_ns;     /* not before */
    int64_t late_until_ns; /* by then no step of it waits any more; 0: not known yet */

    enum job job;
    uint32_t sequence; /* of the client's request, */
    uint64_t cookie;   /* and its cookie */
    uint64_t index;    /* of the decision to commit; 0: there is none */
    struct patience patience;
    bool asks; /* a move is with the node */
    uint32_t move, move_count, move_capacity;
    struct move *moves;
    uint32_t command_count, route_count, route_capacity;
    struct route *routes; /* in the order of the commands */
    bool has_pieces;      /* a command was cut into several */
    bool checks_pieces;   /* they all run before the step that decides, and an error in one undoes the others */
    struct buffer whole;  /* unless it stays open: the encoded command, for a repetition (tx_span.c) */
    bool repeats;         /* it was aborted by a split or a conflict, and its job goes to a new transaction */
    bool in_order;        /* it is such a repetition, and takes its groups one after the other */
    bool queues;          /* its first move has TX_QUEUES, and is made before the others (batch.c) */
    uint32_t preparing;   /* steps that are with the node at once */
    struct once once;
    struct reading reading;
    struct stages stages;
    struct drive drive;
    struct lessons lessons;
    struct loan_job *loans; /* NULL: the moves are all planned (tx_loans.h) */
    bool lacks_records;     /* upgrade/front_loans.h */
};

static inline bool coordinator_has_token(const struct coordinator *coordinator)
{
    return coordinator->once.arguments.size > 0;
}

static inline struct span stages_present_commands(const struct stages *stages)
{
    return span_of(stages->commands.data + stages->begin, stages->end - stages->begin);
}

/* Of the client's request. */
static inline struct slot *coordinator_slot(const struct coordinator *coordinator)
{
    return connection_slot(coordinator->connection, coordinator->sequence);
}

static inline bool tx_text_begins(struct span text, const char *word)
{
    return text.size >= strlen(word) && memcmp(text.data, word, strlen(word)) == 0;
}

/* coordinator.c */
/* Of a job that has had no attempt. */
struct lessons coordinator_no_lessons(struct heap *heap);
/* For a connection that has none. NULL: no memory. */
struct coordinator *coordinator_create(struct connection *connection);
/* Its moves are planned, and the connection has nothing unanswered. */
enum front_outcome coordinator_start(struct coordinator *coordinator, enum job job);
/* The same for a request that has its slot, and is counted as pending. */
void coordinator_run(struct coordinator *coordinator, enum job job, uint32_t sequence);
/* It has something to submit in the front's next turn. */
void coordinator_list(struct coordinator *coordinator);

/* tx_move.c */
/* Submits the next move, all moves that prepare, or the next round of reads. */
void coordinator_submit(struct coordinator *coordinator);

/* tx_hear.c */
/* Takes the answer to the present move. */
void coordinator_hear(struct coordinator *coordinator, const struct answer *answer);
/* Takes the values with which a step has succeeded. Returns NULL, or an error's text. */
const char *coordinator_take_step(struct coordinator *coordinator, const struct move *move, struct span values);

/* tx_reply.c. These end the job, and the connection may be gone afterwards. */
void coordinator_succeed(struct coordinator *coordinator);
void coordinator_fail(struct coordinator *coordinator, struct span error);
/* The group has not answered that move in time. */
void coordinator_lose_answer(struct coordinator *coordinator, const struct move *move);
/* Its transaction has not committed. It takes over `value`, which is the client's answer. */
void coordinator_end_failed(struct coordinator *coordinator, struct buffer *value);
/* Answers a job that has read without locks, with the error or with the answers of its parties. */
void coordinator_end_reading(struct coordinator *coordinator);

/* tx_outcome.c */
/* Notes the outcome, and which groups are to be told. */
void coordinator_conclude(struct coordinator *coordinator, enum tx_word outcome);
/* Aborts it, unless it has an outcome. The connection keeps it. */
void coordinator_abort(struct coordinator *coordinator);
void coordinator_tell(struct coordinator *coordinator, struct party *party);

/* tx_plan.c. Texts are errors, valid until front->text is used again; then no move has been made. */
/* `commands` are whole ones, of which the front's own are passed over; `watched` is as for EXEC. */
const char *plan_commands(struct coordinator *coordinator, struct span commands, struct span watched);
const char *plan_enlist(struct coordinator *coordinator, uint32_t outsider);
void plan_commit(struct coordinator *coordinator);
/* NULL: the group, or the key's, is none of them. */
struct party *plan_party_in(struct coordinator *coordinator, uint32_t group);
struct party *plan_party_of(struct coordinator *coordinator, struct span key);
bool plan_is_shard(const struct coordinator *coordinator, uint32_t party);
enum join plan_join_of(const struct coordinator *coordinator, const struct command *command);
/* For stages. The first forgets the last moves, and leaves no party involved. */
void plan_clear(struct coordinator *coordinator);
const char *plan_involve(struct coordinator *coordinator, uint32_t group);
/* The groups of a command and of those that it wraps. */
const char *plan_involve_all_of(struct coordinator *coordinator, struct command command);
/* The party's next step has one more command. */
bool plan_add_route(struct coordinator *coordinator, struct party *party, enum join join);
/* Like plan_commands, with a step for each party that is involved already. The first stage chooses the home. */
const char *plan_stage(struct coordinator *coordinator, struct span commands, struct span watched, bool commits);

/* tx_stages.c */
bool stages_are_needed(struct span commands);
/* In the place of plan_commands. */
const char *stages_begin(struct coordinator *coordinator, struct span commands, struct span watched);
/* After the last move of a stage. Returns an error, or nothing: then the job has new moves, is to be repeated, or has
 * committed. */
struct span stages_go_on(struct coordinator *coordinator);

/* tx_whole.c */
/* Makes parties of the groups that such a command covers, to be held exclusively. */
const char *whole_hold_groups(struct coordinator *coordinator, uint16_t op);
/* Adds whole commands to the next steps of the parties that they cover. False: there is no memory. */
bool whole_deal(struct coordinator *coordinator, struct span commands);
/* Appends the answer to each of them, from the answers of those parties. */
void whole_join(struct coordinator *coordinator, struct span commands, struct buffer *out);

/* tx_read.c */
/* May that command, which has been planned, be tried without locks? */
bool read_suits(const struct coordinator *coordinator, const struct command *command);
/* Submits the reads of the next round. */
void read_round(struct coordinator *coordinator);

/* tx_cut.c */
/* JOIN_NOT: the command cannot be executed key by key. */
enum join cut_join_of(const struct command *command);
/* The arguments that each piece repeats, and those of which each takes the next. */
struct uncut {
    const struct command *command;
    struct span options, keys, ids;
    uint32_t option_count;
};
struct uncut cut_begin(const struct command *command);
/* None for a command that reads no streams. */
struct stream_caps cut_caps_of(const struct uncut *uncut);
/* Appends, as one argument, the piece for the next key. False: the heap is full. */
bool cut_piece(struct uncut *uncut, struct buffer *out);
/* The first answer to a piece that is an error, or nothing. */
struct span cut_first_error(struct coordinator *coordinator);
/* The party's next answer that has not been taken. */
struct span cut_take_answer(struct party *party);
/* Appends the answer to each command, from the answers of the parties. */
void cut_join_all(struct coordinator *coordinator, struct buffer *out);

/* tx_span.c */
/* Plans the encoded command as a new transaction of the connection, and runs it for that slot. Returns NULL, or an
 * error's text; then the connection has no transaction. It takes over the lessons, unless they are NULL. */
const char *span_begin(struct connection *connection, uint32_t sequence, struct span command, struct lessons *lessons);
/* Is it a SORT with a pattern that may name a key of another group or slot? */
bool span_has_patterns(const struct directory *directory, struct command command);

/* tx_once.c. Functions that return false or leave a buffer short have run out of memory. */
/* Notes what the token stands for. `commands` are as for plan_commands; `spans` says that they, without the watched
 * keys, belong to several groups. */
bool once_identify(struct coordinator *coordinator, struct span commands, bool spans, uint32_t home);
/* Appends the TX_ONCE around the step that decides; with an empty step, one that only looks for the record. */
bool once_encode(const struct coordinator *coordinator, struct span step, struct buffer *out);
/* Appends the answer that the client gets from a record. */
void once_answer_from(const struct coordinator *coordinator, struct span record, struct buffer *out);

#endif
