/* Groups as a program for libcpg names and lists them. The caller holds the station's lock (cpg.c). */
#ifndef LOCKSTEP_HOST_REAL_CPG_GROUPS_H
#define LOCKSTEP_HOST_REAL_CPG_GROUPS_H

#include "lockstep-cpg/corosync/cpg.h"
#include "lockstep_group.h"

enum { CPG_SPELLING_SIZE = 2 * CPG_MAX_NAME_LENGTH + 1 };

/* Writes the station's name for that group. */
cs_error_t cpg_groups_spell(const struct cpg_name *name, char out[CPG_SPELLING_SIZE]);

/* As the calls cpg_iteration_*. An iteration is a copy of what the station knew when it began. */
cs_error_t cpg_groups_begin(struct lockstep_station *station, cpg_handle_t owner, cpg_iteration_type_t type,
                            const struct cpg_name *group, cpg_iteration_handle_t *out);
cs_error_t cpg_groups_next(cpg_iteration_handle_t handle, struct cpg_iteration_description_t *out);
cs_error_t cpg_groups_end(cpg_iteration_handle_t handle);
/* Ends all iterations of that handle. */
void cpg_groups_forget(cpg_handle_t owner);

#endif
