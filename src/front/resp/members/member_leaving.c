/* A node that leaves a group (membership.h). It serves the clients from before, which notice nothing, and
 * sends later ones elsewhere (access/route.h). A node whose cluster is superseded sends all of them away. */
#include "base/time.h"
#include "front/resp/info/front_superseded.h"
#include "front/resp/core/front_text.h"
#include "front/resp/listen/listening.h"
#include "front/resp/members/members_state.h"
#include "front/resp/members/membership.h"

static const int64_t LOOK_NS = 100 * NS_PER_MS;

bool front_leaves(const struct front *front)
{
    return route_departure(&front->access, 0) != NULL;
}

uint32_t front_staying_count(const struct front *front, uint32_t group)
{
    uint32_t count = 0;
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        count += connection != NULL && !connection->gone &&
                 !route_came_late(&connection->front->access, &connection->caller, group);
    }
    return count;
}

void front_leaving_turn(struct front *front)
{
    const struct leaving *leaving = &front->access.leaving;
    bool due = leaving->count > 0 && front->now_ns >= members_of(front)->leaving_look_ns;
    if (!due && !route_rosters_changed(&front->access))
        return;
    route_follow_rosters(&front->access);
    members_of(front)->leaving_look_ns = front->now_ns + LOOK_NS;
    /* The first front has the clients that a node stays for. */
    for (uint32_t i = 0; i < leaving->count && front->options.number == 0; i++)
        if (front_staying_count(front, leaving->groups[i].group) == 0)
            node_let_go(front->node, leaving->groups[i].group);
}

static bool concerns_this_node(const struct command_spec *spec)
{
    if (spec->op == OP_TX_BEGIN || spec->op == OP_TX_COMMIT || spec->op == OP_TX_ABORT)
        return true; /* else what is sent behind them could take effect by itself, or be taken for the transaction's */
    return spec->kind == COMMAND_FRONT && (spec->flags & (CMD_STALE | CMD_PUBSUB)) == CMD_STALE && spec->op != OP_WATCH;
}

void front_supersede(struct front *front)
{
    members_of(front)->superseded = true;
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection == NULL || connection->gone)
            continue;
        connection_lack(connection, LACKS_SEAT);
        if (connection->pending > 0 || connection->coordinator != NULL || listener_subscribes(connection))
            connection_break(connection);
    }
}

/* With the words that Redis has for a demoted master and for stale data, after which clients look for another node. */
static const char *refuse_superseded(const struct front_call *call)
{
    if (concerns_this_node(call->spec) && call->spec->op != OP_TX_BEGIN)
        return NULL;
    buffer_clear(&call->front->text);
    front_print(&call->front->text,
                "%s this cluster is superseded, because its standby site was promoted; nothing was executed: connect "
                "to that site",
                call->spec->kind == COMMAND_UPDATE ? "READONLY" : "MASTERDOWN");
    return front_error_text(call->front);
}

const char *front_send_away(const struct front_call *call)
{
    struct front *front = call->front;
    if (members_of(front)->superseded)
        return refuse_superseded(call);
    if (!front_leaves(front)) /* it was taken back */
        call->connection->lacks &= (uint8_t)~LACKS_SEAT;
    if (!front_leaves(front) || concerns_this_node(call->spec))
        return NULL;
    if (call->spec->first_key > 0 && (uint32_t)call->spec->first_key < call->words.count)
        return front_moved(call->connection, 0, call_argument(call, (uint32_t)call->spec->first_key));
    struct span address = front_member_address(call->connection, 0);
    if (address.size == 0)
        address = span_string("another node");
    buffer_clear(&front->text);
    front_print(&front->text, "CLUSTERDOWN this node leaves its cluster; nothing was executed: connect to %.*s",
                (int)address.size, (const char *)address.data);
    return front_error_text(front);
}
