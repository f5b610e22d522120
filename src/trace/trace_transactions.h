/* Transactions across groups in a trace. Their messages are commands in the logs of groups, so the members' own
 * messages show nothing of them. Each group therefore gets a line of its own (TRACE_GROUP_NODES). A message to it is
 * sent when a node first hands the command in, and received when a member first executes it:
 *
 *     STEP             from the coordinator: run commands and hold their keys
 *     PREPARE, DECIDE  from the coordinator, to the other groups and to the home
 *     COMMIT, ABORT    the outcome, from the coordinator or from the home
 *     ASK              from a prepared group to the home, for the outcome
 *
 * The line's notes say what the group's state then holds of the transaction: PREPARED, COMMITTED or ABORTED. */
#ifndef LOCKSTEP_LAB_TRACE_TRANSACTIONS_H
#define LOCKSTEP_LAB_TRACE_TRANSACTIONS_H

#include "trace/trace.h"

/* As world_tracer.command. Commands that are not of transactions are passed over. */
void trace_add_command(struct trace *trace, int64_t at_ns, const struct group_spec *spec, const struct command *command,
                       const void *service);

#endif
