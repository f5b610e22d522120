/* The station of a program for libcpg, which has no call to say what it is to be: LOCKSTEP_CPG_* in its environment. */
#ifndef LOCKSTEP_HOST_REAL_CPG_ENVIRONMENT_H
#define LOCKSTEP_HOST_REAL_CPG_ENVIRONMENT_H

#include "lockstep_group.h"

/* NULL, after a line on standard error that names the variables. The first station without peers says there that it is
 * alone. While its address is in use, it tries again for `patience_ms`. */
struct lockstep_station *cpg_environment_open(int patience_ms);

#endif
