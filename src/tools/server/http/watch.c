/* The journal and the port for HTTP of a running node (watch.h). */
#include "tools/server/http/watch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "tools/server/http/own_names.h"
#include "tools/server/http/pages.h"
#include "host/real/process.h"

enum { SURVEYS_MAX = 4, DIAGRAMS_MAX = 1, DESCRIPTORS_A_SURVEY = 16 };

static const struct {
    const char *path;
    page_writer *write;
    bool is_probe;
} pages[] = {
    {"/livez", page_livez, true},          {"/readyz", page_readyz, true},        {"/can-stop", page_can_stop, true},
    {"/", page_dashboard, false},          {"/overview", page_overview, false},   {"/diagram", page_diagram, false},
    {"/dashboard.css", page_style, false}, {"/dashboard.js", page_script, false}, {"/metrics", page_metrics, false},
};

/* HAProxy's checks ask with OPTIONS and look at the status, so a probe answers that like GET. */
static unsigned write_page(struct page *page)
{
    bool asks_options = page->call->method == HTTP_OPTIONS;
    if (page->call->method != HTTP_GET && page->call->method != HTTP_HEAD && !asks_options)
        return page_refuse(page, HTTP_STATUS_METHOD_NOT_ALLOWED, "nothing can be changed here: use GET");
    if (asks_options && strcmp(page->call->path, "*") == 0)
        return HTTP_STATUS_OK;
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        if (strcmp(pages[i].path, page->call->path) != 0)
            continue;
        if (asks_options && !pages[i].is_probe)
            return HTTP_STATUS_OK;
        page->look = lookout_look(page->watch->lookout);
        unsigned status = pages[i].write(page);
        look_free(&page->look);
        return status;
    }
    return page_refuse(page, HTTP_STATUS_NOT_FOUND,
                       "there are /, /diagram, /overview, /livez, /readyz, /can-stop and /metrics");
}

static void on_request(void *context, const struct http_call *call)
{
    char *body = NULL;
    size_t size = 0;
    struct page page = {context, call, open_memstream(&body, &size), .type = "text/plain; charset=utf-8"};
    if (page.out == NULL)
        return;
    unsigned status = write_page(&page);
    if (fclose(page.out) == 0)
        http_respond(call, (enum llhttp_status)status, page.type, span_of(body, size));
    free(body);
    if (page.held != NULL)
        sem_post(page.held);
}

/* 0, or an errno. */
static int start(struct watch *watch)
{
    return http_server_start(&watch->server, &watch->address, on_request, watch);
}

static int choose_address(struct watch *watch, char *why, size_t why_size)
{
    const struct host_options *options = watch->options;
    const char *host = options->http_host;
    char given[2 * SOCKET_HOST_SIZE_MAX], reason[512];
    if (host != NULL)
        snprintf(given, sizeof given, strchr(host, ':') != NULL && host[0] != '[' ? "[%s]:%u" : "%s:%u", host,
                 options->http_port);
    int status = socket_address_resolve(host != NULL ? given : options->listen, &watch->address, reason, sizeof reason);
    if (status == OK)
        socket_address_set_port(&watch->address, (uint16_t)options->http_port);
    else
        snprintf(why, why_size, "%s: %s", host != NULL ? "--http-host takes a host without a port" : "--listen",
                 reason);
    return status;
}

int watch_check(const struct host_options *options, char *why, size_t why_size)
{
    struct watch watch = {.options = options};
    if (options->http_port == 0)
        return OK;
    int status = own_names_check(options, why, why_size);
    return status == OK && options->http_host != NULL ? choose_address(&watch, why, why_size) : status;
}

int watch_open(struct watch *watch, const struct host_options *options, bool at_once, char *why, size_t why_size)
{
    *watch = (struct watch){.options = options};
    if (options->http_port == 0)
        return OK;
    int status = own_names_check(options, why, why_size);
    if (status == OK)
        status = choose_address(watch, why, why_size);
    if (status != OK)
        return status;
    watch->lookout = lookout_create(options->listen);
    if (watch->lookout == NULL)
        return ERROR_NO_MEMORY;
    process_keep_descriptors(HTTP_CONNECTIONS_MAX + SURVEYS_MAX * DESCRIPTORS_A_SURVEY);
    sem_init(&watch->surveys, 0, SURVEYS_MAX);
    sem_init(&watch->diagrams, 0, DIAGRAMS_MAX);
    if (at_once)
        (void)start(watch); /* the process that this one takes over from may still have the port */
    return OK;
}

int watch_attach(struct watch *watch, struct real_host *host, char *why, size_t why_size)
{
    node_journal_open(&watch->journal, host, watch->lookout != NULL);
    if (watch->lookout == NULL)
        return OK;
    int error = watch->server != NULL ? 0 : start(watch);
    if (error == 0 && lookout_attach(watch->lookout, host))
        return OK;
    char address[SOCKET_ADDRESS_TEXT_SIZE_MAX];
    socket_address_print(&watch->address, address, sizeof address);
    snprintf(why, why_size, "cannot serve HTTP on %s: %s; choose another --http-port or --http-host%s", address,
             strerror(error != 0 ? error : ENOMEM), socket_port_hint(&watch->address, error));
    return ERROR_IO;
}

void watch_detach(struct watch *watch)
{
    node_journal_close(&watch->journal);
    if (watch->lookout != NULL)
        lookout_detach(watch->lookout);
    http_server_stop_accepting(watch->server);
}

void watch_close(struct watch *watch)
{
    http_server_free(watch->server);
    if (watch->lookout != NULL)
        lookout_free(watch->lookout);
}
