/* Taking the new state of a shard (node/node_repair.h), and writing it as a checkpoint.
 *
 * The node's own copy may be the only one that is left. So its member is not touched before the file is durable. The
 * member's core stores nothing meanwhile, since it hears nobody. */
#include "base/crc32c.h"
#include "base/time.h"
#include "node/repair/repair_internal.h"
#include "node/succession/succession.h"

enum { PATIENCE_S = 30 };

static const char not_yet[] = "TRYAGAIN this node is not ready for that piece yet";

static struct upload *upload_of(const struct node *node)
{
    return &repairs_of(node)->upload;
}

void upload_close(struct node *node)
{
    struct upload *upload = upload_of(node);
    if (upload->writer != NULL)
        checkpoint_writer_free(upload->writer);
    upload->writer = NULL;
    upload->is_active = false;
}

/* ---- pieces ---- */

/* A start removes the files of a group in which the node has no seat. */
static const char *open_file(struct node *node, const struct repair_record *record, uint64_t table_size)
{
    struct upload *upload = upload_of(node);
    const struct member *member = node_member_of(node, upload->group);
    if (node_has_suspended(node, upload->group))
        return "ERR this node has too little memory for the shard";
    node_take_seat(node, upload->group, record->index - 1);
    if (member == NULL || !member->started || !member_may_replace_state(member))
        return not_yet;
    upload->head = (struct checkpoint_head){.group = upload->group,
                                            .node = node->options->id,
                                            .cluster = node->options->cluster,
                                            .index = record->index,
                                            .table_size = table_size,
                                            .origin = PART_ADOPTED};
    checkpoint_follow(&upload->head, &member->checkpoint_head);
    upload->result = checkpoint_begin(&upload->writer, node->heap, node->disk, &upload->head);
    if (upload->result < 0)
        upload->writer = NULL;
    return upload->result < 0 ? not_yet : NULL;
}

/* The checkpoint replaces all records that the member has, so those must be durable first. */
static const char *finish_file(struct node *node)
{
    struct upload *upload = upload_of(node);
    uint64_t next = wal_next_position(node->wal, upload->group);
    if (upload->size <= upload->head.table_size)
        return "ERR the state ends within its tables";
    if (!upload->is_finishing && wal_stored_position(node->wal, upload->group) + 1 >= next) {
        upload->head.keep_from = next;
        upload->is_finishing = true;
        upload->result = checkpoint_finish(upload->writer, &upload->head);
    }
    return not_yet;
}

static const char *take_piece(struct node *node, const struct repair_piece *piece)
{
    struct upload *upload = upload_of(node);
    if (piece->offset + piece->bytes.size == upload->size && piece->checksum == upload->checksum)
        return piece->bytes.size == 0 ? finish_file(node) : NULL;
    if (upload->is_finishing || piece->offset != upload->size || piece->bytes.size > REPAIR_PIECE_BYTES_MAX ||
        crc32c(upload->checksum, piece->bytes.data, piece->bytes.size) != piece->checksum)
        return "ERR that is not the next piece of the state";
    if (!checkpoint_ready(upload->writer))
        return not_yet;
    upload->result = checkpoint_add(upload->writer, piece->bytes);
    upload->size += piece->bytes.size;
    upload->checksum = piece->checksum;
    return NULL;
}

const char *node_repair_put(struct node *node, const struct repair_piece *piece)
{
    struct upload *upload = upload_of(node);
    struct repair_record record;
    if (!node_repair_record(node, piece->group, &record) || record.ticket != piece->ticket ||
        record.nodes[0] != node->options->id)
        return "ERR that is not the shard's latest repair at this node";
    if (!node_repair_is_unfinished(node, piece->group))
        return piece->bytes.size == 0 ? NULL : "ERR that repair has finished";
    bool is_same = upload->group == piece->group && upload->ticket == piece->ticket;
    if (is_same && upload->result < 0)
        return upload->result == ERROR_NO_SPACE ? "ERR the disk of this node has no room for the state"
                                                : "ERR this node has given up writing the state";
    if (is_same ? upload->result > 0 : upload->is_active)
        return not_yet;
    if (!is_same && piece->offset != 0)
        return "ERR this node has restarted, and lacks the earlier pieces of the state";
    if (!is_same)
        *upload = (struct upload){.is_active = true, .group = piece->group, .ticket = piece->ticket};
    upload->until_ns = node->now_ns + PATIENCE_S * NS_PER_S;
    node_wake_parts(node);
    const char *error = upload->writer == NULL ? open_file(node, &record, piece->table_size) : NULL;
    return error != NULL ? error : take_piece(node, piece);
}

/* ---- turns ---- */

void upload_complete(struct node *node, uint64_t token, int status)
{
    struct upload *upload = upload_of(node);
    int result = upload->writer != NULL ? checkpoint_complete(upload->writer, token, status) : 0;
    if (upload->result == 0)
        upload->result = result;
}

/* A file that is being finished may have its name already, and a start would load it. */
static bool is_abandoned(const struct node *node)
{
    const struct upload *upload = upload_of(node);
    struct repair_record record;
    bool is_replaced = node_repair_record(node, upload->group, &record) && record.ticket != upload->ticket;
    return !upload->is_finishing && (is_replaced || upload->until_ns <= node->now_ns);
}

int64_t upload_next_ns(const struct node *node)
{
    const struct upload *upload = upload_of(node);
    if (!upload->is_active || (upload->writer != NULL && checkpoint_busy(upload->writer)))
        return INT64_MAX;
    if (upload->result != 0 || is_abandoned(node))
        return node->now_ns;
    return !upload->is_finishing ? upload->until_ns : checkpoint_wants_step(upload->writer) ? node->now_ns : INT64_MAX;
}

void upload_turn(struct node *node)
{
    struct upload *upload = upload_of(node);
    if (upload_next_ns(node) > node->now_ns)
        return;
    if (upload->result == 0)
        upload->result = upload->is_finishing ? checkpoint_step(upload->writer) : ERROR_TIMEOUT;
    if (upload->result == 0 || (upload->writer != NULL && checkpoint_busy(upload->writer)))
        return;
    struct member *member = node_member_of(node, upload->group);
    if (upload->result > 0 && (member == NULL || member->adopting.phase != ADOPT_NONE))
        upload->result = ERROR_BUSY;
    if (upload->result > 0) {
        member_take_checkpoint(member, upload->writer);
        upload->writer = NULL;
    }
    upload_close(node);
}
