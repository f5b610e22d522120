/* The rights that requests need (needs.h). */
#include "front/etcd/auth/needs.h"

#include "proto/admin.pb-c.h"
#include "proto/election.pb-c.h"
#include "proto/lock.pb-c.h"

struct judging {
    const struct known_user *user;
    struct heap *heap;
    struct needs *needs;
};

/* Each gets the struct of its descriptor. */
typedef bool judge(struct judging *judging, const void *message);

static const ProtobufCBinaryData NO_END = {0};

static bool may(const struct judging *judging, enum range_use use, ProtobufCBinaryData key, ProtobufCBinaryData end)
{
    bool allowed = range_is_allowed(judging->user, use, etcd_span(key), etcd_span(end));
    if (!allowed)
        judging->needs->denied = etcd_span(key);
    return allowed;
}

/* Always true, so that it can stand among conditions. */
static bool with_lease(struct judging *judging, int64_t id)
{
    struct needs *needs = judging->needs;
    bool known = id == 0 || needs->lease_count > NEEDS_LEASES_MAX;
    for (uint32_t i = 0; !known && i < needs->lease_count; i++)
        known = needs->leases[i] == id;
    if (!known && needs->lease_count++ < NEEDS_LEASES_MAX)
        needs->leases[needs->lease_count - 1] = id;
    return true;
}

static bool judge_nothing(struct judging *judging, const void *message)
{
    (void)judging;
    (void)message;
    return true;
}

/* ---- keys ---- */

static bool judge_range(struct judging *judging, const void *message)
{
    const Etcdserverpb__RangeRequest *request = message;
    return may(judging, RANGE_READ, request->key, request->range_end);
}

static bool judge_put(struct judging *judging, const void *message)
{
    const Etcdserverpb__PutRequest *request = message;
    return may(judging, RANGE_PUT, request->key, NO_END) &&
           (!request->prev_kv || may(judging, RANGE_READ, request->key, NO_END)) && with_lease(judging, request->lease);
}

static bool judge_delete(struct judging *judging, const void *message)
{
    const Etcdserverpb__DeleteRangeRequest *request = message;
    return may(judging, RANGE_DELETE, request->key, request->range_end) &&
           (!request->prev_kv || may(judging, RANGE_READ, request->key, request->range_end));
}

static judge judge_txn;

