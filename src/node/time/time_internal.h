/* The state of the part that asks other nodes for the time. Private to time/. */
#ifndef LOCKSTEP_NODE_TIME_TIME_INTERNAL_H
#define LOCKSTEP_NODE_TIME_TIME_INTERNAL_H

#include "node/part.h"
#include "protocol/clock/ntp_filter.h"

enum { DISTANCE_SAMPLES = 4 };

/* The samples between which a clock's drift is measured. The middle one becomes the first when it is old enough. */
struct clock_line {
    struct ntp_sample first, middle, last;
    uint32_t count; /* of samples that lie on it, counted until there are enough */
};

struct peer_clock {
    int64_t clock_ahead_ns;               /* its wall clock, less the monotone one here */
    bool clock_new;                       /* it has greeted since the last turn */
    int64_t clock_ask_ns;                 /* when it is asked again */
    int64_t samples_ns[DISTANCE_SAMPLES]; /* the latest round trips */
    uint64_t count;                       /* of all that were measured */
    struct ntp_filter filter;             /* since it has greeted */
    struct clock_line line;
};

struct clocks {
    int64_t clock_ahead_ns; /* wall time less monotone time */
    int64_t clock_ask_ns;   /* when another's clock is to be asked for */
    int64_t started_ns;     /* no question of this start of the node is older */
    /* Of time_lead.c: */
    uint64_t changes_seen; /* node.clocks_changed, as far as it needs no look at the groups */
    int64_t lead_looked_ns, lead_again_ns;
};

struct member_clock {
    int64_t seen_ns;           /* the agreed time at the last check */
    uint64_t lead_next_number; /* behind the request that has stated a lead */
};

static inline struct member_clock *member_clock_of(const struct member *member)
{
    return member->parts[PART_time];
}

static inline struct clocks *clocks_of(const struct node *node)
{
    return node->parts[PART_time];
}

static inline struct peer_clock *peer_clock_of(const struct node *node, const struct peer *peer)
{
    return peer_part_state(node, peer, PART_time, sizeof(struct peer_clock));
}

static inline bool node_clock_is_told(const struct node *node, const struct peer *peer)
{
    return peer->id != 0 && peer_is_node(peer) && peer->connected && node_can(node)->join_cluster;
}

/* node_clock.c */
/* Sets reached_ns and behind_ns from the clocks of that member's group. */
void node_clock_bounds(const struct member *member, struct agreed *agreed);

/* time_lead.c */
void time_lead_turn(struct node *node);
/* node.clocks_changed has risen for a reading of another clock, which differs so much from the last one. */
void time_lead_clock_read(struct node *node, int64_t moved_ns);

/* clock_report.c */
/* The peer has answered the request of that time, with that reading of its wall clock. */
void node_clock_sample(struct node *node, struct peer *peer, int64_t asked_ns, int64_t wall_ns);

/* round_trip.c */
/* The peer has answered after that time. True: it seems far, and should be asked again at once to make sure. */
bool node_distance_note(struct node *node, struct peer *peer, int64_t took_ns);

#endif
