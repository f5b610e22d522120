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
    struct fetch *list; /* a token has the position in it */
    uint32_t count, capacity;
    uint32_t last_number;
    uint64_t bytes;
};

/* The number of the value's read, or 0 if none is under way. If it cannot be read ahead, the node waits for it later.
 */
uint32_t fetches_want(struct fetches *fetches, struct value_files *files, uint64_t place, size_t size, int64_t now_ns);
bool fetches_is_reading(const struct fetches *fetches, uint32_t number);
/* False: it is not here, or is damaged. */
bool fetches_take(struct fetches *fetches, uint64_t place, uint8_t *out);
/* Takes a whole token of the owner DISK_TOKEN_VALUES. False: it is not of a fetch. */
bool fetches_complete(struct fetches *fetches, uint64_t token, int status, int64_t now_ns);
void fetches_expire(struct fetches *fetches, int64_t now_ns);

#endif
