/* Borders: which prefixes are whose, in a few bytes. A script names keys while it runs, and only `default` has the
 * directory in its state; so the command that runs one brings them along (KV_FLAG_BORDERS).
 *
 *   borders = (u32 group, u8 size, prefix)... */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_BORDERS_H
#define LOCKSTEP_SERVICE_DIRECTORY_BORDERS_H

#include "service/directory/directory.h"

enum { BORDER_HEAD_SIZE = 5, BORDERS_SIZE_MAX = DIRECTORY_GROUPS_MAX * (BORDER_HEAD_SIZE + DIRECTORY_PREFIX_SIZE_MAX) };

/* Empty when all keys belong to `default`. */
struct span directory_borders(const struct directory *directory, uint8_t out[BORDERS_SIZE_MAX]);

/* Takes them off the end of a command's arguments. */
struct span directory_borders_take(struct span *arguments);

/* The number of a key's group. `borders` may be any bytes. */
uint32_t directory_borders_owner(struct span borders, struct span key);

#endif
