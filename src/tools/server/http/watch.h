/* What a running node or gateway shows to those who watch it: its journal, and with --http-port its pages (pages.h). */
#ifndef LOCKSTEP_CLI_WATCH_WATCH_H
#define LOCKSTEP_CLI_WATCH_WATCH_H

#include <semaphore.h>

#include "tools/server/http/http_server.h"
#include "tools/server/http/lookout.h"
#include "tools/server/http/node_journal.h"

struct watch {
    const struct host_options *options;
    struct node_journal journal;
    struct lookout *lookout; /* NULL: there is no --http-port */
    struct socket_address address;
    struct http_server *server; /* NULL: it does not have the port yet */
    sem_t surveys, diagrams;    /* that may begin: the ones take descriptors, the others memory until they are sent */
};

/* Would watch_open accept --http-host? Opens no port. 0, or a negative error with a sentence. */
int watch_check(const struct host_options *options, char *why, size_t why_size);
/* Before the host is made; `at_once`: probes are answered while it reads its data. The options are borrowed. 0,
 * or a negative error with a sentence; watch_close follows either way. */
int watch_open(struct watch *watch, const struct host_options *options, bool at_once, char *why, size_t why_size);
/* The same results; watch_detach follows either way. */
int watch_attach(struct watch *watch, struct real_host *host, char *why, size_t why_size);
/* Before the host ends. Gives up the port, and waits for nobody. */
void watch_detach(struct watch *watch);
/* After the host has ended. */
void watch_close(struct watch *watch);

#endif
