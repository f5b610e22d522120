/* Making and dropping remote members, and exchanging one with a replica at the same node.
 *
 * A node has one session in a group, so only one of the two has the lanes and the ties at a time. A replica that is
 * being filled, or is leaving, has the remote member as its stand-in. The exchange happens when both are at the same
 * index, so that no notice or push is lost or comes twice. A replica that gets ahead of its stand-in keeps a journal
 * for it. */
#include "base/array.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "node/node_suspended.h"
#include "node/remote/remote_internal.h"
#include "node/remote/remote_rules.h"
#include "node/succession/succession.h"
#include "protocol/registry.h"
#include "service/registry.h"

enum { UNUSED_S = 10, LOSS_TIMEOUTS = 10 };

struct remote *remote_find(const struct node *node, uint32_t group)
{
    return (struct remote *)node_remote_of(node, group);
}

/* ---- making and dropping ---- */

bool node_reaches_remotely(const struct node *node, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    if (listed == NULL || !node_can(node)->join_cluster)
        return false;
    const struct protocol *protocol = protocol_find(listed->protocol);
    return protocol != NULL && protocol_is_consensus(protocol) && protocol_can(protocol)->serve_outsiders &&
           service_find(listed->service) != NULL;
}

bool group_is_heard_from_birth(const struct directory_group *listed)
{
    return listed->prefix_size > 0 || directory_is_shard(listed);
}

bool replica_is_newborn(const struct member *replica)
{
    const struct kv_shard *shard = node_shard(replica->node, replica->spec->group);
    return member_executed_index(replica) == (shard != NULL ? shard->born : 0);
}

static void number_from(struct lane *lane, uint64_t number)
{
    if (number > lane->next_number)
        lane->next_number = lane->first_incomplete = number;
}

static void remote_free(struct remote *remote)
{
    struct member *member = &remote->member;
    line_reset(&remote->line, member->node->heap, 0);
    lane_free(member, &member->lanes[0]);
    lane_free(member, &member->lanes[1]);
    member_mirror_free(member);
    heap_free(member->node->heap, member->counts.list);
    heap_free(member->node->heap, remote);
}

static void describe(struct remote *remote, struct node *node, const struct directory_group *listed)
{
    static const struct roster none;
    const struct group_spec *first = &node->options->groups[0];
    struct member *member = &remote->member;
    member->instance.spec = (struct group_spec){.group = listed->number,
                                                .name = "remote",
                                                .self = node->options->id,
                                                .members = remote->seats,
                                                .protocol = protocol_find(listed->protocol),
                                                .service = service_find(listed->service),
                                                .tuning = first->tuning,
                                                .rules_off = first->rules_off};
    member->instance.roster = &none;
    member->node = node;
    member->spec = &member->instance.spec;
    member->role = &remote_role;
    member->protocol = member->spec->protocol;
    member->service = member->spec->service;
    member->sessions.level = LEVEL_SERVED_MIN;
    member->bundle_flags = BUNDLE_OF_NODE;
    member->started = member->touched = true;
    member->queued.calls.heap = node->heap;
}

struct remote *remote_make(struct node *node, uint32_t group)
{
    struct remotes *remotes = remotes_of(node);
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    struct remote *remote = heap_alloc_zero(node->heap, sizeof *remote);
    if (remote == NULL)
        return NULL;
    struct member *member = &remote->member;
    describe(remote, node, listed);
    bool lanes = lane_init(member, false);
    if (!(lane_init(member, true) && lanes) || !member_mirror_make(member) ||
        !array_reserve(node->heap, &node->remotes, &node->remote_capacity, node->remote_count + 1)) {
        remote_free(remote);
        return NULL;
    }
    number_from(&member->lanes[0], remotes->next_number);
    node_wake_parts(node);
    remote->used_ns = node->now_ns;
    /* Listeners that are there already must hear what a new group has done since its birth. */
    remote->resumes = remotes->wants_followed != 0 && group_is_heard_from_birth(listed);
    uint32_t place = node_remote_place(node, group);
    memmove(node->remotes + place + 1, node->remotes + place, (node->remote_count++ - place) * sizeof(struct member *));
    node->remotes[place] = member;
    return remote;
}

static void note_numbers(const struct member *member)
{
    struct remotes *remotes = remotes_of(member->node);
    if (member->lanes[0].next_number > remotes->next_number && !rule_is_off(member->spec, RULE_NUMBERS_RISE))
        remotes->next_number = member->lanes[0].next_number;
}

