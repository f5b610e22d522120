/* The dashboard. It has no rights of its own: it asks all nodes, its own too, as a client that logs in with what the
 * browser gave. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>

#include "base/error.h"
#include "tools/server/http/dashboard_files.h"
#include "tools/watch/overview.h"
#include "tools/server/http/own_names.h"
#include "tools/server/http/pages.h"
#include "tools/server/http/recent_diagram.h"
#include "front/resp/core/front_text.h"
#include "trace/trace_journal.h"

enum { TIMEOUT_MS = 1500, TURN_S = 5, DIAGRAM_SECONDS = 180, DIAGRAM_NICENESS = 5 };

static const char HTML[] = "text/html; charset=utf-8";

/* ---- who may see it ---- */

/* A connection within one machine comes from loopback, or from the very address that it goes to, as through an SSH
 * tunnel that ends at that address. */
static bool comes_from_this_machine(const struct page *page)
{
    int fd = page->call->fd;
    struct socket_address from = {.size = sizeof from.storage}, to = {.size = sizeof to.storage};
    if (getpeername(fd, (struct sockaddr *)&from.storage, &from.size) != 0 ||
        getsockname(fd, (struct sockaddr *)&to.storage, &to.size) != 0)
        return false;
    socket_address_set_port(&from, 0);
    socket_address_set_port(&to, 0);
    return socket_address_is_loopback(&from) || memcmp(&from.storage, &to.storage, from.size) == 0;
}

/* The node sees this process as its client, so what it would hold against the browser is looked at here. */
static const char *objection(const struct page *page)
{
    const struct entrance *entrance = &page->look.entrance;
    bool near = comes_from_this_machine(page);
    if (!own_names_include(page->watch->options, page->call->host))
        return "this node does not know the host name in this address, which could be another site's: use its numeric "
               "address, or start it with that name in --http-names";
    if (entrance->reach.tls && !near)
        return "this node takes clients by TLS only, and its dashboard is not encrypted: reach it from its own machine, through "
               "an SSH tunnel or a proxy that adds TLS, or use `lockstep top`";
    if (entrance->wants_password || entrance->wants_certificate)
        return NULL;
    if (page->watch->options->protected_mode && !near)
        return "this node is in protected mode and has no password, so its dashboard is shown only on its own machine: "
               "set a password, or start it with --protected-mode no";
    return NULL;
}

static unsigned refuse_for(struct page *page, int error, const char *why)
{
    if (error != ERROR_PERMISSION)
        return page_refuse(page, error == ERROR_NOT_FOUND ? HTTP_STATUS_NOT_FOUND : HTTP_STATUS_SERVICE_UNAVAILABLE,
                           why);
    fputs("log in as a user of the server; with requirepass that is `default`\n", page->out);
    return page_refuse(page, HTTP_STATUS_UNAUTHORIZED, why);
}

struct cluster_login page_login(struct page *page, const char *user, const char *password)
{
    struct entrance *entrance = &page->look.entrance;
    entrance->reach.sni = entrance->node_name[0] != '\0' ? entrance->node_name : NULL;
    return (struct cluster_login){&entrance->reach, user, password, TIMEOUT_MS, .from_environment = false};
}

bool page_wait_for_turn(sem_t *turns)
{
    return sem_timedwait(turns, &(struct timespec){.tv_sec = time(NULL) + TURN_S}) == 0;
}

/* Where certificates alone keep strangers out, the node would let the browser in on the strength of its own
 * certificate. So the browser must name a user that has a password. */
static enum cluster_outcome demand_password(struct page *page, struct cluster_login login, char why[CLUSTER_WHY_SIZE])
{
    const struct entrance *entrance = &page->look.entrance;
    if (entrance->wants_password || !entrance->wants_certificate)
        return CLUSTER_OK;
    snprintf(why, CLUSTER_WHY_SIZE,
             "this node knows its clients by certificates, which the dashboard cannot check, so it needs a user with a "
             "password: ACL SETUSER watcher on >PASSWORD +info +lockstep|status +lockstep|probe");
    if (login.user == NULL || login.user[0] == '\0')
        return CLUSTER_DENIED;
    struct cluster_link link;
    struct resp_value answer;
    cluster_link_init(&link, page_login(page, NULL, NULL), entrance->address);
    enum cluster_outcome outcome = cluster_ask(&link, (const char *const[]){"ACL", "GETUSER", login.user, NULL},
                                               &answer);
    cluster_close(&link);
    bool guarded = false;
    for (size_t i = 0; i + 1 < answer.count; i += 2)
        if (answer.items[i].text != NULL && strcmp(answer.items[i].text, "passwords") == 0)
            guarded = answer.items[i + 1].count > 0;
    resp_value_free(&answer);
    if (outcome != CLUSTER_OK)
        memcpy(why, link.why, CLUSTER_WHY_SIZE);
    return outcome != CLUSTER_OK ? outcome : guarded ? CLUSTER_OK : CLUSTER_DENIED;
}

