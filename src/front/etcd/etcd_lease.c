/* The methods of Lease. The service keeps the deadlines, so a renewal is an update like any other. */
#include "front/etcd/etcd_front.h"
#include "service/names/names_request.h"

/* A long list becomes a chain, which a transport sends in steps. */
static void write_keys(struct pb_writer *writer, struct span keys, struct chain *chain)
{
    if (keys.size <= ETCD_ROOM_BYTES) {
        for (struct span key; names_take_key(&keys, &key);)
            pb_bytes(writer, 5, key);
        return;
    }
    struct buffer block = {.heap = chain->heap};
    struct pb_writer list = {.out = &block};
    for (struct span key; names_take_key(&keys, &key);) {
        pb_flush_before(&list, chain, key.size);
        pb_bytes(&list, 5, key);
    }
    pb_flush(&list, chain);
    buffer_free(&block);
    writer->failed |= list.failed;
    pb_insert(writer, chain);
}

/* The responses of LeaseGrant, LeaseKeepAlive and LeaseTimeToLive begin with the same fields. */
static void respond_with_lease(struct etcd_call *call, struct names_answer *answer)
{
    struct names_lease lease;
    if (!names_take_lease(&answer->rest, &lease)) {
        etcd_call_misanswered(call);
        return;
    }
    if (lease.keys.size > 0 && !etcd_may_see_keys(call, lease.keys))
        return;
    struct pb_writer writer = etcd_response_begin(call->front, answer->revision);
    struct chain keys = {.heap = call->front->access.heap};
    pb_number(&writer, 2, lease.id);
    pb_number(&writer, 3, lease.ttl);
    if (call->method->response == &etcdserverpb__lease_time_to_live_response__descriptor) {
        pb_number(&writer, 4, lease.granted_ttl);
        write_keys(&writer, lease.keys, &keys);
    }
    etcd_response_send(call, &writer);
    chain_free(&keys);
}

static void respond_with_leases(struct etcd_call *call, struct names_answer *answer)
{
    uint32_t count;
    if (!names_take_lease_count(&answer->rest, &count)) {
        etcd_call_misanswered(call);
        return;
    }
    struct pb_writer writer = etcd_response_begin(call->front, answer->revision);
    for (struct names_lease lease; names_take_lease(&answer->rest, &lease);) {
        size_t begun = pb_begin(&writer, 2);
        pb_number(&writer, 1, lease.id);
        pb_end(&writer, begun);
    }
    etcd_response_send(call, &writer);
}

static void take_grant(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseGrantRequest *request = (const Etcdserverpb__LeaseGrantRequest *)message;
    etcd_call_ask_composed(call, names_compose_lease_grant(&call->front->command, request->id, request->ttl),
                           ETCD_UPDATE, respond_with_lease);
}

static void take_revoke(struct etcd_call *call, const ProtobufCMessage *message)
{
    int64_t id = ((const Etcdserverpb__LeaseRevokeRequest *)message)->id;
    struct buffer *command = &call->front->command;
    bool composed = call->judged_revision != 0 ? names_compose_lease_revoke_as_of(command, id, call->judged_revision)
                                               : names_compose_lease_revoke(command, id);
    etcd_call_ask_composed(call, composed, ETCD_UPDATE, etcd_respond_with_header);
}

static void take_keep_alive(struct etcd_call *call, const ProtobufCMessage *message)
{
    int64_t id = ((const Etcdserverpb__LeaseKeepAliveRequest *)message)->id;
    etcd_call_ask_composed(call, names_compose_lease_renew(&call->front->command, id), ETCD_UPDATE, respond_with_lease);
}

static void resume_keep_alive(struct etcd_call *call)
{
    if (call->input_over && !call->holds && call->asks == 0)
        etcd_call_finish(call, GRPC_OK, "");
}

static void take_time_to_live(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseTimeToLiveRequest *request = (const Etcdserverpb__LeaseTimeToLiveRequest *)message;
    etcd_call_ask_composed(call, names_compose_lease_time(&call->front->command, request->id, request->keys), ETCD_READ,
                           respond_with_lease);
}

static void take_leases(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    etcd_call_ask_composed(call, names_compose_leases(&call->front->command), ETCD_READ, respond_with_leases);
}

#define METHOD(name, message)                                                                                          \
    .path = "/etcdserverpb.Lease/Lease" name, .request = &etcdserverpb__lease_##message##_request__descriptor,         \
    .response = &etcdserverpb__lease_##message##_response__descriptor, .take = take_##message

const struct etcd_method etcd_lease_methods[] = {
    {METHOD("Grant", grant)},
    {METHOD("Revoke", revoke)},
    {METHOD("KeepAlive", keep_alive), .streams_in = true, .streams_out = true, .resume = resume_keep_alive},
    {METHOD("TimeToLive", time_to_live)},
    {METHOD("Leases", leases)},
    {.path = NULL},
};
