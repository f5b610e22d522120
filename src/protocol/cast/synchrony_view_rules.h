/* The rules of the views that carry topics that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_PROTOCOL_CAST_SYNCHRONY_VIEW_RULES_H
#define LOCKSTEP_PROTOCOL_CAST_SYNCHRONY_VIEW_RULES_H

#include "contract/rules.h"

/* A node that comes back pushes a healthy one out. */
#define SAFEGUARD_WHOLE_COMPANY "topics:returner-splits-view"
/* A node that was paused excludes one that noticed it. */
#define SAFEGUARD_SLEEPER_WAITS "topics:sleeper-blames-others"

#define SYNCHRONY_VIEW_RULES SAFEGUARD_WHOLE_COMPANY, SAFEGUARD_SLEEPER_WAITS

#endif
