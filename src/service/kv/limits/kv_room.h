/* The room that a command carries for its answer, from LEVEL_BOUNDS on.
 *
 * The node that takes a command from a client sets memory aside for the answer, and writes the amount into the
 * command's flags, as one of fifteen sizes. The room is therefore part of the log, and all members agree on whether an
 * answer fits. A command whose answer does not fit changes nothing and is deferred (SERVICE_DEFERRED, followed by the
 * size that the answer needs, in decimal digits). Its node then sets more aside and hands it in again, or tells the
 * client that the answer is over a limit. Size 0 means that the command names no room. */
#ifndef LOCKSTEP_SERVICE_KV_ROOM_H
#define LOCKSTEP_SERVICE_KV_ROOM_H

#include <stdint.h>

#include "service/kv/kv.h"

enum { KV_ROOM_SMALLEST = 1, KV_ROOM_LARGEST = 15 };

/* The sizes are 4, 16, 64 and 256 KiB, and then every power of two from 1 MiB to 1 GiB. Each has 1/64 more, so that a
 * value of a round size fits together with its framing. */
static inline uint64_t kv_room_bytes(unsigned room)
{
    static const uint32_t bytes[KV_ROOM_LARGEST + 1] = {0,        65 << 6,  65 << 8,  65 << 10, 65 << 12, 65 << 14,
                                                        65 << 15, 65 << 16, 65 << 17, 65 << 18, 65 << 19, 65 << 20,
                                                        65 << 21, 65 << 22, 65 << 23, 65 << 24};
    return bytes[room];
}

/* The largest room whose power of two is at most `bytes`, but at least the smallest. */
static inline unsigned kv_room_within(uint64_t bytes)
{
    unsigned power = 63 - (unsigned)__builtin_clzll(bytes | 4096);
    return power < 20 ? power / 2 - 5 : power < 30 ? power - 15 : KV_ROOM_LARGEST;
}

/* The smallest room that holds `bytes`, or the largest if none does. */
static inline unsigned kv_room_holding(uint64_t bytes)
{
    unsigned room = kv_room_within(bytes);
    return room + (kv_room_bytes(room) < bytes && room < KV_ROOM_LARGEST);
}

/* The four bits of KV_FLAG_ROOM are not adjacent. */
static inline uint16_t kv_room_flags(unsigned room)
{
    return (uint16_t)((room & 3) << 8 | (room & 4) << 9 | (room & 8) << 12);
}

static inline unsigned kv_room_of(unsigned flags)
{
    return (flags >> 8 & 3) | (flags >> 9 & 4) | (flags >> 12 & 8);
}

#endif
