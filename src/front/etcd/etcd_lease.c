/* The methods of Lease. The service keeps the deadlines, so a renewal is an update like any other. */
#include "front/etcd/etcd_front.h"
#include "service/names/names_request.h"

/* The state of a call whose list of keys or of leases is long. The service gives it in pieces. */
struct listing {
    struct chain fields; /* of the response, so far; a transport sends a chain in steps */
    int64_t lease;
    struct buffer next; /* where the next piece begins; empty while that is being asked for */
};

/* Takes the first of the entries, and writes it as a field. */
typedef void write_entry(struct pb_writer *writer, struct span *entries);

static void write_key(struct pb_writer *writer, struct span *keys)
{
    struct span key;
    if (names_take_key(keys, &key))
        pb_bytes(writer, 5, key);
    else
        keys->size = 0;
}

static void write_lease(struct pb_writer *writer, struct span *leases)
{
    struct names_lease lease;
    if (!names_take_lease(leases, &lease)) {
        leases->size = 0;
        return;
    }
    size_t begun = pb_begin(writer, 2);
    pb_number(writer, 1, lease.id);
    pb_end(writer, begun);
}

/* One answer's part of a list. */
struct piece {
    write_entry *write;
    struct span entries, next;
    int64_t lease;
};

/* Keeps a piece of a long list. Returns true if the response can be written now. */
static bool gather(struct etcd_call *call, struct piece *piece)
{
    struct heap *heap = call->front->access.heap;
    if (call->state == NULL && piece->next.size == 0 && piece->entries.size <= ETCD_ROOM_BYTES)
        return true;
    if (call->state == NULL && (call->state = heap_alloc(heap, sizeof(struct listing))) != NULL)
        *(struct listing *)call->state =
            (struct listing){.fields.heap = heap, .lease = piece->lease, .next.heap = heap};
    struct listing *listing = call->state;
    struct buffer block = {.heap = heap};
    struct pb_writer writer = {.out = &block, .failed = listing == NULL};
    while (piece->entries.size > 0 && !writer.failed) {
        pb_flush_before(&writer, &listing->fields, 0);
        piece->write(&writer, &piece->entries);
    }
    if (!writer.failed)
        pb_flush(&writer, &listing->fields);
    buffer_free(&block);
    if (writer.failed || (piece->next.size > 0 && !buffer_append(&listing->next, piece->next.data, piece->next.size)))
        etcd_call_lacks_memory(call);
    else if (piece->next.size > 0)
        etcd_call_wake(call);
    return piece->next.size == 0 && !etcd_call_is_over(call);
}

static void send_with_list(struct etcd_call *call, struct pb_writer *writer, struct piece *last)
{
    struct listing *listing = call->state;
    if (listing != NULL && listing->fields.size > 0)
        pb_insert(writer, &listing->fields);
    while (last->entries.size > 0)
        last->write(writer, &last->entries);
    etcd_response_send(call, writer);
}

static void end_listing(struct etcd_call *call)
{
    struct listing *listing = call->state;
    if (listing == NULL)
        return;
    chain_free(&listing->fields);
    buffer_free(&listing->next);
    heap_free(call->front->access.heap, listing);
}

/* The responses of LeaseGrant, LeaseKeepAlive and LeaseTimeToLive begin with the same fields. */
static void respond_with_lease(struct etcd_call *call, struct names_answer *answer)
{
    struct names_lease lease;
    if (!names_take_lease(&answer->rest, &lease)) {
        etcd_call_misanswered(call);
        return;
    }
    struct piece keys = {.write = write_key, .entries = lease.keys, .lease = lease.id};
    if (!names_take_next(&answer->rest, &keys.next))
        keys.next.size = 0;
    if (lease.ttl < 0 && call->state != NULL) /* it has ended between two pieces */
        chain_free(&((struct listing *)call->state)->fields);
    if ((lease.keys.size > 0 && !etcd_may_see_keys(call, lease.keys)) || !gather(call, &keys))
        return;
    struct pb_writer writer = etcd_response_begin(call->front, answer->revision);
    pb_number(&writer, 2, lease.id);
    pb_number(&writer, 3, lease.ttl);
    if (call->method->response == &etcdserverpb__lease_time_to_live_response__descriptor)
        pb_number(&writer, 4, lease.granted_ttl);
    send_with_list(call, &writer, &keys);
}

static void respond_with_leases(struct etcd_call *call, struct names_answer *answer)
{
    uint32_t count;
    bool is_sound = names_take_lease_count(&answer->rest, &count);
    struct piece leases = {.write = write_lease, .entries = answer->rest};
    for (struct names_lease lease; is_sound && count > 0; count--)
        is_sound = names_take_lease(&answer->rest, &lease);
    if (!is_sound) {
        etcd_call_misanswered(call);
        return;
    }
    leases.entries.size -= answer->rest.size;
    if (!names_take_next(&answer->rest, &leases.next))
        leases.next.size = 0;
    if (!gather(call, &leases))
        return;
    struct pb_writer writer = etcd_response_begin(call->front, answer->revision);
    send_with_list(call, &writer, &leases);
}

static void resume_listing(struct etcd_call *call)
{
    struct listing *listing = call->state;
    if (listing == NULL || listing->next.size == 0)
        return;
    buffer_clear(&call->front->command);
    bool of_keys = call->method->response == &etcdserverpb__lease_time_to_live_response__descriptor;
    bool composed = of_keys ? names_compose_lease_keys_from(&call->front->command, listing->lease,
                                                            buffer_span(&listing->next))
                            : names_compose_leases_from(&call->front->command, buffer_span(&listing->next));
    buffer_clear(&listing->next);
    etcd_call_ask_composed(call, composed, ETCD_READ, of_keys ? respond_with_lease : respond_with_leases);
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
    bool composed = request->keys ? names_compose_lease_keys_from(&call->front->command, request->id, (struct span){0})
                                  : names_compose_lease_time(&call->front->command, request->id, false);
    etcd_call_ask_composed(call, composed, ETCD_READ, respond_with_lease);
}

static void take_leases(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    etcd_call_ask_composed(call, names_compose_leases_from(&call->front->command, (struct span){0}), ETCD_READ,
                           respond_with_leases);
}

#define METHOD(name, message)                                                                                          \
    .path = "/etcdserverpb.Lease/Lease" name, .request = &etcdserverpb__lease_##message##_request__descriptor,         \
    .response = &etcdserverpb__lease_##message##_response__descriptor, .take = take_##message

const struct etcd_method etcd_lease_methods[] = {
    {METHOD("Grant", grant)},
    {METHOD("Revoke", revoke)},
    {METHOD("KeepAlive", keep_alive), .streams_in = true, .streams_out = true, .resume = resume_keep_alive},
    {METHOD("TimeToLive", time_to_live), .resume = resume_listing, .end = end_listing},
    {METHOD("Leases", leases), .resume = resume_listing, .end = end_listing},
    {.path = NULL},
};
