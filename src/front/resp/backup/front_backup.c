/* What `lockstep backup save` asks of a node (node/backup/node_backup.h).
 *
 *     BACKUP.OFFER group               origin; node, liars, checkpoint, index, time, last round, its end if whole,
 *                                      changes of rosters, level, end of its slots, the last whole rounds as bits,
 *                                      since which round the same shards are absent; those shards
 *     BACKUP.STATE group index offset  a piece
 *     BACKUP.LOG group after last [n]  deliveries, of the size of one piece or n; those behind them are kept for a while
 *     BACKUP.MARK round milliseconds   OK, whether that round comes about or not
 *     BACKUP.MARK SAVED                OK; the host notes the time
 *
 * GONE: this node does not have that, and will not. TRYAGAIN: not yet. */
#include "base/error.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/backup/node_backup.h"
#include "node/capabilities.h"
#include "node/node_members.h"

static void refuse(struct buffer *reply, int error)
{
    (void)reply_error(reply, error == ERROR_NOT_FOUND   ? "GONE this node does not have that"
                             : error == ERROR_BUSY      ? "TRYAGAIN this node has not come so far"
                             : error == ERROR_NO_MEMORY ? "OOM no memory left for a piece of a backup"
                             : error == ERROR_INVALID   ? "ERR that is out of range"
                                                        : "GONE this node cannot read that from its disk");
}

static void offer(struct node *node, uint32_t group, struct buffer *reply)
{
    struct backup_offer found;
    uint8_t origin[ORIGIN_SIZE];
    int error = node_backup_offer(node, group, &found);
    if (error == ERROR_INVALID) {
        (void)reply_error(reply, "ERR only groups under raft, paxos or pbft with up to 16 members can be backed up");
        return;
    }
    if (error != OK) {
        refuse(reply, error);
        return;
    }
    const uint64_t numbers[] = {node_id(node),
                                found.liars,
                                found.checkpoint_index,
                                found.index,
                                (uint64_t)found.now_ns,
                                found.marker.round,
                                marker_is_whole(&found.marker) ? found.marker.end : 0,
                                node_roster_changes(node),
                                found.level,
                                found.slots_end,
                                found.whole_rounds & INT64_MAX,
                                found.absent_since};
    (void)reply_array(reply, 2 + sizeof numbers / sizeof *numbers);
    (void)reply_bulk(reply, origin_encode(&found.origin, origin));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        (void)reply_integer(reply, (int64_t)numbers[i]);
    (void)reply_bulk(reply, found.absent);
}

static void mark(struct front *front, uint64_t round, uint64_t hold_ms, struct buffer *reply)
{
    if (hold_ms == 0 || hold_ms > MARKER_HOLD_MS_MAX) {
        (void)reply_error(reply, "ERR a marker holds writes for 1 to 1000 milliseconds");
        return;
    }
    node_marker_ask(front->node, round, (uint32_t)hold_ms);
    (void)reply_simple(reply, "OK");
    front->access.handed_in = true;
}

static void saved(const struct front *front, struct buffer *reply)
{
    const struct front_host *host = &front->options.host;
    char why[256];
    if (host->backup_saved == NULL || host->backup_saved(host->context, why, sizeof why))
        (void)reply_simple(reply, "OK");
    else
        front_print(reply, "-ERR %s\r\n", why);
}

static void piece(struct front_call *call, const uint64_t numbers[4], struct buffer *reply)
{
    struct buffer bytes;
    buffer_init(&bytes, reply->heap);
    struct node *node = call->front->node;
    uint32_t group = (uint32_t)numbers[0];
    size_t size = (size_t)numbers[3] * BACKUP_PIECE_BYTES;
    int error = call->spec->op == OP_BACKUP_STATE
                    ? node_backup_state(node, group, numbers[1], numbers[2], &bytes)
                    : node_backup_deliveries(node, group, numbers[1], numbers[2], size, &bytes);
    if (error != OK || !reply_bulk(reply, buffer_span(&bytes)))
        refuse(reply, error != OK ? error : ERROR_NO_MEMORY);
    buffer_free(&bytes);
}

void front_backup(struct front_call *call, struct buffer *reply)
{
    uint64_t numbers[4] = {[3] = 1};
    bool is_saved = call->spec->op == OP_BACKUP_MARK && call->words.count == 2 &&
                    front_same(call_argument(call, 1), "saved");
    for (uint32_t i = 1; !is_saved && i < call->words.count && i <= 4; i++) {
        if (!front_number(call_argument(call, i), &numbers[i - 1])) {
            (void)reply_error(reply, "ERR value is not an integer or out of range");
            return;
        }
    }
    if (!node_can(call->front->node)->keep_data)
        (void)reply_error(reply, "ERR a gateway holds no data; ask the nodes");
    else if (is_saved)
        saved(call->front, reply);
    else if (call->spec->op == OP_BACKUP_MARK && call->words.count != 3)
        (void)reply_error(reply, "ERR wrong number of arguments for 'backup.mark' command");
    else if (call->spec->op == OP_BACKUP_MARK)
        mark(call->front, numbers[0], numbers[1], reply);
    else if (call->words.count > 5)
        (void)reply_error(reply, "ERR wrong number of arguments for 'backup.log' command");
    else if (numbers[0] > UINT32_MAX || numbers[3] == 0 || numbers[3] > BACKUP_PIECES_MAX)
        refuse(reply, ERROR_INVALID);
    else if (call->spec->op == OP_BACKUP_OFFER)
        offer(call->front->node, (uint32_t)numbers[0], reply);
    else
        piece(call, numbers, reply);
}
