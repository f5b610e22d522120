/* What a node sees as a sentinel (sentinel.h).
 *
 * The master is the leader of `default`, because writes take the shortest way there. Every node takes writes, though,
 * so another node stands in where the leader lacks the keys of some group. That is the suitable node with the lowest
 * number, so that all sentinels agree. A gateway names only itself: its clients must not trust a single node. */
#include <stdio.h>

#include "base/array.h"
#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/sentinel/sentinel_state.h"
#include "node/capabilities.h"
#include "node/node_members.h"
#include "node/node_referrals.h"
#include "node/node_topics.h"

static const int64_t LOOK_NS = 50 * NS_PER_MS;
/* Each look wakes all parts, and the part `clients` does that so often anyway. */
static const int64_t UNUSED_LOOK_NS = 100 * NS_PER_MS;
/* Nodes ask for each other's clocks this often, and gateways ask for the users, so a longer silence is a fault. */
static const int64_t CLOCKS_NS = NS_PER_S;
/* Other sentinels may name a partitioned node for about this long, and send more clients to it. */
static const int64_t CLOSE_AGAIN_NS = 3 * NS_PER_S;
enum { ELECTIONS_TO_DOWN = 5, DOWNS_TO_PARTITION = 3 };

static struct node_group_status default_status(const struct front *front)
{
    struct node_group_status status = {0};
    (void)node_group_status(front->node, 0, &status);
    return status;
}

int64_t sentinel_down_after_ns(const struct front *front)
{
    return ELECTIONS_TO_DOWN * default_status(front).spec->tuning.election_timeout_ns + node_travel_ns(front->node);
}

/* ---- names and addresses ---- */

struct span sentinel_name(const struct front *front, uint32_t place)
{
    const char *names = front->options.sentinel_names, *cluster = front->options.cluster_name;
    if (names == NULL || names[0] == '\0') {
        bool second = place == 1 && cluster != NULL && strcmp(cluster, "mymaster") != 0;
        return span_string(place == 0 ? "mymaster" : second ? cluster : "");
    }
    for (; place > 0 && *names != '\0'; names++)
        place -= *names == ',';
    return span_of(names, strcspn(names, ","));
}

void sentinel_id(uint32_t number, char out[SENTINEL_ID_SIZE])
{
    snprintf(out, SENTINEL_ID_SIZE, "%040x", number);
}

struct sentinel_address sentinel_address(const struct connection *connection, const struct sentinel_node *node)
{
    struct sentinel_address address = {front_host_for(connection, span_string(node->host)),
                                       span_string(connection->tls ? node->tls_port : node->port)};
    if (address.port.size == 0 && node->number == node_id(connection->front->node))
        front_split_address(span_string(connection->local), &address.host, &address.port);
    return address;
}

const struct sentinel_node *sentinel_find(const struct sentinel_view *view, uint32_t number)
{
    for (uint32_t i = 0; i < view->count; i++)
        if (view->nodes[i].number == number)
            return &view->nodes[i];
    return NULL;
}

/* Where the leader will not do. */
static bool is_better(const struct sentinel_node *node, const struct sentinel_node *than)
{
    if (node->only_reads)
        return false;
    return than == NULL ||
           (node->has_all_keys != than->has_all_keys ? node->has_all_keys : node->number < than->number);
}

const struct sentinel_node *sentinel_master(const struct connection *connection, const struct sentinel_view *view)
{
    if (view->master.number != 0 && sentinel_address(connection, &view->master).port.size > 0)
        return &view->master;
    const struct sentinel_node *best = NULL;
    for (const struct sentinel_node *node = view->nodes; node < view->nodes + view->count; node++)
        if (node->up && sentinel_address(connection, node).port.size > 0 && is_better(node, best))
            best = node;
    return best;
}

bool sentinel_is_replica(const struct sentinel_node *node, const struct sentinel_node *master)
{
    return node->number != master->number && (node->has_all_keys || !master->has_all_keys);
}

/* ---- the nodes ---- */

static void copy_text(char *out, size_t size, struct span text)
{
    snprintf(out, size, "%.*s", (int)text.size, text.size > 0 ? (const char *)text.data : "");
}

