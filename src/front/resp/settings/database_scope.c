/* CONFIG database-scope: whether commands over a whole database also concern the groups with a prefix. */
#include "front/resp/settings/settings_state.h"
#include "service/kv/tx/tx_words.h"

/* The level at which a cluster began is its only record that its programs may count on FLUSHALL sparing the other
 * groups. Only its operator may end that. */
bool front_covers_all_groups(const struct front *front)
{
    return settings_of(front)->scope == SCOPE_BY_BIRTH ? node_birth_level(front->node) >= LEVEL_TYPES
                                                       : settings_of(front)->scope == SCOPE_ALL_GROUPS;
}

/* The scope `default-group` leaves them out, but never the shards. */
bool front_covers_prefix_groups(const struct front *front, uint16_t op)
{
    return !tx_is_over_database(op) || op >= OP_TYPES_FIRST || front_covers_all_groups(front);
}
