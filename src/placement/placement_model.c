/* Steps applied to a description of a cluster, and told in words (placement.h). */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "placement/placement_internal.h"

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

static void unmark(struct placement_cuts *set, uint32_t slot)
{
    set->bits[slot / 8] &= (uint8_t) ~(1U << slot % 8);
}

static void move_slots(struct placement_cluster *cluster, struct placement_group *giver,
                       struct placement_group *receiver, const struct placement_step *step)
{
    if (placement_slots(receiver) == 0)
        receiver->first_slot = receiver->end_slot = step->slot;
    if (receiver->has_prefix || !step->of_prefix) {
        receiver->first_slot = step->slot < receiver->first_slot ? step->slot : receiver->first_slot;
        receiver->end_slot = step->end_slot > receiver->end_slot ? step->end_slot : receiver->end_slot;
    }
    if (step->of_prefix && !giver->has_prefix)
        return;
    if (step->end_slot == giver->end_slot)
        giver->end_slot = step->slot;
    else
        giver->first_slot = step->end_slot;
    if (step->of_prefix)
        return;
    /* The balancer deletes the goals that are reached. */
    unmark(&cluster->goals.cuts, receiver->first_slot);
    for (uint32_t slot = receiver->first_slot + 1; step->receiver != 0 && slot < receiver->end_slot; slot++)
        unmark(&cluster->goals.joins, slot);
}

static void drop_if_empty(struct placement_cluster *cluster, struct placement_group *group)
{
    if (group->kind == PLACEMENT_UNSHARDED && placement_slots(group) == 0)
        group->kind = PLACEMENT_VOTERS;
    if (group->kind == PLACEMENT_SHARD && placement_slots(group) == 0)
        memmove(group, group + 1, (size_t)(cluster->groups + --cluster->group_count - group) * sizeof *group);
}

static struct placement_group *add_shard(struct placement_cluster *cluster, const struct placement_step *step)
{
    struct placement_group *added = &cluster->groups[cluster->group_count++];
    *added = (struct placement_group){.number = added[-1].number + 1,
                                      .kind = PLACEMENT_SHARD,
                                      .members = step->members,
                                      .leader = step->members.nodes[0],
                                      .has_prefix = step->of_prefix};
    cluster->goals.gathers &= !step->of_prefix;
    return added;
}

static void apply_transfer(struct placement_cluster *cluster, struct placement_group *giver,
                           const struct placement_step *step)
{
    struct placement_group *receiver = step->receiver != 0 ? placement_group_of(cluster, step->receiver)
                                                           : add_shard(cluster, step);
    uint64_t bytes = placement_bytes_of(giver, step);
    uint64_t load = step->of_prefix && !giver->has_prefix
                        ? 0
                        : giver->load * (step->end_slot - step->slot) / placement_slots(giver);
    for (struct placement_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (placement_holds(giver, node->id))
            node->used_bytes -= node->used_bytes < bytes ? node->used_bytes : bytes;
        if (placement_holds(receiver, node->id))
            node->used_bytes += bytes;
    }
    if (receiver->bytes == 0)
        receiver->coolable_parts = giver->coolable_parts;
    giver->bytes -= bytes;
    giver->load -= load;
    receiver->bytes += bytes;
    receiver->load += load;
    giver->transfer = receiver->transfer = (struct placement_transfer){0};
    giver->calm = false;
    move_slots(cluster, giver, receiver, step);
    drop_if_empty(cluster, giver);
}

void placement_finish_transfers(struct placement_cluster *cluster)
{
    for (uint32_t i = cluster->group_count; i-- > 0;) {
        struct placement_group *group = &cluster->groups[i];
        const struct placement_transfer *transfer = &group->transfer;
        const struct placement_step step = {.receiver = transfer->receiver,
                                            .slot = transfer->first_slot,
                                            .end_slot = transfer->end_slot,
                                            .of_prefix = transfer->of_prefix};
        if (placement_gives(group) && placement_group_of(cluster, step.receiver) != NULL)
            apply_transfer(cluster, group, &step);
    }
    for (uint32_t i = cluster->group_count; i-- > 0;)
        drop_if_empty(cluster, &cluster->groups[i]);
}

void placement_apply(struct placement_cluster *cluster, const struct placement_step *step)
{
    struct placement_group *group = placement_group_of(cluster, step->group);
    switch (step->action) {
    case PLACEMENT_TRANSFER:
        apply_transfer(cluster, group, step);
        break;
    case PLACEMENT_STOP:
        if (placement_group_of(cluster, group->transfer.receiver) != NULL)
            placement_group_of(cluster, group->transfer.receiver)->transfer = (struct placement_transfer){0};
        group->transfer = (struct placement_transfer){0};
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
    case PLACEMENT_REFUSE_MERGE:
    case PLACEMENT_WAIT:
        break;
    }
}

