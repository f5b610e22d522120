/* How a service speaks beyond its one answer to a command: later, unasked, and to others.
 *
 * Everything here is done by every member at the same place in the order, and what it leaves behind is replicated and
 * checkpointed by node/. So it takes a protocol that orders totally by quorums. Spans are borrowed for the call.
 *
 * A *later reply*. A delivery may hold its request instead of answering. For the session's numbering it is complete;
 * its answer comes under a ticket, outside window and deadlines, once. A connection has one held request at a time.
 * When its node is given up by mistake the request is made again, so holding one must change nothing that NEWS_LEFT
 * does not take back.
 *
 * A *push* reaches a connection that listens, in order and once. Its own node writes it while it applies the log, so
 * who hears of a change and reads there sees it. Rather than miss one, a connection is closed.
 *
 * A *call* is a command to another group, or bytes to a connector, which stands for something outside. Calls to one of
 * them are numbered from 1 and made one after the other; each executes once, and its answer comes as news. */
#ifndef LOCKSTEP_CONTRACT_SPEECH_H
#define LOCKSTEP_CONTRACT_SPEECH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum {
    SPEECH_ASKERS_MAX = 65536,    /* connections of one node that a service knows */
    SPEECH_CALLS_MAX = 1024,      /* that are unanswered */
    SPEECH_BYTES_MAX = 32 * 1024, /* of a call, of its answer, and of a later reply that is kept for a node that lags */
    SPEECH_KEPT_MAX = 16 << 20,   /* bytes of all these together */
};
/* In the number of what is called: it is a connector's, not a group's. */
#define SPEECH_CONNECTOR UINT32_C(0x80000000)
/* The answer to a call of a group that is certainly gone for good. */
#define SPEECH_DROPPED "-INDETERMINATE the group that was called has been dropped\r\n"

/* A connection, by its number within its node's session. */
struct asker_id {
    uint32_t node;
    uint64_t connection;
};

struct ticket {
    struct asker_id asker;
    uint64_t index; /* of the request */
};

struct voice {
    void *context;
    /* The request being delivered gets no answer now. False: it has no connection that could wait, or there are too
     * many. */
    bool (*hold)(void *context, struct ticket *out);
    /* One RESP3 value. False: nobody waits under that ticket any more, and NEWS_LEFT has come or is about to. */
    bool (*reply)(void *context, const struct ticket *ticket, struct span value);
    /* The connection of the request being delivered may get pushes from now on. False as for hold. */
    bool (*listen)(void *context, struct asker_id *out);
    void (*push)(void *context, const struct asker_id *to, struct span value);
    /* The call's number; 0: it is over one of the limits above, and is not made. */
    uint64_t (*call)(void *context, uint32_t to, struct span command);
    /* False: nobody waits under that ticket, or its node is in doubt; a reply might be lost. NEWS_VIEW ends a doubt.
     * Only the nodes of a service that speaks on demand are ever in doubt. */
    bool (*reaches)(void *context, const struct ticket *ticket);
    /* Whether NEWS_VIEW will tell when that node ends or restarts. It does for members and, from LEVEL_BOUNDS on, for
     * nodes that have a seat without a vote. It never does for a gateway. */
    bool (*watches)(void *context, uint32_t node);
};

struct view_member {
    uint32_t node;
    uint64_t incarnation;
};

enum news_kind {
    NEWS_LEFT,   /* a connection that was held or listened has ended, or its node has left the view */
    NEWS_VIEW,   /* a member's node has come, has started again, is out of doubt, or was given up */
    NEWS_ANSWER, /* to a call */
};

struct news {
    enum news_kind kind;
    uint64_t index;  /* of the command that brings it */
    int64_t time_ns; /* agreed */
    uint32_t level;  /* that the group has agreed on; 0: the newest */
    union {
        struct asker_id left;
        struct {
            const struct view_member *members; /* those that are there, ascending */
            uint32_t count;
        } view;
        struct {
            uint32_t from;
            uint64_t number;
            struct span value; /* RESP3 */
        } answer;
    };
};

#endif
