/* Finding and creating the group of a front's service (service_group.h). */
#include "access/service_group.h"

#include <stdio.h>

#include "base/time.h"
#include "contract/reply_read.h"
#include "node/capabilities.h"
#include "node/node_members.h"
#include "node/node_shards.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/names/names.h"

/* Between attempts. The second is for an answer that only an operator can change. */
static const int64_t SOON_NS = 100 * NS_PER_MS, LATER_NS = 5 * NS_PER_S;

const struct service_group_kind names_group_kind = {NAMES_GROUP, NAMES_SERVICE, "--etcd-protocol"};

bool service_group_takes_protocol(const char *name)
{
    const struct protocol *protocol = protocol_find(name);
    return protocol != NULL && protocol_is_consensus(protocol) &&
           (protocol->maturity == MATURITY_PRODUCTION || strcmp(name, "pbft") == 0);
}

static void explain(struct service_group *group, struct span why)
{
    snprintf(group->absence, sizeof group->absence, "the group %s cannot be used yet: %.*s", group->kind->name,
             (int)why.size, (const char *)why.data);
}

void service_group_init(struct service_group *group, const struct service_group_kind *kind, const char *protocol)
{
    *group = (struct service_group){.kind = kind, .protocol = protocol};
    snprintf(group->elsewhere, sizeof group->elsewhere,
             "this node does not serve the group %s; ask one of its members, which GROUP.LIST names", kind->name);
    explain(group, span_string("it is being created, which needs a quorum; try again"));
}

uint32_t service_group_find(const struct service_group_kind *kind, const struct node *node)
{
    const struct directory_group *listed = directory_find(node_directory(node), span_string(kind->name));
    return listed != NULL && strcmp(listed->service, kind->service) == 0 ? listed->number : 0;
}

/* In the simulator the first group itself may be the one. */
static void search(struct service_group *group, const struct node *node)
{
    struct node_group_status first;
    group->searched = true;
    group->changes = node_group_changes(node);
    group->number = service_group_find(group->kind, node);
    group->exists = group->number != 0 || (node_group_status(node, 0, &first) &&
                                           (strcmp(first.spec->name, group->kind->name) == 0 ||
                                            strcmp(first.spec->service->name, group->kind->service) == 0));
    if (group->exists) { /* what came of the attempts to create it no longer holds once it is absent again */
        explain(group, span_string("it has been dropped and is being created again, which needs a quorum; try again"));
        group->again_ns = 0;
        group->has_existed = true;
    }
}

/* ---- creating ---- */

static void on_answer(const struct ask *ask, const struct answer *answer)
{
    struct service_group *group = ask->context;
    group->asking = false;
    if (group->exists)
        return;
    struct resp_token token;
    bool refused = answer->kind == ANSWER_VALUE && resp_token_read(answer->bytes, &token) > 0 && token.type == '-';
    if (refused)
        explain(group, token.text);
    group->again_ns = answer->now_ns + (answer->kind == ANSWER_VALUE ? LATER_NS : SOON_NS);
}

static bool is_changing(const struct roster *roster)
{
    uint32_t planned = roster_list(roster, SEAT_PLANNED, NULL);
    return planned > 0 && (roster_list(roster, SEAT_MEMBER, NULL) != planned ||
                           roster_list(roster, SEAT_MEMBER | SEAT_PLANNED, NULL) != planned);
}

static bool ask_to_create(struct service_group *group, struct access *access, const struct protocol *protocol,
                          const struct roster *roster)
{
    enum { TEXTS = 4 };
    uint32_t members[ROSTER_SEATS_MAX], count = roster_list(roster, SEAT_MEMBER, members);
    uint8_t numbers[1 + ROSTER_SEATS_MAX][4];
    struct span arguments[TEXTS + 1 + ROSTER_SEATS_MAX] = {span_string(group->kind->name), span_string(protocol->name),
                                                           span_string(group->kind->service), span_string("")};
    for (uint32_t i = 0; i <= count; i++) {
        store_u32(numbers[i], i == 0 ? protocol_faults_masked(protocol, count) : members[i - 1]);
        arguments[TEXTS + i] = span_of(numbers[i], sizeof numbers[i]);
    }
    struct buffer command = {.heap = access->heap};
    bool asked = access_compose(&command, OP_GROUP_CREATE, arguments, TEXTS + 1 + count);
    const struct ask ask = {.command = buffer_span(&command), .done = on_answer, .context = group};
    asked = asked && ask_begin(access, &ask);
    buffer_free(&command);
    return asked;
}

enum { WHY_SIZE = 200 };

/* Returns NULL if it has asked, and else why not, which it may have written into `why`. */
static const char *create(struct service_group *group, struct access *access, char why[WHY_SIZE])
{
    const struct service_group_kind *kind = group->kind;
    struct node_group_status first;
    struct roster roster;
    if (directory_find(node_directory(access->node), span_string(kind->name)) != NULL)
        return "a group of that name runs another service; move its keys away, and drop it with GROUP.DROP";
    if (!node_group_status(access->node, 0, &first) || !node_roster(access->node, 0, &roster)) {
        snprintf(why, WHY_SIZE,
                 "the cluster has more nodes than a group may have members; create it with GROUP.CREATE %s PROTOCOL "
                 "raft SERVICE %s MEMBERS 1,2,3",
                 kind->name, kind->service);
        return why;
    }
    if (is_changing(&roster))
        return "the members of the cluster are being changed; wait for that";
    const struct protocol *usual = group_protocol(first.spec);
    const struct protocol *protocol = group->protocol != NULL ? protocol_find(group->protocol) : usual;
    if (!service_group_takes_protocol(protocol->name)) {
        snprintf(why, WHY_SIZE,
                 "it must run raft, paxos or pbft, and the cluster runs another protocol; choose one with %s",
                 kind->option);
        return why;
    }
    if (protocol->masks > MASKS_TIMING && usual->masks < protocol->masks) {
        snprintf(why, WHY_SIZE,
                 "its protocol masks lying members, but that of the cluster does not; leave out %s, or begin a cluster "
                 "with that protocol",
                 kind->option);
        return why;
    }
    group->asking = ask_to_create(group, access, protocol, &roster);
    return group->asking ? NULL : "this node has no memory left";
}

void service_group_turn(struct service_group *group, struct access *access)
{
    if (!group->searched || group->changes != node_group_changes(access->node))
        search(group, access->node);
    if (service_group_next_ns(group) > access->now_ns)
        return;
    char room[WHY_SIZE];
    const char *why = create(group, access, room);
    if (why != NULL)
        explain(group, span_string(why));
    group->again_ns = access->now_ns + SOON_NS;
}

int64_t service_group_next_ns(const struct service_group *group)
{
    return group->exists || group->asking || (group->has_existed && group->is_unneeded) ? INT64_MAX : group->again_ns;
}

const char *service_group_unreachable(const struct service_group *group, struct access *access)
{
    if (!group->exists)
        return group->absence;
    return node_reach_group(access->node, group->number) ? NULL : group->elsewhere;
}
