/* What stations say to each other in the stream of the heavy group. A word is one command (outbox.h) whose op is its
 * kind. Sets of stations are bits by place among the configured ones. */
#ifndef LOCKSTEP_GROUP_WORD_H
#define LOCKSTEP_GROUP_WORD_H

#include "contract/command.h"
#include "contract/message.h"

enum word_kind {
    WORD_NOTHING, /* a message that was taken back, or what asks for a view */
    WORD_MESSAGE, /* the program's, whole */
    WORD_PIECE,   /* of one that no bundle holds; the sender's next pieces are the rest */
    WORD_STATE,   /* a piece of a group's state */
    WORD_JOIN,    /* the sender wants to be in the group, with this claim to its state */
    WORD_LEAVE,
    WORD_TOLD, /* since the view `epoch` the sender has said JOIN for all its groups */
    /* These travel as WORD_NOTHING with their kind in the flags, so that a station can skip unknown ones. */
    WORD_KEPT,  /* who has a group's state, or had it last, as far as the sender knows (keepers.c) */
    WORD_ENDED, /* these stations have ended */
    WORD_FUSE,  /* a step in the life of a FUSE group (fuses.c) */
    WORD_KINDS,
};

/* The flags of a word's command. */
enum { WORD_IS_SAFE = 1, WORD_KIND_SHIFT = 8 };

enum standing {
    STANDING_LISTENS, /* it has no state and wants none */
    STANDING_CLAIMS,  /* its state is of the past: from its disk, from before it was left out, or the first one */
    STANDING_HOLDS,   /* its state is that of a view that it is in */
};

#define WORD_PIECE_FIELDS(FIELD, S) FIELD(S, U64, offset) FIELD(S, U64, total)
MESSAGE_STRUCT(word_piece, WORD_PIECE_FIELDS)

/* `transfer`: the heavy view at which it was saved. The sets are what that view changed for those who had the state. */
#define WORD_STATE_FIELDS(FIELD, S)                                                                                    \
    FIELD(S, U64, transfer) FIELD(S, U64, offset) FIELD(S, U64, total) FIELD(S, U32, joined) FIELD(S, U32, gone)      \
    FIELD(S, U32, left)
MESSAGE_STRUCT(word_state, WORD_STATE_FIELDS)

/* `view`, `position` and `members` are the mark of its state. `durable`: it is worth waiting for those members.
 * `ahead`: by how much the group's views must be numbered above the heavy ones, to rise for the sender. */
#define WORD_JOIN_FIELDS(FIELD, S)                                                                                     \
    FIELD(S, U64, view) FIELD(S, U64, position) FIELD(S, U64, ahead) FIELD(S, U32, members) FIELD(S, U8, standing)    \
    FIELD(S, U8, durable)
MESSAGE_STRUCT(word_join, WORD_JOIN_FIELDS)

/* `circle` and `leads`: the sender's (station_internal.h). The word's data is a u64, as `known` in KEPT, and a zero
 * byte. A further byte says that the sender doubts gaps (keepers.c). */
enum { TOLD_DATA_SIZE_MIN = 9 };
#define WORD_TOLD_FIELDS(FIELD, S) FIELD(S, U64, epoch) FIELD(S, U32, circle) FIELD(S, U32, tag) FIELD(S, U8, leads)
MESSAGE_STRUCT(word_told, WORD_TOLD_FIELDS)

/* `known`: the last heavy view in which the sender's table was complete. `holders`: members that have the state or are
 * getting it. */
#define WORD_KEPT_FIELDS(FIELD, S)                                                                                     \
    FIELD(S, U64, epoch) FIELD(S, U64, known) FIELD(S, U32, keepers) FIELD(S, U32, holders) FIELD(S, U8, guarded)
MESSAGE_STRUCT(word_kept, WORD_KEPT_FIELDS)

/* It counts only in that heavy view, since the stations may have started again by a later one. */
#define WORD_ENDED_FIELDS(FIELD, S) FIELD(S, U64, view) FIELD(S, U32, stations)
MESSAGE_STRUCT(word_ended, WORD_ENDED_FIELDS)

enum fuse_step { FUSE_STEP_CREATE, FUSE_STEP_ACCEPT, FUSE_STEP_SIGNAL };
#define WORD_FUSE_FIELDS(FIELD, S) FIELD(S, U64, id) FIELD(S, U32, members) FIELD(S, U8, step)
MESSAGE_STRUCT(word_fuse, WORD_FUSE_FIELDS)

struct word {
    enum word_kind kind;
    bool safe; /* a MESSAGE or PIECE that is delivered safely */
    struct span name, data;
    union word_fields {
        struct word_piece piece;
        struct word_state state;
        struct word_join join;
        struct word_told told;
        struct word_kept kept;
        struct word_ended ended;
        struct word_fuse fuse;
    } fields;
};

/* Encodes the fields of a word of that kind, if it has any. */
struct span word_encode(enum word_kind kind, const void *fields, uint8_t out[MESSAGE_HEAD_SIZE_MAX]);

/* False: the command is no word. Name and data are borrowed from it. */
bool word_decode(const struct command *command, struct word *out);

#endif
