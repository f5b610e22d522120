/* One rank's checkpoints on its disk.
 *
 *     NAME.RANK.blocks                   slots of one block each, with no format of their own
 *     NAME.RANK.unfinished               empty; the blocks are those of a first checkpoint that is not whole yet
 *     NAME.RANK.NUMBER.ID.tentative      a manifest, whose blocks are durable
 *     NAME.RANK.NUMBER.ID.whole          the same, renamed after every rank has written its own
 *
 * Checkpoints share the slots of unchanged blocks. A block is written only to a slot that no manifest names, so nothing
 * whole is overwritten. Dropping a checkpoint removes its manifest, and nothing ever has to be compacted.
 *
 * A function that returns false has noted its trouble. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_STORE_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_STORE_H

#include "lib/checkpoints/rank_files.h"
#include "lib/checkpoints/rank_manifest.h"

enum { RANK_FILE_NAME_SIZE = 256 };

/* A manifest's file. */
struct rank_entry {
    struct rank_entry *next;       /* in descending order of number */
    struct rank_manifest manifest; /* of a damaged file only number and id, from its name; `blocks` is NULL then */
    bool whole;                    /* by its name */
    bool rejected;                 /* its checkpoint could not be restored */
    bool doomed;                   /* for rank_store_drop */
};

struct rank_store {
    const struct rank_files *files;
    void *directory;
    const char *path, *name; /* of the directory, for messages, and of the checkpoints */
    uint32_t rank, ranks, block_bytes;

    int blocks; /* the open file, or -1 */
    uint64_t slot_count;
    bool unfinished; /* it has that file */
    struct rank_entry *entries;
    char stranger[RANK_FILE_NAME_SIZE]; /* a whole manifest of another rank, or "" */
    uint8_t *taken;                     /* for each of the first taken_count slots */
    uint64_t taken_count, next_slot;
    uint64_t written_bytes; /* since rank_store_begin */
};

/* Locks the file of blocks and reads the manifests. The fields above `blocks` are set. Close it also if this fails. */
bool rank_store_open(struct rank_store *store, struct rank_trouble *trouble);
void rank_store_close(struct rank_store *store);

void rank_store_file_name(const struct rank_store *store, const struct rank_entry *entry,
                          char out[RANK_FILE_NAME_SIZE]);

/* Durably makes or removes the file NAME.RANK.unfinished. */
bool rank_store_mark(struct rank_store *store, bool unfinished, struct rank_trouble *trouble);

/* Reads a block. 0; -EBADMSG if it does not have its hash; or another negative errno. */
int rank_store_read(struct rank_store *store, const struct rank_block *block, uint8_t *out);

/* Finds the free slots, for the calls of rank_store_write that lead to one manifest. */
bool rank_store_begin(struct rank_store *store, struct rank_trouble *trouble);
/* Sets the block's slot. Does nothing if there is trouble already. */
void rank_store_write(struct rank_store *store, struct rank_block *block, const uint8_t *bytes,
                      struct rank_trouble *trouble);
/* Cuts off the slots that were appended since rank_store_begin, which no manifest may name. If that fails, they stay
 * for the next checkpoint. */
void rank_store_give_back(struct rank_store *store);

/* Makes the blocks durable, and then the manifest as a tentative one. The entry is the store's even if that fails. */
bool rank_store_add(struct rank_store *store, struct rank_entry *entry, struct rank_trouble *trouble);

/* Durably renames a tentative manifest. It takes the place of a whole one of the same checkpoint. */
bool rank_store_commit(struct rank_store *store, struct rank_entry *entry, struct rank_trouble *trouble);

/* Durably removes the doomed manifests. One that cannot be removed keeps its slots, and stays doomed. */
bool rank_store_drop(struct rank_store *store, struct rank_trouble *trouble);

void rank_entry_free(struct rank_entry *entry);

#endif
