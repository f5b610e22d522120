/* A shard that this node does not host sends its notices only while the node has listeners. So the first subscription,
 * MONITOR or CLIENT TRACKING waits until all such shards do, and its client misses nothing after the confirmation.
 *
 * After a restart, a node executes the logs of its groups again, and so repeats their messages. The log of `default`
 * puts a subscription behind its own. For those of the other groups, the subscription waits too.
 *
 * A group that is down must not keep everybody from listening, so the wait ends after the request timeout. The
 * subscribers are then closed when that shard is heard again, since they may have missed its messages. */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/listen/listen_events.h"
#include "node/node_shards.h"

enum { OVER = -1 }; /* as flow_until_ns: nobody waits any longer for the copies that repeat their logs */
static const int64_t RESTART_NS = 10 * NS_PER_S; /* after which no copy is taken to repeat anything */

/* It has yet to learn how much of its log is committed, or has yet to execute that. */
static bool repeats_its_log(const struct node_group_status *copy)
{
    const struct member_status *member = &copy->member;
    bool has_begun = copy->state_index > copy->checkpoint_index;
    return copy->spec->protocol->traits.one_log &&
           (member->applied_index < member->commit_index || (!has_begun && member->applied_index < member->last_index));
}

static bool messages_may_be_old(const struct front *front)
{
    const struct directory *directory = node_directory(front->node);
    struct node_group_status copy;
    for (uint32_t i = 0; i < directory->count && front->now_ns - front->started_ns < RESTART_NS; i++)
        if (node_group_status(front->node, directory->groups[i].number, &copy) && repeats_its_log(&copy))
            return true;
    return false;
}

static bool notices_will_come(const struct connection *connection)
{
    return !connection_is_answered(connection) || connection->front->listening.flow_until_ns > 0 ||
           events_awaited_by(connection);
}

const struct wait_reason for_notices = {
    .input = READ_A_LITTLE, .is_over = connection_is_answered, .will_end = notices_will_come};

bool listen_flow_holds(struct connection *connection, enum audience_kind kind)
{
    struct front *front = connection->front;
    int64_t *until_ns = &front->listening.flow_until_ns;
    bool is_early = kind == AUDIENCE_SUBSCRIBERS && *until_ns != OVER && messages_may_be_old(front);
    if ((!is_early && !front_is_divided(front)) || listen_refusal(connection) != NULL ||
        !listener_join(connection, kind, span_string("")) || (!is_early && node_notices_flow(front->node)))
        return false;
    if (*until_ns <= 0)
        *until_ns = front->now_ns + node_request_timeout_ns(front->node);
    front->access.handed_in = true; /* the node has to tell the shards */
    front_stall(connection, &for_notices);
    return true;
}

static void wake(struct front *front, enum audience_kind kind)
{
    struct audience_walk walk = audience_from(&front->listening.audiences[kind], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if (front->places[entry.place].connection->stall.reason == &for_notices)
            front_unstall(front->places[entry.place].connection);
}

void listen_flow_turn(struct front *front)
{
    int64_t *until_ns = &front->listening.flow_until_ns;
    if (*until_ns != OVER && *until_ns <= front->now_ns)
        node_notices_stop_waiting(front->node);
    bool flows = node_notices_flow(front->node) && !messages_may_be_old(front);
    if (!flows && (*until_ns == OVER || *until_ns > front->now_ns))
        return;
    *until_ns = flows ? 0 : OVER;
    wake(front, AUDIENCE_SUBSCRIBERS);
    wake(front, AUDIENCE_TRACKERS);
    wake(front, AUDIENCE_NEXT_MONITORS);
}
