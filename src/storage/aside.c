/* Files that were set aside (aside.h). */
#include "storage/aside.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"

static const char prefix[] = "damaged-";

int aside_put(struct disk *disk, const char *name)
{
    char name_to[DISK_NAME_SIZE_MAX];
    uint32_t handle;
    int result = disk->open(disk, name, false, &handle);
    if (result == ERROR_NOT_FOUND)
        return OK;
    if (result == OK)
        disk->close(disk, handle);
    (void)snprintf(name_to, sizeof name_to, "%s%s", prefix, name);
    struct disk_request request = {.op = DISK_RENAME, .name = name, .name_to = name_to};
    return disk->now(disk, &request);
}

static int open_mark(struct disk *disk, const char *name, bool create, char mark[DISK_NAME_SIZE_MAX])
{
    uint32_t handle;
    (void)snprintf(mark, DISK_NAME_SIZE_MAX, "%s%s", prefix, name);
    int result = disk->open(disk, mark, create, &handle);
    if (result == OK)
        disk->close(disk, handle);
    return result;
}

int aside_mark(struct disk *disk, const char *name)
{
    return open_mark(disk, name, true, (char[DISK_NAME_SIZE_MAX]){});
}

bool aside_take_mark(struct disk *disk, const char *name)
{
    char mark[DISK_NAME_SIZE_MAX];
    if (open_mark(disk, name, false, mark) != OK)
        return false;
    (void)disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = mark});
    return true;
}

static const char *const set_aside[] = {prefix, NULL};
static const char *const not_identity[] = {"log-", "new-", "checkpoint-", "values-", "groups", "inventory", NULL};

/* One of those that begin so, and how many there are. */
struct visit {
    const char *const *prefixes;
    char name[DISK_NAME_SIZE_MAX];
    uint32_t count;
};

static void name_visit(void *context, const char *name)
{
    struct visit *visit = context;
    for (const char *const *begin = visit->prefixes; *begin != NULL && strlen(name) < sizeof visit->name; begin++) {
        if (strncmp(name, *begin, strlen(*begin)) != 0)
            continue;
        strcpy(visit->name, name);
        visit->count++;
        return;
    }
}

int aside_count(struct disk *disk, uint32_t *count)
{
    struct visit visit = {.prefixes = set_aside};
    int result = disk->list(disk, name_visit, &visit);
    *count = visit.count;
    return result;
}

static int remove_all(struct disk *disk, const char *const *prefixes)
{
    for (;;) {
        struct visit visit = {.prefixes = prefixes};
        int result = disk->list(disk, name_visit, &visit);
        if (result != OK || visit.count == 0)
            return result;
        struct disk_request request = {.op = DISK_REMOVE, .name = visit.name};
        result = disk->now(disk, &request);
        if (result != OK)
            return result;
    }
}

int aside_remove(struct disk *disk)
{
    return remove_all(disk, set_aside);
}

int aside_begin_anew(struct disk *disk)
{
    return remove_all(disk, not_identity);
}
