/* What the lessons on replication share: members that keep copies of small registers, and pass writes to each other.
 *
 * A member is one process of the textbook's histories: it executes its clients' commands one at a time. Writes are
 * numbered in *streams*. Either each member has a stream of its own, or there is only one. A stream's *keeper* sends
 * its writes as UPDATE, and repeats them until each member has answered ACK. A member applies a stream's writes in
 * their order, and holds back those that come early. A lesson decides who appends a write, when it is sent, and what a
 * command waits for.
 *
 * No message and no answer leaves before everything that the member has stored is durable. A restart replays the log
 * from the last checkpoint on. A member that has lost its disk takes no part any more.
 *
 * Members are named by their places, from 0. A set of them has a bit for each place. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_H

#include "base/buffer.h"
#include "contract/protocol.h"
#include "contract/text.h"

enum {
    COPIES_MEMBERS_MAX = 8,
    COPIES_WORD_SIZE_MAX = 32, /* bytes of a key, and of a value */
    COPIES_KEYS_MAX = 64,
    COPIES_WRITES_MAX = 4096, /* in one stream */
    COPIES_AMOUNT_MAX = 1000000000,
    COPIES_QUEUE_MAX = 32, /* commands that wait at a member */
    COPIES_TICKS_MAX = 10, /* for which a command is tried; a tick is two heartbeat intervals */
    COPIES_WINDOW = 16,    /* writes that are under way to one member */
};

/* The commands, and after them the kinds of write that only lessons make. */
enum write_kind {
    WRITE_NONE,
    WRITE_GET,
    WRITE_SET,
    WRITE_ADD,      /* key := key + amount */
    WRITE_MULTIPLY, /* key := the key that `value` names * amount */
    WRITE_SYNC,
    WRITE_ACQUIRE,
    WRITE_RELEASE,
    WRITE_MOVE,
    WRITE_EPOCH,
    WRITE_UNDO,
    WRITE_CLOCK,
    WRITE_KINDS
};

/* The bytes beyond `size` are zero. */
struct word {
    uint8_t size, bytes[COPIES_WORD_SIZE_MAX];
};

/* A command, a write, a copy of a key, or the body of a message. Each lesson says which fields it uses. There is no
 * padding, so the bytes can be compared and hashed. */
struct write {
    uint64_t number; /* in its stream, from 1; 0: it is in none */
    uint64_t stamp, epoch, previous, weight;
    uint64_t ticket; /* names a command of `writer`, and rises over all lives of that member */
    int64_t amount;
    uint64_t vector[COPIES_MEMBERS_MAX];
    uint8_t kind, stream, writer, owner;
    struct word key, value;
    uint8_t unused[2];
};

struct writes {
    struct write *list;
    uint32_t count, capacity;
};

static inline struct span word_span(const struct word *word)
{
    return span_of(word->bytes, word->size);
}

/* ---- messages and records ---- */

/* `bytes` are the key and the value, each after a byte with its size, and then the vector. */
#define COPIES_WRITE_FIELDS(FIELD, S)                                                                                  \
    FIELD(S, U64, number)                                                                                              \
    FIELD(S, U64, stamp) FIELD(S, U64, epoch) FIELD(S, U64, previous) FIELD(S, U64, weight) FIELD(S, U64, ticket)      \
        FIELD(S, I64, amount) FIELD(S, U8, kind) FIELD(S, U8, stream) FIELD(S, U8, writer) FIELD(S, U8, owner)         \
            FIELD(S, BYTES, bytes)
#define COPIES_SIGNAL_FIELDS(FIELD, S)                                                                                 \
    FIELD(S, U64, number) FIELD(S, U64, stamp) FIELD(S, U64, epoch) FIELD(S, U64, ticket)
#define COPIES_BEGIN_FIELDS(FIELD, S) FIELD(S, U8, lost)
MESSAGE_STRUCT(copies_write, COPIES_WRITE_FIELDS)
MESSAGE_STRUCT(copies_signal, COPIES_SIGNAL_FIELDS)
MESSAGE_STRUCT(copies_begin, COPIES_BEGIN_FIELDS)

extern const struct field copies_write_fields[12], copies_signal_fields[4];

