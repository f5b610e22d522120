/* What a protocol is to the rest of the system: one table of functions and declared properties.
 *
 * A core (protocol or service) makes no system call, has no writable global, reads no clock, uses no floating point
 * (protocols), allocates only from the heap that it was given, and never iterates in pointer order. Every random draw
 * comes from a generator in its state. A test looks at its symbols. */
#ifndef LOCKSTEP_CONTRACT_PROTOCOL_H
#define LOCKSTEP_CONTRACT_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/heap.h"
#include "contract/canon.h"
#include "contract/effect.h"
#include "contract/event.h"
#include "contract/message.h"
#include "contract/spec.h"
#include "contract/traits.h"

struct text; /* contract/text.h */

/* In which order members deliver. Causal order includes FIFO order. Total order only says that all members deliver in
 * the same order, so it can be combined with either. */
enum order { ORDER_NONE, ORDER_FIFO, ORDER_CAUSAL, ORDER_TOTAL, ORDER_FIFO_TOTAL, ORDER_CAUSAL_TOTAL };
enum failure_model { MASKS_NOTHING, MASKS_CRASH, MASKS_OMISSION, MASKS_TIMING, MASKS_VALUE, MASKS_ARBITRARY };
enum members_for_k { MEMBERS_ANY, MEMBERS_K_PLUS_1, MEMBERS_2K_PLUS_1, MEMBERS_3K_PLUS_1 };
enum maturity { MATURITY_LAB, MATURITY_PRODUCTION };

const char *order_name(enum order order);
const char *failure_model_name(enum failure_model model);
const char *members_for_k_name(enum members_for_k members);
const char *maturity_name(enum maturity maturity);

/* What a member says of itself, for status pages and people. */
struct member_status {
    const char *role; /* "leader", "follower", … */
    uint64_t term;    /* term, view, epoch; 0 where there is none */
    uint32_t orderer; /* node, 0: nobody known */
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t last_index;
    int64_t time_ns; /* agreed time of what was applied last; 0 where there is none */
    bool voter; /* false: it does not count (amnesiac, damaged, not yet filled) */
    bool doubts; /* a voter that is asking the others what its last write held */
};

/* Of another member, as the one that orders sees it; or as one sees it that does not count yet, because it forgot. */
struct member_progress {
    uint32_t node;
    uint64_t stored_index;
    uint32_t suspicion;
    bool awaited; /* it has not yet told the one that forgot what that needs to know */
};

/* A kind of timer that members arm: what people, traces and the explorer call it. */
struct timer_kind {
    const char *name;
    uint16_t number; /* its `name` in EFFECT_ARM */
    bool by_place;   /* its key is the place of a member */
};

/* What a protocol embeds: a reliable channel, a failure detector. A part numbers its messages and timers by itself; the
 * slot that its embedder gives it keeps them apart from all others, and the embedder passes on the events of that slot.
 * People tell them apart by their names, which differ within a protocol. A part stores no records. */
struct part {
    const char *name;
    struct message_table messages;
    const struct timer_kind *timers; /* ends with one that has no name; NULL: none */
};

enum { PROTOCOL_SLOTS = 4 }; /* slot 0 is the protocol's own */

struct protocol {
    const char *name;
    const char *question; /* the folder: "consensus" */
    const char *summary;  /* one sentence */
    enum order order;     /* for people; the node goes by `traits` */
    bool atomic;
    bool durable;
    bool rests; /* an idle group may do without steps: it knows PEER_RESTED, and `progress` tells what others have */
    uint32_t heartbeat_answers; /* if it rests: a bit for each type of message that answers a heartbeat */
    enum failure_model masks;
    enum members_for_k members_for_k;
    uint32_t members_max; /* 0: it has no bound of its own */
    enum maturity maturity;
    struct traits traits;

    struct message_table messages; /* of slot 0; protocol_message() knows all */
    struct message_table records;
    const struct timer_kind *timers; /* of slot 0; ends with one that has no name. protocol_timer_at() knows all */
    const struct part *parts[PROTOCOL_SLOTS]; /* by slot; NULL: none */
    const char *const *ablations; /* names, in the order of their bits; ends with NULL */

