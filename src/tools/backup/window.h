/* How many pieces of a checkpoint or a log a save asks for in one round trip. */
#ifndef LOCKSTEP_CLI_BACKUP_WINDOW_H
#define LOCKSTEP_CLI_BACKUP_WINDOW_H

#include "base/time.h"
#include "node/backup/node_backup.h"

enum { WINDOW_ROUND_TRIP_MS_A_PIECE = 5 };

struct window {
    uint32_t pieces, pieces_max;
    bool closed;
};

/* A node reads all pieces of a window in one turn, which delays its clients. So a near node gets a narrow window. */
static inline struct window window_for(uint64_t round_trip_ns)
{
    uint64_t pieces = 1 + round_trip_ns / (WINDOW_ROUND_TRIP_MS_A_PIECE * NS_PER_MS);
    return (struct window){1, .pieces_max = pieces < BACKUP_PIECES_MAX ? (uint32_t)pieces : BACKUP_PIECES_MAX};
}

/* The window shrinks on a narrow link, because the donors are told what to keep only between two windows. It stays at
 * one piece after a failure, which may come from a node's limit on a client's output. */
static inline void window_adapt(struct window *window, bool failed, bool was_slow)
{
    uint32_t pieces = was_slow ? (window->pieces + 1) / 2 : 2 * window->pieces;
    window->closed |= failed;
    window->pieces = window->closed ? 1 : pieces < window->pieces_max ? pieces : window->pieces_max;
}

#endif
