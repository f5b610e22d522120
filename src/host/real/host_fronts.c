/* The fronts of a real node and their ports (host_internal.h). The first is RESP, which host.c makes; the others run
 * where an option gives them a port. */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "access/service_group.h"
#include "base/error.h"
#include "base/heap_system.h"
#include "front/resp/settings/cluster_settings.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "host/real/process.h"
#include "host/real/proxy/proxy_lobby.h"
#include "node/node_ports.h"

/* Address space for each front beside RESP; touched as it is used. */
static const size_t HEAP_BYTES = (size_t)1 << 30;

_Static_assert((int)FRONT_KINDS_MAX + (int)FRONT_SUBJECTS_MAX <= (int)NODE_FRONTS_MAX,
               "the node has room for the ports of all fronts, and for the subjects of one");

/* ---- before anything is written ---- */

enum { LISTEN_SIZE = 300 };

/* As "host:port", of which only the host counts. */
static const char *listen_of(const struct real_host *host, uint32_t place, char out[LISTEN_SIZE])
{
    const char *own = host->options.fronts[place].host;
    if (own == NULL || own[0] == '\0')
        return host->options.listen;
    snprintf(out, LISTEN_SIZE, strchr(own, ':') != NULL && own[0] != '[' ? "[%s]:1" : "%s:1", own);
    return out;
}

static int address_of(const struct real_host *host, uint32_t place, uint32_t port, struct socket_address *out,
                      char *why, size_t why_size)
{
    char room[LISTEN_SIZE];
    const char *listen = listen_of(host, place, room);
    int status = socket_address_resolve(listen, out, why, why_size);
    if (status != OK && listen == room)
        snprintf(why, why_size, "--%s %s: expected an address or a name of this machine, without a port",
                 front_kind_at(place)->host.name, host->options.fronts[place].host);
    socket_address_set_port(out, (uint16_t)port);
    return status;
}

static int port_failed(const struct front_option *option, const struct socket_address *address, const char *transport,
                       char *why, size_t why_size)
{
    int error = errno;
    char text[SOCKET_ADDRESS_TEXT_SIZE_MAX];
    socket_address_print(address, text, sizeof text);
    if (error == EADDRINUSE)
        snprintf(why, why_size, "%s port %u of %s is in use; stop the process that has it, or choose another --%s",
                 transport, socket_address_port(address), text, option->name);
    else
        snprintf(why, why_size, "cannot open the %s port %s: %s; choose another --%s%s", transport, text,
                 strerror(error), option->name, socket_port_hint(address, error));
    return ERROR_BUSY;
}

static bool close_if_open(int fd)
{
    return fd >= 0 && close(fd) == 0;
}

/* Can that port be opened? 0 stands for a closed one. */
static int check_port(const struct real_host *host, uint32_t place, const struct front_option *option, uint32_t port,
                      bool streams, bool datagrams, char *why, size_t why_size)
{
    struct socket_address address;
    if (port == 0)
        return OK;
    int status = address_of(host, place, port, &address, why, why_size);
    if (status == OK && streams && !close_if_open(socket_bind(&address)))
        status = port_failed(option, &address, "TCP", why, why_size);
    if (status == OK && datagrams && !close_if_open(datagram_bind(&address)))
        status = port_failed(option, &address, "UDP", why, why_size);
    return status;
}

