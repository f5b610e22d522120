/* The copies of groups in the data directories that are left of a cluster, and which of them a recovery takes.
 *
 * A group goes on from the copy that has all of its decided commands that any of the copies has. The copies of shards
 * may end at different stages of a split or a merge, so ownership.h settles which slots each one keeps. An older copy
 * may still have slots that no later one has. */
#ifndef LOCKSTEP_NODE_BACKUP_SALVAGE_H
#define LOCKSTEP_NODE_BACKUP_SALVAGE_H

#include "node/backup/revival.h"

struct salvaged_copy {
    struct revival *revival;
    struct revival_status status;
    struct log_tail tail;
    uint64_t generation; /* of a shard or the first group, */
    uint32_t kept_end;   /* and as of kv_shard_kept_end */
    struct node *node;   /* that has it */
    const char *source;
    bool may_be_left; /* the file "groups" is lost, and the inventory or the copy suggests that the node had left */
};

/* It begins as zeros. */
struct salvage {
    struct salvaged_copy *list;
    uint32_t count, capacity;
    struct learner_checkpoints learners; /* the caller adds those of all nodes before the first salvage_add */
};

/* Executes the logs of all groups of that node (revival_salvage). `source` names the node for people, and is borrowed.
 * What it takes of `heap` is never freed. Returns false if memory is lacking or the node has failed. */
bool salvage_add(struct salvage *salvage, struct node *node, const char *source, struct heap *heap);

/* A node that has lost its file "groups" hosts only `default`. To get its other groups, call the first of these for all
 * nodes and then the second, before their learners' checkpoints are added. The first is salvage_add for `default`
 * alone; the second restores what the node has of the groups that the best copy lists. Both fail as salvage_add does.
 */
bool salvage_add_first(struct salvage *salvage, struct node *node, const char *source, struct heap *heap);
bool salvage_find_groups(const struct salvage *salvage, struct node *node);

/* NULL if there is none. A copy that has executed nothing does not count. */
const struct salvaged_copy *salvage_of_group(const struct salvage *salvage, uint32_t group);

/* What a copy is good for when the slots are settled. `directory` is that of the first group's latest copy. */
enum salvaged_use {
    SALVAGED_UNUSED,   /* it is no shard's, or another copy has all that it has */
    SALVAGED_LISTED,   /* it is the latest of the first group, or of a listed shard */
    SALVAGED_UNLISTED, /* it is the latest of a shard that is younger than the directory */
    SALVAGED_SPARE,    /* as in struct shard_claim */
};
enum salvaged_use salvage_use(const struct salvage *salvage, const struct salvaged_copy *copy,
                              const struct directory *directory);

/* Whether the split for which that shard is reserved has gone so far that it must be finished. */
bool salvage_has_split(const struct salvage *salvage, const struct directory_group *heir);

#endif
