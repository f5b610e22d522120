/* An outside participant of lockstep's transactions: a database, a queue, or anything else that can prepare work under
 * an identifier, keep it through crashes, and then commit or abort it.
 *
 * The application gets the identifier from TX.ENLIST and prepares its work itself. A module does the rest. It is a
 * shared object that defines `lockstep_participant` and links with nothing of lockstep's; a node loads it for
 *
 *     participant NAME /path/to/module.so SETTINGS
 *
 * Threads. Each NAME has a thread of its own, which makes one call at a time. Calls may block, for `timeout_ms`. One
 * that never returns holds up that NAME at that node, and nothing else.
 *
 * Repetition. Any call may come again, late, and from several nodes at once. */
#ifndef LOCKSTEP_PARTICIPANT_H
#define LOCKSTEP_PARTICIPANT_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define LOCKSTEP_PARTICIPANT_VERSION 1
/* An identifier has small letters, digits, '_' and '-', and fits into so many bytes with its zero. */
#define LOCKSTEP_PARTICIPANT_ID_SIZE 128

enum lockstep_participant_answer {
    LOCKSTEP_PARTICIPANT_YES,
    LOCKSTEP_PARTICIPANT_NO,         /* for this identifier; others may fare better */
    LOCKSTEP_PARTICIPANT_UNREACHABLE /* nothing is known; it is asked again, also by other nodes */
};

struct lockstep_participant_call {
    void *self; /* NULL, until `open` sets it */
    uint32_t timeout_ms;
    char why[512]; /* empty at first; a sentence here goes to the node's log, so it must hold no password */
};

/* Takes one identifier, which it copies. */
typedef void (*lockstep_participant_found)(void *context, const char *id);

struct lockstep_participant {
    uint32_t version; /* LOCKSTEP_PARTICIPANT_VERSION */

    /* YES is a promise: the work is durable, and stays until `commit` or `abort`, either of which will succeed. NO
     * aborts the transaction. */
    enum lockstep_participant_answer (*is_prepared)(struct lockstep_participant_call *call, const char *id);
    /* YES: it is done, durably; or nothing is prepared under that identifier. NO: it is asked again. Where the
     * participant has replicas, a YES of `is_prepared` or `commit` must also hold after a failover, and that includes
     * the YES for work that is no longer there. */
    enum lockstep_participant_answer (*commit)(struct lockstep_participant_call *call, const char *id);
    enum lockstep_participant_answer (*abort)(struct lockstep_participant_call *call, const char *id);
    /* Tells `found` all that is prepared, the oldest first if it can. Other programs' identifiers may be among them. */
    enum lockstep_participant_answer (*list)(struct lockstep_participant_call *call, lockstep_participant_found found,
                                             void *context);

    /* Both may be NULL. `open` is called while the node starts, and must not wait for the participant; unless it says
     * YES the node does not start. `settings` stays until `close`. */
    enum lockstep_participant_answer (*open)(struct lockstep_participant_call *call, const char *settings);
    void (*close)(void *self);
};

extern const struct lockstep_participant lockstep_participant;

#ifdef __cplusplus
}
#endif

#endif
