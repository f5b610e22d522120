/* Compacting the history (names_compactor.h). */
#include "access/names_compactor.h"

#include "base/time.h"
#include "node/node_members.h"
#include "node/node_ports.h"
#include "service/names/names_request.h"

static const int64_t RETRY_NS = NS_PER_S;

static void on_answer(const struct ask *ask, const struct answer *answer)
{
    struct names_compactor *history = ask->context;
    struct names_answer opened;
    history->asking = false;
    history->due = 0;
    if (answer->kind == ANSWER_VALUE && names_answer_open(answer->bytes, &opened))
        names_compactor_note(history, &opened);
    else
        history->again_ns = answer->now_ns + RETRY_NS;
}

bool names_compactor_knows_etcd_port(struct node *node, bool of_other_member)
{
    uint32_t ids[ROSTER_NODES_MAX], count = node_cluster_nodes(node, ids);
    char address[NODE_FRONT_ADDRESS_SIZE];
    for (uint32_t i = 0; i < count; i++) {
        if (of_other_member && (ids[i] == node_id(node) || node_is_replica(node, ids[i])))
            continue;
        if (node_front_address(node, ids[i], "etcd", false, address) ||
            node_front_address(node, ids[i], "etcd", true, address))
            return true;
    }
    return false;
}

void names_compactor_turn(struct names_compactor *history, struct access *access, uint32_t group)
{
    if (history->due == 0 || history->asking || access->now_ns < history->again_ns)
        return;
    if (node_only_copies(access->node) && names_compactor_knows_etcd_port(access->node, true)) {
        history->due = 0;
        return;
    }
    struct buffer command = {.heap = access->heap};
    bool composed = names_compose_compact(&command, history->due);
    const struct ask ask = {.group = group, .command = buffer_span(&command), .done = on_answer, .context = history};
    history->asking = composed && ask_begin(access, &ask);
    history->due = 0;
    buffer_free(&command);
}
