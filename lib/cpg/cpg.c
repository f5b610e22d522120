/* The calls of libcpg on process groups (include/lockstep-cpg/corosync/cpg.h).
 *
 * One station stands in for the daemon, from the first handle to the last. One lock guards it and the members; the
 * inboxes' lock may be taken under it, never the other way round.
 *
 * A program may fork to become a daemon, and the station's thread stays behind in the parent. The child closes its copy
 * of the station at once, so that a child which never uses a handle holds no socket. At its first call it opens a new
 * station and joins its groups again. */
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <unistd.h>

#include "base/panic.h"
#include "lib/group/station.h"
#include "host/real/clock.h"
#include "lib/cpg/cpg_environment.h"
#include "lib/cpg/cpg_groups.h"
#include "lib/cpg/cpg_inbox.h"
#include "lib/host/station_host.h"
#include "host/real/report.h"
#include "host/real/thread.h"

enum { PARTS_MAX = 1024, LINGER_S = 2, PARENT_ENDS_WITHIN_MS = 3000 };

/* What a handle is in its group. It lives until the handle is finalized and the group is left. */
struct member {
    LIST_ENTRY(member) all;
    struct member *next_news;
    cpg_handle_t handle; /* 0: finalized */
    cpg_model_v1_data_t callbacks;
    struct cpg_name name;
    struct lockstep_group *group; /* NULL: in none */
    bool leaving, refused, broken, has_news;
    bool inherited;                                 /* it was in its group when the parent forked */
    struct cpg_address view[LOCKSTEP_STATIONS_MAX]; /* as it was last told */
    uint32_t view_count;
    struct cpg_events news; /* of this turn: the program is woken once for all of them */
};

static struct {
    pthread_mutex_t life; /* around opening and closing; taken before the other */
    pthread_mutex_t lock;
    struct lockstep_station *station;    /* NULL: there is none, and no thread */
    struct lockstep_station_status ring; /* as it was last told */
    LIST_HEAD(, member) members;
    struct member *news;
    cpg_handle_t crowded; /* one in which much waits, or 0 */
    size_t handles;
    bool failed;
    bool forked; /* the handles are a parent's, and the child has not used them yet */
    pthread_t thread;
    int stop; /* readable: the thread is to end */
} shared = {.life = PTHREAD_MUTEX_INITIALIZER, .lock = PTHREAD_MUTEX_INITIALIZER};

static cs_error_t error_of(int status)
{
    return status == LOCKSTEP_OK                ? CS_OK
           : status == LOCKSTEP_ERROR_BUSY      ? CS_ERR_TRY_AGAIN
           : status == LOCKSTEP_ERROR_MEMORY    ? CS_ERR_NO_MEMORY
           : status == LOCKSTEP_ERROR_TOO_LARGE ? CS_ERR_TOO_BIG
           : status == LOCKSTEP_ERROR_INVALID   ? CS_ERR_INVALID_PARAM
                                                : CS_ERR_LIBRARY;
}

/* ---- what happens, on the station's thread ---- */

static void leave_group(struct member *member)
{
    if (member->group != NULL && !member->leaving)
        lockstep_group_leave(member->group);
    member->leaving = member->group != NULL;
}

/* A handle that has missed an event must not go on. */
static void give_up(struct member *member, const char *why)
{
    report(&(struct report){0}, REPORT_ERROR, "a cpg handle leaves its group and is of no more use: %s", why);
    member->broken = true;
    leave_group(member);
}

static void mention(struct member *member)
{
    if (member->has_news)
        return;
    member->has_news = true;
    member->next_news = shared.news;
    shared.news = member;
}

/* NULL: nobody will hear of it. */
static struct cpg_event *add_event(struct member *member, enum cpg_event_kind kind, size_t size)
{
    if (member->handle == 0 || member->broken)
        return NULL;
    mention(member);
    struct cpg_event *event = cpg_events_add(&member->news, kind, size);
    if (event == NULL)
        give_up(member, "there is no memory for its events");
    else
        event->group = member->name;
    return event;
}

