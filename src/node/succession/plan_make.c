/* What operators ask for (node_members.h): checked against what this node knows and sees, and said as a PLAN. */
#include <stdarg.h>
#include <stdio.h>

#include "node/succession/succession_internal.h"

static bool refuse(char *why, const char *format, ...) __attribute__((format(printf, 2, 3)));
static bool refuse(char *why, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, NODE_WHY_SIZE, format, arguments);
    va_end(arguments);
    return false;
}

static bool open_roster(const struct member *member, struct roster *out, char *why)
{
    if (member == NULL || !member->role->has_state)
        return refuse(why, "ERR this node is no member of that group; ask one that is");
    const char *name = member->spec->name;
    if (!member->has_stream)
        return refuse(why, "ERR group %s agrees by %s, whose members cannot change", name, member->protocol->name);
    if (member->node->arriving) /* it does not know the roster */
        return refuse(why, "TRYAGAIN this node is still waiting for its cluster; ask another node, or try again");
    if (!node_roster(member->node, member->spec->group, out))
        return refuse(why, "ERR members change only in groups of at most %u", ROSTER_MEMBERS_MAX);
    return true;
}

/* A PLAN without its bytes. `plan` is NULL if the members stay as they are. */
static struct word plan_word(const struct member *member, const struct member_plan *plan)
{
    struct word word = {.op = OP_PLAN};
    if (plan == NULL || plan->member_count == 0 || plan->k == PLAN_K_KEPT || member != member->node->members[0] ||
        !group_can(member->spec)->serve_outsiders)
        return word;
    word.number = plan->provisional ? K_OF_BALANCER : K_OF_OPERATOR;
    word.who = plan->k;
    return word;
}

/* `replica` and `plan` may be NULL. */
static bool say(struct member *member, const struct roster *roster, const struct replica *replica,
                const struct member_plan *plan, uint64_t cookie, char *why)
{
    uint8_t bytes[ROSTER_BYTES_MAX + REPLICA_BYTES_MAX];
    struct word word = plan_word(member, plan);
    word.bytes = roster_encode(roster, bytes);
    if (replica != NULL) {
        struct replica recorded = *replica;
        recorded.shares = replica->site[0] != '\0' && replica->groups[0] == '\0';
        word.bytes.size += replica_encode(&recorded, bytes + word.bytes.size);
    }
    return member_say_anyway(member, &word, cookie) ||
           refuse(why, "TRYAGAIN too many commands are under way at this node");
}

static bool refuse_seats(char *why)
{
    return refuse(why, "ERR a group has at most %u members and learners together; remove one first", ROSTER_SEATS_MAX);
}

static bool takes_followers(const struct member *member, char *why)
{
    return group_can(member->spec)->serve_outsiders ||
           refuse(why, "ERR a cluster that runs %s has no replicas, and no learners that stay; make the node a member",
                  member->protocol->name);
}

static bool new_nodes_follow(const struct node *node, const struct roster *cluster)
{
    enum { VOTERS_MIN = 3 };
    const struct followers *followers = &rosters_of(node)->followers;
    bool has_followers = false; /* apart from replicas */
    for (uint32_t i = 0; i < followers->count; i++)
        has_followers |= node_replica(node, followers->nodes[i]) == NULL;
    return (has_followers || node->directory.sharded) && roster_list(cluster, SEAT_MEMBER, NULL) >= VOTERS_MIN;
}

/* The node's seat in a plan for the member's group. NULL: all are taken. */
static struct seat *seat_in_plan(const struct member *member, struct roster *roster, uint32_t id)
{
    struct cluster_node listed;
    bool follows = member == member->node->members[0] && roster_place(roster, id) < 0 &&
                   member_has_follower(member, id);
    struct seat *seat = roster_seat(roster, id);
    if (seat != NULL && follows && node_cluster_node(member->node, id, &listed))
        *seat = listed.seat;
    return seat;
}

bool node_admit(struct node *node, const struct seat *seat, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    return node_admit_replica(node, seat, NULL, cookie, why);
}

bool node_let_learner_follow(struct node *node)
{
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (!node_roster(node, 0, &roster) || !new_nodes_follow(node, &roster) ||
        roster_list(&roster, SEAT_PLANNED, NULL) > 0)
        return false;
    for (struct seat *seat = roster.seats; seat < roster.seats + roster.seat_count; seat++) {
        if (seat->flags != 0)
            continue;
        seat->flags = SEAT_FOLLOWS;
        return node_admit(node, seat, NODE_COOKIE_OWN, why);
    }
    return false;
}

