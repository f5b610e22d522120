/* The option with which a front has FUNCTION LOAD run a library without storing it, from LEVEL_SHARDS on.
 *
 * It stands before the other arguments. The answer is always an error. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_LIBRARY_TRIAL_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_LIBRARY_TRIAL_H

#define LIBRARY_TRIAL "lockstep-trial"

#endif
