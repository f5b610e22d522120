/* A connection to a cluster that outlasts its nodes (saga_link.h). */
#include "admin/saga_link.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "admin/addresses.h"
#include "base/error.h"
#include "base/escape.h"
#include "host/real/clock.h"
#include "host/real/socket.h"

enum { PAUSE_MS_MAX = 200 };

int saga_link_fail(struct saga_link *link, int error, const char *format, ...)
{
    char sentence[SAGA_WHY_SIZE]; /* the arguments may include the previous `why` */
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    (void)escape_text(link->why, sizeof link->why, span_string(sentence), "");
    return error;
}

static uint32_t address_count(const char *list)
{
    char address[SAGA_ADDRESS_SIZE];
    uint32_t count = 0;
    while (addresses_next(&list, address, sizeof address))
        count++;
    return count;
}

int saga_link_check(struct saga_link *link)
{
    char address[SAGA_ADDRESS_SIZE], host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    const char *list = link->addresses;
    if (list == NULL || address_count(list) == 0)
        return saga_link_fail(link, ERROR_INVALID, "`addresses` is empty; give at least one node as HOST:PORT");
    while (addresses_next(&list, address, sizeof address))
        if (socket_address_split(address, host, port, link->why, sizeof link->why) != OK)
            return ERROR_INVALID;
    return OK;
}

void saga_link_close(struct saga_link *link)
{
    resp_client_close(link->client);
    link->client = NULL;
}

static bool begins(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

/* ERROR_IO stands for whatever may pass by itself, or at another node. */
static int error_of(const char *text)
{
    static const struct {
        const char *beginning;
        int error;
    } kinds[] = {
        {"TRYAGAIN", ERROR_IO},
        {"CLUSTERDOWN", ERROR_IO},
        {"INDETERMINATE", ERROR_IO},
        {"LOADING", ERROR_IO},
        {"ABORTED", ERROR_IO},
        {"UNBLOCKED", ERROR_IO},
        {"OOM", ERROR_IO},
        {"MOVED", ERROR_IO},
        {"MISCONF", ERROR_IO},
        {"READONLY", ERROR_IO},
        {"MASTERDOWN", ERROR_IO},
        {"ERR max number of clients", ERROR_IO},
        {"NOAUTH", ERROR_PERMISSION},
        {"WRONGPASS", ERROR_PERMISSION},
        {"NOPERM", ERROR_PERMISSION},
        {"DENIED", ERROR_PERMISSION},
        {"ERR ACL", ERROR_PERMISSION},
        {"ERR The user executing the script", ERROR_PERMISSION},
        {"ERR this port", ERROR_PERMISSION},
        {"NOSCRIPT", ERROR_NOT_FOUND},
        {"ERR there is nothing to take", ERROR_BUSY},
        {"SAGAFORMAT", ERROR_VERSION},
    };
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (begins(text, kinds[i].beginning))
            return kinds[i].error;
    return ERROR_CORRUPT;
}

/* A port in cluster mode names the node to ask. An empty host stands for the one that has answered. */
static void follow(struct saga_link *link, const char *moved)
{
    const char *target = strrchr(moved, ' '), *port = strrchr(moved, ':');
    char address[SAGA_ADDRESS_SIZE];
    if (target == NULL || port == NULL || port < target)
        return;
    int size = (int)(port - ++target);
    if (size == 0)
        snprintf(address, sizeof address, "%.*s%s", (int)(strrchr(link->address, ':') - link->address), link->address,
                 port);
    else
        snprintf(address, sizeof address, strchr(target, ':') < port ? "[%.*s]%s" : "%.*s%s", size, target, port);
    memcpy(link->address, address, sizeof address);
    link->redirected = true;
}

static int exchange(struct saga_link *link, int count, const char *const *words, const size_t *sizes,
                    struct resp_value *out)
{
    int status = resp_client_append(link->client, count, words, sizes);
    if (status == OK)
        status = resp_client_flush(link->client);
    if (status == OK)
        status = resp_client_read(link->client, out);
    if (status != OK)
        return saga_link_fail(link, ERROR_IO, "%s does not answer: %s", link->address, error_text(status));
    /* A node that wants no password says so, and serves all the same. */
    if (!resp_value_is_error(out) || begins(out->text, "ERR AUTH"))
        return OK;
    bool lacks_right = begins(out->text, "NOPERM") || begins(out->text, "ERR ACL");
    status = saga_link_fail(link, error_of(out->text), "%s answers: %.400s%s", link->address, out->text,
                            lacks_right ? "; sagas need ~saga:* +@read +@write +@scripting +time" : "");
    if (begins(out->text, "MOVED"))
        follow(link, out->text);
    resp_value_free(out);
    return status;
}

static int log_in(struct saga_link *link)
{
    const char *user = link->reach->user, *password = link->password != NULL ? link->password : "";
    bool named = user != NULL && user[0] != '\0';
    struct resp_value answer = {0};
    if (!named && link->password == NULL)
        return OK;
    int status = exchange(link, 2 + named, (const char *const[]){"AUTH", named ? user : password, password}, NULL,
                          &answer);
    resp_value_free(&answer);
    return status;
}

static int connect_to_next(struct saga_link *link)
{
    while (!link->redirected &&
           (link->untried == NULL || !addresses_next(&link->untried, link->address, sizeof link->address)))
        link->untried = link->addresses;
    link->redirected = false;
    int status = resp_client_connect(&link->client, link->reach, link->address, SAGA_ANSWER_MS, link->why,
                                     sizeof link->why);
    if (status != OK)
        return status == ERROR_PERMISSION ? status : ERROR_IO;
    return log_in(link);
}

int saga_link_ask(struct saga_link *link, int count, const char *const *words, const size_t *sizes,
                  struct resp_value *out)
{
    int64_t deadline_ns = clock_monotone_ns() + (int64_t)link->patience_ms * NS_PER_MS;
    *out = (struct resp_value){.type = '_'};
    for (uint32_t failures = 0;; failures++) {
        int status = link->client != NULL ? OK : connect_to_next(link);
        if (status == OK)
            status = exchange(link, count, words, sizes, out);
        if (status == ERROR_IO || status == ERROR_PERMISSION)
            saga_link_close(link);
        if (status != ERROR_IO)
            return status;
        if (failures >= address_count(link->addresses) && clock_monotone_ns() >= deadline_ns)
            return saga_link_fail(link, status, "no node has served within %u ms; %s", link->patience_ms, link->why);
        (void)poll(NULL, 0, failures < PAUSE_MS_MAX / 10 ? (int)failures * 10 : PAUSE_MS_MAX);
    }
}