bool node_admit_replica(struct node *node, const struct seat *seat, const struct replica *replica, uint64_t cookie,
                        char why[NODE_WHY_SIZE])
{
    const struct peer *peer = node_peer_of(node, seat->node);
    struct roster roster = {0};
    if (!open_roster(node->members[0], &roster, why))
        return false;
    bool is_new = roster_place(&roster, seat->node) < 0 && !node_follows(node, seat->node);
    bool asks_to_follow = (seat->flags & SEAT_FOLLOWS) != 0 || replica != NULL;
    bool follows = (asks_to_follow || (is_new && new_nodes_follow(node, &roster))) &&
                   !roster_has(&roster, seat->node, SEAT_MEMBER);
    if ((follows || replica != NULL) && !takes_followers(node->members[0], why))
        return false;
    if (is_new && roster.seat_count + rosters_of(node)->followers.count >= ROSTER_NODES_MAX)
        return refuse(why, "ERR a cluster has at most %u nodes; remove one first", ROSTER_NODES_MAX);
    if (is_new && seat->node <= roster.highest)
        return refuse(why, "ERR no node's number is used again; take one above %u", roster.highest);
    if (peer != NULL && peer_is_gateway(peer))
        return refuse(why, "ERR %u is the number of a gateway; take another", seat->node);
    struct seat *given = seat_in_plan(node->members[0], &roster, seat->node);
    if (given == NULL)
        return refuse_seats(why);
    if (follows)
        given->flags = (given->flags & ~(uint32_t)SEAT_LEAVES) | SEAT_FOLLOWS;
    if (seat_has_key(seat))
        memcpy(given->key, seat->key, sizeof given->key);
    memcpy(given->address, seat->address, sizeof given->address - 1);
    return say(node->members[0], &roster, replica, NULL, cookie, why);
}

/* Is the node a member of a group beside the first, or planned to be one? Then `name` gets that group's. */
static bool votes_elsewhere(const struct node *node, uint32_t id, const char **name)
{
    struct roster roster;
    for (uint32_t i = 0; i < node->directory.count; i++) {
        *name = node->directory.groups[i].name;
        if (node_roster(node, node->directory.groups[i].number, &roster) &&
            roster_has(&roster, id, SEAT_MEMBER | SEAT_PLANNED))
            return true;
    }
    return false;
}

bool node_dismiss(struct node *node, uint32_t id, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    struct roster roster = {0};
    if (!open_roster(node->members[0], &roster, why))
        return false;
    if (roster_has(&roster, id, SEAT_MEMBER | SEAT_PLANNED))
        return refuse(why, "ERR node %u is a member, or is planned to be; plan the members without it", id);
    const char *name;
    if (votes_elsewhere(node, id, &name))
        return refuse(why, "ERR node %u is a member of group %s, or is planned to be; remove it there first", id, name);
    if (roster_place(&roster, id) >= 0 || node_follows(node, id)) {
        struct seat *seat = seat_in_plan(node->members[0], &roster, id);
        if (seat == NULL)
            return refuse_seats(why);
        seat->flags = (seat->flags & ~(uint32_t)SEAT_FOLLOWS) | SEAT_LEAVES;
    }
    return say(node->members[0], &roster, NULL, NULL, cookie, why);
}

static bool plan_seats(const struct member *member, const struct member_plan *plan, struct roster *roster, char *why)
{
    const struct node *node = member->node;
    struct roster cluster;
    if (plan->member_count > ROSTER_MEMBERS_MAX || !node_roster(node, node->members[0]->spec->group, &cluster))
        return refuse(why, "ERR members change only in clusters of at most %u", ROSTER_MEMBERS_MAX);
    for (struct seat *seat = roster->seats; seat < roster->seats + roster->seat_count; seat++) {
        seat->flags &= ~(uint32_t)SEAT_PLANNED;
        if (member != node->members[0] && (seat->flags & SEAT_MEMBER) == 0)
            seat->flags |= SEAT_LEAVES;
        if (member == node->members[0] && (seat->flags & SEAT_MEMBER) != 0)
            seat->flags = (seat->flags & ~(uint32_t)SEAT_FOLLOWS) | (plan->stay ? SEAT_FOLLOWS : 0);
    }
    if (plan->stay && !takes_followers(member, why))
        return false;
    for (uint32_t i = 0; i < plan->member_count; i++) {
        struct cluster_node listed;
        if (!node_cluster_node(node, plan->members[i], &listed))
            return refuse(why, "ERR the cluster has no node %u; start it with --join first", plan->members[i]);
        const struct replica *replica = node_replica(node, plan->members[i]);
        if (replica != NULL && !replica->promoted && !roster_has(roster, plan->members[i], SEAT_MEMBER))
            return refuse(why, "ERR node %u is a replica, and gets no vote; name another node", plan->members[i]);
        struct seat *seat = seat_in_plan(member, roster, plan->members[i]);
        if (seat == NULL)
            return refuse_seats(why);
        seat->flags |= SEAT_PLANNED;
        memcpy(seat->key, listed.seat.key, sizeof seat->key);
        if (spec_proven(member->spec) && node->options->describe != NULL && !seat_has_key(seat))
            return refuse(why, "ERR group %s masks lies, and node %u has no key", member->spec->name, seat->node);
    }
    return true;
}

