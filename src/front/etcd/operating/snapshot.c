/* The method Snapshot (proto/etcd_snapshot.h). It reads one piece at a time, whenever its client has room. */
#include "base/sha256.h"
#include "front/etcd/etcd_front.h"
#include "node/node_members.h"
#include "node/node_shards.h"
#include "proto/admin.pb-c.h"
#include "proto/etcd_snapshot.h"
#include "service/names/names_request.h"

enum { BLOB_BYTES = 1 << 20 }; /* clients take at most 4 MiB in a message, unless they are told otherwise */

struct snapshot {
    enum { AWAITS_REVISION, READS_KEYS, READS_LEASES } phase;
    int64_t revision;
    struct buffer next; /* where the next piece begins */
    struct sha256 digest;
};

static void send_bytes(struct etcd_call *call, struct span bytes)
{
    struct snapshot *snapshot = call->state;
    sha256_add(&snapshot->digest, bytes.data, bytes.size);
    for (size_t size; (size = bytes.size < BLOB_BYTES ? bytes.size : BLOB_BYTES) > 0;) {
        struct pb_writer writer = etcd_response_begin(call->front, snapshot->revision);
        pb_bytes(&writer, 3, span_of(span_take(&bytes, size), size));
        etcd_response_send(call, &writer);
    }
}

static void send_record(struct etcd_call *call, enum etcd_snapshot_record kind, struct span body, struct span next)
{
    struct snapshot *snapshot = call->state;
    uint8_t head[ETCD_SNAPSHOT_RECORD_HEAD_SIZE] = {(uint8_t)kind};
    store_u32(head + 1, (uint32_t)body.size);
    send_bytes(call, span_of(head, sizeof head));
    send_bytes(call, body);
    buffer_clear(&snapshot->next);
    if (next.size > 0 && !buffer_append(&snapshot->next, next.data, next.size))
        etcd_call_lacks_memory(call);
    etcd_call_wake(call);
}

static void send_end(struct etcd_call *call)
{
    static const uint8_t zeros[ETCD_SNAPSHOT_BLOCK];
    struct snapshot *snapshot = call->state;
    uint8_t digest[SHA256_SIZE];
    send_bytes(call, span_of(zeros, -snapshot->digest.size % sizeof zeros));
    sha256_end(&snapshot->digest, digest);
    send_bytes(call, span_of(digest, sizeof digest));
    etcd_call_finish(call, GRPC_OK, "");
}

static void leases_answered(struct etcd_call *call, struct names_answer *answer)
{
    uint32_t count = 0;
    bool is_whole = names_take_lease_count(&answer->rest, &count);
    struct span leases = answer->rest, next = {0};
    for (struct names_lease lease; is_whole && count > 0; count--)
        is_whole = names_take_lease(&answer->rest, &lease);
    leases.size -= answer->rest.size;
    bool has_more = names_take_next(&answer->rest, &next);
    if (!is_whole)
        etcd_call_misanswered(call);
    send_record(call, ETCD_SNAPSHOT_LEASES, leases, next);
    if (!has_more)
        send_end(call);
}

static void keys_answered(struct etcd_call *call, struct names_answer *answer)
{
    struct snapshot *snapshot = call->state;
    struct names_result result;
    struct span next;
    if (!names_take_piece(&answer->rest, &next, &result)) {
        etcd_call_misanswered(call);
        return;
    }
    snapshot->phase = next.size > 0 ? READS_KEYS : READS_LEASES;
    send_record(call, ETCD_SNAPSHOT_KEYS, result.kvs, next);
}

static void revision_answered(struct etcd_call *call, struct names_answer *answer)
{
    struct snapshot *snapshot = call->state;
    uint32_t ids[ROSTER_NODES_MAX], count = node_cluster_nodes(call->front->access.node, ids), members = 0;
    uint8_t head[ETCD_SNAPSHOT_HEAD_SIZE];
    for (uint32_t i = 0; i < count; i++)
        members += route_is_member(&call->front->access, call->front->group.number, ids[i]);
    snapshot->phase = READS_KEYS;
    snapshot->revision = answer->revision;
    memcpy(head, ETCD_SNAPSHOT_MAGIC, ETCD_SNAPSHOT_MAGIC_SIZE);
    store_u32(head + ETCD_SNAPSHOT_MAGIC_SIZE, members);
    store_u64(head + ETCD_SNAPSHOT_MAGIC_SIZE + 4, (uint64_t)answer->revision);
    send_bytes(call, span_of(head, sizeof head));
    etcd_call_wake(call);
}

static void go_on(struct etcd_call *call)
{
    struct snapshot *snapshot = call->state;
    if (snapshot == NULL || snapshot->phase == AWAITS_REVISION || call->asks > 0 || !etcd_call_has_room(call))
        return;
    struct buffer *command = &call->front->command;
    struct span zero = span_of("", 1), next = buffer_span(&snapshot->next);
    const struct names_range rest = {.key = next.size > 0 ? next : zero, .end = zero, .uncounted = true};
    buffer_clear(command);
    if (snapshot->phase == READS_KEYS)
        etcd_call_ask_composed(call,
                               names_compose_piece(command, &rest, (struct names_moment){snapshot->revision + 1, 0}),
                               ETCD_READ_HERE, keys_answered);
    else
        etcd_call_ask_composed(call, names_compose_leases_from(command, next), ETCD_READ_HERE, leases_answered);
}

/* The revision is the latest. But as in etcd, a node that has lost its quorum can still save its own copy. */
static void take(struct etcd_call *call, const ProtobufCMessage *request)
{
    struct snapshot *snapshot = call->state = heap_alloc_zero(call->front->access.heap, sizeof *snapshot);
    (void)request;
    if (snapshot != NULL) {
        snapshot->next.heap = call->front->access.heap;
        sha256_begin(&snapshot->digest);
    }
    bool has_leader = node_knows_orderer(call->front->access.node, call->front->group.number);
    etcd_call_ask_composed(call, snapshot != NULL && names_compose_status(&call->front->command),
                           has_leader ? ETCD_READ : ETCD_READ_HERE, revision_answered);
}

static void end(struct etcd_call *call)
{
    struct snapshot *snapshot = call->state;
    if (snapshot != NULL)
        buffer_free(&snapshot->next);
    heap_free(call->front->access.heap, snapshot);
}

const struct etcd_method etcd_snapshot_methods[] = {
    {.path = "/etcdserverpb.Maintenance/Snapshot",
     .request = &etcdserverpb__empty__descriptor,
     .response = &etcdserverpb__snapshot_response__descriptor,
     .streams_out = true,
     .take = take,
     .resume = go_on,
     .end = end},
    {0},
};
