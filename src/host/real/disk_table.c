/* The open files of a real disk (disk_table.h). */
#include "host/real/disk_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/error.h"
#include "base/panic.h"

enum {
    LOG_SHARE = 16,           /* the log gets one in so many of the descriptors that the process may have */
    LOG_DESCRIPTORS_MIN = 24, /* enough for its spares and for the segments that are being written */
    LOG_DESCRIPTORS_MAX = 4096,
    LOG_DESCRIPTORS_KEPT = 64, /* process_clients_max reserves this many for each side of a mirror */
    VALUE_DESCRIPTORS_MIN = 16,
};

void disk_table_init(struct disk_table *table, int directory)
{
    struct rlimit files;
    uint64_t limit = getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : UINT64_MAX;
    uint64_t share = limit / LOG_SHARE;
    share = share < LOG_DESCRIPTORS_MIN ? LOG_DESCRIPTORS_MIN : share;
    share = share > LOG_DESCRIPTORS_MAX ? LOG_DESCRIPTORS_MAX : share;
    *table = (struct disk_table){.directory = directory,
                                 .log_descriptors_max = (uint32_t)share,
                                 .value_descriptors_max = (uint32_t)smaller(limit / 4, UINT32_MAX)};
}

void disk_table_free(struct disk_table *table)
{
    for (uint32_t i = 0; i < table->capacity; i++) {
        int fd = table->entries[i].used ? disk_table_release(table, &table->entries[i]) : -1;
        if (fd >= 0)
            close(fd);
    }
    free(table->entries);
    *table = (struct disk_table){.directory = -1};
}

/* ---- the shares of the log and of value files ---- */

static bool has_name(const struct disk_job *job, const char *name)
{
    return name[0] != '\0' && (strcmp(job->name, name) == 0 || strcmp(job->name_to, name) == 0);
}

static bool is_being_unlinked(const struct disk_table *table, const char *name)
{
    for (const struct disk_job *job = table->unlinking; job != NULL; job = job->next_unlinking)
        if (has_name(job, name))
            return true;
    return false;
}

static bool can_close(const struct disk_table *table, const struct disk_entry *entry)
{
    return entry->fd >= 0 && entry->name[0] != '\0' && entry->pending == 0 && !is_being_unlinked(table, entry->name);
}

/* Returns it, or -1. */
static int take_descriptor(struct disk_table *table, struct disk_entry *entry)
{
    int fd = entry->fd;
    table->log_descriptors -= entry->synced && fd >= 0;
    table->value_descriptors -= entry->holds_values && fd >= 0;
    entry->fd = -1;
    return fd;
}

/* Cold reads go to any of them, so they take turns. */
static bool close_some_values(struct disk_table *table, const struct disk_entry *needed)
{
    for (uint32_t left = table->capacity; left > 0; left--) {
        table->hand = (table->hand + 1) % table->capacity;
        struct disk_entry *entry = &table->entries[table->hand];
        if (entry->holds_values && entry != needed && can_close(table, entry)) {
            close(take_descriptor(table, entry));
            return true;
        }
    }
    return false;
}

/* The names of the log's files ascend with time. False: no other file than `needed` can be closed. */
static bool close_oldest(struct disk_table *table, const struct disk_entry *needed)
{
    struct disk_entry *oldest = NULL;
    for (uint32_t i = 0; i < table->capacity; i++) {
        struct disk_entry *entry = &table->entries[i];
        if (entry->synced && entry != needed && (oldest == NULL || strcmp(entry->name, oldest->name) < 0) &&
            can_close(table, entry))
            oldest = entry;
    }
    if (oldest == NULL)
        return false;
    close(take_descriptor(table, oldest));
    return true;
}

static void close_surplus(struct disk_table *table, const struct disk_entry *needed)
{
    while (table->log_descriptors > table->log_descriptors_max && close_oldest(table, needed))
        continue;
    while (table->value_descriptors > table->value_descriptors_max && close_some_values(table, needed))
        continue;
}

void disk_table_limit_log(struct disk_table *table, uint32_t unclaimed)
{
    if (table->log_descriptors_max > (uint64_t)LOG_DESCRIPTORS_KEPT + unclaimed)
        table->log_descriptors_max = LOG_DESCRIPTORS_KEPT + unclaimed;
    uint64_t left = beyond(unclaimed, beyond(table->log_descriptors_max, LOG_DESCRIPTORS_KEPT));
    table->value_descriptors_max = (uint32_t)larger(left, VALUE_DESCRIPTORS_MIN);
    close_surplus(table, NULL);
}

