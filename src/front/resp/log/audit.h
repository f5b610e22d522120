/* The record of who has changed users, settings, groups or members, has flushed a database, or has failed to log in.
 *
 * A command is described when it arrives, because its words are gone by the time of its reply, and its connection may
 * have another user by then. The description waits in a list of the connection until the outcome is known. It is passed
 * to the host unless the command has certainly changed nothing.
 *
 * The part attends to these commands, and all count as taking long (front_takes_long), so GET and SET pay nothing. */
#ifndef LOCKSTEP_FRONT_LOG_AUDIT_H
#define LOCKSTEP_FRONT_LOG_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

struct answer;
struct connection;
struct front;
struct front_attempt;
struct front_call;

enum { AUDIT_COMMAND_SIZE = 600, AUDIT_USER_SIZE = 280 };

enum audit_kind {
    AUDIT_CHANGE,
    AUDIT_UNCERTAIN_CHANGE, /* it timed out, or its client left before the reply */
    AUDIT_FAILED_LOGIN,
};

/* The texts are escaped (base/escape.h), and hold no password. */
struct audit_record {
    enum audit_kind kind;
    const char *user, *address; /* both NULL: the client of a script no longer waits for it */
    const char *command;        /* with its arguments; NULL for a login */
    const char *inside;         /* "transaction", "script", or NULL */
    bool sets_level;            /* it changes loglevel, and so is logged whatever that is */
};

/* The state in a front. */
struct audit {
    unsigned scripted; /* a bit for each kind of flush that a script has run, until its client is known */
};

/* Are commands with this op recorded? */
bool audit_covers(uint16_t op);

/* Must this command wait for the replies before it? A script is put down to the user that its connection has when it
 * ends, so a login must not overtake one. Nor may a change of loglevel hide the changes before it. */
bool audit_would_overtake(const struct front_call *call);
/* The connection may give this command, which is about to be executed or collected. */
void audit_describe(const struct front_call *call);
/* After each attempt to execute a command. */
void audit_attempted(const struct front_call *call, const struct front_attempt *attempt);

/* The node has answered the request in that slot for good. */
void audit_answered(struct connection *connection, uint32_t sequence, const struct answer *answer);
/* The front has executed one of its own commands in a transaction. */
void audit_executed_locally(const struct front_call *call, bool failed);

/* A script of one of this front's clients has executed a command. The next reply is that of the script. */
void audit_scripted(struct front *front, uint16_t op);
/* Puts that down to the connection. With NULL, no client waits for the script any more. */
void audit_claim(struct front *front, const struct connection *connection, const struct answer *answer);

void audit_failed_login(const struct front *front, const char *address, struct span user);
/* users_keeper.record_change */
void audit_outside_change(void *front, struct span user, const char *address, struct span what, bool is_certain);
/* The connection is about to be freed. */
void audit_forget(struct connection *connection);

#endif
