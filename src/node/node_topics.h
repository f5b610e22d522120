/* Topics and views, for fronts.
 *
 * Which topics there are is replicated in the first group (service/topic/kv_topics.h). What is published to them goes
 * through no log: one member of virtual synchrony at each node multicasts it for all of them, so their number costs
 * nothing, and they all have the same views. That member is there while there is a topic. */
#ifndef LOCKSTEP_NODE_NODE_TOPICS_H
#define LOCKSTEP_NODE_NODE_TOPICS_H

#include "node/node.h"
#include "node/roster.h"
#include "service/topic/kv_topics.h"

/* In the place of a group's number, for node_request_room and below: all topics. */
#define NODE_TOPICS UINT32_C(0x7fffffff)

enum { NODE_TOPIC_BYTES_MAX = 255 << 10 }; /* of a channel and a message together */

/* Called during node_turn, with the context of the node_door, in the order in which these things happen. */
struct topic_door {
    /* Its arguments are channel and message. */
    void (*message)(void *context, const struct command *message);
    /* node_view_now tells something else of that group. */
    void (*view)(void *context, uint32_t group);
    /* Messages or views of topics may have passed this node by. */
    void (*missed)(void *context);
};

/* The state that lists them, until the next turn. NULL: this node has no copy now. */
struct kv *node_topics(const struct node *node);

/* Multicasts a message, where node_request_room agrees. The answer comes when it is delivered here, and is the number
 * of subscribers that this node knows of. NULL, or an error's text: then no answer comes. */
const char *node_publish(struct node *node, const struct topic *topic, struct span channel, struct span message,
                         uint64_t cookie);

struct view_now {
    uint32_t instance; /* changes of a group's members so far; numbers begin anew with each. 0 for topics */
    uint64_t number;   /* 0: there has been none */
    uint32_t orderer;  /* 0: nobody is known to; always for topics */
    bool works;        /* it takes requests of this node at this moment */
    uint32_t members[ROSTER_MEMBERS_MAX], member_count;
};
/* False: this node takes no part in that group. */
bool node_view_now(const struct node *node, uint32_t group, struct view_now *out);

#endif
