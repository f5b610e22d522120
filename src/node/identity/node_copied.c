/* A data directory that may be a copy from an earlier time.
 *
 * Other nodes recognise a copy from before the node's latest start (node_lives.c). One from that start looks to them
 * like a restart, though it may lack votes and writes that the node has acknowledged since. So the identity records the
 * inodes that the host has found, and a start with other ones marks it as `copied`. The operator can set or clear that
 * mark too.
 *
 * While the mark is there, every member starts in doubt, as after an unreadable last write
 * (protocol/consensus/shared/refill.h), but without a time limit. That includes members that are made later, because
 * the lost time may have seen their groups. The mark is cleared when no member doubts any more, and the node has all
 * groups that existed when its first member stopped doubting. */
#include "node/directory/directory.h"
#include "node/identity/identity_internal.h"
#include "node/node_copy.h"

static bool has_lock(const struct identity_inodes *inodes, uint64_t lock)
{
    return lock != 0 && (inodes->locks[0] == lock || inodes->locks[1] == lock);
}

static bool are_known(const struct identity_inodes *inodes)
{
    return inodes->locks[0] != 0 || inodes->locks[1] != 0;
}

/* One side of a mirror is enough, since the mirror knows whether the other one is current. */
static bool are_of_copy(const struct identity_inodes *found, const struct identity_inodes *recorded)
{
    if (!are_known(found) || !are_known(recorded))
        return false;
    bool has_side = has_lock(recorded, found->locks[0]) || has_lock(recorded, found->locks[1]);
    return !has_side || found->put_back_ns > recorded->put_back_ns;
}

void node_judge_inodes(struct opening *opening)
{
    struct node *node = opening->node;
    const struct node_options *options = node->options;
    struct identity *identity = &opening->identity;
    bool may_be_old = identity->copied || options->data_age == DATA_MAY_BE_OLD ||
                      are_of_copy(&options->inodes, &identity->inodes);
    identity->copied = may_be_old && options->data_age != DATA_IS_CURRENT && !opening->alone &&
                       identity->standing == STANDING_MEMBER;
    identity->inodes = options->inodes;
    node->identity.copied = identity->copied;
    node->began_torn |= identity->copied;
    node->identity.inodes = identity->inodes;
    if (identity->copied)
        node_find(node, "its data directory is a copy, which may lack what the node has acknowledged since. It counts "
                        "again when all members have answered");
}

/* The index in the first group by which the node knows all that it may have forgotten, or NODE_INDEX_UNKNOWN. */
static uint64_t index_to_reach(const struct node *node)
{
    const struct member *first = node->members[0];
    struct member_status status;
    if (first->role->is_fed)
        return first->orderer != 0 && !member_life_is_untold(first) ? first->state_index : NODE_INDEX_UNKNOWN;
    member_status(first, &status);
    return first->started && status.voter && !status.doubts ? status.last_index : NODE_INDEX_UNKNOWN;
}

static bool hosts_all_groups(const struct node *node, uint64_t index)
{
    uint64_t version;
    if (!node_has_directory(node))
        return true;
    return node->undecided_count == 0 && node->suspended_count == 0 &&
           node_copy_directory_version(node, index, &version) && version <= node->directory.version;
}

bool node_copy_is_confirmed(struct node *node)
{
    struct own_identity *own = identity_of(node);
    if (!own->knows_copy_index) {
        own->copy_index = index_to_reach(node);
        own->knows_copy_index = own->copy_index != NODE_INDEX_UNKNOWN;
    }
    if (!own->knows_copy_index || !hosts_all_groups(node, own->copy_index))
        return false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member_status status;
        member_status(node->members[i], &status);
        if (status.doubts || (!node->members[i]->started && !node->members[i]->role->is_fed))
            return false;
    }
    return true;
}