static int check_front(const struct real_host *host, uint32_t place, char *why, size_t why_size)
{
    const struct front_kind *kind = front_kind_at(place);
    const struct host_front_options *options = &host->options.fronts[place];
    const char *fault = kind->check(options->values);
    if (fault != NULL) {
        snprintf(why, why_size, "%s", fault);
        return ERROR_INVALID;
    }
    struct proxy_networks proxies;
    if (!proxy_networks_parse(options->proxies, &proxies)) {
        snprintf(why, why_size, "--%s takes up to %d addresses or networks, such as 10.0.0.7,10.1.0.0/16",
                 kind->proxies.name, PROXY_NETWORKS_MAX);
        return ERROR_INVALID;
    }
    if (options->port == options->tls_port) {
        snprintf(why, why_size, "--%s and --%s are both %u; choose another number for one, or leave one out",
                 kind->port.name, kind->tls.port.name, options->port);
        return ERROR_INVALID;
    }
    if (host->only_checks)
        return OK;
    int status = check_port(host, place, &kind->port, options->port, kind->accept != NULL, kind->datagram != NULL, why,
                            why_size);
    return status == OK ? check_port(host, place, &kind->tls.port, options->tls_port, true, false, why, why_size)
                        : status;
}

static bool is_wanted(const struct host_options *options, uint32_t place)
{
    return (options->fronts[place].port != 0 || options->fronts[place].tls_port != 0) && options->listen != NULL;
}

const char *host_fronts_tls_option(const struct host_options *options)
{
    for (uint32_t place = 1; front_kind_at(place) != NULL; place++)
        if (is_wanted(options, place) && options->fronts[place].tls_port != 0)
            return front_kind_at(place)->tls.port.name;
    return NULL;
}

int host_fronts_check(const struct real_host *host, char *why, size_t why_size)
{
    int status = OK;
    for (uint32_t place = 1; status == OK && front_kind_at(place) != NULL; place++)
        if (is_wanted(&host->options, place))
            status = check_front(host, place, why, why_size);
    return status;
}

/* Each front may have three quarters of the descriptors that those before it have left, and RESP has the rest. */
static uint32_t connections_allowed(uint32_t place, uint32_t taken)
{
    uint64_t limit;
    uint32_t all = process_clients_max(UINT32_MAX, &limit), share = all > taken ? (all - taken) / 4 * 3 : 0;
    return front_kind_at(place)->connections_max < share ? front_kind_at(place)->connections_max : share;
}

static uint32_t descriptors_before(const struct host_options *options, uint32_t end)
{
    uint32_t count = 0;
    for (uint32_t place = 1; place < end && front_kind_at(place) != NULL; place++)
        if (is_wanted(options, place))
            count += connections_allowed(place, count) +
                     (front_kind_at(place)->next_inquiry != NULL ? FRONT_INQUIRIES_MAX : 0) +
                     (options->fronts[place].tls_port != 0 ? CLIENTS_GUESTS_MAX : 0) +
                     (options->fronts[place].proxies != NULL ? PROXY_GUESTS_MAX : 0);
    return count;
}

uint32_t host_fronts_descriptors(const struct host_options *options)
{
    return descriptors_before(options, FRONT_KINDS_MAX);
}

/* ---- opening ---- */

static int64_t read_clock(void *context)
{
    (void)context;
    return clock_monotone_ns();
}

static void log_for_front(void *context, const char *sentence)
{
    report(&((struct real_host *)context)->report, REPORT_NOTICE, "%s", sentence);
}

static const struct durations *disk_writes(void *context)
{
    return &real_disk_counters(((struct real_host *)context)->disk)->writes;
}

static uint64_t resident_bytes(void *context)
{
    struct front_process process;
    (void)context;
    process_look(&process);
    return process.resident_bytes;
}

/* A port on all addresses is also on the one that the node tells anyway. */
static void tell_host(struct real_host *host, const struct front_kind *kind, const struct socket_address *address)
{
    const struct sockaddr_in *four = (const struct sockaddr_in *)&address->storage;
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)&address->storage;
    if (address->storage.ss_family == AF_INET && four->sin_addr.s_addr != INADDR_ANY)
        node_set_front_host(host->node, kind->name, span_of(&four->sin_addr, sizeof four->sin_addr));
    else if (address->storage.ss_family == AF_INET6 && !IN6_IS_ADDR_UNSPECIFIED(&six->sin6_addr))
        node_set_front_host(host->node, kind->name, span_of(&six->sin6_addr, sizeof six->sin6_addr));
}