static void end_member(struct member *member)
{
    LIST_REMOVE(member, all);
    free(member);
}

static void publish(void)
{
    while (shared.news != NULL) {
        struct member *member = shared.news;
        shared.news = member->next_news;
        member->has_news = false;
        size_t bytes = cpg_inbox_put(member->handle, &member->news);
        if (bytes > CPG_INBOX_BYTES_MANY)
            shared.crowded = member->handle;
        if (bytes > CPG_INBOX_BYTES_MAX && !member->broken)
            give_up(member, "more than 256 MiB of events wait for cpg_dispatch");
        if (member->broken)
            cpg_inbox_break(member->handle);
        if (member->handle == 0 && member->group == NULL)
            end_member(member);
    }
}

static void on_deliver(void *context, const struct lockstep_message *message)
{
    struct cpg_event *event = add_event(context, CPG_EVENT_MESSAGE, message->size);
    if (event == NULL)
        return;
    event->sender = (struct cpg_address){message->sender.id, message->sender.tag, CPG_REASON_UNDEFINED};
    if (message->size > 0)
        memcpy(event->bytes, message->data, message->size);
}

static struct cpg_address address_of(struct lockstep_member member)
{
    static const cpg_reason_t reasons[] = {
        [LOCKSTEP_STAYED] = CPG_REASON_UNDEFINED, [LOCKSTEP_JOINED] = CPG_REASON_JOIN,
        [LOCKSTEP_LEFT] = CPG_REASON_LEAVE, [LOCKSTEP_FAILED] = CPG_REASON_NODEDOWN,
    };
    return (struct cpg_address){member.id, member.tag, reasons[member.change]};
}

/* `list`: the members, then who left or joined. */
static void tell_view(struct member *member, const struct cpg_address *list, uint32_t count, uint32_t left,
                      uint32_t joined)
{
    if (member->callbacks.cpg_confchg_fn == NULL || left + joined == 0)
        return;
    struct cpg_event *event = add_event(member, CPG_EVENT_VIEW, (count + left + joined) * sizeof *list);
    if (event == NULL)
        return;
    memcpy(event->bytes, list, event->size);
    event->member_count = count;
    event->left_count = left;
    event->joined_count = joined;
}

/* Writes those of the view's members who have changed so, and returns how many. */
static uint32_t list_members(const struct lockstep_view *view, enum lockstep_change change, struct cpg_address *out)
{
    uint32_t count = 0;
    for (size_t i = 0; i < view->member_count; i++)
        if (view->members[i].change == change)
            out[count++] = address_of(view->members[i]);
    return count;
}

/* Who is gone may be among those who join, and no program for libcpg expects that in one call: so there are two. */
static void on_view(void *context, const struct lockstep_view *view)
{
    struct member *member = context;
    if (view->last) {
        member->group = NULL;
        member->leaving = member->refused = false;
        mention(member);
    }
    struct cpg_address list[2 * LOCKSTEP_STATIONS_MAX];
    uint32_t stayed = list_members(view, LOCKSTEP_STAYED, list);
    for (size_t i = 0; i < view->gone_count; i++)
        list[stayed + i] = address_of(view->gone[i]);
    tell_view(member, list, stayed, (uint32_t)view->gone_count, 0);
    for (size_t i = 0; i < view->member_count; i++)
        list[i] = member->view[i] = address_of(view->members[i]);
    member->view_count = view->last ? 0 : (uint32_t)view->member_count;
    uint32_t joined = list_members(view, LOCKSTEP_JOINED, list + view->member_count);
    tell_view(member, list, (uint32_t)view->member_count, 0, joined);
}

static void on_room(void *context, struct lockstep_group *group)
{
    (void)group;
    ((struct member *)context)->refused = false;
}

