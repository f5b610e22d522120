/* Steps applied to a description of a cluster, and told in words (placement.h). */
#include <inttypes.h>
#include <stdio.h>

#include "base/error.h"
#include "placement/placement.h"

enum { LIST_SIZE = 11 * PLACEMENT_MEMBERS_MAX + 1, MODEL_MOVES = 256 };

/* ---- the model ---- */

static void apply_move(struct placement_cluster *cluster, struct placement_group *group,
                       const struct placement_members *next)
{
    for (uint32_t i = 0; i < next->count && group->kind != PLACEMENT_VOTERS; i++)
        placement_node_of(cluster, next->nodes[i])->used_bytes += group->bytes;
    for (uint32_t i = 0; i < group->members.count && group->kind != PLACEMENT_VOTERS; i++) {
        struct placement_node *node = placement_node_of(cluster, group->members.nodes[i]);
        node->used_bytes -= node->used_bytes < group->bytes ? node->used_bytes : group->bytes;
    }
    group->members = *next;
    group->planned.count = 0;
    if (placement_same(&group->members, &group->requested)) {
        group->requested.count = 0;
        group->pinned = true;
    }
}

/* Bytes and load are assumed to be spread evenly over the slots. */
static void apply_split(struct placement_cluster *cluster, struct placement_group *parent, uint32_t slot)
{
    struct placement_group heir = *parent;
    uint32_t slots = parent->end_slot - parent->first_slot;
    heir.number = cluster->groups[cluster->group_count - 1].number + 1;
    heir.kind = PLACEMENT_SHARD;
    heir.first_slot = parent->end_slot = slot;
    heir.bytes = parent->bytes * (heir.end_slot - slot) / slots;
    heir.load = parent->load * (heir.end_slot - slot) / slots;
    heir.pinned = false;
    heir.requested.count = 0;
    parent->bytes -= heir.bytes;
    parent->load -= heir.load;
    if (parent->kind == PLACEMENT_UNSHARDED)
        parent->kind = PLACEMENT_VOTERS;
    cluster->groups[cluster->group_count++] = heir;
}

void placement_apply(struct placement_cluster *cluster, const struct placement_step *step)
{
    struct placement_group *group = placement_group_of(cluster, step->group);
    switch (step->action) {
    case PLACEMENT_SPLIT:
        apply_split(cluster, group, step->slot);
        break;
    case PLACEMENT_MOVE:
    case PLACEMENT_LEAD:
        apply_move(cluster, group, &step->members);
        group->leader = step->leader;
        break;
    case PLACEMENT_CANCEL:
        group->planned.count = 0;
        break;
    case PLACEMENT_REFUSE_SPLIT:
    case PLACEMENT_REFUSE_MOVE:
    case PLACEMENT_WAIT:
        break;
    }
}

static void complete_pending(struct placement_cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        cluster->nodes[i].surplus_bytes = 0;
    for (struct placement_group *group = cluster->groups; group < cluster->groups + cluster->group_count; group++) {
        if (group->planned.count > 0)
            apply_move(cluster, group, &group->planned);
        if (group->leader != 0 && !placement_has(&group->members, group->leader))
            group->leader = group->members.nodes[0];
        group->splitting = group->sheds = group->fresh = false;
    }
}

int placement_settle(struct placement_cluster *cluster, struct heap *heap, placement_witness *witness, void *context)
{
    struct placement_step *steps = heap_alloc(heap, ((size_t)cluster->goals.groups_max + 1) * sizeof *steps);
    uint32_t moves_max = cluster->goals.moves_max;
    int total = steps != NULL ? 0 : ERROR_NO_MEMORY;
    complete_pending(cluster);
    cluster->goals.moves_max = MODEL_MOVES; /* the rate does not matter here, and fewer rounds are quicker */
    for (bool last = false; total >= 0 && !last;) {
        int count = placement_next(cluster, heap, steps);
        last = true;
        for (int i = 0; i < count; i++)
            last &= placement_is_report(&steps[i]);
        for (int i = 0; i < count; i++) {
            if (witness != NULL && (last || !placement_is_report(&steps[i])))
                witness(context, placement_group_of(cluster, steps[i].group), &steps[i]);
            placement_apply(cluster, &steps[i]);
            total += !placement_is_report(&steps[i]);
        }
        total = count < 0 ? count : total;
    }
    cluster->goals.moves_max = moves_max;
    heap_free(heap, steps);
    return total;
}

/* ---- words ---- */

static const char *list_of(const struct placement_members *members, char out[LIST_SIZE])
{
    int size = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < members->count; i++)
        size += snprintf(out + size, LIST_SIZE - (size_t)size, "%s%" PRIu32, i > 0 ? "," : "", members->nodes[i]);
    return out;
}

