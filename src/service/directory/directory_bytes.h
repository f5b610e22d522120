/* What the table of groups and its bytes share: which texts are names, and its room and order. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_BYTES_H
#define LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_BYTES_H

#include <stdbool.h>

#include "service/directory/directory.h"

/* One to 31 letters, digits and - _ . +, ended by a zero. */
bool directory_is_name(const char text[DIRECTORY_TEXT_SIZE_MAX + 1]);

/* Room for so many groups; false when the heap is full. */
bool directory_reserve(struct directory *directory, uint32_t count);
/* Enters the prefix of the group at that place into their order, which is whole again after directory_nest. */
void directory_order(struct directory *directory, uint32_t place);
void directory_nest(struct directory *directory);
/* Makes room for the table of the slots' owners. False when the heap is full. */
bool directory_reserve_slots(struct directory *directory);
/* Fills that table and the claims, and counts the shards. False when the heap is full, or the listed ranges do not add
 * up to all slots. */
bool directory_index_slots(struct directory *directory);
/* Enters what has moved so far into both. */
void directory_route_transfer(struct directory *directory, const struct directory_transfer *transfer);
/* Names a shard that is about to get the next number. */
void directory_name_shard(const struct directory *directory, struct directory_group *shard);

#endif