static bool plan_k(const struct member *member, uint32_t k, struct roster *roster, char *why)
{
    bool proven = spec_proven(member->spec);
    uint32_t count = roster_list(roster, SEAT_PLANNED, NULL), masked = masked_among(count, proven);
    bool grows = roster->k == masked_among(roster_list(roster, SEAT_MEMBER, NULL), proven) && masked > roster->k;
    roster->planned_k = k != PLAN_K_KEPT ? k : grows ? masked : roster->k;
    return roster->planned_k <= masked ||
           refuse(
               why,
               "ERR group %s is to mask k = %u failures, and with %u of its members %s masks %u; add a member first, or say --k %u",
               member->spec->name, roster->planned_k, count, member->protocol->name, masked, masked);
}

static bool enough_are_up(const struct member *member, const struct roster *roster, char *why)
{
    uint32_t planned[ROSTER_MEMBERS_MAX], count = roster_list(roster, SEAT_PLANNED, planned), up = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (node_reaches(member->node, planned[i]))
            up++;
        else if (planned[i] == roster->planned_first || !roster_has(roster, planned[i], SEAT_MEMBER))
            return refuse(why, "ERR node %u cannot be reached; start it first", planned[i]);
    }
    uint32_t quorum = quorum_among(member->protocol, count);
    return up >= quorum ||
           refuse(
               why,
               "ERR only %u of the %u members that group %s would have are up, and a quorum is %u; start or replace the others first",
               up, count, member->spec->name, quorum);
}

static bool suits_gateways(const struct member *member, const struct roster *roster, char *why)
{
    const struct node *node = member->node;
    uint32_t before = roster_list(roster, SEAT_MEMBER, NULL), count = roster_list(roster, SEAT_PLANNED, NULL);
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer_is_gateway(peer) && peer->connected && count < peer->card.vote && before >= peer->card.vote)
            return refuse(why,
                          "ERR gateway %u compares the answers of %u members, and group %s would have %u; stop that "
                          "gateway, or lower its --vote, first",
                          peer->id, peer->card.vote, member->spec->name, count);
    return true;
}

static bool changes_nothing(const struct member *member, const struct roster *roster)
{
    uint32_t either = roster_list(roster, SEAT_MEMBER | SEAT_PLANNED, NULL);
    return roster_list(roster, SEAT_MEMBER, NULL) == either && roster_list(roster, SEAT_PLANNED, NULL) == either &&
           roster->planned_k == roster->k && (roster->planned_first == 0 || roster->planned_first == member->orderer);
}

static bool make(const struct member *member, const struct member_plan *plan, struct roster *out, char *why)
{
    if (!open_roster(member, out, why) || !plan_seats(member, plan, out, why))
        return false;
    out->planned_k = out->planned_first = 0;
    if (plan->member_count == 0)
        return true;
    out->planned_first = plan->first;
    if (plan->first != 0 && !roster_has(out, plan->first, SEAT_PLANNED))
        return refuse(why, "ERR node %u is no member of group %s, so it cannot lead it", plan->first,
                      member->spec->name);
    if (!plan_k(member, plan->k, out, why))
        return false;
    return changes_nothing(member, out) ? make(member, &(struct member_plan){0}, out, why)
                                        : enough_are_up(member, out, why) && suits_gateways(member, out, why);
}

/* Does the node keep its seat in the first group when the plan there, if any, is fulfilled? A seat without a vote is
 * enough. If a new node had to vote there before it could replace a dead one in the other groups, the first group would
 * have both as members meanwhile, and could not survive the death of the new one. */