static void tell_ring(struct member *member)
{
    size_t size = shared.ring.station_count * sizeof *shared.ring.stations;
    if (member->group == NULL || member->callbacks.cpg_totem_confchg_fn == NULL || size == 0)
        return;
    struct cpg_event *event = add_event(member, CPG_EVENT_RING, size);
    if (event == NULL)
        return;
    event->ring = (struct cpg_ring_id){shared.ring.stations[0], shared.ring.view};
    event->member_count = shared.ring.station_count;
    memcpy(event->bytes, shared.ring.stations, size);
}

static void turn(void)
{
    struct member *member;
    shared.failed = lockstep_station_dispatch(shared.station, 0) < 0;
    struct lockstep_station_status now;
    lockstep_station_status(shared.station, &now);
    if (now.station_count != shared.ring.station_count ||
        memcmp(now.stations, shared.ring.stations, now.station_count * sizeof *now.stations) != 0) {
        shared.ring = now;
        LIST_FOREACH (member, &shared.members, all)
            tell_ring(member);
    }
    publish();
    if (!shared.failed)
        return;
    LIST_FOREACH (member, &shared.members, all) {
        member->broken = true; /* also in the child of a fork, which gets a new station */
        cpg_inbox_break(member->handle);
    }
}

static void *run(void *unused)
{
    struct pollfd watched[] = {{.fd = shared.stop, .events = POLLIN},
                               {.fd = lockstep_station_fd(shared.station), .events = POLLIN}};
    while (!shared.failed && (poll(watched, 2, -1) < 0 || watched[0].revents == 0)) {
        pthread_mutex_lock(&shared.lock);
        shared.crowded = 0;
        turn();
        cpg_handle_t crowded = shared.crowded;
        pthread_mutex_unlock(&shared.lock);
        if (crowded != 0) /* meanwhile nothing is acknowledged, which slows the senders */
            cpg_inbox_await(crowded);
    }
    return unused;
}

/* ---- the first handle and the last ---- */

static bool open_station(int patience_ms)
{
    shared.failed = false;
    shared.ring = (struct lockstep_station_status){0};
    if ((shared.station = cpg_environment_open(patience_ms)) == NULL)
        return false;
    if ((shared.stop = eventfd(0, EFD_CLOEXEC)) >= 0 && thread_start_deaf(&shared.thread, run, NULL))
        return true;
    report(&(struct report){0}, REPORT_ERROR, "there is no file descriptor or no thread for a station");
    if (shared.stop >= 0)
        close(shared.stop);
    lockstep_station_close(shared.station);
    shared.station = NULL;
    return false;
}

/* No handle is left, so this thread is the only one. What a daemon would deliver after the program's end goes out now.
 */
static void close_station(void)
{
    shared.forked = false;
    if (shared.station == NULL)
        return;
    eventfd_write(shared.stop, 1);
    pthread_join(shared.thread, NULL);
    close(shared.stop);
    int64_t until_ns = clock_monotone_ns() + LINGER_S * NS_PER_S;
    while (!LIST_EMPTY(&shared.members) && clock_monotone_ns() < until_ns &&
           lockstep_station_dispatch(shared.station, 100) >= 0)
        publish();
    lockstep_station_close(shared.station);
    shared.station = NULL;
    shared.news = NULL;
    while (!LIST_EMPTY(&shared.members))
        end_member(LIST_FIRST(&shared.members));
}

/* ---- fork ---- */

static cs_error_t join(struct member *member, const struct cpg_name *group);

/* The child has missed messages, so it is told what a member is told that was left out: all of its view have failed. */
static void join_again(struct member *member)
{
    for (uint32_t i = 0; i < member->view_count; i++)
        member->view[i].reason = member->leaving ? CPG_REASON_LEAVE : CPG_REASON_NODEDOWN;
    tell_view(member, member->view, 0, member->view_count, 0);
    member->view_count = 0;
    struct cpg_name name = member->name;
    if (!member->leaving && !member->broken && join(member, &name) != CS_OK)
        give_up(member, "it could not join its group again after fork");
    member->leaving = member->refused = false;
}

