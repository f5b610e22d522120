/* The roles of members. Code asks a role what the member can do, and not which role it is.
 *
 *     voter          node_role.c             runs the group's protocol
 *     learner        succession/learner.c    executes what the voters have committed
 *     twin           shard/twin.c            a learner that fills a new shard from its parent
 *     gateway        gateway/gateway_role.c  asks several voters, and compares their answers
 *     remote member  remote/remote_ask.c     asks one node that hosts the group
 *
 * A member is made as a voter, and a part may give it another role at MEMBER_MADE or later. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_ROLE_H
#define LOCKSTEP_NODE_KERNEL_NODE_ROLE_H

#include "contract/client.h"
#include "contract/header.h"
#include "node/capabilities.h"
#include "node/node.h"

struct asker_id;
struct bundle;
struct lane;
struct member;
struct peer;

struct member_role {
    enum header_kind sends; /* the kind of its core's messages */
    /* It executes commands on a state of its own, which it keeps on the disk. */
    bool has_state;
    /* That state is a copy of its group's. Only then may it be served or backed up, and is its roster the group's. */
    bool holds_copy;
    /* It takes part in ordering. So it counts in quorums, grants memory, proposes for other nodes, and may lead. */
    bool votes;
    /* It fetches committed commands from other members, and may be far behind them. */
    bool is_fed;
    /* It executes commands that another member answers, so no client, log or observer hears of them from it. */
    bool is_silent;
    /* Its core sends each request to several members. It knows no leader, and cannot see how far a request has come.
     * Its `orderer` is itself while it reaches enough members. */
    bool compares_answers;
    /* The group in which its log began, if that is not its own. May be NULL. */
    const struct group_spec *(*log_origin)(const struct member *member);
    /* May it take a message of that kind from that peer? `from` is NULL for its own. */
    bool (*may_receive)(const struct member *member, const struct peer *from, enum header_kind kind);
    /* Is its core at a point at which the group could rest? NULL if a part keeps the member busy in this role. */
    bool (*is_settled)(const struct member *member);
    /* Until when the lane's open batch waits for more commands; 0: it does not. May be NULL. */
    int64_t (*gathers_until_ns)(const struct member *member, const struct lane *lane);
    /* Sees each answer before a front does, and those to the node's own requests. May be NULL. */
    void (*answered)(struct member *member, uint64_t cookie, const struct answer *answer);
    /* Takes the events of a member that has no core. NULL if it always has one. */
    void (*step)(struct member *member, const struct event *event);
};

extern const struct member_role voter_role;
/* The function `may_receive` of the roles that have a state. */
bool member_with_state_may_receive(const struct member *member, const struct peer *from, enum header_kind kind);

/* What a service does to a connection of a node that may be a guest here. STANDING: that node has entered the view, is
 * in doubt, or was given up. */
enum guest_news { GUEST_REPLY, GUEST_PUSH, GUEST_ENDED, GUEST_STANDING };

/* The other end of a role that has no state: how a member here serves those that have this role at other nodes. The
 * part that has the role puts this into the node at NODE_MADE. */
struct serving {
    /* Sends the answer to an update of that peer, which was executed here. */
    void (*answer)(struct member *member, const struct peer *to, const struct command *command,
                   const struct client_answer *answer);

    /* For gateways: takes a message of HEADER_CLIENT. Learners send their updates in the same way. */
    void (*receive)(struct member *member, struct peer *from, const struct header *header, struct span body);

    /* For remote members, which are *guests* of the member that serves them. The first three are called only while the
     * member has guests: does one of them get the answers to that bundle from here? And what they may have to hear. */
    bool (*asks)(struct member *member, const struct bundle *bundle);
    void (*notices)(struct member *member, const struct delivery *delivery, const struct notices *notices,
                    uint64_t cookie);
    void (*news)(struct member *member, enum guest_news news, const struct asker_id *asker, struct span bytes);
    /* The session table has no room for the reply to that update. */
    void (*keep_large_reply)(struct member *member, const struct bundle *bundle, uint64_t number, struct span reply);
};

#endif
