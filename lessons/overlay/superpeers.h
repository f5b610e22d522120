/* Superpeers (Yang and Garcia-Molina, "Designing a super-peer network", ICDE 2003).
 *
 * A key stays at the peer where it was put. Each weak peer attaches to one superpeer, and sends it the list of its keys
 * in every period. The superpeers form a flat overlay in which all know each other. A search goes to the peer's
 * superpeer, which passes it to a holder that its index names, or else to all other superpeers. So it takes at most
 * three hops, but a message for each superpeer, and only silence says that nobody has the key.
 *
 * A full superpeer sends a newcomer on to one that has room. If it knows none, it promotes the peer that has been with
 * it longest. A superpeer without peers steps down if an earlier one has room. A peer whose superpeer falls silent
 * attaches to another one, which thereby indexes its keys.
 *
 * Invariants, which hold when joins and failures have stopped.
 *   SP-1   each weak peer is attached to a live superpeer.
 *   SP-2   a superpeer's index has exactly the keys of the peers that are attached to it.
 *   SP-3   each superpeer knows exactly the other superpeers, and never has more peers than its capacity.
 *
 * Deviations. A cluster has one superpeer, not a redundant pair. */
#ifndef LOCKSTEP_PROTOCOL_OVERLAY_SUPERPEERS_H
#define LOCKSTEP_PROTOCOL_OVERLAY_SUPERPEERS_H

#include "lessons/overlay/overlay.h"

extern const struct protocol superpeers_protocol;

enum { SUPERPEERS_CAPACITY_MAX = 128, SUPERPEERS_FELLOWS_MAX = 512 };

enum superpeers_ablation { SUPERPEERS_NO_REATTACH, SUPERPEERS_INDEX_KEPT, SUPERPEERS_INDEX_ONCE };

enum superpeers_message {
    SUPERPEERS_ATTACH = OVERLAY_MESSAGES,
    SUPERPEERS_ACCEPT,
    SUPERPEERS_REDIRECT,
    SUPERPEERS_PROMOTE,
    SUPERPEERS_HELLO,
    SUPERPEERS_MESSAGES
};

/* Another superpeer. */
struct superpeers_fellow {
    uint32_t node, load, silence;
};

/* A weak peer in an index. */
struct superpeers_entry {
    uint32_t node, silence, key_count, keys[OVERLAY_KEYS_MAX];
};

struct superpeers {
    struct overlay overlay;
    uint32_t capacity;
    uint32_t superpeer; /* its own node if it is one; 0: it has none */
    uint32_t spare;     /* the superpeer to try when that one fails */
    uint32_t silence;   /* periods without a word from its superpeer; of a superpeer, those without peers */
    uint32_t redirects; /* that it has followed in this period */
    uint32_t fellow_count, entry_count;
    struct superpeers_fellow fellows[SUPERPEERS_FELLOWS_MAX];
    struct superpeers_entry index[SUPERPEERS_CAPACITY_MAX]; /* in the order of attachment */
};

overlay_survey superpeers_survey;

#endif
