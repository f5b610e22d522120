/* Accepts the connections of a listening socket on an event loop.
 *
 * When accept fails for lack of descriptors or memory, the connection stays queued and the socket stays readable, so a
 * loop that went on polling it would spin. An acceptor pauses instead, and then tries again. */
#ifndef LOCKSTEP_HOST_REAL_ACCEPTOR_H
#define LOCKSTEP_HOST_REAL_ACCEPTOR_H

#include <uv.h>

#include "host/real/socket.h"

enum { ACCEPTOR_PAUSE_MS = 50 };

struct acceptor_handler {
    void *context;
    /* Takes the descriptor, which does not block. It may close the acceptor. */
    void (*accepted)(void *context, int fd, const struct socket_address *from);
    /* May be NULL. Accepting has failed with that errno. True: it has taken the connection away, so no pause is needed.
     */
    bool (*failed)(void *context, int error);
    int per_turn_max; /* connections that are accepted before the loop does something else */
};

/* Takes the socket, which does not block. NULL: there is no memory, and the socket is closed. */
struct acceptor *acceptor_open(uv_loop_t *loop, int listener, struct acceptor_handler handler);
/* Closes the socket at once; the loop frees the memory when it next runs. NULL is ignored. */
void acceptor_close(struct acceptor *acceptor);
/* In the child of a fork: closes the socket and frees the memory without touching the loop, which the parent shares. */
void acceptor_abandon(struct acceptor *acceptor);

#endif
