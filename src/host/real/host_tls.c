/* A node's settings of TLS from its start on (host_internal.h). CONFIG SET, SIGHUP and a change of their files read
 * them again, and clients' ports, the transport and the other nodes are told.
 *
 * The files are compared once a second by what stat says of them. Unlike a watch by inotify, that follows every kind of
 * symbolic link and works on every file system. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "host/real/socket.h"
#include "host/real/tls/tls_stamp.h"
#include "node/node_ports.h"

enum { LOOK_MS = 900, RETRY_S = 5, HOUR_S = 3600, DAY_S = 24 * HOUR_S, OLD_DAYS = 14 };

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
    return now_s >= settings->expires_s ? "has expired" : now_s < settings->begins_s ? "is not valid yet" : NULL;
}

static bool is_used(const struct real_host *host)
{
    return host->tls->port != 0 || host->tls->cluster != TLS_NO || host_fronts_tls_option(&host->options) != NULL;
}

/* Do the settings have what the TLS ports of the fronts beside RESP need? */
static bool serves_fronts(const struct real_host *host, const struct tls_settings *settings, char *why, size_t why_size)
{
    const char *option = host_fronts_tls_option(&host->options);
    bool authority = settings->texts[TLS_CA_CERT_FILE][0] != '\0' || settings->texts[TLS_CA_CERT_DIR][0] != '\0';
    if (option != NULL && settings->accepting == NULL)
        snprintf(why, why_size, "%s needs tls-cert-file and tls-key-file; `lockstep certificates` makes a set", option);
    else if (option != NULL && !authority && settings->auth_clients != TLS_NO)
        snprintf(why, why_size, "%s needs tls-ca-cert-file, by which clients are checked, or tls-auth-clients no",
                 option);
    else
        return true;
    return false;
}

static enum certificate_age age_of(const struct tls_settings *settings)
{
    int64_t now_s = clock_wall_ns() / NS_PER_S;
    if (now_s >= settings->expires_s)
        return CERTIFICATE_EXPIRED;
    if (now_s < settings->begins_s)
        return CERTIFICATE_EARLY;
    return settings->expires_s - now_s < OLD_DAYS * DAY_S ? CERTIFICATE_OLD : CERTIFICATE_VALID;
}

struct date_text {
    char text[32];
};

static struct date_text date_text(int64_t seconds)
{
    struct date_text date = {"?"};
    struct tm parts;
    if (gmtime_r(&(time_t){seconds}, &parts) != NULL)
        strftime(date.text, sizeof date.text, "%Y-%m-%dT%H:%M:%SZ", &parts);
    return date;
}

/* Logs each change, and repeats a warning every day, or every hour once clients are refused. */
static void tell_age(struct real_host *host, int64_t now_ns)
{
    struct certificate_watch *watch = &host->certificates;
    enum certificate_age age = age_of(host->tls);
    int64_t repeat_ns = (age == CERTIFICATE_OLD ? DAY_S : HOUR_S) * NS_PER_S;
    if (age == watch->told && (age == CERTIFICATE_VALID || now_ns - watch->told_ns < repeat_ns))
        return;
    const char *file = host->tls->texts[TLS_CERT_FILE];
    struct date_text date = date_text(age == CERTIFICATE_EARLY ? host->tls->begins_s : host->tls->expires_s);
    if (age == CERTIFICATE_VALID)
        report(&host->report, REPORT_NOTICE, "the certificate %s is valid until %s", file, date.text);
    else if (age == CERTIFICATE_OLD)
        report(&host->report, REPORT_WARNING, "the certificate %s or its CA expires at %s: renew it before then", file,
               date.text);
    else
        report(
            &host->report, REPORT_WARNING,
            "the certificate %s or its CA %s (%s %s), so others will refuse it: renew it, or set this machine's clock",
            file, untimely(host->tls), age == CERTIFICATE_EARLY ? "it is valid from" : "it was valid until", date.text);
    watch->told = age;
    watch->told_ns = now_ns;
}

