/* The commands that change a roster (membership.h). Here their words are read; node/ judges them. */
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/members/membership.h"
#include "node/capabilities.h"

static const char bad_number[] = "ERR the number of a node is 1 to 999999999";
static const char at_gateway[] = "ERR a gateway changes no members; ask one of the nodes";

/* Of one of the commands. */
struct change {
    struct seat seat;
    struct replica replica; /* node 0: the seat is not a replica's */
    struct member_plan plan;
};

static bool ask_node(const struct front_call *call, const struct change *change, uint64_t cookie, char *why)
{
    struct node *node = call->front->node;
    if (call->spec->op == OP_MEMBER_ADMIT && change->replica.node != 0)
        return node_admit_replica(node, &change->seat, &change->replica, cookie, why);
    if (call->spec->op == OP_MEMBER_ADMIT)
        return node_admit(node, &change->seat, cookie, why);
    if (call->spec->op == OP_MEMBER_DISMISS)
        return node_dismiss(node, change->seat.node, cookie, why);
    return node_plan(node, &change->plan, cookie, why);
}

static enum front_outcome hand_in(struct front_call *call, const struct change *change)
{
    struct connection *connection = call->connection;
    char why[NODE_WHY_SIZE];
    if (connection_unanswered(connection) > 0) /* it is judged by the roster that those leave */
        return front_stall(connection, &for_answers);
    if (!front_may_submit(connection, change->plan.group, false))
        return FRONT_STALL;
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, MEANING_PLAIN, &ok);
    if (!ok)
        return front_group_error(call, "OOM no memory left to hold the request");
    if (ask_node(call, change, connection_cookie(connection, sequence), why)) {
        front_submitted(connection, change->plan.group, true);
        return FRONT_DONE;
    }
    buffer_clear(&call->front->value);
    (void)reply_error(&call->front->value, why);
    connection_answer(connection, sequence, buffer_span(&call->front->value));
    return FRONT_DONE;
}

/* ---- nodes ---- */

/* It will stand in logs and on terminals. */
static bool read_address(struct span word, char out[ROSTER_ADDRESS_SIZE])
{
    struct span host, port;
    uint64_t number;
    front_split_address(word, &host, &port);
    if (word.size >= ROSTER_ADDRESS_SIZE || host.size == 0 || !front_number(port, &number) || number == 0 ||
        number > UINT16_MAX)
        return false;
    for (size_t i = 0; i < word.size; i++)
        if (word.data[i] <= ' ' || word.data[i] > '~')
            return false;
    memcpy(out, word.data, word.size);
    out[word.size] = '\0';
    return true;
}

/* Two machines that join at one time ask for the same number. */
static bool is_anothers(const struct front *front, const struct seat *seat)
{
    struct cluster_node listed;
    return node_cluster_node(front->node, seat->node, &listed) &&
           (strcmp(listed.seat.address, seat->address) != 0 ||
            memcmp(listed.seat.key, seat->key, sizeof seat->key) != 0);
}

static const char admit_usage[] = "ERR syntax error; it is MEMBER.ADMIT number host:port [KEY digits] [REPLACE] "
                                  "[FOLLOWER | REPLICA [SITE name] [GROUPS names] [PROMOTED]]";

static const char *refusal_of(struct front *front, const char *fault)
{
    buffer_clear(&front->text);
    front_print(&front->text, "ERR %s", fault);
    return front_error_text(front);
}

/* The words from that place on. */
static const char *read_replica(const struct front_call *call, uint32_t place, struct replica *out)
{
    for (; place < call->words.count; place++) {
        struct span word = call_argument(call, place);
        bool is_site = front_same(word, "SITE");
        if (front_same(word, "PROMOTED")) {
            out->promoted = true;
            continue;
        }
        if ((!is_site && !front_same(word, "GROUPS")) || ++place == call->words.count)
            return admit_usage;
        struct span text = call_argument(call, place);
        const char *fault = is_site ? replica_site_fault(text) : replica_groups_fault(text);
        if (fault != NULL)
            return refusal_of(call->front, fault);
        char *to = is_site ? out->site : out->groups;
        if (text.size > 0)
            memcpy(to, text.data, text.size);
        to[text.size] = '\0';
    }
    return NULL;
}

static const char *read_seat(const struct front_call *call, struct seat *seat, struct replica *replica)
{
    bool replace = false;
    const char *error = NULL;
    if (!front_group_node(call_argument(call, 1), &seat->node))
        return bad_number;
    if (!read_address(call_argument(call, 2), seat->address))
        return "ERR the address is host:port, of the node's port for other nodes, in at most 127 bytes";
    for (uint32_t i = 3; i < call->words.count; i++) {
        if (front_same(call_argument(call, i), "REPLICA")) {
            replica->node = seat->node;
            error = read_replica(call, i + 1, replica);
            break;
        }
        if (front_same(call_argument(call, i), "REPLACE"))
            replace = true;
        else if (front_same(call_argument(call, i), "FOLLOWER"))
            seat->flags = SEAT_FOLLOWS;
        else if (!front_same(call_argument(call, i), "KEY") || ++i == call->words.count)
            return admit_usage;
        else if (!front_group_key(call_argument(call, i), seat->key))
            return "ERR the public keys are 128 hexadecimal digits, which `lockstep keys show` prints";
    }
    if (error == NULL && !replace && is_anothers(call->front, seat))
        return "TAKEN a node with another address or key has that number; say REPLACE if it is the same node";
    return error;
}

