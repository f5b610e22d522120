/* The bytes of a handover: a magic word, u32 HANDOVER_FORMAT, u32 CRC32C of the rest, and fields. A field is a u64, or
 * a u64 size and so many bytes. Any change of the fields is a new format, but for optional ones at the end of a
 * connection's record: a build that does not know them closes that connection.
 *
 * One function both writes and reads a row of fields, so the two cannot differ. */
#ifndef LOCKSTEP_FRONT_HANDOVER_FORMAT_H
#define LOCKSTEP_FRONT_HANDOVER_FORMAT_H

#include "front/resp/core/front_internal.h"

enum { HANDOVER_FORMAT_AT = 8, HANDOVER_CRC_AT = 12, HANDOVER_HEAD_SIZE = 16 };

/* A mark with this bit in its index is that of a remote member. Such marks follow those of the node's own copies. */
#define HANDOVER_REMOTE (UINT64_C(1) << 63)

struct packing {
    struct buffer *out; /* NULL: it reads `in` */
    struct span in;
    bool failed; /* the heap is full, or a field is missing or out of bounds; then 0 and nothing are read */
};

/* Each returns what it was given and has written, or what it has read. */
uint64_t packing_number(struct packing *packing, uint64_t value, uint64_t value_max);
struct span packing_bytes(struct packing *packing, struct span bytes);

static inline bool packing_flag(struct packing *packing, bool flag)
{
    return packing_number(packing, flag, 1) != 0;
}

/* Of the monotone clock, which is the machine's. */
static inline int64_t packing_time(struct packing *packing, int64_t at_ns)
{
    return (int64_t)packing_number(packing, (uint64_t)at_ns, INT64_MAX);
}

/* It reads into a connection that was just accepted, and has its `arrival`. */
void packing_connection(struct packing *packing, struct connection *connection);

#endif
