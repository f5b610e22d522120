/* Registers that are replicated by weighted quorums (Gifford, "Weighted Voting for Replicated Data", SOSP 1979), with
 * the write-back of Attiya, Bar-Noy and Dolev ("Sharing Memory Robustly in Message-Passing Systems", JACM 1995).
 *
 * There is no leader and no log of commands. Each member keeps a copy of each key, with a version, and coordinates the
 * requests of its own clients. quorum_rule.h says which sets of members are quorums.
 *
 *   SET   asks a read quorum for its versions, and installs the value at a write quorum under a higher version.
 *   GET   asks a read quorum, and answers with the value that has the highest version. With write-back it first makes
 *         sure that a write quorum has that version.
 *
 * Intuition. A read quorum meets every write quorum, so it contains the last completed write. It may or may not contain
 * a write that is still under way. Without write-back one read can therefore return the new value and a later read the
 * old one. With write-back the first read completes the write, and the register is linearizable.
 *
 * Invariants.
 *   QR-1   every write quorum meets every read quorum and every other write quorum.
 *   QR-2   versions are totally ordered by (counter, writer), a version has one value, and a copy's version never falls.
 *   QR-3   an operation sees every write that was completed before it began.
 *   QR-4   with write-back, it also sees every value that a read had returned before it began.
 *
 * Deviations. Gifford's writes take locks in a transaction; here the writer's id orders concurrent writes. A writer
 * stores its own copy before it sends the value, so that it cannot use a version twice, even after a crash.
 *
 * Limits. A member works on one read and one update at a time. A member that has lost its disk is not refilled: its
 * votes are gone, and it refuses all requests. The enum below has the sizes. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_QUORUMS_WEIGHTED_QUORUMS_H
#define LOCKSTEP_PROTOCOL_REPLICA_QUORUMS_WEIGHTED_QUORUMS_H

#include "base/buffer.h"
#include "contract/protocol.h"
#include "lessons/replica/quorums/quorum_rule.h"

extern const struct protocol weighted_quorums_protocol;

enum {
    QUORUMS_KEYS_MAX = 1024,
    QUORUMS_PAIR_SIZE_MAX = 1024,       /* bytes of a key and its value together */
    QUORUMS_QUEUE_SIZE_MAX = 256 << 10, /* bytes of the reads that wait at a member, and as many of the updates */
    QUORUMS_SENDS_MAX = 10,             /* of one phase's message, two heartbeat intervals apart; then it gives up */
};

/* A protocol may not include the table of commands, so the exhibit checks that these numbers match it. */
enum { QUORUMS_OP_GET = 64, QUORUMS_OP_SET = 65, QUORUMS_FLAG_DATABASE = 15, QUORUMS_FLAG_TRACKED = 1 << 10 };

enum quorums_ablation {
    QUORUMS_NO_WRITE_BACK,     /* reads do not write back, although the settings promise it */
    QUORUMS_SLOPPY_QUORUM,     /* a read quorum may lack one vote */
    QUORUMS_ACK_BEFORE_STORED, /* a member tells of a copy that is not on its disk yet */
    QUORUMS_OLDER_OVERWRITES,  /* a member installs whatever arrives last */
    QUORUMS_VERSION_REUSED,    /* a writer sends its value before its own copy is stored */
};

/* ---- messages and records ---- */

/* A ticket names an operation within one incarnation of its coordinator. `pair` is a key followed by its value. */
#define QUORUMS_QUERY_FIELDS(FIELD, S) FIELD(S, U64, ticket) FIELD(S, BYTES, key)
#define QUORUMS_COPY_FIELDS(FIELD, S)                                                                                  \
    FIELD(S, U64, counter) FIELD(S, NODE, writer) FIELD(S, U32, key_size) FIELD(S, BYTES, pair)
