/* QUEUE.LIST: the queues in this node's own copies, without asking any other node. */
#include "base/number.h"
#include "contract/reply_read.h"
#include "front/resp/core/front_internal.h"
#include "node/capabilities.h"

enum { LISTED_MAX = 1000 };

void front_queue_list(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    struct buffer part = {.heap = front->heap}, all = {.heap = front->heap};
    uint32_t groups[FRONT_GROUPS_MAX], group_count = front_key_groups(front, groups);
    uint64_t listed = 0;
    if (!node_can(front->node)->keep_data) {
        (void)reply_append(reply,
                           span_string("-ERR a gateway holds no queues, so it cannot list them; ask a node\r\n"));
        return;
    }
    for (uint32_t i = 0; i < group_count && listed < LISTED_MAX; i++) {
        char digits[NUMBER_INTEGER_SIZE_MAX];
        struct span left = span_of(digits, number_print_u64(digits, LISTED_MAX - listed));
        uint64_t count;
        size_t head_size;
        buffer_clear(&part);
        if (access_read_here(&front->access, groups[i], OP_QUEUE_SURVEY, &left, &part) &&
            resp_aggregate(buffer_span(&part), &count, &head_size) &&
            buffer_append(&all, part.data + head_size, part.size - head_size))
            listed += count;
    }
    (void)reply_array(reply, listed);
    (void)reply_append(reply, buffer_span(&all));
    buffer_free(&part);
    buffer_free(&all);
}
