/* Accepting connections (acceptor.h). */
#include "host/real/acceptor.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

struct acceptor {
    uv_poll_t poll;
    uv_timer_t pause;
    struct acceptor_handler handler;
    int listener; /* -1: it is closed */
    int open_handles;
};

static void on_readable(uv_poll_t *poll, int status, int events);

static void resume(uv_timer_t *pause)
{
    struct acceptor *acceptor = pause->data;
    uv_poll_start(&acceptor->poll, UV_READABLE, on_readable);
}

/* False: accepting fails, and would fail again at once. */
static bool accept_waiting(struct acceptor *acceptor)
{
    const struct acceptor_handler *handler = &acceptor->handler;
    for (int i = 0; i < handler->per_turn_max && acceptor->listener >= 0; i++) {
        struct socket_address from;
        int fd = socket_accept(acceptor->listener, &from);
        if (fd >= 0)
            handler->accepted(handler->context, fd, &from);
        else if (errno == EAGAIN)
            break;
        else if (errno != ECONNABORTED && errno != EINTR)
            return handler->failed != NULL && handler->failed(handler->context, errno);
    }
    return true;
}

/* After an error of the socket, libuv has stopped polling it. */
static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)events;
    struct acceptor *acceptor = poll->data;
    if (status >= 0 && accept_waiting(acceptor))
        return;
    uv_poll_stop(poll);
    uv_timer_start(&acceptor->pause, resume, ACCEPTOR_PAUSE_MS, 0);
}

struct acceptor *acceptor_open(uv_loop_t *loop, int listener, struct acceptor_handler handler)
{
    struct acceptor *acceptor = calloc(1, sizeof *acceptor);
    if (acceptor == NULL || uv_poll_init(loop, &acceptor->poll, listener) != 0) {
        free(acceptor);
        close(listener);
        errno = ENOMEM;
        return NULL;
    }
    uv_timer_init(loop, &acceptor->pause);
    acceptor->poll.data = acceptor->pause.data = acceptor;
    acceptor->handler = handler;
    acceptor->listener = listener;
    acceptor->open_handles = 2;
    resume(&acceptor->pause);
    return acceptor;
}

static void on_closed(uv_handle_t *handle)
{
    struct acceptor *acceptor = handle->data;
    if (--acceptor->open_handles == 0)
        free(acceptor);
}

void acceptor_close(struct acceptor *acceptor)
{
    if (acceptor == NULL)
        return;
    uv_close((uv_handle_t *)&acceptor->poll, on_closed);
    uv_close((uv_handle_t *)&acceptor->pause, on_closed);
    close(acceptor->listener);
    acceptor->listener = -1;
}

void acceptor_abandon(struct acceptor *acceptor)
{
    close(acceptor->listener);
    free(acceptor);
}
