/* The pages of --http-port. Each is written on its connection's thread, and returns its status. */
#ifndef LOCKSTEP_CLI_WATCH_PAGES_H
#define LOCKSTEP_CLI_WATCH_PAGES_H

#include <stdio.h>

#include "admin/cluster.h"
#include "tools/server/http/watch.h"

struct page {
    struct watch *watch;
    const struct http_call *call;
    FILE *out;
    const char *type; /* plain text, unless the page says otherwise */
    struct look look; /* at the own node, just now */
    sem_t *held;      /* until the page is sent; NULL: none */
};

typedef unsigned page_writer(struct page *page);

/* pages_probe.c: open to all, and without data. */
page_writer page_livez, page_readyz, page_can_stop, page_metrics;
/* pages_dashboard.c */
page_writer page_dashboard, page_style, page_script, page_overview, page_diagram;

/* How a page asks the cluster as a client of its own node. User and password are borrowed, and may be NULL. */
struct cluster_login page_login(struct page *page, const char *user, const char *password);
/* Takes one of the turns, or returns false after some seconds. */
bool page_wait_for_turn(sem_t *turns);

static inline unsigned page_refuse(struct page *page, unsigned status, const char *sentence)
{
    fprintf(page->out, "%s\n", sentence);
    return status;
}

/* Why there are no figures; NULL: there are. */
static inline const char *page_unseen(const struct page *page)
{
    if (page->look.figures != NULL)
        return NULL;
    return page->look.outcome == LOOK_ABSENT ? "the node is starting or stopping"
                                             : "the node does not answer: its disk hangs, or a command takes long";
}

#endif
