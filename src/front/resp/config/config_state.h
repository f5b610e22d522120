/* What the part `config` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CONFIG_CONFIG_STATE_H
#define LOCKSTEP_FRONT_RESP_CONFIG_CONFIG_STATE_H

#include "front/resp/core/front_internal.h"

enum { FRONT_IDLE_MAX = 64, FRONT_IDLE_SIZE = 24 };

struct config_state {
    char save[128];                             /* CONFIG save, as it was set */
    uint32_t settings_changed;                  /* by CONFIG SET: bits by the place of the parameter */
    uint32_t tls_changed;                       /* the same, of the settings of TLS */
    uint64_t idle_changed;                      /* the same, of config_idle */
    char idle[FRONT_IDLE_MAX][FRONT_IDLE_SIZE]; /* values of config_idle; empty: not set */
};

static inline struct config_state *config_of(const struct front *front)
{
    return front_state(front, FRONT_PART_config);
}

#endif
