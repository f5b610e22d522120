/* CAN (Ratnasamy, Francis, Handley, Karp and Shenker, "A scalable content-addressable network", SIGCOMM 2001).
 *
 * A key is a point of a torus, which is divided into zones (can_zone.h), and belongs to the member that has its zone.
 * An errand goes to the neighbour whose zone is nearest to the point. A newcomer sends JOIN to a random point, and gets
 * the half of the zone that contains it. In each period a member tells its neighbours its zones and theirs, and greets
 * those that it hears of and should know.
 *
 * Takeover. When a neighbour falls silent, a member waits for a time that is proportional to its own volume, claims the
 * neighbour's zone, and tells that neighbour's neighbours. The smallest usually comes first, but several may claim at
 * once, and the owner may not be dead. So each claim has a version: how often the zone has changed hands, and then how
 * small the claimant was. Where claims overlap, the higher version wins, or else the lower node. A hole that nobody is
 * known to have owned, as after the failure of adjacent members, is claimed later and with the lowest version.
 *
 * Invariants, which hold when joins and failures have stopped.
 *   CAN-1   the zones partition the space, and every member has one. A member's own zones never overlap.
 *   CAN-2   a member's neighbours are exactly those whose zones share a face with its own, and it knows their zones.
 *   CAN-3   each key is at the member that has its point, and nowhere else. So a join moves exactly the keys of a half.
 *
 * Deviations. No background task reassigns zones. Instead, two halves merge when one member has both, and a member
 * with several zones gives a whole one to a newcomer. Keys have no copies, so they are lost with their owner. */
#ifndef LOCKSTEP_PROTOCOL_OVERLAY_CAN_H
#define LOCKSTEP_PROTOCOL_OVERLAY_CAN_H

#include "lessons/overlay/can_zone.h"
#include "lessons/overlay/overlay.h"

extern const struct protocol can_protocol;

enum { CAN_ZONES_MAX = 16, CAN_NEIGHBOURS_MAX = 64 }; /* of one member */

enum can_ablation { CAN_NO_VERSIONS = OVERLAY_KEYS_STAY + 1, CAN_NO_TAKEOVER, CAN_NEIGHBOURS_KEPT };

/* All list the sender's zones and its neighbours'. One that surprises its receiver gets a REPLY. Strangers that a
 * GREET or a REPLY mentions are not greeted, or else two stale claims could keep members greeting without end. */
enum can_message { CAN_UPDATE = OVERLAY_MESSAGES, CAN_GREET, CAN_REPLY, CAN_WELCOME, CAN_TAKEOVER, CAN_MESSAGES };

struct can_zones {
    uint32_t count;
    struct can_zone list[CAN_ZONES_MAX];
};

struct can_neighbour {
    uint32_t node, silence;
    struct can_zones zones;
    uint32_t other_count, others[CAN_NEIGHBOURS_MAX]; /* its own neighbours */
};

struct can {
    struct overlay overlay;
    uint32_t dimensions;
    uint32_t point;    /* at which it joins */
    uint32_t hole_age; /* periods for which a hole has been next to it */
    struct can_zones zones;
    uint32_t neighbour_count;
    struct can_neighbour neighbours[CAN_NEIGHBOURS_MAX];
};

/* Does the zone overlap one of those, or share a face with it? */
bool can_zones_touch(uint32_t dimensions, const struct can_zones *zones, struct can_zone zone);
uint64_t can_zones_volume(const struct can_zones *zones);

overlay_survey can_survey; /* in quadratic time */

#endif
