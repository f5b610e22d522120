/* The open files of a real disk. A handle is a place in this table.
 *
 * The log has a handle for each of its segments, and grows with the data. If it took all descriptors of the process,
 * the checkpoint that would shorten it could not be opened. So the log gets only a share of them. Beyond that share its
 * oldest files give up their descriptors, and are opened again by name when they are used. Closing one hides no
 * failed write, because each write to the log is durable when it returns. The same goes for value files, which get what
 * the clients and the log leave. */
#ifndef LOCKSTEP_HOST_REAL_DISK_TABLE_H
#define LOCKSTEP_HOST_REAL_DISK_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "host/real/disk_file.h"

struct disk_fetched {
    uint64_t offset, size; /* 0: nothing is kept */
    int status;
    void *bytes;
};

struct disk_entry {
    bool used, synced, temporary, holds_values, closing;
    int fd;           /* -1: it has none now */
    uint32_t pending; /* operations that a thread has, which need `fd` */
    struct disk_fetched fetched;
    char name[DISK_NAME_SIZE_MAX]; /* by which it can be opened again; empty: it cannot */
};

struct disk_table {
    int directory;
    struct disk_entry *entries; /* they move when a file is opened */
    uint32_t capacity;
    uint32_t log_descriptors, log_descriptors_max;
    uint32_t value_descriptors, value_descriptors_max;
    uint32_t hand;              /* the place of the value file that was closed last */
    struct disk_job *unlinking; /* the renames and removals that are under way */
};

void disk_table_init(struct disk_table *table, int directory);
/* As real_disk_limit_log. */
void disk_table_limit_log(struct disk_table *table, uint32_t unclaimed);
/* Closes all files. */
void disk_table_free(struct disk_table *table);

int disk_table_open(struct disk_table *table, const char *name, bool create, uint32_t *handle);
struct disk_entry *disk_table_entry(struct disk_table *table, uint32_t handle);
/* The file's descriptor, or a negative error. Unless `pending` is set, the next call to the table may close it. */
int disk_table_descriptor(struct disk_table *table, struct disk_entry *entry);
/* Frees the place. Returns the descriptor, which the caller closes, or -1. */
int disk_table_release(struct disk_table *table, struct disk_entry *entry);
void disk_entry_forget_fetched(struct disk_entry *entry);

/* Call these around each job, so that the handles of files that it renames, replaces or removes stay valid. */
void disk_table_job_begins(struct disk_table *table, struct disk_job *job);
void disk_table_job_ends(struct disk_table *table, const struct disk_job *job);

#endif
