/* Ports for the tests of this folder. */
#ifndef LOCKSTEP_HOST_REAL_PORT_TESTING_H
#define LOCKSTEP_HOST_REAL_PORT_TESTING_H

#include <stdio.h>
#include <unistd.h>

#include "base/panic.h"
#include "host/real/socket.h"

/* One that the system chose might be chosen again, or go to an outgoing connection, before it is used. */
static inline int free_port(void)
{
    static int tried;
    for (;;) {
        struct socket_address address;
        char text[32], why[128];
        int port = 30000 + getpid() % 10 * 200 + tried++;
        snprintf(text, sizeof text, "127.0.0.1:%d", port);
        invariant(socket_address_parse(text, &address, why, sizeof why) == 0, "a port is free");
        int fd = socket_listen(&address);
        if (fd >= 0 && close(fd) == 0)
            return port;
    }
}

#endif
