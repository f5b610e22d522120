/* The note "groups", a file in which a node keeps the directory that it follows (node_groups.c). */
#include "node/directory/hosting.h"

#include "node/directory/directory_rules.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_reroute.h"
#include "node/succession/succession.h"
#include "service/directory/directory_shards.h"
#include "storage/note.h"

enum { NOTE_HEAD_SIZE = 8 };

static const char note_name[] = "groups";

/* Only the first group's roster has addresses. */
enum { LATER_ROSTER_BYTES_MAX = ROSTER_BYTES_MAX - ROSTER_SEATS_MAX * ROSTER_ADDRESS_SIZE };
_Static_assert(NOTE_HEAD_SIZE + DIRECTORY_BYTES_MAX + ROSTER_BYTES_MAX + FOLLOWERS_BYTES_MAX +
                       NODE_MEMBERS_MAX * (LATER_ROSTER_BYTES_MAX + 32) <=
                   NOTE_BYTES_MAX,
               "all but the chains of rosters fits");

static bool has_new_prefix(const struct directory *directory, const struct directory *noted)
{
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory->groups[i].prefix_size > 0 && directory_find_number(noted, directory->groups[i].number) == NULL)
            return true;
    return false;
}

int node_groups_write_note(struct node *node, const struct directory *directory, uint64_t first_from)
{
    struct buffer bytes = {.heap = node->heap};
    int error = ERROR_NO_MEMORY;
    size_t size = directory_size(directory);
    size_t room = size < NOTE_BYTES_MAX ? NOTE_BYTES_MAX - size : 0;
    if (buffer_grow(&bytes, NOTE_HEAD_SIZE) != NULL && node_known_note(node, &bytes, room) &&
        buffer_reserve(&bytes, size)) {
        store_u64(bytes.data, first_from);
        bytes.size += directory_encode(directory, bytes.data + bytes.size);
        bool skips = directory->count > 0 && rule_is_off(&node->options->groups[0], RULE_GROUPS_RECORDED);
        error = skips ? OK
                      : note_write(node->disk, node->heap, note_name, node->options->cluster, node->options->id,
                                   buffer_span(&bytes));
    }
    buffer_free(&bytes);
    if (error != OK)
        return error;
    bool moves_keys = has_new_prefix(directory, &node->directory);
    uint32_t first_shard = directory_slot_owner(&node->directory, 0);
    node_tell_ended_transfers(node, directory);
    if (!directory_copy(&node->directory, directory))
        return ERROR_NO_MEMORY;
    /* A node that has found the first shard before it is listed stays sharded, since it may have remote members. */
    directory_follow_heir(&node->directory, first_shard);
    if (moves_keys) /* the new group hides what caches have of its keys, and may be at other nodes */
        member_notices_dropped(node->members[0]);
    node->first_from = first_from;
    hosting_of(node)->lazy_ns = 0;
    node_known_noted(node);
    return OK;
}

int node_groups_read(struct node *node)
{
    struct buffer bytes = {.heap = node->heap};
    int error = note_read(node->disk, note_name, node->options->cluster, node->options->id, &bytes);
    struct span rest = buffer_span(&bytes);
    if (error == OK && (span_take(&rest, NOTE_HEAD_SIZE) == NULL || !node_known_recall(node, &rest) ||
                        !directory_decode(rest, &node->directory)))
        error = ERROR_CORRUPT;
    if (error == OK)
        node->first_from = load_u64(bytes.data);
    buffer_free(&bytes);
    return error;
}

/* A roster that is noted along the way may give this node a seat or take one, which the next turn must act on. */
int node_groups_note(struct node *node, uint64_t first_from)
{
    hosting_of(node)->groups_undone |= node_has_directory(node) && !node_known_is_noted(node);
    return node_groups_write_note(node, &node->directory, first_from);
}

int node_groups_found(struct disk *disk, struct heap *heap, uint64_t tag, uint32_t id,
                      const struct directory *directory)
{
    struct buffer bytes = {.heap = heap};
    if (!buffer_reserve(&bytes, NOTE_HEAD_SIZE + directory_size(directory)))
        return ERROR_NO_MEMORY;
    store_u64(bytes.data, 0);
    bytes.size = NOTE_HEAD_SIZE + directory_encode(directory, bytes.data + NOTE_HEAD_SIZE);
    int error = note_write(disk, heap, note_name, tag, id, buffer_span(&bytes));
    buffer_free(&bytes);
    return error;
}
