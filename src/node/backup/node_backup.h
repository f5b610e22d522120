/* What a backup needs of a running node, beside the deliveries of node_stream.h. */
#ifndef LOCKSTEP_NODE_BACKUP_NODE_BACKUP_H
#define LOCKSTEP_NODE_BACKUP_NODE_BACKUP_H

#include "node/node_stream.h"
#include "service/directory/directory_shards.h"

/* ---- markers (marker_internal.h) ---- */

enum { MARKER_HOLD_MS = 100, MARKER_HOLD_MS_MAX = 1000, MARKER_INTERVAL_MS = 1000 };
enum { MARKER_FAR_MS_MAX = 5000 }; /* of a round between distant nodes */

enum marker_phase { MARKER_ENDED, MARKER_OPEN, MARKER_GIVEN_UP };

/* A group's part in its last round. */
struct marker {
    enum marker_phase phase;
    uint32_t hold_ms; /* 0: a trial */
    uint64_t round;   /* from 1 */
    uint64_t index;   /* once it is closed: the cut lies behind this one, */
    uint64_t end;     /* and the delivery that closed it begins with this */
    int64_t time_ns;
    uint32_t trial_ms; /* how long a trial may take; 0: MARKER_HOLD_MS */
};

static inline bool marker_is_whole(const struct marker *marker)
{
    return marker->phase == MARKER_ENDED && marker->hold_ms > 0;
}

/* Takes a set of rounds in which bit i stands for round `newest` - i, and lets bit i stand for `round` - i. */
static inline uint64_t rounds_seen_from(uint64_t round, uint64_t newest, uint64_t bits)
{
    if (round >= newest)
        return round - newest < 64 ? bits << (round - newest) : 0;
    return newest - round < 64 ? bits >> (newest - round) : 0;
}

/* Is that group in a list of shards, such as those that are absent from a round? The list has a u32 for each. */
bool marker_lists(struct span shards, uint32_t group);

/* Only such groups have markers, and are in backups. */
bool group_has_stream(const struct directory_group *group);
/* A point has a state of each such group, except for a shard that is only reserved. */
bool group_is_in_points(const struct directory_group *group);
/* Has the first group any group with a stream beside it? */
bool directory_needs_markers(const struct directory *directory);

/* The end of the slots that a group's state must have at a point. A split below LEVEL_TRANSFERS lowers it before the
 * directory lists the heir, and a round in between lacks the heir's slots. A transfer goes on from any instant, so once
 * there has been one, all ends agree with the directory. */
enum { POINT_SLOTS_ANY = SLOT_COUNT + 1 };

static inline uint32_t point_slots_end(const struct directory *directory, uint32_t group)
{
    return directory->latest_transfer != 0 ? POINT_SLOTS_ANY : directory_slots_end(directory, group);
}

static inline bool point_slots_agree(uint32_t wanted_end, uint32_t own_end)
{
    return wanted_end == POINT_SLOTS_ANY || wanted_end == own_end;
}

/* Between rounds, with so many groups beside the first: each round wakes them all. */
int64_t marker_interval_ns(uint32_t groups);
/* Proposes that round, if it is the next and may begin now. */
void node_marker_ask(struct node *node, uint64_t round, uint32_t hold_ms);
/* The round that this delivery proposes to begin, or 0. Its group may decline, and begin that round later. */
uint64_t marker_round_proposed(const struct stream_delivery *delivery);

/* ---- a group's origin: what the meaning of its deliveries depends on, the same at all members and all times ---- */

struct group_origin {
    uint64_t cluster, tag, hash_key[2];
    uint64_t service_bytes_max;
    /* A shard's stream begins with that of the first group, so it has that group's founders. */
    uint32_t birth_level, group, k, founder_count, founders[DIRECTORY_MEMBERS_MAX];
    bool is_shard;
    uint32_t first_slot;
    char name[DIRECTORY_TEXT_SIZE_MAX + 1];
    const struct protocol *protocol;
    const struct service *service;
};

enum { ORIGIN_SIZE = 56 + 4 * DIRECTORY_MEMBERS_MAX + 3 * (DIRECTORY_TEXT_SIZE_MAX + 1) };
struct span origin_encode(const struct group_origin *origin, uint8_t out[ORIGIN_SIZE]);
/* False: malformed, or this build lacks its level, protocol or service. */
bool origin_decode(struct span bytes, struct group_origin *out);

/* ---- serving ---- */

struct backup_offer {
    struct group_origin origin;
    uint32_t liars;            /* that the present members mask */
    uint32_t level;            /* of the group */
    uint64_t checkpoint_index; /* 0: the stream begins with the empty state */
    uint64_t index;            /* of the last delivery */
    int64_t now_ns;            /* the group's time */
    uint32_t slots_end;        /* as directory_slots_end, but by the group's own state */
    struct marker marker;
    uint64_t whole_rounds; /* bit i: round marker.round - i is known to be whole in this group */
    struct span absent;    /* in the first group: from the last round; valid until the node's next turn */
    uint64_t absent_since; /* all rounds from this one on had the same */
};
/* 0; ERROR_NOT_FOUND: no whole copy is here; ERROR_INVALID: it has no stream. */
int node_backup_offer(struct node *node, uint32_t group, struct backup_offer *out);

/* A *state* is a checkpoint's content without its protocol's part: the tables of node/, then the service's pieces.
 *
 *     piece = u64 size of the state, u64 size of the tables, u64 digest of the checkpoint, bytes */
enum { STATE_PIECE_HEAD_SIZE = 24, BACKUP_PIECE_BYTES = 256 << 10, BACKUP_PIECES_MAX = 16 };
/* Appends one. A checkpoint that is being read stays readable for STREAM_HOLD_S, though it be replaced. 0 or an error.
 */
int node_backup_state(struct node *node, uint32_t group, uint64_t index, uint64_t offset, struct buffer *out);

/* Appends the deliveries behind `after`, up to `last`, until `out` has about `bytes`: the same ones at every member.
 * Errors of node_stream_read; ERROR_BUSY: this copy has not come so far. */
int node_backup_deliveries(struct node *node, uint32_t group, uint64_t after, uint64_t last, size_t bytes,
                           struct buffer *out);

#endif
