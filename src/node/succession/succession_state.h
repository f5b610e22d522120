/* What members and nodes keep for changes of members. Private to succession/. */
#ifndef LOCKSTEP_NODE_SUCCESSION_SUCCESSION_STATE_H
#define LOCKSTEP_NODE_SUCCESSION_SUCCESSION_STATE_H

#include "node/part.h"

enum { TRAIL_HOLDS_MAX = 32 };

struct trail_hold {
    uint64_t after, read_to;
    int64_t until_ns;
    uint32_t shard;   /* not 0: the reader is that new shard on this node */
    bool is_optional; /* a checkpoint would serve the reader too */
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
    uint64_t log_bytes; /* of the whole log, when that was decided */
};

/* Replicated, like the sessions. */
struct plan {
    struct roster roster;               /* version 0: there is none */
    uint64_t index;                     /* at which it was made */
    uint64_t ready[ROSTER_MEMBERS_MAX]; /* of each planned member, the start in which it was filled; or 0 */
    uint32_t asked_k;                   /* the k from before the balancer lowered it; 0: the roster's is as asked */
};

/* Another node, to one that is filled by it or fills it. */
struct fellow {
    uint32_t node;
    bool waits;            /* for what follows */
    bool follows;          /* it had no seat when it asked last */
    uint32_t suspended_in; /* the instance in which it has said SAY_SUSPENDED; 0: none */
    uint64_t after;
    int64_t cold_ns;   /* when the log may be read from the disk for it; 0: it does not wait for that */
    bool awaits_fetch; /* it has had its turn, and the disk is reading in the background */
    struct gathering { /* of its next batch, over several reads from the disk */
        struct buffer bytes;
        uint64_t last_index;
        int64_t until_ns;
    } gathering;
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
    uint32_t parent;       /* in the tree, when it asked last */
    uint64_t progress;     /* the most that a source which is being filled has told */
};

/* When a follower's copy was current (follower_lag.c). Times are 0 where there is none. */
struct currency {
    int64_t as_of_ns;
    uint64_t next_index; /* once it has reached this, */
    int64_t next_ns;     /* that is the time */
};

/* The reads of a follower (learner_read.c). */
enum { READ_QUESTIONS_MAX = 8 };
struct learner_reads {
    uint64_t end; /* behind the numbers that it was handed */
    int64_t again_ns;
    int64_t bound_again_ns; /* see member_asks_for_bound */
    uint32_t orderer;       /* when it asked last */
    uint32_t count;
    struct read_question {
        uint64_t turn, end;
        bool is_answered;
        uint64_t index;
        int64_t time_ns;
    } questions[READ_QUESTIONS_MAX];
};

/* Whose question a read of this node stands for. */
struct read_asker {
    uint64_t cookie, start, turn;
    uint32_t node, group;
};

struct succession {
    struct plan plan;
    struct trail trail;
    int64_t next_ns; /* of its next turn */
    int64_t say_ns, planned_ns;
    uint64_t ready_end; /* the number behind the last READY that was queued behind overdue requests */
    bool let_go, steps_down;
    int64_t give_up_ns; /* when a member that leaves and lags stops waiting to catch up; 0: it does not lag */
    bool began_alone;   /* in a cluster of one, whose start has refused every loss that was not accepted */
    bool is_founding;   /* its state is not yet in a checkpoint (instance_alone.c) */

    bool members_are_guessed; /* its specification was made while member_lacks_founders held */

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
    bool is_given_up; /* it has left this replica's share, and is to be dropped */
    uint32_t site_holders[ROSTER_MEMBERS_MAX], site_holder_count; /* see member_set_site_holders */
    struct currency currency;
    struct learner_reads reads;
    bool awaited, awaited_by_seat; /* by some fellows; by one that is no follower */
    int64_t cold_ns;               /* the earliest of its fellows' */
    uint64_t still_index;          /* of the state when a learner last wanted a checkpoint, */
    int64_t still_ns;              /* and when one first did so at that index */
    int64_t ask_ns;
    uint32_t asks_in_vain;
    bool wants_own_keys;   /* its last question was for a checkpoint without the keys of other shards */
    uint64_t unfit_bytes;  /* of a checkpoint that it had no room for; 0: none */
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

/* What a walk through all groups needs is not in struct known, which is large. */
struct known_entry {
    uint32_t group;
    bool untold;    /* some peer may have to be told its roster, */
    int64_t due_ns; /* but with followers not before this */
    struct known *known;
};

struct peer_rosters {
    uint64_t incarnation; /* that has said what `peer_versions` have of it */
    bool hears_all;       /* as it was when rosters were last told */
    int64_t compares_ns;  /* until then it is expected to send its digests */
};

/* What first_young_place (learner.c) has found, and when. */
struct young_shards {
    uint64_t turn, version;
    uint32_t member_count, place;
};

/* The shards that a replica is to copy, beside those that it hosts already (replica_share.c). */
struct share {
    uint32_t *groups;
    uint32_t count, capacity;
};

struct rosters {
    struct known_entry *known; /* ascending by group */
    uint32_t dropped_seen;     /* how many groups had been dropped when their rosters were last forgotten */
    uint32_t known_count, known_capacity;
    uint64_t known_changes;
    int64_t known_next_ns, known_note_ns; /* when they are told; when they are noted, INT64_MAX if they are */
    struct followers followers;           /* that belong to the known roster of the first group */
    uint64_t entered_index;               /* of a learner of the first group: see node_entered_index */
    int64_t fed_since_ns;                 /* when this replica first asked a source; 0: it has not */
    int64_t cold_ns;                      /* the next time that a follower can be given for a read from the disk */
    uint64_t cold_turn;                   /* of the last such read */
    struct read_asker *askers;            /* a ring; NULL until the first question */
    uint64_t asker_count;
    struct young_shards young;
    struct share share;
    bool removed; /* this node has no seat any more, and has stopped */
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
