/* Damaged files are set aside rather than removed, as long as they may be the only copy of something: they get the name
 * "damaged-<old name>", under which no start takes them for what they were. */
#ifndef LOCKSTEP_STORAGE_ASIDE_H
#define LOCKSTEP_STORAGE_ASIDE_H

#include <stdint.h>

#include "storage/disk.h"

/* Renames it, at once; one of that name that was set aside before is replaced. 0, also when there is no such file, or a
 * negative error. */
int aside_put(struct disk *disk, const char *name);
/* For a damaged file that must stay where it is: makes an empty one with the name that it would get. */
int aside_mark(struct disk *disk, const char *name);
/* True if there is such a mark, which it removes. */
bool aside_take_mark(struct disk *disk, const char *name);
/* How many there are. 0 or a negative error. */
int aside_count(struct disk *disk, uint32_t *count);
/* Removes all of them. */
int aside_remove(struct disk *disk);
/* Removes everything but the identity (and keys), of a directory in which nothing was ever stored. */
int aside_begin_anew(struct disk *disk);

#endif
