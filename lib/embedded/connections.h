/* The connections of a program to the node inside it (include/lockstep.h): clients of the RESP front without a socket.
 *
 * Nothing here does I/O, so the library and the simulator run the same code. A host calls connections_feed before each
 * turn. After it, the host knocks at the door (client_door.h) of each connection that the front has ready, and that
 * calls the program back. lockstep_connection_execute and lockstep_disconnect are implemented here. */
#ifndef LOCKSTEP_HOST_EMBEDDED_CONNECTIONS_H
#define LOCKSTEP_HOST_EMBEDDED_CONNECTIONS_H

#include <stdbool.h>
#include <sys/queue.h>

#include "lockstep.h"

struct front;

/* It must not move. */
struct connections {
    struct front *front;
    void (*wake)(void *host); /* connections_feed and a turn are due */
    void *host;
    LIST_HEAD(, lockstep_connection) all;
    TAILQ_HEAD(, lockstep_connection) due; /* that have commands for the front, or that the program has let go of */
    size_t unanswered;
    int called;  /* callbacks, since the host last set this to 0 */
    int calling; /* callbacks that have not returned */
    bool closing;
};

void connections_init(struct connections *connections, struct front *front, void (*wake)(void *host), void *host);

/* As lockstep_connect. */
int connections_open(struct connections *connections, lockstep_callback listener, void *context,
                     struct lockstep_connection **out);
/* The same for the connection of lockstep_execute, on which nothing waits or listens (connection_share). */
int connections_open_shared(struct connections *connections, struct lockstep_connection **out);

/* Gives the front what the program has asked for. Not within a callback. */
void connections_feed(struct connections *connections);
/* Would that do anything? */
bool connections_can_feed(const struct connections *connections);
/* A part of that: ends the connections that the program has let go of. */
void connections_sweep(struct connections *connections);

/* A node stops in these three steps. The first takes no more commands, and withdraws those that wait for others. */
void connections_finish(struct connections *connections);
/* Tells the program that all connections have ended. */
void connections_end(struct connections *connections);
/* Frees them. It calls neither the program nor the front. */
void connections_free(struct connections *connections);

#endif
