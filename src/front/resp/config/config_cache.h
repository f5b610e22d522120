/* A cache keeps all its data in memory. So data that has outgrown the memory must not become one, which would evict
 * most of it at once. */
#ifndef LOCKSTEP_FRONT_RESP_CONFIG_CONFIG_CACHE_H
#define LOCKSTEP_FRONT_RESP_CONFIG_CONFIG_CACHE_H

#include "front/resp/settings/parameters.h"

/* For a CONFIG SET whose pairs are each in order. False: it would do that here, and front->text has the error. */
bool config_spares_large_data(const struct front_call *call);

#endif