/* `life` is held. */
static void resume_locked(void)
{
    pthread_mutex_lock(&shared.lock);
    if (shared.forked && !open_station(PARENT_ENDS_WITHIN_MS)) {
        report(&(struct report){0}, REPORT_ERROR,
               "the cpg handles that this process got by fork are of no use, since it cannot open their station. Only "
               "one of parent and child can go on with them, so the other must end or call cpg_finalize");
        shared.failed = true;
    }
    struct member *member;
    LIST_FOREACH (member, &shared.members, all) {
        if (shared.forked && shared.failed)
            cpg_inbox_break(member->handle);
        else if (member->inherited)
            join_again(member);
        member->inherited = false;
    }
    shared.forked = false;
    publish();
    cpg_inbox_resumed();
    pthread_mutex_unlock(&shared.lock);
}

static void resume(void)
{
    pthread_mutex_lock(&shared.life);
    resume_locked();
    pthread_mutex_unlock(&shared.life);
}

static void before_fork(void)
{
    pthread_mutex_lock(&shared.life);
    pthread_mutex_lock(&shared.lock);
    cpg_inbox_before_fork();
}

static void in_parent(void)
{
    cpg_inbox_in_parent();
    pthread_mutex_unlock(&shared.lock);
    pthread_mutex_unlock(&shared.life);
}

static void in_child(void)
{
    if (shared.station != NULL) {
        station_abandon(shared.station);
        close(shared.stop);
        shared.station = NULL;
        shared.forked = true;
    }
    for (struct member *member = LIST_FIRST(&shared.members), *next; member != NULL; member = next) {
        next = LIST_NEXT(member, all);
        member->inherited |= member->group != NULL;
        member->group = NULL;
        if (member->handle == 0)
            end_member(member);
    }
    cpg_inbox_in_child(resume);
    pthread_mutex_unlock(&shared.lock);
    pthread_mutex_unlock(&shared.life);
}

static void watch_forks(void)
{
    int status = pthread_atfork(before_fork, in_parent, in_child);
    invariant(status == 0, "there is memory for a handler of forks");
}

/* ---- handles ---- */

/* False: the station has failed, and its thread would never tell this handle. `life` is held. */
static bool admit(struct member *member)
{
    if (shared.handles == 0 && !open_station(0))
        return false;
    pthread_mutex_lock(&shared.lock);
    bool sound = !shared.failed;
    if (sound)
        LIST_INSERT_HEAD(&shared.members, member, all);
    pthread_mutex_unlock(&shared.lock);
    if (sound)
        shared.handles++;
    else if (shared.handles == 0)
        close_station();
    return sound;
}

cs_error_t cpg_model_initialize(cpg_handle_t *handle, cpg_model_t model, cpg_model_data_t *data, void *context)
{
    if (handle == NULL || model != CPG_MODEL_V1)
        return CS_ERR_INVALID_PARAM;
    struct member *member = calloc(1, sizeof *member);
    if (member == NULL)
        return CS_ERR_NO_MEMORY;
    if (data != NULL)
        member->callbacks = *(const cpg_model_v1_data_t *)(const void *)data;
    cs_error_t result = CS_ERR_NO_MEMORY;
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, watch_forks);
    pthread_mutex_lock(&shared.life);
    if (shared.forked || shared.handles == 0) /* a child without handles must also tell the inboxes that it is here */
        resume_locked();
    *handle = member->handle = cpg_inbox_open(&member->callbacks, context, member);
    if (*handle != 0)
        result = admit(member) ? CS_OK : CS_ERR_LIBRARY;
    if (result != CS_OK) {
        cpg_inbox_close(*handle);
        free(member);
    }
    pthread_mutex_unlock(&shared.life);
    return result;
}

