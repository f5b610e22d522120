/* Consistency levels: which reads a node answers from its own copy of a group, without a message.
 *
 *     linearizable   none
 *     session        those for which the copy has all that the connection has written or seen (read_session.h)
 *     bounded MS     those for which the copy had all committed writes at most MS ago (freshness.h)
 *     eventual       all
 *
 * Any other read is an ordinary linearizable one, which satisfies every level. So a node never answers below a level,
 * and there is no second kind of waiting. Reads under WATCH are always linearizable. Transactions, blocking commands
 * and writes that are tried as reads never come here. Of the scripts, only EVALSHA_RO and FCALL_RO do.
 *
 *     consistency_read.c      the decision
 *     consistency_commands.c  choosing a level; CLIENT CONSISTENCY, CLIENT TOKEN
 *     read_session.c          what a connection has seen
 *     session_token.c         the same as a text
 *     freshness.c             how old the copies are */
#ifndef LOCKSTEP_FRONT_CONSISTENCY_CONSISTENCY_H
#define LOCKSTEP_FRONT_CONSISTENCY_CONSISTENCY_H

#include "front/resp/core/front_internal.h"

/* The connection's own choice comes first, then READONLY, then its user's default, and then the node's. */
struct consistency consistency_of(const struct connection *connection);
/* Sets connection.consistency. It is due whenever one of those four has changed. */
void consistency_review(struct connection *connection);
void consistency_set_readonly(struct connection *connection, bool readonly);
/* For RESET: it has no level of its own, and has seen nothing. */
void consistency_reset(struct connection *connection);

static inline bool consistency_is_weak(const struct connection *connection)
{
    return connection->consistency > CONSISTENCY_LINEARIZABLE;
}

/* For a read of a connection with a weak level. Returns false if the read must go to its group. Otherwise it has been
 * answered, or its connection has stalled, as `outcome` says. */
bool consistency_takes_read(struct front_call *call, uint32_t group, enum front_outcome *outcome);
/* Executes an encoded read for any connection that has nothing unanswered in that group, if its level allows that. */
bool consistency_read_here(struct connection *connection, uint32_t group, struct span command, struct buffer *reply);

front_plain front_client_consistency;
front_control front_client_token;

/* The node's default, for CONFIG. False: `why` (WHY_SIZE_MAX bytes) says what is expected. */
bool consistency_config_set(struct front *front, struct span value, bool commit, char *why);
void consistency_config_print(const struct front *front, struct buffer *out);
/* Appends lines to INFO. */
void consistency_print_info(const struct front *front, struct buffer *out);

#endif
