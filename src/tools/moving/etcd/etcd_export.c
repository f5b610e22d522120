/* The way back to etcd (etcd_export.h). */
#include "base/array.h"
#include "tools/moving/etcd/etcd_export.h"

#include <stdlib.h>

#include "proto/import.pb-c.h"
#include "tools/moving/etcd/etcd_pages.h"
#include "tools/moving/etcd/etcd_target.h"
#include "tools/common/moving.h"

enum { TXN_PUTS = 128, TXN_BYTES = 1 << 20 }; /* within etcd's default limits */

/* etcd's recipes for locks and elections go by the order in which keys were created. */
struct leased {
    Mvccpb__KeyValue **kvs;
    uint32_t count, capacity;
};

struct etcd_export {
    struct etcd_link cluster, etcd;
    struct etcd_census census; /* of the cluster, at the beginning */
    int64_t copied;
    struct leased leased;

    Etcdserverpb__PutRequest puts[TXN_PUTS]; /* of the next Txn */
    size_t count, bytes;
};

static void flush(struct etcd_export *export)
{
    Etcdserverpb__RequestOp ops[TXN_PUTS], *list[TXN_PUTS];
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    request.success = list;
    for (; request.n_success < export->count; request.n_success++) {
        Etcdserverpb__RequestOp *op = list[request.n_success] = &ops[request.n_success];
        etcdserverpb__request_op__init(op);
        op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        op->request_put = &export->puts[request.n_success];
    }
    if (export->count > 0)
        etcd_free(etcd_link_ask(&export->etcd, "/etcdserverpb.KV/Txn", &request.base,
                                &etcdserverpb__txn_response__descriptor));
    export->copied += (int64_t) export->count;
    export->count = export->bytes = 0;
    if (moving_progress_due())
        moving_say("copying: %" PRId64 " of %" PRId64 " keys", export->copied, export->census.keys);
}

/* The key is borrowed until the next flush. */
static void put(struct etcd_export *export, const Mvccpb__KeyValue *kv)
{
    size_t bytes = kv->key.len + kv->value.len;
    if (export->count == TXN_PUTS || export->bytes + bytes > TXN_BYTES)
        flush(export);
    Etcdserverpb__PutRequest *request = &export->puts[export->count++];
    etcdserverpb__put_request__init(request);
    request->key = kv->key;
    request->value = kv->value;
    request->lease = kv->lease;
    export->bytes += bytes;
}

/* Takes those with leases out of their pages, and keeps them. */
static void copy_keys(struct etcd_export *export)
{
    struct etcd_pages pages = {.link = &export->cluster, .revision = export->census.revision};
    struct leased *leased = &export->leased;
    for (Etcdserverpb__RangeResponse *page; (page = etcd_next_page(&pages)) != NULL; etcd_free(page)) {
        for (size_t i = 0; i < page->n_kvs; i++) {
            if (page->kvs[i]->lease == 0) {
                put(export, page->kvs[i]);
                continue;
            }
            moving_require_memory(
                array_append(moving_heap(), &leased->kvs, &leased->count, &leased->capacity, page->kvs[i]));
            page->kvs[i] = NULL;
        }
        flush(export);
    }
}

static int by_creation(const void *one, const void *other)
{
    int64_t first = (*(Mvccpb__KeyValue *const *)one)->create_revision;
    int64_t second = (*(Mvccpb__KeyValue *const *)other)->create_revision;
    return (first > second) - (first < second);
}

/* False: it has ended in the cluster. */
static bool copy_lease(struct etcd_export *export, int64_t id)
{
    Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    request.id = id;
    Etcdserverpb__LeaseTimeToLiveResponse *lease =
        etcd_link_ask(&export->cluster, "/etcdserverpb.Lease/LeaseTimeToLive", &request.base,
                      &etcdserverpb__lease_time_to_live_response__descriptor);
    int64_t ttl = lease->grantedttl;
    etcd_free(lease);
    if (ttl > 0)
        etcd_grant(&export->etcd, id, ttl);
    return ttl > 0;
}

