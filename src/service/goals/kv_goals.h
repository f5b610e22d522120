/* What the operator wants of the balancer (node/node_balance.h), in the state of the group `default`.
 *
 * The service keeps a map from a kind and a number to a few bytes, and does not interpret them. So the rules of the
 * balancer can change without changing what old entries of the log do.
 *
 *     goal = u8 kind, u32 number, u8 size, that many bytes
 *     OP_GOALS_SET  a list of goals, which are stored in their order; one without bytes is deleted
 *
 * A *condition* in that list has the kind 255 and a u64. It ends the list unless that is the version of the goals. */
#ifndef LOCKSTEP_SERVICE_GOALS_KV_GOALS_H
#define LOCKSTEP_SERVICE_GOALS_KV_GOALS_H

#include "base/buffer.h"
#include "base/bytes.h"

struct kv;

enum { GOAL_CONDITION = 255 }; /* a kind */

struct goal_entry {
    uint8_t kind;
    uint32_t number;
    struct span value; /* at most 255 bytes */
};

/* False when the heap is full. */
bool goal_append(struct buffer *list, struct goal_entry goal);
/* What is appended after this takes effect only if no goal has been stored or deleted since that version. */
bool goal_append_condition(struct buffer *list, uint64_t version);
/* Takes the first goal or condition off a list. False at its end. */
bool goal_take(struct span *list, struct goal_entry *out);
uint64_t kv_goals_version(const struct kv *kv);
/* The value of one goal, valid until the service's next step. False: there is none. */
bool kv_goal_find(const struct kv *kv, uint8_t kind, uint32_t number, struct span *value);
/* The place-th goal in the order of kinds and numbers, valid until the service's next step. False behind the last. */
bool kv_goal_at(struct kv *kv, uint64_t place, struct goal_entry *out);

#endif
