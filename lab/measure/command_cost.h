/* What a few commands of a lesson cost in the light host. They are made one after the other, each when the group has
 * come to rest. */
#ifndef LOCKSTEP_LAB_MEASURE_COMMAND_COST_H
#define LOCKSTEP_LAB_MEASURE_COMMAND_COST_H

#include "contract/service.h"
#include "lab/light/light.h"

struct command_script {
    const struct service *service; /* that names the commands */
    /* Commands, each after the number of its member and before a semicolon. One that ends with a comma instead is made
     * at the same instant as the next. */
    const char *before, *measured;
    int64_t rest_ns;   /* that each is given */
    bool skips_timers; /* what members send because a timer has run out is not counted */
};

struct command_cost {
    int messages;      /* that members have sent to each other; a multicast counts once for each receiver */
    int64_t waited_ns; /* by the clients */
};

/* Sets the tuning, the checks and the watch of the options itself. Returns NULL, or what went wrong. */
const char *command_cost_measure(struct light_options options, const struct command_script *script,
                                 struct command_cost *out);

#endif
