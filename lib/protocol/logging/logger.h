/* Message logging: one process among several whose handlers are deterministic, and which come back after a crash.
 *
 * The three schemes are those of Alvisi and Marzullo, "Message logging: pessimistic, optimistic, causal, and optimal"
 * (TSE 1998). The library (lib/group/logging.c) and the laboratory (message_logging.c) are both hosts of this file.
 *
 * A channel is a FIFO stream of messages, each behind its size, and a message is named by its offset in that stream. A
 * process's *position* counts the bytes that it has delivered from all channels. Its state follows from its last
 * checkpoint and the order of its deliveries since then. A *determinant* records a piece of that order: "up to this
 * position I delivered from that channel". Input from outside is a channel too, and is on disk before it is delivered
 * unless its source can repeat it.
 *
 *   pessimistic  A message leaves when the determinants before it are on its sender's disk.
 *   optimistic   A message leaves at once, with a vector of the positions on which it depends. After a restart all
 *                stop and say how far they can replay. Who depends on more is an orphan and rolls back. All go on when
 *                all have made that durable, so positions can be used again and vectors need no incarnations.
 *   causal       A message leaves at once, behind all determinants that its sender knows and that may not be stable.
 *                A write includes them, as in Manetho (Elnozahy and Zwaenepoel 1992), so any number may crash. A
 *                restarted process collects its own from all others before it delivers anything new.
 *
 * The laboratory has a fourth, which survives only one crash at a time (logger_return.c):
 *
 *   sender-based A message leaves when another process holds the determinants before it. Only checkpoints and input
 *                are written.
 *
 * The contents of messages are logged at the receiver, on its disk, or at the sender. A sender keeps them in memory
 * until the receiver's checkpoint covers them, and makes them again by replay if it crashes itself.
 *
 * The vector of all processes' lives is a *session*. Packets count only within one session, which keeps what a dead
 * process had sent from arriving behind a recovery.
 *
 * LOG-1  When recovery is complete, nobody has delivered a message that its sender has not sent.
 * LOG-2  Replay sends the same messages again, and each is delivered once.
 * LOG-3  Output leaves only from a state that no crash can take back. */
#ifndef LOCKSTEP_PROTOCOL_LOGGING_LOGGER_H
#define LOCKSTEP_PROTOCOL_LOGGING_LOGGER_H

#include "base/buffer.h"
#include "contract/message.h"

enum { LOGGER_PROCESSES_MAX = 32, LOGGER_PREFIX_SIZE = 4, LOGGER_ENTRY_SIZE = 10 };

/* With LOGGER_NONE nothing is logged, and no process may restart. It shows what the others cost. The last one needs two
 * processes or more, and is not `at_receiver`. */
enum logger_scheme { LOGGER_PESSIMISTIC, LOGGER_OPTIMISTIC, LOGGER_CAUSAL, LOGGER_NONE, LOGGER_SENDER_BASED };
extern const char *const logger_scheme_names[];

/* Rules that can be switched off, in the order of their bits. */
#define LOGGER_ABLATION_LIST(X)                                                                                        \
    X(OUTPUT_AT_ONCE, "output-at-once")                                                                                \
    X(RELEASED_ON_RECEIPT, "released-on-receipt")                                                                      \
    X(SENT_BEFORE_LOGGED, "sent-before-logged")                                                                        \
    X(ORPHANS_STAY, "orphans-stay")                                                                                    \
    X(OWN_LOG_SUFFICES, "own-log-suffices")                                                                            \
    X(NOT_PIGGYBACKED, "not-piggybacked")                                                                              \
    X(NOT_COLLECTED, "not-collected")                                                                                  \
    X(OTHERS_NOT_LOGGED, "others-not-logged")                                                                          \
    X(FORGETFUL_SENDER_TRUSTED, "forgetful-sender-trusted")
#define LOGGER_ABLATION_BIT(name, text) LOGGER_##name,
enum logger_ablation { LOGGER_ABLATION_LIST(LOGGER_ABLATION_BIT) };

/* ---- packets ---- */

/* All have the same fields. The type tells people what a packet is there for. */
enum logger_packet_type { LOGGER_MESSAGE, LOGGER_STATUS, LOGGER_RECOVERY, LOGGER_ORDER, LOGGER_PACKET_TYPES };
enum logger_flag {
    LOGGER_ASKS = 1, /* for an answer */
    LOGGER_CONGESTED = 2,
    LOGGER_HAS_LIVES = 4,
    LOGGER_FORGOT = 8,  /* the receiver's order (logger_return.c) */
    LOGGER_LAZY = 16,   /* logger_pace.c */
    LOGGER_AWAITS = 32, /* the receiver's next write */
};

