/* What the clients of a simulated run saw, as a recorded history (lib/check/history/record.h).
 *
 * A client that has several requests under way, or does not know what became of one, is several processes there: client
 * c of n is c, c + n, c + 2n and so on, each with one operation at a time. Of events at one instant invocations come
 * first, so that operations which only touch count as concurrent. Reads that promise nothing (on READONLY connections)
 * are left out. */
#ifndef LOCKSTEP_LAB_RUN_HISTORY_H
#define LOCKSTEP_LAB_RUN_HISTORY_H

#include <stdbool.h>

#include "lib/check/history/record.h"
#include "lab/world/world.h"

/* Appends it to an empty record, of the model `kv`, or under WORKLOAD_ALL of `collections`. `keys_left_out` has bits
 * for the first 64 keys, by their numbers. False when the heap is full. */
bool run_history(const struct world *world, uint32_t client_count, uint64_t keys_left_out, struct record *record);

#endif
