/* Virtual synchrony, judged by what members hand up (protocol/cast/synchrony.h).
 *
 * Each view is a run of its own for the promises of check/promise: its correct processes are those that go on to one
 * next view together, and all others have crashed. So this file knows no rule of order or delivery itself.
 *
 *   VS-2   who go on together have delivered the same, their own messages among it, and each once
 *   VS-3   a message is delivered in the view in which it was sent
 *   VS-7   who goes on has delivered every safe message that anybody did before the flush, and in the same order
 *   ORD-F, ORD-C, ORD-T   the orders, among the messages that asked for them */
#ifndef LOCKSTEP_LAB_JUDGE_VIEWS_H
#define LOCKSTEP_LAB_JUDGE_VIEWS_H

#include "lab/world/world.h"

/* As in struct exhibit_judge and struct world_watch. */
void *judge_views_create(struct heap *heap, uint32_t node_count);
void judge_views_clear(void *self);
void judge_views_started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service);
void judge_views_stopped(void *self, uint32_t place);
void judge_views_effect(void *self, uint32_t place, const struct effect *effect);
const char *judge_views_stepped(void *self, uint32_t place, const struct event *event);
void judge_views_finish(void *self, struct world *world);

/* When all has been quiet for long: NULL, or a sentence that begins with the tag of what is broken. PROGRESS: those
 * that are up could make one view, and are not in it, or take no requests. */
const char *judge_views_verdict(void *self);

#endif
