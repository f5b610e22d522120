/* The state and the steps that are the same in Raft and in Paxos: roles and their timers, requests, reads and leases,
 * and what a restart finds out about the member's promises. Whatever depends on the shape of the log, or on who may be
 * elected, is the protocol's own.
 *
 * The protocol's struct begins with a struct consensus, so a pointer to one is a pointer to the other. The protocol
 * calls these functions, and acts on what they return. Only intake.h calls back.
 *
 * Words. The *term* is Raft's term or the round of Paxos' promised ballot. The *state* is the record of what the member
 * has promised: Raft's hard state, or Paxos' promise. peers.h explains marks and beats. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_CONSENSUS_INTERNAL_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_CONSENSUS_INTERNAL_H

#include "base/time.h"
#include "contract/protocol.h"
#include "protocol/consensus/shared/checkpoints.h"
#include "protocol/consensus/shared/consensus.h"
#include "protocol/consensus/shared/intake.h"
#include "protocol/consensus/shared/lease.h"
#include "protocol/consensus/shared/pacing.h"
#include "protocol/consensus/shared/refill.h"
#include "protocol/consensus/shared/untold_part.h"

enum {
    CONSENSUS_SLOT = 0,            /* all of the protocol's own is in the member's first slot of the contract */
    CONSENSUS_TIMER_ELECTION = 1,  /* follower, candidate: the deadline; recovering: ask again */
    CONSENSUS_TIMER_HEARTBEAT = 2, /* leader; Paxos' candidate: asks again who has not reported all */
    CONSENSUS_TIMER_READ = 3,      /* a read that the leader has not answered is asked anew */
};

struct consensus {
    const struct group_spec *spec;
    const struct leader_wire *wire;
    const uint64_t *term; /* the protocol keeps it */
    struct random random;
    struct peers peers;
    struct own_disk disk;
    struct election_timer timer;
    struct reads reads;
    struct lease lease;
    struct intake intake;
    struct checkpoints checkpoints;
    struct refill refill;
    uint64_t incarnation;
    int64_t now_ns; /* of the event under way */
    bool started, recovering;

    uint64_t state_sequence, state_position;
    bool state_dirty; /* it must be stored before anything that depends on it is sent */

    enum consensus_role role;
    uint32_t leader;  /* node that orders; 0: not known */
    int64_t heard_ns; /* last sign of life of the leader */

    /* follower */
    uint64_t beat_seen;
    bool beat_ack_due, ack_due;
    struct takeover takeover;

    struct {
        bool damaged, part_seen;
        bool adopted, given; /* where the part came from */
        bool begun;          /* something has followed the part */
        uint64_t position;   /* of the first record behind the part */
        struct untold_part untold;
    } restore;
};

/* ---- consensus.c ---- */

extern const struct timer_kind consensus_timers[];

/* For protocol.heap_size, if the protocol itself allocates `own_bytes`. */
size_t consensus_heap_bytes(const struct group_spec *spec, size_t own_bytes);
/* For protocol.scratch_max, if no message's struct is larger than `message_size`. */
size_t consensus_scratch_max(const struct group_spec *spec, uint32_t effects_max, size_t message_size);
/* `self` is cleared. */
void consensus_create(struct consensus *self, struct heap *heap, const struct group_spec *spec, uint64_t seed,
                      const struct intake_order *order, const uint64_t *term);
/* Does a bundle from a peer or a disk hold so many commands? An empty one counts as one. */
bool consensus_bundle_sound(struct span bytes, uint32_t count);
/* Who sent a message, and in which life. One that is not to be handled counts as PEER_FORMER. */
enum peer_life consensus_sender(struct consensus *self, const struct event *event, struct peer **peer,
                                struct effects *out);
/* EVENT_PEER. Returns the other member that it concerns, or NULL if nothing is left to do. */
struct peer *consensus_on_peer(struct consensus *self, const struct event *event);
/* A checkpoint is due. May it be written now? */
bool consensus_may_checkpoint(struct consensus *self, struct effects *out);
/* For protocol.status, without the indices and the time. */
struct member_status consensus_status(const struct consensus *self);
/* For protocol.progress, with a mark as the stored index. */
bool consensus_progress(const void *member, uint32_t place, struct member_progress *out);
/* For protocol.print: the beginning and the end of the line. */
void consensus_print_role(const struct consensus *self, struct text *out);
void consensus_print_end(const struct consensus *self, uint64_t checkpoint_mark, struct text *out);

/* ---- consensus_role.c ---- */

