/* The cluster into which an etcd is imported (etcd_target.h). */
#include "tools/moving/etcd/etcd_target.h"

#include "admin/addresses.h"
#include "tools/common/moving.h"
#include "proto/import.pb-c.h"

enum { LOAD_BYTES = 1 << 20, FRAMING_BYTES = 8 };

ProtobufCBinaryData etcd_all_keys(void)
{
    static uint8_t zero;
    return (ProtobufCBinaryData){1, &zero};
}

struct etcd_census etcd_census(struct etcd_link *link, bool counts)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key = etcd_all_keys();
    request.range_end = counts ? etcd_all_keys() : request.range_end;
    request.count_only = true;
    Etcdserverpb__RangeResponse *response = etcd_link_ask(link, "/etcdserverpb.KV/Range", &request.base,
                                                          &etcdserverpb__range_response__descriptor);
    struct etcd_census census = {response->header->cluster_id, response->header->revision,
                                 counts ? response->count : 0};
    etcd_free(response);
    return census;
}

Etcdserverpb__LeaseLeasesResponse *etcd_leases(struct etcd_link *link)
{
    Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
    return etcd_link_ask(link, "/etcdserverpb.Lease/LeaseLeases", &request.base,
                         &etcdserverpb__lease_leases_response__descriptor);
}

/* The cluster refuses a load that names an old revision. So one that has timed out cannot overwrite a later one. */
void etcd_target_flush(struct etcd_target *target, int64_t revision)
{
    static const char path[] = "/lockstep.Import/Load";
    struct etcd_link *link = &target->link;
    Lockstep__LoadRequest request = LOCKSTEP__LOAD_REQUEST__INIT;
    Lockstep__LoadResponse *response;
    request.kvs = target->kvs;
    request.n_kvs = target->count;
    for (;; target->revision = etcd_census(link, false).revision) {
        request.revision = revision > target->revision ? revision : target->revision;
        if ((response = etcd_link_try(link, path, &request.base, &lockstep__load_response__descriptor)) != NULL)
            break;
        if (link->status.code == GRPC_UNIMPLEMENTED)
            moving_fail("the server at %s is not lockstep; %s", link->address, link->where_hint);
        if (target->count == 1 && target->bytes > ETCD_REQUEST_BYTES_MAX)
            moving_fail(
                "the key %s has %zu bytes with its value, which the cluster refuses; raise --etcd-max-request-bytes from 1.5 MiB",
                moving_quoted(etcd_span(target->kvs[0]->key)), target->bytes);
        if (link->status.code != GRPC_OUT_OF_RANGE)
            etcd_link_fail(link, path);
    }
    target->revision = response->header->revision;
    target->count = target->bytes = 0;
    etcd_free(response);
}

void etcd_target_add(struct etcd_target *target, Mvccpb__KeyValue *kv)
{
    size_t bytes = protobuf_c_message_get_packed_size(&kv->base) + FRAMING_BYTES;
    if (target->count == ETCD_LOAD_KEYS_MAX || (target->count > 0 && target->bytes + bytes > LOAD_BYTES))
        etcd_target_flush(target, 0);
    target->kvs[target->count++] = kv;
    target->bytes += bytes;
    target->revision = kv->mod_revision > target->revision ? kv->mod_revision : target->revision;
}

/* A call that is repeated may find its own work done, and is then refused with `done`. */
static void ask_lease(struct etcd_link *link, const char *path, const ProtobufCMessage *request,
                      const ProtobufCMessageDescriptor *response, enum grpc_code done)
{
    void *message = etcd_link_try(link, path, request, response);
    if (message == NULL && link->status.code != done)
        etcd_link_fail(link, path);
    etcd_free(message);
}

void etcd_grant(struct etcd_link *link, int64_t id, int64_t ttl)
{
    Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    request.id = id;
    request.ttl = ttl;
    ask_lease(link, "/etcdserverpb.Lease/LeaseGrant", &request.base, &etcdserverpb__lease_grant_response__descriptor,
              GRPC_FAILED_PRECONDITION);
}

void etcd_delete_all(struct etcd_link *link, const Etcdserverpb__LeaseLeasesResponse *leases)
{
    Etcdserverpb__DeleteRangeRequest deletion = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
    deletion.key = deletion.range_end = etcd_all_keys();
    etcd_free(etcd_link_ask(link, "/etcdserverpb.KV/DeleteRange", &deletion.base,
                            &etcdserverpb__delete_range_response__descriptor));
    for (size_t i = 0; i < leases->n_leases; i++) {
        Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
        request.id = leases->leases[i]->id;
        ask_lease(link, "/etcdserverpb.Lease/LeaseRevoke", &request.base,
                  &etcdserverpb__lease_revoke_response__descriptor, GRPC_NOT_FOUND);
    }
}

struct etcd_link etcd_link_to_cluster(int64_t patience_ns)
{
    struct cluster_login login = cluster_login_of_process(ETCD_SILENCE_MS);
    return (struct etcd_link){
        .name = "the cluster",
        .where_hint = "for etcd's keys, -p and -a must name the nodes' --etcd-port or --etcd-tls-port",
        .login_hint = "--user must be allowed to read, put and delete all keys, with its password in REDISCLI_AUTH",
        .addresses = addresses_of_process(),
        .user = login.user != NULL && login.user[0] != '\0' ? login.user : "default",
        .password = login.password,
        .reach = login.reach,
        .patience_ns = patience_ns};
}

void etcd_target_open(struct etcd_target *target, struct etcd_census source, bool replace, int64_t patience_ns)
{
    target->link = etcd_link_to_cluster(patience_ns);
    struct etcd_census census = etcd_census(&target->link, true);
    if (census.cluster_id == source.cluster_id)
        moving_fail("%s belongs to the source itself; %s", target->link.address, target->link.where_hint);
    Etcdserverpb__LeaseLeasesResponse *leases = etcd_leases(&target->link);
    bool empty = census.keys == 0 && leases->n_leases == 0;
    if (!empty && !replace)
        moving_fail("the cluster's name service is not empty (keys: %" PRId64
                    ", leases: %zu); --replace deletes them first",
                    census.keys, leases->n_leases);
    target->revision = census.revision;
    etcd_target_flush(target, source.revision); /* only lockstep takes this, so no other server is emptied */
    if (!empty)
        etcd_delete_all(&target->link, leases);
    etcd_free(leases);
}
