/* SAVE, BGSAVE, BGREWRITEAOF: a checkpoint of each group with data at this node. What was answered is durable without
 * it; it shortens the next start. Other clients are served meanwhile, also during SAVE. */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/capabilities.h"

static const int64_t LOOK_NS = 10 * NS_PER_MS, BEGIN_NS_MAX = 10 * NS_PER_S;
static const char NO_DATA[] = "ERR a gateway holds no data; ask a node";

/* Those with Redis' keys, and those of other services whose memory is counted, such as the name service. */
static uint32_t groups_with_data(const struct front *front, uint32_t groups[FRONT_GROUPS_MAX])
{
    const struct directory *directory = node_directory(front->node);
    uint32_t count = front_key_groups(front, groups);
    struct node_group_status status;
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        if (strcmp(group->service, kv_service.name) != 0 && !directory_is_shard(group) &&
            node_hosts(front->node, group->number) && node_group_status(front->node, group->number, &status) &&
            status.spec->service->memory != NULL)
            groups[count++] = group->number;
    }
    return count;
}

static void ask(struct front *front)
{
    uint32_t groups[FRONT_GROUPS_MAX], count = groups_with_data(front, groups);
    for (uint32_t i = 0; i < count; i++)
        node_checkpoint_ask(front->node, groups[i]);
    front->access.handed_in = true;
}

struct front_saving front_saving(const struct front *front)
{
    struct front_saving any = {0};
    uint32_t groups[FRONT_GROUPS_MAX], count = groups_with_data(front, groups);
    struct node_group_status status;
    for (uint32_t i = 0; i < count && node_group_status(front->node, groups[i], &status); i++) {
        any.asked |= status.saving.asked;
        any.writing |= status.checkpointing;
        any.failed |= status.saving.failed;
    }
    return any;
}

enum front_outcome front_save(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    if (!node_can(front->node)->keep_data)
        return front_refuse(call, NO_DATA);
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    if (connection->until_ns == 0) {
        connection->until_ns = front_clock_ns(front, front->now_ns) + BEGIN_NS_MAX;
        ask(front);
    }
    struct front_saving saving = front_saving(front);
    if (saving.writing) /* many groups take turns */
        connection->until_ns = front_clock_ns(front, front->now_ns) + BEGIN_NS_MAX;
    if (saving.writing || (saving.asked && front->now_ns < connection->until_ns))
        return front_postpone(connection, front->now_ns + LOOK_NS);
    connection->until_ns = 0;
    if (saving.asked)
        return front_refuse(call, "ERR a group has not begun its checkpoint within 10 s; see LOCKSTEP STATUS");
    if (saving.failed)
        return front_refuse(call, "ERR a checkpoint could not be written; see the node's log");
    connection_answer_new(connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

void front_bgsave(struct front_call *call, struct buffer *reply)
{
    if (call->words.count == 2 && front_same(call_argument(call, 1), "cancel")) {
        (void)reply_error(reply, "ERR BGSAVE CANCEL is not supported: a node needs its checkpoints to shorten its log, "
                                 "and serves its clients while it writes one");
    } else if (call->words.count > 2 || (call->words.count == 2 && !front_same(call_argument(call, 1), "schedule"))) {
        (void)reply_error(reply, "ERR syntax error");
    } else if (!node_can(call->front->node)->keep_data) {
        (void)reply_error(reply, NO_DATA);
    } else {
        ask(call->front);
        (void)reply_simple(reply, call->spec->op == OP_BGSAVE ? "Background saving started"
                                                              : "Background append only file rewriting started");
    }
}
