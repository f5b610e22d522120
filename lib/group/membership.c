/* The program's part in a light group: joining, leaving, and the views that it is told. */
#include "lib/group/later_options.h"
#include "lib/group/station_internal.h"

/* The fields up to `wait` are in every version of the options. */
#define OPTIONS_SIZE_MIN (offsetof(struct lockstep_group_options, wait) + sizeof(void (*)(void)))
#define ELECTED_END (offsetof(struct lockstep_group_options, elected) + sizeof(void (*)(void)))

static bool listens(const struct lockstep_group *own)
{
    return own->options.save == NULL;
}

/* ---- views ---- */

static size_t list_members(const struct lockstep_station *station, uint32_t set, struct lockstep_member *out)
{
    size_t count = 0;
    for (; set != 0; set &= set - 1)
        out[count++] = station_member(station, set_first(set));
    return count;
}

/* The same, where those who are `special` have changed in one way and the rest in another. */
static size_t list_changes(const struct lockstep_station *station, uint32_t set, enum lockstep_change usual,
                           uint32_t special, enum lockstep_change other, struct lockstep_member *out)
{
    size_t count = list_members(station, set, out);
    for (; set != 0; set &= set - 1)
        out++->change = (special & set_of(set_first(set))) != 0 ? other : usual;
    return count;
}

/* The data of a task that tells a view. */
struct told_view {
    struct lockstep_view view;
    struct mark mark;
    uint32_t token;                /* the watch's */
    struct lockstep_member list[]; /* the members, then those who are gone */
};

static bool begin_view(struct task *task)
{
    const struct told_view *told = task_data(task);
    struct lockstep_station *station = task->station;
    struct lockstep_group *own = task->own;
    own->called_mark = told->mark;
    own->doubts_waiting -= told->view.in_doubt != 0;
    if (told->view.last)
        own->group->ending = false;
    station->callbacks++;
    if (told->token != 0)
        station->watch->shown(station->watch->context, own, told->token);
    return true;
}

static void call_view(struct task *task)
{
    const struct told_view *told = task_data(task);
    if (task->own->options.view != NULL)
        task->own->options.view(task->own->options.context, &told->view);
}

static void end_view(struct task *task)
{
    const struct told_view *told = task_data(task);
    if (told->view.last)
        heap_free(task->station->heap, task->own);
}

enum telling { TELL_PLAIN, TELL_WITH_TRANSFER, TELL_LAST };

static void tell(struct lockstep_group *own, struct change change, enum telling telling)
{
    static const struct task_kind view_task = {begin_view, call_view, end_view};
    struct lockstep_station *station = own->station;
    const struct group *group = own->group;
    size_t count = (size_t)__builtin_popcount(group->members), gone_count = (size_t)__builtin_popcount(change.gone);
    struct task *task = task_make(station, own, &view_task,
                                  sizeof(struct told_view) + (count + gone_count) * sizeof(struct lockstep_member));
    if (task == NULL)
        return;
    struct told_view *told = task_data(task);
    struct lockstep_member *members = told->list, *gone = told->list + count;
    told->view = (struct lockstep_view){
        .group = own,
        .number = telling == TELL_LAST ? station->view + group->ahead : group->number,
        .members = members,
        .member_count = list_changes(station, group->members, LOCKSTEP_STAYED, change.joined, LOCKSTEP_JOINED, members),
        .gone = gone,
        .gone_count = list_changes(station, change.gone, LOCKSTEP_FAILED, change.left, LOCKSTEP_LEFT, gone),
        .primary = group->primary,
        .in_doubt = own->in_doubt,
        .last = telling == TELL_LAST,
    };
    told->mark = own->mark;
    own->doubts_waiting += own->in_doubt;
    own->in_doubt = false;
    told->token = station->watch != NULL ? station->watch->viewed(station->watch->context, &told->view) : 0;
    if (own->options.view != NULL && (own->durable || telling == TELL_WITH_TRANSFER))
        task->slow = SLOW_VIEW;
    backlog_add(task);
}

static void call_wait(struct task *task)
{
    task->station->callbacks++;
    task->own->options.wait(task->own->options.context, task_data(task), task->size / sizeof(uint32_t));
}