void consensus_set_role(struct consensus *self, enum consensus_role role, struct effects *out);
/* The election timer fired. True: the time to campaign has come. */
bool consensus_election_due(struct consensus *self, const struct event *event, struct effects *out);
/* A member that may not vote, that is being replaced, or whose disk hangs, would only be in the way. */
bool consensus_may_campaign(const struct consensus *self, int64_t now_ns);
/* Draws another election timeout, and arms the timer. */
void consensus_wait_anew(struct consensus *self, int64_t now_ns, struct effects *out);
/* The connection to the leader broke. */
void consensus_leader_lost(struct consensus *self, int64_t now_ns, struct effects *out);
/* A leader is alive as far as this member can tell (Ongaro's thesis, 4.2.3). */
bool consensus_leader_heard(const struct consensus *self, int64_t now_ns);
/* It was elected. `next` is the entry after its last. */
void consensus_lead(struct consensus *self, const struct event *event, uint64_t next, struct effects *out);
/* It is a follower from now on. True: it has led until now. */
bool consensus_follow(struct consensus *self, int64_t now_ns, struct effects *out);
/* Had this leader, whose last mark is `last`, better lead no more? With `leads_full`, a full disk is no reason. */
bool consensus_steps_down(struct consensus *self, uint64_t last, bool leads_full, int64_t now_ns, struct effects *out);
void consensus_heartbeat(struct consensus *self, int64_t now_ns, struct effects *out);
void consensus_arm_heartbeat(const struct consensus *self, int64_t now_ns, struct effects *out);

/* A message of the leader that it follows. */
static inline void consensus_hear_leader(struct consensus *self, uint64_t beat, int64_t now_ns)
{
    self->heard_ns = now_ns;
    election_timer_led(&self->timer, now_ns);
    if (beat > self->beat_seen) {
        self->beat_seen = beat;
        self->beat_ack_due = true;
    }
}

/* What it has heard of a former leader, and owes to it, does not hold for the next. */
static inline void consensus_forget_leader(struct consensus *self)
{
    self->beat_seen = 0;
    self->beat_ack_due = self->ack_due = false;
    self->takeover = (struct takeover){0};
}

/* ---- consensus_request.c ---- */

/* Any request but REQUEST_CALL. */
void consensus_on_request(struct consensus *self, const struct event *event, struct effects *out);
/* What is handed on to the leader, its answers, and LEASE_ACK. */
void consensus_on_leader_message(struct consensus *self, const struct event *event, struct effects *out);
/* LEASE. Returns the answer, which must wait until the state is stored, or NULL if there is none. */
struct effect_send *consensus_on_lease(struct consensus *self, const struct event *event, struct effects *out);
/* How many other members have stored this mark, as far as this one knows. */
uint32_t consensus_others_stored(const struct consensus *self, uint64_t mark);

/* ---- consensus_restore.c ---- */

/* The part of a checkpoint, which `owner` wrote with a state of that sequence and those flags. True: the promises in it
 * may be the member's own. With `by_name`, the owner alone decides that. */
bool consensus_restore_part(struct consensus *self, const struct event_restore *restore, uint32_t owner,
                            uint64_t sequence, uint8_t flags, bool by_name);
/* Before each RESTORE. True: it is the first behind the part, and shows that the part may have been adopted. */
bool consensus_restore_first(struct consensus *self, const struct event_restore *restore, uint16_t state_type);
/* A record of the state. False: it is older than the part. Otherwise its promises hold; but while
 * restore.untold.either is set, they hold only if they are the highest so far. */
bool consensus_restore_state(struct consensus *self, uint64_t sequence, uint8_t flags, uint64_t position);
/* The beginning of START. `keeps_log`: the part says that some of what it covers is still in the log. */
void consensus_start(struct consensus *self, const struct event *event, bool keeps_log);
/* Promises may be lost. The caller stores the state with CONSENSUS_AFTER_LOSS before any other record. */
void consensus_forget(struct consensus *self);
/* The end of START. */
void consensus_started(struct consensus *self, const struct event *event, struct effects *out);
void consensus_recover_ask(struct consensus *self, struct effects *out);
void consensus_doubt_no_more(struct consensus *self, const char *why, struct effects *out);

/* It has forgotten, or doubts: what it stores does not count. */
static inline bool consensus_refills(const struct consensus *self)
{
    return self->recovering || self->refill.doubts;
}

static inline bool consensus_abstains(const struct consensus *self)
{
    return self->recovering || refill_abstains(&self->refill);
}

/* It has forgotten, and votes for the only other member without comparing their logs (refill.h). */
static inline bool consensus_trusts_other(const struct consensus *self)
{
    return self->recovering && refill_trusts_other(&self->refill);
}

/* For the field `voter` of its answers to a leader. */
static inline uint8_t consensus_word(const struct consensus *self)
{
    return peers_word(!consensus_refills(self), self->disk.full);
}

/* The flags of the state that is stored, in a record or in a checkpoint. */
static inline uint8_t consensus_flags(const struct consensus *self)
{
    return (uint8_t)((self->recovering ? CONSENSUS_RECOVERING : 0) |
                     (lease_is_owed(&self->lease, self->now_ns) ? CONSENSUS_OWES_LEASE : 0));
}

/* Every event goes here first. False: it is nothing to the protocol. */
static inline bool consensus_begin_step(struct consensus *self, const struct event *event, struct effects *out)
{
    if (peers_detect(&self->peers, event, out))
        return false;
    self->now_ns = event->now_ns;
    self->timer.late_ns = event->late_ns;
    if (refill_step(&self->refill, event))
        consensus_doubt_no_more(self, "a member is missing: the last write counts as torn", out);
    return true;
}

#endif
