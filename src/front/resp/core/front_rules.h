/* Whether the laboratory has switched off a rule that a front keeps (contract/rules.h). */
#ifndef LOCKSTEP_FRONT_FRONT_RULES_H
#define LOCKSTEP_FRONT_FRONT_RULES_H

#include "contract/rules.h"
#include "front/resp/core/front_internal.h"

static inline bool front_rule_is_off(const struct front *front, const char *rule)
{
    struct node_group_status status;
    return node_group_status(front->node, 0, &status) && rule_is_off(status.spec, rule);
}

#endif
