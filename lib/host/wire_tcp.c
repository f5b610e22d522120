/* Envelopes over TCP (wire.h).
 *
 * Who has something for a station and no link to it dials. A link that was accepted belongs to whoever sends a good
 * envelope on it, and carries the answers too. When two dial at once each reads both links and sends on the first on
 * which it hears the other. The end of a link on which a life was heard is the loss of that life. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/time.h"
#include "host/real/acceptor.h"
#include "lib/host/wire.h"

enum {
    STRANGERS_MAX = LOCKSTEP_STATIONS_MAX, /* links of nobody; one more ends the oldest */
    LINKS_MAX = 2 * LOCKSTEP_STATIONS_MAX + STRANGERS_MAX,
    INPUT_SIZE = 2 * ENVELOPE_SIZE_MAX,
    WAITING_SIZE_MAX = 4 << 20, /* beyond what the kernel holds; an envelope that finds no room is dropped */
    OUTPUT_SIZE = 2 * WAITING_SIZE_MAX,
    DIRECT_SIZE_MIN = 8192, /* from here on a call of the system is cheaper than a copy */
    REDIAL_MS = 50,
    KEEPALIVE_S = 10,
    NOBODY = LOCKSTEP_STATIONS_MAX,
};

struct link {
    uv_poll_t poll;
    struct tcp *tcp;
    int fd, events;
    struct socket_address from;
    struct origin origin;
    bool blocked; /* it is connecting, or the kernel has no room */
    bool broken;  /* a write failed; the next poll ends it */
    size_t input_size, output_begin, output_end;
    uint8_t input[INPUT_SIZE], output[OUTPUT_SIZE];
};

struct tcp {
    struct wire wire;
    uv_loop_t *loop;
    const struct wire_options *options;
    const struct wire_door *door;
    struct acceptor *acceptor;
    struct link *links[LINKS_MAX]; /* the oldest first */
    uint32_t link_count;
    struct link *to[LOCKSTEP_STATIONS_MAX];
    struct link *reading; /* that has brought the envelope which is being received */
    uint64_t dial_from_ms[LOCKSTEP_STATIONS_MAX];
};

/* ---- links ---- */

static void on_link(uv_poll_t *poll, int status, int events);

static void link_watch(struct link *link)
{
    int events = UV_READABLE | (link->blocked ? UV_WRITABLE : 0);
    if (events != link->events)
        uv_poll_start(&link->poll, events, on_link);
    link->events = events;
}

/* Takes the descriptor. NULL: there is no room. */
static struct link *link_open(struct tcp *tcp, int fd, const struct socket_address *from, uint32_t place)
{
    struct link *link = tcp->link_count < LINKS_MAX ? malloc(sizeof *link) : NULL;
    if (link != NULL)
        memset(link, 0, offsetof(struct link, input));
    if (link == NULL || uv_poll_init(tcp->loop, &link->poll, fd) != 0) {
        free(link);
        close(fd);
        return NULL;
    }
    link->poll.data = link;
    link->tcp = tcp;
    link->fd = fd;
    link->from = *from;
    link->origin.place = place;
    link->blocked = place != NOBODY;
    /* Else TCP would try ever more rarely behind a cut, and be late when that heals. */
    socket_watch(fd, (int)(tcp->options->timeout_ns / NS_PER_MS) + 1000, KEEPALIVE_S);
    link_watch(link);
    return tcp->links[tcp->link_count++] = link;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void link_close(struct link *link)
{
    struct tcp *tcp = link->tcp;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < tcp->link_count; i++)
        if (tcp->links[i] != link)
            tcp->links[kept++] = tcp->links[i];
    tcp->link_count = kept;
    if (link->origin.place != NOBODY && tcp->to[link->origin.place] == link)
        tcp->to[link->origin.place] = NULL;
    uv_close((uv_handle_t *)&link->poll, on_closed);
    close(link->fd);
}

static void link_end(struct link *link)
{
    link_close(link);
    if (link->origin.incarnation != 0)
        link->tcp->door->lost(link->tcp->door->context, link->origin);
}

/* ---- writing ---- */

/* How many bytes the kernel took. */
static size_t link_write(struct link *link, struct iovec *vectors, size_t count, size_t size)
{
    ssize_t written = sendmsg(link->fd, &(struct msghdr){.msg_iov = vectors, .msg_iovlen = count}, MSG_NOSIGNAL);
    link->broken = written < 0 && errno != EAGAIN && errno != EINTR;
    link->blocked = written != (ssize_t)size;
    link_watch(link);
    return written < 0 ? 0 : (size_t)written;
}