#define QUORUMS_OFFER_FIELDS(FIELD, S) FIELD(S, U64, ticket) QUORUMS_COPY_FIELDS(FIELD, S)
#define QUORUMS_INSTALLED_FIELDS(FIELD, S) FIELD(S, U64, ticket)
#define QUORUMS_LOST_FIELDS(FIELD, S) FIELD(S, U8, lost)
MESSAGE_STRUCT(quorums_query, QUORUMS_QUERY_FIELDS)
MESSAGE_STRUCT(quorums_offer, QUORUMS_OFFER_FIELDS) /* HAVE and INSTALL */
MESSAGE_STRUCT(quorums_installed, QUORUMS_INSTALLED_FIELDS)
MESSAGE_STRUCT(quorums_copy_record, QUORUMS_COPY_FIELDS)
MESSAGE_STRUCT(quorums_lost_record, QUORUMS_LOST_FIELDS)

enum quorums_message { QUORUMS_QUERY, QUORUMS_HAVE, QUORUMS_INSTALL, QUORUMS_INSTALLED, QUORUMS_MESSAGES };
enum quorums_record { QUORUMS_COPY, QUORUMS_LOST, QUORUMS_RECORDS };
enum { QUORUMS_TIMER_RESEND }; /* its key is the number of the lane */

/* ---- the state, for checkers and for the protocol's own files ---- */

/* The counter is 0 if the key was never written. */
struct version {
    uint64_t counter;
    uint32_t writer;
};

static inline bool version_is_older(struct version one, struct version other)
{
    return one.counter != other.counter ? one.counter < other.counter : one.writer < other.writer;
}

/* A key with one of its values. */
struct versioned {
    struct version version;
    uint32_t key_size, size;
    uint8_t pair[QUORUMS_PAIR_SIZE_MAX];
};

static inline struct span versioned_key(const struct versioned *versioned)
{
    return span_of(versioned->pair, versioned->key_size);
}

static inline struct span versioned_value(const struct versioned *versioned)
{
    return span_of(versioned->pair + versioned->key_size, versioned->size - versioned->key_size);
}

struct quorums_copy {
    uint64_t position;      /* of its latest record in the log */
    struct version checked; /* what check() saw last */
    struct versioned held;
};

enum quorums_phase { QUORUMS_IDLE, QUORUMS_ASKING, QUORUMS_INSTALLING };

/* An operation that has succeeded, as checkers need it. */
struct quorums_outcome {
    uint64_t ticket; /* 0: there was none yet */
    uint64_t key_hash;
    struct version version;
    bool wrote;
};

/* The node numbers updates and reads separately. Each kind has a lane, which takes its requests in order, so reads can
 * go on while a write waits for a larger quorum. */
struct quorums_lane {
    struct buffer queue; /* entries of u64 number, u32 size and a command; size 0 stands for one that is too large */
    size_t queue_at;     /* of the first entry */
    uint64_t next_number, first_incomplete;

    enum quorums_phase phase;
    uint64_t number;          /* of the request that is under way */
    bool writes;              /* it is a SET */
    uint32_t answered;        /* in this phase; a bit for each place */
    uint32_t holders;         /* those of them that have the highest version */
    uint32_t sends;           /* in this phase */
    uint64_t after;           /* the position that must be stored before INSTALL leaves */
    struct versioned subject; /* the highest version so far; with its value, or with the value that a SET writes */
    struct quorums_outcome last;
};

enum quorums_compaction {
    COMPACTION_NONE,
    COMPACTION_REWRITING,     /* copies whose records lie before `cut` are stored again */
    COMPACTION_WAITING,       /* for the position `ready_at` to be stored */
    COMPACTION_CHECKPOINTING, /* the records before `keep_from` are being dropped */
};

struct quorums {
    const struct group_spec *spec;
    struct heap *heap;
    struct quorum_rule rule;
    uint64_t incarnation;
    int64_t resend_at_ns; /* for a message that is sent in this step */

    struct quorums_copy *copies;
    uint32_t copy_count, copy_capacity;
    uint64_t written, stored; /* positions in the log */
    bool disk_full;
    bool lost; /* it may have lost copies that it had acknowledged */
    enum quorums_compaction compaction;
    uint64_t cut, ready_at, keep_from;

    struct quorums_lane lanes[2]; /* updates, then reads */
    struct buffer answer;
};

static inline uint64_t quorums_ticket(const struct quorums *self, const struct quorums_lane *lane)
{
    return 2 * lane->number + (lane != self->lanes);
}

uint64_t quorums_key_hash(const struct versioned *versioned);

#endif
