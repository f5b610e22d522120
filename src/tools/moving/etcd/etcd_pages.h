/* Reads all keys of etcd or of lockstep, a page at a time. */
#ifndef LOCKSTEP_CLI_MOVING_ETCD_ETCD_PAGES_H
#define LOCKSTEP_CLI_MOVING_ETCD_ETCD_PAGES_H

#include "tools/moving/etcd/etcd_link.h"

/* The owner sets the first two fields, and the rest begins as zeros. */
struct etcd_pages {
    struct etcd_link *link;
    int64_t revision; /* 0: each page is of the newest */
    struct buffer from;
    int64_t limit;
    bool is_over;
};

/* There is at least one. It is freed by etcd_free. NULL behind the last. */
Etcdserverpb__RangeResponse *etcd_next_page(struct etcd_pages *pages);

#endif