static void set_addresses(struct sentinel_node *node, struct span plain, struct span tls)
{
    struct span host, tls_host, port;
    front_split_address(tls, &tls_host, &port);
    copy_text(node->tls_port, sizeof node->tls_port, port);
    front_split_address(plain, &host, &port);
    copy_text(node->port, sizeof node->port, port);
    copy_text(node->host, sizeof node->host, port.size > 0 ? host : tls_host);
}

static bool has_all_keys(const struct front *front, uint32_t number)
{
    const struct sentinel *sentinel = sentinel_of(front)->sentinel;
    const struct sentinel_node *known = sentinel->rosters_known ? sentinel_find(&sentinel->before, number) : NULL;
    if (known != NULL)
        return known->has_all_keys;
    const struct directory *directory = node_directory(front->node);
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory->groups[i].prefix_size > 0 && !route_has_copy(&front->access, &directory->groups[i], number))
            return false;
    return true;
}

static void add_node(struct front *front, struct sentinel_node *node)
{
    struct sentinel_view *view = &sentinel_of(front)->sentinel->view;
    struct member_progress progress;
    for (uint32_t i = 0; node_member_progress(front->node, 0, i, &progress); i++)
        if (progress.node == node->number)
            node->stored_index = progress.stored_index;
    node->has_all_keys = has_all_keys(front, node->number);
    node->only_reads = node_is_replica(front->node, node->number);
    (void)array_append(front->heap, &view->nodes, &view->count, &view->capacity, *node);
}

/* Of the members of `default`, this node included. */
struct reach {
    uint32_t connected, up;
    uint32_t prompt; /* they have not missed a single question for their clock */
};

static struct reach list_nodes(struct front *front, const struct node_group_status *status)
{
    struct sentinel_view *view = &sentinel_of(front)->sentinel->view;
    bool names_members = node_can(front->node)->trust_one_member;
    bool member = names_members && route_is_member(&front->access, 0, node_id(front->node));
    struct reach reach = {member, member, member};
    struct sentinel_node node = {.number = node_id(front->node),
                                 .up = true,
                                 .heard_ns = front->now_ns,
                                 .stored_index = status->member.last_index};
    const char *own = front->options.client_address;
    set_addresses(&node, span_string(own != NULL ? own : ""), span_string(front->tls_address));
    view->count = 0;
    view->member_count = !names_members || member;
    if (!names_members || member || node_is_replica(front->node, node.number))
        add_node(front, &node);
    int64_t down_after_ns = sentinel_down_after_ns(front);
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(front->node, place, &peer); place++) {
        bool votes = !peer.client && route_is_member(&front->access, 0, peer.node);
        if (!votes && !node_is_replica(front->node, peer.node))
            continue;
        node = (struct sentinel_node){.number = peer.node, .heard_ns = peer.last_heard_ns};
        int64_t overdue_ns = front->now_ns - node.heard_ns - CLOCKS_NS;
        node.up = peer.connected && overdue_ns < down_after_ns;
        reach.connected += votes && peer.connected;
        reach.up += votes && node.up;
        reach.prompt += votes && peer.connected && overdue_ns < down_after_ns / ELECTIONS_TO_DOWN;
        view->member_count += votes && names_members;
        set_addresses(&node, peer.plain_closed ? span_string("") : peer.client_address, peer.tls_address);
        if (names_members && (node.port[0] != '\0' || node.tls_port[0] != '\0'))
            add_node(front, &node);
    }
    return reach;
}

/* ---- the master ---- */

/* NULL: this node's clients would not be served now. */
static const struct sentinel_node *choose_master(const struct front *front, const struct node_group_status *status)
{
    const struct sentinel_view *view = &sentinel_of(front)->sentinel->view;
    struct view_now now = {.orderer = status->member.orderer, .works = status->member.orderer != 0};
    /* A PBFT member that is alone in a view change is in a view whose primary orders nothing. Its status knows. */
    if (group_can(status->spec)->rely_on_leader)
        (void)node_view_now(front->node, 0, &now);
    const struct sentinel_node *leader = sentinel_find(view, now.orderer), *best = NULL;
    /* A dead leader is about to be replaced. Only PBFT keeps it until a request has waited for it in vain. */
    if (!now.works || (leader != NULL && !leader->up && group_can(status->spec)->rely_on_leader))
        return NULL;
    for (const struct sentinel_node *node = view->nodes; node < view->nodes + view->count; node++)
        if (node->up && is_better(node, best))
            best = node;
    bool lacks_keys = leader != NULL && !leader->has_all_keys && best != NULL && best->has_all_keys;
    return leader != NULL && leader->up && !lacks_keys ? leader : best;
}

