/* The services Lock and Election, over the queue of queue.h. */
#include "front/etcd/etcd_front.h"
#include "front/etcd/lock/queue.h"
#include "proto/election.pb-c.h"
#include "proto/lock.pb-c.h"
#include "service/names/names_request.h"

static ProtobufCBinaryData bytes_of(struct span bytes)
{
    return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

/* ---- Lock ---- */

static void tell_locked(struct etcd_call *call, struct span name, const struct names_kv *own, int64_t revision)
{
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, revision);
    V3lockpb__LockResponse response = V3LOCKPB__LOCK_RESPONSE__INIT;
    (void)name;
    response.header = &header;
    response.key = bytes_of(own->key);
    etcd_call_send(call, &response.base);
}

static void take_lock(struct etcd_call *call, const ProtobufCMessage *message)
{
    const V3lockpb__LockRequest *request = (const void *)message;
    queue_enter(call, etcd_span(request->name), request->lease, span_string(""), tell_locked,
                "mutex: session is expired");
}

static void take_unlock(struct etcd_call *call, const ProtobufCMessage *message)
{
    const V3lockpb__UnlockRequest *request = (const void *)message;
    const struct names_delete deletion = {.key = etcd_span(request->key)};
    etcd_call_ask_composed(call, names_compose_delete(&call->front->command, &deletion), ETCD_UPDATE,
                           etcd_respond_with_header);
}

/* ---- Election ---- */

static void tell_elected(struct etcd_call *call, struct span name, const struct names_kv *own, int64_t revision)
{
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, revision);
    V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;
    V3electionpb__CampaignResponse response = V3ELECTIONPB__CAMPAIGN_RESPONSE__INIT;
    leader.name = bytes_of(name);
    leader.key = bytes_of(own->key);
    leader.rev = own->create_revision;
    leader.lease = own->lease;
    response.header = &header;
    response.leader = &leader;
    etcd_call_send(call, &response.base);
}

static void take_campaign(struct etcd_call *call, const ProtobufCMessage *message)
{
    const V3electionpb__CampaignRequest *request = (const void *)message;
    queue_enter(call, etcd_span(request->name), request->lease, etcd_span(request->value), tell_elected,
                "election: session is expired");
}

static void tell_leader(struct etcd_call *call, struct span name, const struct names_kv *first, int64_t revision)
{
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, revision);
    Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT;
    V3electionpb__LeaderResponse response = V3ELECTIONPB__LEADER_RESPONSE__INIT;
    (void)name;
    kv.key = bytes_of(first->key);
    kv.value = bytes_of(first->value);
    kv.create_revision = first->create_revision;
    kv.mod_revision = first->mod_revision;
    kv.version = first->version;
    kv.lease = first->lease;
    response.header = &header;
    response.kv = &kv;
    etcd_call_send(call, &response.base);
}

static void take_leader(struct etcd_call *call, const ProtobufCMessage *message)
{
    queue_look(call, etcd_span(((const V3electionpb__LeaderRequest *)message)->name), tell_leader);
}

/* Begins a Txn with one operation, which happens if the key is still the one that was elected. False: the request names
 * no leader, and the call is finished. */
static bool begin_as_leader(struct etcd_call *call, const V3electionpb__LeaderKey *leader, struct names_writer *writer)
{
    if (leader == NULL) {
        etcd_call_finish(call, GRPC_UNKNOWN, "\"leader\" field must be provided");
        return false;
    }
    *writer = names_begin_kv(&call->front->command);
    names_write_txn(writer, &(struct names_txn){.compares = 1, .successes = 1});
    /* A key that does not exist compares as created at 0, and must not pass for a leader. */
    names_write_compare(writer, &(struct names_compare){.key = etcd_span(leader->key),
                                                        .target = NAMES_CREATE,
                                                        .number = leader->rev != 0 ? leader->rev : -1});
    return true;
}

static void proclaimed(struct etcd_call *call, struct names_answer *answer)
{
    struct names_result result;
    if (names_take_result(&answer->rest, &result) && result.succeeded)
        etcd_respond_with_header(call, answer);
    else
        etcd_call_finish(call, GRPC_UNKNOWN, "election: not leader");
}

static void take_proclaim(struct etcd_call *call, const ProtobufCMessage *message)
{
    const V3electionpb__ProclaimRequest *request = (const void *)message;
    struct names_writer writer;
    if (!begin_as_leader(call, request->leader, &writer))
        return;
    names_write_put(&writer, &(struct names_put){.key = etcd_span(request->leader->key),
                                                 .value = etcd_span(request->value),
                                                 .ignore_lease = true});
    etcd_call_ask_composed(call, names_end(&writer), ETCD_UPDATE, proclaimed);
}

static void take_resign(struct etcd_call *call, const ProtobufCMessage *message)
{
    const V3electionpb__ResignRequest *request = (const void *)message;
    struct names_writer writer;
    if (!begin_as_leader(call, request->leader, &writer))
        return;
    names_write_delete(&writer, &(struct names_delete){.key = etcd_span(request->leader->key)});
    etcd_call_ask_composed(call, names_end(&writer), ETCD_UPDATE, etcd_respond_with_header);
}

#define MESSAGES(name) .request = &name##_request__descriptor, .response = &name##_response__descriptor
#define QUEUED .resume = queue_resume, .end = queue_end

const struct etcd_method etcd_lock_methods[] = {
    {.path = "/v3lockpb.Lock/Lock", MESSAGES(v3lockpb__lock), .take = take_lock, QUEUED},
    {.path = "/v3lockpb.Lock/Unlock", MESSAGES(v3lockpb__unlock), .take = take_unlock},
    {.path = "/v3electionpb.Election/Campaign", MESSAGES(v3electionpb__campaign), .take = take_campaign, QUEUED},
    {.path = "/v3electionpb.Election/Proclaim", MESSAGES(v3electionpb__proclaim), .take = take_proclaim},
    {.path = "/v3electionpb.Election/Resign", MESSAGES(v3electionpb__resign), .take = take_resign},
    {.path = "/v3electionpb.Election/Leader", MESSAGES(v3electionpb__leader), .take = take_leader, QUEUED},
    {.path = "/v3electionpb.Election/Observe",
     MESSAGES(v3electionpb__leader),
     .streams_out = true,
     .take = take_leader,
     QUEUED},
    {0},
};