static void link_flush(struct link *link)
{
    size_t size = link->output_end - link->output_begin;
    if (size > 0 && !link->blocked)
        link->output_begin += link_write(link, &(struct iovec){link->output + link->output_begin, size}, 1, size);
    if (link->output_begin == link->output_end)
        link->output_begin = link->output_end = 0;
}

static void link_send(struct link *link, const struct parts *parts)
{
    size_t waiting = link->output_end - link->output_begin, done = 0;
    if (waiting + parts->size > WAITING_SIZE_MAX)
        return;
    if (parts->size >= DIRECT_SIZE_MIN && !link->blocked) {
        struct iovec vectors[1 + ENVELOPE_PARTS] = {{link->output + link->output_begin, waiting}};
        wire_vectors(parts, vectors + 1);
        size_t written = link_write(link, vectors, 1 + ENVELOPE_PARTS, waiting + parts->size);
        done = written > waiting ? written - waiting : 0;
        link->output_begin += written - done;
        waiting -= written - done;
    }
    if (link->output_begin >= waiting) { /* so a byte is moved once at most, on average */
        memmove(link->output, link->output + link->output_begin, waiting);
        link->output_begin = 0;
        link->output_end = waiting;
    }
    for (int i = 0; i < ENVELOPE_PARTS; i++) {
        struct span part = parts->list[i];
        size_t skipped = done < part.size ? done : part.size;
        if (skipped < part.size)
            memcpy(link->output + link->output_end, part.data + skipped, part.size - skipped);
        link->output_end += part.size - skipped;
        done -= skipped;
    }
}

/* The system may give a connection the very port that it dials, while the station of that port is down. */
static bool calls_itself(int fd, const struct socket_address *to)
{
    struct socket_address own = {.size = sizeof own.storage};
    return getsockname(fd, (struct sockaddr *)&own.storage, &own.size) == 0 &&
           memcmp(&own.storage, &to->storage, to->size) == 0;
}

static void dial(struct tcp *tcp, uint32_t place)
{
    if (uv_now(tcp->loop) < tcp->dial_from_ms[place])
        return;
    tcp->dial_from_ms[place] = uv_now(tcp->loop) + REDIAL_MS;
    int fd = socket_dial(&tcp->options->addresses[place]);
    if (fd >= 0 && calls_itself(fd, &tcp->options->addresses[place])) {
        socket_abandon(fd);
        close(fd);
    } else if (fd >= 0) {
        tcp->to[place] = link_open(tcp, fd, &tcp->options->addresses[place], place);
    } else if (errno == ECONNREFUSED) {
        tcp->door->refused(tcp->door->context, place);
    }
}

static void tcp_send(struct wire *wire, uint32_t places, const struct parts *parts)
{
    struct tcp *tcp = (struct tcp *)wire;
    for (; places != 0; places &= places - 1) {
        uint32_t place = (uint32_t)__builtin_ctz(places);
        if (tcp->to[place] == NULL)
            dial(tcp, place);
        if (tcp->to[place] != NULL)
            link_send(tcp->to[place], parts);
    }
}

static void tcp_answer(struct wire *wire, const struct parts *parts)
{
    link_send(((struct tcp *)wire)->reading, parts);
}

/* One of the links may be being read, so none is closed here. They become links of nobody, of which the oldest are
 * ended, and still carry answers: a station that was removed learns it so. */
static void tcp_forget(struct wire *wire, uint32_t place)
{
    struct tcp *tcp = (struct tcp *)wire;
    tcp->to[place] = NULL;
    for (uint32_t i = 0; i < tcp->link_count; i++)
        if (tcp->links[i]->origin.place == place)
            tcp->links[i]->origin = (struct origin){.place = NOBODY};
}

static void tcp_flush(struct wire *wire)
{
    struct tcp *tcp = (struct tcp *)wire;
    for (uint32_t i = 0; i < tcp->link_count; i++)
        link_flush(tcp->links[i]);
}

/* ---- reading ---- */

