/* Rules of cold values that the laboratory can switch off (contract/rules.h). */
#ifndef LOCKSTEP_NODE_COLD_COLD_RULES_H
#define LOCKSTEP_NODE_COLD_COLD_RULES_H

#include "contract/rules.h"

/* A node goes on after it has failed to read a value. */
#define COLD_DAMAGE_SERVED "cold:damage-served"

#endif
