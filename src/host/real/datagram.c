/* The UDP port of a front (datagram.h).
 *
 * A client accepts an answer only from the address that it has asked. A socket that is bound to all addresses would
 * choose its source by the route, so the address at which a datagram arrived travels with the sender's. */
#define _GNU_SOURCE /* in6_pktinfo */
#include "host/real/datagram.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/real/activation.h"
#include "host/real/inquiries.h"

enum { DATAGRAM_SIZE_MAX = 65535, RECEIVED_PER_TURN_MAX = 256 };

struct datagram_port {
    uv_poll_t poll; /* first: libuv's callbacks get a pointer to it */
    int fd;
    struct open_front front;
    const struct users *guard;
    struct inquiries inquiries;
    uint8_t buffer[DATAGRAM_SIZE_MAX];
};

/* What a return_address holds. */
struct ends {
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } peer;
    union {
        struct in_pktinfo v4;
        struct in6_pktinfo v6;
    } local;
};
_Static_assert(sizeof(struct ends) <= sizeof(struct return_address), "a return address holds both ends");

struct control {
    _Alignas(struct cmsghdr) uint8_t bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

int datagram_bind(const struct socket_address *address)
{
    bool v6 = address->storage.ss_family == AF_INET6;
    int on = 1, fd;
    bool bound = activation_take(address, SOCK_DGRAM, &fd);
    if (!bound)
        fd = socket(address->storage.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (setsockopt(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_RECVPKTINFO : IP_PKTINFO, &on, sizeof on) == 0 &&
        (bound || bind(fd, (const struct sockaddr *)&address->storage, address->size) == 0))
        return fd;
    (void)activation_blocks(address, SOCK_DGRAM);
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

/* ---- receiving ---- */

static bool is_stranger(const struct datagram_port *port, const struct ends *ends)
{
    struct socket_address from = {.size = sizeof ends->peer};
    memcpy(&from.storage, &ends->peer, sizeof ends->peer);
    return port->guard != NULL && !socket_address_is_loopback(&from) && !users_demand_login(port->guard);
}

/* A machine may have a whole /64 of IPv6. */
static uint64_t machine_of(const struct ends *ends)
{
    const struct in6_addr *v6 = &ends->peer.v6.sin6_addr;
    if (ends->peer.any.sa_family == AF_INET)
        return ends->peer.v4.sin_addr.s_addr;
    return IN6_IS_ADDR_V4MAPPED(v6) ? load_u32(v6->s6_addr + 12) : load_u64(v6->s6_addr);
}

/* False: there is none. */
static bool receive_one(struct datagram_port *port)
{
    struct ends ends = {0};
    struct control control;
    struct iovec part = {port->buffer, sizeof port->buffer};
    struct msghdr message = {.msg_name = &ends.peer,
                             .msg_namelen = sizeof ends.peer,
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control.bytes,
                             .msg_controllen = sizeof control.bytes};
    ssize_t size = recvmsg(port->fd, &message, 0);
    if (size < 0)
        return false;
    const struct cmsghdr *info = CMSG_FIRSTHDR(&message); /* the only kind that the socket was asked for */
    if (info != NULL && info->cmsg_len <= CMSG_LEN(sizeof ends.local))
        memcpy(&ends.local, CMSG_DATA(info), info->cmsg_len - CMSG_LEN(0));
    /* An activated socket may hold datagrams from before datagram_bind. Of those only the header's address is known. */
    if (ends.peer.any.sa_family == AF_INET && ends.local.v4.ipi_spec_dst.s_addr == INADDR_ANY)
        ends.local.v4.ipi_spec_dst = ends.local.v4.ipi_addr;
    struct datagram datagram = {.bytes = span_of(port->buffer, (size_t)size), .machine = machine_of(&ends)};
    memcpy(datagram.address.bytes, &ends, sizeof ends);
    if (!is_stranger(port, &ends))
        port->front.kind->datagram(port->front.state, &datagram);
    return true;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)events;
    struct datagram_port *port = (struct datagram_port *)poll;
    if (status < 0) { /* libuv has stopped polling, but an error of a UDP socket concerns one datagram only */
        (void)socket_error(port->fd);
        uv_poll_start(poll, UV_READABLE, on_readable);
    }
    for (int i = 0; i < RECEIVED_PER_TURN_MAX && receive_one(port); i++)
        continue;
}

/* ---- sending ---- */

static void send_one(const struct datagram_port *port, const struct datagram *datagram)
{
    struct ends ends;
    memcpy(&ends, datagram->address.bytes, sizeof ends);
    bool v6 = ends.peer.any.sa_family == AF_INET6;
    size_t info_size = v6 ? sizeof ends.local.v6 : sizeof ends.local.v4;
    /* The route chooses the interface. A link-local peer names it in its own address. */
    if (v6)
        ends.local.v6.ipi6_ifindex = 0;
    else
        ends.local.v4.ipi_ifindex = 0;
    struct control control = {0};
    struct iovec part = {(void *)(uintptr_t)datagram->bytes.data, datagram->bytes.size};
    struct msghdr message = {.msg_name = &ends.peer,
                             .msg_namelen = v6 ? sizeof ends.peer.v6 : sizeof ends.peer.v4,
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control.bytes,
                             .msg_controllen = CMSG_SPACE(info_size)};
    struct cmsghdr info = {.cmsg_len = CMSG_LEN(info_size),
                           .cmsg_level = v6 ? IPPROTO_IPV6 : IPPROTO_IP,
                           .cmsg_type = v6 ? IPV6_PKTINFO : IP_PKTINFO};
    memcpy(control.bytes, &info, sizeof info);
    memcpy(control.bytes + CMSG_LEN(0), &ends.local, info_size);
    (void)sendmsg(port->fd, &message, 0);
}

uint32_t datagram_inquire(struct datagram_port *port)
{
    return inquiries_flush(&port->inquiries);
}

uint32_t datagram_flush(struct datagram_port *port)
{
    uint32_t count = 0;
    for (struct datagram datagram; port->front.kind->next_datagram(port->front.state, &datagram); count++)
        send_one(port, &datagram);
    return count;
}

/* ---- opening and closing ---- */

struct datagram_port *datagram_open(uv_loop_t *loop, const struct socket_address *address, struct open_front front,
                                    const struct users *guard)
{
    int fd = datagram_bind(address);
    if (fd < 0)
        return NULL;
    struct datagram_port *port = calloc(1, sizeof *port);
    if (port == NULL || uv_poll_init(loop, &port->poll, fd) != 0) {
        free(port);
        close(fd);
        errno = ENOMEM;
        return NULL;
    }
    port->fd = fd;
    port->front = front;
    port->guard = guard;
    port->inquiries = (struct inquiries){.loop = loop, .front = front};
    uv_poll_start(&port->poll, UV_READABLE, on_readable);
    return port;
}

void datagram_stop(struct datagram_port *port)
{
    uv_poll_stop(&port->poll);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

void datagram_close(struct datagram_port *port)
{
    inquiries_close(&port->inquiries);
    uv_close((uv_handle_t *)&port->poll, on_closed);
    close(port->fd);
}