static void complete_pending(struct placement_cluster *cluster)
{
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
    placement_finish_transfers(cluster);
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

static int print_transfer(const struct placement_group *giver, const struct placement_step *step, char *out,
                          size_t size)
{
    char to[LIST_SIZE];
    const char *what = step->of_prefix ? "the prefix's keys in " : "";
    if (step->receiver == 0)
        return snprintf(out, size, "give %sslots %" PRIu32 "-%" PRIu32 " to a new shard on %s", what, step->slot,
                        step->end_slot - 1, list_of(&step->members, to));
    if (!step->of_prefix && step->end_slot - step->slot == placement_slots(giver))
        return snprintf(out, size, "merge into shard-%" PRIu32, step->receiver);
    return snprintf(out, size, "give %sslots %" PRIu32 "-%" PRIu32 " to shard-%" PRIu32, what, step->slot,
                    step->end_slot - 1, step->receiver);
}

static int print_action(const struct placement_group *group, const struct placement_step *step, char *out, size_t size)
{
    char from[LIST_SIZE], to[LIST_SIZE];
    switch (step->action) {
    case PLACEMENT_TRANSFER:
        return print_transfer(group, step, out, size);
    case PLACEMENT_STOP:
        return snprintf(out, size, "stop the transfer to shard-%" PRIu32, group->transfer.receiver);
    case PLACEMENT_REFUSE_MERGE:
        return snprintf(out, size, "cannot merge");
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
    if (step->reason == PLACEMENT_TOO_MANY)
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
        [PLACEMENT_SMALL] = "because both are small and quiet",
        [PLACEMENT_UNEVEN] = "to even out the nodes",
        [PLACEMENT_TOO_MANY] = "because the cluster has as many groups as it can have"};
    if (of_node[step->reason] != NULL)
        snprintf(out, size, ", because node %" PRIu32 " %s", step->node, of_node[step->reason]);
    else if (plain[step->reason] != NULL)
        snprintf(out, size, ", %s", plain[step->reason]);
    else if (step->action == PLACEMENT_REFUSE_MERGE)
        snprintf(out, size,
                 ", because node %" PRIu32 " has no room for the result, and no neighbour's nodes have either",
                 step->node);
    else
        snprintf(out, size,
                 ", because node %" PRIu32 " has no room for a copy of its %" PRIu64
                 " MiB; give it more memory or disk space, or raise --maxmemory",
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

const char *placement_trouble_text(enum placement_trouble trouble)
{
    return trouble == PLACEMENT_LACKS_ROOM ? "the receiver's nodes have no room"
                                           : "one of the two shards does not answer, or is held by a transaction";
}

bool placement_describe_transfer(const struct placement_group *group, char out[PLACEMENT_TEXT_SIZE])
{
    const struct placement_transfer *transfer = &group->transfer;
    if (!placement_gives(group))
        return false;
    enum placement_trouble trouble = group->leader != 0 ? transfer->trouble : PLACEMENT_HINDERED; /* nobody reports */
    snprintf(out, PLACEMENT_TEXT_SIZE,
             "giving %sslots %" PRIu32 "-%" PRIu32 " to shard-%" PRIu32 ", %" PRIu32 " %% done%s%s",
             transfer->of_prefix ? "the prefix's keys in " : "", transfer->first_slot, transfer->end_slot - 1,
             transfer->receiver, 100 * transfer->moved_slots / (transfer->end_slot - transfer->first_slot),
             trouble != PLACEMENT_NO_TROUBLE ? ", but " : "",
             trouble != PLACEMENT_NO_TROUBLE ? placement_trouble_text(trouble) : "");
    return true;
}

bool placement_describe_change(const struct placement_group *group, char out[PLACEMENT_TEXT_SIZE])
{
    char from[LIST_SIZE], to[LIST_SIZE];
    uint64_t mib = group->bytes >> 20;
    bool is_emptied = group->kind == PLACEMENT_SHARD && placement_slots(group) == 0 && group->transfer.number == 0;
    if (is_emptied && group->leader == 0) /* nobody needs to wait for it */
        return false;
    list_of(&group->members, from);
    list_of(&group->planned, to);
    if (group->planned.count > 0 && !placement_same(&group->planned, &group->members))
        snprintf(out, PLACEMENT_TEXT_SIZE, "moving %" PRIu64 " MiB from %.100s to %.100s", mib, from, to);
    else if (group->planned.count > 0)
        snprintf(out, PLACEMENT_TEXT_SIZE, "transferring leadership to %" PRIu32, group->leader);
    else if (placement_describe_transfer(group, out))
        return true;
    else if (is_emptied)
        snprintf(out, PLACEMENT_TEXT_SIZE, "empty, and about to be dropped");
    else if (group->splitting)
        snprintf(out, PLACEMENT_TEXT_SIZE, "splitting %" PRIu64 " MiB", mib);
    else if (group->sheds)
        snprintf(out, PLACEMENT_TEXT_SIZE, "dropping the keys that it has given away");
    else if (group->kind != PLACEMENT_FIXED && group->kind != PLACEMENT_TENDED && group->leader == 0)
        snprintf(out, PLACEMENT_TEXT_SIZE, "waiting for the nodes %s to elect a leader", from);
    else
        return false;
    return true;
}