/* A message carries a whole write, or only four of its numbers. */
#define COPIES_WRITE_TYPE(name) MESSAGE_TYPE(name, copies_write, copies_write_fields)
#define COPIES_SIGNAL_TYPE(name) MESSAGE_TYPE(name, copies_signal, copies_signal_fields)

/* Every lesson's table of messages begins with these. */
enum { COPIES_UPDATE, COPIES_ACK, COPIES_MESSAGES };
#define COPIES_MESSAGE_TYPES [COPIES_UPDATE] = COPIES_WRITE_TYPE("UPDATE"), [COPIES_ACK] = COPIES_SIGNAL_TYPE("ACK")

enum { COPIES_RECORD_WRITE, COPIES_RECORD_BEGIN, COPIES_RECORDS };

/* ---- a member ---- */

enum copies_phase { COPIES_IDLE, COPIES_SERVING, COPIES_STORING };
enum copies_outcome { COPIES_DONE, COPIES_REFUSED, COPIES_UNKNOWN };

struct copies_request {
    struct write command;
    uint64_t number; /* the node's */
    bool read;
    const char *error; /* why it will be refused; NULL: it is understood */
};

/* The first field of a lesson's state. */
struct copies {
    const struct lesson *lesson;
    const struct group_spec *spec;
    struct heap *heap;
    uint32_t place, count;
    uint32_t others;     /* the set of all other members */
    struct effects *out; /* during a step */
    int64_t now_ns;
    uint64_t written, stored; /* positions in the log */
    uint64_t lives;
    bool lost, disk_full, ticking;
    bool cut_due;        /* the node has asked for a checkpoint */
    struct buffer part;  /* of the checkpoint that is being written; else empty */
    struct copies *twin; /* see copies_log.c */

    struct writes keys; /* the latest write of each key, with the key's value; of kind NONE while there is none */
    uint64_t clock;     /* the highest stamp so far */
    uint64_t epoch;     /* the keeper of stream s is the member s + epoch, counted round */
    uint64_t have[COPIES_MEMBERS_MAX]; /* writes of each stream that are applied */
    struct writes streams[COPIES_MEMBERS_MAX], held;
    struct write latest[COPIES_MEMBERS_MAX]; /* by writer: the applied write with the highest ticket */
    uint32_t owed;                           /* streams whose keepers are to get an ACK */
    /* As the keeper, by member: up to which number writes may be sent, were sent, and are acknowledged. */
    uint64_t released[COPIES_MEMBERS_MAX], sent[COPIES_MEMBERS_MAX], acked[COPIES_MEMBERS_MAX];

    struct copies_request queue[COPIES_QUEUE_MAX];
    uint32_t queue_first, queue_count;
    uint64_t next_number[2], first_incomplete[2]; /* of updates and of reads */
    struct copies_request request;                /* that is served, or was served last */
    enum copies_phase phase;
    enum copies_outcome outcome;
    uint32_t ticks;
    bool due;          /* the request is new, or a tick has passed: its messages are to be sent */
    bool exposed;      /* it may have taken effect */
    uint64_t after;    /* the position for which its answer waits */
    struct write seen; /* the copy with which it has ended */
    struct buffer answer;
};

/* What one lesson adds. Functions may be NULL, except `serve`. */
struct lesson {
    size_t size;       /* of its state, which has no pointers beyond `struct copies` */
    uint32_t commands; /* a bit for each enum write_kind */
    const char *usage; /* the error for any other command */
    bool one_stream;
    /* Works on the command after each event, until it calls copies_finish() or copies_refuse(). */
    void (*serve)(struct copies *self, const struct write *command);
    /* Handles a message. For UPDATE and ACK it returns whether they are to be handled as usual. */
    bool (*hear)(struct copies *self, uint32_t from, uint16_t type, struct write *body);
    /* Is it time to apply this write, which is the next of its stream? */
    bool (*admits)(const struct copies *self, const struct write *write);
    /* A write is taken, or restored. NULL: copies_execute(). */
    void (*apply)(struct copies *self, const struct write *write);
    /* Does what is left after each event. Returns whether it needs a tick. */
    bool (*advance)(struct copies *self, bool tick);
    /* Adds words " name=value" to the printed state. */
    void (*print)(const struct copies *self, struct text *out);
};

static inline bool copies_lack(const struct copies *self, unsigned rule)
{
    return (self->spec->ablations / ABLATION_PROTOCOL_FIRST >> rule & 1) != 0;
}