static void remote_drop(struct remote *remote)
{
    struct node *node = remote->member.node;
    struct member *replica = node_member_of(node, remote->member.spec->group);
    uint32_t place = node_remote_place(node, remote->member.spec->group);
    memmove(node->remotes + place, node->remotes + place + 1, (--node->remote_count - place) * sizeof(struct member *));
    note_numbers(&remote->member);
    if (replica != NULL)
        guest_stands_in(replica, 0);
    if (replica != NULL && replica->stand_in != NULL) {
        replica->stand_in = NULL;
        number_from(&replica->lanes[0], remote->member.lanes[0].next_number);
    }
    remote_free(remote);
}

static bool is_idle(const struct member *member)
{
    return member->lanes[0].first_incomplete == member->lanes[0].next_number &&
           member->lanes[1].first_incomplete == member->lanes[1].next_number && member->counts.count == 0 &&
           !member_has_ties(member);
}

/* It has never caught up, and has taken no request. */
static bool is_being_filled(const struct member *replica)
{
    return replica->role->is_fed && replica->led_view_leader == 0 && !guests_of(replica)->has_served &&
           is_idle(replica);
}

/* ---- exchanging ---- */

static void move_requests(struct member *to, struct member *from)
{
    for (int read = 0; read < 2; read++) {
        struct lane lane = to->lanes[read];
        to->lanes[read] = from->lanes[read];
        from->lanes[read] = lane;
    }
    /* The lane that is left empty must not give out these numbers again. */
    number_from(&from->lanes[0], to->lanes[0].next_number);
    number_from(&from->lanes[1], to->lanes[1].next_number);
    struct count_request *spare = to->counts.list;
    uint32_t capacity = to->counts.capacity;
    to->counts.list = from->counts.list;
    to->counts.capacity = from->counts.capacity;
    to->counts.count = from->counts.count;
    to->counts.last_id = from->counts.last_id;
    from->counts.list = spare;
    from->counts.capacity = capacity;
    from->counts.count = 0;
    for (uint32_t i = 0; i < to->counts.count; i++)
        to->counts.list[i].sent = false;
    to->counts.due = to->counts.count > 0;
    to->resume_due = from->resume_due;
    to->resume_number = from->resume_number;
    to->tick.pending = from->tick.pending = from->resume_due = false;
    to->node->answering.looked_lane = NULL;
    member_ties_move(to, from);
    member_requests_take_back(to);
    to->touched = true;
    member_wake(to);
}

static void replica_to_remote(struct member *replica, struct remote *remote)
{
    remote->resumes = remote_wants(remote) != 0;
    remote->member.state_index = member_executed_index(replica);
    remote->phase = REMOTE_SERVES;
    remote->has_news = true;
    replica->stand_in = &remote->member;
    if (rule_is_off(replica->spec, RULE_NUMBERS_RISE) && is_idle(replica))
        replica->lanes[0].next_number = replica->lanes[0].first_incomplete = 1;
    move_requests(&remote->member, replica);
}

/* The replica is behind only if nobody listens. It tells all that it executes from now on, because a cache may be
 * filled from it before it has caught up. */
static void remote_to_replica(struct remote *remote, struct member *replica)
{
    bool skipped = remote_wants(remote) != 0 && member_executed_index(replica) > remote->member.state_index;
    bool missed = skipped || remote->misses_messages;
    replica->stand_in = NULL;
    move_requests(replica, &remote->member);
    remote_drop(remote);
    if (missed)
        member_notices_missed(replica);
    large_replies_answer_own(replica);
    member_answers_from_sessions(replica);
    member_ties_settle(replica, skipped);
}

void replica_advanced(struct member *replica)
{
    struct remote *remote = remote_find(replica->node, replica->spec->group);
    if (remote->phase == REMOTE_YIELDS && member_executed_index(replica) == remote->member.state_index)
        remote_to_replica(remote, replica);
}

void replica_departs(struct member *replica)
{
    struct node *node = replica->node;
    uint32_t group = replica->spec->group;
    if (!replica->has_stream || !replica->role->holds_copy)
        return;
    note_numbers(replica);
    if (replica->stand_in != NULL || !node_reaches_remotely(node, group) || (!replica->started && is_idle(replica)))
        return;
    struct remote *remote = remote_find(node, group);
    if (remote == NULL && (remote = remote_make(node, group)) == NULL)
        return;
    replica_to_remote(replica, remote);
    remote->resumes = remote_wants(remote) != 0;
    remote_redial(remote, 0, 0);
}

