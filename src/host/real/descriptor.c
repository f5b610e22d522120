/* A loop within another one (descriptor.h). */
#include "host/real/descriptor.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/error.h"
#include "base/panic.h"
#include "base/time.h"

static const uint64_t AT_ONCE = 0, NEVER = UINT64_MAX;

int descriptor_init_loop(uv_loop_t *loop)
{
    int file;
    while ((file = open("/dev/null", O_RDWR | O_CLOEXEC)) >= 0 && file <= STDERR_FILENO)
        continue;
    if (file >= 0)
        close(file);
    return uv_loop_init(loop);
}

static void set_timer(struct descriptor *descriptor, uint64_t due_ms, uint64_t wait_ms)
{
    if (descriptor->due_ms == due_ms)
        return;
    descriptor->due_ms = due_ms;
    struct itimerspec timer = {0}; /* never */
    if (due_ms != NEVER) {
        timer.it_value.tv_sec = (time_t)(wait_ms / 1000);
        timer.it_value.tv_nsec = (long)(wait_ms % 1000 * NS_PER_MS) + (wait_ms == 0);
    }
    int status = timerfd_settime(descriptor->timer, 0, &timer, NULL);
    invariant(status == 0, "the times of a loop can be waited for");
}

static int watch(const struct descriptor *descriptor, int file)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = file};
    return epoll_ctl(descriptor->file, EPOLL_CTL_ADD, file, &event);
}

int descriptor_open(struct descriptor *descriptor, const uv_loop_t *loop)
{
    descriptor->file = epoll_create1(EPOLL_CLOEXEC);
    descriptor->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (descriptor->file < 0 || descriptor->timer < 0 || watch(descriptor, uv_backend_fd(loop)) != 0 ||
        watch(descriptor, descriptor->timer) != 0) {
        descriptor_close(descriptor);
        return ERROR_IO;
    }
    descriptor->due_ms = NEVER;
    descriptor_ring(descriptor);
    return OK;
}

void descriptor_ring(struct descriptor *descriptor)
{
    if (descriptor->file >= 0)
        set_timer(descriptor, AT_ONCE, 0);
}

void descriptor_wait(struct descriptor *descriptor, uv_loop_t *loop)
{
    if (descriptor->file < 0)
        return;
    uv_update_time(loop);
    int wait_ms = uv_backend_timeout(loop);
    if (wait_ms <= 0)
        set_timer(descriptor, wait_ms == 0 ? AT_ONCE : NEVER, 0);
    else
        set_timer(descriptor, uv_now(loop) + (uint64_t)wait_ms, (uint64_t)wait_ms);
}

void descriptor_close(struct descriptor *descriptor)
{
    if (descriptor->timer >= 0)
        close(descriptor->timer);
    if (descriptor->file >= 0)
        close(descriptor->file);
    descriptor->file = descriptor->timer = -1;
}
