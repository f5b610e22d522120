/* What the part `settings` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_SETTINGS_SETTINGS_STATE_H
#define LOCKSTEP_FRONT_RESP_SETTINGS_SETTINGS_STATE_H

#include "front/resp/core/front_internal.h"

struct settings_state {
    struct cluster_settings *cluster_settings;                            /* settings/cluster_settings.h; may be NULL */
    enum { SCOPE_BY_BIRTH, SCOPE_ALL_GROUPS, SCOPE_DEFAULT_GROUP } scope; /* CONFIG database-scope */
    struct shared_settings heard, wished;                                 /* from `default`; by this node's options */
    uint64_t wished_places;                                               /* bits: the names that those used */
};

static inline struct settings_state *settings_of(const struct front *front)
{
    return front_state(front, FRONT_PART_settings);
}

#endif
