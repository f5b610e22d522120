/* The rules of the cluster's settings that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_FRONT_SETTINGS_SETTINGS_RULES_H
#define LOCKSTEP_FRONT_SETTINGS_SETTINGS_RULES_H

/* A node that joins, or comes back with an empty disk, gives the cluster its options. */
#define SETTINGS_NEWCOMER_DECIDES "settings:newcomer-decides"

#endif