static bool keeps_seat(const struct member *member, const struct roster *cluster, uint32_t node)
{
    if (roster_place(cluster, node) < 0 ? node_follows(member->node, node) : roster_has(cluster, node, SEAT_FOLLOWS))
        return true;
    if (roster_has(cluster, node, roster_list(cluster, SEAT_PLANNED, NULL) > 0 ? SEAT_PLANNED : SEAT_MEMBER))
        return true;
    return roster_place(cluster, node) >= 0 && !roster_has(cluster, node, SEAT_MEMBER | SEAT_LEAVES) &&
           !rule_is_off(member->spec, SAFEGUARD_LEARNER_JOINS_GROUPS);
}

static bool is_within(const struct member *member, const struct roster *cluster, const struct roster *group,
                      enum seat_flag who, const char *name, char *why)
{
    for (const struct seat *seat = group->seats; seat < group->seats + group->seat_count; seat++)
        if ((seat->flags & who) != 0 && !keeps_seat(member, cluster, seat->node))
            return refuse(
                why, "ERR node %u would be in group %s and not in default, which a node joins first and leaves last",
                seat->node, name);
    return true;
}

static bool keeps_order(const struct member *member, const struct roster *roster, char *why)
{
    const struct node *node = member->node;
    struct roster other;
    if (member != node->members[0])
        return !node_roster(node, node->members[0]->spec->group, &other) ||
               is_within(member, &other, roster, SEAT_PLANNED, member->spec->name, why);
    for (uint32_t i = 0; i < node->directory.count; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (node_roster(node, group->number, &other) &&
            !is_within(member, roster, &other, SEAT_MEMBER | SEAT_PLANNED, group->name, why))
            return false;
    }
    return true;
}

bool node_plan_check(const struct node *node, const struct member_plan *plan, char why[NODE_WHY_SIZE])
{
    struct roster roster = {0};
    return make(node_member_of(node, plan->group), plan, &roster, why);
}

bool node_plan(struct node *node, const struct member_plan *plan, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    struct member *member = node_member_of(node, plan->group);
    struct roster roster = {0};
    return make(member, plan, &roster, why) && (plan->member_count == 0 || keeps_order(member, &roster, why)) &&
           say(member, &roster, NULL, plan, cookie, why);
}

bool node_plan_voters(struct node *node, const uint32_t *voters, uint32_t count, uint64_t cookie,
                      char why[NODE_WHY_SIZE])
{
    if (count == 0 || count > ROSTER_MEMBERS_MAX)
        return refuse(why, "ERR a group has 1 to %u members", ROSTER_MEMBERS_MAX);
    struct member_plan plan = {
        .group = node->members[0]->spec->group, .member_count = count, .k = masked_among(count, false), .stay = true};
    memcpy(plan.members, voters, count * sizeof *voters);
    return node_plan(node, &plan, cookie, why);
}

static bool others_are_a_quorum(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    uint32_t up = 0;
    for (uint32_t i = 0; i < spec->member_count; i++)
        up += spec->members[i] != spec->self && node_reaches(member->node, spec->members[i]);
    return up >= member_quorum(member);
}

/* To whoever has stored most. */
static bool plan_transfer(struct member *member)
{
    struct member_plan plan = {.group = member->spec->group, .k = PLAN_K_KEPT};
    struct member_progress progress;
    struct roster roster = {0};
    char why[NODE_WHY_SIZE];
    if (!group_can(member->spec)->rely_on_leader || !open_roster(member, &roster, why) ||
        roster_list(&roster, SEAT_PLANNED, NULL) > 0)
        return false;
    uint64_t most = 0;
    for (uint32_t place = 0; node_member_progress(member->node, plan.group, place, &progress); place++) {
        if (!node_reaches(member->node, progress.node) || (plan.first != 0 && progress.stored_index <= most))
            continue;
        most = progress.stored_index;
        plan.first = progress.node;
    }
    plan.member_count = roster_list(&roster, SEAT_MEMBER, plan.members);
    return plan.first != 0 && node_plan(member->node, &plan, NODE_COOKIE_OWN, why);
}

bool node_step_down(struct node *node)
{
    bool under_way = false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        if (!others_are_a_quorum(member)) /* they may be stopping too */
            continue;
        bool leads = member->orderer == node->options->id;
        if (leads && !succession_of(member)->steps_down)
            succession_of(member)->steps_down = plan_transfer(member);
        if (!leads && member->orderer != 0)
            succession_of(member)->steps_down = false;
        under_way |= succession_of(member)->steps_down;
    }
    return under_way;
}
