/* What is in the node's directory, noted where it is missed when it goes (inventory.h), and what people are told of it.
 *
 * The note follows the facts by a turn or so: it is written when a group first has something durable, when a checkpoint
 * is, once for each segment of the log, and when the log has come to rest. So it costs a busy node one block for 16 MiB
 * of log, and what it says is never more than what is there.
 *
 * Each write of the log vouches for those before it, so the note at rest is what tells damage to the last write from a
 * tear (storage/wal.c). It goes to the disk without a sync, since a write that comes alone would otherwise cost two.
 * That outlasts the process and the operating system, but the disk's cache may lose it with the power. So it is written
 * again, durably, if no further write has come after some seconds. */
#include <stdarg.h>
#include <stdio.h>

#include "base/array.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/kernel/node_internal.h"
#include "storage/aside.h"

enum { REST_MS = 50, LONG_REST_S = 5, AGAIN_S = 1 };

/* ---- findings ---- */

void node_find(struct node *node, const char *format, ...)
{
    if (node->finding_count == NODE_FINDINGS_MAX)
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(node->findings[node->finding_count++], REASON_SIZE, format, arguments);
    va_end(arguments);
}

const char *node_finding(const struct node *node, uint32_t place)
{
    return place < node->finding_count ? node->findings[place] : NULL;
}

/* ---- the note ---- */

static struct inventory_group *find_group(struct inventory *inventory, uint32_t group)
{
    for (uint32_t i = 0; i < inventory->group_count; i++)
        if (inventory->groups[i].group == group)
            return &inventory->groups[i];
    return NULL;
}

const struct inventory_group *node_kept_group(const struct node *node, uint32_t group)
{
    return find_group((struct inventory *)(uintptr_t)&node->inventory, group);
}

void node_keep_group(struct node *node, const struct inventory_group *group)
{
    struct inventory *inventory = &node->inventory;
    struct inventory_group *kept = find_group(inventory, group->group);
    if (kept == NULL && inventory->group_count < INVENTORY_GROUPS_MAX)
        kept = array_push(node->heap, &inventory->groups, &inventory->group_count, &inventory->group_capacity);
    if (kept != NULL)
        *kept = *group;
}

void node_keep_hosted(struct node *node)
{
    struct inventory *inventory = &node->inventory;
    uint32_t count = 0;
    for (uint32_t i = 0; i < inventory->group_count; i++)
        if (node_member_of(node, inventory->groups[i].group) != NULL ||
            node_is_undecided(node, inventory->groups[i].group) || node_has_suspended(node, inventory->groups[i].group))
            inventory->groups[count++] = inventory->groups[i];
    inventory->group_count = count;
}

/* The log ends where it did a while ago, and that is not noted yet. */
static bool log_rests(struct node *node)
{
    uint64_t end = wal_durable_end(node->wal);
    if (end != node->rest_end)
        node->rest_at_ns = node->now_ns + REST_MS * NS_PER_MS;
    node->rest_end = end;
    return end > node->inventory.log_end && node->now_ns >= node->rest_at_ns;
}

/* When the note at rest is to be made durable. */
static int64_t sync_at_ns(const struct node *node)
{
    return node->inventory_file.unsynced ? node->rest_at_ns + LONG_REST_S * NS_PER_S : INT64_MAX;
}

int64_t node_kept_next_ns(const struct node *node)
{
    if (!node->inventory_file.open || node->inventory_file.busy)
        return INT64_MAX;
    return node->rest_end > node->inventory.log_end ? node->rest_at_ns : sync_at_ns(node);
}

void member_checkpoint_kept(struct member *member)
{
    member->kept.awaits_checkpoint = member->checkpoint_is_damaged = member->kept.is_noted = false;
}

bool member_is_noted(const struct member *member)
{
    return (member->kept.is_noted && member->kept.checkpoint == member->checkpoint_index) ||
           wal_stored_position(member->node->wal, member->spec->group) == 0;
}

