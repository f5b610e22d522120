/* A connection to a cluster that outlasts its nodes (saga_link.h). */
#include "admin/saga_link.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>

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

int saga_link_init(struct saga_link *link, const char *addresses, struct reach *reach, const char *password,
                   uint32_t patience_ms)
{
    char address[CLUSTER_ADDRESS_SIZE], host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    uint32_t count = 0;
    for (const char *list = addresses; list != NULL && addresses_next(&list, address, sizeof address); count++)
        if (socket_address_split(address, host, port, link->why, sizeof link->why) != OK)
            return ERROR_INVALID;
    if (count == 0)
        return saga_link_fail(link, ERROR_INVALID, "`addresses` is empty; give at least one node as HOST:PORT");
    failover_init(&link->nodes, (struct cluster_login){reach, reach->user, password, .timeout_ms = SAGA_ANSWER_MS},
                  addresses);
    link->patience_ms = patience_ms;
    return OK;
}

void saga_link_close(struct saga_link *link)
{
    cluster_close(&link->nodes.link);
}

/* ERROR_IO stands for whatever may pass by itself, or at another node. */
static int error_of(const struct cluster_link *link, enum cluster_outcome outcome)
{
    static const struct {
        const char *beginning;
        int error;
    } kinds[] = {
        {"ABORTED", ERROR_IO},
        {"UNBLOCKED", ERROR_IO},
        {"OOM", ERROR_IO},
        {"MOVED", ERROR_IO},
        {"MISCONF", ERROR_IO},
        {"READONLY", ERROR_IO},
        {"MASTERDOWN", ERROR_IO},
        {"ERR max number of clients", ERROR_IO},
        {"DENIED", ERROR_PERMISSION},
        {"ERR ACL", ERROR_PERMISSION},
        {"ERR The user executing the script", ERROR_PERMISSION},
        {"ERR this port", ERROR_PERMISSION},
        {"NOSCRIPT", ERROR_NOT_FOUND},
        {"ERR there is nothing to take", ERROR_BUSY},
        {"SAGAFORMAT", ERROR_VERSION},
    };
    if (outcome == CLUSTER_DENIED || outcome == CLUSTER_BAD_TLS)
        return ERROR_PERMISSION;
    if (cluster_may_pass(outcome) || outcome == CLUSTER_BAD_ADDRESS) /* the name may resolve later */
        return ERROR_IO;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (cluster_error_is(link, kinds[i].beginning))
            return kinds[i].error;
    return ERROR_CORRUPT;
}

static int note_failure(struct saga_link *link, enum cluster_outcome outcome)
{
    const struct cluster_link *asked = &link->nodes.link;
    if (asked->error[0] == '\0')
        return saga_link_fail(link, error_of(asked, outcome), "%s", asked->why);
    bool lacks_right = cluster_error_is(asked, "NOPERM") || cluster_error_is(asked, "ERR ACL");
    return saga_link_fail(link, error_of(asked, outcome), "%s answers: %.400s%s", asked->address, asked->error,
                          lacks_right ? "; sagas need ~saga:* +@read +@write +@scripting +time" : "");
}

int saga_link_ask(struct saga_link *link, const char *const *words, const size_t *sizes, struct resp_value *out)
{
    int64_t deadline_ns = clock_monotone_ns() + (int64_t)link->patience_ms * NS_PER_MS;
    for (uint32_t failures = 0;; failures++) {
        enum cluster_outcome outcome = failover_ask(&link->nodes, words, sizes, out);
        int status = outcome == CLUSTER_OK ? OK : note_failure(link, outcome);
        if (status == ERROR_IO || status == ERROR_PERMISSION) {
            saga_link_close(link);
            failover_move_on(&link->nodes);
        }
        if (status != ERROR_IO)
            return status;
        if (failures >= link->nodes.count && clock_monotone_ns() >= deadline_ns)
            return saga_link_fail(link, status, "no node has served within %u ms; %s", link->patience_ms, link->why);
        (void)poll(NULL, 0, failures < PAUSE_MS_MAX / 10 ? (int)failures * 10 : PAUSE_MS_MAX);
    }
}