cs_error_t cpg_initialize(cpg_handle_t *handle, cpg_callbacks_t *callbacks)
{
    cpg_model_v1_data_t data = {.model = CPG_MODEL_V1};
    if (callbacks != NULL) {
        data.cpg_deliver_fn = callbacks->cpg_deliver_fn;
        data.cpg_confchg_fn = callbacks->cpg_confchg_fn;
    }
    return cpg_model_initialize(handle, CPG_MODEL_V1, (cpg_model_data_t *)&data, NULL);
}

/* Takes the lock in any case. */
static cs_error_t enter(cpg_handle_t handle, struct member **member)
{
    pthread_mutex_lock(&shared.lock);
    if (shared.forked) {
        pthread_mutex_unlock(&shared.lock);
        resume();
        pthread_mutex_lock(&shared.lock);
    }
    *member = cpg_inbox_owner(handle);
    return *member == NULL ? CS_ERR_BAD_HANDLE : (*member)->broken || shared.failed ? CS_ERR_LIBRARY : CS_OK;
}

static cs_error_t done(cs_error_t result)
{
    pthread_mutex_unlock(&shared.lock);
    return result;
}

cs_error_t cpg_finalize(cpg_handle_t handle)
{
    pthread_mutex_lock(&shared.life);
    pthread_mutex_lock(&shared.lock);
    struct member *member = cpg_inbox_owner(handle); /* a child that only tidies up needs no station */
    bool known = member != NULL;
    if (known) {
        cpg_inbox_close(handle);
        cpg_groups_forget(handle);
        member->handle = 0;
        leave_group(member);
        if (member->group == NULL)
            end_member(member);
    }
    cs_error_t result = done(known ? CS_OK : CS_ERR_BAD_HANDLE);
    if (known && --shared.handles == 0)
        close_station();
    pthread_mutex_unlock(&shared.life);
    return result;
}

/* ---- groups ---- */

static cs_error_t join(struct member *member, const struct cpg_name *group)
{
    char name[CPG_SPELLING_SIZE];
    cs_error_t result = cpg_groups_spell(group, name);
    if (result != CS_OK)
        return result;
    if (member->group != NULL)
        return member->leaving ? CS_ERR_TRY_AGAIN : CS_ERR_EXIST;
    const struct lockstep_group_options options = {.size = sizeof options,
                                                   .context = member,
                                                   .deliver = member->callbacks.cpg_deliver_fn != NULL ? on_deliver
                                                                                                       : NULL,
                                                   .view = on_view,
                                                   .room = on_room};
    int status = lockstep_group_join(shared.station, name, &options, &member->group);
    if (status != LOCKSTEP_OK) {
        member->group = NULL;
        return status == LOCKSTEP_ERROR_INVALID     ? CS_ERR_EXIST
               : status == LOCKSTEP_ERROR_TOO_LARGE ? CS_ERR_TOO_MANY_GROUPS
                                                    : error_of(status);
    }
    member->name = (struct cpg_name){.length = group->length};
    memcpy(member->name.value, group->value, group->length);
    if ((member->callbacks.flags & CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF) != 0)
        tell_ring(member);
    return CS_OK;
}

cs_error_t cpg_join(cpg_handle_t handle, const struct cpg_name *group)
{
    struct member *member;
    cs_error_t result = enter(handle, &member);
    if (result == CS_OK && (result = join(member, group)) == CS_OK)
        publish();
    return done(result);
}

cs_error_t cpg_leave(cpg_handle_t handle, const struct cpg_name *group)
{
    struct member *member;
    cs_error_t result = enter(handle, &member);
    if (result != CS_OK || group == NULL)
        return done(result != CS_OK ? result : CS_ERR_INVALID_PARAM);
    if (member->group == NULL || member->leaving || group->length != member->name.length ||
        memcmp(group->value, member->name.value, group->length) != 0)
        return done(CS_ERR_NOT_EXIST);
    leave_group(member);
    return done(CS_OK);
}

