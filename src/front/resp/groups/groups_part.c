/* Where the front calls the part `groups` (core/part.h). */
#include "front/resp/groups/groups_state.h"

static int64_t next_ns(const struct front *front)
{
    return groups_of(front)->upkeep_ns > front->now_ns ? groups_of(front)->upkeep_ns : INT64_MAX;
}

static void free_client(struct connection *connection)
{
    heap_free(connection->front->heap, groups_client_of(connection)->asked_group);
}

static enum front_outcome route(struct front_call *call)
{
    if (!front_goes_everywhere(call) || (front_multi_collects(call) && front_everywhere_may_queue(call)))
        return FRONT_PASSED;
    return front_everywhere(call);
}

static struct span interpret(struct connection *connection, const struct slot *slot, const struct answer *answer,
                             struct span value)
{
    (void)answer;
    enum slot_meaning meaning = (enum slot_meaning)slot->meaning;
    if (meaning != MEANING_GROUP_LIST && meaning != MEANING_GROUP_INFO && meaning != MEANING_GROUP_CLIENTS)
        return value;
    return front_group_answer(connection, value, meaning);
}

static bool is_idle(const struct front *front)
{
    return front_upkeep_is_done(front) || front->now_ns < groups_of(front)->upkeep_ns;
}

const struct front_part groups_front_part = {
    .name = "groups",
    .front_size = sizeof(struct groups_state),
    .connection_size = sizeof(struct groups_client),
    .turn[PHASE_ASKS] = front_upkeep_turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_FREED] = free_client,
    .gate[GATE_ROUTE] = route,
    .interpret = interpret,
};
