/* A run of a reliable multicast (lib/protocol/cast/reliable.h), judged by the promises "fifo-order" and
 * "reliable-delivery" of check/promise, over what its members handed up. A message that a member says it has lost
 * counts as delivered; whether it may be lost, the exhibit's facts say.
 *
 * A life is a member of its own, and the last lives are judged. One that began after a stream's last message is owed
 * nothing of it. */
#ifndef LOCKSTEP_LAB_JUDGE_MULTICAST_H
#define LOCKSTEP_LAB_JUDGE_MULTICAST_H

#include "base/heap.h"
#include "lab/world/world.h"

/* What differs between the protocols. */
struct multicast_terms {
    const char *order, *delivery; /* tags of the two promises */
    bool outlives_sender;         /* the messages of a dead sender reach all or none */
    const char *silent_only;      /* a tag: in its first life only who was taken for silent loses anything. Or NULL */
};

/* For an exhibit_judge, whose finish() calls the last with its terms. */
void *judge_multicast_create(struct heap *heap, uint32_t node_count);
void judge_multicast_clear(void *self);
void judge_multicast_started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service);
void judge_multicast_stopped(void *self, uint32_t place);
void judge_multicast_effect(void *self, uint32_t place, const struct effect *effect);
void judge_multicast_finish(void *self, struct world *world, const struct multicast_terms *terms);

#endif
