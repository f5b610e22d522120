/* The setting `sites`: which members are near each other. It has one letter for each member, in the order of their
 * places, and members with the same letter share a site, such as a local network: "aabbab". */
#ifndef LOCKSTEP_PROTOCOL_CAST_SITES_H
#define LOCKSTEP_PROTOCOL_CAST_SITES_H

#include "contract/settings.h"
#include "contract/spec.h"
#include "contract/text.h"

enum { SITES_MEMBERS_MAX = 64 };

/* The letters, borrowed from the specification. There are none if the setting is not given. */
static inline struct span sites_of(const struct group_spec *spec)
{
    struct span sites;
    return settings_find(spec->settings, "sites", &sites) ? sites : (struct span){0};
}

/* Without the setting, all places share one. */
static inline bool sites_shared(struct span sites, uint32_t place, uint32_t other)
{
    return sites.size == 0 || sites.data[place] == sites.data[other];
}

/* As protocol.check_settings. */
static inline bool sites_check(const struct group_spec *spec, struct text *why)
{
    struct span sites = sites_of(spec);
    bool sound = sites.size == 0 || (sites.size == spec->member_count && sites.size <= SITES_MEMBERS_MAX);
    for (size_t i = 0; i < sites.size; i++)
        sound &= sites.data[i] >= 'a' && sites.data[i] <= 'z';
    if (!sound)
        text_add(why,
                 "sites must have one letter from a to z for each member, as in aabb, and there may be 64 members");
    return sound;
}

#endif
