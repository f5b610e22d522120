/* Who this data directory belongs to: the small file "identity", written twice (copy A, copy B, one after the other)
 * so that one of them always survives, each with a CRC. */
#ifndef LOCKSTEP_STORAGE_IDENTITY_H
#define LOCKSTEP_STORAGE_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/heap.h"
#include "storage/disk.h"

enum { IDENTITY_TEXT_MAX = 64, IDENTITY_FOUNDERS_MAX = 64, IDENTITY_LIVES_MAX = 176, IDENTITY_STARTS_MAX = 8 };

/* What is known of another member. */
struct identity_life {
    uint32_t node;
    uint64_t since;  /* the start with which its present life began; 0: it has lost no disk */
    uint64_t latest; /* its latest start */
};

/* The numbers of some nodes, in ascending order. */
struct identity_nodes {
    uint32_t count;
    uint32_t ids[IDENTITY_FOUNDERS_MAX];
};

/* What a host has found of the inodes of a directory, which tells a copy from the original. */
struct identity_inodes {
    uint64_t locks[2];   /* a hash of the lock file's inode, also in the mirror; 0: not known */
    int64_t put_back_ns; /* when a file was last replaced by a copy; 0: never, or not known */
};

/* How far a directory has come. */
enum identity_standing {
    STANDING_MEMBER, /* its node has taken part in the cluster, or may have */
    STANDING_NEW,    /* its node never had a part: it looks for its cluster, or for others to begin one with */
    STANDING_BORN,   /* the cluster's first list is stored, and not yet known to be stored by all */
};

struct identity {
    uint64_t cluster; /* the cluster's number; in directories of level 1 it is the tag. 0: not known */
    uint64_t tag;     /* in the heads of the directory's other files, so that none of another directory is taken for
                         one of this: a hash of the cluster's name and first members, never changed */
    uint32_t node;
    uint64_t incarnation; /* of the last start */
    uint64_t starts[IDENTITY_STARTS_MAX]; /* the last ones before it, the latest first; 0 ends them */
    bool initialised;     /* the node was started with --init, or was filled from its peers */
    bool forgot;          /* what its log and checkpoints say is older than what the node has promised since */
    bool copied;          /* they may be older, and the other members have not ruled that out yet */
    enum identity_standing standing;
    uint32_t level;                /* of the newest thing that the directory may hold (contract/level.h) */
    uint32_t birth_level;          /* that the cluster began with */
    uint64_t since;                /* the start with which the node's present life began; 0: its first */
    uint64_t boot;                 /* of the machine, in which the last start was; 0: not known */
    struct identity_inodes inodes; /* at the last start */
    char name[IDENTITY_TEXT_MAX], protocol[IDENTITY_TEXT_MAX]; /* of the cluster; empty: not noted */
    struct identity_nodes founders; /* the members that this directory began with; empty if they are not recorded */
    uint32_t life_count;
    struct identity_life lives[IDENTITY_LIVES_MAX]; /* of the others, as far as they are known; before a node has
                                                       a part in a cluster, of itself: its first start with this
                                                       directory */
};

/* 0, ERROR_NOT_FOUND (a new directory), ERROR_CORRUPT (neither copy is good), ERROR_VERSION. */
int identity_read(struct disk *disk, struct heap *heap, struct identity *out);
/* The same results, but 0 only if both copies are good. */
int identity_check(struct disk *disk, struct heap *heap);
int identity_write(struct disk *disk, struct heap *heap, const struct identity *identity);

#endif
