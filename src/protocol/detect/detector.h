/* What a failure detector is to the protocol that embeds it (Chandra and Toueg, "Unreliable failure detectors for
 * reliable distributed systems", JACM 1996): something to ask whether a member has crashed, which may be wrong.
 *
 * A protocol names its detector in `parts[DETECTOR_SLOT]` and nowhere else, so a copy of its table with another one
 * there is the same protocol over that detector. All members of a group have the same.
 *
 * A detector learns in either of two ways: by itself, from the member's events and with messages and timers of its own
 * (step); or from its embedder, who asks the others anyway and says when they answer (expect, answered). */
#ifndef LOCKSTEP_PROTOCOL_DETECT_DETECTOR_H
#define LOCKSTEP_PROTOCOL_DETECT_DETECTOR_H

#include "contract/protocol.h"

enum { DETECTOR_SLOT = 1 };

/* What the word of other members adds to one's own ears. */
enum evidence {
    EVIDENCE_NONE,    /* nothing: all is well, or nobody has said anything, or the detector does not ask */
    EVIDENCE_CUT_OFF, /* this member does not hear it, but others do: it lives, and the level may well be 0 */
    EVIDENCE_GONE,    /* it is suspected, and the others that this member hears miss it too */
};

struct suspicion {
    uint32_t level;       /* that it has crashed; 0 is trust, as in EFFECT_SUSPECT */
    uint64_t incarnation; /* the life that is meant; 0: none is known */
    int64_t timeout_ns;   /* silence that is borne */
    enum evidence evidence;
};

/* For who must talk to it directly: that it lives is of no use behind a cut. */
static inline bool suspicion_unreachable(struct suspicion suspicion)
{
    return suspicion.level > 0 || suspicion.evidence == EVIDENCE_CUT_OFF;
}

struct detector {
    struct part part; /* first: detector_of() */

    /* Its state is that many bytes, which the embedder takes from its heap and clears. The spec is borrowed.
     * `ablations`: bit n switches off the detector's n-th rule. */
    size_t (*size)(const struct group_spec *spec);
    void (*init)(void *self, const struct group_spec *spec, uint32_t ablations, uint64_t seed);
    /* Of another member. */
    struct suspicion (*suspicion)(const void *self, uint32_t place, int64_t now_ns);
    bool times_answers; /* it suspects a member for as long as the round trip to it exceeds D */

    /* Each of the following may be NULL. */

    /* Every event of the member, before its embedder sees it. Writes at most DETECTOR_EFFECTS_MAX effects. */
    void (*step)(void *self, const struct event *event, struct effects *out);
    /* From now on everybody is asked regularly; what went before means nothing. */
    void (*expect)(void *self, int64_t now_ns);
    void (*answered)(void *self, uint32_t place, int64_t now_ns);
    /* Takes the next member whose suspicion has changed in a step, so that nobody need ask about all; false: none is
     * left. An embedder need not call it. */
    bool (*changed)(void *self, uint32_t *place);
    void (*canonical)(const void *self, struct canon *out);
};

enum { DETECTOR_EFFECTS_MAX = 4, DETECTOR_SCRATCH_MAX = DETECTOR_EFFECTS_MAX * EFFECT_SCRATCH_SIZE_MAX };

/* All that can be embedded, ending with NULL. Static. One without `step` needs an embedder that asks. */
const struct detector *const *detector_registry(void);

/* The one whose part has that name, or NULL. */
const struct detector *detector_find(const char *name);

static inline const struct detector *detector_of(const struct protocol *protocol)
{
    return (const struct detector *)protocol->parts[DETECTOR_SLOT];
}

/* D, the allowance for delay (tuning.election_timeout_ns), in whole periods T (tuning.heartbeat_ns). */
static inline int64_t detector_allowance(const struct group_spec *spec)
{
    return (spec->tuning.election_timeout_ns - 1) / spec->tuning.heartbeat_ns + 1;
}

static inline bool detector_ablated(uint32_t ablations, unsigned rule)
{
    return (ablations >> rule & 1) != 0;
}

/* The place of the member of which the event says that it has lost its disk, and so may go on with any incarnation; or
 * -1. */
static inline int detector_anew(const struct group_spec *spec, const struct event *event)
{
    return event->kind == EVENT_PEER && event->peer.state == PEER_ANEW ? spec_member_place(spec, event->peer.node) : -1;
}

/* Is it a message or a timer of the detector's own? */
static inline bool detector_owns(const struct event *event)
{
    return (event->kind == EVENT_MESSAGE && event->message.slot == DETECTOR_SLOT) ||
           (event->kind == EVENT_TIMEOUT && event->timeout.slot == DETECTOR_SLOT);
}

#endif
