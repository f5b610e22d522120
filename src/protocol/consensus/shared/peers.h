/* The members of a group as one of them sees them, for protocols with a leader whom a majority follows: which life of
 * each it hears, who counts, who is suspected, and what a majority has reached. Whom a leader suspects, the protocol's
 * detector says (detect/detector.h).
 *
 * Words. A member's *place* is that in the specification's list. A *mark* is a number that rises along the protocol's
 * entries (Raft's index, Paxos' slot); `match` is the mark up to which a member has them on disk. A *beat* is a
 * leader's number for a round of confirmation, by heartbeats and by reads.
 *
 * Invariants. Only members that say that they are voters count, and one that restarted counts only when it has said so
 * again: its disk may be gone. A leader that a majority does not answer for a while is to step down, so that its
 * clients go elsewhere (Ongaro's thesis, 6.2). */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_PEERS_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_PEERS_H

#include "base/heap.h"
#include "contract/canon.h"
#include "contract/effect.h"
#include "contract/event.h"
#include "contract/spec.h"
#include "contract/text.h"
#include "protocol/consensus/shared/quorum.h"
#include "protocol/consensus/shared/thrift.h"
#include "protocol/detect/detector.h"

enum { PEERS_FLIGHTS_MAX = 4096 }; /* bound of tuning.append_inflight_max */

/* How the leader sends to a member (pacing.h). */
enum pace {
    PACE_PROBE,   /* what it has is not known: one question at a time */
    PACE_STREAM,  /* it is known up to `next`: messages follow each other without waiting */
    PACE_INSTALL, /* what it needs is gone: it has to adopt a checkpoint */
};

struct flight {
    uint64_t last; /* mark */
    uint64_t bytes;
};

struct peer {
    uint32_t node;
    uint64_t incarnation;  /* last one heard of; 0: none */
    bool incarnation_open; /* a new connection: the next message may bring any incarnation */
    bool granted;          /* a candidate's question: it said yes */
    bool in_doubt;         /* it has voted in this election, as one that doubts (refill.h) */
    bool recover_answered; /* it answered this member, which forgot what it promised */
    bool recover_unsure;   /* … but only as one that may have forgotten too (refill.h) */

    /* what a leader knows */
    bool voter; /* it counts: it said so itself, under this leader */
    bool full;  /* its disk has no room, as it said */
    bool heard; /* since the window of the quorum check began */
    bool suspected;
    uint64_t match;

    /* what it is sent (pacing.h) */
    enum pace pace;
    bool paused;        /* PROBE, INSTALL: a question is out */
    bool probe_records; /* PROBE: the question carried records */
    bool served;        /* in this TURN it gets a message that tells beat and commit mark */
    bool picked;        /* shares the message that is being gathered */
    bool told;          /* the commit mark must be told now: a client of its waits, or one of the group */
    uint64_t next;      /* the next entry to send: Raft's ordinal, Paxos' slot */
    uint64_t offered;   /* INSTALL: the mark of the checkpoint that it is taken to be fetching; 0: not noted yet */
    uint64_t lag;       /* at the last checkpoint, while it catches up after an INSTALL; else 0 */
    uint64_t commit_sent;                /* the commit mark in the last message to it */
    uint64_t checked_beat, checked_mark; /* heartbeat whose answer must report receipt of the mark; 0: none */
    struct flight *flights; /* ring of unanswered messages */
    uint32_t flight_first, flight_count;
    uint64_t flight_bytes;
    uint64_t sent_bytes; /* unanswered when records were last sent */
    int64_t sent_ns;     /* … and when that was */

    /* thrifty replication (thrift.h) */
    bool deferred, was_deferred; /* now, and at the end of the last period */
    uint8_t urgent_heartbeats;

    /* its reads (reads.h) */
    bool quick; /* it was among the majority that answered the last read's beat first */
    uint64_t read_gathered, read_flying; /* its READ, waiting for a beat or in one; 0: none */

    /* Forwarded numbers that this member took as leader, ever since it started (intake.h). */
    uint64_t taken_incarnation, taken_last;
    uint64_t refused_last;
    uint64_t beyond_bytes; /* taken while the window was full, since a bundle of its last found room */
};

struct peers {
    struct peer *list; /* by place, the own one included */
    uint32_t *others;  /* nodes of the other members */
    uint32_t *pick;    /* scratch: receivers that are gathered for one message */
    uint32_t self_node, self_place, count, majority;
    uint32_t flight_max;
    struct quorum match_quorum, beat_quorum; /* members that do not count have 0 */
    struct quorum lease_quorum;              /* until when the leader counts on each member's promise (lease.h) */
    uint64_t beat;
    bool beat_due, heartbeat_due, told_due;
    bool commit_due; /* what a majority has on disk may have risen */
    int64_t window_end_ns;
    uint64_t unsent; /* the first entry that no follower has been sent */
    struct thrift thrift;
    const struct detector *detector;
    void *detector_state;
};