static int open_ports(struct real_host *host, uint32_t place, char *why, size_t why_size)
{
    struct open_front front = host->fronts[host->front_count - 1];
    struct front_sockets *ports = &host->sockets[host->front_count - 1];
    const struct users *guard = host_guard(host);
    uint16_t plain = (uint16_t)host->options.fronts[place].port, tls = (uint16_t)host->options.fronts[place].tls_port;
    struct socket_address address, tls_address;
    char room[LISTEN_SIZE];
    const char *listen = listen_of(host, place, room);
    int status = address_of(host, place, plain, &address, why, why_size);
    if (status == OK && front.kind->accept != NULL) {
        status = clients_create(&ports->clients, &host->loop, host->node, front, &host->report, listen, guard, why,
                                why_size);
        if (status == OK)
            clients_share_limits(ports->clients, front_users(host->front),
                                 connections_allowed(place, descriptors_before(&host->options, place)));
        if (status == OK)
            clients_expect_proxies(ports->clients, host->options.fronts[place].proxies);
        tls_address = address;
        socket_address_set_port(&tls_address, tls);
        if (status == OK && client_ports_set(clients_ports(ports->clients), plain, 0, why, why_size) != OK)
            status = port_failed(&front.kind->port, &address, "TCP", why, why_size);
        if (status == OK && client_ports_set(clients_ports(ports->clients), plain, tls, why, why_size) != OK)
            status = port_failed(&front.kind->tls.port, &tls_address, "TCP", why, why_size);
    }
    if (status == OK && plain != 0 && front.kind->datagram != NULL &&
        (ports->datagrams = datagram_open(&host->loop, &address, front, guard)) == NULL)
        status = port_failed(&front.kind->port, &address, "UDP", why, why_size);
    node_set_front_ports(host->node, front.kind->name, plain, tls);
    if (status == OK && listen == room && front.kind->lists_nodes)
        tell_host(host, front.kind, &address);
    struct span subjects[FRONT_SUBJECTS_MAX];
    for (uint32_t i = front.kind->subjects != NULL ? front.kind->subjects(front.state, subjects) : 0; i-- > 0;)
        node_set_front_subject(host->node, front.kind->name, subjects[i]);
    return status;
}

/* Whichever front asks first creates the group, so all that use it must ask for the same protocol. */
const char *host_fronts_protocol(const struct real_host *host, const char *group)
{
    const struct front_kind *other;
    for (uint32_t place = 1; group != NULL && (other = front_kind_at(place)) != NULL; place++) {
        if (other->group == NULL || strcmp(other->group, group) != 0)
            continue;
        for (uint32_t i = 0; i < front_kind_option_count(other); i++) {
            const char *value = host->options.fronts[place].values[i]; /* unchecked if that front does not run */
            if (value != NULL && strcmp(other->options[i].name + strlen(other->name), "-protocol") == 0)
                return service_group_takes_protocol(value) ? value : NULL;
        }
    }
    return NULL;
}

static int open_front(struct real_host *host, uint32_t place, char *why, size_t why_size)
{
    const struct front_kind *kind = front_kind_at(place);
    struct heap *heap = host_make_sparse_heap(HEAP_BYTES);
    struct front_setup setup = {.access = {.heap = heap,
                                           .node = host->node,
                                           .door = front_kind_door(place),
                                           .users = front_users(host->front),
                                           .now_ns = clock_monotone_ns(),
                                           .clock_ns = read_clock},
                                .values = host->options.fronts[place].values,
                                .shared_protocol = host_fronts_protocol(host, kind->group),
                                .etcd_history = cluster_settings_etcd_history(host->front),
                                .surroundings = {host, log_for_front, disk_writes, resident_bytes}};
    if (getrandom(setup.secret, sizeof setup.secret, 0) != (ssize_t)sizeof setup.secret) {
        heap_destroy_system(heap);
        snprintf(why, why_size, "the system gives no random bytes for the front of --%s", kind->port.name);
        return ERROR_IO;
    }
    void *state = heap != NULL ? kind->create(&setup) : NULL;
    if (state == NULL) {
        heap_destroy_system(heap);
        snprintf(why, why_size, "there is no memory for the front of --%s", kind->port.name);
        return ERROR_NO_MEMORY;
    }
    host->sockets[host->front_count].heap = heap;
    host->fronts[host->front_count++] = (struct open_front){kind, state};
    return open_ports(host, place, why, why_size);
}

