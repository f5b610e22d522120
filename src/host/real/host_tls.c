/* A node's settings of TLS from its start on (host_internal.h): CONFIG SET and SIGHUP read them anew, and clients'
 * ports, the transport and the other nodes are told. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "host/real/socket.h"
#include "node/node_ports.h"

_Static_assert((int)TLS_SETTINGS <= (int)FRONT_TLS_SETTINGS_MAX, "the front has a place for each");

/* 0: there is no such address. */
static uint16_t port_of(const char *address)
{
    char name[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    return address != NULL && socket_address_fault(address, name, port) == NULL ? (uint16_t)strtoul(port, NULL, 10) : 0;
}

/* NULL: it is valid now. */
static const char *untimely(const struct tls_settings *settings)
{
    int64_t now_s = clock_wall_ns() / NS_PER_S;
    return now_s > settings->expires_s ? "has expired" : now_s < settings->begins_s ? "is not valid yet" : NULL;
}

static void warn_if_untimely(struct real_host *host)
{
    if (untimely(host->tls) != NULL)
        report(&host->report, REPORT_WARNING,
               "the certificate %s or its CA %s, so others will refuse it: renew it, or set this machine's clock",
               host->tls->texts[TLS_CERT_FILE], untimely(host->tls));
}

int host_tls_read(struct real_host *host, char *why, size_t why_size)
{
    host->tls = tls_settings_read(host->options.tls, port_of(host->options.listen), why, why_size);
    if (host->tls == NULL)
        return ERROR_INVALID;
    warn_if_untimely(host);
    return OK;
}

static struct node_ports announced_ports(const struct real_host *host)
{
    const struct tls_settings *settings = host->tls;
    struct node_ports ports = {.tls = settings->port, .plain_closed = settings->port != 0 && settings->plain_port == 0};
    if (settings->port != 0 && settings->announced_port != 0)
        ports.tls = settings->announced_port;
    else if (settings->port != 0 && settings->port == port_of(host->options.listen))
        ports.tls = port_of(host->client_address);
    return ports;
}

void host_tls_spread(struct real_host *host)
{
    struct node_ports ports = announced_ports(host);
    transport_secure(host->transport, host->tls);
    node_set_ports(host->node, ports);
    front_set_ports(host->front, host->tls->plain_port, ports.tls);
}

/* ---- changes ---- */

static bool is_remote(const char *listen)
{
    struct socket_address address;
    char why[256];
    return listen[0] != '\0' &&
           (socket_address_resolve(listen, &address, why, sizeof why) != OK || !socket_address_is_loopback(&address));
}

static bool may_follow(const struct real_host *host, const struct tls_settings *next, char *why, size_t why_size)
{
    bool opens = host->tls->cluster == TLS_YES && next->cluster != TLS_YES;
    if (next->fingerprint != host->tls->fingerprint && untimely(next) != NULL)
        snprintf(why, why_size, "the certificate %s or its CA %s", next->texts[TLS_CERT_FILE], untimely(next));
    else if (opens && host->options.protected_mode && is_remote(host->peer_listen[0]))
        snprintf(why, why_size,
                 "only tls-cluster yes guards %s from other machines; a start with --protected-mode no "
                 "accepts less",
                 host->peer_listen[0]);
    else
        return true;
    return false;
}

/* What is NULL stays. */
static bool change(struct real_host *host, const char *const changes[TLS_SETTINGS], char *why, size_t why_size)
{
    const char *texts[TLS_SETTINGS];
    for (uint32_t i = 0; i < TLS_SETTINGS; i++)
        texts[i] = changes[i] != NULL ? changes[i] : host->tls->texts[i];
    struct tls_settings *next = tls_settings_read(texts, port_of(host->options.listen), why, why_size);
    if (next == NULL || !may_follow(host, next, why, why_size) ||
        (host->clients != NULL && clients_listen(host->clients, next, why, why_size) != OK)) {
        tls_settings_free(next);
        return false;
    }
    report(&host->report, REPORT_NOTICE, "node %u has read its settings of TLS: port %u, tls-port %u, tls-cluster %s%s",
           host->options.id, next->plain_port, next->port, next->texts[TLS_CLUSTER],
           next->fingerprint != host->tls->fingerprint ? ", another certificate" : "");
    tls_settings_free(host->tls);
    host->tls = next;
    warn_if_untimely(host);
    host_tls_spread(host);
    real_host_wake(host);
    return true;
}

static void on_hangup(uv_signal_t *signal, int number)
{
    static const char *const none[TLS_SETTINGS];
    struct real_host *host = signal->data;
    char why[1024];
    (void)number;
    if (host->tls->accepting != NULL && !change(host, none, why, sizeof why))
        report(&host->report, REPORT_WARNING, "node %u keeps the certificates that it has: %s", host->options.id, why);
}

int host_tls_handle_signal(struct real_host *host)
{
    if (uv_signal_init(&host->loop, &host->hangup) != 0)
        return 1;
    host->hangup.data = host;
    return uv_signal_start(&host->hangup, on_hangup, SIGHUP) != 0;
}

void host_tls_close(struct real_host *host)
{
    if (host->hangup.data == NULL)
        return;
    uv_close((uv_handle_t *)&host->hangup, NULL);
    signal(SIGHUP, SIG_IGN); /* libuv leaves it deadly */
}

/* ---- for the front ---- */

static const char *door_get(void *context, uint32_t setting)
{
    const struct real_host *host = context;
    return setting == TLS_KEY_FILE_PASS ? "" : host->tls->texts[setting];
}

static bool door_set(void *context, const char *const *values, char *why, size_t why_size)
{
    if (values[TLS_KEY_FILE_PASS] == NULL)
        return change(context, values, why, why_size);
    snprintf(why, why_size, "tls-key-file-pass is read at the start, from the configuration file or the environment");
    return false;
}

static struct front_tls_state door_look(void *context)
{
    const struct real_host *host = context;
    struct transport_links links = transport_links(host->transport);
    const struct tls_lobby *lobby = host->clients != NULL ? clients_lobby(host->clients) : NULL;
    return (struct front_tls_state){.has_certificate = host->tls->accepting != NULL,
                                    .expires_in_s = host->tls->expires_s - clock_wall_ns() / NS_PER_S,
                                    .port = host->tls->port,
                                    .cluster = host->tls->texts[TLS_CLUSTER],
                                    .plain_peers = links.plain,
                                    .encrypted_peers = links.encrypted,
                                    .renewing_peers = links.renewing,
                                    .handshakes = lobby != NULL ? lobby->count : 0,
                                    .failed_handshakes = lobby != NULL ? lobby->failed : 0};
}

const struct front_tls_door host_tls_door = {tls_setting_name, door_get, door_set, door_look};
