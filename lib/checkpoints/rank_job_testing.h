/* For tests: a job whose ranks are threads, on disks in memory that can fail at any step and lose power.
 *
 * Sends are synchronous, so an order of exchanges that relies on buffering hangs here. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_JOB_TESTING_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_JOB_TESTING_H

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/panic.h"
#include "base/random.h"
#include "lib/checkpoints/checkpoints.h"

enum { BLOCK = 128, FILES = 12, FILE_BYTES = 64 * BLOCK, SECTOR = 64, NAME_BYTES = 64, RANKS = 20, NEVER = -1 };

struct contents {
    size_t size;
    uint8_t bytes[FILE_BYTES];
};

/* A file is its index. It is free when it has no name, present or durable. */
struct test_disk {
    struct test_file {
        char name[NAME_BYTES], durable_name[NAME_BYTES];
        struct contents now, durable;
        int replaced; /* 1 + the file whose name it took since the names were last synced */
    } files[FILES];
    int steps;     /* that have changed something, or synced */
    int fails_at;  /* the step that fails, or NEVER */
    bool survives; /* the process survives that failure */
    bool dead;
};

static inline bool disk_step(struct test_disk *disk)
{
    bool fails = disk->dead || disk->steps++ == disk->fails_at;
    if (fails && !disk->survives)
        disk->dead = true;
    return !fails;
}

/* The first file whose name has that text in it, or NULL. */
static inline struct test_file *disk_find(struct test_disk *disk, const char *text)
{
    for (int i = 0; i < FILES; i++)
        if (disk->files[i].name[0] != '\0' && strstr(disk->files[i].name, text) != NULL)
            return &disk->files[i];
    return NULL;
}

static inline int disk_list(void *context, void (*found)(void *context, const char *name), void *found_context)
{
    struct test_disk *disk = context;
    for (int i = 0; i < FILES; i++)
        if (disk->files[i].name[0] != '\0')
            found(found_context, disk->files[i].name);
    return 0;
}

static inline int disk_open(void *context, const char *name, enum rank_open how, uint64_t *size)
{
    struct test_disk *disk = context;
    struct test_file *file = disk_find(disk, name);
    if (file == NULL && how == RANK_OPEN_READ)
        return -ENOENT;
    if ((file == NULL || how == RANK_OPEN_EMPTY) && !disk_step(disk))
        return -EIO;
    if (file == NULL) {
        for (file = disk->files; file->name[0] != '\0' || file->durable_name[0] != '\0'; file++)
            invariant(file + 1 < disk->files + FILES, "old manifests do not pile up");
        file->now.size = file->durable.size = 0;
        snprintf(file->name, NAME_BYTES, "%s", name);
    }
    if (how == RANK_OPEN_EMPTY)
        file->now.size = 0;
    *size = file->now.size;
    return (int)(file - disk->files);
}

static inline int disk_read(void *context, int file, uint64_t offset, void *data, size_t size)
{
    const struct contents *now = &((struct test_disk *)context)->files[file].now;
    if (offset + size > now->size)
        return -ENODATA;
    memcpy(data, now->bytes + offset, size);
    return 0;
}

/* The write that fails is torn. */
static inline int disk_write(void *context, int file, uint64_t offset, const void *data, size_t size)
{
    struct test_disk *disk = context;
    struct contents *now = &disk->files[file].now;
    if (disk->dead)
        return -EIO;
    bool done = disk_step(disk);
    size_t count = done ? size : size / 2;
    invariant(offset + size <= FILE_BYTES, "free slots are used again");
    memcpy(now->bytes + offset, data, count);
    now->size = offset + count > now->size ? offset + count : now->size;
    return done ? 0 : -ENOSPC;
}

static inline int disk_sync(void *context, int file)
{
    struct test_disk *disk = context;
    if (!disk_step(disk))
        return -EIO;
    disk->files[file].durable = disk->files[file].now;
    return 0;
}

static inline void disk_close(void *context, int file)
{
    (void)context;
    (void)file;
}

static inline int disk_rename(void *context, const char *from, const char *to)
{
    struct test_disk *disk = context;
    struct test_file *file = disk_find(disk, from), *old = disk_find(disk, to);
    if (!disk_step(disk) || file == NULL)
        return -EIO;
    if (old != NULL) {
        old->name[0] = '\0';
        file->replaced = 1 + (int)(old - disk->files);
    }
    snprintf(file->name, NAME_BYTES, "%s", to);
    return 0;
}

