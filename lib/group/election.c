/* The coordinator of a light group: its member with the highest id, as in the bully algorithm (Garcia-Molina, 1982).
 *
 * Views are agreed, so the election takes no message. A *term* is named by the heavy view in which it begins. Such a
 * number is given once, by a majority, and rises across restarts (census.h): so it can serve as a fencing token.
 *
 * A new term begins whenever a station comes or goes, even for the same coordinator. One that comes does not know the
 * present term. One that goes may have installed a last view that the others never did, and been elected in it: the
 * coordinator that stays would be fenced out for good. */
#include "lib/group/station_internal.h"

bool election_settle(const struct lockstep_station *station, struct group *group, bool shaken)
{
    if (station->census == NULL)
        return false;
    uint32_t highest = group->members != 0 && station->primary
                           ? set_of(LOCKSTEP_STATIONS_MAX - 1 - (uint32_t)__builtin_clz(group->members))
                           : 0;
    if (highest == group->coordinator && (!shaken || station_breaks(station, STATION_TERM_KEPT)))
        return false;
    group->coordinator = highest;
    group->term = station->view;
    return highest != 0;
}

static void call_elected(struct task *task)
{
    task->station->callbacks++;
    task->own->options.elected(task->own->options.context, task_data(task));
}

void election_tell(struct lockstep_group *own)
{
    static const struct task_kind elected_task = {.end = call_elected};
    struct lockstep_station *station = own->station;
    const struct group *group = own->group;
    if (own->options.elected == NULL)
        return;
    struct lockstep_coordinator now = {.group = own, .epoch = own->coordinator.epoch};
    if (own->current && group->coordinator != 0) {
        now.id = station->cut_off ? 0 : station->nodes[set_first(group->coordinator)];
        now.own = now.id == station->spec.self;
        now.epoch = group->term;
    }
    if (now.id == own->coordinator.id && now.epoch == own->coordinator.epoch)
        return;
    own->coordinator = now;
    struct task *task = task_make(station, own, &elected_task, sizeof now);
    if (task == NULL)
        return;
    memcpy(task_data(task), &now, sizeof now);
    backlog_add(task);
}

void election_tell_all(struct lockstep_station *station)
{
    for (uint32_t i = 0; station->census != NULL && i < station->table.count; i++)
        if (station->table.groups[i]->own != NULL)
            election_tell(station->table.groups[i]->own);
}
