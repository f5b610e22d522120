/* The thread that speaks for a busy loop (pulse.h). */
#include "host/real/pulse.h"

#include <errno.h>
#include <string.h>

#include "base/time.h"
#include "host/real/clock.h"
#include "host/real/thread.h"

enum {
    LOOKS_A_TIMEOUT = 8,
    LOOKS_A_MESSAGE = 2,
    WORK_PARTS = 32, /* of the time: a busy loop gets that much of a processor even on a crowded machine */
    BUSY_S_MAX = 60,
};

void pulse_init(struct pulse *pulse)
{
    pthread_condattr_t attributes;
    *pulse = (struct pulse){.mutex = PTHREAD_MUTEX_INITIALIZER};
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&pulse->woken, &attributes);
    pthread_condattr_destroy(&attributes);
}

void pulse_destroy(struct pulse *pulse)
{
    pthread_cond_destroy(&pulse->woken);
    pthread_mutex_destroy(&pulse->mutex);
}

/* ---- lines ---- */

void pulse_add(struct pulse *pulse, struct pulse_line *line)
{
    pthread_mutex_lock(&pulse->mutex);
    line->next = pulse->lines;
    pulse->lines = line;
    pthread_mutex_unlock(&pulse->mutex);
}

void pulse_remove(struct pulse *pulse, struct pulse_line *line)
{
    pthread_mutex_lock(&pulse->mutex);
    struct pulse_line **at = &pulse->lines;
    while (*at != NULL && *at != line)
        at = &(*at)->next;
    if (*at != NULL)
        *at = line->next;
    pthread_mutex_unlock(&pulse->mutex);
}

/* False: some is still owed, and errno says why. */
static bool send_owed(const struct pulse *pulse, struct pulse_line *line)
{
    while (line->owed > 0) {
        ssize_t sent = wire_send(line->fd, line->tls, pulse->message + HEADER_SIZE - line->owed, line->owed);
        if (sent <= 0)
            return false;
        line->owed -= (size_t)sent;
    }
    return true;
}

static ssize_t unlock_with(struct pulse *pulse, ssize_t count)
{
    int error = errno;
    pthread_mutex_unlock(&pulse->mutex);
    errno = error;
    return count;
}

ssize_t pulse_send(struct pulse *pulse, struct pulse_line *line, const void *data, size_t size)
{
    pthread_mutex_lock(&pulse->mutex);
    ssize_t sent = send_owed(pulse, line) ? wire_send(line->fd, line->tls, data, size) : -1;
    line->is_between = sent == (ssize_t)size;
    return unlock_with(pulse, sent);
}

ssize_t pulse_receive(struct pulse *pulse, const struct pulse_line *line, void *out, size_t room)
{
    pthread_mutex_lock(&pulse->mutex);
    return unlock_with(pulse, wire_receive(line->fd, line->tls, out, room));
}

/* ---- the thread ---- */

static void wait_for_next_look(struct pulse *pulse)
{
    int64_t until_ns = clock_monotone_ns() + pulse->interval_ns;
    const struct timespec until = {.tv_sec = until_ns / NS_PER_S, .tv_nsec = until_ns % NS_PER_S};
    for (int status = 0; pulse->runs && status == 0;)
        status = pthread_cond_timedwait(&pulse->woken, &pulse->mutex, &until);
}

/* An idle node is not to be woken by its own thread. */
static void wait_for_pass(struct pulse *pulse, uint64_t passes)
{
    pulse->sleeps = true;
    while (pulse->runs && pulse->passes == passes)
        pthread_cond_wait(&pulse->woken, &pulse->mutex);
    pulse->sleeps = false;
}

static void tell_all(struct pulse *pulse)
{
    for (struct pulse_line *line = pulse->lines; line != NULL; line = line->next) {
        if (line->is_between && line->owed == 0 && !pulse->is_mute)
            line->owed = HEADER_SIZE;
        (void)send_owed(pulse, line); /* the loop will find a broken connection by itself */
    }
}

/* Returns when the loop has begun its next pass. */
static void watch_pass(struct pulse *pulse)
{
    uint64_t passes = pulse->passes;
    int64_t since_ns = clock_monotone_ns(), used_ns = clock_processor_ns(pulse->loop_clock);
    for (uint32_t looks = 1;; looks++) {
        wait_for_next_look(pulse);
        if (!pulse->runs || pulse->passes != passes)
            return;
        if (looks % LOOKS_A_MESSAGE != 0)
            continue;
        int64_t before_ns = used_ns;
        used_ns = clock_processor_ns(pulse->loop_clock);
        bool works = used_ns - before_ns > LOOKS_A_MESSAGE * pulse->interval_ns / WORK_PARTS;
        if ((!works && pulse->polls) || clock_monotone_ns() - since_ns > BUSY_S_MAX * NS_PER_S) {
            wait_for_pass(pulse, passes);
            return;
        }
        if (works) {
            pulse->busy_since_ns = since_ns;
            tell_all(pulse);
        }
    }
}

static void *watch_loop(void *context)
{
    struct pulse *pulse = context;
    pthread_mutex_lock(&pulse->mutex);
    while (pulse->runs)
        watch_pass(pulse);
    pthread_mutex_unlock(&pulse->mutex);
    return NULL;
}

bool pulse_start(struct pulse *pulse, const uint8_t message[HEADER_SIZE], int64_t election_timeout_ns)
{
    memcpy(pulse->message, message, HEADER_SIZE);
    pulse->interval_ns = election_timeout_ns / LOOKS_A_TIMEOUT;
    pulse->runs = true;
    if (pthread_getcpuclockid(pthread_self(), &pulse->loop_clock) == 0 &&
        thread_start_deaf(&pulse->thread, watch_loop, pulse))
        return true;
    pulse->runs = false;
    return false;
}

void pulse_stop(struct pulse *pulse)
{
    if (!pulse->runs)
        return;
    pthread_mutex_lock(&pulse->mutex);
    pulse->runs = false;
    pthread_cond_signal(&pulse->woken);
    pthread_mutex_unlock(&pulse->mutex);
    pthread_join(pulse->thread, NULL);
}

void pulse_poll(struct pulse *pulse)
{
    atomic_store_explicit(&pulse->polls, true, memory_order_relaxed);
}

void pulse_pass(struct pulse *pulse)
{
    atomic_store_explicit(&pulse->polls, false, memory_order_relaxed);
    pulse->passes++;
    if (!pulse->sleeps)
        return;
    pthread_mutex_lock(&pulse->mutex);
    pthread_cond_signal(&pulse->woken);
    pthread_mutex_unlock(&pulse->mutex);
}

int64_t pulse_take_busy(struct pulse *pulse)
{
    return pulse->busy_since_ns != 0 ? atomic_exchange(&pulse->busy_since_ns, 0) : 0;
}
