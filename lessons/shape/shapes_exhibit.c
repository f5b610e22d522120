/* What the exhibits of the lessons on architecture share (shapes.h). */
#include "lessons/shape/shapes_exhibit.h"

void *shape_judge_create(struct heap *heap, uint32_t node_count)
{
    return node_count <= CLERK_MEMBERS_MAX ? heap_alloc_zero(heap, sizeof(struct clerk_judge)) : NULL;
}

void shape_judge_clear(void *self)
{
    *(struct clerk_judge *)self = (struct clerk_judge){0};
}

void shape_tell_nothing(const void *member, struct fact_rows *out)
{
    (void)member, (void)out;
}

const struct fact_kind shape_no_kinds[] = {{0}};

const struct exhibit_spare shape_spares[] = {CLERK_SPARES, {0}};
const struct exhibit_spare shape_volatile_spares[] = {
    {"node", "its clients' data is never stored, and nothing is delivered"}, {0}};
