/* Forwarding pointers with chain reduction (Tanenbaum and van Steen, section 5.2.1).
 *
 * An entity that moves leaves a *pointer* to its next member. Each member's client has a *reference*, which at first
 * names the home. INVOKE follows the reference and then the pointers, and the holder answers the caller directly. With
 * `shortcut=caller` the caller then keeps the holder as its reference. With `shortcut=path` the pointers on the way
 * get a SHORTCUT too. Both carry the entity's version, and only a higher version replaces a lower one.
 *
 * A member lists who refers to it, before it tells them its address. They send RELEASE when they refer elsewhere, and a
 * pointer whose list is empty is removed. The home's pointer is never removed.
 *
 * A chain breaks if one member on it is down. With `fallback=yes` each new holder sends REGISTER to the home, and every
 * other attempt of a caller begins there.
 *
 * Invariants.
 *   FP-1   versions rise along a chain, so it has no cycle and ends at the entity.
 *   FP-2   after a lookup, the caller's reference is at least as recent as the answer.
 *   FP-3   a pointer is removed only when nothing refers to it.
 *
 * Deviations. References are listed and not counted, because a message may arrive twice. RELEASE is sent once, so its
 * loss leaves a pointer that nobody needs. A member has at most one pointer for each entity. */
#ifndef LOCKSTEP_PROTOCOL_NAME_FORWARDING_POINTERS_H
#define LOCKSTEP_PROTOCOL_NAME_FORWARDING_POINTERS_H

#include "lessons/name/locating.h"

extern const struct protocol forwarding_pointers_protocol;

enum pointers_ablation { POINTERS_REMOVES_EARLY = LOCATING_ABLATIONS, POINTERS_ANSWER_FORGOTTEN };
enum pointers_shortcut { SHORTCUT_NONE, SHORTCUT_CALLER, SHORTCUT_PATH };
enum referrer { BY_POINTER, BY_REFERENCE, REFERRERS };

struct pointers_settings {
    int64_t shortcut, fallback;
};

/* The pointer of an entity is its stay. */
struct forwarding_pointers {
    struct locating base;
    struct {
        struct stay stays[LOCATING_ENTITIES];
        struct reference {
            uint64_t version, address;
        } references[LOCATING_ENTITIES];
        /* The version with which a member was last told this address; 0: it is not listed. */
        uint64_t listed[LOCATING_ENTITIES][REFERRERS][CLERK_MEMBERS_MAX];
    } kept;
    struct pointers_settings settings;
    uint64_t answered[LOCATING_ENTITIES]; /* the version of the last answer, for check() */
};

#endif