/* Each key gets a revision of its own. One whose lease has ended meanwhile, on either side, is left out. */
static void put_leased(struct etcd_export *export, const Mvccpb__KeyValue *kv)
{
    static const char path[] = "/etcdserverpb.KV/Put";
    put(export, kv);
    void *response = etcd_link_try(&export->etcd, path, &export->puts[0].base, &etcdserverpb__put_response__descriptor);
    if (response == NULL && export->etcd.status.code != GRPC_NOT_FOUND)
        etcd_link_fail(&export->etcd, path);
    export->copied += response != NULL;
    export->count = 0;
    etcd_free(response);
    flush(export);
}

static size_t copy_leased(struct etcd_export *export)
{
    struct leased *leased = &export->leased;
    Etcdserverpb__LeaseLeasesResponse *leases = etcd_leases(&export->cluster);
    size_t count = 0;
    for (size_t i = 0; i < leases->n_leases; i++) {
        count += copy_lease(export, leases->leases[i]->id);
        if (moving_progress_due())
            moving_say("copying the leases: %zu of %zu", i + 1, leases->n_leases);
    }
    etcd_free(leases);
    if (leased->count > 0)
        qsort(leased->kvs, leased->count, sizeof *leased->kvs, by_creation);
    for (size_t i = 0; i < leased->count; i++) {
        put_leased(export, leased->kvs[i]);
        etcd_free(leased->kvs[i]);
    }
    heap_free(moving_heap(), leased->kvs);
    return count;
}

static void require_empty(struct etcd_export *export, bool replace)
{
    struct etcd_census census = etcd_census(&export->etcd, true);
    if (census.cluster_id == export->census.cluster_id)
        moving_fail("%s belongs to the cluster itself; %s", export->etcd.address, export->etcd.where_hint);
    Etcdserverpb__LeaseLeasesResponse *leases = etcd_leases(&export->etcd);
    if (census.keys > 0 || leases->n_leases > 0) {
        if (!replace)
            moving_fail("the etcd at %s is not empty (keys: %" PRId64 ", leases: %zu); --replace deletes them first",
                        export->etcd.address, census.keys, leases->n_leases);
        etcd_delete_all(&export->etcd, leases);
    }
    etcd_free(leases);
}

/* With the two addresses swapped, --replace would empty the cluster. Only lockstep knows this method, and it refuses a
 * load with that revision. */
static void require_lockstep(struct etcd_link *cluster)
{
    Lockstep__LoadRequest request = LOCKSTEP__LOAD_REQUEST__INIT;
    request.revision = -1;
    etcd_free(etcd_link_try(cluster, "/lockstep.Import/Load", &request.base, &lockstep__load_response__descriptor));
    if (cluster->status.code == GRPC_UNIMPLEMENTED)
        moving_fail("the server at %s is not lockstep; %s", cluster->address, cluster->where_hint);
}

void etcd_export(const struct source *to, bool replace)
{
    struct etcd_export *export = moving_allocate(sizeof *export);
    export->cluster = etcd_link_to_cluster(to->patience_ns);
    export->etcd = (struct etcd_link){
        .name = "etcd",
        .where_hint = "--to must name a client port of etcd, with etcds:// if that has TLS",
        .login_hint =
            "--to etcd://USER@HOST:PORT must name a user who may read and write all keys, with its password in IMPORT_AUTH or as USER:PASSWORD",
        .addresses = to->addresses[0],
        .user = to->user[0] != '\0' ? to->user : "root",
        .password = to->password,
        .reach = to->reach,
        .patience_ns = to->patience_ns};
    export->census = etcd_census(&export->cluster, true);
    require_lockstep(&export->cluster);
    require_empty(export, replace);
    moving_leaves("etcd holds an incomplete copy; begin again with --replace");
    copy_keys(export);
    size_t leases = copy_leased(export);
    moving_leaves(NULL);
    int64_t later = etcd_census(&export->cluster, false).revision - export->census.revision;
    if (later > 0)
        moving_warn("the cluster has made %" PRId64 " revisions meanwhile, which etcd lacks. Unless only leases have "
                    "run out, stop its writers and begin again with --replace",
                    later);
    moving_say("done: etcd has the keys of revision %" PRId64 "; keys: %" PRId64 ", leases: %zu. Its revisions are "
               "its own, so restart the programs that remember one",
               export->census.revision, export->copied, leases);
    etcd_link_close(&export->cluster);
    etcd_link_close(&export->etcd);
}
