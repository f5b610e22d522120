/* The thread that works a station during slow callbacks (stand_in.h). */
#include "lib/host/stand_in.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/panic.h"
#include "host/real/clock.h"
#include "host/real/thread.h"

enum { REST_MS = 1, REST_WHEN_HUNG_MS = 100 };

void stand_in_init(struct stand_in *self)
{
    pthread_mutexattr_t recursive;
    pthread_mutexattr_init(&recursive);
    pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE);
    pthread_mutex_init(&self->lock, &recursive);
    pthread_mutexattr_destroy(&recursive);
    self->stop = -1;
}

void stand_in_destroy(struct stand_in *self)
{
    pthread_mutex_destroy(&self->lock);
}

void stand_in_hold(struct stand_in *self)
{
    atomic_fetch_add(&self->wanted, 1);
    pthread_mutex_lock(&self->lock);
    atomic_fetch_sub(&self->wanted, 1);
}

void stand_in_release(struct stand_in *self)
{
    pthread_mutex_unlock(&self->lock);
}

/* Returns for how many milliseconds to rest; -1: until the station has work. */
static int serve(struct stand_in *self)
{
    if (atomic_load(&self->wanted) > 0)
        return REST_MS;
    pthread_mutex_lock(&self->lock);
    int rest_ms = REST_MS;
    if (self->lent)
        rest_ms = clock_monotone_ns() - self->lent_ns < self->patience_ns && self->work(self->context)
                      ? -1
                      : REST_WHEN_HUNG_MS;
    pthread_mutex_unlock(&self->lock);
    return rest_ms;
}

/* It begins with a rest, since most callbacks are over by then. */
static void *run(void *context)
{
    struct stand_in *self = context;
    struct pollfd watched[] = {{.fd = self->stop, .events = POLLIN}, {.fd = self->due, .events = POLLIN}};
    for (int rest_ms = REST_MS; poll(watched, rest_ms < 0 ? 2 : 1, rest_ms) <= 0 || watched[0].revents == 0;)
        rest_ms = serve(self);
    return NULL;
}

static void set_lent(struct stand_in *self, bool lent)
{
    stand_in_hold(self);
    self->lent = lent;
    self->lent_ns = clock_monotone_ns();
    stand_in_release(self);
}

void stand_in_lend(struct stand_in *self)
{
    set_lent(self, true);
    if (self->stop >= 0 || (self->stop = eventfd(0, EFD_CLOEXEC)) < 0 || thread_start_deaf(&self->thread, run, self))
        return;
    close(self->stop);
    self->stop = -1;
}

void stand_in_take_back(struct stand_in *self)
{
    set_lent(self, false);
}

void stand_in_dismiss(struct stand_in *self)
{
    if (self->stop < 0)
        return;
    int status = eventfd_write(self->stop, 1);
    invariant(status == 0, "an event descriptor takes its first write");
    pthread_join(self->thread, NULL);
    close(self->stop);
    self->stop = -1;
}