static int print_action(const struct placement_group *group, const struct placement_step *step, char *out, size_t size)
{
    char from[LIST_SIZE], to[LIST_SIZE];
    switch (step->action) {
    case PLACEMENT_SPLIT:
        return step->slot == 0 ? snprintf(out, size, "give all keys to the first shard")
                               : snprintf(out, size, "split at slot %" PRIu32, step->slot);
    case PLACEMENT_MOVE:
        return snprintf(out, size, "move from %s to %s", list_of(&group->members, from), list_of(&step->members, to));
    case PLACEMENT_LEAD:
        return snprintf(out, size, "transfer leadership from %" PRIu32 " to %" PRIu32, group->leader, step->leader);
    case PLACEMENT_CANCEL:
        return snprintf(out, size, "cancel the move to %s", list_of(&group->planned, to));
    case PLACEMENT_REFUSE_MOVE:
        return snprintf(out, size, "cannot move to %s", list_of(&step->members, to));
    case PLACEMENT_REFUSE_SPLIT:
    case PLACEMENT_WAIT:
        break;
    }
    if (step->reason == PLACEMENT_NO_ROOM || step->reason == PLACEMENT_TOO_MANY)
        return snprintf(out, size, "cannot split");
    if (step->reason == PLACEMENT_TOLERANCE)
        return snprintf(out, size, "needs more than its %" PRIu32 " voters", group->members.count);
    return snprintf(out, size, "needs a node on another machine, with room for %" PRIu64 " MiB",
                    (group->bytes >> 20) + 1);
}

static void print_reason(const struct placement_group *group, const struct placement_step *step, char *out, size_t size)
{
    static const char *const of_node[PLACEMENT_TOO_MANY + 1] = {[PLACEMENT_NODE_DOWN] = "is down",
                                                                [PLACEMENT_NODE_DEAD] = "is dead",
                                                                [PLACEMENT_NODE_DRAINS] = "is being drained",
                                                                [PLACEMENT_NODE_FULL] = "is nearly full",
[PLACEMENT_DISK_FULL] = "has a full or nearly full disk"};
    static const char *const plain[PLACEMENT_TOO_MANY + 1] = {
        [PLACEMENT_REQUESTED] = "as requested",
        [PLACEMENT_COPY_COUNT] = "to have the right number of members",
        [PLACEMENT_TOLERANCE] = "to survive as many failures as it was set up for; `lockstep doctor` says what to do",
        [PLACEMENT_DOMAINS] = "to survive the loss of a zone or machine",
        [PLACEMENT_LARGE] = "because it is large",
        [PLACEMENT_HOT] = "because it is busy",
        [PLACEMENT_UNEVEN] = "to even out the nodes",
        [PLACEMENT_TOO_MANY] = "because the cluster has as many groups as it can have"};
    if (of_node[step->reason] != NULL)
        snprintf(out, size, ", because node %" PRIu32 " %s", step->node, of_node[step->reason]);
    else if (plain[step->reason] != NULL)
        snprintf(out, size, ", %s", plain[step->reason]);
    else if (step->action == PLACEMENT_REFUSE_MOVE)
        snprintf(out, size,
                 ", because node %" PRIu32 " has no room for a copy of its %" PRIu64
                 " MiB; raise --maxmemory or --memory-limit there, or free some memory or disk space",
                 step->node, (group->bytes >> 20) + 1);
    else
        snprintf(
            out, size,
            ", because node %" PRIu32 " has no room for a second copy of its %" PRIu64
            " MiB; restart its members one by one with a --memory-limit of three times their data, or free some memory",
            step->node, (group->bytes >> 20) + 1);
}

const char *placement_describe(const struct placement_group *group, const struct placement_step *step,
                               char out[PLACEMENT_TEXT_SIZE])
{
    int size = print_action(group, step, out, PLACEMENT_TEXT_SIZE);
    if (size >= 0 && size < PLACEMENT_TEXT_SIZE)
        print_reason(group, step, out + size, PLACEMENT_TEXT_SIZE - (size_t)size);
    return out;
}

bool placement_describe_change(const struct placement_group *group, char out[PLACEMENT_TEXT_SIZE])
{
    char from[LIST_SIZE], to[LIST_SIZE];
    uint64_t mib = group->bytes >> 20;
    list_of(&group->members, from);
    list_of(&group->planned, to);
    if (group->planned.count > 0 && !placement_same(&group->planned, &group->members))
        snprintf(out, PLACEMENT_TEXT_SIZE, "moving %" PRIu64 " MiB from %.100s to %.100s", mib, from, to);
    else if (group->planned.count > 0)
        snprintf(out, PLACEMENT_TEXT_SIZE, "transferring leadership to %" PRIu32, group->leader);
    else if (group->splitting)
        snprintf(out, PLACEMENT_TEXT_SIZE, "splitting %" PRIu64 " MiB", mib);
    else if (group->sheds)
        snprintf(out, PLACEMENT_TEXT_SIZE, "dropping the keys that it has given away in a split");
    else if (group->kind != PLACEMENT_FIXED && group->kind != PLACEMENT_TENDED && group->leader == 0)
        snprintf(out, PLACEMENT_TEXT_SIZE, "waiting for the nodes %s to elect a leader", from);
    else
        return false;
    return true;
}