static void enter_phase(struct remote *remote, enum remote_phase phase)
{
    remote->phase = phase;
    remote->phase_ns = remote->member.node->now_ns + member_patience_ns(&remote->member);
    remote->has_news = true;
}

/* An exchange that cannot be made at one index may cost the listeners their connections, so it is put off for longer
 * than a node is usually slow. */
static bool is_out_of_time(const struct remote *remote)
{
    int64_t more_ns = remote_wants(remote) != 0 ? LOSS_TIMEOUTS * member_patience_ns(&remote->member) : 0;
    return remote->phase_ns + more_ns <= remote->member.node->now_ns;
}

/* Such a replica gets nothing more from its group, though it stays until the node has stored that it has left. */
static bool has_lost_seat(const struct member *replica)
{
    const struct roster *known = node_known_roster(replica->node, replica->spec->group);
    return known != NULL && roster_place(known, replica->spec->self) < 0 && !member_follows(replica);
}

static void prepare_turn(struct remote *remote, struct member *replica)
{
    if (!node_leaves_group(replica->node, replica->spec->group) && !has_lost_seat(replica)) {
        remote_drop(remote);
        return;
    }
    /* The line lacks the notices for listeners who have come since it began. */
    if (remote->is_open && (replica->node->notices_wanted & ~remote->wants) != 0)
        remote_redial(remote, remote->server, 0);
    /* A server that knows no leader may be leaving too, and the others may have heard of this guest only later. */
    bool is_served = remote->is_open && (remote->member.orderer != 0 || remote_wants(remote) == 0);
    bool has_reached = is_served && member_executed_index(replica) >= remote->member.state_index;
    bool may_reach = !is_out_of_time(remote) && !has_lost_seat(replica);
    if (replica->adopting.phase != ADOPT_NONE || (!has_reached && may_reach))
        return;
    replica_to_remote(replica, remote);
    if (!has_reached)
        remote_redial(remote, 0, 0);
}

/* The replica has begun from a checkpoint that is ahead of its stand-in, so only other nodes have what lies between. */
static bool gives_up_gap(const struct remote *remote)
{
    bool all_failed = remote->skipped || remote->refusals > remote->member.spec->member_count;
    return remote->phase == REMOTE_YIELDS && (all_failed || is_out_of_time(remote));
}

static void stand_in_turn(struct remote *remote, struct member *replica)
{
    struct node *node = replica->node;
    uint64_t index = member_executed_index(replica);
    bool leaves = node_leaves_group(node, replica->spec->group), is_late = remote->phase_ns <= node->now_ns;
    if (leaves)
        node_let_go(node, replica->spec->group);
    guest_stands_in(replica, leaves ? 0 : remote_wants(remote));
    bool is_ready = !leaves && !has_lost_seat(replica) && replica->adopting.phase == ADOPT_NONE &&
                    (replica->orderer != 0 || replica->role->votes);
    if (is_ready && index > remote->member.state_index)
        remote_hear_journal(remote, replica);
    bool has_gap = is_ready && index > remote->member.state_index;
    if (is_ready &&
        (remote_wants(remote) == 0 || index == remote->member.state_index || (has_gap && gives_up_gap(remote))))
        remote_to_replica(remote, replica);
    else if (is_late && remote->phase == REMOTE_YIELDS && !has_gap)
        enter_phase(remote, REMOTE_SERVES);
    else if (is_late && remote->phase != REMOTE_YIELDS && is_ready)
        enter_phase(remote, REMOTE_YIELDS);
}

/* ---- the node ---- */

struct remote *stand_in_for(struct member *replica)
{
    struct remote *remote = remote_make(replica->node, replica->spec->group);
    if (remote == NULL)
        return NULL;
    number_from(&remote->member.lanes[0], replica->lanes[0].next_number);
    if (remote->resumes && !replica->role->is_silent && !replica_is_newborn(replica))
        remote->member.state_index = member_executed_index(replica); /* the listeners have heard that from it */
    replica->stand_in = &remote->member;
    return remote;
}

