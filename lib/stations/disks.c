/* Simulated directories (disks.h). */
#include "lib/stations/disks.h"

#include <stdio.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/panic.h"
#include "base/time.h"

enum { WRITE_MS_MAX = 4, SLOW_WRITE_MS_MAX = 100 };

struct directory {
    struct directory *next;
    struct buffer bytes;
    struct disks *disks;
    bool open;
    struct span writing; /* in the background; empty: nothing */
    bool anew;
    int64_t end_ns;
    char name[];
};

static int open_directory(void *context, const char *name, const char *file_name, struct buffer *bytes, void **file,
                          char *why, size_t why_size)
{
    struct disks *disks = context;
    struct directory *found = disks->first;
    (void)file_name; /* a directory has one user, and so one file */
    while (found != NULL && strcmp(found->name, name) != 0)
        found = found->next;
    if (found == NULL) {
        found = heap_alloc_zero(disks->heap, sizeof *found + strlen(name) + 1);
        invariant(found != NULL, "the simulation has room for its run");
        strcpy(found->name, name);
        buffer_init(&found->bytes, disks->heap);
        found->disks = disks;
        found->next = disks->first;
        disks->first = found;
    }
    if (found->open || !buffer_append(bytes, found->bytes.data, found->bytes.size)) {
        snprintf(why, why_size, "options.data '%s' is %s", name, found->open ? "in use" : "too large for the station");
        return found->open ? ERROR_BUSY : ERROR_NO_MEMORY;
    }
    found->open = true;
    *file = found;
    return OK;
}

static int write_directory(void *file, struct span bytes, bool anew)
{
    struct directory *directory = file;
    if (anew)
        buffer_clear(&directory->bytes);
    return buffer_append(&directory->bytes, bytes.data, bytes.size) ? OK : ERROR_NO_SPACE;
}

/* Most writes take about as long as a datagram, and some as long as many. */
static void begin_write(void *file, struct span bytes, bool anew)
{
    struct directory *directory = file;
    int64_t now_ns = *directory->disks->now_ns;
    uint64_t draw = hash_mix(directory->disks->seed, (uint64_t)now_ns);
    uint64_t most_ns = (draw % 4 == 0 ? SLOW_WRITE_MS_MAX : WRITE_MS_MAX) * NS_PER_MS;
    directory->writing = bytes;
    directory->anew = anew;
    directory->end_ns = now_ns + 1 + (int64_t)((draw >> 8) % most_ns);
}

static bool has_ended(void *file, int *error)
{
    struct directory *directory = file;
    if (directory->writing.size == 0 || directory->end_ns > *directory->disks->now_ns)
        return false;
    *error = write_directory(directory, directory->writing, directory->anew);
    directory->writing.size = 0;
    return true;
}

static void close_directory(void *file)
{
    struct directory *directory = file;
    uint64_t draw = hash_mix(directory->disks->seed, (uint64_t)directory->end_ns);
    struct span bytes = directory->writing;
    if (bytes.size > 0 && draw % 4 == 0)
        write_directory(directory, bytes, directory->anew);
    else if (bytes.size > 0 && !directory->anew)
        write_directory(directory, span_of(bytes.data, (draw >> 8) % bytes.size), false);
    directory->writing.size = 0;
    directory->open = false;
}

void disks_wipe(struct disks *disks, const char *name)
{
    for (struct directory *each = disks->first; each != NULL; each = each->next)
        if (strcmp(each->name, name) == 0)
            buffer_clear(&each->bytes);
}

int64_t disks_next_ns(const struct disks *disks)
{
    int64_t next_ns = INT64_MAX;
    for (const struct directory *each = disks->first; each != NULL; each = each->next)
        if (each->writing.size > 0 && each->end_ns < next_ns)
            next_ns = each->end_ns;
    return next_ns;
}

const struct journal_door disks_door = {open_directory, write_directory, close_directory, begin_write, has_ended};
