/* `restore`, `recover` and `shard repair` are one pipeline. A source has the records of groups, backup/reviver.h
 * executes them up to the point or the end that was chosen, and a target takes the states.
 *
 *     sources   sources/saved.h              a backup, or a series of them
 *               sources/stopped_nodes.h      the data directories of stopped nodes
 *               sources/snapshot_restore.h   a snapshot of etcd's keys
 *               shards/repair_source.c       a running node
 *     targets   cluster/new_cluster.h        the data directories of a new cluster, from a `struct group_source`
 *               shards/repair.c              one shard of a running cluster, from its `struct revival`
 *
 * Whatever fails in this folder says why, and ends the process. */
#ifndef LOCKSTEP_CLI_REBUILD_SOURCE_H
#define LOCKSTEP_CLI_REBUILD_SOURCE_H

#include "tools/backup/points.h"

/* The states of all groups, which a target asks for one at a time. */
struct group_source {
    struct revival *first; /* the state of `default`, which lists the other groups, and is freed after use */
    bool at_one_point;     /* the groups' states are those of one instant */
    void *context;
    /* Gives the state of a group with a stream, which is freed after use; NULL: it begins empty. It is asked again for
     * a group whose state revival_put_aside has freed. */
    struct revival *(*state_of)(void *context, const struct directory_group *group);
    /* Whether the split for which that shard is reserved must be finished. Without this function all are undone. */
    bool (*has_taken_slots)(void *context, const struct directory_group *heir);

    /* The rest may be left out. This is a name service that the former cluster has created after these states. */
    const struct group_origin *later_names;
    struct revival *later_names_state; /* which is freed after use; NULL: it begins empty */
    /* These are further states of shards, which may have slots that no listed shard has. They stay in memory.
     * `other_state` gives NULL for a place that has none; `is_spare` is as in struct shard_claim. */
    uint32_t other_count;
    struct revival *(*other_state)(void *context, uint32_t place, const struct directory *directory, bool *is_spare);
    /* These two may end the program. The shard of that name is to get that state; or those slots without their keys. */
    void (*take_other)(void *context, uint32_t place, const char *name);
    void (*give_up_slots)(void *context, const char *slots, const char *name);
    /* When states that are not of one instant have all been read, and none has been written. */
    bool (*accepts)(void *context, struct histories *histories, struct directory *former);
};

/* The last point of a survey, with the records that lead to it. */
struct chosen_point {
    struct chapter *chapter;
    struct survey survey;
    const struct backup_reader *reader; /* that has the chapter; NULL: it is made of nodes' copies */
};

/* The states at that point, which is borrowed. */
struct group_source point_source(struct chosen_point *point);
/* The last state of a shard in the backup's earlier saves, or NULL. A full save has nothing of a shard whose members
 * were all down. */
struct revival *point_earlier_state(const struct chosen_point *point, uint32_t group);
void point_warn_of_lacks(const struct chosen_point *point);

#endif