static inline int disk_remove(void *context, const char *name)
{
    struct test_file *file = disk_find(context, name);
    if (!disk_step(context))
        return -EIO;
    if (file != NULL)
        file->name[0] = '\0';
    return file != NULL ? 0 : -ENOENT;
}

static inline int disk_sync_names(void *context)
{
    struct test_disk *disk = context;
    if (!disk_step(disk))
        return -EIO;
    for (int i = 0; i < FILES; i++) {
        memcpy(disk->files[i].durable_name, disk->files[i].name, NAME_BYTES);
        disk->files[i].replaced = 0;
    }
    return 0;
}

static inline int disk_truncate(void *context, int file, uint64_t size)
{
    struct test_disk *disk = context;
    if (!disk_step(disk))
        return -EIO;
    invariant(size <= disk->files[file].now.size, "a file is only ever cut");
    disk->files[file].now.size = size;
    return 0;
}

/* Each sector, size and name that was not synced survives or not, on its own; none does if `random` is NULL. */
static inline void disk_lose_power(struct test_disk *disk, struct random *random)
{
    bool kept[FILES];
    for (int i = 0; i < FILES; i++)
        kept[i] = random != NULL && random_chance(random, 1, 2);
    for (int i = 0; i < FILES; i++)
        if (disk->files[i].replaced != 0)
            kept[disk->files[i].replaced - 1] = kept[i]; /* a rename is atomic */
    for (int i = 0; i < FILES; i++) {
        struct test_file *file = &disk->files[i];
        memset(file->durable.bytes + file->durable.size, 0, FILE_BYTES - file->durable.size);
        for (size_t at = 0; at < file->now.size && random != NULL; at += SECTOR)
            if (random_chance(random, 1, 2))
                memcpy(file->durable.bytes + at, file->now.bytes + at, SECTOR);
        if (random != NULL && random_chance(random, 1, 2))
            file->durable.size = file->now.size;
        if (kept[i])
            memcpy(file->durable_name, file->name, NAME_BYTES);
        memcpy(file->name, file->durable_name, NAME_BYTES);
        file->now = file->durable;
        file->replaced = 0;
    }
}

static const struct rank_files test_files = {disk_list,  disk_open,   disk_read,   disk_write,      disk_sync,
                                             disk_close, disk_rename, disk_remove, disk_sync_names, disk_truncate};

/* ---- the ranks' messages ---- */

struct test_post {
    pthread_mutex_t lock;
    struct test_rank {
        struct test_post *post;
        struct test_disk *disk;
        uint32_t rank;
        bool gone;
        pthread_cond_t woken;
        struct test_letter {
            const void *data;
            size_t size; /* 0 once it was received */
            uint32_t to;
        } letters[2]; /* by lane */
    } ranks[RANKS];
};

static inline void post_leave(void *context)
{
    struct test_rank *me = context;
    pthread_mutex_lock(&me->post->lock);
    me->gone = true;
    for (int i = 0; i < RANKS; i++)
        pthread_cond_broadcast(&me->post->ranks[i].woken);
    pthread_mutex_unlock(&me->post->lock);
}

static inline int post_exchange(void *context, int lane, uint32_t to, const void *out, size_t out_size, uint32_t from,
                                void *in, size_t in_size)
{
    struct test_rank *me = context, *receiver = &me->post->ranks[to], *sender = &me->post->ranks[from];
    struct test_letter *mine = &me->letters[lane], *theirs = &sender->letters[lane];
    bool failed = me->disk->dead;
    pthread_mutex_lock(&me->post->lock);
    *mine = (struct test_letter){out, failed ? 0 : out_size, to};
    pthread_cond_broadcast(&receiver->woken);
    while (!failed) {
        if (in_size > 0 && theirs->size > 0 && theirs->to == me->rank) {
            invariant(theirs->size == in_size, "sender and receiver expect the same message");
            memcpy(in, theirs->data, in_size);
            theirs->size = in_size = 0;
            pthread_cond_broadcast(&sender->woken);
        }
        if (in_size == 0 && mine->size == 0)
            break;
        failed = (in_size > 0 && sender->gone) || (mine->size > 0 && receiver->gone);
        if (!failed)
            pthread_cond_wait(&me->woken, &me->post->lock);
    }
    mine->size = 0;
    pthread_mutex_unlock(&me->post->lock);
    if (failed)
        post_leave(me);
    return failed ? -1 : 0;
}

#endif
