/* FUSE groups (Dunagan, Harvey, Jones, Kostić, Theimer and Wolman, OSDI 2004), over the heavy group.
 *
 * Its views stand in for the pings of the paper. A group fails at a member when a signal comes, when a view shows that
 * another member has not shared its past, or when the member is cut off. In the first two cases the others see the same
 * signal, or a view that parts them too. In the third the view may yet go on, so the member signals.
 *
 * The creator says CREATE, each other member ACCEPT, and only then does the program get the group's number. So a member
 * that does not know a number knows that the group has failed, and nothing is kept of failed groups. */
#include "base/array.h"
#include "base/hash.h"
#include "lib/group/station_internal.h"

enum { PATIENCE_TIMEOUTS = 3, SWEEP_COUNT_MIN = 64 };

struct station_fuse {
    uint64_t id;
    uint32_t members;
    struct tasks handlers;
    /* While this station creates it. */
    struct task *created; /* NULL: it does not */
    bool said;            /* CREATE */
    uint32_t accepted;
    int64_t ticks_left;
};

/* The data of a task that calls either kind of callback. */
struct fuse_call {
    void (*function)(void *context, uint64_t fuse);
    void *context;
    uint64_t id;
};

static void call_program(struct task *task)
{
    const struct fuse_call *call = task_data(task);
    task->station->callbacks++;
    call->function(call->context, call->id);
}

static struct task *make_call(struct lockstep_station *station, struct fuse_call call)
{
    static const struct task_kind fuse_task = {.end = call_program};
    struct task *task = task_make(station, NULL, &fuse_task, sizeof call);
    if (task != NULL)
        memcpy(task_data(task), &call, sizeof call);
    return task;
}

static void say(struct lockstep_station *station, const struct station_fuse *fuse, enum fuse_step step)
{
    station_say(station, WORD_FUSE, span_of(NULL, 0), &(struct word_fuse){fuse->id, fuse->members, (uint8_t)step});
}

/* ---- the list ---- */

static struct station_fuse *find(const struct fuses *self, uint64_t id)
{
    uint32_t place = map_get(&self->places, id);
    return place != MAP_NONE ? self->list[place] : NULL;
}

/* NULL: the station has run out of memory. */
static struct station_fuse *add(struct lockstep_station *station, uint64_t id, uint32_t members)
{
    struct fuses *self = &station->fuses;
    bool room = array_reserve(station->heap, &self->list, &self->capacity, self->count + 1) &&
                map_reserve(&self->places, self->count + 1);
    struct station_fuse *fuse = room ? heap_alloc(station->heap, sizeof *fuse) : NULL;
    if (fuse == NULL) {
        station_out_of_memory(station);
        return NULL;
    }
    *fuse = (struct station_fuse){.id = id, .members = members};
    *map_at(&self->places, id) = self->count;
    self->list[self->count++] = fuse;
    self->living++;
    return fuse;
}

static void sweep(struct lockstep_station *station)
{
    struct fuses *self = &station->fuses;
    struct map places;
    map_init(&places, station->heap);
    if (self->count < 2 * self->living + SWEEP_COUNT_MIN || !map_reserve(&places, self->living))
        return;
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->count; i++)
        if (self->list[i] != NULL) {
            *map_at(&places, self->list[i]->id) = count;
            self->list[count++] = self->list[i];
        }
    map_free(&self->places);
    self->places = places;
    self->count = count;
}

/* ---- the life of a group ---- */

static void end_creation(struct lockstep_station *station, struct station_fuse *fuse, uint64_t result)
{
    ((struct fuse_call *)task_data(fuse->created))->id = result;
    station_defer(fuse->created);
    fuse->created = NULL;
    station->fuses.unconfirmed--;
}

static bool is_known_to_others(const struct station_fuse *fuse)
{
    return fuse->created == NULL || fuse->said;
}

static void fail(struct lockstep_station *station, struct station_fuse *fuse, bool signals)
{
    struct fuses *self = &station->fuses;
    if (signals && is_known_to_others(fuse))
        say(station, fuse, FUSE_STEP_SIGNAL);
    if (fuse->created != NULL)
        end_creation(station, fuse, 0);
    for (struct task *task; (task = tasks_take(&fuse->handlers)) != NULL;)
        station_defer(task);
    self->list[map_get(&self->places, fuse->id)] = NULL;
    self->living--;
    heap_free(station->heap, fuse);
}

/* While circles merge, a station may lose what it has queued without leaving the view, and with that a signal. */
static bool can_begin(const struct lockstep_station *station, uint32_t members)
{
    return station->epoch == 0 && (members & ~station->present) == 0;
}

static void try_to_create(struct lockstep_station *station, struct station_fuse *fuse)
{
    if (is_known_to_others(fuse) || station->cut_off || !can_begin(station, fuse->members))
        return;
    fuse->said = true;
    say(station, fuse, FUSE_STEP_CREATE);
}

/* A CREATE that is still queued may reach the others behind this view, so a signal follows it. */
void fuses_view(struct lockstep_station *station, uint32_t same_past)
{
    for (uint32_t i = 0; i < station->fuses.count; i++) {
        struct station_fuse *fuse = station->fuses.list[i];
        if (fuse != NULL && is_known_to_others(fuse) && (fuse->members & ~same_past) != 0)
            fail(station, fuse, fuse->created != NULL);
    }
}

