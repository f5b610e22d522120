/* Waiting for the header of the PROXY protocol (proxy_lobby.h). */
#include "host/real/proxy/proxy_lobby.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PATIENCE_MS = 10000 };

struct guest {
    uv_poll_t poll; /* first: libuv's callbacks get a pointer to it */
    uv_timer_t timer;
    struct proxy_lobby *lobby;
    struct link link;
    int fd, open_handles;
    struct socket_address from;
    enum port_kind kind;
    size_t size;
    uint8_t header[PROXY_HEADER_SIZE_MAX];
};

enum outcome { GUEST_WAITS, GUEST_ADMITTED, GUEST_GONE };

/* It looks at what has come, and then takes only what belongs to the header. */
static enum outcome read_header(struct guest *guest)
{
    uint8_t *end = guest->header + guest->size;
    ssize_t count = recv(guest->fd, end, sizeof guest->header - guest->size, MSG_PEEK | MSG_DONTWAIT);
    if (count <= 0)
        return count < 0 && (errno == EAGAIN || errno == EINTR) ? GUEST_WAITS : GUEST_GONE;
    int size = proxy_header_read(span_of(guest->header, guest->size + (size_t)count), &guest->from);
    if (size < 0) {
        char address[SOCKET_ADDRESS_TEXT_SIZE_MAX], sentence[256];
        socket_address_print(&guest->from, address, sizeof address);
        snprintf(sentence, sizeof sentence,
                 "refused %s: it is listed as a proxy, but has sent no header of the PROXY protocol", address);
        guest->lobby->complain(guest->lobby->context, sentence);
        return GUEST_GONE;
    }
    size_t taken = size > 0 ? (size_t)size - guest->size : (size_t)count;
    guest->size += taken;
    return recv(guest->fd, end, taken, MSG_DONTWAIT) != (ssize_t)taken ? GUEST_GONE
           : size > 0                                                  ? GUEST_ADMITTED
                                                                       : GUEST_WAITS;
}

static void conclude(const struct guest *guest, enum outcome outcome)
{
    if (outcome == GUEST_ADMITTED)
        guest->lobby->admit(guest->lobby->context, guest->fd, &guest->from, guest->kind);
    else
        close(guest->fd);
}

static void on_closed(uv_handle_t *handle)
{
    struct guest *guest = handle->data;
    if (--guest->open_handles == 0)
        free(guest);
}

static void leave(struct guest *guest, enum outcome outcome)
{
    link_remove(&guest->link);
    guest->lobby->count--;
    uv_close((uv_handle_t *)&guest->poll, on_closed);
    uv_close((uv_handle_t *)&guest->timer, on_closed);
    conclude(guest, outcome);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    enum outcome outcome = status < 0 ? GUEST_GONE : read_header(poll->data);
    (void)events;
    if (outcome != GUEST_WAITS)
        leave(poll->data, outcome);
}

static void on_timer(uv_timer_t *timer)
{
    leave(timer->data, GUEST_GONE);
}

void proxy_lobby_enter(struct proxy_lobby *lobby, int fd, const struct socket_address *from, enum port_kind kind)
{
    if (!proxy_networks_have(&lobby->proxies, from)) {
        lobby->admit(lobby->context, fd, from, kind);
        return;
    }
    struct guest *guest = malloc(sizeof *guest);
    if (guest == NULL) {
        close(fd);
        return;
    }
    *guest = (struct guest){.lobby = lobby, .fd = fd, .open_handles = 2, .from = *from, .kind = kind};
    enum outcome outcome = read_header(guest);
    if (outcome != GUEST_WAITS || uv_poll_init(lobby->loop, &guest->poll, fd) != 0) {
        conclude(guest, outcome);
        free(guest);
        return;
    }
    if (lobby->count == PROXY_GUESTS_MAX) {
        struct guest *oldest = LINK_OWNER(lobby->guests.next, struct guest, link);
        leave(oldest, read_header(oldest));
    }
    (void)uv_timer_init(lobby->loop, &guest->timer);
    guest->poll.data = guest->timer.data = guest;
    list_append(&lobby->guests, &guest->link);
    lobby->count++;
    (void)uv_timer_start(&guest->timer, on_timer, PATIENCE_MS, 0);
    if (uv_poll_start(&guest->poll, UV_READABLE, on_poll) != 0)
        leave(guest, GUEST_GONE);
}

void proxy_lobby_clear(struct proxy_lobby *lobby)
{
    while (!list_is_empty(&lobby->guests))
        leave(LINK_OWNER(lobby->guests.next, struct guest, link), GUEST_GONE);
}