/* `bytes` holds the lives, if a flag says so; two vectors, unless the scheme is pessimistic; `determinants` entries;
 * and the part of the channel that begins at `offset`. The fields named `held` number the sender's list of
 * determinants: the packet covers it from one number to the other, and acknowledges the receiver's list. */
#define LOGGER_PACKET_FIELDS(FIELD, S)                                                                                 \
    FIELD(S, U64, offset) FIELD(S, U32, determinants) FIELD(S, U64, received) FIELD(S, U64, safe)                      \
    FIELD(S, U64, released) FIELD(S, U64, wanted) FIELD(S, U64, held_from) FIELD(S, U64, held_to)                      \
    FIELD(S, U64, held_received) FIELD(S, U64, session) FIELD(S, U8, manner) FIELD(S, U8, phase) FIELD(S, U8, flags)   \
    FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(logger_packet, LOGGER_PACKET_FIELDS)
enum { LOGGER_PACKET_HEAD_SIZE = 83 }; /* encoded, before the bytes */
extern const struct message_type logger_packet_types[LOGGER_PACKET_TYPES];

/* ---- what a host gives ---- */

/* Processes are named by their places, from 0 on. The place `count` is the input. */
struct logger_options {
    uint32_t self, count;
    uint64_t identity; /* a journal with another is refused */
    enum logger_scheme scheme;
    bool at_receiver;
    bool source_repeats;       /* the input since the checkpoint is given again after a restart, so it is not written */
    uint32_t packet_bytes_max; /* of `bytes`; more than three vectors and an entry */
    uint32_t data_bytes_max;   /* of a channel in one packet */
    uint32_t packets_max;      /* to one process in a turn, and unacknowledged */
    uint32_t turn_bytes_max;   /* a turn delivers no further message, and emits no further output, beyond these */
    uint64_t window_bytes;     /* that may wait in a channel before input is held back */
    uint64_t checkpoint_bytes; /* delivered between two checkpoints, unless the state is larger */
    uint32_t lazy_bytes;       /* delivered between two writes, from which on the load is heavy; 0: it never is */
    uint32_t frame_head_size;  /* room for the host at the front of each frame */
    uint32_t ablations;
};

/* What a function is passed lasts during the call, except for the frame. */
struct logger_door {
    void *context;
    /* `data` is the channel's part, at the end of the packet's bytes. Packets may be lost, repeated or reordered. */
    void (*send)(void *context, uint32_t to, enum logger_packet_type type, const struct logger_packet *packet,
                 struct span data);
    /* Begins a write, behind the earlier ones or `anew` in their place. The frame lasts until logger_written. */
    void (*write)(void *context, struct buffer *frame, bool anew);
    /* The program's handler, which may call logger_send and logger_output. */
    void (*handle)(void *context, uint32_t from, struct span message);
    bool (*save)(void *context, struct buffer *state); /* appends; false: no memory */
    void (*restore)(void *context, struct span state);
    bool (*emit)(void *context, uint64_t number, struct span output); /* false: offer it again at the next tick */
    bool (*settle)(void *context); /* the output so far is about to be forgotten; false: not yet. May be NULL */
    void (*rolls_back)(void *context, uint64_t position); /* is only told; may be NULL */
};

/* ---- the state; hosts may read it ---- */

enum logger_phase {
    LOGGER_OPENING, /* this life is not on disk yet, so it is silent */
    LOGGER_ASKING,  /* it waits to hear from all in this session */
    LOGGER_UNDOING, /* its log on disk may still hold an orphan's deliveries */
    LOGGER_READY,   /* it waits for all to be so */
    LOGGER_RUNNING,
};

enum logger_failure {
    LOGGER_SOUND,
    LOGGER_NO_MEMORY,
    LOGGER_OUTDATED, /* the others know a later state of this process than its journal holds */
    LOGGER_ORPHANED, /* another has received a message that replay has not sent */
    LOGGER_DIVERGED, /* replay was given other messages than the log describes */
    LOGGER_UNLIKE,   /* the others log in another way */
};

/* The bytes from offset `first` on. */
struct logger_stream {
    struct buffer bytes;
    uint64_t first;
};

/* A determinant of `process`. With the source LOGGER_DEPENDS it says instead that the deliveries behind it depend on
 * that process's position `end`. */
enum { LOGGER_DEPENDS = 255 };
struct logger_entry {
    uint64_t end;
    uint64_t number; /* in the list `held` */
    uint8_t process, source;
};

struct logger_entries {
    struct logger_entry *list;
    uint32_t count, capacity;
};

struct logger_cut {
    uint64_t in, out;
};

