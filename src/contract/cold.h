/* Values outside the memory. A service hands a value to its node, gets a *place* for it, and may then forget the bytes.
 * Such a value is *cold*.
 *
 * Which values are cold differs between members, like the shape of a tree. No reply, digest or error depends on it. */
#ifndef LOCKSTEP_CONTRACT_COLD_H
#define LOCKSTEP_CONTRACT_COLD_H

#include "base/buffer.h"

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
    /* The same as `read`, for a value that no command waits for. False: it is damaged, and its place is leaving. */
    bool (*try_read)(void *context, uint64_t place, uint8_t *out, size_t size);
    /* After that. The description is for `lend` at other members, and a later read has what they have sent. */
    void (*lack)(void *context, uint64_t place, size_t size, struct span key, struct span description);
    /* The running checkpoint has that place instead of the value. */
    void (*keep)(void *context, uint64_t place, size_t size);
    /* The checkpoint that is being loaded has that place. Returns the one that the value has here, which is not read
     * before all has been loaded. 0: the loading fails. */
    uint64_t (*claim)(void *context, uint64_t place, size_t size);
};

/* What the node may call between deliveries. A service that can have cold values sets it when it is created. */
struct cold_keeper {
    void *context;
    /* The part of `tidy` that lets values go cold, also while a checkpoint is loaded. True: there is more to do. */
    bool (*cool)(void *context);
    /* Appends the bytes that another member lacks. False: this one does not have them now. */
    bool (*lend)(void *context, struct span description, struct buffer *out);
    /* Only within the door's `read`: is that for a command which changes the state? */
    bool (*is_updating)(const void *context);
};

/* The node sets these between deliveries, and the service acts on them in `tidy`. */
struct service_cache {
    const struct cold_door *door; /* NULL: all values stay in memory */
    uint64_t heap_bytes;          /* values become cold while the service uses more of its heap */
    uint32_t value_bytes_min;     /* shorter ones never do */
    bool reclaims;                /* some places are leaving. The service clears it when it has looked at all */
    bool writes_places;           /* in a checkpoint that begins now, which is then neither a base nor an increment */

    /* The service sets these. */
    struct cold_keeper keeper;
    uint64_t places, placed_bytes;
};

#endif
