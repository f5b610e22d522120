/* Talks to one node of a cluster (cluster_link.h). */
#include "admin/cluster_link.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"

static const char *variable_with_password(void)
{
    const char *password = getenv("REDISCLI_AUTH");
    return password != NULL && password[0] != '\0' ? "REDISCLI_AUTH" : "LOCKSTEP_REQUIREPASS";
}

static const char *password_of_process(void)
{
    const char *password = getenv(variable_with_password());
    return password != NULL && password[0] != '\0' ? password : NULL;
}

struct cluster_login cluster_login_of_process(int timeout_ms)
{
    struct reach *reach = reach_of_process();
    return (struct cluster_login){reach, reach->user, password_of_process(), timeout_ms, .from_environment = true};
}

void cluster_link_init(struct cluster_link *link, struct cluster_login login, const char *address)
{
    *link = (struct cluster_link){.login = login};
    snprintf(link->address, sizeof link->address, "%s", address);
}

void cluster_close(struct cluster_link *link)
{
    resp_client_close(link->client);
    link->client = NULL;
}

/* ---- failures ---- */

/* Texts from a server end up on terminals and in JSON. */
static void make_printable(char *text)
{
    for (; *text != '\0'; text++)
        if (*text < ' ' || *text > '~')
            *text = '?';
}

enum cluster_outcome cluster_fail(struct cluster_link *link, enum cluster_outcome outcome, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(link->why, sizeof link->why, format, arguments);
    va_end(arguments);
    make_printable(link->why);
    return outcome;
}

bool cluster_error_is(const struct cluster_link *link, const char *beginning)
{
    return strncmp(link->error, beginning, strlen(beginning)) == 0;
}

static enum cluster_outcome outcome_of_error(const struct cluster_link *link)
{
    static const struct {
        const char *beginning;
        enum cluster_outcome outcome;
    } kinds[] = {
        {"TRYAGAIN", CLUSTER_BUSY},       {"CLUSTERDOWN", CLUSTER_BUSY},
        {"INDETERMINATE", CLUSTER_BUSY},  {"LOADING", CLUSTER_BUSY},
        {"NOAUTH", CLUSTER_DENIED},       {"WRONGPASS", CLUSTER_DENIED},
        {"NOPERM", CLUSTER_DENIED},       {"ERR this port takes TLS only", CLUSTER_BAD_TLS},
        {"ERR unknown", CLUSTER_UNKNOWN},
    };
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (cluster_error_is(link, kinds[i].beginning))
            return kinds[i].outcome;
    return CLUSTER_REFUSED;
}

enum cluster_outcome cluster_judge(struct cluster_link *link, const struct resp_value *answer)
{
    link->error[0] = '\0';
    if (!resp_value_is_error(answer))
        return CLUSTER_OK;
    snprintf(link->error, sizeof link->error, "%s", answer->text);
    make_printable(link->error);
    enum cluster_outcome outcome = outcome_of_error(link);
    const char *advice = "";
    if (outcome == CLUSTER_BAD_TLS)
        return cluster_fail(link, outcome, "%s takes TLS only; set LOCKSTEP_CLI_TLS=yes", link->address);
    if (outcome == CLUSTER_UNKNOWN)
        advice = "; it is not lockstep, or needs an upgrade";
    else if (link->login.from_environment && cluster_error_is(link, "NOAUTH"))
        advice = " Put the password into REDISCLI_AUTH, and a user into LOCKSTEP_CLI_USER.";
    return cluster_fail(link, outcome, "%.100s answers: %.320s%s", link->address, link->error, advice);
}

/* ---- asking ---- */

static int command(struct resp_client *client, int count, const char *const *words, const size_t *sizes,
                   struct resp_value *out)
{
    if (sizes == NULL)
        return resp_client_command(client, count, words, out);
    int status = resp_client_append(client, count, words, sizes);
    if (status == OK)
        status = resp_client_flush(client);
    return status == OK ? resp_client_read(client, out) : status;
}

