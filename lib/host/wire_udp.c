/* Envelopes over UDP, one a datagram (wire.h).
 *
 * With a multicast address, what is for all others is sent there once. It stays on the network segment of the own
 * address, and on this machine if that is loopback. A port that the system reports as closed is a lost station. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <linux/errqueue.h>

#include "lib/host/wire.h"

enum {
    BUFFER_SIZE = 8 << 20, /* asked of the kernel, which gives net.core.rmem_max and wmem_max at most */
    READS_MAX = 64,        /* before a turn */
};

struct port {
    uv_poll_t poll;
    int fd; /* -1: none */
};

struct udp {
    struct wire wire;
    const struct wire_options *options;
    const struct wire_door *door;
    struct port own, shared;
    struct socket_address from; /* of the last datagram */
    uint8_t input[WIRE_UDP_SIZE_MAX + 1];
};

static void send_to(struct udp *udp, const struct socket_address *to, struct iovec vectors[ENVELOPE_PARTS])
{
    struct sockaddr_storage name = to->storage;
    struct msghdr message = {
        .msg_name = &name, .msg_namelen = to->size, .msg_iov = vectors, .msg_iovlen = ENVELOPE_PARTS};
    /* The first failure may be the news of an earlier datagram, to somebody else. */
    if (sendmsg(udp->own.fd, &message, 0) < 0 && errno != EAGAIN)
        (void)sendmsg(udp->own.fd, &message, 0);
}

static void udp_send(struct wire *wire, uint32_t places, const struct parts *parts)
{
    struct udp *udp = (struct udp *)wire;
    struct iovec vectors[ENVELOPE_PARTS];
    wire_vectors(parts, vectors);
    if (udp->shared.fd >= 0 && places == udp->options->others) {
        send_to(udp, &udp->options->multicast, vectors);
        return;
    }
    for (; places != 0; places &= places - 1)
        send_to(udp, &udp->options->addresses[__builtin_ctz(places)], vectors);
}

static void udp_answer(struct wire *wire, const struct parts *parts)
{
    struct udp *udp = (struct udp *)wire;
    struct iovec vectors[ENVELOPE_PARTS];
    wire_vectors(parts, vectors);
    send_to(udp, &udp->from, vectors);
}

static void udp_forget(struct wire *wire, uint32_t place)
{
    (void)wire; /* nothing is kept for a place */
    (void)place;
}

static void udp_flush(struct wire *wire)
{
    (void)wire; /* nothing waits */
}

/* False: there are no more. */
static bool read_error(struct udp *udp)
{
    struct socket_address to = {0};
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct sock_extended_err) + sizeof to.storage)];
    struct msghdr message = {.msg_name = &to.storage,
                             .msg_namelen = sizeof to.storage,
                             .msg_control = control,
                             .msg_controllen = sizeof control};
    if (recvmsg(udp->own.fd, &message, MSG_ERRQUEUE) < 0)
        return false;
    struct sock_extended_err error = {0};
    if (CMSG_FIRSTHDR(&message) != NULL)
        memcpy(&error, control + CMSG_LEN(0), sizeof error);
    for (uint32_t rest = error.ee_errno == ECONNREFUSED ? udp->options->others : 0; rest != 0; rest &= rest - 1) {
        uint32_t place = (uint32_t)__builtin_ctz(rest);
        const struct socket_address *address = &udp->options->addresses[place];
        if (memcmp(&address->storage, &to.storage, address->size) != 0)
            continue;
        udp->door->lost(udp->door->context, (struct origin){.place = place});
        udp->door->refused(udp->door->context, place);
    }
    return true;
}