bool replica_serves_again(struct member *replica)
{
    struct remote *remote = remote_find(replica->node, replica->spec->group); /* from reading the log at the start */
    if (remote != NULL && !is_idle(&remote->member))
        return false;
    if (remote != NULL)
        remote_drop(remote);
    return guests_of(replica)->has_served = true;
}

static bool has_suspended_only_member(const struct node *node, uint32_t group)
{
    struct roster roster;
    return node_has_suspended(node, group) && node_roster(node, group, &roster) && roster.seat_count == 1;
}

bool node_reach_group(struct node *node, uint32_t group)
{
    struct member *replica = node_member_of(node, group);
    if (replica != NULL && (!replica->role->is_fed || replica->stand_in != NULL || !is_being_filled(replica)))
        return true;
    if (has_suspended_only_member(node, group))
        return false;
    struct remote *remote = remote_find(node, group);
    if (remote != NULL) {
        remote->used_ns = node->now_ns;
        return true;
    }
    if (!node_reaches_remotely(node, group))
        return replica != NULL;
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    if (listed->shard.standing == SHARD_RESERVED && node_is_to_host(node, listed))
        return replica != NULL; /* its twin is about to begin */
    return (replica != NULL ? stand_in_for(replica) : remote_make(node, group)) != NULL || replica != NULL;
}

enum node_memory node_group_memory(const struct node *node, uint32_t group)
{
    const struct remote *remote = remote_find(node, group);
    if (node_member_of(node, group) != NULL && (remote == NULL || node->memory > remote->memory))
        return (enum node_memory)node->memory;
    return remote != NULL ? remote->memory : MEMORY_ROOM;
}

bool node_group_is_overfull(const struct node *node, uint32_t group)
{
    const struct remote *remote = remote_find(node, group);
    return (remote != NULL && remote->is_overfull) || (node_member_of(node, group) != NULL && node_is_overfull(node));
}

bool node_expects_updates(const struct node *node, uint32_t group)
{
    const struct member *replica = node_member_of(node, group);
    struct member_status status;
    if (replica == NULL || replica->orderer == 0 || replica->orderer == node->options->id || !replica->started)
        return false;
    member_status(replica, &status);
    /* A leader withholds updates only from voters, for one period after some that went to all. Timers can be late. */
    if (status.voter && node->now_ns - replica->executed_ns < 2 * replica->spec->tuning.thrift_ns)
        return true;
    return status.last_index > status.applied_index;
}

bool node_memory_varies(const struct node *node)
{
    return remotes_of(node)->servers_lack_memory ||
           (node->memory != MEMORY_ROOM && directory_is_divided(&node->directory));
}

/* Listeners do not depend on a group that can have no keys, such as the broker's. */
static uint8_t awaited_notices(const struct remote *remote)
{
    const struct node *node = remote->member.node;
    uint8_t awaited = (uint8_t)(node->notices_wanted & ~(remote->wants | remote->excused));
    if (awaited == 0 || remote->phase == REMOTE_PREPARES)
        return 0;
    const struct directory_group *listed = directory_find_number(&node->directory, remote->member.spec->group);
    return listed != NULL && group_is_heard_from_birth(listed) ? awaited : 0;
}

bool node_notices_flow(const struct node *node)
{
    const struct remotes *remotes = remotes_of(node);
    if (directory_is_divided(&node->directory) && (node->notices_wanted & ~remotes->wants_followed) != 0)
        return false;
    for (uint32_t i = 0; i < node->remote_count; i++)
        if (awaited_notices(remote_at(node, i)) != 0)
            return false;
    return true;
}

/* A first line that resumes either brings all earlier messages or tells of the gap by itself. */
void node_notices_stop_waiting(struct node *node)
{
    for (uint32_t i = 0; i < node->remote_count; i++) {
        struct remote *remote = remote_at(node, i);
        uint8_t awaited = awaited_notices(remote);
        remote->excused |= awaited;
        remote->misses_messages |= (awaited & WANTS_MESSAGES) != 0 && !(remote->resumes && remote->wants == 0);
    }
}

/* Then its requests may be ordered when it has none. A planned member loses its seat at once if the plan changes. */
static bool may_lose_seat(const struct member *replica)
{
    const struct roster *known = node_known_roster(replica->node, replica->spec->group);
    uint32_t self = replica->spec->self;
    return known != NULL && (!roster_has(known, self, SEAT_MEMBER) || roster_has(known, self, SEAT_LEAVES)) &&
           node_reaches_remotely(replica->node, replica->spec->group) && !member_is_outdated(replica);
}

