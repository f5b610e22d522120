/* For tests: begins splits by a copy (node/shard/shard_internal.h), and takes them to their decision.
 *
 * No node does that, but stored data may hold such a split at any step, and nodes must end it. The commands have the
 * same effect at every level that knows them, as long as the cluster has had no transfer.
 *
 * A node would cancel the split at once. So a program that includes this file gets its own member_split_turn, and the
 * linker leaves out that of the node. The two differ only while copy_splits_go_on is true and a split is undecided. */
#ifndef LOCKSTEP_TESTING_COPY_SPLIT_TESTING_H
#define LOCKSTEP_TESTING_COPY_SPLIT_TESTING_H

#include "base/panic.h"
#include "node/node_maxmemory.h"
#include "node/shard/shard_internal.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow" /* tests have globals such as `group` and `cookie` */

#define member_split_turn member_split_turn_of_node
void member_split_turn(struct member *member);
#include "node/shard/split_turn.c"
#undef member_split_turn

/* copy_split sets it. A test clears it to have all nodes behave as they do after an upgrade. */
static bool copy_splits_go_on;

/* Asks for a split that gives the slots of `parent` from `first_slot` on to a new shard with the same members. The
 * first is that of `default`, from slot 0. The answer comes under `cookie`: the new shard's name, or an error. False:
 * the node does not know that group, or has no room for the request. */
static inline bool copy_split(struct node *node, uint32_t parent, uint32_t first_slot, uint64_t cookie)
{
    struct roster roster;
    copy_splits_go_on = true;
    if (node_shard_hindrance(node) != NULL || !node_roster(node, parent, &roster))
        return false;
    uint32_t numbers[3 + ROSTER_MEMBERS_MAX] = {parent, first_slot, roster.k};
    uint32_t count = 3 + roster_list(&roster, SEAT_MEMBER, numbers + 3);
    return split_say(node->members[0], OP_SPLIT_RESERVE, numbers, count, cookie);
}

struct copy_split_wait {
    int64_t since_ns;        /* when the parent's member heard of the heir */
    int64_t quorum_since_ns; /* when it saw that a quorum of the twins is ready; 0: not yet */
};

static struct copy_split_wait *copy_split_wait_of(struct member *parent)
{
    enum { IDS = 16, NUMBERS = 256 };
    static struct copy_split_wait waits[IDS][NUMBERS];
    invariant(parent->spec->self < IDS && parent->spec->group < NUMBERS, "tests of splits have small clusters");
    struct copy_split_wait *wait = &waits[parent->spec->self][parent->spec->group];
    if (splitting_of(parent)->again_ns == 0) { /* as it is after a start, and for each new heir */
        splitting_of(parent)->again_ns = 1;
        *wait = (struct copy_split_wait){.since_ns = parent->node->now_ns};
    }
    return wait;
}

static bool copy_split_has_ready(const struct member *parent, const struct directory_group *heir, uint32_t node)
{
    const struct kv_split *split = &splitting_of(parent)->shard->split;
    return split->heir == heir->number && split_nodes_have(&split->ready, node);
}

/* A quorum is enough. The other twins get as long again as that took, if their nodes are up. */
static bool copy_split_is_ready(struct member *parent, const struct directory_group *heir, struct copy_split_wait *wait)
{
    const struct node *node = parent->node;
    uint32_t ready = 0, awaited = 0;
    for (uint32_t i = 0; i < heir->member_count; i++) {
        bool up = node_reaches(node, heir->members[i]), is_ready = copy_split_has_ready(parent, heir, heir->members[i]);
        ready += up && is_ready;
        awaited += up && !is_ready;
    }
    if (ready < member_quorum(parent))
        return false;
    if (wait->quorum_since_ns == 0)
        wait->quorum_since_ns = node->now_ns;
    int64_t patience_ns = wait->quorum_since_ns - wait->since_ns + 5 * member_patience_ns(parent);
    return awaited == 0 || node->now_ns - wait->quorum_since_ns > patience_ns;
}

static uint16_t copy_split_op_due(struct member *parent, const struct directory_group *heir)
{
    const struct group_spec *spec = parent->spec;
    const struct member *twin = node_member_of(parent->node, heir->number);
    struct copy_split_wait *wait = copy_split_wait_of(parent);
    bool sheds = splitting_of(parent)->shard->sheds;
    if (leads(parent) && (heir->member_count != spec->member_count ||
                          memcmp(heir->members, spec->members, spec->member_count * sizeof *spec->members) != 0))
        return OP_SPLIT_CANCEL;
    if (twin != NULL && splitting_of(twin)->caught_up && !splitting_of(twin)->shard->sheds && !sheds &&
        !copy_split_has_ready(parent, heir, spec->self) && node_twin_has_room(parent->node, heir->number))
        return OP_SPLIT_READY;
    if (!leads(parent))
        return 0;
    return copy_split_is_ready(parent, heir, wait) ? OP_SPLIT_NOW : sheds ? OP_SPLIT_SHED : 0;
}

void member_split_turn(struct member *member)
{
    const struct splitting *state = splitting_of(member);
    const struct directory_group *heir = directory_find_number(&member->node->directory, state->heir);
    if (!copy_splits_go_on || heir == NULL || state->heir_is_born || state->shard->split.phase == SPLIT_DIVIDED ||
        split_is_settled(state->shard, heir->number))
        member_split_turn_of_node(member);
    else if (begin_look(member))
        say_unless_recent(member, copy_split_op_due(member, heir), heir);
}

#pragma GCC diagnostic pop

#endif