static void hear_accept(struct lockstep_station *station, struct station_fuse *fuse, uint32_t place)
{
    fuse->accepted |= set_of(place);
    if (fuse->accepted == fuse->members || station_breaks(station, STATION_FUSE_UNCONFIRMED))
        end_creation(station, fuse, fuse->id);
}

bool fuses_hear(struct lockstep_station *station, uint32_t place, const struct word_fuse *word)
{
    if (word->step > FUSE_STEP_SIGNAL || (word->members & set_of(place)) == 0)
        return false;
    struct station_fuse *fuse = find(&station->fuses, word->id);
    bool own = set_of(place) == station->self, creates = fuse != NULL && fuse->created != NULL;
    if (word->step == FUSE_STEP_SIGNAL) {
        if (fuse != NULL)
            fail(station, fuse, false);
    } else if (word->step == FUSE_STEP_CREATE && !can_begin(station, word->members)) {
        if (creates)
            fuse->said = false; /* all ignore it, and it is said again later */
    } else if (creates) {
        hear_accept(station, fuse, place);
    } else if (word->step == FUSE_STEP_CREATE && !own && fuse == NULL && (word->members & station->self) != 0 &&
               (fuse = add(station, word->id, word->members)) != NULL) {
        say(station, fuse, FUSE_STEP_ACCEPT);
    }
    return true;
}

int64_t fuses_turn(struct lockstep_station *station)
{
    struct fuses *self = &station->fuses;
    bool ticks = self->unconfirmed > 0 && station->now_ns >= self->tick_ns;
    bool breaks = station->cut_off && self->living > self->unconfirmed;
    if (ticks)
        self->tick_ns = station->now_ns + station_heartbeat_ns(station);
    for (uint32_t i = 0; (ticks || breaks) && i < self->count; i++) {
        struct station_fuse *fuse = self->list[i];
        if (fuse == NULL)
            continue;
        if (station->cut_off && is_known_to_others(fuse))
            fail(station, fuse, !station_breaks(station, STATION_FUSE_UNTOLD));
        else if (ticks && fuse->created != NULL && fuse->ticks_left-- == 0)
            fail(station, fuse, true);
        else
            try_to_create(station, fuse);
    }
    sweep(station);
    return self->unconfirmed > 0 ? self->tick_ns : INT64_MAX;
}

/* ---- the program's functions ---- */

static int create(struct lockstep_station *station, uint32_t members, struct fuse_call call)
{
    struct fuses *self = &station->fuses;
    if (station->failure != NULL)
        return LOCKSTEP_ERROR_CLOSED;
    if (self->living >= LOCKSTEP_FUSES_MAX)
        return LOCKSTEP_ERROR_TOO_LARGE;
    uint64_t id = 0, own = hash_mix(hash_mix(self->seed, station->spec.self), station->incarnation);
    while (id == 0 || find(self, id) != NULL)
        id = hash_mix(own, ++self->serial);
    struct task *created = make_call(station, call);
    struct station_fuse *fuse = created != NULL ? add(station, id, members) : NULL;
    if (fuse == NULL)
        return LOCKSTEP_ERROR_CLOSED;
    fuse->created = created;
    fuse->ticks_left = PATIENCE_TIMEOUTS * station->spec.tuning.election_timeout_ns / station_heartbeat_ns(station);
    self->unconfirmed++;
    try_to_create(station, fuse);
    station_wake(station);
    return LOCKSTEP_OK;
}

int lockstep_fuse_create(struct lockstep_station *station, const uint32_t *ids, size_t count,
                         void (*created)(void *context, uint64_t fuse), void *context)
{
    if (created == NULL || (ids == NULL && count > 0))
        return LOCKSTEP_ERROR_INVALID;
    uint32_t members = station->self;
    for (size_t i = 0; i < count; i++) {
        int place = spec_member_place(&station->spec, ids[i]);
        if (place < 0)
            return LOCKSTEP_ERROR_INVALID;
        members |= set_of((uint32_t)place);
    }
    station_enter(station);
    int error = create(station, members, (struct fuse_call){created, context, 0});
    station_exit(station);
    return error;
}

int lockstep_fuse_register(struct lockstep_station *station, uint64_t fuse,
                           void (*failed)(void *context, uint64_t fuse), void *context)
{
    if (failed == NULL)
        return LOCKSTEP_ERROR_INVALID;
    station_enter(station);
    struct task *task = station->failure == NULL ? make_call(station, (struct fuse_call){failed, context, fuse}) : NULL;
    struct station_fuse *found = find(&station->fuses, fuse);
    if (task != NULL && found != NULL)
        tasks_append(&found->handlers, task);
    else if (task != NULL)
        station_defer(task);
    station_exit(station);
    return task != NULL ? LOCKSTEP_OK : LOCKSTEP_ERROR_CLOSED;
}

int lockstep_fuse_signal(struct lockstep_station *station, uint64_t fuse)
{
    station_enter(station);
    struct station_fuse *found = station->failure == NULL ? find(&station->fuses, fuse) : NULL;
    if (found != NULL)
        fail(station, found, true);
    int error = station->failure == NULL ? LOCKSTEP_OK : LOCKSTEP_ERROR_CLOSED;
    station_exit(station);
    return error;
}
