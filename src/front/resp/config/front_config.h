/* The families of parameters (settings/parameters.h) that only CONFIG uses. */
#ifndef LOCKSTEP_FRONT_FRONT_CONFIG_H
#define LOCKSTEP_FRONT_FRONT_CONFIG_H

#include "front/resp/settings/parameters.h"

extern const struct config_family config_own;   /* of this front */
extern const struct config_family config_tls;   /* the host's that change together: front_tls.h */
extern const struct config_family config_idle;  /* Redis' that are taken, and change nothing here */
extern const struct config_family config_fixed; /* Redis' that have one value here */

/* For front_config_is_valid. */
bool front_config_check(const struct front_call *call);
/* Does that CONFIG GET name a replicated setting? */
bool front_config_asks_shared(const struct front_call *call);

#endif
