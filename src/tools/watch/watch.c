/* The server of HTTP (watch.h). Each connection has a thread, so a page may wait for other nodes. */
#include "tools/watch/watch.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/error.h"
#include "tools/watch/pages.h"
#include "host/real/acceptor.h"
#include "host/real/process.h"
#include "host/real/thread.h"

enum { CONNECTIONS_MAX = 64, CONNECTIONS_OF_ONE_MAX = 32, IDLE_S = 10, STACK_BYTES = 1 << 20 };
enum { SURVEYS_MAX = 4, DIAGRAMS_MAX = 1, DESCRIPTORS_A_SURVEY = 16 };

static const struct {
    const char *path;
    page_writer *write;
} pages[] = {
    {"/livez", page_livez},         {"/readyz", page_readyz},       {"/metrics", page_metrics},
    {"/", page_dashboard},          {"/overview", page_overview},   {"/diagram", page_diagram},
    {"/dashboard.css", page_style}, {"/dashboard.js", page_script}, {"/can-stop", page_can_stop},
};

static unsigned write_page(struct page *page, const char *method, const char *path)
{
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return page_refuse(page, MHD_HTTP_METHOD_NOT_ALLOWED, "nothing can be changed here: use GET");
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        if (strcmp(pages[i].path, path) != 0)
            continue;
        page->look = lookout_look(page->watch->lookout);
        unsigned status = pages[i].write(page);
        look_free(&page->look);
        return status;
    }
    return page_refuse(page, MHD_HTTP_NOT_FOUND,
                       "there are /, /diagram, /overview, /livez, /readyz, /can-stop and /metrics");
}

static void add_headers(struct MHD_Response *response, const struct page *page, unsigned status)
{
    MHD_add_response_header(response, "Content-Type", page->type);
    MHD_add_response_header(response, "Cache-Control", "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "X-Frame-Options", "DENY");
    if (status == MHD_HTTP_UNAUTHORIZED)
        MHD_add_response_header(response, "WWW-Authenticate", "Basic realm=\"lockstep\", charset=\"UTF-8\"");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        MHD_add_response_header(response, "Allow", "GET, HEAD");
}

/* Answers as soon as the headers are there: no body is read, and the connection, with its thread, ends afterwards. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *connection, const char *path,
                                  const char *method, const char *version, const char *upload, size_t *upload_size,
                                  void **own)
{
    (void)version, (void)upload, (void)upload_size;
    char *body = NULL;
    size_t size = 0;
    struct page page = {context, connection, open_memstream(&body, &size), .type = "text/plain; charset=utf-8"};
    if (page.out == NULL)
        return MHD_NO;
    unsigned status = write_page(&page, method, path);
    *own = page.held;
    struct MHD_Response *response = fclose(page.out) == 0
                                        ? MHD_create_response_from_buffer(size, body, MHD_RESPMEM_MUST_FREE)
                                        : NULL;
    if (response == NULL) {
        free(body);
        return MHD_NO;
    }
    add_headers(response, &page, status);
    enum MHD_Result result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static void on_sent(void *context, struct MHD_Connection *connection, void **own, enum MHD_RequestTerminationCode how)
{
    (void)context, (void)connection, (void)how;
    if (*own != NULL)
        sem_post(*own);
}

/* libmicrohttpd would accept by itself, but it spins while the process has no descriptor left. This is a thread, so
 * that probes are answered while the node's loop is busy. It ends when `stop` becomes readable. */
static void *accept_connections(void *context)
{
    struct watch *watch = context;
    for (;;) {
        struct pollfd waited[] = {{.fd = watch->stop, .events = POLLIN}, {.fd = watch->listener, .events = POLLIN}};
        if (poll(waited, 2, -1) > 0 && waited[0].revents != 0)
            return NULL;
        struct socket_address from;
        int fd = socket_accept(watch->listener, &from);
        if (fd >= 0) /* the daemon closes a connection that it cannot take */
            (void)MHD_add_connection(watch->daemon, fd, (const struct sockaddr *)&from.storage, from.size);
        else if (errno != EAGAIN)
            (void)poll(NULL, 0, ACCEPTOR_PAUSE_MS);
    }
}

static void stop_accepting(struct watch *watch)
{
    if (watch->listener < 0)
        return;
    (void)eventfd_write(watch->stop, 1); /* not shutdown(), since a superserver may hold the listener too */
    pthread_join(watch->acceptor, NULL);
    close(watch->stop);
    close(watch->listener);
    watch->listener = -1;
}

/* 0, or an errno. Signals stay with the loop's thread. */
static int start(struct watch *watch)
{
    int listener = socket_listen(&watch->address);
    if (listener < 0)
        return errno;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    struct MHD_OptionItem options[] = {
        {MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX, NULL},
        {MHD_OPTION_PER_IP_CONNECTION_LIMIT, CONNECTIONS_OF_ONE_MAX, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, IDLE_S, NULL},
        {MHD_OPTION_THREAD_STACK_SIZE, STACK_BYTES, NULL},
        {MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)on_sent, NULL},
        {MHD_OPTION_END, 0, NULL},
    };
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_ITC |
                     MHD_USE_NO_LISTEN_SOCKET;
    watch->daemon = MHD_start_daemon(flags, 0, NULL, NULL, on_request, watch, MHD_OPTION_ARRAY, options,
                                     MHD_OPTION_END);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    watch->listener = listener;
    watch->stop = eventfd(0, EFD_CLOEXEC);
    if (watch->daemon != NULL && watch->stop >= 0 && thread_start_deaf(&watch->acceptor, accept_connections, watch))
        return 0;
    if (watch->daemon != NULL)
        MHD_stop_daemon(watch->daemon);
    if (watch->stop >= 0)
        close(watch->stop);
    close(listener);
    watch->daemon = NULL;
    watch->listener = -1;
    return ENOMEM;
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
    return options->http_port != 0 && options->http_host != NULL ? choose_address(&watch, why, why_size) : OK;
}

int watch_open(struct watch *watch, const struct host_options *options, bool at_once, char *why, size_t why_size)
{
    *watch = (struct watch){.options = options, .listener = -1};
    if (options->http_port == 0)
        return OK;
    int status = choose_address(watch, why, why_size);
    if (status != OK)
        return status;
    watch->lookout = lookout_create(options->listen);
    if (watch->lookout == NULL)
        return ERROR_NO_MEMORY;
    process_keep_descriptors(CONNECTIONS_MAX + SURVEYS_MAX * DESCRIPTORS_A_SURVEY);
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
    int error = watch->daemon != NULL ? 0 : start(watch);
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
    stop_accepting(watch);
}

void watch_close(struct watch *watch)
{
    stop_accepting(watch);
    if (watch->daemon != NULL)
        MHD_stop_daemon(watch->daemon);
    if (watch->lookout != NULL)
        lookout_free(watch->lookout);
}
