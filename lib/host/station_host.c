/* A station on real sockets and the real clock: the host of lib/group/station.h.
 *
 * All work is one function, work(): take what the wire has, give the station a turn, write, and set the descriptor's
 * timer. Who calls it, the program or our thread, sleeps on that descriptor without the lock.
 *
 * While that thread is in a slow callback, a stand-in does the same work (stand_in.h). */
#include <poll.h>

#include "base/error.h"
#include "base/panic.h"
#include "host/real/clock.h"
#include "lib/host/station_host_internal.h"
#include "host/real/thread.h"

/* ---- the lock ---- */

void station_host_wake(void *context)
{
    struct station_host *host = context;
    if (!host->working || host->stand_in.lent)
        descriptor_ring(&host->descriptor);
}

void station_host_rouse(void *host)
{
    uv_async_send(&((struct station_host *)host)->roused);
}

void station_host_hold(void *context)
{
    stand_in_hold(&((struct station_host *)context)->stand_in);
}

void station_host_release(void *context)
{
    stand_in_release(&((struct station_host *)context)->stand_in);
}

static unsigned generation = 1; /* of this process: one more in the child of each fork */

static void count_fork(void)
{
    generation++;
}

static void watch_forks(void)
{
    int status = pthread_atfork(NULL, NULL, count_fork);
    invariant(status == 0, "there is memory for a handler of forks");
}

bool station_host_is_orphaned(const struct station_host *host)
{
    return host->thread_generation != 0 && host->thread_generation != generation;
}

static void fail_orphan(struct station_host *host)
{
    if (host->failed)
        return;
    host->failed = true;
    host->stand_in.lent = false;
    station_fail(host->station, "its thread does not survive fork; call lockstep_station_start after the fork");
    report(&host->report, REPORT_ERROR, "station %u stops: %s", host->self.node, station_failure(host->station));
}

void station_host_lock(void *context)
{
    struct station_host *host = context;
    if (station_host_is_orphaned(host)) {
        fail_orphan(host);
        return;
    }
    pthread_mutex_lock(&host->lock);
    if (host->stand_in.lent)
        station_host_hold(host);
}

void station_host_unlock(void *context)
{
    struct station_host *host = context;
    if (station_host_is_orphaned(host))
        return;
    if (host->stand_in.lent)
        station_host_release(host);
    pthread_mutex_unlock(&host->lock);
}

/* ---- working ---- */

/* A program that takes its time with each message slows the others down, and is not dead. */
void station_host_delivered(void *context)
{
    struct station_host *host = context;
    int64_t now_ns = clock_monotone_ns();
    if (host->wire == NULL || now_ns - host->awake_ns < station_heartbeat_ns(host->station))
        return;
    station_host_note_awake(host, now_ns);
    station_repeat_beat(host->station);
    host->wire->flush(host->wire);
}

static void on_timer(uv_timer_t *timer)
{
    (void)timer; /* the turn that follows does what is due */
}

/* Takes what the wire has, and gives the station a turn. Returns when the next one is due. */
static int64_t turn(struct station_host *host)
{
    station_host_note_awake(host, clock_monotone_ns());
    uv_run(&host->loop, UV_RUN_NOWAIT);
    int64_t due_ns = station_turn(host->station, clock_monotone_ns());
    if (host->wire != NULL)
        host->wire->flush(host->wire);
    return due_ns;
}

static void wait_until(struct station_host *host, int64_t due_ns)
{
    /* Rounded up: waking early would only mean to wake twice. */
    int64_t wait_ns = due_ns - clock_monotone_ns();
    uv_update_time(&host->loop);
    uv_timer_start(&host->timer, on_timer, wait_ns > 0 ? (uint64_t)(wait_ns - 1) / NS_PER_MS + 1 : 0, 0);
    descriptor_wait(&host->descriptor, &host->loop);
}

bool station_host_stand_in(void *context)
{
    struct station_host *host = context;
    wait_until(host, turn(host));
    return station_failure(host->station) == NULL;
}

/* A station that is alone has nobody to answer, and needs no stand-in. */
void station_host_slow_call(void *context, enum slow_call which)
{
    struct station_host *host = context;
    (void)which;
    if (host->wire != NULL) {
        descriptor_ring(&host->descriptor);
        stand_in_lend(&host->stand_in);
    }
    station_slow_call_run(host->station);
    stand_in_take_back(&host->stand_in);
    station_slow_call_end(host->station);
    for (uint32_t i = 0; i < host->late_line_count; i++)
        report(&host->report, host->late_lines[i].level, "%s", host->late_lines[i].text);
    host->late_line_count = 0;
}

/* Returns how many callbacks were called, or ERROR_CLOSED. The lock is held. */
static int work(struct station_host *host)
{
    if (host->failed)
        return ERROR_CLOSED;
    uint64_t before = station_callbacks(host->station);
    host->working = true;
    int64_t due_ns = turn(host);
    stand_in_dismiss(&host->stand_in);
    host->working = false;
    if (station_failure(host->station) != NULL) {
        report(&host->report, station_has_left(host->station) ? REPORT_NOTICE : REPORT_ERROR, "station %u stops: %s",
               host->self.node, station_failure(host->station));
        host->failed = true;
        descriptor_ring(&host->descriptor); /* so that who watches it asks, and hears of it */
        return ERROR_CLOSED;
    }
    station_host_note_waits(host);
    wait_until(host, due_ns);
    return (int)(station_callbacks(host->station) - before);
}

/* False: a signal came. */
static bool sleep_on(const struct station_host *host, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = host->descriptor.file, .events = POLLIN}, 1, timeout_ms) >= 0;
}

int lockstep_station_dispatch(struct lockstep_station *station, int timeout_ms)
{
    struct station_host *host = station_host(station);
    int64_t until_ns = clock_monotone_ns() + timeout_ms * NS_PER_MS;
    for (;;) {
        station_host_lock(host);
        int called = host->working || host->threaded ? ERROR_INVALID : work(host);
        station_host_unlock(host);
        if (called != 0 || timeout_ms == 0)
            return called;
        int64_t left_ms = (until_ns - clock_monotone_ns() + NS_PER_MS - 1) / NS_PER_MS;
        if ((timeout_ms > 0 && left_ms <= 0) || !sleep_on(host, timeout_ms < 0 ? -1 : (int)left_ms))
            return 0;
    }
}

int lockstep_station_fd(struct lockstep_station *station)
{
    return ((struct station_host *)station_host(station))->descriptor.file;
}

static void *run(void *context)
{
    struct station_host *host = context;
    for (bool more = true; more;) {
        sleep_on(host, -1);
        station_host_lock(host);
        more = !host->closing && work(host) >= 0;
        station_host_unlock(host);
    }
    return NULL;
}

int lockstep_station_start(struct lockstep_station *station)
{
    struct station_host *host = station_host(station);
    int status = ERROR_INVALID;
    station_host_lock(host);
    if (!host->threaded && !host->working) {
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        pthread_once(&once, watch_forks);
        station_share(station);
        host->thread_generation = generation; /* before the thread, which reads it without the lock */
        host->threaded = thread_start_deaf(&host->thread, run, host);
        if (!host->threaded)
            host->thread_generation = 0;
        status = host->threaded ? OK : ERROR_NO_MEMORY;
    }
    station_host_unlock(host);
    return status;
}
