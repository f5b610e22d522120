/* Replies that are too large for the session table.
 *
 * The replica that serves a guest may fail before such a reply has left it. So every replica builds the reply, and
 * keeps it until the guest has it or has given up. These copies are no part of the replicated state. */
#include "base/array.h"
#include "node/remote/remote_internal.h"

enum { LARGE_REPLIES_BYTES_MAX = 64 << 20 };

static void forget(struct node *node, uint32_t place)
{
    struct remotes *remotes = remotes_of(node);
    struct large_reply *reply = &remotes->replies[place];
    remotes->reply_bytes -= reply->bytes.size;
    buffer_free(&reply->bytes);
    memmove(reply, reply + 1, (--remotes->reply_count - place) * sizeof *reply);
}

static bool is_for(const struct large_reply *reply, const struct member *member, uint32_t asker, uint64_t incarnation)
{
    return reply->group == member->spec->group && reply->asker == asker && reply->incarnation == incarnation;
}

void large_reply_keep(struct member *member, const struct bundle *bundle, uint64_t number, struct span bytes)
{
    node_wake_parts(member->node);
    struct node *node = member->node;
    struct remotes *remotes = remotes_of(node);
    if (bytes.size > LARGE_REPLIES_BYTES_MAX || member->role->is_silent || service_left_unbuilt(bytes))
        return;
    for (uint32_t i = remotes->reply_count; i-- > 0;)
        if (is_for(&remotes->replies[i], member, bundle->node, bundle->incarnation) &&
            remotes->replies[i].number < bundle->first_incomplete)
            forget(node, i);
    while (remotes->reply_bytes + bytes.size > LARGE_REPLIES_BYTES_MAX)
        forget(node, 0);
    struct large_reply reply = {.group = member->spec->group,
                                .asker = bundle->node,
                                .incarnation = bundle->incarnation,
                                .number = number,
                                .until_ns = node->now_ns + 2 * node_request_timeout_ns(node),
                                .bytes = {.heap = node->heap}};
    if (buffer_append(&reply.bytes, bytes.data, bytes.size) &&
        array_append(node->heap, &remotes->replies, &remotes->reply_count, &remotes->reply_capacity, reply))
        remotes->reply_bytes += bytes.size;
    else
        buffer_free(&reply.bytes);
}

bool large_reply_find(const struct member *member, uint32_t asker, uint64_t incarnation, uint64_t number,
                      struct span *out)
{
    const struct remotes *remotes = remotes_of(member->node);
    for (uint32_t i = 0; i < remotes->reply_count; i++) {
        if (is_for(&remotes->replies[i], member, asker, incarnation) && remotes->replies[i].number == number) {
            *out = buffer_span(&remotes->replies[i].bytes);
            return true;
        }
    }
    return false;
}

void large_replies_answer_own(struct member *replica)
{
    const struct node *node = replica->node;
    const struct remotes *remotes = remotes_of(node);
    for (uint32_t i = 0; i < remotes->reply_count; i++) {
        const struct large_reply *reply = &remotes->replies[i];
        const struct answer answer = {.kind = ANSWER_VALUE,
                                      .bytes = buffer_span(&reply->bytes),
                                      .index = replica->state_index,
                                      .unnoticed = true};
        if (is_for(reply, replica, node->options->id, node->incarnation) &&
            lane_waiting(&replica->lanes[0], reply->number))
            lane_answer(replica, &replica->lanes[0], reply->number, &answer);
    }
}

int64_t large_replies_next_ns(const struct node *node)
{
    return remotes_of(node)->reply_count > 0 ? remotes_of(node)->replies[0].until_ns : INT64_MAX;
}

void large_replies_expire(struct node *node)
{
    while (large_replies_next_ns(node) <= node->now_ns)
        forget(node, 0);
}