enum front_outcome front_member_admit(struct front_call *call)
{
    struct front *front = call->front;
    const struct front_host *host = &front->options.host;
    struct change change = {0};
    char why[2 * NODE_WHY_SIZE];
    const char *error = node_can(front->node)->change_cluster ? read_seat(call, &change.seat, &change.replica)
                                                              : at_gateway;
    if (error == NULL && host->expect_nodes != NULL &&
        !host->expect_nodes(host->context, call->connection->local, why, sizeof why)) {
        buffer_clear(&front->text);
        front_print(&front->text, "ERR node %u cannot open its port for other nodes: %s", node_id(front->node), why);
        error = front_error_text(front);
    }
    return error != NULL ? front_group_error(call, error) : hand_in(call, &change);
}

enum front_outcome front_member_dismiss(struct front_call *call)
{
    struct change change = {0};
    if (!node_can(call->front->node)->change_cluster)
        return front_group_error(call, at_gateway);
    if (!front_group_node(call_argument(call, 1), &change.seat.node))
        return front_group_error(call, bad_number);
    return hand_in(call, &change);
}

/* ---- plans ---- */

bool front_members_change(const struct front *front, uint32_t group)
{
    struct roster roster;
    if (!node_roster(front->node, group, &roster))
        return false;
    uint32_t planned = roster_list(&roster, SEAT_PLANNED, NULL);
    return planned > 0 && (roster_list(&roster, SEAT_MEMBER, NULL) != planned ||
                           roster_list(&roster, SEAT_MEMBER | SEAT_PLANNED, NULL) != planned);
}

static const char *read_group(const struct front_call *call, uint32_t *group)
{
    struct span name = call_argument(call, 1);
    const struct directory_group *listed = directory_find(node_directory(call->front->node), name);
    if (!node_can(call->front->node)->change_cluster)
        return at_gateway;
    if (listed == NULL && !span_equal(name, span_string("default")))
        return "ERR there is no group of that name; GROUP.LIST names those that there are";
    *group = listed != NULL ? listed->number : 0;
    return front_reach(call->connection, *group, name);
}

static const char *read_plan(const struct front_call *call, struct member_plan *plan, bool *only_check)
{
    static const char usage[] =
        "ERR syntax error; it is MEMBER.PLAN group 1,2,3 [K k] [LEADER number] [VERSION version] [STAY] [CHECK]";
    struct roster roster;
    for (uint32_t i = 3; i < call->words.count; i++) {
        struct span word = call_argument(call, i);
        uint64_t number = 0;
        if (front_same(word, "CHECK"))
            *only_check = true;
        else if (front_same(word, "STAY") && plan->group == 0)
            plan->stay = true;
        else if (++i == call->words.count || !front_number(call_argument(call, i), &number))
            return usage;
        else if (front_same(word, "K") && number < ROSTER_MEMBERS_MAX)
            plan->k = (uint32_t)number;
        else if (front_same(word, "LEADER") && number <= UINT32_MAX)
            plan->first = (uint32_t)number;
        else if (!front_same(word, "VERSION"))
            return usage;
        else if (node_roster(call->front->node, plan->group, &roster) && roster.version != number)
            return "TRYAGAIN this node knows the group's members in another version; nothing was changed";
    }
    struct span members = call_argument(call, 2);
    return members.size > 0 ? front_group_members(members, plan->members, &plan->member_count) : usage;
}

enum front_outcome front_member_plan(struct front_call *call)
{
    struct change change = {.plan.k = PLAN_K_KEPT};
    bool only_check = false;
    char why[NODE_WHY_SIZE];
    const char *error = read_group(call, &change.plan.group);
    if (error == NULL)
        error = read_plan(call, &change.plan, &only_check);
    if (error == NULL && only_check && !node_plan_check(call->front->node, &change.plan, why))
        error = why;
    if (error != NULL)
        return front_group_error(call, error);
    if (!only_check)
        return hand_in(call, &change);
    connection_answer_new(call->connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

enum front_outcome front_member_cancel(struct front_call *call)
{
    struct change change = {.plan.k = PLAN_K_KEPT};
    const char *error = read_group(call, &change.plan.group);
    return error != NULL ? front_group_error(call, error) : hand_in(call, &change);
}
