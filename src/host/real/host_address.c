/* At which addresses a node is reached (host_internal.h).
 *
 * Others dial what --peers says, so without --peer-listen the node listens on the port of its own entry there. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/host_internal.h"
#include "host/real/socket.h"

enum {
    PORT_MAX = 65535,
    PEER_PORT_OFFSET = 10000,
    /* Ports that Linux gives to outgoing connections, unless it is told otherwise: one of these may be taken while its
     * node is down. */
    GIVEN_OUT_FIRST = 32768,
    GIVEN_OUT_LAST = 60999,
};

int real_host_peer_port(int client_port)
{
    int port = client_port + PEER_PORT_OFFSET;
    if (port > PORT_MAX)
        port = client_port - PEER_PORT_OFFSET;
    while (port >= GIVEN_OUT_FIRST && port <= GIVEN_OUT_LAST)
        port -= port > client_port ? 2 * PEER_PORT_OFFSET : PEER_PORT_OFFSET;
    return port;
}

/* As this machine is set up. */
static bool is_given_out(int port)
{
    int first = GIVEN_OUT_FIRST, last = GIVEN_OUT_LAST;
    FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
    if (file != NULL && fscanf(file, "%d %d", &first, &last) != 2) {
        first = GIVEN_OUT_FIRST;
        last = GIVEN_OUT_LAST;
    }
    if (file != NULL)
        fclose(file);
    return port >= first && port <= last;
}

/* A taken port is found out before the directory gets an identity: else a new node that fails here would have to be
 * told to forget what it was. */
static int check_port(const struct real_host *host, const struct socket_address *where, const char *option, char *why,
                      size_t why_size)
{
    if (host->only_checks)
        return OK;
    int probe = parcel_port(host->options.parcel, where, socket_bind), port = socket_address_port(where);
    if (probe < 0 && errno == EADDRINUSE) {
        char text[SOCKET_ADDRESS_TEXT_SIZE_MAX];
        socket_address_print(where, text, sizeof text);
        snprintf(why, why_size, "port %d of %s is in use; stop the process that has it, or choose another %s%s", port,
                 text, option,
                 is_given_out(port)
                     ? ", below those that the system gives to outgoing connections (ip_local_port_range), "
                       "as it does with this one"
                     : "");
        return ERROR_BUSY;
    }
    if (probe >= 0)
        close(probe);
    return OK; /* what else may be wrong is told when the port is opened to stay */
}

static int check_client_ports(const struct real_host *host, struct socket_address where, char *why, size_t why_size)
{
    const struct tls_settings *tls = host->tls;
    int status = tls->plain_port != 0 ? check_port(host, &where, "--listen", why, why_size) : OK;
    socket_address_set_port(&where, tls->port);
    if (status == OK && tls->port != 0)
        status = check_port(host, &where, "tls-port", why, why_size);
    uint32_t cluster_port = host->options.cluster_port;
    if (status != OK || cluster_port == 0)
        return status;
    if (cluster_port == tls->plain_port || cluster_port == tls->port) {
        snprintf(why, why_size,
                 "--cluster-client-port %u is the port of %s too; choose another, or put that one into cluster mode "
                 "with --client-mode cluster",
                 cluster_port, cluster_port == tls->port ? "--tls-port" : "--listen");
        return ERROR_INVALID;
    }
    socket_address_set_port(&where, (uint16_t)cluster_port);
    return check_port(host, &where, "--cluster-client-port", why, why_size);
}

/* With certificates and no password, the plain port serves this machine alone (clients.c). */
static bool is_guarded(const struct real_host *host, bool clients)
{
    if (!clients)
        return host->tls->cluster == TLS_YES;
    if (host->options.more_hosts != NULL)
        return true; /* As in Redis, the node starts, and refuses other machines for as long as it has no password. */
    return (host_has_password(&host->options) || host_names_users(&host->options)) ||
           (host->tls->port != 0 && host->tls->auth_clients != TLS_NO);
}

static int check_address(const struct real_host *host, const char *address, const char *option, char *why,
                         size_t why_size)
{
    struct socket_address where;
    char sentence[512];
    int status = socket_address_resolve(address, &where, sentence, sizeof sentence);
    if (status != OK) {
        snprintf(why, why_size, "%s: %s", option, sentence);
        return status;
    }
    bool clients = strcmp(option, "--listen") == 0, guarded = is_guarded(host, clients);
    where.v6_only = clients && host->options.more_hosts != NULL;
    if (!host->options.protected_mode || guarded || socket_address_is_loopback(&where))
        return clients ? check_client_ports(host, where, why, why_size)
                       : check_port(host, &where, option, why, why_size);
    snprintf(
        why, why_size,
        "%s %s is reachable from other machines, and connections are neither encrypted nor authenticated: whoever "
        "reaches it can read and change all data. Use a loopback address, %sor accept that with --protected-mode no",
        option, address, clients ? "set a password (--requirepass), " : "demand certificates (tls-cluster yes), ");
    return ERROR_PERMISSION;
}

static void print(char *out, size_t size, const char *host, int port)
{
    snprintf(out, size, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host, port);
}

/* Takes an address for the one at which clients find this node, so port 0 is none. */
static int read_client_address(struct real_host *host, const char *text, const char *option,
                               char name[SOCKET_HOST_SIZE_MAX], int *port, char *why, size_t why_size)
{
    char digits[SOCKET_PORT_SIZE_MAX];
    const char *fault = socket_address_fault(text, name, digits);
    *port = fault == NULL ? (int)strtol(digits, NULL, 10) : 0;
    if (fault == NULL && *port == 0)
        fault = "nobody would find port 0";
    if (fault == NULL) {
        print(host->client_address, sizeof host->client_address, name, *port);
        return OK;
    }
    snprintf(why, why_size, "%s '%.200s' is not an address, since %s: expected host:port, for example 127.0.0.1:7001",
             option, text, fault);
    return ERROR_INVALID;
}

