/* Copying all of a standby's streams into one file (standby.h), a piece a turn, while it goes on learning.
 *
 * Each group is copied from its checkpoint up to where it has come when its turn begins. That includes the last point,
 * wherever it lies. No stream loses its beginning meanwhile. */
#include "node/backup/archive.h"
#include "node/backup/marker_internal.h"
#include "storage/checkpoint_point.h"

enum { PIECE_INTERVAL_US = 500 };

static struct point_copy *copy_of(const struct node *node)
{
    return &backups_of(node)->standby.copy;
}

static struct checkpoint_head head_of(const struct node *node)
{
    return (struct checkpoint_head){.group = CHECKPOINT_POINT_GROUP,
                                    .node = node->options->id,
                                    .cluster = node->options->cluster,
                                    .index = CHECKPOINT_POINT_INDEX,
                                    .keep_from = 1};
}

/* The checkpoints that wait for the file need their room again, but not that of their value files. */
int point_copy_begin(struct node *node)
{
    const struct checkpoint_head head = head_of(node);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < node->member_count; i++)
        bytes += node->members[i]->checkpoint_head.size + checkpoint_own_size(&node->members[i]->checkpoint_head);
    if (wal_is_short(node->wal) || node->disk->room(node->disk) < bytes + wal_counters(node->wal)->segment_bytes)
        return ERROR_NO_SPACE;
    *copy_of(node) = (struct point_copy){0};
    return checkpoint_begin(&copy_of(node)->writer, node->heap, node->disk, &head);
}

/* ---- the records: each function appends a body to `out` ---- */

static int read_base(struct node *node, const struct backup_offer *offer, struct buffer *out)
{
    struct point_copy *copy = copy_of(node);
    struct archive_base base = {.origin = offer->origin, .index = offer->checkpoint_index};
    uint8_t bytes[ARCHIVE_GROUP_SIZE];
    const struct checkpoint_head *head = &node_member_of(node, copy->group)->checkpoint_head;
    if (base.index > 0) {
        base.size = head->size - head->part_size;
        base.table_size = head->table_size;
    }
    copy->in_group = true;
    copy->base = copy->delivered = base.index;
    copy->size = base.size;
    copy->offset = 0;
    copy->last = offer->index;
    return buffer_append(out, bytes, archive_base_encode(&base, bytes).size) ? OK : ERROR_NO_MEMORY;
}

static int read_state(struct node *node, struct buffer *out)
{
    struct point_copy *copy = copy_of(node);
    int error = node_backup_state(node, copy->group, copy->base, copy->offset, out);
    if (error != OK)
        return error;
    buffer_consume(out, STATE_PIECE_HEAD_SIZE - 8);
    store_u64(out->data, copy->offset);
    copy->offset += out->size - 8;
    return OK;
}

static int read_deliveries(struct node *node, struct buffer *out)
{
    struct point_copy *copy = copy_of(node);
    struct stream_delivery delivery;
    int error = node_backup_deliveries(node, copy->group, copy->delivered, copy->last, BACKUP_PIECE_BYTES, out);
    for (struct span rest = buffer_span(out); stream_next(&rest, &delivery);)
        copy->delivered = delivery.last;
    return error == OK && out->size == 0 ? ERROR_CORRUPT : error;
}

/* ---- the pieces ---- */

/* NULL: all have been copied. Members are in the order of their groups. */
static const struct member *next_member(struct node *node, struct backup_offer *offer)
{
    for (uint32_t i = 0; i < node->member_count; i++) {
        uint32_t group = node->members[i]->spec->group;
        if (group >= copy_of(node)->group && node_backup_offer(node, group, offer) == OK && offer->index > 0)
            return node->members[i];
    }
    return NULL;
}

static int add_record(struct node *node, const struct backup_offer *offer)
{
    struct point_copy *copy = copy_of(node);
    enum archive_kind kind = !copy->in_group             ? ARCHIVE_GROUP
                             : copy->offset < copy->size ? ARCHIVE_STATE
                                                         : ARCHIVE_DELIVERIES;
    struct buffer body = {.heap = node->heap};
    int error = kind == ARCHIVE_GROUP   ? read_base(node, offer, &body)
                : kind == ARCHIVE_STATE ? read_state(node, &body)
                                        : read_deliveries(node, &body);
    size_t size = body.size;
    if (error == OK && buffer_grow(&body, ARCHIVE_HEAD_SIZE) == NULL)
        error = ERROR_NO_MEMORY;
    if (error == OK) {
        uint8_t *moved = memmove(body.data + ARCHIVE_HEAD_SIZE, body.data, size);
        archive_head(&(struct archive_record){kind, copy->group, span_of(moved, size)}, body.data);
        error = checkpoint_add(copy->writer, buffer_span(&body));
    }
    buffer_free(&body);
    if (copy->offset == copy->size && copy->delivered >= copy->last) {
        copy->in_group = false;
        copy->group++;
    }
    return error;
}

static int add_piece(struct node *node)
{
    struct point_copy *copy = copy_of(node);
    struct backup_offer offer;
    if (copy->in_group)
        return add_record(node, NULL);
    const struct member *next = next_member(node, &offer);
    if (next == NULL) {
        const struct checkpoint_head head = head_of(node);
        copy->finishing = true;
        node_lending_end(node);
        return checkpoint_finish(copy->writer, &head);
    }
    if (next->checkpointing.writer != NULL && next->checkpointing.finishing) /* it is about to replace its last one */
        return OK;
    copy->group = next->spec->group;
    return add_record(node, &offer);
}

int64_t point_copy_next_ns(const struct node *node)
{
    const struct point_copy *copy = copy_of(node);
    bool can_go_on = copy->writer != NULL && (copy->result != 0 ? !checkpoint_busy(copy->writer)
                                              : copy->finishing ? checkpoint_wants_step(copy->writer)
                                                                : checkpoint_ready(copy->writer));
    return !can_go_on ? INT64_MAX : copy->piece_ns > node->now_ns ? copy->piece_ns : node->now_ns;
}

int point_copy_turn(struct node *node)
{
    struct point_copy *copy = copy_of(node);
    if (point_copy_next_ns(node) > node->now_ns)
        return 0;
    copy->piece_ns = node->now_ns + PIECE_INTERVAL_US * NS_PER_US;
    if (copy->result == 0)
        copy->result = copy->finishing ? checkpoint_step(copy->writer) : add_piece(node);
    if (copy->result == 0 || checkpoint_busy(copy->writer))
        return 0;
    point_copy_close(node);
    return copy->result;
}

void point_copy_complete(struct node *node, uint64_t token, int status)
{
    struct point_copy *copy = copy_of(node);
    int result = copy->writer != NULL ? checkpoint_complete(copy->writer, token, status) : 0;
    if (copy->result == 0)
        copy->result = result;
}

void point_copy_close(struct node *node)
{
    if (copy_of(node)->writer != NULL)
        checkpoint_writer_free(copy_of(node)->writer);
    copy_of(node)->writer = NULL;
}