cs_error_t cpg_mcast_joined(cpg_handle_t handle, cpg_guarantee_t guarantee, const struct iovec *parts, unsigned count)
{
    if ((unsigned)guarantee > CPG_TYPE_SAFE || count > PARTS_MAX || (parts == NULL && count > 0))
        return CS_ERR_INVALID_PARAM;
    struct lockstep_part list[PARTS_MAX];
    for (unsigned i = 0; i < count; i++)
        list[i] = (struct lockstep_part){parts[i].iov_base, parts[i].iov_len};
    struct member *member;
    cs_error_t result = enter(handle, &member);
    if (result != CS_OK || member->group == NULL || member->leaving)
        return done(result != CS_OK ? result : CS_ERR_NOT_EXIST);
    enum lockstep_level level = guarantee == CPG_TYPE_SAFE ? LOCKSTEP_SAFE : LOCKSTEP_RELIABLE;
    result = error_of(station_multicast_large(member->group, LOCKSTEP_AGREED, level, list, count));
    member->refused = result == CS_ERR_TRY_AGAIN;
    if (done(result) == CS_ERR_TRY_AGAIN)
        sched_yield(); /* programs try again at once, and the station needs the lock to make room */
    return result;
}

/* ---- questions ---- */

cs_error_t cpg_membership_get(cpg_handle_t handle, struct cpg_name *group, struct cpg_address *members, int *count)
{
    if (members == NULL || count == NULL)
        return CS_ERR_INVALID_PARAM;
    struct member *member;
    char name[CPG_SPELLING_SIZE];
    cs_error_t result = enter(handle, &member);
    if (result != CS_OK || (result = cpg_groups_spell(group, name)) != CS_OK)
        return done(result);
    struct lockstep_member found[LOCKSTEP_STATIONS_MAX];
    *count = (int)lockstep_group_members(shared.station, name, found);
    for (int i = 0; i < *count; i++)
        members[i] = address_of(found[i]);
    return done(CS_OK);
}

cs_error_t cpg_iteration_initialize(cpg_handle_t handle, cpg_iteration_type_t type, const struct cpg_name *group,
                                    cpg_iteration_handle_t *iteration)
{
    struct member *member;
    cs_error_t result = enter(handle, &member);
    return done(result != CS_OK ? result : cpg_groups_begin(shared.station, handle, type, group, iteration));
}

cs_error_t cpg_iteration_next(cpg_iteration_handle_t iteration, struct cpg_iteration_description_t *description)
{
    pthread_mutex_lock(&shared.lock);
    return done(cpg_groups_next(iteration, description));
}

cs_error_t cpg_iteration_finalize(cpg_iteration_handle_t iteration)
{
    pthread_mutex_lock(&shared.lock);
    return done(cpg_groups_end(iteration));
}

cs_error_t cpg_local_get(cpg_handle_t handle, unsigned *nodeid)
{
    struct member *member;
    cs_error_t result = enter(handle, &member);
    if (result != CS_OK || nodeid == NULL)
        return done(result != CS_OK ? result : CS_ERR_INVALID_PARAM);
    struct lockstep_station_status status;
    lockstep_station_status(shared.station, &status);
    *nodeid = status.id;
    return done(CS_OK);
}

cs_error_t cpg_flow_control_state_get(cpg_handle_t handle, cpg_flow_control_state_t *state)
{
    struct member *member;
    cs_error_t result = enter(handle, &member);
    if (result != CS_OK || state == NULL)
        return done(result != CS_OK ? result : CS_ERR_INVALID_PARAM);
    *state = member->refused ? CPG_FLOW_CONTROL_ENABLED : CPG_FLOW_CONTROL_DISABLED;
    return done(CS_OK);
}

cs_error_t cpg_max_atomic_msgsize_get(cpg_handle_t handle, uint32_t *size)
{
    if (size == NULL)
        return CS_ERR_INVALID_PARAM;
    *size = LOCKSTEP_MESSAGE_BYTES_MAX;
    return cpg_inbox_owner(handle) != NULL ? CS_OK : CS_ERR_BAD_HANDLE;
}