static bool judge_operations(struct judging *judging, Etcdserverpb__RequestOp *const *operations, size_t count)
{
    bool allowed = true;
    for (size_t i = 0; allowed && i < count; i++) {
        const Etcdserverpb__RequestOp *operation = operations[i];
        if (operation->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE)
            allowed = judge_range(judging, operation->request_range);
        else if (operation->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
            allowed = judge_put(judging, operation->request_put);
        else if (operation->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE)
            allowed = judge_delete(judging, operation->request_delete_range);
        else if (operation->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
            allowed = judge_txn(judging, operation->request_txn);
    }
    return allowed;
}

static bool judge_txn(struct judging *judging, const void *message)
{
    const Etcdserverpb__TxnRequest *request = message;
    for (size_t i = 0; i < request->n_compare; i++)
        if (!may(judging, RANGE_READ, request->compare[i]->key, request->compare[i]->range_end))
            return false;
    return judge_operations(judging, request->success, request->n_success) &&
           judge_operations(judging, request->failure, request->n_failure);
}

static bool judge_compaction(struct judging *judging, const void *message)
{
    (void)message;
    return range_all_are_allowed(judging->user, RANGE_DELETE);
}

static bool judge_watch(struct judging *judging, const void *message)
{
    const Etcdserverpb__WatchRequest *request = message;
    if (request->request_union_case != ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST)
        return true;
    const Etcdserverpb__WatchCreateRequest *create = request->create_request;
    static uint8_t least[1]; /* a watch without a key has this one, as in etcd */
    return may(judging, RANGE_READ, create->key.len > 0 ? create->key : (ProtobufCBinaryData){1, least},
               create->range_end);
}

/* ---- leases ---- */

static bool judge_grant(struct judging *judging, const void *message)
{
    (void)message;
    return range_any_is_allowed(judging->user, RANGE_PUT);
}

static bool judge_revoke(struct judging *judging, const void *message)
{
    return judge_grant(judging, message) &&
           with_lease(judging, ((const Etcdserverpb__LeaseRevokeRequest *)message)->id);
}

static bool judge_keep_alive(struct judging *judging, const void *message)
{
    return judge_grant(judging, message) &&
           with_lease(judging, ((const Etcdserverpb__LeaseKeepAliveRequest *)message)->id);
}

enum range_use needs_of_lease_keys(const ProtobufCMessageDescriptor *request)
{
    return request == &etcdserverpb__lease_revoke_request__descriptor ? RANGE_DELETE : RANGE_PUT;
}

/* ---- locks and elections ---- */

/* For all keys under NAME/. Without memory the answer is no. */
static bool may_in_queue(struct judging *judging, ProtobufCBinaryData name, bool enters)
{
    size_t size = name.len + 1;
    uint8_t *both = heap_alloc(judging->heap, 2 * size);
    if (both == NULL)
        return false;
    ProtobufCBinaryData key = {size, both}, end = {size, both + size};
    for (size_t i = 0; i < name.len; i++)
        key.data[i] = end.data[i] = name.data[i];
    key.data[name.len] = '/';
    end.data[name.len] = '/' + 1;
    bool allowed = may(judging, RANGE_READ, key, end) &&
                   (!enters || (may(judging, RANGE_PUT, key, end) && may(judging, RANGE_DELETE, key, end)));
    judging->needs->denied = etcd_span(name);
    heap_free(judging->heap, both);
    return allowed;
}

static bool judge_lock(struct judging *judging, const void *message)
{
    const V3lockpb__LockRequest *request = message;
    return may_in_queue(judging, request->name, true) && with_lease(judging, request->lease);
}

static bool judge_unlock(struct judging *judging, const void *message)
{
    return may(judging, RANGE_DELETE, ((const V3lockpb__UnlockRequest *)message)->key, NO_END);
}

static bool judge_campaign(struct judging *judging, const void *message)
{
    const V3electionpb__CampaignRequest *request = message;
    return may_in_queue(judging, request->name, true) && with_lease(judging, request->lease);
}

static bool judge_leader(struct judging *judging, const void *message)
{
    return may_in_queue(judging, ((const V3electionpb__LeaderRequest *)message)->name, false);
}

static bool may_as_leader(struct judging *judging, const V3electionpb__LeaderKey *leader, enum range_use use)
{
    return leader == NULL || (may(judging, RANGE_READ, leader->key, NO_END) && may(judging, use, leader->key, NO_END));
}

static bool judge_proclaim(struct judging *judging, const void *message)
{
    return may_as_leader(judging, ((const V3electionpb__ProclaimRequest *)message)->leader, RANGE_PUT);
}

static bool judge_resign(struct judging *judging, const void *message)
{
    return may_as_leader(judging, ((const V3electionpb__ResignRequest *)message)->leader, RANGE_DELETE);
}

bool needs_are_met(const struct known_user *user, const ProtobufCMessage *request, struct heap *heap,
                   struct needs *needs)
{
    static const struct {
        const ProtobufCMessageDescriptor *descriptor;
        judge *allows;
    } judges[] = {
        {&etcdserverpb__range_request__descriptor, judge_range},
        {&etcdserverpb__put_request__descriptor, judge_put},
        {&etcdserverpb__delete_range_request__descriptor, judge_delete},
        {&etcdserverpb__txn_request__descriptor, judge_txn},
        {&etcdserverpb__compaction_request__descriptor, judge_compaction},
        {&etcdserverpb__watch_request__descriptor, judge_watch},
        {&etcdserverpb__lease_grant_request__descriptor, judge_grant},
        {&etcdserverpb__lease_revoke_request__descriptor, judge_revoke},
        {&etcdserverpb__lease_keep_alive_request__descriptor, judge_keep_alive},
        {&etcdserverpb__lease_time_to_live_request__descriptor, judge_nothing}, /* but see etcd_may_see_keys */
        {&etcdserverpb__lease_leases_request__descriptor, judge_nothing},
        {&etcdserverpb__status_request__descriptor, judge_nothing},
        {&etcdserverpb__alarm_request__descriptor, judge_nothing},
        {&v3lockpb__lock_request__descriptor, judge_lock},
        {&v3lockpb__unlock_request__descriptor, judge_unlock},
        {&v3electionpb__campaign_request__descriptor, judge_campaign},
        {&v3electionpb__leader_request__descriptor, judge_leader},
        {&v3electionpb__proclaim_request__descriptor, judge_proclaim},
        {&v3electionpb__resign_request__descriptor, judge_resign},
    };
    needs->denied = (struct span){0};
    needs->lease_count = 0;
    for (size_t i = 0; i < sizeof judges / sizeof judges[0]; i++)
        if (judges[i].descriptor == request->descriptor)
            return judges[i].allows(&(struct judging){user, heap, needs}, request);
    return range_all_are_allowed(user, RANGE_READ) && range_all_are_allowed(user, RANGE_PUT) &&
           range_all_are_allowed(user, RANGE_DELETE);
}