static inline uint32_t copies_keeper(const struct copies *self, uint32_t stream)
{
    return (uint32_t)((stream + self->epoch) % self->count);
}

/* The stream to which this member appends, if it may. */
static inline uint32_t copies_own_stream(const struct copies *self)
{
    return self->lesson->one_stream ? 0 : self->place;
}

/* The stamp of a write that the member has; 0 for the number 0. */
static inline uint64_t copies_stamp_at(const struct copies *self, uint32_t stream, uint64_t number)
{
    return number > 0 ? self->streams[stream].list[number - 1].stamp : 0;
}

/* ---- for lessons: commands (copies_request.c) ---- */

/* Ends the command. A GET is answered with the value of `seen`, and any other with OK. `seen` may be NULL. */
void copies_finish(struct copies *self, const struct write *seen);
/* Ends the command with an error, which is a literal. */
void copies_refuse(struct copies *self, const char *error);
/* True if the member has room for the command's write; otherwise it refuses the command. */
bool copies_accepts(struct copies *self);

/* ---- for lessons: writes and messages (copies_stream.c) ---- */

/* NULL if the member has never heard of the key. */
struct write *copies_find(const struct writes *keys, const struct word *key);
/* Executes SET, ADD or MULTIPLY on a table that has the key. What is no number counts as 0, and sums wrap around. */
void copies_execute(const struct writes *keys, const struct write *write);
int64_t copies_number_of(const struct write *copy);
/* As lesson.apply: of two writes of a key, the one with the higher (stamp, stream) wins. */
void copies_keep_later(struct copies *self, const struct write *write);

/* Stores and applies a write that is the next of its stream, or in none. */
void copies_take(struct copies *self, const struct write *write);
/* Takes it as the next write of the own stream. False: the stream is full. */
bool copies_append(struct copies *self, struct write write);
/* Forgets the writes of the only stream beyond that number, and what they did. */
void copies_undo(struct copies *self, uint64_t number);
/* Lets these members have all writes of the own stream so far. */
void copies_release(struct copies *self, uint32_t members);
/* The lowest number that these members have acknowledged, and at most the last one. */
uint64_t copies_acked_by(const struct copies *self, uint32_t members);
void copies_send(struct copies *self, uint32_t members, uint16_t type, const struct write *body);

/* Reads a message's `bytes`, which may come from anywhere. Returns the length of the vector; 0 if they are malformed.
 */
uint32_t copies_decode_bytes(struct span bytes, struct write *out);

/* ---- for lessons: the protocol's table (copies.c) ---- */

struct copies *copies_create(struct heap *heap, const struct group_spec *spec, const struct lesson *lesson);
/* Adds " name=[1,0,2]". */
void copies_print_vector(const struct copies *self, const char *name, const uint64_t *vector, struct text *out);
/* Adds the bytes, with '?' for those that would break a printed state into other words. */
void copies_print_word(struct span word, struct text *out);

extern const struct message_type copies_record_types[COPIES_RECORDS];
extern const struct timer_kind copies_timers[];
size_t copies_heap_size(const struct group_spec *spec);
uint32_t copies_effects_max(const struct group_spec *spec);
size_t copies_scratch_max(const struct group_spec *spec);
void copies_step(void *state, const struct event *event, struct effects *out);
const char *copies_check(void *state);
void copies_status(const void *state, struct member_status *out);
void copies_print(const void *state, struct text *out);
void copies_canonical(const void *state, struct canon *out);

/* The fields of `struct protocol` that all lessons have in common. */
#define COPIES_PROTOCOL(message_types)                                                                                 \
    .question = "copies", .durable = true, .members_max = COPIES_MEMBERS_MAX, .maturity = MATURITY_LAB,                \
    .traits = {.reads = READS_WITH_BYTES},                                                                             \
    .messages = {(message_types), sizeof(message_types) / sizeof(message_types)[0]},                                   \
    .records = {copies_record_types, COPIES_RECORDS}, .heap_size = copies_heap_size,                                   \
    .effects_max = copies_effects_max, .scratch_max = copies_scratch_max, .step = copies_step, .check = copies_check,  \
    .status = copies_status, .print = copies_print, .canonical = copies_canonical

#endif
