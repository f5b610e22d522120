/* Values outside the memory. A service hands a value to its node, gets a *place* for it, and may then forget the bytes.
 * Such a value is *cold*.
 *
 * Which values are cold differs between members, like the shape of a tree. No reply, digest or error depends on it. */
#ifndef LOCKSTEP_CONTRACT_COLD_H
#define LOCKSTEP_CONTRACT_COLD_H

#include "base/bytes.h"

/* A service calls these on the node's loop only. */
struct cold_door {
    void *context;
    /* Copies the value, and returns its place. 0: there is no room for now. */
    uint64_t (*put)(void *context, struct span value);
    /* Waits for the disk. If the value is damaged, it does not return: the node's process ends. */
    void (*read)(void *context, uint64_t place, uint8_t *out, size_t size);
    /* Only within service.probe: the command is likely to read this place. */
    void (*want)(void *context, uint64_t place, size_t size);
    void (*release)(void *context, uint64_t place, size_t size);
    /* True if the place keeps much dead space from being freed, so that its value should be put elsewhere. */
    bool (*is_leaving)(void *context, uint64_t place);
};

/* The node sets these between deliveries, and the service acts on them in `tidy`. */
struct service_cache {
    const struct cold_door *door; /* NULL: all values stay in memory */
    uint64_t heap_bytes;          /* values become cold while the service uses more of its heap */
    uint32_t value_bytes_min;     /* shorter ones never do */
    bool reclaims;                /* some places are leaving. The service clears it when it has looked at all */
    uint64_t places;              /* that the service has; it counts them */
};

#endif
