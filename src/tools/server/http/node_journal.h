/* Keeping the journal (trace/trace_journal.h) of a real node, and answering LOCKSTEP JOURNAL from it: by the node's
 * monotone time, and the pages. Until it is begun, or asked for the first time, it costs nothing. */
#ifndef LOCKSTEP_CLI_WATCH_NODE_JOURNAL_H
#define LOCKSTEP_CLI_WATCH_NODE_JOURNAL_H

#include "host/real/host.h"

struct node_journal {
    struct real_host *host;
    struct heap *heap;
    struct journal *journal;   /* NULL: not begun */
    struct node_observer next; /* who observed the node before: a recording */
};

void node_journal_open(struct node_journal *keeper, struct real_host *host, bool begun);
/* Before the host ends. */
void node_journal_close(struct node_journal *keeper);

#endif
