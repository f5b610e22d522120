/* What the exhibits of the lessons on architecture share (lessons/shape/). They check across members. What a client
 * can see by itself is in the check() of its lesson. */
#ifndef LOCKSTEP_LAB_EXHIBIT_SHAPES_H
#define LOCKSTEP_LAB_EXHIBIT_SHAPES_H

#include "lessons/clerk/clerk_exhibit.h"

void *shape_judge_create(struct heap *heap, uint32_t node_count);
void shape_judge_clear(void *self);

/* A member that has lost its disk takes no part any more. */
#define SHAPE_EXHIBIT SHAPE_EXHIBIT_ENDING(clerk_finish)
#define SHAPE_EXHIBIT_ENDING(finish)                                                                                   \
    .service = "shapes", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA, .terms = {.purpose = PURPOSE_SHOWS},             \
    .judge = {shape_judge_create,                                                                                      \
              shape_judge_clear,                                                                                       \
              {.started = clerk_started, .stopped = clerk_stopped},                                                    \
              finish,                                                                                                  \
              clerk_sees}

/* For the property of a lesson that has nothing to check across members. */
#define SHAPE_WITHOUT_FACTS .kinds = shape_no_kinds, .tell = shape_tell_nothing
extern const struct fact_kind shape_no_kinds[];
void shape_tell_nothing(const void *member, struct fact_rows *out);

/* The second is for a lesson that stores nothing for its clients. */
extern const struct exhibit_spare shape_spares[], shape_volatile_spares[];

#endif