typedef unsigned survey_writer(struct page *page, const struct cluster_login *login, const json_t *nodes);

static unsigned with_survey(struct page *page, survey_writer *write)
{
    if (page_unseen(page) != NULL)
        return page_refuse(page, HTTP_STATUS_SERVICE_UNAVAILABLE, page_unseen(page));
    if (objection(page) != NULL)
        return page_refuse(page, HTTP_STATUS_FORBIDDEN, objection(page));
    if (!page_wait_for_turn(&page->watch->surveys))
        return page_refuse(page, HTTP_STATUS_TOO_MANY_REQUESTS,
                           "too many dashboards ask this node at once: use another");
    char why[CLUSTER_WHY_SIZE];
    struct cluster_login login = page_login(page, page->call->user, page->call->password);
    json_t *nodes = NULL;
    enum cluster_outcome outcome = demand_password(page, login, why);
    if (outcome == CLUSTER_OK)
        outcome = cluster_survey(login, page->look.entrance.address, survey_node, &nodes, why);
    sem_post(&page->watch->surveys);
    unsigned status = outcome == CLUSTER_OK
                          ? write(page, &login, nodes)
                          : refuse_for(page, outcome == CLUSTER_DENIED ? ERROR_PERMISSION : ERROR_IO, why);
    json_decref(nodes);
    return status;
}

/* ---- the pages ---- */

static unsigned write_file(struct page *page, const char *type, const unsigned char *bytes, size_t size)
{
    page->type = type;
    fwrite(bytes, 1, size, page->out);
    return HTTP_STATUS_OK;
}

unsigned page_style(struct page *page)
{
    return write_file(page, "text/css; charset=utf-8", dashboard_style, dashboard_style_size);
}

unsigned page_script(struct page *page)
{
    return write_file(page, "text/javascript; charset=utf-8", dashboard_script, dashboard_script_size);
}

static unsigned write_frame(struct page *page, const struct cluster_login *login, const json_t *nodes)
{
    (void)login, (void)nodes;
    return write_file(page, HTML, dashboard_page, dashboard_page_size);
}

/* It holds no data, but here the browser asks for the password, once for all pages. */
unsigned page_dashboard(struct page *page)
{
    return with_survey(page, write_frame);
}

static unsigned write_overview(struct page *page, const struct cluster_login *login, const json_t *nodes)
{
    (void)login;
    json_t *overview = overview_of(nodes);
    page->type = "application/json";
    json_dumpf(overview, page->out, JSON_COMPACT);
    json_decref(overview);
    return HTTP_STATUS_OK;
}

unsigned page_overview(struct page *page)
{
    return with_survey(page, write_overview);
}

static unsigned write_diagram(struct page *page, const struct cluster_login *login, const json_t *nodes)
{
    const char *group = http_parameter(page->call, "group");
    const char *span = http_parameter(page->call, "seconds");
    char why[CLUSTER_WHY_SIZE];
    uint64_t seconds = DIAGRAM_SECONDS;
    if (span != NULL && (!front_number(span_string(span), &seconds) || seconds == 0 || seconds > JOURNAL_SECONDS_MAX)) {
        snprintf(why, sizeof why, "seconds takes a number from 1 to %d", JOURNAL_SECONDS_MAX);
        return page_refuse(page, HTTP_STATUS_BAD_REQUEST, why);
    }
    if (!page_wait_for_turn(&page->watch->diagrams))
        return page_refuse(page, HTTP_STATUS_TOO_MANY_REQUESTS,
                           "a node draws one diagram at a time: reload in a moment");
    page->held = &page->watch->diagrams;
    (void)setpriority(PRIO_PROCESS, 0, DIAGRAM_NICENESS); /* under Linux, of this thread alone */
    int error = recent_diagram_write(page->out, login, nodes, group != NULL ? group : "default", (uint32_t)seconds,
                                     why);
    if (error != OK)
        return refuse_for(page, error, why);
    page->type = HTML;
    return HTTP_STATUS_OK;
}

unsigned page_diagram(struct page *page)
{
    return with_survey(page, write_diagram);
}
