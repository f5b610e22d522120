/* Whether a checkpoint is whole, or an increment: only what has changed since the last whole one, its base.
 *
 * Each increment holds all changes since the base, so a checkpoint is never more than two files, and nothing is ever
 * merged: when increments stop paying, the next checkpoint is whole, from memory, and becomes the base. They stop when
 *
 *   - more than a quarter of the data would be in the increment, or is outdated in the base. That bounds the disk that
 *     a checkpoint takes, and the time of a restart;
 *   - together they have taken twice the bytes of the base. Keys that changed once are written again each time;
 *   - the disk could not hold a whole one beside the increment. That one is the only way to get rid of the base.
 *
 * A base is always a checkpoint that this process has written itself, so the first after a start or an adoption is
 * whole. That costs about what the loading did.
 *
 * Members that do not trust each other compare their checkpoints' bytes, which an increment makes depend on the
 * member's history. So they write whole ones only. */
#include "node/kernel/node_increment.h"

#include "base/compare.h"
#include "node/kernel/node_internal.h"

enum {
    CHANGED_PARTS = 4,
    CHANGED_BYTES_FREE = 64 << 10, /* an increment takes so much anyway */
    BASES_SPENT_MAX = 2,
};

static bool takes_increments(const struct member *member, uint64_t data_bytes)
{
    const struct node *node = member->node;
    uint64_t least = node->options->increment_data_bytes_min;
    return least > 0 && data_bytes >= least && member->service->checkpoint_begin_base != NULL &&
           group_can(member->spec)->checkpoint_alone && !member_is_outdated(member) &&
           node->identity.level >= member_level(member); /* or a build that cannot read them might open the directory */
}

static bool increment_pays(const struct member *member, uint64_t data_bytes, uint64_t unchanged_bytes)
{
    const struct increments *state = &member->increments;
    uint64_t most = data_bytes / CHANGED_PARTS + CHANGED_BYTES_FREE;
    return beyond(data_bytes, unchanged_bytes) <= most && beyond(state->data_bytes, unchanged_bytes) <= most &&
           state->last_bytes <= state->base.head.size / CHANGED_PARTS + CHANGED_BYTES_FREE &&
           state->spent_bytes < BASES_SPENT_MAX * state->base.head.size;
}

static bool has_room_for_both(const struct node *node, uint64_t data_bytes)
{
    return !node->leaves_room && node->disk->room(node->disk) >= data_bytes + data_bytes / 2 + 4 * CHANGED_BYTES_FREE;
}

/* An operator may have removed the file. Whether its content has rotted only scrubbing finds out. */
static bool base_is_there(const struct member *member)
{
    const struct checkpoint_head *base = &member->increments.base.head;
    struct checkpoint_reader *reader;
    struct checkpoint_head head;
    if (checkpoint_open(&reader, member->node->heap, member->node->disk, base->group, base->index, &head) != OK)
        return false;
    checkpoint_reader_free(reader);
    return head.digest == base->digest;
}

void member_increment_choose(struct member *member)
{
    struct checkpointing *writing = &member->checkpointing;
    const struct increments *state = &member->increments;
    uint64_t data = writing->data_bytes, base_index = state->base.head.index;
    if (!takes_increments(member, data))
        return;
    uint64_t unchanged = member->service->unchanged_bytes(member->service_self);
    bool increment = state->is_usable && member->state_index > base_index && increment_pays(member, data, unchanged) &&
                     has_room_for_both(member->node, data) && base_is_there(member);
    writing->kind = increment ? CHECKPOINT_INCREMENT : CHECKPOINT_BASE;
    if (!increment)
        return;
    writing->head.base.index = base_index;
    writing->data_bytes = beyond(data, unchanged);
}

void member_increment_begin(struct member *member)
{
    struct checkpointing *writing = &member->checkpointing;
    if (writing->kind == CHECKPOINT_INCREMENT) {
        member->service->checkpoint_begin_increment(member->service_self);
        return;
    }
    member_increments_end(member);
    if (writing->kind == CHECKPOINT_PLAIN)
        member->service->checkpoint_begin(member->service_self);
    else if (!member->service->checkpoint_begin_base(member->service_self))
        writing->kind = CHECKPOINT_PLAIN;
}

bool member_increment_close(struct member *member)
{
    struct checkpointing *writing = &member->checkpointing;
    struct increments *state = &member->increments;
    if (writing->kind != CHECKPOINT_INCREMENT)
        return true;
    state->last_bytes = writing->added_bytes + writing->piece.size;
    if (!checkpoint_gap_write(&state->base, state->last_bytes, &writing->piece))
        return false;
    state->spent_bytes += state->last_bytes;
    return true;
}

void member_increment_saved(struct member *member)
{
    const struct checkpointing *writing = &member->checkpointing;
    struct increments *state = &member->increments;
    member->node->counters.checkpoint_bytes += checkpoint_own_size(checkpoint_written(writing->writer));
    member->node->counters.increments += writing->kind == CHECKPOINT_INCREMENT;
    if (writing->kind != CHECKPOINT_BASE)
        return;
    state->data_bytes = writing->data_bytes;
    state->is_usable = checkpoint_take_base(writing->writer, &state->base);
}

void member_forget_base(struct member *member)
{
    member->increments.is_usable = false; /* one that is being written still needs the rest */
}

void member_increments_end(struct member *member)
{
    checkpoint_base_free(&member->increments.base);
    member->increments = (struct increments){0};
}