static void on_port(uv_poll_t *poll, int status, int events)
{
    (void)events;
    struct udp *udp = poll->data;
    int fd = ((struct port *)poll)->fd;
    if (status < 0) { /* errors first: they are older than what a restarted station has sent */
        for (int i = 0; i < READS_MAX && read_error(udp); i++)
            continue;
        uv_poll_start(poll, UV_READABLE, on_port);
    }
    for (int i = 0; i < READS_MAX; i++) {
        struct socket_address *from = &udp->from;
        *from = (struct socket_address){.size = sizeof from->storage};
        ssize_t size = recvfrom(fd, udp->input, sizeof udp->input, 0, (struct sockaddr *)&from->storage, &from->size);
        if (size < 0)
            return;
        udp->door->receive(udp->door->context, udp->input, (size_t)size, from);
    }
}

static bool set(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

static bool port_open(struct udp *udp, struct port *port, uv_loop_t *loop, const struct socket_address *address)
{
    int fd = socket(address->storage.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    set(fd, SOL_SOCKET, SO_RCVBUF, BUFFER_SIZE);
    set(fd, SOL_SOCKET, SO_SNDBUF, BUFFER_SIZE);
    set(fd, SOL_SOCKET, SO_REUSEADDR, port == &udp->shared);
    if (bind(fd, (const struct sockaddr *)&address->storage, address->size) != 0 ||
        uv_poll_init(loop, &port->poll, fd) != 0) {
        int error = errno;
        close(fd);
        errno = error;
        return false;
    }
    port->fd = fd;
    port->poll.data = udp;
    return uv_poll_start(&port->poll, UV_READABLE, on_port) == 0;
}

static bool subscribe(struct udp *udp, const struct socket_address *own)
{
    struct sockaddr_in interface, group;
    memcpy(&interface, &own->storage, sizeof interface);
    memcpy(&group, &udp->options->multicast.storage, sizeof group);
    struct ip_mreq wish = {.imr_multiaddr = group.sin_addr, .imr_interface = interface.sin_addr};
    return set(udp->own.fd, IPPROTO_IP, IP_MULTICAST_TTL, socket_address_is_loopback(own) ? 0 : 1) &&
           setsockopt(udp->own.fd, IPPROTO_IP, IP_MULTICAST_IF, &interface.sin_addr, sizeof interface.sin_addr) == 0 &&
           /* Else it would hear that address on any interface where some other program has asked for it. */
           set(udp->shared.fd, IPPROTO_IP, IP_MULTICAST_ALL, 0) &&
           setsockopt(udp->shared.fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &wish, sizeof wish) == 0;
}

static void port_close(struct port *port)
{
    if (port->fd < 0)
        return;
    uv_close((uv_handle_t *)&port->poll, NULL);
    close(port->fd);
}

static void udp_close(struct wire *wire)
{
    port_close(&((struct udp *)wire)->own);
    port_close(&((struct udp *)wire)->shared);
}

static void udp_abandon(struct wire *wire)
{
    const struct udp *udp = (struct udp *)wire;
    close(udp->own.fd);
    if (udp->shared.fd >= 0)
        close(udp->shared.fd);
}

struct wire *wire_open_udp(uv_loop_t *loop, const struct wire_options *options, const struct wire_door *door)
{
    struct udp *udp = calloc(1, sizeof *udp);
    if (udp == NULL)
        return NULL;
    udp->wire = (struct wire){udp_send, udp_answer, udp_forget, udp_flush, udp_close, udp_abandon};
    udp->options = options;
    udp->door = door;
    udp->own.fd = udp->shared.fd = -1;
    const struct socket_address *own = &options->addresses[options->self];
    bool v4 = own->storage.ss_family == AF_INET;
    if (port_open(udp, &udp->own, loop, own) &&
        set(udp->own.fd, v4 ? IPPROTO_IP : IPPROTO_IPV6, v4 ? IP_RECVERR : IPV6_RECVERR, 1) &&
        (options->multicast.size == 0 ||
         (port_open(udp, &udp->shared, loop, &options->multicast) && subscribe(udp, own))))
        return &udp->wire;
    int error = errno;
    udp_close(&udp->wire);
    uv_run(loop, UV_RUN_NOWAIT);
    free(udp);
    errno = error;
    return NULL;
}
