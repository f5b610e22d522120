/* Copies as a chapter (copy_chapter.h). Only the places of the records are kept; a body is read when it is asked for.
 */
#include "cli/backup/copy_chapter.h"

#include "base/array.h"
#include "cli/backup/backup_file.h"
#include "host/real/clock.h"

struct copy_record {
    enum archive_kind kind;
    uint32_t group;
    struct node *node;
    uint64_t at; /* the offset in the state, or the index before the deliveries */
    size_t size;
};

static void require_read(int error, const struct backup_offer *offer)
{
    if (error != OK)
        moving_fail("the checkpoint or the log of group %s cannot be read: %s", offer->origin.name, error_text(error));
}

static void read_base(const struct copy_record *record, const struct backup_offer *offer, struct buffer *out)
{
    struct archive_base base = {.origin = offer->origin, .index = offer->checkpoint_index};
    uint8_t bytes[ARCHIVE_GROUP_SIZE];
    if (base.index > 0) {
        require_read(node_backup_state(record->node, record->group, base.index, 0, out), offer);
        base.size = load_u64(out->data);
        base.table_size = load_u64(out->data + 8);
        buffer_clear(out);
    }
    moving_require_memory(buffer_append(out, bytes, archive_base_encode(&base, bytes).size));
}

static struct span read_body(struct copy_chapter *self, const struct copy_record *record)
{
    struct buffer *out = &self->body;
    struct backup_offer offer;
    buffer_clear(out);
    if (record->kind == ARCHIVE_SAVED) {
        uint8_t saved[8];
        store_u64(saved, (uint64_t)self->chapter.saved_ns);
        moving_require_memory(buffer_append(out, saved, sizeof saved));
        return buffer_span(out);
    }
    (void)node_backup_offer(record->node, record->group, &offer);
    if (record->kind == ARCHIVE_GROUP) {
        read_base(record, &offer, out);
    } else if (record->kind == ARCHIVE_STATE) {
        require_read(node_backup_state(record->node, record->group, offer.checkpoint_index, record->at, out), &offer);
        buffer_consume(out, STATE_PIECE_HEAD_SIZE - 8);
        store_u64(out->data, record->at);
    } else {
        require_read(node_backup_deliveries(record->node, record->group, record->at, offer.index, out), &offer);
    }
    return buffer_span(out);
}

static struct archive_record head_at(struct record_source *source, struct record_cursor cursor)
{
    const struct copy_record *record = &((struct copy_chapter *)source)->records[cursor.number];
    return (struct archive_record){record->kind, record->group, {.size = record->size}};
}

static struct span body_at(struct record_source *source, struct record_cursor cursor)
{
    struct copy_chapter *self = (struct copy_chapter *)source;
    return read_body(self, &self->records[cursor.number]);
}

/* Returns its body. */
static struct span add_record(struct copy_chapter *self, struct copy_record record)
{
    struct span body = read_body(self, &record);
    record.size = body.size;
    moving_require_memory(array_append(moving_heap(), &self->records, &self->count, &self->capacity, record));
    self->chapter.end += ARCHIVE_HEAD_SIZE + body.size;
    return body;
}

static void add_group(struct copy_chapter *self, struct node *node, const struct backup_offer *offer)
{
    uint32_t group = offer->origin.group;
    struct archive_base base = {0};
    struct stream_delivery delivery;
    (void)archive_base_decode(add_record(self, (struct copy_record){ARCHIVE_GROUP, group, .node = node}), &base);
    for (uint64_t at = 0; at < base.size;)
        at += add_record(self, (struct copy_record){ARCHIVE_STATE, group, node, .at = at}).size - 8;
    for (uint64_t after = offer->checkpoint_index; after < offer->index;) {
        struct span rest = add_record(self, (struct copy_record){ARCHIVE_DELIVERIES, group, node, .at = after});
        require_read(rest.size > 0 ? OK : ERROR_CORRUPT, offer);
        for (; stream_next(&rest, &delivery); after = delivery.last)
            if (delivery.time_ns > self->chapter.saved_ns)
                self->chapter.saved_ns = delivery.time_ns;
    }
}

static void add_furthest(struct copy_chapter *self, struct node *const *nodes, uint32_t count, uint32_t group)
{
    struct backup_offer offer, best = {0};
    struct node *furthest = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (node_backup_offer(nodes[i], group, &offer) == OK && offer.index > best.index) {
            best = offer;
            furthest = nodes[i];
        }
    }
    if (furthest != NULL)
        add_group(self, furthest, &best);
}

void copy_chapter_make(struct copy_chapter *out, struct node *const *nodes, uint32_t count)
{
    uint32_t end = 1;
    *out = (struct copy_chapter){.source = {head_at, body_at}, .body.heap = moving_heap()};
    out->chapter.source = &out->source;
    for (uint32_t i = 0; i < count; i++)
        if (node_directory(nodes[i])->next_number > end)
            end = node_directory(nodes[i])->next_number;
    for (uint32_t group = 0; group < end; group++)
        add_furthest(out, nodes, count, group);
    if (out->chapter.saved_ns == 0) /* checkpoints bear no time */
        out->chapter.saved_ns = clock_wall_ns();
    (void)add_record(out, (struct copy_record){.kind = ARCHIVE_SAVED});
}
