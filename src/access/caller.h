/* A caller: who asks, whatever the wire protocol. A front has one for each connection, or for each datagram.
 *
 * Routing (route.h) and the check of rights take a caller. So does the rule by which a caller's requests take effect in
 * the order in which it sent them, although it does not wait for their answers:
 *
 *   - A read needs no entry in the log, but one that comes behind an unanswered update follows it through the log.
 *   - An update that comes behind an unanswered read waits for that answer.
 *   - Each group has an order of its own, so a request for another group waits for all answers. */
#ifndef LOCKSTEP_ACCESS_CALLER_H
#define LOCKSTEP_ACCESS_CALLER_H

#include "access/access.h"
#include "access/users.h"

struct caller {
    struct known_user *user; /* see users.h for how long it is valid */
    uint64_t id;             /* later callers have higher ones */
    uint32_t group;          /* of its requests that are with the node */
    uint32_t reads, updates; /* that are with the node */
    uint32_t trials : 24;    /* of the reads, those that are writes which probably change nothing: none, or all */
    uint8_t db;
};

/* A new caller, in database 0 and without a user. */
static inline struct caller caller_begin(struct access *access)
{
    return (struct caller){.id = ++access->last_caller_id};
}

/* ---- rights ---- */

/* For a protocol that has no login. Makes the caller the user that the operator has named for such callers; or, with
 * NULL, "default" if that needs no password. False: there is no such user, or it is switched off. */
bool caller_assume_user(const struct access *access, struct caller *caller, const char *name);

/* Why the caller, which has a user, may not give this command; the kind is DENIED_NOTHING if it may. */
struct denial caller_judge(const struct caller *caller, const struct user_request *request);
/* The same for a command that is encoded. */
bool caller_may_give(const struct caller *caller, const struct command *command);

/* ---- order ---- */

enum caller_wait {
    CALLER_GOES,
    CALLER_AWAITS_ALL,         /* the answers to all its requests */
    CALLER_AWAITS_READS,       /* the answers to its reads */
    CALLER_AWAITS_READ_ROOM,   /* room in the group's window for reads */
    CALLER_AWAITS_UPDATE_ROOM, /* room in that for updates */
};

/* Must such a request go through the log? */
static inline bool caller_needs_log(const struct caller *caller, bool read)
{
    return !read || caller->updates > 0;
}

/* What the caller's next request, for that group, has to wait for. */
static inline enum caller_wait caller_must_wait(const struct access *access, const struct caller *caller,
                                                uint32_t group, bool read)
{
    const struct node *node = access->node;
    if (caller->group != group ? caller->reads + caller->updates > 0
                               : caller->updates > 0 && !node_request_may_follow(node, group))
        return CALLER_AWAITS_ALL;
    if (read ? caller->trials > 0 : caller->reads > 0)
        return CALLER_AWAITS_READS;
    bool by_log = caller_needs_log(caller, read);
    if (node_request_room(node, group, !by_log))
        return CALLER_GOES;
    return by_log ? CALLER_AWAITS_UPDATE_ROOM : CALLER_AWAITS_READ_ROOM;
}

static inline void caller_submitted(struct caller *caller, uint32_t group, bool by_log)
{
    caller->group = group;
    if (by_log)
        caller->updates++;
    else
        caller->reads++;
}

static inline void caller_answered(struct caller *caller, bool by_log)
{
    if (by_log)
        caller->updates--;
    else
        caller->reads--;
}

#endif
