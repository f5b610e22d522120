/* GROUP.ASK. It waits for the requests before it, so the answer that makes a connection listen is in its output before
 * the first push. */
#include "front/resp/core/front_directory.h"
#include "front/resp/groups/front_lesson.h"
#include "service/registry.h"

static bool takes_words(const struct front *front, uint32_t group)
{
    struct node_group_status status;
    if (!node_speaks(front->node, group))
        return false;
    if (node_group_status(front->node, group, &status))
        return !status.spec->service->speaks_on_demand;
    return !service_find(directory_find_number(node_directory(front->node), group)->service)->speaks_on_demand;
}

enum front_outcome front_group_ask(struct front_call *call)
{
    struct front *front = call->front;
    struct span name = call_argument(call, 1);
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, &for_answers);
    const struct directory_group *listed = directory_find(node_directory(front->node), name);
    if (listed == NULL && !span_equal(name, span_string("default")))
        return front_group_error(call, "ERR there is no group of that name; GROUP.LIST names those that there are");
    uint32_t group = listed != NULL ? listed->number : 0;
    const char *error = front_reach(call->connection, group, name);
    if (error != NULL)
        return front_group_error(call, error);
    if (listed != NULL && lesson_has_commands(listed))
        return lesson_ask(call, listed);
    if (!takes_words(front, group))
        return front_group_error(call,
                                 "ERR that group takes no words here: it needs a service such as desk, a protocol "
                                 "with quorums, and to be asked at a node, not a gateway");
    if (front_encoded_size(&call->words, 2) > SPEECH_BYTES_MAX)
        return front_group_error(call, "ERR the words of GROUP.ASK are over the limit of 32 KiB");
    if (!front_may_submit(call->connection, group, false))
        return FRONT_STALL;
    buffer_clear(&front->other);
    if (!front_encode(&front->other, OP_GROUP_ASK, 0, &call->words, 2))
        return front_group_error(call, "OOM no memory left to hold the request");
    call->connection->may_get_pushes = true;
    return front_submit_tied(call, group);
}
