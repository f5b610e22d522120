/* Cluster and Maintenance (etcd_cluster.h). A member's ID is the number of its node. */
#include "front/etcd/etcd_cluster.h"

#include <stdio.h>

#include "front/etcd/etcd_front.h"
#include "front/etcd/pb.h"
#include "node/capabilities.h"
#include "proto/admin.pb-c.h"
#include "node/node_balance.h"
#include "node/node_members.h"
#include "node/node_ports.h"
#include "service/names/names_request.h"

/* Has that node no vote in the group `names`, or in `default` before there is one? */
static bool is_learner(const struct etcd_front *front, uint32_t id)
{
    return node_can(front->access.node)->join_cluster && !route_is_member(&front->access, front->group.number, id);
}

/* ---- members ---- */

struct listed_member {
    Etcdserverpb__Member member;
    char name[24], peer_url[16 + ROSTER_ADDRESS_SIZE], client_url[16 + NODE_FRONT_ADDRESS_SIZE];
    char *peer_urls[1], *client_urls[1];
};

struct member_list {
    struct listed_member listed[ROSTER_NODES_MAX];
    Etcdserverpb__Member *members[ROSTER_NODES_MAX];
};

/* Clients go on to use these URLs as they use the present one, so they get ports of the kind by which they came. */
static void describe(const struct etcd_call *call, uint32_t id, struct listed_member *out)
{
    struct node *node = call->front->access.node;
    bool secure = call->connection->secure;
    struct cluster_node known;
    char address[NODE_FRONT_ADDRESS_SIZE];
    etcdserverpb__member__init(&out->member);
    snprintf(out->name, sizeof out->name, "node-%u", id);
    out->member.id = id;
    out->member.name = out->name;
    out->member.islearner = is_learner(call->front, id);
    out->member.peerurls = out->peer_urls;
    out->member.clienturls = out->client_urls;
    if (node_cluster_node(node, id, &known) && known.seat.address[0] != '\0') {
        snprintf(out->peer_url, sizeof out->peer_url, "lockstep://%s", known.seat.address);
        out->peer_urls[out->member.n_peerurls++] = out->peer_url;
    }
    if (node_front_address(node, id, "etcd", secure, address)) {
        snprintf(out->client_url, sizeof out->client_url, "%s://%s", secure ? "https" : "http", address);
        out->client_urls[out->member.n_clienturls++] = out->client_url;
    }
}

/* A gateway names only itself, since a client that went past it would believe a single node. */
static void take_member_list(struct etcd_call *call, const ProtobufCMessage *request)
{
    struct access *access = &call->front->access;
    (void)request;
    struct member_list *list = heap_alloc(access->heap, sizeof *list);
    if (list == NULL) {
        etcd_call_lacks_memory(call);
        return;
    }
    uint32_t ids[ROSTER_NODES_MAX];
    uint32_t count = node_can(access->node)->trust_one_member ? node_cluster_nodes(access->node, ids) : 0;
    if (count == 0)
        ids[count++] = node_id(access->node);
    for (uint32_t i = 0; i < count; i++) {
        describe(call, ids[i], &list->listed[i]);
        list->members[i] = &list->listed[i].member;
    }
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, 0);
    Etcdserverpb__MemberListResponse response = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
    response.header = &header;
    response.n_members = count;
    response.members = list->members;
    etcd_call_send(call, &response.base);
    heap_free(access->heap, list);
}

/* ---- status ---- */

static void status_answered(struct etcd_call *call, struct names_answer *answer)
{
    static char version[] = ETCD_VERSION, no_leader[] = "etcdserver: no leader";
    char alarm[48], *errors[2];
    const struct etcd_front *front = call->front;
    struct names_status status;
    struct node_group_status group = {0};
    if (!names_take_status(&answer->rest, &status)) {
        etcd_call_misanswered(call);
        return;
    }
    Etcdserverpb__ResponseHeader header = etcd_header(front, answer->revision);
    Etcdserverpb__StatusResponse response = ETCDSERVERPB__STATUS_RESPONSE__INIT;
    bool is_here = node_group_status(front->access.node, front->group.number, &group);
    response.header = &header;
    response.version = version;
    response.dbsize = response.dbsizeinuse = (int64_t)status.bytes;
    response.leader = is_here ? group.member.orderer : node_group_leader(front->access.node, front->group.number);
    response.raftindex = group.member.commit_index;
    response.raftterm = header.raft_term;
    response.raftappliedindex = group.state_index;
    response.islearner = is_learner(front, node_id(front->access.node));
    response.errors = errors;
    if (is_here && group.member.orderer == 0 && node_can(front->access.node)->see_progress)
        errors[response.n_errors++] = no_leader;
    snprintf(alarm, sizeof alarm, "memberID:%u alarm:NOSPACE ", node_id(front->access.node));
    if (status.refuses)
        errors[response.n_errors++] = alarm;
    etcd_call_send(call, &response.base);
}

