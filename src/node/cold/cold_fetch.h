/* The values that are read ahead of their commands (node/node_cold.h).
 *
 * They are known by their places alone, which a node never uses twice. So a service holds nothing for them, and may
 * change or release a value meanwhile. The service's read takes a value from here. One that nobody takes is dropped. */
#ifndef LOCKSTEP_NODE_COLD_COLD_FETCH_H
#define LOCKSTEP_NODE_COLD_COLD_FETCH_H

#include "storage/value_files.h"

/* It begins as zeros, but for the first two. */
struct fetches {
    struct heap *heap;
    struct disk *disk;
    struct fetch_table *table; /* NULL until the first is wanted */
};

/* The number of a read for which the value's command should wait, or 0. That is the value's own read, or another one
 * if too many are under way. What cannot be read ahead makes the node wait later. */
uint32_t fetches_want(struct fetches *fetches, struct value_files *files, uint64_t place, size_t size, int64_t now_ns);
bool fetches_is_reading(const struct fetches *fetches, uint32_t number);
/* True if it has been read, and is damaged or could not be. */
bool fetches_has_failed(const struct fetches *fetches, uint64_t place);
/* Waits if the value's read is under way. False: it is not here, or is damaged. */
bool fetches_take(struct fetches *fetches, uint64_t place, uint8_t *out);
/* Takes a whole token of the owner DISK_TOKEN_VALUES. False: it is not of a fetch. */
bool fetches_complete(struct fetches *fetches, uint64_t token, int status, int64_t now_ns);
void fetches_expire(struct fetches *fetches, int64_t now_ns);

#endif