/* A node cannot tell whether it is partitioned or the others are dead. It acts on the first, which does no harm. */
static void follow_partition(struct front *front, struct reach reach)
{
    struct sentinel *sentinel = sentinel_of(front)->sentinel;
    if (sentinel->view.serves) {
        sentinel->unserved_ns = sentinel->close_ns = 0;
        sentinel->partitioned = false;
        return;
    }
    if (sentinel->unserved_ns == 0)
        sentinel->unserved_ns = front->now_ns;
    int64_t for_ns = front->now_ns - sentinel->unserved_ns, down_after_ns = sentinel_down_after_ns(front);
    sentinel->partitioned |= reach.connected < sentinel->view.quorum || for_ns >= DOWNS_TO_PARTITION * down_after_ns ||
                             (for_ns >= down_after_ns && reach.prompt < sentinel->view.quorum);
}

struct sentinel *sentinel_look(struct front *front)
{
    if (sentinel_of(front)->sentinel == NULL &&
        (sentinel_of(front)->sentinel = heap_alloc_zero(front->heap, sizeof *sentinel_of(front)->sentinel)) == NULL)
        return NULL;
    front_wake(front, FRONT_PART_sentinel);
    struct sentinel *sentinel = sentinel_of(front)->sentinel;
    struct sentinel_view *view = &sentinel->view, spare = sentinel->before;
    sentinel->before = *view;
    view->nodes = spare.nodes;
    view->capacity = spare.capacity;

    uint64_t changes = node_roster_changes(front->node) + node_group_changes(front->node);
    sentinel->rosters_known = sentinel->roster_changes == changes;
    sentinel->roster_changes = changes;
    struct node_group_status status = default_status(front);
    const struct group_spec *spec = status.spec;
    const struct traits *traits = &group_protocol(spec)->traits;
    view->quorum = traits->quorum != NULL ? traits->quorum(spec->member_count, spec->k) : 1;
    struct reach reach = list_nodes(front, &status);
    const struct sentinel_node *master = reach.up >= view->quorum ? choose_master(front, &status) : NULL;
    view->serves = master != NULL;
    if (master != NULL) {
        if (master->number != view->master.number)
            sentinel->switched_ns = front->now_ns;
        view->master = *master;
        view->epoch = status.member.term;
    }
    follow_partition(front, reach);
    if (sentinel->before.count > 0)
        sentinel_publish_changes(front);
    return sentinel;
}

void sentinel_turn(struct front *front)
{
    bool is_used = sentinel_of(front)->sentinel != NULL || node_has_referred(front->node);
    sentinel_of(front)->sentinel_ns = front->now_ns + (is_used ? LOOK_NS : UNUSED_LOOK_NS);
    struct sentinel *sentinel = is_used ? sentinel_look(front) : NULL;
    if (sentinel == NULL || !sentinel->partitioned || front->now_ns < sentinel->close_ns)
        return;
    /* A node that has just started may have clients from its former process, which wait for it to connect. */
    if (front->handover.arrives)
        return;
    sentinel->closed += sentinel_close_clients(front);
    sentinel->close_ns = sentinel->close_ns == 0 ? front->now_ns + CLOSE_AGAIN_NS : INT64_MAX;
}

void sentinel_free(struct front *front)
{
    if (sentinel_of(front)->sentinel == NULL)
        return;
    heap_free(front->heap, sentinel_of(front)->sentinel->view.nodes);
    heap_free(front->heap, sentinel_of(front)->sentinel->before.nodes);
    heap_free(front->heap, sentinel_of(front)->sentinel);
}
