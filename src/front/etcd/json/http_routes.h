/* Which method a path of the JSON gateway stands for. */
#ifndef LOCKSTEP_ETCD_JSON_HTTP_ROUTES_H
#define LOCKSTEP_ETCD_JSON_HTTP_ROUTES_H

#include "front/etcd/etcd_call.h"

/* For a path such as "/v3/kv/range". NULL: there is none. */
const struct etcd_method *http_route(struct span path);

#endif
