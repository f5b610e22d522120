/* The core's calls to all parts (part.h). Only files that no part uses may include this. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_FRONT_PARTS_H
#define LOCKSTEP_FRONT_RESP_CORE_FRONT_PARTS_H

#include "front/resp/core/front_internal.h"

#define PART_DECLARATION(name) extern const struct front_part name##_front_part;
FRONT_PARTS(PART_DECLARATION)
#undef PART_DECLARATION

#define PART_ADDRESS(name) &name##_front_part,
static const struct front_part *const front_parts[FRONT_PART_COUNT] = {FRONT_PARTS(PART_ADDRESS)};
#undef PART_ADDRESS

/* Runs the statement for each `part` that has that function. The list is constant and the loop is unrolled, so with
 * link-time optimisation only direct calls of the functions that exist remain. */
#define FOR_FRONT_PARTS_WITH(function, statement)                                                                      \
    do {                                                                                                               \
        _Pragma("GCC unroll 32") for (int part_place = 0; part_place < FRONT_PART_COUNT; part_place++)                 \
        {                                                                                                              \
            const struct front_part *part = front_parts[part_place];                                                   \
            if (part->function != NULL) {                                                                              \
                statement;                                                                                             \
            }                                                                                                          \
        }                                                                                                              \
    } while (0)

/* Allocates a front that is all zeros but for its heap and `parts`. NULL: there is no memory. */
struct front *front_parts_allocate(struct heap *heap);
/* Begins a turn: wakes the parts if the time of one has come, or if the node has news. */
void front_parts_wake_due(struct front *front);
/* Visits the parts that are awake. After the last phase, those that are idle fall asleep. */
void front_parts_turn(struct front *front, enum front_phase phase);
int64_t front_parts_next_ns(const struct front *front);
/* Asks the sleeping parts too. Returns the name of one that has work or a time that the core lacks, or NULL. */
const char *front_parts_overslept(const struct front *front);
/* Clears the bits of the parts that no longer attend to all commands, or to those of that connection. */
void front_parts_review(struct connection *connection);
/* Returns the name of a part that attends to all commands or to those of a connection, and lacks its bit; or NULL. */
const char *front_parts_overlooked(const struct front *front);

#endif
