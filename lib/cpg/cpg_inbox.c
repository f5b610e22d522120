/* Handles and their events (cpg_inbox.h), and the calls that need nothing else. */
#define _GNU_SOURCE /* pthread_cond_clockwait */
#include "lib/cpg/cpg_inbox.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/time.h"

enum { AWAIT_MS = 10 };

struct inbox {
    cpg_handle_t handle; /* its place, and above that how often the place was taken */
    void *owner;         /* NULL: the place is free */
    uint32_t next_free;
    cpg_model_v1_data_t callbacks;
    void *context;
    struct cpg_events events;
    bool broken;
    bool dispatched; /* since it was last awaited */
    int fd;          /* -1: nobody has asked for it */
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed, emptied;
    struct inbox *list; /* it moves: no pointer into it outlives the lock */
    uint32_t count, capacity;
    uint32_t free; /* a place plus one, or 0 */
    /* Were they freed, malloc would give its pages back and fetch them again all the time: a quarter of all work. */
    struct cpg_events spent;
    void (*resume)(void); /* not NULL: this is the child of a fork, and has no station yet */
} inboxes = {
    .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER, .emptied = PTHREAD_COND_INITIALIZER};

/* ---- events ---- */

static struct cpg_events spare; /* that were spent; of who adds events */

static void events_append(struct cpg_events *events, struct cpg_event *event)
{
    event->next = NULL;
    *(events->first != NULL ? &events->last->next : &events->first) = event;
    events->last = event;
    events->bytes += sizeof *event + event->size;
}

static struct cpg_event *events_take(struct cpg_events *events)
{
    struct cpg_event *event = events->first;
    events->first = event->next;
    events->bytes -= sizeof *event + event->size;
    return event;
}

struct cpg_event *cpg_events_add(struct cpg_events *events, enum cpg_event_kind kind, size_t size)
{
    struct cpg_event *used = spare.first != NULL ? events_take(&spare) : NULL;
    struct cpg_event *event = used;
    if (used == NULL || used->size != size) {
        free(used);
        if ((event = malloc(sizeof *event + size)) == NULL)
            return NULL;
    }
    event->kind = kind;
    event->size = size;
    events_append(events, event);
    return event;
}

static void events_free(struct cpg_events *events)
{
    while (events->first != NULL)
        free(events_take(events));
}

/* ---- inboxes ---- */

static struct inbox *find(cpg_handle_t handle)
{
    struct inbox *inbox = (uint32_t)handle < inboxes.count ? &inboxes.list[(uint32_t)handle] : NULL;
    return inbox != NULL && inbox->handle == handle && inbox->owner != NULL ? inbox : NULL;
}

/* Takes the lock, whether or not there is such a handle. */
static struct inbox *enter(cpg_handle_t handle)
{
    pthread_mutex_lock(&inboxes.lock);
    return find(handle);
}

static cs_error_t leave(const struct inbox *inbox)
{
    pthread_mutex_unlock(&inboxes.lock);
    return inbox != NULL ? CS_OK : CS_ERR_BAD_HANDLE;
}

static bool is_ready(const struct inbox *inbox)
{
    return inbox->events.first != NULL || inbox->broken;
}

/* After a change that makes it ready or not. */
static void show(const struct inbox *inbox)
{
    eventfd_t count;
    if (inbox->fd >= 0)
        (void)(is_ready(inbox) ? eventfd_write(inbox->fd, 1) : eventfd_read(inbox->fd, &count));
}

static struct inbox *free_place(void)
{
    if (inboxes.free != 0) {
        struct inbox *inbox = &inboxes.list[inboxes.free - 1];
        inboxes.free = inbox->next_free;
        return inbox;
    }
    if (inboxes.count == inboxes.capacity) {
        struct inbox *list = reallocarray(inboxes.list, 2 * inboxes.capacity + 1, sizeof *list);
        if (list == NULL)
            return NULL;
        inboxes.list = list;
        inboxes.capacity = 2 * inboxes.capacity + 1;
    }
    inboxes.list[inboxes.count].handle = inboxes.count;
    return &inboxes.list[inboxes.count++];
}

