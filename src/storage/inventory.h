/* What must be in a data directory: the small file "inventory".
 *
 * A file that is gone leaves nothing behind that could be missed: a log without its last segment looks whole, and an
 * older checkpoint like the youngest. So it is noted how far the log reached, which groups had anything, and their
 * youngest checkpoints. All of this is written after the fact: a directory that holds more is whole. If the inventory
 * itself is lost, less is missed until it is written again (node/kernel/node_restore.c has what is judged without it).
 *
 * A disk may be so full that not even this file finds room; until it does, a second file that goes is not missed.
 *
 * It also has what a node that is alone lost and goes on without, and the level at which its cluster began. */
#ifndef LOCKSTEP_STORAGE_INVENTORY_H
#define LOCKSTEP_STORAGE_INVENTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"
#include "storage/disk.h"

enum { INVENTORY_GROUPS_MAX = 2048, INVENTORY_LOSSES_MAX = 4096 };
enum { INVENTORY_GROUPS_FEW = 64, INVENTORY_LOSSES_FEW = 60 }; /* what the short form of the file holds */

/* In the place of a checkpoint's index: the group's state here was wrong, and so may be all that it has stored before
 * `missed_from`. That holds until it has a checkpoint again. */
#define INVENTORY_DISTRUSTED UINT64_MAX

/* A group that has stored something here. */
struct inventory_group {
    uint32_t group;
    uint64_t checkpoint;  /* index of the last one that was durable; 0: none was */
    uint64_t found;       /* that one being lost, the index of the one that was found instead; 0: none was, */
    uint64_t missed_from; /* and the position of the first record since; 0: it is not lost, as far as is known */
    uint64_t stored;      /* position of its last durable record */
};

/* Records that were lost, and are not missed any more: positions [first, end). */
struct inventory_loss {
    uint32_t group;
    uint64_t first, end;
};

/* Its lists are arrays of base/array.h. */
struct inventory {
    uint64_t log_end;     /* all records of the log with a lower sequence were durable; 0: not known */
    uint32_t birth_level; /* a copy of the identity's; 0: not known */
    uint32_t node;        /* whose it is, so that a mirror can tell it from another's; 0: not known */
    uint64_t tag;         /* as in the identity */
    uint64_t point_round; /* the latest round of markers that a standby has had as its point; 0: none is known */
    uint32_t group_count, group_capacity, loss_count, loss_capacity;
    struct inventory_group *groups;
    struct inventory_loss *losses;
};

/* The file while the node runs. */
struct inventory_file {
    struct disk *disk;
    struct heap *heap;
    uint8_t *block;
    void *memory;
    size_t size; /* of the block */
    uint32_t handle;
    uint64_t number; /* of the last writing */
    bool in_doubt;   /* that one is not known to be durable, */
    bool unsynced;   /* and was not meant to be */
    bool open, busy;
    uint32_t birth_level; /* of the last writing */
    uint64_t point_round;
};

/* 0, also when there is none that can be read: `out` is empty then. Else ERROR_NO_MEMORY. */
int inventory_read(struct disk *disk, struct heap *heap, struct inventory *out);
/* Writes it, durably, and keeps the file open. 0 or a negative error. */
int inventory_open(struct inventory_file *out, struct disk *disk, struct heap *heap, const struct inventory *inventory);
/* Begins another writing, none being under way; its token has the owner DISK_TOKEN_INVENTORY. What fails is made good
 * by the next one: what was written before still holds. Returns 0, or the error of a writing that failed at once. */
int inventory_write(struct inventory_file *file, const struct inventory *inventory);
/* The same without a sync, for when the log has only become longer. A crash of the machine may lose or tear this
 * writing, and the last durable one holds then. A new level or round is written durably all the same. */
int inventory_write_unsynced(struct inventory_file *file, const struct inventory *inventory);
/* Reads the file under another handle, while no writing is under way. 0 if the last writing is there, and no other copy
 * is known to be bad; else ERROR_CORRUPT, or the error that kept it from being read. */
int inventory_check(const struct inventory_file *file, uint32_t handle);
void inventory_complete(struct inventory_file *file, int status);
/* The disk must have done with its memory, or be gone. */
void inventory_close(struct inventory_file *file);

#endif
