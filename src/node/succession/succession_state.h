/* What members and nodes keep for changes of members. Private to succession/. */
#ifndef LOCKSTEP_NODE_SUCCESSION_SUCCESSION_STATE_H
#define LOCKSTEP_NODE_SUCCESSION_SUCCESSION_STATE_H

#include "node/part.h"

enum { TRAIL_HOLDS_MAX = 32 };

struct trail_hold {
    uint64_t after, read_to;
    int64_t until_ns;
};

/* Where the bundles lie that were delivered since the last checkpoint. */
struct trail {
    struct trail_step {
        uint64_t index, position; /* 0: the bundle is empty */
        int64_t time_ns;
    } * steps;
    uint32_t count, capacity;
    uint64_t stored_index;                    /* up to here the log tells the steps */
    struct trail_hold holds[TRAIL_HOLDS_MAX]; /* of readers that are no fellows */
    int64_t release_ns; /* records are held beyond the checkpoint until then at least; 0: none are */
};

/* Replicated, like the sessions. */
struct plan {
    struct roster roster;               /* version 0: there is none */
    uint64_t index;                     /* at which it was made */
    uint64_t ready[ROSTER_MEMBERS_MAX]; /* of each planned member, the start in which it was filled; or 0 */
};

/* Another node, to one that is filled by it or fills it. */
struct fellow {
    uint32_t node;
    bool waits; /* for what follows */
    uint64_t after;
    struct buffer batch; /* that it has sent, */
    size_t taken;
    struct checkpoint_head offer; /* or the checkpoint that it has instead; index 0: none */
    struct trail_hold hold;
};

/* The node that a follower asks (follower_source.c). */
struct source {
    uint32_t node, attempts;
    int64_t unanswered_ns; /* since when it has been asked in vain; 0: it has answered */
    int64_t fed_ns;        /* when it last answered and knew a leader */
    int64_t probe_ns;      /* when the parent is asked again, if that is not the source */
};

struct succession {
    struct plan plan;
    struct trail trail;
    int64_t next_ns; /* of its next turn */
    int64_t say_ns, planned_ns;
    bool let_go, steps_down;

    uint32_t stopping; /* STOP is in the bundle that executes now: who is to order first */
    struct stop_vote {
        bool given;
        uint8_t signature[PROOF_SIGNATURE_SIZE];
    } votes[ROSTER_MEMBERS_MAX];

    struct buffer early;  /* messages of an instance that has not begun here */
    struct buffer replay; /* while it is restored: positions of node/'s own records */

    struct fellow *fellows; /* ROSTER_SEATS_MAX more whenever all are taken */
    uint32_t fellow_count, fellow_capacity;
    struct source source;
    bool awaited; /* by some of them */
    int64_t ask_ns;
    uint32_t asks_in_vain;
    uint64_t version_seen; /* of the roster, by the check */
    uint64_t learnt_bytes; /* since its last checkpoint */
};

/* The newest roster of a group that a node knows. */
struct known {
    uint32_t group;
    struct roster roster; /* version 0: none is believed yet */
    struct buffer chain;  /* the last STOPs with their signatures, where lies are masked; or else the followers */
    /* Of a group that the node has left, and may join again: its records and requests go on from these. */
    uint64_t next_position, next_number;
    uint32_t claim_count;
    struct claim {
        uint32_t node;
        uint8_t digest[SHA256_SIZE];
    } claims[2 * ROSTER_MEMBERS_MAX];
    uint64_t peer_versions[]; /* that each peer has said to know, at its place in node.peers */
};

struct rosters {
    struct known **known; /* rosters, ascending by group */
    uint32_t known_count, known_capacity;
    uint64_t known_changes;
    int64_t known_next_ns, known_note_ns; /* when they are told; when they are noted, INT64_MAX if they are */
    struct followers followers;           /* that belong to the known roster of the first group */
    uint64_t entered_index;               /* of a learner of the first group: see node_entered_index */
    bool removed;                         /* this node has no seat any more, and has stopped */
};

static inline struct succession *succession_of(const struct member *member)
{
    return member->parts[PART_succession];
}

static inline struct rosters *rosters_of(const struct node *node)
{
    return node->parts[PART_succession];
}

#endif
