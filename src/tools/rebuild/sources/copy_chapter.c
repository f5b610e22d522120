/* Copies as a chapter (copy_chapter.h). Only the places of the records are kept; a body is read when it is asked for.
 */
#include "tools/rebuild/sources/copy_chapter.h"

#include "base/array.h"
#include "tools/backup/backup_file.h"
#include "host/real/clock.h"
#include "node/backup/standby_point.h"

struct copy_chapter {
    struct record_source source;
    struct chapter chapter;
    struct copy_record *records;
    uint32_t count, capacity;
    struct buffer body;
};

struct copy_record {
    enum archive_kind kind;
    uint32_t group;
    struct node *node;
    uint64_t at; /* the offset in the state, or the index before the deliveries */
    size_t size;
    bool kept; /* it lies in the file of a standby's point, and `at` is the offset of its body there */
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
    if (record->kept) {
        if (node_point_read(record->node, record->at, record->size, out) != OK || out->size != record->size)
            moving_fail("the file checkpoint-point-... of node %" PRIu32 " cannot be read any more",
                        node_id(record->node));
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
        require_read(
            node_backup_deliveries(record->node, record->group, record->at, offer.index, BACKUP_PIECE_BYTES, out),
            &offer);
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

static void note_record(struct copy_chapter *self, struct copy_record record, struct span body)
{
    struct stream_delivery delivery;
    record.size = body.size;
    moving_require_memory(array_append(moving_heap(), &self->records, &self->count, &self->capacity, record));
    self->chapter.end += ARCHIVE_HEAD_SIZE + body.size;
    while (record.kind == ARCHIVE_DELIVERIES && stream_next(&body, &delivery))
        if (delivery.time_ns > self->chapter.saved_ns)
            self->chapter.saved_ns = delivery.time_ns;
}

/* Returns its body. */
static struct span add_record(struct copy_chapter *self, struct copy_record record)
{
    struct span body = read_body(self, &record);
    note_record(self, record, body);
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
        while (stream_next(&rest, &delivery))
            after = delivery.last;
    }
}

/* The longest log may be that of a deposed leader, so the indexes cannot choose among several nodes. */
static void add_chosen(struct copy_chapter *self, struct node *node, const struct salvage *salvage, uint32_t group)
{
    const struct salvaged_copy *chosen = salvage != NULL ? salvage_of_group(salvage, group) : NULL;
    struct backup_offer offer;
    if (chosen != NULL)
        node = chosen->node;
    if (node_backup_offer(node, group, &offer) == OK && offer.index > 0)
        add_group(self, node, &offer);
}

static void add_streams(struct copy_chapter *self, struct node *const *nodes, uint32_t count,
                        const struct salvage *salvage)
{
    uint32_t end = 1;
    for (uint32_t i = 0; i < count; i++)
        if (node_directory(nodes[i])->next_number > end)
            end = node_directory(nodes[i])->next_number;
    for (uint32_t group = 0; group < end; group++)
        add_chosen(self, nodes[0], salvage, group);
}

/* A damaged file counts as none, since another directory may have a point. */
static void add_kept(struct copy_chapter *self, struct node *node)
{
    struct buffer *bytes = &self->body;
    for (uint64_t at = 0;; at += bytes->size) {
        struct archive_record record;
        buffer_clear(bytes);
        int error = node_point_read(node, at, ARCHIVE_HEAD_SIZE, bytes);
        if (error == OK && bytes->size == ARCHIVE_HEAD_SIZE)
            error = node_point_read(node, at + ARCHIVE_HEAD_SIZE, load_u32(bytes->data + 12), bytes);
        if (error != OK && error != ERROR_NOT_FOUND)
            moving_say("the file checkpoint-point-... of node %" PRIu32 " cannot be read: %s", node_id(node),
                       error_text(error));
        if (error != OK)
            self->chapter.end = self->count = 0;
        if (error != OK || !archive_next(&(struct span){bytes->data, bytes->size}, &record))
            return;
        note_record(self, (struct copy_record){record.kind, record.group, node, at + ARCHIVE_HEAD_SIZE, .kept = true},
                    record.body);
    }
}

static struct copy_chapter *chapter_make(struct node *const *nodes, uint32_t count, const struct salvage *salvage,
                                         bool in_file)
{
    struct copy_chapter *copies = moving_allocate(sizeof *copies);
    *copies = (struct copy_chapter){{head_at, body_at}, .chapter.source = &copies->source, .body.heap = moving_heap()};
    if (in_file)
        add_kept(copies, nodes[0]);
    else
        add_streams(copies, nodes, count, salvage);
    return copies;
}

struct chapter *copy_chapter_of(struct node *node, bool in_file)
{
    return &chapter_make(&node, 1, NULL, in_file)->chapter;
}

void copy_chapter_free(struct chapter *chapter)
{
    struct copy_chapter *copies = (struct copy_chapter *)chapter->source;
    buffer_free(&copies->body);
    heap_free(moving_heap(), copies->records);
    heap_free(moving_heap(), copies);
}

/* ---- points ---- */

void copied_point_free(struct chosen_point *point)
{
    survey_free(&point->survey);
    if (point->chapter != NULL)
        copy_chapter_free(point->chapter);
    *point = (struct chosen_point){0};
}

/* A standby's file has only what was committed, so an index tells its age. A time may be a guess. */
static bool is_later(const struct point *found, const struct point *best, bool in_file)
{
    if (found->count == 0 || best->count == 0)
        return found->count > 0;
    return in_file ? found->groups[0].index > best->groups[0].index : found->time_ns > best->time_ns;
}

/* Where a group's copy is missing or begins too late, the first group's log may still reach back to before that group
 * was created, however long ago that was. Only a standby that never had a later point may go back there: it has merely
 * not caught up with the new group. Only standbys write the file, but one that has lost it may write another. */
static bool is_outdated(struct chosen_point *point, struct node *const *nodes, uint32_t count, bool in_file)
{
    if (point->survey.last.count == 0 || !point->survey.precedes_group)
        return false;
    if (in_file)
        return node_point_round(nodes[0]) > point->survey.round;
    point->survey.first = survey_revive(point->chapter, &point->survey, 0);
    for (uint32_t i = 0; i < count; i++)
        if (revival_has_standby(point->survey.first, node_id(nodes[i])) &&
            node_point_round(nodes[i]) <= point->survey.round)
            return false;
    return true;
}

/* Replaces `best` if those nodes have a later point in their streams, or else the one node in its file. */
static void look_for_point(struct chosen_point *best, struct node *const *nodes, uint32_t count,
                           const struct salvage *salvage, bool in_file)
{
    struct copy_chapter *copies = chapter_make(nodes, count, salvage, in_file);
    struct chosen_point found = {.chapter = &copies->chapter};
    bool has_deliveries = copies->chapter.saved_ns != 0;
    if (copies->count > 0 && copies->records[0].group == 0) {
        if (!has_deliveries) /* checkpoints bear no time, and the survey needs one */
            copies->chapter.saved_ns = clock_wall_ns();
        (void)add_record(copies, (struct copy_record){.kind = ARCHIVE_SAVED});
        survey_chapter(&copies->chapter, INT64_MAX, &found.survey);
    }
    if (!has_deliveries && found.survey.first != NULL && revival_status(found.survey.first).keyspace_ns != 0)
        found.survey.last.time_ns = revival_status(found.survey.first).keyspace_ns;
    if (!is_later(&found.survey.last, &best->survey.last, in_file) || is_outdated(&found, nodes, count, in_file)) {
        copied_point_free(&found);
        return;
    }
    copied_point_free(best);
    *best = found;
}

bool copied_point_find(struct chosen_point *out, struct node *const *nodes, uint32_t count,
                       const struct salvage *salvage)
{
    *out = (struct chosen_point){0};
    look_for_point(out, nodes, count, salvage, false);
    /* The chosen copy of one group may begin later than that of another ends. */
    bool tries_each = out->chapter == NULL && count > 1;
    for (uint32_t i = 0; tries_each && i < count; i++)
        look_for_point(out, nodes + i, 1, NULL, false);
    /* Streams that have lost the last point may still have an old one, as from before a dropped group was created. */
    for (uint32_t i = 0; i < count; i++)
        look_for_point(out, nodes + i, 1, NULL, true);
    return out->chapter != NULL;
}