/* A life speaks on this link. Links to its former lives may never end by themselves, as after a loss of power. */
static void link_claim(struct link *link, struct origin origin)
{
    struct tcp *tcp = link->tcp;
    link->origin = origin;
    for (uint32_t i = tcp->link_count; i-- > 0;) {
        struct origin other = tcp->links[i]->origin;
        if (other.place == origin.place && other.incarnation != 0 && other.incarnation < origin.incarnation)
            link_close(tcp->links[i]);
    }
    /* A link on which nobody was heard yet may lead elsewhere, by a wrong address. */
    if (tcp->to[origin.place] == NULL || tcp->to[origin.place]->origin.incarnation == 0)
        tcp->to[origin.place] = link;
}

/* False: the link is of no more use. */
static bool link_take(struct link *link, uint8_t *bytes, size_t size)
{
    const struct wire_door *door = link->tcp->door;
    link->tcp->reading = link;
    struct origin origin = door->receive(door->context, bytes, size, &link->from);
    if (origin.incarnation == 0)
        return true;
    if (link->origin.place != NOBODY && link->origin.place != origin.place)
        return false;
    if (link->origin.incarnation != origin.incarnation || link->tcp->to[origin.place] == NULL)
        link_claim(link, origin);
    return true;
}

static bool link_read(struct link *link)
{
    ssize_t got = read(link->fd, link->input + link->input_size, INPUT_SIZE - link->input_size);
    if (got < 0 && errno == ECONNREFUSED && link->origin.place != NOBODY)
        link->tcp->door->refused(link->tcp->door->context, link->origin.place);
    if (got <= 0)
        return got < 0 && (errno == EAGAIN || errno == EINTR);
    uint8_t *next = link->input, *end = link->input + link->input_size + got;
    while (end - next >= ENVELOPE_HEAD_SIZE) {
        uint32_t size = load_u32(next);
        if (size < ENVELOPE_HEAD_SIZE || size > ENVELOPE_SIZE_MAX) {
            link_take(link, next, ENVELOPE_HEAD_SIZE); /* to be refused, and told of */
            return false;
        }
        if (end - next < size)
            break;
        if (!link_take(link, next, size))
            return false;
        next += size;
    }
    link->input_size = (size_t)(end - next);
    if (next != link->input)
        memmove(link->input, next, link->input_size);
    return true;
}

static void on_link(uv_poll_t *poll, int status, int events)
{
    struct link *link = poll->data;
    if (((status < 0 || (events & UV_READABLE) != 0) && !link_read(link)) || status < 0 || link->broken) {
        link_end(link);
    } else if ((events & UV_WRITABLE) != 0) {
        link->blocked = false; /* the turn that follows flushes */
        link_watch(link);
    }
}

/* ---- listening ---- */

static void make_room(struct tcp *tcp)
{
    uint32_t strangers = 0;
    for (uint32_t i = tcp->link_count; i-- > 0;)
        if (tcp->links[i]->origin.place == NOBODY && ++strangers >= STRANGERS_MAX)
            link_close(tcp->links[i]);
}

static void on_accepted(void *context, int fd, const struct socket_address *from)
{
    make_room(context);
    link_open(context, fd, from, NOBODY);
}

static void tcp_close(struct wire *wire)
{
    struct tcp *tcp = (struct tcp *)wire;
    while (tcp->link_count > 0)
        link_close(tcp->links[0]);
    acceptor_close(tcp->acceptor);
}

static void tcp_abandon(struct wire *wire)
{
    struct tcp *tcp = (struct tcp *)wire;
    for (uint32_t i = 0; i < tcp->link_count; i++) {
        close(tcp->links[i]->fd);
        free(tcp->links[i]);
    }
    acceptor_abandon(tcp->acceptor);
}

struct wire *wire_open_tcp(uv_loop_t *loop, const struct wire_options *options, const struct wire_door *door)
{
    struct tcp *tcp = calloc(1, sizeof *tcp);
    int listener = tcp != NULL ? socket_listen(&options->addresses[options->self]) : -1;
    if (listener >= 0)
        tcp->acceptor = acceptor_open(loop, listener, (struct acceptor_handler){tcp, on_accepted, NULL, 1});
    if (listener < 0 || tcp->acceptor == NULL) {
        free(tcp);
        return NULL;
    }
    tcp->wire = (struct wire){tcp_send, tcp_answer, tcp_forget, tcp_flush, tcp_close, tcp_abandon};
    tcp->loop = loop;
    tcp->options = options;
    tcp->door = door;
    return &tcp->wire;
}