int host_fronts_open(struct real_host *host, char *why, size_t why_size)
{
    int status = OK;
    for (uint32_t place = 1; status == OK && front_kind_at(place) != NULL; place++)
        if (is_wanted(&host->options, place))
            status = open_front(host, place, why, why_size);
    return status;
}

void host_fronts_secure(struct real_host *host)
{
    for (uint32_t i = 1; i < host->front_count; i++)
        if (host->sockets[i].clients != NULL)
            clients_secure(host->sockets[i].clients, host->tls);
}

bool host_front_name_is_taken(const struct real_host *host, const struct front_kind *kind)
{
    if (kind->group == NULL)
        return false;
    const struct directory_group *listed = directory_find(node_directory(host->node), span_string(kind->group));
    return listed != NULL && strcmp(listed->service, kind->service) != 0;
}

/* ---- turns ---- */

void host_fronts_receive(struct real_host *host)
{
    for (uint32_t i = 0; i < host->front_count; i++)
        clients_receive(host->sockets[i].clients);
}

uint32_t host_fronts_flush(struct real_host *host)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->front_count; i++) {
        if (host->sockets[i].datagrams != NULL)
            count += datagram_inquire(host->sockets[i].datagrams);
        if (host->fronts[i].kind->accept != NULL)
            count += clients_flush(host->sockets[i].clients, host->fronts[i]);
        if (host->sockets[i].datagrams != NULL)
            count += datagram_flush(host->sockets[i].datagrams);
    }
    return count;
}

/* ---- the end ---- */

void host_fronts_stop(struct real_host *host)
{
    for (struct front_sockets *at = host->sockets; at < host->sockets + host->front_count; at++) {
        if (at->clients != NULL)
            clients_stop(at->clients);
        if (at->datagrams != NULL)
            datagram_stop(at->datagrams);
    }
    for (const struct open_front *at = host->fronts; at < host->fronts + host->front_count; at++)
        if (at->kind->stop != NULL)
            at->kind->stop(at->state);
}

bool host_fronts_are_stopping(const struct real_host *host)
{
    for (const struct open_front *at = host->fronts; at < host->fronts + host->front_count; at++)
        if (at->kind->is_stopping != NULL && at->kind->is_stopping(at->state))
            return true;
    return false;
}

bool host_fronts_have_unsent(const struct real_host *host)
{
    for (uint32_t i = 0; i < host->front_count; i++)
        if (host->sockets[i].clients != NULL && clients_unsent(host->sockets[i].clients, host->hands_over) > 0)
            return true;
    return false;
}

void host_fronts_close_ports(struct real_host *host)
{
    for (struct front_sockets *at = host->sockets; at < host->sockets + host->front_count; at++) {
        if (at->clients != NULL)
            clients_close(at->clients);
        if (at->datagrams != NULL)
            datagram_close(at->datagrams);
    }
}

/* The first goes last, since the others read its users. */
void host_fronts_destroy(struct real_host *host)
{
    for (uint32_t i = host->front_count; i-- > 0;)
        host->fronts[i].kind->destroy(host->fronts[i].state);
}

void host_fronts_free(struct real_host *host)
{
    for (struct front_sockets *at = host->sockets; at < host->sockets + host->front_count; at++) {
        if (at->clients != NULL)
            clients_free(at->clients);
        heap_destroy_system(at->heap);
    }
}
