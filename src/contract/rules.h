/* Rules that the laboratory can switch off (ablations), to prove that it notices what then goes wrong.
 *
 * A rule is its name as `--break` takes it, "owner:rule". Whoever keeps a rule defines the name in a header of its own
 * folder, and lists it there in a table; a part of the node hands that table to the kernel (node/part.h). So a new rule
 * needs no bit and no line in a shared file. A specification lists the rules that are off. In production that list is
 * NULL, so asking costs one comparison, and a node refuses any other.
 *
 * The rules of a group's own protocol are bits of the specification's `ablations` instead (spec.h), because the
 * explorer and the simulator's faults switch them by number. */
#ifndef LOCKSTEP_CONTRACT_RULES_H
#define LOCKSTEP_CONTRACT_RULES_H

#include "contract/spec.h"

enum { RULES_OFF_MAX = 127 }; /* at the same time */

/* A list of rules ends with NULL. This one lives as long as the block or file in which it is written. */
#define RULE_LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

bool rules_search(const char *const *list, const char *rule);

/* The list may be NULL. */
static inline bool rules_include(const char *const *list, const char *rule)
{
    return list != NULL && rules_search(list, rule);
}

static inline bool rule_is_off(const struct group_spec *spec, const char *rule)
{
    return rules_include(spec->rules_off, rule);
}

/* Adds the rule unless the list has it. The name is borrowed. */
void rules_add(const char *list[RULES_OFF_MAX + 1], const char *rule);

/* Does the name begin with that owner and a colon? */
bool rule_has_owner(const char *rule, const char *owner);

#endif