cpg_handle_t cpg_inbox_open(const cpg_model_v1_data_t *callbacks, void *context, void *owner)
{
    pthread_mutex_lock(&inboxes.lock);
    struct inbox *inbox = free_place();
    cpg_handle_t handle = inbox != NULL ? inbox->handle + (UINT64_C(1) << 32) : 0;
    if (inbox != NULL)
        *inbox =
            (struct inbox){.handle = handle, .owner = owner, .callbacks = *callbacks, .context = context, .fd = -1};
    leave(inbox);
    return handle;
}

void *cpg_inbox_owner(cpg_handle_t handle)
{
    struct inbox *inbox = enter(handle);
    void *owner = inbox != NULL ? inbox->owner : NULL;
    leave(inbox);
    return owner;
}

size_t cpg_inbox_put(cpg_handle_t handle, struct cpg_events *events)
{
    struct inbox *inbox = enter(handle);
    bool wakes = false;
    if (inbox != NULL && events->first != NULL) {
        wakes = !is_ready(inbox);
        *(inbox->events.first != NULL ? &inbox->events.last->next : &inbox->events.first) = events->first;
        inbox->events.last = events->last;
        inbox->events.bytes += events->bytes;
        *events = (struct cpg_events){0};
        if (wakes)
            show(inbox);
    }
    if (spare.first == NULL) {
        spare = inboxes.spent;
        inboxes.spent = (struct cpg_events){0};
    }
    size_t bytes = inbox != NULL ? inbox->events.bytes : 0;
    leave(inbox);
    if (wakes)
        pthread_cond_broadcast(&inboxes.changed);
    events_free(events);
    return bytes;
}

void cpg_inbox_await(cpg_handle_t handle)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    int64_t ns = until.tv_nsec + AWAIT_MS * NS_PER_MS;
    until = (struct timespec){until.tv_sec + ns / NS_PER_S, ns % NS_PER_S};
    struct inbox *inbox = enter(handle);
    if (inbox != NULL && inbox->dispatched && inbox->events.bytes > CPG_INBOX_BYTES_MANY) {
        inbox->dispatched = false;
        pthread_cond_clockwait(&inboxes.emptied, &inboxes.lock, CLOCK_MONOTONIC, &until);
    }
    leave(NULL);
}

void cpg_inbox_break(cpg_handle_t handle)
{
    struct inbox *inbox = enter(handle);
    if (inbox != NULL) {
        inbox->broken = true;
        show(inbox);
    }
    leave(inbox);
    pthread_cond_broadcast(&inboxes.changed);
}

void cpg_inbox_close(cpg_handle_t handle)
{
    struct inbox *inbox = enter(handle);
    if (inbox != NULL) {
        events_free(&inbox->events);
        if (inbox->fd >= 0)
            close(inbox->fd);
        inbox->owner = NULL;
        inbox->next_free = inboxes.free;
        inboxes.free = (uint32_t)handle + 1;
    }
    leave(inbox);
    pthread_cond_broadcast(&inboxes.changed);
}

/* ---- fork ---- */

void cpg_inbox_before_fork(void)
{
    pthread_mutex_lock(&inboxes.lock);
}

void cpg_inbox_in_parent(void)
{
    pthread_mutex_unlock(&inboxes.lock);
}

void cpg_inbox_in_child(void (*resume)(void))
{
    pthread_cond_init(&inboxes.changed, NULL); /* they may name waiters of the parent */
    pthread_cond_init(&inboxes.emptied, NULL);
    inboxes.resume = resume;
    for (struct inbox *inbox = inboxes.list; inbox < inboxes.list + inboxes.count; inbox++) {
        if (inbox->owner == NULL || inbox->fd < 0)
            continue;
        int fd = eventfd(1, EFD_NONBLOCK | EFD_CLOEXEC);
        inbox->broken |= fd < 0 || dup3(fd, inbox->fd, O_CLOEXEC) < 0;
        if (fd >= 0)
            close(fd);
    }
    pthread_mutex_unlock(&inboxes.lock);
}

void cpg_inbox_resumed(void)
{
    pthread_mutex_lock(&inboxes.lock);
    inboxes.resume = NULL;
    for (const struct inbox *inbox = inboxes.list; inbox < inboxes.list + inboxes.count; inbox++)
        if (inbox->owner != NULL)
            show(inbox);
    pthread_mutex_unlock(&inboxes.lock);
}

/* ---- the program's calls ---- */

