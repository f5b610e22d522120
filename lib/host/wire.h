/* A wire carries envelopes between the stations of a cluster, by TCP or by UDP. It never waits, and may lose any.
 *
 * Stations are named by their place in the ascending list of all. Where the set changes, places may be empty. */
#ifndef LOCKSTEP_HOST_REAL_GROUP_WIRE_H
#define LOCKSTEP_HOST_REAL_GROUP_WIRE_H

#include <sys/uio.h>
#include <uv.h>

#include "lib/host/envelope.h"
#include "host/real/socket.h"

enum { WIRE_UDP_SIZE_MAX = 65507 };

struct wire_options {
    uint32_t self, count;
    uint32_t others; /* the places that have an address now, without the own */
    struct socket_address addresses[LOCKSTEP_STATIONS_MAX];
    struct socket_address multicast; /* size 0: none */
    int64_t timeout_ns;              /* of the detector */
};

/* Who sent an envelope. */
struct origin {
    uint32_t place;
    uint64_t incarnation; /* 0: it was refused */
};

/* Called from within the loop alone; each may send. */
struct wire_door {
    void *context;
    /* The bytes may be changed. */
    struct origin (*receive)(void *context, uint8_t *bytes, size_t size, const struct socket_address *from);
    /* That life is over or out of reach; incarnation 0: whichever it is. */
    void (*lost)(void *context, struct origin whom);
    /* The machine of that place answers that nobody listens on its port. */
    void (*refused)(void *context, uint32_t place);
};

struct wire {
    /* `places`: a bit for each receiver. */
    void (*send)(struct wire *wire, uint32_t places, const struct parts *parts);
    /* Within the door's `receive`: sends to where that envelope came from, whoever its sender is. */
    void (*answer)(struct wire *wire, const struct parts *parts);
    /* That place has lost its address, or has got another. */
    void (*forget)(struct wire *wire, uint32_t place);
    /* At the end of a turn. */
    void (*flush)(struct wire *wire);
    /* Closes its handles. When the loop has run once more, free() ends the wire. */
    void (*close)(struct wire *wire);
    /* Instead of that, in the child of a fork: closes its sockets and does not touch the loop, which the parent shares.
     * Then free() ends the wire. */
    void (*abandon)(struct wire *wire);
};

/* They listen at the own address. Options and door are borrowed. NULL and errno. */
struct wire *wire_open_tcp(uv_loop_t *loop, const struct wire_options *options, const struct wire_door *door);
struct wire *wire_open_udp(uv_loop_t *loop, const struct wire_options *options, const struct wire_door *door);

/* The parts as sendmsg takes them. */
static inline void wire_vectors(const struct parts *parts, struct iovec out[ENVELOPE_PARTS])
{
    for (int i = 0; i < ENVELOPE_PARTS; i++)
        out[i] = (struct iovec){(void *)(uintptr_t)parts->list[i].data, parts->list[i].size};
}

#endif