static void tell_awaited(struct lockstep_group *own, uint32_t awaited)
{
    static const struct task_kind wait_task = {.end = call_wait};
    struct task *task = task_make(own->station, own, &wait_task,
                                  (size_t)__builtin_popcount(awaited) * sizeof(uint32_t));
    if (task == NULL)
        return;
    station_ids(own->station, awaited, task_data(task));
    backlog_add(task);
}

/* For who is not current, all members of its former view have failed, and all of this one join. */
static struct change change_since_told(const struct lockstep_group *own)
{
    uint32_t stayed = own->current ? own->told & own->group->members : 0;
    uint32_t gone = own->told & ~stayed;
    return (struct change){own->group->members & ~stayed, gone, own->current ? gone & own->group->leavers : 0};
}

static void say_leave(struct lockstep_group *own)
{
    own->leaving = LEAVE_SAID;
    station_say(own->station, WORD_LEAVE, own->group->name, NULL);
    own->station->cut_wanted = true;
}

void membership_enter(struct lockstep_group *own, struct change change, bool with_transfer)
{
    const struct group *group = own->group;
    multicast_drop_leftovers(own);
    own->begun = own->current = true;
    own->told = group->members;
    own->mark.view = group->number;
    own->mark.position = 0;
    own->mark.members = group->holders | group->needy;
    multicast_send_early(own);
    if (own->leaving == LEAVE_WANTED)
        say_leave(own);
    tell(own, change, with_transfer ? TELL_WITH_TRANSFER : TELL_PLAIN);
    election_tell(own);
}

void membership_view(struct lockstep_group *own, uint32_t awaited)
{
    struct lockstep_station *station = own->station;
    const struct group *group = own->group;
    transfer_end(own);
    if (listens(own) || (group->holders & station->self) != 0) {
        struct change change = change_since_told(own);
        multicast_deliver_leftovers(own);
        if (!listens(own) && group->transfer.donor == station->self)
            transfer_begin(own, change);
        else
            membership_enter(own, change, false);
        return;
    }
    if (own->current) {
        own->current = false;
        own->in_doubt = true;
        station->some_gave_way = !station_breaks(station, STATION_DOUBTFUL_SENT);
    }
    if (awaited != 0 && own->options.wait != NULL)
        tell_awaited(own, awaited);
}

void membership_left_out(struct lockstep_group *own)
{
    own->current = false;
    own->in_doubt = own->begun;
    if (own->leaving == LEAVE_SAID && own->station->circle == 0) /* it was lost with the queue */
        own->leaving = LEAVE_HEARD;
}

void membership_end(struct lockstep_group *own)
{
    struct lockstep_station *station = own->station;
    struct change change = change_since_told(own);
    change.gone |= station->self;
    change.left |= station->self;
    transfer_end(own);
    multicast_drop_leftovers(own);
    own->current = false;
    election_tell(own);
    own->group->own = NULL;
    own->group->ending = true;
    station->own_count--;
    tell(own, change, TELL_LAST);
}

/* ---- joining and leaving ---- */

void membership_announce(struct lockstep_group *own)
{
    struct lockstep_station *station = own->station;
    if (own->leaving >= LEAVE_SAID)
        return;
    struct word_join claim = {
        .view = own->mark.view,
        .position = own->mark.position,
        .ahead = own->mark.view > station->view ? own->mark.view - station->view : 0,
        .members = own->mark.members,
        .standing = listens(own)   ? STANDING_LISTENS
                    : own->current ? STANDING_HOLDS
                                   : STANDING_CLAIMS,
        .durable = own->durable,
    };
    if ((own->group->members & station->self) != 0 && own->group->ahead > claim.ahead)
        claim.ahead = own->group->ahead;
    station_say(station, WORD_JOIN, own->group->name, &claim);
}

/* Stations that are configured no more are not waited for. */
static void take_mark(struct lockstep_group *own, const struct lockstep_mark *mark)
{
    const struct group_spec *spec = &own->station->spec;
    own->durable = true;
    own->mark.view = mark->view;
    own->mark.position = mark->position;
    for (uint32_t i = 0; i < mark->member_count; i++) {
        int place = spec_member_place(spec, mark->members[i]);
        own->mark.members |= place >= 0 ? set_of((uint32_t)place) : 0;
    }
    if (mark->member_count == 0)
        own->mark.members = UINT32_MAX >> (LOCKSTEP_STATIONS_MAX - spec->member_count);
    own->told = mark->view != 0 ? own->mark.members : 0;
    own->called_mark = own->mark;
}

