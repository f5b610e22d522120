/* The invariants of a CAN that span its members (can.h). */
#include "lessons/overlay/can.h"

static bool knows(const struct can *self, const struct can *other)
{
    for (const struct can_neighbour *at = self->neighbours; at < self->neighbours + self->neighbour_count; at++)
        if (at->node == other->overlay.node)
            return at->zones.count == other->zones.count &&
                   memcmp(at->zones.list, other->zones.list, at->zones.count * sizeof *at->zones.list) == 0;
    return false;
}

/* Returns what is wrong with the partition, and sets `other_wrong` to what else is. */
static const char *survey_member(const void *const *members, uint32_t count, const struct can *self,
                                 const char **other_wrong)
{
    uint32_t neighbours = 0, known = 0;
    for (uint32_t place = 0; place < count; place++) {
        const struct can *other = members[place];
        bool touches = false;
        for (uint32_t at = 0; other != NULL && other != self && at < other->zones.count; at++) {
            if (!can_zones_touch(self->dimensions, &self->zones, other->zones.list[at]))
                continue;
            touches = true;
            for (uint32_t own = 0; own < self->zones.count; own++)
                if (can_overlap(self->zones.list[own], other->zones.list[at]))
                    return "CAN-1 the zones of two members overlap";
        }
        neighbours += touches;
        known += touches && knows(self, other);
    }
    if (known != neighbours || neighbours != self->neighbour_count)
        *other_wrong = "CAN-2 a member's neighbours are not those whose zones border its own";
    for (uint32_t at = 0; at < self->overlay.item_count && *other_wrong == NULL; at++)
        if (!self->overlay.kind->owns(&self->overlay, self->overlay.items[at].key))
            *other_wrong = "CAN-3 a member holds a key that lies outside its zones";
    return NULL;
}

const char *can_survey(const void *const *members, uint32_t count)
{
    const char *other_wrong = NULL;
    uint64_t volume = 0;
    for (uint32_t place = 0; place < count; place++) {
        const struct can *self = members[place];
        if (self == NULL)
            continue;
        const char *wrong = self->zones.count == 0 ? "CAN-1 a member has no zone"
                                                   : survey_member(members, count, self, &other_wrong);
        if (wrong != NULL)
            return wrong;
        volume += can_zones_volume(&self->zones);
    }
    return volume != UINT64_C(1) << CAN_BITS ? "CAN-1 a part of the space belongs to nobody" : other_wrong;
}
