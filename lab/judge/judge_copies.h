/* The lessons on replication (lessons/replica/copies/) in a simulated run.
 *
 * The judge notes each command that a member ends. It checks at once what only a view of all members shows, such as a
 * conit's deviations. At the end it requires progress, and hands the members' histories to the checkers of lib/check,
 * at the level that the lesson promises. */
#ifndef LOCKSTEP_LAB_JUDGE_COPIES_H
#define LOCKSTEP_LAB_JUDGE_COPIES_H

#include "lab/world/world.h"

void *judge_copies_create(struct heap *heap, uint32_t node_count);
void judge_copies_clear(void *self);
void judge_copies_started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service);
void judge_copies_stopped(void *self, uint32_t place);
const char *judge_copies_stepped(void *self, uint32_t place, const struct event *event);
void judge_copies_finish(void *self, struct world *world);

/* As exhibit.judge. */
#define JUDGE_COPIES                                                                                                   \
    {                                                                                                                  \
        .create = judge_copies_create, .clear = judge_copies_clear, .finish = judge_copies_finish,                     \
        .watch.started = judge_copies_started, .watch.stopped = judge_copies_stopped,                                  \
        .watch.stepped = judge_copies_stepped                                                                          \
    }

#endif