static void call(cpg_handle_t handle, const cpg_model_v1_data_t *callbacks, struct cpg_event *event)
{
    const struct cpg_address *members = (const void *)event->bytes;
    switch (event->kind) {
    case CPG_EVENT_MESSAGE:
        callbacks->cpg_deliver_fn(handle, &event->group, event->sender.nodeid, event->sender.pid, event->bytes,
                                  event->size);
        break;
    case CPG_EVENT_VIEW:
        callbacks->cpg_confchg_fn(handle, &event->group, members, event->member_count, members + event->member_count,
                                  event->left_count, members + event->member_count + event->left_count,
                                  event->joined_count);
        break;
    case CPG_EVENT_RING:
        callbacks->cpg_totem_confchg_fn(handle, event->ring, event->member_count, (const void *)event->bytes);
        break;
    }
}

/* CS_OK when one event was dispatched, CS_ERR_TRY_AGAIN when none waits. */
static cs_error_t dispatch_one(cpg_handle_t handle, bool waits)
{
    struct inbox *inbox = enter(handle);
    void (*resume)(void) = inboxes.resume;
    if (inbox != NULL && resume != NULL) {
        leave(inbox);
        resume();
        inbox = enter(handle);
    }
    for (; waits && inbox != NULL && !is_ready(inbox); inbox = find(handle))
        pthread_cond_wait(&inboxes.changed, &inboxes.lock);
    if (inbox == NULL || inbox->events.first == NULL) {
        cs_error_t result = inbox == NULL ? CS_ERR_BAD_HANDLE : inbox->broken ? CS_ERR_LIBRARY : CS_ERR_TRY_AGAIN;
        leave(inbox);
        return result;
    }
    struct cpg_event *event = events_take(&inbox->events);
    cpg_model_v1_data_t callbacks = inbox->callbacks;
    inbox->dispatched = true;
    if (!is_ready(inbox)) {
        show(inbox);
        pthread_cond_signal(&inboxes.emptied);
    }
    leave(inbox);
    call(handle, &callbacks, event);
    pthread_mutex_lock(&inboxes.lock);
    bool kept = inboxes.spent.bytes + event->size < 2 * CPG_INBOX_BYTES_MANY;
    if (kept)
        events_append(&inboxes.spent, event);
    pthread_mutex_unlock(&inboxes.lock);
    if (!kept)
        free(event);
    return CS_OK;
}

cs_error_t cpg_dispatch(cpg_handle_t handle, cs_dispatch_flags_t how)
{
    if (how < CS_DISPATCH_ONE || how > CS_DISPATCH_ONE_NONBLOCKING)
        return CS_ERR_INVALID_PARAM;
    if (how == CS_DISPATCH_ONE || how == CS_DISPATCH_ONE_NONBLOCKING)
        return dispatch_one(handle, how == CS_DISPATCH_ONE);
    if (cpg_inbox_owner(handle) == NULL)
        return CS_ERR_BAD_HANDLE;
    cs_error_t result;
    while ((result = dispatch_one(handle, how == CS_DISPATCH_BLOCKING)) == CS_OK)
        continue;
    return result == CS_ERR_LIBRARY ? result : CS_OK; /* none is left, or the handle was finalized meanwhile */
}

cs_error_t cpg_fd_get(cpg_handle_t handle, int *fd)
{
    if (fd == NULL)
        return CS_ERR_INVALID_PARAM;
    struct inbox *inbox = enter(handle);
    if (inbox != NULL && inbox->fd < 0)
        inbox->fd = eventfd(is_ready(inbox) || inboxes.resume != NULL, EFD_NONBLOCK | EFD_CLOEXEC);
    *fd = inbox != NULL ? inbox->fd : -1;
    cs_error_t result = leave(inbox);
    return result == CS_OK && *fd < 0 ? CS_ERR_NO_RESOURCES : result;
}

cs_error_t cpg_context_get(cpg_handle_t handle, void **context)
{
    if (context == NULL)
        return CS_ERR_INVALID_PARAM;
    struct inbox *inbox = enter(handle);
    if (inbox != NULL)
        *context = inbox->context;
    return leave(inbox);
}

cs_error_t cpg_context_set(cpg_handle_t handle, void *context)
{
    struct inbox *inbox = enter(handle);
    if (inbox != NULL)
        inbox->context = context;
    return leave(inbox);
}
