/* A run judged by a promise of lib/check/promise/promise.h, over what was observed of its members. */
#ifndef LOCKSTEP_LAB_JUDGE_PROMISE_H
#define LOCKSTEP_LAB_JUDGE_PROMISE_H

#include "lib/check/promise/promise.h"
#include "lab/world/world.h"

/* Violates the property in the world when the promise was broken. NULL as property: that which the verdict names. */
void judge_promise(const struct observations *seen, struct world *world, const char *promise, const char *property);

#endif
