/* A point as a source (source.h). */
#include "tools/rebuild/source.h"

struct revival *point_earlier_state(const struct chosen_point *point, uint32_t group)
{
    if (point->reader == NULL)
        return NULL;
    const struct chapter *first = point->reader->chapters;
    return chapters_revive(first, (uint32_t)(point->chapter - first), group, point->survey.last.time_ns);
}

void point_warn_of_lacks(const struct chosen_point *point)
{
    for (uint32_t i = 0; i < point->survey.last.lack_count; i++)
        moving_say("warning: the new cluster lacks %s", lacks_text(&point->survey.last.lacks[i], 1).text);
}

static struct revival *state_at_point(void *context, const struct directory_group *group)
{
    struct chosen_point *point = context;
    for (uint32_t place = 1; place < point->survey.last.count; place++) {
        if (point->survey.last.groups[place].group != group->number)
            continue;
        struct revival *revival = survey_revive(point->chapter, &point->survey, place);
        return revival != NULL ? revival : point_earlier_state(point, group->number);
    }
    if (point->reader != NULL && group_is_in_points(group))
        moving_fail("the backup lacks group %s", group->name);
    return NULL;
}

struct group_source point_source(struct chosen_point *point)
{
    return (struct group_source){.first = survey_revive(point->chapter, &point->survey, 0),
                                 .at_one_point = point->survey.last.lack_count == 0,
                                 .context = point,
                                 .state_of = state_at_point};
}
