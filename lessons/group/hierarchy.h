/* A group with a coordinator, whose orders the workers execute: all that bully.h and ring_election.h have in common.
 *
 * A request goes to the coordinator as WORK, and from there as an ORDER to every member that it does not suspect. Who
 * has no coordinator, or suspects it, holds an election, which the highest of those who reach each other wins. The
 * winner takes an *epoch* above all that it has heard of, and says COORDINATOR again every election timeout, as the
 * coordinator of Garcia-Molina ("Elections in a distributed computing system", IEEE ToC 1982) keeps checking the
 * others.
 *
 * Intuition. No election asks a quorum, so each side of a partition has a coordinator. Epochs do not prevent that; they
 * tell which of two is the later one. A worker stores the highest that it has heard of and executes no order of a lower
 * one, and a coordinator that is told of a higher one gives up. Epochs are dealt out like cards, the n-th member owning
 * every n-th, so that two who know nothing of each other never take the same.
 *
 * Invariants. ELEC-1: an epoch has one coordinator, in one life. ELEC-2: no member executes an order of an older epoch
 * than one that it has obeyed, also after a restart. ELEC-3: once the detector is right, the highest member that is up
 * is everybody's coordinator.
 *
 * Limits. Orders are not stored or passed on: a worker misses those given while it is down or suspected, and those that
 * are fenced. A lost disk takes the fence with it. */
#ifndef LOCKSTEP_PROTOCOL_GROUP_HIERARCHY_H
#define LOCKSTEP_PROTOCOL_GROUP_HIERARCHY_H

#include "lessons/group/footing.h"

enum hierarchy_ablation {
    HIERARCHY_ORDERS_NOT_FENCED,  /* any order is executed */
    HIERARCHY_EPOCH_NOT_STORED,   /* a restart forgets it */
    HIERARCHY_OBEY_BEFORE_STORED, /* orders do not wait for the disk */
    HIERARCHY_EPOCHS_SHARED,      /* a winner takes the next number */
    HIERARCHY_SAID_ONCE,          /* COORDINATOR is not repeated */
    HIERARCHY_LOWER_FOLLOWED,     /* a member follows a lower one */
};

/* The record, and every message: the highest epoch that its sender knows, and whom it is about. */
#define HIERARCHY_EPOCH_FIELDS(FIELD, S) FIELD(S, U64, epoch)
#define HIERARCHY_WORD_FIELDS(FIELD, S) FIELD(S, U64, epoch) FIELD(S, NODE, node)
MESSAGE_STRUCT(hierarchy_epoch, HIERARCHY_EPOCH_FIELDS)
MESSAGE_STRUCT(hierarchy_word, HIERARCHY_WORD_FIELDS)

/* An election numbers its own messages from HIERARCHY_MESSAGES on. */
enum { HIERARCHY_COORDINATOR, HIERARCHY_FENCED, HIERARCHY_MESSAGES };
enum { HIERARCHY_TIMER_ELECTION, HIERARCHY_TIMER_REMIND };
enum { HIERARCHY_WORK, HIERARCHY_ORDER }; /* frames; their number is an epoch */

struct hierarchy {
    struct footing footing;
    const struct election *election;
    struct hierarchy_epoch stable;
    uint32_t coordinator; /* node, of that epoch; 0: none */
    bool electing;        /* its timer runs */
    bool outranked;       /* a higher member has taken this election over */
    uint64_t obeyed;      /* epoch of the last order that was executed in this life */
    uint64_t epoch_checked, obeyed_checked;
};

struct election {
    void (*begin)(struct hierarchy *self, struct effects *out);
    /* `about` is the place of the word's node. */
    void (*on_message)(struct hierarchy *self, uint16_t type, uint32_t about, uint64_t epoch, struct effects *out);
    void (*on_timeout)(struct hierarchy *self, struct effects *out);
};

/* ---- for elections ---- */

/* Says of the member at the place `about`, to the one at the place `to`. */
void hierarchy_say(const struct hierarchy *self, uint32_t to, uint16_t type, uint32_t about, struct effects *out);
/* A higher epoch ends the present coordinator's. */
void hierarchy_hear_of(struct hierarchy *self, uint64_t epoch, struct effects *out);
/* Is without a coordinator, and waits so many election timeouts for one. */
void hierarchy_wait(struct hierarchy *self, uint32_t timeouts, struct effects *out);
/* Becomes the coordinator of a new epoch, and tells nobody. */
void hierarchy_win(struct hierarchy *self, struct effects *out);
/* COORDINATOR to all that are not suspected. */
void hierarchy_proclaim(const struct hierarchy *self, struct effects *out);
/* The member at that place claims the epoch. False: it is not followed. */
bool hierarchy_follow(struct hierarchy *self, uint32_t place, uint64_t epoch, struct effects *out);

/* ---- for their tables ---- */

extern const struct field hierarchy_word_fields[2];
extern const struct message_type hierarchy_records[1];
extern const struct timer_kind hierarchy_timers[];
extern const char *const hierarchy_ablations[];

void *hierarchy_create(struct heap *heap, const struct group_spec *spec, uint64_t seed,
                       const struct election *election);
void hierarchy_step(void *self, const struct event *event, struct effects *out);
const char *hierarchy_check(void *self);
void hierarchy_status(const void *self, struct member_status *out);
void hierarchy_print(const void *self, struct text *out);
void hierarchy_canonical(const void *self, struct canon *out);

#define HIERARCHY_MESSAGE(name) MESSAGE_TYPE(name, hierarchy_word, hierarchy_word_fields)
#define HIERARCHY_MESSAGE_TYPES                                                                                        \
    [HIERARCHY_COORDINATOR] = HIERARCHY_MESSAGE("COORDINATOR"), [HIERARCHY_FENCED] = HIERARCHY_MESSAGE("FENCED")

#define HIERARCHY_PROTOCOL                                                                                             \
    FOOTING_PROTOCOL, .masks = MASKS_TIMING, .records = {hierarchy_records, 1}, .ablations = hierarchy_ablations,      \
                      .step = hierarchy_step, .check = hierarchy_check, .status = hierarchy_status,                    \
                      .print = hierarchy_print, .canonical = hierarchy_canonical

#endif
