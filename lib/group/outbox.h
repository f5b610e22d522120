/* What a station has to multicast, laid out once as the bundles (contract/command.h) that the protocol takes.
 *
 * Commands that follow each other in one manner share a bundle. Each has three arguments: the name of a group, fields,
 * and data. There are two buffers, one that fills and one that drains, and they change places when the second is empty:
 * so nothing is moved, and nothing allocated once they have grown. */
#ifndef LOCKSTEP_GROUP_OUTBOX_H
#define LOCKSTEP_GROUP_OUTBOX_H

#include "contract/command.h"
#include "contract/event.h"

struct outgoing {
    uint16_t op;
    uint8_t manner;
    struct span name, fields;
    uint16_t flags;
};

struct outbox {
    struct buffer filling, draining;    /* of entries: u32 size, u32 manner, a bundle of that size */
    size_t drained;                     /* bytes of `draining` that are gone */
    size_t open;                        /* where the last entry of `filling` begins */
    struct bundle last;                 /* its header; count 0: there is none */
    uint64_t first_number, next_number; /* of the commands that wait */
    size_t bundle_bytes_max;
};

void outbox_init(struct outbox *outbox, struct heap *heap, uint32_t node, uint64_t incarnation,
                 size_t bundle_bytes_max);

static inline size_t outbox_bytes(const struct outbox *outbox)
{
    return outbox->filling.size + outbox->draining.size - outbox->drained;
}

static inline bool outbox_waits(const struct outbox *outbox, uint64_t number)
{
    return number >= outbox->first_number;
}

/* The most data that such a command can have. */
size_t outbox_data_max(const struct outbox *outbox, const struct outgoing *command);

/* Appends a command with the next number, and returns where the caller is to write its data. NULL: the heap is full. */
uint8_t *outbox_add(struct outbox *outbox, const struct outgoing *command, size_t data_size);

/* The first bundle, as a request; false: there is none. Its bytes stay until the next call, whatever else is done. */
bool outbox_first(struct outbox *outbox, struct event_request *out);
void outbox_drop_first(struct outbox *outbox);
void outbox_clear(struct outbox *outbox);

/* Turns each waiting command for which `unwanted` says so into one of op 0. */
void outbox_void(struct outbox *outbox, bool (*unwanted)(void *context, uint16_t op, struct span name), void *context);

#endif
