/* Notices: what a service tells the fronts of its own node about a delivery, beside the answer.
 *
 * They are no part of the state, and differ from member to member: each makes only those that its fronts want. A front
 * hears them before the delivery's answer, and so before any answer that depends on it. They are laid out as commands
 * (contract/command.h), whose op is the kind. */
#ifndef LOCKSTEP_CONTRACT_NOTICE_H
#define LOCKSTEP_CONTRACT_NOTICE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum notices_wanted {
    WANTS_MESSAGES = 1 << 0,
    WANTS_KEYS = 1 << 1,
    WANTS_COMMANDS = 1 << 2,
};

/* What can be subscribed to. The numbers stand in checkpoints. */
enum topic_kind { TOPIC_CHANNEL, TOPIC_PATTERN, TOPIC_SHARD, TOPIC_KINDS };

/* With their arguments. The *asker* is the connection whose command is delivered. */
enum notice_kind {
    /* Their flags are the kind of topic. */
    NOTICE_SUBSCRIBED, /* name, what is pushed to the asker behind the answer (may be empty) */
    NOTICE_UNSUBSCRIBED,
    NOTICE_MESSAGE, /* channel, message */

    NOTICE_READ,    /* key: the asker may keep it in a cache */
    NOTICE_WRITTEN, /* key: by the asker */
    NOTICE_CHANGED, /* key: by anything else */
    NOTICE_OVERDUE, /* key: it has expired or was evicted before the command, whose answer may show that */
    NOTICE_FLUSHED, /* any key may have changed */

    NOTICE_COMMAND,         /* a whole command that is executed; flags: 1 if by a script */
    NOTICE_COMMANDS_MISSED, /* from level 11 on: commands were executed of which there is no such notice */
};

struct notices {
    struct span list;
    bool missed; /* anything may have happened that is not in it */
};

#endif
