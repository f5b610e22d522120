/* Which kinds of groups and nodes have which capabilities (capabilities.h). */
#include "node/capabilities.h"

const struct group_capabilities *protocol_can(const struct protocol *protocol)
{
    static const struct group_capabilities byzantine = {0};
    static const struct group_capabilities others = {.trust_one_node = true,
                                                     .rely_on_leader = true,
                                                     .checkpoint_alone = true,
                                                     .serve_outsiders = true,
                                                     .admit_at_one_node = true};
    return protocol->masks == MASKS_ARBITRARY ? &byzantine : &others;
}

const struct node_capabilities *node_capabilities_for(const struct group_spec *first)
{
    static const struct node_capabilities gateway = {0};
    static const struct node_capabilities server = {.keep_data = true,
                                                    .join_cluster = true,
                                                    .change_cluster = true,
                                                    .see_levels = true,
                                                    .see_progress = true,
                                                    .trust_one_member = true};
    return first->served_by != NULL ? &gateway : &server;
}