/* A twin takes requests while its shard is reserved, since it is about to begin. If it is late it must give them up.
 * Otherwise it would get no stand-in for as long as a new request comes before the last one has failed. */
static void relieve_late_twin(struct member *replica)
{
    struct node *node = replica->node;
    uint32_t group = replica->spec->group;
    if (replica->role->holds_copy || is_idle(replica) || remote_find(node, group) != NULL ||
        !node_reaches_remotely(node, group) ||
        directory_find_number(&node->directory, group)->shard.standing != SHARD_LISTED)
        return;
    struct remote *remote = stand_in_for(replica);
    if (remote != NULL)
        move_requests(&remote->member, replica);
}

static void follow_replica(struct member *replica)
{
    struct node *node = replica->node;
    uint32_t group = replica->spec->group;
    relieve_late_twin(replica);
    struct remote *remote = remote_find(node, group);
    if (remote != NULL && remote->phase != REMOTE_PREPARES)
        replica->stand_in = &remote->member;
    replica->bundle_flags = may_lose_seat(replica) ? BUNDLE_OF_NODE : 0;
    if (remote == NULL && is_idle(replica) && node_reaches_remotely(node, group))
        number_from(&replica->lanes[0], remotes_of(node)->next_number);
    if (remote != NULL || !node_leaves_group(node, group) || !node_reaches_remotely(node, group) ||
        (remote = remote_make(node, group)) == NULL)
        return;
    enter_phase(remote, REMOTE_PREPARES);
    remote->resumes = false;
    remote->server = replica->orderer;
}

void remotes_follow(struct node *node)
{
    struct remotes *remotes = remotes_of(node);
    if (node->directory.count == 0) {
        remotes->changes_seen = UINT64_MAX;
        remotes->wants_followed = UINT8_MAX;
        return;
    }
    uint64_t changes = node_group_changes(node) + node_roster_changes(node) + node->member_count;
    if (changes == remotes->changes_seen && node->notices_wanted == remotes->wants_followed)
        return;
    for (uint32_t i = 1; i < node->member_count; i++)
        follow_replica(node->members[i]);
    for (uint32_t i = 0; node->notices_wanted != 0 && i < node->directory.count; i++)
        if (directory_group_has_keys(&node->directory.groups[i]))
            (void)node_reach_group(node, node->directory.groups[i].number);
    for (uint32_t i = 0; i < node->remote_count; i++)
        remote_at(node, i)->has_news = true;
    remotes->changes_seen = changes;
    remotes->wants_followed = node->notices_wanted;
}

static bool is_unused(const struct remote *remote)
{
    return remote->used_ns + UNUSED_S * NS_PER_S <= remote->member.node->now_ns && is_idle(&remote->member) &&
           remote_wants(remote) == 0 && remote->memory != MEMORY_FULL;
}

/* False: it is gone. */
static bool keeps(struct remote *remote)
{
    struct member *member = &remote->member;
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    struct member *replica = node_member_of(node, group);
    if (directory_find_number(&node->directory, group) == NULL) {
        member_requests_drop(member);
        member_ties_drop(member);
        member_notices_dropped(member);
        remote_drop(remote);
    } else if (replica != NULL && remote->phase == REMOTE_PREPARES) {
        prepare_turn(remote, replica);
    } else if (replica != NULL) {
        stand_in_turn(remote, replica);
    } else if (is_unused(remote)) {
        remote_drop(remote);
    } else {
        remote->phase = REMOTE_SERVES;
    }
    return remote_find(node, group) != NULL;
}

void remotes_turn(struct node *node)
{
    struct remotes *remotes = remotes_of(node);
    remotes->servers_lack_memory = false;
    for (uint32_t i = 0; i < node->remote_count;) {
        struct remote *remote = remote_at(node, i);
        uint32_t group = remote->member.spec->group;
        bool is_due = remote->member.touched || remote->has_news || remote->member.counts.due ||
                      !remote->member.rest.calm || remote->due_ns <= node->now_ns ||
                      line_can_send(&remote->line, node, remote->server);
        if (is_due && !keeps(remote))
            continue;
        if (is_due)
            remote_turn(remote);
        remotes->servers_lack_memory |= remote->memory != MEMORY_ROOM;
        i = is_due ? node_remote_place(node, group) + 1 : i + 1; /* an answer may have made another remote member */
    }
}
