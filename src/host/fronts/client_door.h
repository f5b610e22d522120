/* What the host data of a connection points to: sockets, and the connections of a program that embeds its node. */
#ifndef LOCKSTEP_HOST_FRONTS_CLIENT_DOOR_H
#define LOCKSTEP_HOST_FRONTS_CLIENT_DOOR_H

struct client_door {
    void (*ready)(struct client_door *door);   /* it has output, or must be closed */
    void (*resumed)(struct client_door *door); /* it may be read again */
};

#endif
