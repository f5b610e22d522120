/* Topics and views, as clients see them (node/node_topics.h).
 *
 *     topic_create.c    GROUP.CREATE of a topic, and its card
 *     topic_publish.c   PUBLISH; who is closed rather than left to miss a message
 *     topic_watch.c     GROUP.MEMBERS, GROUP.VIEW, GROUP.WATCH, GROUP.UNWATCH */
#ifndef LOCKSTEP_FRONT_TOPICS_TOPICS_H
#define LOCKSTEP_FRONT_TOPICS_TOPICS_H

#include "front/resp/core/front_directory.h"
#include "node/node_topics.h"

/* Is it a GROUP.CREATE with SERVICE topic? */
bool topic_is_wished(const struct front_call *call);
front_control topic_create;
void topic_put_card(struct front *front, const struct topic *topic, struct buffer *reply);

extern const struct topic_door topic_door;

#define TOPIC_IN_TRANSACTION                                                                                           \
    "ERR the channel belongs to a topic, which takes no PUBLISH in a transaction; send it alone"
enum front_outcome topic_publish(struct front_call *call, const struct topic *topic);
/* Does it have a subscription that could bring messages of a topic, or watch one? */
bool topic_is_heard_on(const struct connection *connection);

front_plain front_group_view, front_group_view_members;
front_control front_group_watch, front_group_unwatch;
void topic_view_changed(void *context, uint32_t group);

#endif
