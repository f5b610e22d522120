/* The rules of subscriptions that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_FRONT_LISTEN_LISTEN_RULES_H
#define LOCKSTEP_FRONT_LISTEN_LISTEN_RULES_H

#include "contract/rules.h"

/* A PUBLISH does not wait for earlier SUBSCRIBEs. */
#define SAFEGUARD_SUBSCRIBE_FIRST "listen:subscribe-overtaken"
/* A node that is cut off leaves its clients' caches as they are. */
#define SAFEGUARD_CACHES_DOUBTED "listen:caches-never-doubted"

#define LISTEN_RULES SAFEGUARD_SUBSCRIBE_FIRST, SAFEGUARD_CACHES_DOUBTED

#endif
