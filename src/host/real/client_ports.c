/* Listening for clients (client_ports.h). */
#include "host/real/client_ports.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"

enum { ACCEPTED_PER_TURN_MAX = 256 };

/* The process has no descriptor left: without this the listener would stay readable and the loop would spin. */
static void refuse_without_descriptor(struct client_ports *ports, const struct client_port *port)
{
    ports->complain(ports->context,
                    "refused a client: the process has no file descriptor left; raise its limit (ulimit -n)");
    struct socket_address from;
    close(ports->spare_fd);
    int fd = socket_accept(port->fd, &from);
    if (fd >= 0)
        close(fd);
    ports->spare_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
}

static void on_port(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    struct client_ports *ports = poll->data;
    const struct client_port *port = (const struct client_port *)poll;
    for (int i = 0; i < ACCEPTED_PER_TURN_MAX; i++) {
        struct socket_address from;
        int fd = socket_accept(port->fd, &from);
        if (fd >= 0)
            ports->accepted(ports->context, fd, &from, port == ports->tls);
        else if (errno == EMFILE || errno == ENFILE)
            refuse_without_descriptor(ports, port);
        else if (errno != ECONNABORTED && errno != EINTR)
            return;
    }
}

/* Takes over a socket that listens. NULL: there is no memory. */
static struct client_port *port_make(struct client_ports *ports, int fd, uint16_t number)
{
    struct client_port *port = calloc(1, sizeof *port);
    if (port == NULL || uv_poll_init(ports->loop, &port->poll, fd) != 0) {
        free(port);
        close(fd);
        return NULL;
    }
    port->fd = fd;
    port->number = number;
    port->poll.data = ports;
    uv_poll_start(&port->poll, UV_READABLE, on_port);
    return port;
}

/* The one that has the number, of whichever kind, or a new one. NULL with a sentence. */
static struct client_port *port_get(struct client_ports *ports, uint16_t number, const char *option, char *why,
                                    size_t why_size)
{
    if (ports->plain != NULL && ports->plain->number == number)
        return ports->plain;
    if (ports->tls != NULL && ports->tls->number == number)
        return ports->tls;
    char text[SOCKET_ADDRESS_TEXT_SIZE_MAX];
    struct socket_address address = ports->host;
    socket_address_set_port(&address, number);
    socket_address_print(&address, text, sizeof text);
    int fd = parcel_listen(ports->parcel, &address);
    struct client_port *port = fd >= 0 ? port_make(ports, fd, number) : NULL;
    if (port == NULL && errno == EADDRINUSE)
        snprintf(why, why_size, "port %u of %s is in use; stop the process that has it, or choose another %s", number,
                 text, option);
    else if (port == NULL)
        snprintf(why, why_size, "cannot listen on %s for clients: %s", text, strerror(errno));
    return port;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void close_if_unused(const struct client_ports *ports, struct client_port *port)
{
    if (port == NULL || port == ports->plain || port == ports->tls)
        return;
    uv_close((uv_handle_t *)&port->poll, on_closed);
    close(port->fd);
}

static void exchange(struct client_ports *ports, struct client_port *plain, struct client_port *tls)
{
    struct client_port *old_plain = ports->plain, *old_tls = ports->tls;
    ports->plain = plain;
    ports->tls = tls;
    close_if_unused(ports, old_plain);
    close_if_unused(ports, old_tls);
}

int client_ports_set(struct client_ports *ports, uint16_t plain, uint16_t tls, char *why, size_t why_size)
{
    struct client_port *next_plain = NULL, *next_tls = NULL;
    if (plain != 0 && (next_plain = port_get(ports, plain, "--listen", why, why_size)) == NULL)
        return ERROR_BUSY;
    if (tls != 0 && (next_tls = port_get(ports, tls, "tls-port", why, why_size)) == NULL) {
        close_if_unused(ports, next_plain);
        return ERROR_BUSY;
    }
    exchange(ports, next_plain, next_tls);
    return OK;
}

int client_ports_open(struct client_ports *ports, const char *listen, char *why, size_t why_size)
{
    int status = socket_address_resolve(listen, &ports->host, why, why_size);
    ports->spare_fd = status == OK ? open("/dev/null", O_RDONLY | O_CLOEXEC) : -1;
    return status;
}

void client_ports_pack(struct client_ports *ports)
{
    if (ports->plain != NULL)
        (void)parcel_add(ports->parcel, fcntl(ports->plain->fd, F_DUPFD_CLOEXEC, 0));
    if (ports->tls != NULL)
        (void)parcel_add(ports->parcel, fcntl(ports->tls->fd, F_DUPFD_CLOEXEC, 0));
}

void client_ports_close(struct client_ports *ports)
{
    exchange(ports, NULL, NULL);
    if (ports->spare_fd >= 0)
        close(ports->spare_fd);
    ports->spare_fd = -1;
}
