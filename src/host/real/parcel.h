/* What a process leaves to the next one of its node: the sockets on which it listened for clients, their connections,
 * and a file in memory with the state of those (front/resp/handover/handover.h).
 *
 * Each descriptor says itself what it is, so whoever carries them may change their order, or lose some. Several
 * processes may hold the same parcel. Who has the lock of the data directory may use its state, and empties the file
 * before it touches a connection: so a connection has one owner, and no input is executed twice. */
#ifndef LOCKSTEP_HOST_REAL_PARCEL_H
#define LOCKSTEP_HOST_REAL_PARCEL_H

#include "base/bytes.h"
#include "host/real/socket.h"

/* All zeros is an empty one. */
struct parcel {
    struct parcel_item {
        enum { PARCEL_STATE, PARCEL_LISTENER, PARCEL_CONNECTION } kind;
        uint64_t name; /* the same in every process */
        int fd;        /* -1: it was taken */
    } * items;
    size_t count, capacity;
};

/* Takes the descriptor and returns its name; 0: it was closed, since there is no memory or it is of no use. */
uint64_t parcel_add(struct parcel *parcel, int fd);
bool parcel_add_state(struct parcel *parcel, struct span state);
/* By kind, so that what must not be lost comes first. */
void parcel_sort(struct parcel *parcel);
size_t parcel_connection_count(const struct parcel *parcel);

/* One message through a Unix socket: that byte, and up to PARCEL_BATCH of the descriptors from a place on. */
enum { PARCEL_BATCH = 250 };
bool parcel_send(const struct parcel *parcel, size_t first, int fd, char byte);
/* recv, which adds the message's descriptors; EMFILE if they find no room, as they do without a parcel. */
ssize_t parcel_receive(struct parcel *parcel, int fd, void *out, size_t size, int flags);

/* A copy of the socket that listens there already, or else what `open_port` returns, which is socket_listen or
 * socket_bind. The parcel may be NULL. */
int parcel_port(const struct parcel *parcel, const struct socket_address *address,
                int (*open_port)(const struct socket_address *address));
/* The state, from malloc, which nobody gets again; NULL: there is none, or it is spent. */
uint8_t *parcel_spend(struct parcel *parcel, size_t *size);
/* After that: the connection of that name, which is the caller's; -1: there is none. */
int parcel_take(struct parcel *parcel, uint64_t name);

/* Closes what it holds, and is empty. */
void parcel_close(struct parcel *parcel);

#endif