/* The port that --peers gives this node; 0: it has no entry. */
static int port_in_peers(const struct real_host *host, const char **address)
{
    char name[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    for (uint32_t i = 0; i < host->members.count; i++) {
        *address = host->members.addresses[i];
        if (host->members.nodes[i] == host->options.id && socket_address_fault(*address, name, port) == NULL)
            return (int)strtol(port, NULL, 10);
    }
    return 0;
}

/* Without --peer-listen: beside the clients' address. */
static int choose_peer_listen(struct real_host *host, const char *name, int client_port, char *why, size_t why_size)
{
    const char *entry = "";
    int in_peers = port_in_peers(host, &entry), port = in_peers != 0 ? in_peers : real_host_peer_port(client_port);
    print(host->peer_listen, sizeof host->peer_listen, name, port);
    if (port != client_port)
        return check_address(host, host->peer_listen, "--peer-listen", why, why_size);
    snprintf(why, why_size,
             "--peers gives this node the address %s, whose port is that of --listen, for clients: name another one "
             "there, for the other nodes. If something forwards from that address, give its target in --peer-listen",
             entry);
    return ERROR_BUSY;
}

/* 0: it has none for clients. */
static int client_port_of(const struct host_options *options, char name[SOCKET_HOST_SIZE_MAX])
{
    char digits[SOCKET_PORT_SIZE_MAX];
    bool has = options->listen != NULL && socket_address_fault(options->listen, name, digits) == NULL;
    return has ? (int)strtol(digits, NULL, 10) : 0;
}

/* Where it listens for nodes, or would. */
static void note_peer_address(struct real_host *host)
{
    char name[SOCKET_HOST_SIZE_MAX], usual[sizeof host->peer_listen] = "";
    int port = client_port_of(&host->options, name);
    if (port != 0)
        print(usual, sizeof usual, name, real_host_peer_port(port));
    const char *const choices[] = {usual, host->options.peer_listen, host->peer_listen,
                                   members_address(&host->named, host->options.id)};
    for (size_t i = 0; i < sizeof choices / sizeof choices[0]; i++)
        if (choices[i] != NULL && choices[i][0] != '\0')
            memmove(host->peer_address, choices[i], strnlen(choices[i], sizeof host->peer_address - 2) + 1);
    members_address_narrow(host->peer_address, sizeof host->peer_address, host->client_address);
}

int host_choose_peer_listen(struct real_host *host, char *why, size_t why_size)
{
    const char *given = host->options.peer_listen;
    char name[SOCKET_HOST_SIZE_MAX];
    int port = client_port_of(&host->options, name), status = ERROR_INVALID;
    if (given != NULL && given[0] != '\0') {
        snprintf(host->peer_listen, sizeof host->peer_listen, "%s", given);
        status = check_address(host, given, "--peer-listen", why, why_size);
    } else if (port != 0) {
        status = choose_peer_listen(host, name, port, why, why_size);
    } else {
        snprintf(why, why_size, "a node with peers needs --peer-listen, the address that they connect to");
    }
    note_peer_address(host);
    return status;
}

static int read_more_hosts(struct real_host *host, char *why, size_t why_size)
{
    host->more_host_count = 0;
    for (const char *at = host->options.more_hosts;
         at != NULL && *at != '\0' && host->more_host_count < CLIENT_HOSTS_MAX;) {
        struct client_host *more = &host->more_hosts[host->more_host_count];
        char name[SOCKET_HOST_SIZE_MAX], address[SOCKET_HOST_SIZE_MAX + 16], sentence[512];
        more->optional = *at == '-';
        at += more->optional;
        size_t size = strcspn(at, " ");
        snprintf(name, sizeof name, "%.*s", (int)size, at);
        at += size + (at[size] == ' ');
        print(address, sizeof address, name, 0);
        int status = socket_address_resolve(address, &more->address, sentence, sizeof sentence);
        if (status != OK && !more->optional) {
            snprintf(why, why_size, "bind: %s", sentence);
            return status;
        }
        more->address.v6_only = true;
        host->more_host_count += status == OK;
    }
    return OK;
}

int host_choose_addresses(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    char name[SOCKET_HOST_SIZE_MAX];
    int port = 0, status = OK;
    if (options->listen != NULL) {
        status = read_client_address(host, options->listen, "--listen", name, &port, why, why_size);
        if (status == OK)
            status = check_address(host, options->listen, "--listen", why, why_size);
        if (status == OK)
            status = read_more_hosts(host, why, why_size);
    }
    if (status == OK && options->advertise != NULL && options->advertise[0] != '\0') {
        char elsewhere[SOCKET_HOST_SIZE_MAX];
        int port_elsewhere;
        status = read_client_address(host, options->advertise, "--advertise", elsewhere, &port_elsewhere, why,
                                     why_size);
    }
    if (!options->gateway && !host->joins && host->members.count == 1 && host->members.addresses[0][0] != '\0')
        report(&host->report, REPORT_WARNING,
               "--peers lists node %u alone, so it is a cluster of one: if there are others, all of "
               "them belong into every node's --peers",
               options->id);
    bool dialled = !options->gateway && (host->joins || host->members.count > 1 || host->client_count > 0);
    bool given = options->peer_listen != NULL && options->peer_listen[0] != '\0';
    if (status == OK && given)
        status = check_address(host, options->peer_listen, "--peer-listen", why, why_size);
    note_peer_address(host);
    return status == OK && dialled ? host_choose_peer_listen(host, why, why_size) : status;
}