    const char *const *settings; /* the names that it takes (settings.h); ends with NULL. NULL: none */
    /* Do the values of the settings, given or left out, suit the rest of the specification? If not, it adds a sentence
     * to `why`. Members are made only of specifications that have passed. May be NULL. */
    bool (*check_settings)(const struct group_spec *spec, struct text *why);

    /* Bytes of heap that a member needs: a function of the specification alone. */
    size_t (*heap_size)(const struct group_spec *spec);
    /* Most effects and scratch bytes that one step can write. */
    uint32_t (*effects_max)(const struct group_spec *spec);
    size_t (*scratch_max)(const struct group_spec *spec);
    /* A new member on that heap; the spec is borrowed for its life. */
    void *(*create)(struct heap *heap, const struct group_spec *spec, uint64_t seed);
    void (*step)(void *self, const struct event *event, struct effects *out);
    /* True when this message could tell the member nothing that it needs: then node/ drops it rather than check its
     * signature. So the message is not proven yet. May be NULL. */
    bool (*needless)(const void *self, const struct event_message *message);
    /* Invariants of the state, and of the step from the one that check() saw last. NULL when they hold, else a literal
     * that begins with the tag of the one that does not: "RAFT-6 the term fell". */
    const char *(*check)(void *self);
    void (*status)(const void *self, struct member_status *out);
    /* The place-th other member; false when there is none or the member does not know. May be NULL unless the
     * protocol rests. */
    bool (*progress)(const void *self, uint32_t place, struct member_progress *out);
    /* For a group that has lost its quorum, between RESTORE and START: what the log holds behind the checkpoint,
     * decided or not, in order and up to the first hole. Each call moves `cursor`, at first 0, and sets `record` and
     * `time_ns` of the next, and `tag` to the term in which it was accepted; false at the end. May be NULL. */
    bool (*undelivered)(const void *self, uint64_t *cursor, struct effect_deliver *next);
    /* The state in one line for people: words "name=value" separated by blanks, what tells most first. */
    void (*print)(const void *self, struct text *out);
    /* The canonical state, for the explorer. */
    void (*canonical)(const void *self, struct canon *out);
};

/* Do its deliveries keep that order? One log keeps every order. */
bool protocol_keeps_order(const struct protocol *protocol, enum order wanted);

/* Does it replicate one log by quorums, as Raft, Paxos and PBFT do? Only such a group can change its members, be backed
 * up, or have a service that calls other groups. */
static inline bool protocol_is_consensus(const struct protocol *protocol)
{
    return protocol->traits.one_log && protocol->traits.quorum != NULL;
}

/* The largest k that so many members can mask. */
uint32_t protocol_faults_masked(const struct protocol *protocol, uint32_t members);

/* The message of that slot and type, or NULL: none is declared. Both numbers may come from anywhere. */
static inline const struct message_type *protocol_message(const struct protocol *protocol, uint8_t slot, uint16_t type)
{
    if (slot == 0)
        return message_type_of(&protocol->messages, type);
    if (slot >= PROTOCOL_SLOTS || protocol->parts[slot] == NULL)
        return NULL;
    return message_type_of(&protocol->parts[slot]->messages, type);
}

struct declared_message {
    uint8_t slot;
    uint16_t type;
    const struct message_type *layout;
};

/* The place-th of all its messages, slot after slot; false behind the last. */
bool protocol_message_at(const struct protocol *protocol, uint32_t place, struct declared_message *out);
/* The one of that name; false: there is none. */
bool protocol_message_named(const struct protocol *protocol, struct span name, struct declared_message *out);

/* The place-th of all its timers, slot after slot; NULL behind the last. */
const struct timer_kind *protocol_timer_at(const struct protocol *protocol, uint32_t place);
/* The place of the timer with that slot and number, or -1: none is declared. */
int protocol_timer_place(const struct protocol *protocol, uint8_t slot, uint16_t number);

#endif
