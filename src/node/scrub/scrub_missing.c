/* Noticing between passes that a file is gone.
 *
 * A file that is open can be written after it has been deleted, so a node would acknowledge writes that its next start
 * cannot find. Only the directory shows that. And a segment that is damaged may be read for a member that lags, which
 * gets no further until the segment has been replaced. Either way the repair is the usual one (scrub_repair.c). */
#include <string.h>

#include "base/time.h"
#include "node/scrub/scrub_internal.h"

enum {
    PAUSE_MS_A_GROUP = 10, /* each has a few files, and the loop waits for the list */
    STUCK_S = 15,          /* longer than the kernel takes to ask for a checkpoint again */
};

/* ---- files that are deleted ---- */

struct listing {
    struct node *node;
    uint32_t count;
};

static void count_if_needed(void *context, const char *name)
{
    struct listing *found = context;
    uint32_t number;
    uint64_t index;
    if (wal_segment_of(name, &number)) {
        enum wal_use use = wal_use_of(found->node->wal, number);
        found->count += use == WAL_USE_SEGMENT || use == WAL_USE_SPARE;
    } else if (checkpoint_file_of(name, &number, &index)) {
        found->count += scrub_needs_checkpoint(node_member_of(found->node, number), index);
    } else {
        for (struct scrub_file file = {.kind = FILE_IDENTITY}; file.kind <= FILE_JOINED; file.kind++) {
            char own[DISK_NAME_SIZE_MAX];
            scrub_file_name(&file, own);
            found->count += strcmp(name, own) == 0 && scrub_file_is_in_use(found->node, &file);
        }
    }
}

/* False if it is missing. */
static bool look_for(struct node *node, const struct scrub_file *file)
{
    char name[DISK_NAME_SIZE_MAX];
    uint32_t handle;
    scrub_file_name(file, name);
    int result = node->disk->open(node->disk, name, false, &handle);
    if (result == OK)
        node->disk->close(node->disk, handle);
    if (result == ERROR_NOT_FOUND)
        scrub_repair_begin(node, file, result);
    return result != ERROR_NOT_FOUND;
}

/* A walk over the files that the node needs, which counts them. */
struct walk {
    struct node *node;
    bool opens;
    uint32_t count;
};

static void walk_file(struct walk *walk, enum file_kind kind, uint32_t group, uint64_t number)
{
    const struct scrub_file file = {.kind = kind, .group = group, .number = number};
    if (!scrub_file_is_in_use(walk->node, &file))
        return;
    walk->count++;
    if (walk->opens)
        (void)look_for(walk->node, &file);
}

static void walk_segment(void *context, uint32_t number)
{
    struct walk *walk = context;
    if (wal_use_of(walk->node->wal, number) != WAL_USE_RENAMING)
        walk_file(walk, FILE_SEGMENT, 0, number);
}

static uint32_t walk_files(struct node *node, bool opens)
{
    struct walk walk = {.node = node, .opens = opens};
    for (enum file_kind kind = FILE_IDENTITY; kind <= FILE_JOINED; kind++)
        walk_file(&walk, kind, 0, 0);
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        if (scrub_needs_checkpoint(member, member->checkpoint_index))
            walk_file(&walk, FILE_CHECKPOINT, member->spec->group, member->checkpoint_index);
        if (scrub_needs_checkpoint(member, member->checkpoint_head.base.index))
            walk_file(&walk, FILE_CHECKPOINT, member->spec->group, member->checkpoint_head.base.index);
    }
    wal_list_files(node->wal, walk_segment, &walk);
    return walk.count;
}

void node_scrub_find_missing(struct node *node)
{
    struct scrub *scrub = scrub_of(node);
    struct listing found = {.node = node};
    uint32_t number;
    if (node->failed || node->arriving || !node_can(node)->keep_data || node->now_ns < scrub->missing_ns)
        return;
    if (directory_is_crowded(&node->directory))
        scrub->missing_ns = node->now_ns + node->member_count * PAUSE_MS_A_GROUP * NS_PER_MS;
    if (wal_find_truncated(node->wal, &number))
        scrub_repair_begin(node, &(struct scrub_file){.kind = FILE_SEGMENT, .number = number}, ERROR_CORRUPT);
    if (node->disk->list(node->disk, count_if_needed, &found) != OK || found.count == walk_files(node, false))
        return;
    /* If the identity cannot be written again, the directory itself is gone. The log then keeps the files that it has
     * open for as long as they last, which leaves time for a backup. */
    if (look_for(node, &(struct scrub_file){.kind = FILE_IDENTITY}))
        (void)walk_files(node, true);
}

/* ---- records that cannot be read ---- */

/* No checkpoint can stand for a record that is yet to be executed. If only this member has it, as a leader may, the
 * group would wait for it for ever. PBFT's members get past that by a view change. */
static bool is_stuck(struct member *member, uint64_t position)
{
    struct member_scrub *state = member_scrub_of(member);
    int64_t now_ns = member->node->now_ns;
    if (position < member->checkpoint_head.keep_from || !group_can(member->spec)->rely_on_leader)
        return false;
    bool may_be_cut = member->saving.failed || parts_forbid_checkpoint(member);
    if (may_be_cut || state->unreadable.index != member->state_index ||
        now_ns - state->unreadable.last_ns > STUCK_S * NS_PER_S) {
        state->unreadable.index = member->state_index;
        state->unreadable.since_ns = now_ns;
    }
    state->unreadable.last_ns = now_ns;
    return now_ns - state->unreadable.since_ns > STUCK_S * NS_PER_S && member->checkpointing.writer == NULL &&
           !member->queued.has_state;
}

void scrub_note_unreadable(void *context, uint32_t segment, uint32_t group, uint64_t position, int error)
{
    struct node *node = context;
    struct member *member = node_member_of(node, group);
    if (rule_is_off(&node->options->groups[0], SCRUB_UNREADABLE_STOPS))
        node_fail(node, "%s (%s)", "a record could not be read back from the log", error);
    scrub_repair_begin(node, &(struct scrub_file){.kind = FILE_SEGMENT, .number = segment}, error);
    if (member != NULL && member->spec->member_count > 1 && is_stuck(member, position))
        member_fail_to_read(member, error);
}
