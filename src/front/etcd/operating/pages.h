/* What the etcd port serves to probes and to monitoring, without a login: /version, /metrics, /health, /livez and
 * /readyz. pages.c also has gRPC's health service. */
#ifndef LOCKSTEP_ETCD_OPERATING_PAGES_H
#define LOCKSTEP_ETCD_OPERATING_PAGES_H

#include "front/etcd/etcd_call.h"
#include "proto/http/http_request.h"

struct page {
    enum { PAGE_NONE, PAGE_VERSION, PAGE_METRICS, PAGE_HEALTH, PAGE_LIVE, PAGE_READY } kind;
    unsigned checks; /* a bit for each one that /livez or /readyz is to make */
    bool is_verbose;
    const struct etcd_method *read; /* an inner call of this must be made first; NULL: none */
};

struct page page_of(const struct etcd_front *front, const struct http_request *request);
const char *page_content_type(const struct page *page);
/* Appends the body. `failure` is the error of its read, or NULL. Returns the status, or 0 if the heap is full. */
enum llhttp_status page_print(struct etcd_front *front, const struct page *page, const char *failure,
                              struct buffer *out);

#endif