/* Bytes of the heap that peers_create takes. */
size_t peers_bytes(const struct group_spec *spec);

void peers_create(struct peers *peers, struct heap *heap, const struct group_spec *spec, uint64_t seed);

/* Every event goes here first. True: it was the detector's own, and is nothing to the protocol. */
static inline bool peers_detect(struct peers *peers, const struct event *event, struct effects *out)
{
    if (peers->detector->step == NULL)
        return false;
    peers->detector->step(peers->detector_state, event, out);
    return detector_owns(event);
}

/* The member with this node id, or NULL. */
struct peer *peers_find(const struct peers *peers, uint32_t node);

enum peer_life { PEER_SAME, PEER_RESTARTED, PEER_FORMER };

/* Keeps account of the sender's incarnation: the same life as before (or the first), a new one, or a former one whose
 * messages are to be dropped. */
enum peer_life peers_life(struct peer *peer, uint64_t incarnation);

/* The silence of the others counts from `since_ns`, when their first answers are due. */
void peers_expect(struct peers *peers, int64_t since_ns, int64_t timeout_ns);

/* This member leads from now on, and knows nothing of the others; `next` is the entry after its last. */
void peers_lead(struct peers *peers, uint64_t next, int64_t since_ns, int64_t timeout_ns);

/* It leads no more: nobody is suspected by it. */
void peers_unlead(struct peers *peers, struct effects *out);

/* The heartbeat timer fired: has a majority been silent for a whole timeout? Else the detector is asked, and a
 * heartbeat is due. */
bool peers_alone(struct peers *peers, int64_t now_ns, int64_t timeout_ns);
void peers_heartbeat(struct peers *peers, int64_t now_ns, struct effects *out);

/* A sign of life from the member with this node id, which is one. */
struct peer *peers_heard(struct peers *peers, uint32_t node, int64_t now_ns, struct effects *out);

/* The member has this on disk; it counts if the member does. */
void peers_match(struct peers *peers, struct peer *peer, uint64_t match);

void peers_voter(struct peers *peers, struct peer *peer, bool voter);

/* What a member tells its leader of itself, in the field `voter` of its messages: 0 when it does not count, else 1, and
 * 2 more without room on its disk. (Who knows nothing of room asks only whether it is 0.) */
static inline uint8_t peers_word(bool voter, bool full)
{
    return voter ? (full ? 3 : 1) : 0;
}
void peers_take_word(struct peers *peers, struct peer *peer, uint8_t word);

/* Whose disks keep a leader from ordering more. */
struct peers_room {
    uint32_t full_node; /* no majority could store it; this is one of the members without room. 0: a majority could */
    bool elsewhere;     /* … but this leader not, so another one had better lead */
};
struct peers_room peers_room(const struct peers *peers, bool own_full);

/* Is there a member with room that has all up to `last`, so that it can be elected? */
bool peers_have_heir(const struct peers *peers, uint64_t last);

/* A new life of a member, for a leader: until it says so, it has nothing, and does not count. */
void peers_restarted(struct peers *peers, struct peer *peer, uint64_t next);

/* A voter has answered this beat, which the leader did begin. */
void peers_beat(struct peers *peers, const struct peer *peer, uint64_t beat);

/* What this node asked for is committed: the member with this node id is to hear of it in this turn, for its client waits.
 * When it is no member's, a client of the group waits, which compares what several members answer: all are to hear of
 * it. 0 and the own node need no word. */
void peers_tell(struct peers *peers, uint32_t origin);

/* The highest mark and beat that a majority has reached. */
static inline uint64_t peers_matched(const struct peers *peers)
{
    return quorum_reached(&peers->match_quorum, peers->majority);
}

static inline uint64_t peers_beaten(const struct peers *peers)
{
    return quorum_reached(&peers->beat_quorum, peers->majority);
}

/* For contract/canon.h: lives of the others, and the numbers that were taken from them; */
void peers_canonical(const struct peers *peers, struct canon *out);
/* … and what a leader knows, but for `next`, which only the protocol can tell. */
void peers_canonical_leader(const struct peers *peers, struct canon *out);

/* match=1:7,2?:0,3!:5: what each member has; ? is for those that do not count, ! for those without room. */
void peers_print(const struct peers *peers, struct text *out);

#endif