static void take_status(struct etcd_call *call, const ProtobufCMessage *request)
{
    (void)request;
    etcd_call_ask_composed(call, names_compose_status(&call->front->command), ETCD_READ_HERE, status_answered);
}

/* ---- what lockstep does in its own way ---- */

/* The header is the first field of every response, so this fits each that has nothing else to say. */
static void take_nothing_to_do(struct etcd_call *call, const ProtobufCMessage *request)
{
    struct pb_writer writer = etcd_response_begin(call->front, 0);
    (void)request;
    etcd_response_send(call, &writer);
}

/* The alarm is the whole group's, and each node names itself. */
static void alarm_answered(struct etcd_call *call, struct names_answer *answer)
{
    struct names_status status;
    if (!names_take_status(&answer->rest, &status)) {
        etcd_call_misanswered(call);
        return;
    }
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, answer->revision);
    Etcdserverpb__AlarmMember alarm = ETCDSERVERPB__ALARM_MEMBER__INIT;
    Etcdserverpb__AlarmResponse response = ETCDSERVERPB__ALARM_RESPONSE__INIT;
    alarm.memberid = node_id(call->front->access.node);
    alarm.alarm = ETCDSERVERPB__ALARM_TYPE__NOSPACE;
    response.header = &header;
    response.alarms = (Etcdserverpb__AlarmMember *[]){&alarm};
    response.n_alarms = status.refuses;
    etcd_call_send(call, &response.base);
}

/* The alarm ends by itself, so there is nothing to disarm. */
static void take_alarm(struct etcd_call *call, const ProtobufCMessage *request)
{
    Etcdserverpb__AlarmRequest__AlarmAction action = ((const Etcdserverpb__AlarmRequest *)request)->action;
    if (action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE)
        etcd_call_finish(call, GRPC_UNIMPLEMENTED,
                         "lockstep has no alarms that a client could raise; `lockstep doctor` reports what is wrong");
    else if (action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET && call->front->group.exists)
        etcd_call_ask_composed(call, names_compose_status(&call->front->command), ETCD_READ_HERE, alarm_answered);
    else
        take_nothing_to_do(call, request);
}

static void take_refused(struct etcd_call *call, const ProtobufCMessage *request)
{
    /* The first of these that is a part of the path decides. */
    static const struct {
        const char *part, *text;
    } refusals[] = {
        {"/MemberRemove", "lockstep changes its members in its own way: use `lockstep member remove`"},
        {"/MemberUpdate", "lockstep changes its members in its own way: use `lockstep member replace`"},
        {"/Member", "lockstep changes its members in its own way: start a node with `lockstep server --join`, and "
                    "use `lockstep member add`"},
        {"/MoveLeader", "lockstep moves its leaders in its own way: use `lockstep leader transfer`"},
        {"/Hash", "lockstep compares its members' data in its own way: use `lockstep scrub`"},
        {"", "lockstep has levels instead of cluster versions: see `lockstep level`"},
    };
    size_t place = 0;
    (void)request;
    while (strstr(call->method->path, refusals[place].part) == NULL)
        place++;
    etcd_call_finish(call, GRPC_UNIMPLEMENTED, refusals[place].text);
}

#define METHOD(name, asked, answered, ...)                                                                             \
    {                                                                                                                  \
        .path = "/etcdserverpb." name, .request = &etcdserverpb__##asked##__descriptor,                                \
        .response = &etcdserverpb__##answered##__descriptor, __VA_ARGS__                                               \
    }
#define REFUSED(name) METHOD(name, empty, empty, .groupless = true, .take = take_refused)

const struct etcd_method etcd_cluster_methods[] = {
    METHOD("Cluster/MemberList", member_list_request, member_list_response, .groupless = true, .is_public = true,
           .take = take_member_list),
    METHOD("Maintenance/Status", status_request, status_response, .take = take_status),
    METHOD("Maintenance/Alarm", alarm_request, alarm_response, .groupless = true, .take = take_alarm),
    METHOD("Maintenance/Defragment", empty, header_response, .groupless = true, .take = take_nothing_to_do),
    REFUSED("Maintenance/Hash"),
    REFUSED("Maintenance/HashKV"),
    REFUSED("Maintenance/MoveLeader"),
    REFUSED("Maintenance/Downgrade"),
    REFUSED("Cluster/MemberAdd"),
    REFUSED("Cluster/MemberRemove"),
    REFUSED("Cluster/MemberUpdate"),
    REFUSED("Cluster/MemberPromote"),
    {0},
};