/* Both channels between this process and another. All numbers up to `taken` are offsets. */
struct logger_peer {
    struct logger_stream in; /* from the checkpoint on, or from `delivered` on if its sender can repeat it */
    uint64_t delivered;
    uint64_t ordered, committed; /* as far as all determinants reach, and the committed ones */
    uint64_t written, durable;   /* of the contents */
    uint64_t safe;               /* this process never needs them again from the sender */
    uint64_t wanted;             /* the sender waits for a checkpoint that covers this */
    uint64_t acknowledged;

    struct logger_stream out;
    uint64_t logged, logging; /* sent from states that are stable, or will be with this write */
    uint64_t sent, received, released;
    struct logger_cut kept, taken;

    uint64_t life;                        /* a count in the upper half, and a nonce */
    uint64_t stable;                      /* its position up to which its determinants are on its disk */
    uint64_t known;                       /* its position in the own vector */
    uint64_t needed;                      /* its position on which received messages depend */
    uint64_t knows[LOGGER_PROCESSES_MAX]; /* its vector */
    uint64_t held_sent, held_acknowledged, held_received;
    uint64_t awaited;  /* optimistic: its position that it was asked to write */
    uint64_t returned; /* sender-based: the own position up to which it is to hold the own order */
    bool forgot;       /* sender-based: this process has lost that one's order in a crash, and not got it again */
    bool collected;    /* sender-based: that one has given back all that it ever held of the own order */
    uint8_t phase;     /* in this session; LOGGER_OPENING: it was not heard */
    uint8_t stalled;
    bool answered, congested, lazy;
    bool owed, asks, lacks_lives; /* about the next packet */
};

struct logger_checkpoint {
    struct buffer state;
    uint64_t position, inputs, outputs;
};

struct logger {
    struct logger_options options;
    struct logger_door door;
    struct heap *heap;
    enum logger_failure failure;
    enum logger_phase phase;
    uint64_t session;
    struct logger_peer *peers; /* by place. Its own `known` is the end of its log, and `stable` that on disk */
    bool restored, met, handling, congested, again;

    struct logger_entries order;     /* own, from the checkpoint on */
    uint32_t next, settled, written; /* entries of it that are delivered, committed, and given to the disk */
    uint64_t position, committed;
    uint64_t gate_position; /* sender-based: that at which `logging` was noted */
    uint32_t last_source;

    struct logger_entries held; /* causal: those of anybody that may not be stable, causes before their effects */
    uint64_t held_count, held_written;
    bool held_stale;

    uint64_t inputs, inputs_delivered, inputs_writing, inputs_durable;
    struct logger_stream pending; /* output, each behind its position and size */
    uint64_t pending_from, outputs, emitted;
    bool sink_busy;

    struct logger_checkpoint kept, taken; /* the second replaces the first once it is committed */
    bool has_taken;
    uint8_t taken_ticks;
    bool rewrite, writing, writing_anew, lazy, hurried;
    uint64_t writing_position;
    struct buffer frame, packet;

    struct {
        uint64_t delivered, replayed, rollbacks, writes, written_bytes, checkpoints;
    } counts;
};

/* ---- use ---- */

/* False: no memory. logger_free is due either way. */
bool logger_init(struct logger *self, struct heap *heap, const struct logger_options *options,
                 const struct logger_door *door);
void logger_free(struct logger *self);

/* One frame of the journal, without the host's head; all in order, before the start. OK, ERROR_CORRUPT, ERROR_VERSION,
 * ERROR_NO_MEMORY, ERROR_WRONG_NODE for another identity, or ERROR_INVALID for another scheme or place. */
int logger_restore(struct logger *self, struct span frame);

/* Restores the program's state, or saves its first one, and begins a write. The sink has `emitted` outputs already. */
void logger_start(struct logger *self, uint32_t nonce, uint64_t emitted);

/* Inputs. None of them calls the program, and a turn is due after each. False: the packet makes no sense. */
bool logger_receive(struct logger *self, uint32_t from, const struct logger_packet *packet);
void logger_written(struct logger *self);
void logger_tick(struct logger *self);
void logger_write_anew(struct logger *self); /* makes the next write replace the journal */
bool logger_has_room(const struct logger *self);
void logger_input(struct logger *self, struct span message);

/* Delivers, emits, writes and sends. True: another turn is due at once. */
bool logger_turn(struct logger *self);
/* Does it want ticks? A round trip should take less than one. */
bool logger_is_waiting(const struct logger *self);
/* All that it has is delivered, committed, emitted and received. */
bool logger_is_idle(const struct logger *self);
/* It has recovered, and replays nothing. */
bool logger_is_current(const struct logger *self);
/* Bytes of messages, determinants and output in memory. */
uint64_t logger_bytes(const struct logger *self);

/* Only within the handler. */
void logger_send(struct logger *self, uint32_t to, struct span message);
void logger_output(struct logger *self, struct span output);

#endif