enum cluster_outcome cluster_break_off(struct cluster_link *link, int status)
{
    link->error[0] = '\0';
    resp_client_explain(link->client, link->address, status, link->why, sizeof link->why);
    cluster_close(link);
    make_printable(link->why);
    return status == ERROR_TIMEOUT ? CLUSTER_TIMEOUT : CLUSTER_UNREACHABLE;
}

static enum cluster_outcome exchange(struct cluster_link *link, const char *const *words, const size_t *sizes,
                                     struct resp_value *out)
{
    int count = 0;
    while (words[count] != NULL)
        count++;
    int status = command(link->client, count, words, sizes, out);
    if (status != OK)
        return cluster_break_off(link, status);
    enum cluster_outcome outcome = cluster_judge(link, out);
    if (outcome != CLUSTER_OK)
        resp_value_free(out);
    return outcome;
}

static enum cluster_outcome log_in(struct cluster_link *link)
{
    const struct cluster_login *login = &link->login;
    bool named = login->user != NULL && login->user[0] != '\0';
    if (!named && login->password == NULL)
        return CLUSTER_OK;
    const char *password = login->password != NULL ? login->password : "";
    const char *const words[] = {"AUTH", named ? login->user : password, named ? password : NULL, NULL};
    struct resp_value answer;
    enum cluster_outcome outcome = exchange(link, words, NULL, &answer);
    resp_value_free(&answer);
    /* The first wants no password. The second knows no users yet, and gives its status to anyone. */
    if (cluster_error_is(link, "ERR AUTH") || cluster_error_is(link, "CLUSTERDOWN") ||
        cluster_error_is(link, "LOADING") || outcome == CLUSTER_UNKNOWN)
        return CLUSTER_OK;
    if (!login->from_environment || !cluster_error_is(link, "WRONGPASS"))
        return outcome;
    if (login->password == NULL)
        return cluster_fail(link, outcome, "%s has no enabled user %s without a password; put it into REDISCLI_AUTH",
                            link->address, login->user);
    if (named)
        return cluster_fail(link, outcome, "%s has no enabled user %s with the password in %s", link->address,
                            login->user, variable_with_password());
    return cluster_fail(
        link, outcome,
        "%s has another password than REDISCLI_AUTH or LOCKSTEP_REQUIREPASS says, or its user default is off; "
        "LOCKSTEP_CLI_USER names another user",
        link->address);
}

enum cluster_outcome cluster_open(struct cluster_link *link)
{
    if (link->client != NULL)
        return CLUSTER_OK;
    link->error[0] = '\0';
    int status = resp_client_connect(&link->client, link->login.reach, link->address, link->login.timeout_ms, link->why,
                                     sizeof link->why);
    if (status != OK) {
        make_printable(link->why);
        return status == ERROR_PERMISSION ? CLUSTER_BAD_TLS
               : status == ERROR_INVALID  ? CLUSTER_BAD_ADDRESS
                                          : CLUSTER_UNREACHABLE;
    }
    enum cluster_outcome outcome = log_in(link);
    if (outcome != CLUSTER_OK)
        cluster_close(link);
    return outcome;
}

enum cluster_outcome cluster_ask(struct cluster_link *link, const char *const *words, struct resp_value *out)
{
    return cluster_ask_sized(link, words, NULL, out);
}

enum cluster_outcome cluster_ask_sized(struct cluster_link *link, const char *const *words, const size_t *sizes,
                                       struct resp_value *out)
{
    *out = (struct resp_value){.type = '_'};
    enum cluster_outcome outcome = cluster_open(link);
    return outcome == CLUSTER_OK ? exchange(link, words, sizes, out) : outcome;
}

void cluster_slots_address(const char *asked, const struct resp_value *node, char *out, size_t size)
{
    const char *host = node->items[0].text;
    long long port = node->items[1].integer;
    if (host == NULL || host[0] == '\0' || strcmp(host, "?") == 0)
        snprintf(out, size, "%.*s:%lld", (int)(strrchr(asked, ':') - asked), asked, port);
    else
        snprintf(out, size, strchr(host, ':') != NULL ? "[%s]:%lld" : "%s:%lld", host, port);
}
