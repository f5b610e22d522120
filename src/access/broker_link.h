/* A front's link to the broker (service/broker/broker.h), which runs in the group `mqtt`.
 *
 * The link creates that group if there is none, and owns the front's access and door. The steps of one turn become one
 * command. While there are only messages with QoS 0 that are not retained, they go as a read, which needs no log; that
 * serves them if all their subscribers are at this node.
 *
 * A link is *lost* when the group has given this node up, has not answered within the request timeout, or has kept a
 * step waiting for memory for that long. A pause of this node does not count. The front then closes all connections for
 * which it has added a step, and adds no DISCONNECT for them. The next step opens a new link. */
#ifndef LOCKSTEP_ACCESS_BROKER_LINK_H
#define LOCKSTEP_ACCESS_BROKER_LINK_H

#include "access/access.h"
#include "service/broker/broker.h"

#define BROKER_GROUP "mqtt"

struct broker_link;

struct broker_listener {
    void *context;
    /* Called inside the node's turn or broker_link_turn. It may add steps. The event is borrowed for the call. */
    void (*event)(void *context, const struct broker_event *event);
    /* Called inside broker_link_turn only. `why` is a sentence. */
    void (*lost)(void *context, const char *why);
};

/* `protocol` is borrowed; with NULL a new group gets that of `default`. NULL: the heap is full. */
struct broker_link *broker_link_create(const struct access_setup *setup, const char *protocol,
                                       const struct broker_listener *listener);
/* The same for a link that may outlive its use. It creates a dropped group again only when steps wait for that. */
struct broker_link *broker_link_create_on_demand(const struct access_setup *setup, const char *protocol,
                                                 const struct broker_listener *listener);
/* The node must take no further turn. */
void broker_link_destroy(struct broker_link *link);
struct access *broker_link_access(struct broker_link *link);

/* Copies the step. Steps wait while the group is being created, up to the request timeout. If the heap is full, the
 * link is lost. */
void broker_link_add(struct broker_link *link, const struct broker_step *step);
/* False: many steps are waiting, so the front should stop reading from its clients. Steps can still be added. */
bool broker_link_has_room(const struct broker_link *link);
/* Has the broker executed all steps? */
bool broker_link_is_done(const struct broker_link *link);
/* The most that the texts and bytes of one step may have together. A larger step loses the link. */
size_t broker_link_step_bytes_max(const struct broker_link *link);

/* At the end of the front's turn, in the place of access_turn. Returns true if it has handed something in. */
bool broker_link_turn(struct broker_link *link, int64_t now_ns);
int64_t broker_link_next_ns(const struct broker_link *link);

/* The level of the group, or that of `default` at a node without a copy; 0: not known. */
uint32_t broker_link_level(const struct broker_link *link);
/* From this node's own copy. False: it has none. */
bool broker_link_status(struct broker_link *link, struct broker_status *out);

#endif
