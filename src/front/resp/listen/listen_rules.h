/* The rules of subscriptions that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_FRONT_LISTEN_LISTEN_RULES_H
#define LOCKSTEP_FRONT_LISTEN_LISTEN_RULES_H

#include "contract/rules.h"

/* A PUBLISH does not wait for earlier SUBSCRIBEs. */
#define SAFEGUARD_SUBSCRIBE_FIRST "listen:subscribe-overtaken"

#define LISTEN_RULES SAFEGUARD_SUBSCRIBE_FIRST

#endif
