/* Serving a backup (node_backup.h), a bounded piece at a time. */
#include <stdio.h>

#include "node/backup/former.h"
#include "node/backup/marker_internal.h"
#include "node/backup/standby_point.h"
#include "node/node_members.h"
#include "service/kv/shard/kv_shard_state.h"
#include "storage/checkpoint_point.h"

static struct member *whole_copy(const struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    return member != NULL && member->role->holds_copy && member->adopting.phase == ADOPT_NONE ? member : NULL;
}

int node_backup_offer(struct node *node, uint32_t group, struct backup_offer *out)
{
    struct member *member = whole_copy(node, group);
    struct roster roster;
    if (member == NULL)
        return ERROR_NOT_FOUND;
    bool begins_as_first = member->spec->is_shard && !spec_begins_empty(member->spec);
    if (!protocol_is_consensus(member->protocol) || !node_roster(node, begins_as_first ? 0 : group, &roster))
        return ERROR_INVALID;
    const struct group_spec *spec = member->spec;
    *out = (struct backup_offer){.origin = {.cluster = node->identity.cluster,
                                            .tag = node->options->cluster,
                                            .hash_key = {spec->hash_key[0], spec->hash_key[1]},
                                            .service_bytes_max = member->admits ? 0 : spec->tuning.service_bytes_max,
                                            .birth_level = node->identity.birth_level,
                                            .group = group,
                                            .k = roster.founder_k,
                                            .founder_count = roster.founder_count,
                                            .is_shard = spec->is_shard,
                                            .first_slot = spec->first_slot,
                                            .protocol = spec->protocol,
                                            .service = spec->service},
                                 .liars = group_liars(spec),
                                 .level = member_level(member),
                                 .checkpoint_index = member->checkpoint_index,
                                 .index = member->state_index,
                                 .now_ns = member_time_ns(member),
                                 .slots_end = member_slots_end(member),
                                 .marker = marking_of(member)->last,
                                 .whole_rounds = marking_whole_rounds(marking_of(member)),
                                 .absent = buffer_span(&marking_of(member)->absent),
                                 .absent_since = marking_of(member)->absent_since};
    memcpy(out->origin.founders, roster.founders, sizeof roster.founders);
    snprintf(out->origin.name, sizeof out->origin.name, "%s", spec->name);
    return OK;
}

void node_lending_end(struct node *node)
{
    if (backups_of(node)->lending.reader != NULL)
        checkpoint_reader_free(backups_of(node)->lending.reader);
    backups_of(node)->lending.reader = NULL;
}

static int lend(struct node *node, uint32_t group, uint64_t index)
{
    struct lending next = backups_of(node)->lending;
    if (next.reader == NULL || next.head.group != group || next.head.index != index) {
        int error = checkpoint_open(&next.reader, node->heap, node->disk, group, index, &next.head);
        if (error != OK)
            return error;
        node_lending_end(node);
        node_wake_parts(node);
    }
    next.until_ns = node->now_ns + STREAM_HOLD_S * NS_PER_S;
    backups_of(node)->lending = next;
    return OK;
}

int node_backup_state(struct node *node, uint32_t group, uint64_t index, uint64_t offset, struct buffer *out)
{
    const struct checkpoint_head *head = &backups_of(node)->lending.head;
    struct member *member = whole_copy(node, group);
    int error = member != NULL ? lend(node, group, index) : ERROR_NOT_FOUND;
    if (error == OK && offset >= head->size - head->part_size)
        return ERROR_INVALID;
    struct span bytes = {0};
    if (error == OK)
        error = checkpoint_read(backups_of(node)->lending.reader, head->part_size + offset, BACKUP_PIECE_BYTES, &bytes);
    if (error == ERROR_CORRUPT || error == ERROR_IO) {
        if (backups_of(node)->lending.reader != NULL)
            (void)member_annex_is_damaged(member, backups_of(node)->lending.reader);
        member_forget_base(member);
        node_lending_end(node); /* a repair may put a sound file under that name */
    }
    if (error != OK)
        return error;
    uint8_t sizes[STATE_PIECE_HEAD_SIZE];
    store_u64(sizes, head->size - head->part_size);
    store_u64(sizes + 8, head->table_size);
    store_u64(sizes + 16, head->digest);
    return buffer_append(out, sizes, sizeof sizes) && buffer_append(out, bytes.data, bytes.size) ? OK : ERROR_NO_MEMORY;
}

int node_point_read(struct node *node, uint64_t offset, size_t size, struct buffer *out)
{
    int error = lend(node, CHECKPOINT_POINT_GROUP, CHECKPOINT_POINT_INDEX);
    for (struct span bytes; error == OK && size > 0; offset += bytes.size, size -= bytes.size) {
        error = checkpoint_read(backups_of(node)->lending.reader, offset, size, &bytes);
        if (bytes.size == 0)
            break;
        if (!buffer_append(out, bytes.data, bytes.size))
            error = ERROR_NO_MEMORY;
    }
    return error;
}

int node_backup_deliveries(struct node *node, uint32_t group, uint64_t after, uint64_t last, size_t bytes,
                           struct buffer *out)
{
    const struct member *member = whole_copy(node, group);
    if (member == NULL || member->state_index < last || member->state_index < after)
        return ERROR_BUSY;
    size_t kept = out->size;
    int error = node_stream_read(node, group, after, last > after ? bytes : 0, out);
    if (error != OK || out->size == kept)
        return error;
    struct span rest = span_of(out->data + kept, out->size - kept);
    for (struct stream_delivery delivery; stream_next(&rest, &delivery) && delivery.index <= last;)
        kept += delivery.whole.size;
    out->size = kept;
    return OK;
}