static void give_descriptor(struct disk_table *table, struct disk_entry *entry, int fd)
{
    entry->fd = fd;
    table->log_descriptors += entry->synced;
    table->value_descriptors += entry->holds_values;
    close_surplus(table, entry);
}

/* The caller believes that the file is open, so a missing file is reported as ERROR_IO. */
int disk_table_descriptor(struct disk_table *table, struct disk_entry *entry)
{
    if (entry->fd >= 0)
        return entry->fd;
    if (entry->name[0] == '\0')
        return ERROR_IO;
    int fd;
    do
        fd = disk_file_open(table->directory, entry->name, false, &entry->synced);
    while (fd == ERROR_BUSY && (close_some_values(table, entry) || close_oldest(table, entry)));
    if (fd >= 0)
        give_descriptor(table, entry, fd);
    return fd == ERROR_NOT_FOUND ? ERROR_IO : fd;
}

/* ---- files that lose their names ---- */

static bool unlinks(const struct disk_job *job)
{
    return job->op == DISK_RENAME || job->op == DISK_REMOVE;
}

void disk_table_job_begins(struct disk_table *table, struct disk_job *job)
{
    if (!unlinks(job))
        return;
    job->next_unlinking = table->unlinking;
    table->unlinking = job;
    for (uint32_t i = 0; i < table->capacity; i++) {
        struct disk_entry *entry = &table->entries[i];
        if (has_name(job, entry->name) && disk_table_descriptor(table, entry) < 0)
            entry->name[0] = '\0'; /* the name may soon be another file's */
    }
}

/* A rename that found no room has changed nothing. After any other failure, nobody knows which file has the name. */
static void update_names(struct disk_table *table, const struct disk_job *job)
{
    if (job->op == DISK_RENAME && job->status == ERROR_NO_SPACE)
        return;
    for (uint32_t i = 0; i < table->capacity; i++) {
        struct disk_entry *entry = &table->entries[i];
        if (!has_name(job, entry->name))
            continue;
        bool is_renamed = job->status == OK && disk_name_is_log(job->name_to) && strcmp(entry->name, job->name) == 0;
        snprintf(entry->name, sizeof entry->name, "%s", is_renamed ? job->name_to : "");
    }
}

void disk_table_job_ends(struct disk_table *table, const struct disk_job *job)
{
    for (struct disk_job **link = &table->unlinking; unlinks(job) && *link != NULL; link = &(*link)->next_unlinking)
        if (*link == job) {
            *link = job->next_unlinking;
            update_names(table, job);
            return;
        }
}

/* ---- places ---- */

static bool grow(struct disk_table *table)
{
    uint32_t capacity = 2 * table->capacity + 64;
    struct disk_entry *entries = realloc(table->entries, capacity * sizeof *entries);
    if (entries == NULL)
        return false;
    table->entries = entries;
    while (table->capacity < capacity)
        entries[table->capacity++] = (struct disk_entry){.fd = -1};
    return true;
}

int disk_table_open(struct disk_table *table, const char *name, bool create, uint32_t *handle)
{
    uint32_t place = 0;
    while (place < table->capacity && table->entries[place].used)
        place++;
    if (place == table->capacity && !grow(table))
        return ERROR_NO_MEMORY;
    bool synced;
    int fd = disk_file_open(table->directory, name, create, &synced);
    if (fd < 0)
        return fd;
    struct disk_entry *entry = &table->entries[place];
    *entry = (struct disk_entry){.used = true,
                                 .synced = synced,
                                 .temporary = disk_name_is_temporary(name),
                                 .holds_values = disk_name_is_values(name)};
    if (synced || entry->holds_values)
        snprintf(entry->name, sizeof entry->name, "%s", name);
    give_descriptor(table, entry, fd);
    *handle = place;
    return OK;
}

struct disk_entry *disk_table_entry(struct disk_table *table, uint32_t handle)
{
    invariant(handle < table->capacity && table->entries[handle].used, "a disk handle is open");
    return &table->entries[handle];
}

void disk_entry_forget_fetched(struct disk_entry *entry)
{
    free(entry->fetched.bytes);
    entry->fetched = (struct disk_fetched){0};
}

int disk_table_release(struct disk_table *table, struct disk_entry *entry)
{
    int fd = take_descriptor(table, entry);
    disk_entry_forget_fetched(entry);
    *entry = (struct disk_entry){.fd = -1};
    return fd;
}
