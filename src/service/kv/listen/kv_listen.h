/* Subscriptions, as all members know them: so that PUBLISH and PUBSUB count those of all nodes. Messages reach their
 * subscribers as notices (contract/notice.h), through each one's own front.
 *
 * Own rows, in ascending order of their keys:
 *
 *     subscriptions                        u32 node, u64 connection, u8 kind of topic, name; no value
 *     channels, patterns, shard channels   name; the number of its subscribers, a u64 in little endian
 *
 * A command has one answer, so that of SUBSCRIBE and its like confirms the first name; the others' follow as pushes. */
#ifndef LOCKSTEP_SERVICE_KV_LISTEN_H
#define LOCKSTEP_SERVICE_KV_LISTEN_H

#include "service/kv/call/kv_value.h"

/* The row of the topics of that kind. */
struct kv_value kv_listen_topics(struct kv *kv, enum topic_kind kind);

/* How many would hear a message on that channel, by its name or by a pattern. False: finding out is too much work. */
bool kv_listen_count(struct kv *kv, struct span channel, uint64_t *out);
#define KV_LISTEN_TOO_MUCH "ERR the bytes of channels times those of patterns to be matched are over the limit of 2^31"

/* Ends all subscriptions of a connection. */
void kv_listen_left(struct kv *kv, const struct asker_id *asker);

static inline uint64_t kv_listen_subscribers(struct item topic)
{
    return topic.value.size == sizeof(uint64_t) ? load_u64(topic.value.data) : 0;
}

#endif