int host_tls_read(struct real_host *host, char *why, size_t why_size)
{
    host->tls = tls_settings_read(host->options.tls, port_of(host->options.listen), why, why_size);
    if (host->tls == NULL || !serves_fronts(host, host->tls, why, why_size))
        return ERROR_INVALID;
    tell_age(host, clock_monotone_ns());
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
    host_fronts_secure(host);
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
    if (untimely(next) != NULL && (next->fingerprint != host->tls->fingerprint || untimely(host->tls) == NULL))
        snprintf(why, why_size, "the certificate %s or its CA %s", next->texts[TLS_CERT_FILE], untimely(next));
    else if (opens && host->options.protected_mode && is_remote(host->peer_listen))
        snprintf(why, why_size,
                 "only tls-cluster yes guards %s from other machines; a start with --protected-mode no "
                 "accepts less",
                 host->peer_listen);
    else
        return serves_fronts(host, next, why, why_size);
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
    host->certificates.reload_error[0] = '\0';
    tell_age(host, clock_monotone_ns());
    host_tls_spread(host);
    real_host_wake(host);
    return true;
}

/* `again`: the same files have failed before, so a failure is logged only if its reason is new. */
static void reload(struct real_host *host, bool again)
{
    static const char *const none[TLS_SETTINGS];
    struct certificate_watch *watch = &host->certificates;
    uint64_t stamp = tls_files_stamp(host->tls);
    char why[sizeof watch->reload_error];
    if (change(host, none, why, sizeof why))
        return;
    if (!again || strcmp(why, watch->reload_error) != 0)
        report(&host->report, REPORT_WARNING,
               "node %u keeps the certificates that it has: %s. It reads the files again when they change",
               host->options.id, why);
    snprintf(watch->reload_error, sizeof watch->reload_error, "%s", why);
    watch->tried = stamp;
    watch->retry_ns = clock_monotone_ns() + RETRY_S * NS_PER_S;
}

/* Files are read only when they have stayed the same for two looks, because half of a chain or of a CA file is valid
 * PEM too. A reload that failed is repeated, since its cause may pass by itself: a certificate becomes valid, or a file
 * descriptor becomes free. */
void host_tls_watch(struct real_host *host, int64_t now_ns)
{
    struct certificate_watch *watch = &host->certificates;
    if (host->tls->accepting == NULL || now_ns < watch->look_ns || host->stopping != STOP_NONE)
        return;
    watch->look_ns = now_ns + LOOK_MS * NS_PER_MS;
    uint64_t stamp = tls_files_stamp(host->tls);
    bool failing = watch->reload_error[0] != '\0', again = failing && stamp == watch->tried;
    if (stamp == watch->seen && (again ? now_ns >= watch->retry_ns : failing || stamp != host->tls->stamp))
        reload(host, again);
    watch->seen = stamp;
    tell_age(host, now_ns);
}

static void on_hangup(uv_signal_t *signal, int number)
{
    struct real_host *host = signal->data;
    (void)number;
    if (host->tls->accepting != NULL)
        reload(host, false);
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
    static const char *const words[] = {[CERTIFICATE_VALID] = "valid",
                                        [CERTIFICATE_OLD] = "valid",
                                        [CERTIFICATE_EXPIRED] = "expired",
                                        [CERTIFICATE_EARLY] = "not-yet-valid"};
    const struct real_host *host = context;
    struct transport_links links = transport_links(host->transport);
    const struct tls_lobby *lobby = host->clients != NULL ? clients_lobby(host->clients) : NULL;
    return (struct front_tls_state){.has_certificate = host->tls->accepting != NULL,
                                    .expires_in_s = host->tls->expires_s - clock_wall_ns() / NS_PER_S,
                                    .validity = is_used(host) ? words[age_of(host->tls)] : "unused",
                                    .reload_error = host->certificates.reload_error,
                                    .port = host->tls->port,
                                    .cluster = host->tls->texts[TLS_CLUSTER],
                                    .plain_peers = links.plain,
                                    .encrypted_peers = links.encrypted,
                                    .renewing_peers = links.renewing,
                                    .handshakes = lobby != NULL ? lobby->count : 0,
                                    .failed_handshakes = lobby != NULL ? lobby->failed : 0};
}

const struct front_tls_door host_tls_door = {tls_setting_name, door_get, door_set, door_look};