static bool has_news(struct node *node)
{
    uint64_t first = wal_segment_first(node->wal), end = wal_durable_end(node->wal);
    bool news = end > first && node->inventory.log_end <= first;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        if (member_is_noted(member))
            continue;
        member->kept.is_noted = true;
        member->kept.checkpoint = member->checkpoint_index;
        const struct inventory_group kept = {.group = member->spec->group, .checkpoint = member->checkpoint_index};
        if (!member->kept.awaits_checkpoint)
            node_keep_group(node, &kept);
        news = true;
    }
    return news;
}

/* ---- whole again ---- */

static bool is_whole(const struct node *node)
{
    if (node->undecided_count > 0 || node->suspended_count > 0 || node->first_from == FIRST_FROM_UNKNOWN)
        return false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        struct member_status status;
        member_status(member, &status);
        if (!member->started || !status.voter || member->adopting.phase != ADOPT_NONE || member->kept.awaits_checkpoint)
            return false;
    }
    return true;
}

/* A cluster of one never knows whether it has all that was in them. */
static void remove_damaged(struct node *node)
{
    if (!node->has_damaged || node_is_alone(node) || !is_whole(node))
        return;
    node->has_damaged = false;
    if (aside_remove(node->disk) == 0)
        node_find(node, "it has everything again from the other nodes; the damaged files are removed");
}

void node_kept_refresh(struct node *node)
{
    struct inventory *inventory = &node->inventory;
    inventory->log_end = wal_durable_end(node->wal);
    for (uint32_t i = 0; i < inventory->group_count; i++)
        if (!node_is_undecided(node, inventory->groups[i].group)) /* what that one lacks is yet to be found */
            inventory->groups[i].stored = wal_stored_position(node->wal, inventory->groups[i].group);
}

void node_kept_complete(struct node *node, int status)
{
    inventory_complete(&node->inventory_file, status);
    if (status >= 0)
        return;
    node->inventory.log_end = 0; /* nothing of this was noted */
    /* A long file grows, which a full disk refuses. A closed one is tried again after a pause. */
    if (node->inventory.group_count > INVENTORY_GROUPS_FEW || status != ERROR_NO_SPACE)
        inventory_close(&node->inventory_file);
    for (uint32_t i = 0; i < node->member_count; i++)
        node->members[i]->kept.is_noted = false;
}

int node_kept_reopen(struct node *node)
{
    inventory_close(&node->inventory_file);
    node_kept_refresh(node);
    int error = inventory_open(&node->inventory_file, node->disk, node->heap, &node->inventory);
    if (error < 0)
        inventory_close(&node->inventory_file);
    return error;
}

/* The disk was full at the start: until there is room again, what is lost would not be missed. */
static void open_again(struct node *node)
{
    if (node->inventory_file.open || node->now_ns < node->inventory_again_ns)
        return;
    node->inventory_again_ns = node->now_ns + AGAIN_S * NS_PER_S;
    (void)node_kept_reopen(node);
}

void node_kept_turn(struct node *node)
{
    remove_damaged(node);
    open_again(node);
    if (!node->inventory_file.open || node->inventory_file.busy)
        return;
    bool rests = log_rests(node), syncs = has_news(node) || node->now_ns >= sync_at_ns(node);
    if (!rests && !syncs)
        return;
    syncs |= node->inventory.log_end == 0; /* a writing has failed, which may have had any news */
    if (node->inventory.group_count >= INVENTORY_GROUPS_FEW)
        node_keep_hosted(node);
    node_kept_refresh(node);
    int error = (syncs ? inventory_write : inventory_write_unsynced)(&node->inventory_file, &node->inventory);
    if (error < 0)
        node_kept_complete(node, error);
}

bool node_is_undecided(const struct node *node, uint32_t group)
{
    return ids_have(node->undecided, node->undecided_count, group);
}

const struct node_suspended *node_suspended_at(const struct node *node, uint32_t place)
{
    return place < node->suspended_count ? &node->suspended[place] : NULL;
}
