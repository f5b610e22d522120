/* The list of methods (etcd_call.h). */
#include "front/etcd/etcd_call.h"

static const struct etcd_method *const tables[] = {
    etcd_kv_methods,
    etcd_watch_methods,
    etcd_lease_methods,
    etcd_cluster_methods,
    etcd_auth_methods,
    etcd_lock_methods,
    etcd_load_methods,
    etcd_user_methods,
    etcd_health_methods,
    etcd_snapshot_methods,
};

const struct etcd_method *etcd_method_find(struct span path)
{
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        for (const struct etcd_method *method = tables[i]; method->path != NULL; method++)
            if (span_equal(path, span_string(method->path)))
                return method;
    return NULL;
}