static bool makes_sense(const struct lockstep_group_options *options)
{
    if (options == NULL || options->size < OPTIONS_SIZE_MIN || later_options_are_set(options, sizeof *options) ||
        (options->save == NULL) != (options->restore == NULL))
        return false;
    const struct lockstep_mark *mark = options->mark;
    return mark == NULL ||
           (options->save != NULL && mark->member_count <= LOCKSTEP_STATIONS_MAX && mark->view <= INT64_MAX);
}

static int join(struct lockstep_station *station, struct span name, const struct lockstep_group_options *options,
                struct lockstep_group **out)
{
    if (station->failure != NULL)
        return LOCKSTEP_ERROR_CLOSED;
    if (options->size >= ELECTED_END && options->elected != NULL && station->census == NULL)
        return LOCKSTEP_ERROR_INVALID;
    if (name.size > LOCKSTEP_GROUP_NAME_BYTES_MAX || station->own_count == LOCKSTEP_GROUPS_MAX)
        return LOCKSTEP_ERROR_TOO_LARGE;
    struct group *group = table_obtain(&station->table, name);
    if (group != NULL && group->ending)
        return LOCKSTEP_ERROR_BUSY;
    if (group != NULL && group->own != NULL)
        return group->own->leaving == STAYING ? LOCKSTEP_ERROR_INVALID : LOCKSTEP_ERROR_BUSY;
    struct lockstep_group *own = group != NULL ? heap_alloc(station->heap, sizeof *own) : NULL;
    if (own == NULL) {
        station_out_of_memory(station);
        return LOCKSTEP_ERROR_CLOSED;
    }
    *own = (struct lockstep_group){.station = station, .group = group, .saved.station = station};
    memcpy(&own->options, options, options->size < sizeof *options ? options->size : sizeof *options);
    if (options->mark != NULL)
        take_mark(own, options->mark);
    buffer_init(&own->early, station->heap);
    buffer_init(&own->received, station->heap);
    group->own = own;
    station->own_count++;
    membership_announce(own);
    station->cut_wanted = true;
    *out = own;
    return LOCKSTEP_OK;
}

int lockstep_group_join(struct lockstep_station *station, const char *name,
                        const struct lockstep_group_options *options, struct lockstep_group **group)
{
    if (name == NULL || name[0] == '\0' || !makes_sense(options) || group == NULL)
        return LOCKSTEP_ERROR_INVALID;
    station_enter(station);
    int error = join(station, span_string(name), options, group);
    station_exit(station);
    return error;
}

int lockstep_group_leave(struct lockstep_group *group)
{
    struct lockstep_station *station = group->station;
    station_enter(station);
    bool open = station->failure == NULL && group->leaving == STAYING;
    if (open && group->early.size > 0)
        group->leaving = LEAVE_WANTED;
    else if (open)
        say_leave(group);
    station_exit(station);
    return open ? LOCKSTEP_OK : LOCKSTEP_ERROR_CLOSED;
}

/* ---- looking in ---- */

void lockstep_group_mark(struct lockstep_group *group, struct lockstep_mark *out)
{
    station_enter(group->station);
    memset(out, 0, sizeof *out);
    out->view = group->called_mark.view;
    out->position = group->called_mark.position;
    out->member_count = station_ids(group->station, group->called_mark.members, out->members);
    station_exit(group->station);
}

size_t lockstep_group_members(struct lockstep_station *station, const char *name,
                              struct lockstep_member out[LOCKSTEP_STATIONS_MAX])
{
    station_enter(station);
    const struct group *group = table_find(&station->table, span_string(name));
    size_t count = group != NULL ? list_members(station, group->members, out) : 0;
    station_exit(station);
    return count;
}

bool station_group_name(struct lockstep_station *station, uint32_t place, char out[LOCKSTEP_GROUP_NAME_BYTES_MAX + 1])
{
    station_enter(station);
    bool found = place < station->table.count;
    if (found) {
        struct span name = station->table.groups[place]->name;
        memcpy(out, name.data, name.size);
        out[name.size] = '\0';
    }
    station_exit(station);
    return found;
}
