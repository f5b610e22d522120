/* Idle groups rest: no messages, no timers, and no turn visits them. The first group never does.
 *
 * When nothing has happened for a heartbeat and all have everything, who orders says REST in the place of the next one,
 * and the others stop waiting for it. Any event wakes a member. To its protocol a rest is a pause of the process, which
 * is safe whatever gets lost; only so that it causes no election, the protocol hears that its orderer was there
 * (PEER_RESTED). A member that missed REST asks for votes after a while, which wakes all, and they try again.
 *
 * The nodes hear each other anyway, so they keep watch for all their groups. A *patrol* looks at a few members at a
 * time, and wakes those that could not begin a rest now: the orderer's node is silent, a node is back, a key is about
 * to expire, the log wants a checkpoint. So only work that cannot wait for it calls member_wake, and when a node
 * dies, the groups that have requests elect before the thousand that have none.
 *
 * A node is *idle* when all its members but the first have rested for a while, and nothing has happened in that one or
 * with the other nodes. The patrol then goes slower, since all that it can find is a deadline.
 *
 * Between its heartbeats a member that is awake is mostly *calm*, and passed over too: a turn costs what happens in it.
 */
#include "base/hash.h"
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_resident.h"
#include "node/node_links.h"

enum {
    PATROL_MS = 250,     /* for all members */
    PATROL_MEMBERS = 32, /* at a time */
    REFUSED_MS = 1000,   /* until REST is said again */
    IDLE_AFTER_MS = 2000,
    IDLE_PATROL_MS = 750, /* less than the time that ticks_soon looks ahead */
    IDLE_PATROL_MEMBERS = 256,
    IDLE_DISK_ROUNDS = 4, /* one of so many asks for news of the log and the disk */
};

enum rest_word { WORD_REST, WORD_CANNOT, WORD_AWAKE };

#define REST_FIELDS(FIELD, S) FIELD(S, U8, word) FIELD(S, U32, instance) FIELD(S, U64, view) FIELD(S, U64, index)
MESSAGE_STRUCT(rest_message, REST_FIELDS)
static const struct field rest_fields[] = {MESSAGE_FIELDS(rest_message, REST_FIELDS)};
static const struct message_type rest_type = MESSAGE_TYPE("REST", rest_message, rest_fields);

static void say(struct member *member, uint32_t to, enum rest_word word)
{
    const struct rest_message message = {(uint8_t)word, member->spec->instance, member->view_number,
                                         member->state_index};
    node_send_own(member->node, member->spec->group, to, NODE_REST, &rest_type, &message);
}

static void say_to_all(struct member *member, enum rest_word word)
{
    for (uint32_t i = 0; i < member->spec->member_count; i++)
        if (member->spec->members[i] != member->spec->self)
            say(member, member->spec->members[i], word);
}

static bool orders(const struct member *member)
{
    return member->orderer == member->spec->self;
}

/* ---- those that are awake ---- */

void node_awake_add(struct member *member)
{
    struct node *node = member->node;
    struct member **end = node->awake != NULL ? node->awake_end : &node->awake;
    *end = member;
    member->rest.next = NULL;
    node->awake_end = &member->rest.next;
}

static void unlink_at(struct node *node, struct member **link)
{
    *link = (*link)->rest.next;
    if (*link == NULL)
        node->awake_end = link;
}

static void stop_resting(struct member *member)
{
    member->node->resting_count--;
    member->node->resting_bytes -= member->rest.bytes;
    member->node->resting_resident_bytes -= member->rest.resident_bytes;
}

void node_awake_remove(struct member *member)
{
    struct member **link = &member->node->awake;
    if (member->rest.state == REST_RESTS)
        stop_resting(member);
    while (*link != NULL && *link != member)
        link = &(*link)->rest.next;
    if (*link != NULL)
        unlink_at(member->node, link);
    member->rest.state = REST_AWAKE; /* nothing brings it back */
}

/* ---- whether it may ---- */

bool member_hears_node(const struct member *member, uint32_t id)
{
    const struct node *node = member->node;
    const struct peer *peer = node_peer_of(node, id);
    if (peer == NULL)
        return id == member->spec->self;
    int64_t patience_ns = NODE_CLOCK_ASK_MS * NS_PER_MS + member->spec->tuning.election_timeout_ns + node_late_ns(node);
    return peer->connected && node->now_ns - peer->last_heard_ns <= patience_ns &&
           !(peer->watched && peer->suspicion > 0);
}

static bool ticks_soon(struct member *member)
{
    return member->tick.at_ns != SERVICE_NO_TICK &&
           member->tick.at_ns < member_time_ns(member) + 4 * PATROL_MS * NS_PER_MS;
}

/* No event tells when the checkpoint of another group releases them (node_pressure.c). */
static bool holds_records(const struct member *member)
{
    uint64_t held_from = member->cutting.held_from;
    return held_from != 0 && held_from < wal_next_position(member->node->wal, member->spec->group);
}

/* With what goes on without events and timers. */
static bool is_busy(const struct member *member)
{
    bool files = member->checkpointing.writer != NULL || member->adopting.phase != ADOPT_NONE || holds_records(member);
    bool successor = !member_has_core(member) || member->instance.stopped || parts_busy(member, NEEDS_EVERY_TURN);
    return files || successor || member->rest.untidy || member->resume_due || member_has_input(member);
}

void member_note_calm(struct member *member)
{
    const struct node *node = member->node;
    bool stores = member->stored_told + 1 < wal_next_position(node->wal, member->spec->group);
    member->rest.calm = member != node->awake && !stores && !is_busy(member) && !member_is_cramped(member);
    if (!member->rest.calm)
        return;
    int64_t due_ns = member_next_ns(member), latest_ns = node->now_ns + member->spec->tuning.heartbeat_ns;
    member->rest.due_ns = due_ns < latest_ns ? due_ns : latest_ns; /* for news of the log and of clocks */
    member->rest.bytes = member->service->bytes_used(member->service_self);
}

/* This can come to a member that rests, and is seen without a look into its core or its service. */
static bool has_work(struct member *member)
{
    bool requests = member->held.size > 0 || member->counts.count > 0;
    for (const struct lane *lane = member->lanes; lane < member->lanes + 2; lane++)
        requests |= lane->first_incomplete < lane->next_number;
    return requests || is_busy(member) || !member_is_noted(member) || member_chores_next_ns(member) != INT64_MAX ||
           parts_busy(member, NEEDS_WAKING) || ticks_soon(member);
}

static bool can_rest(struct member *member)
{
    bool suits = member->role->compares_answers || (member->protocol->rests && !member_is_outdated(member));
    return suits && !has_work(member) && !member_is_cramped(member) && !parts_busy(member, NEEDS_NO_REST) &&
           member->role->is_settled(member);
}

/* A restart counts however short it is, since a node without a seat says nothing to the group after it. */
static uint64_t nodes_heard(const struct node *node)
{
    uint64_t digest = 0;
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer_is_node(peer) && member_hears_node(node->awake, peer->id))
            digest = hash_mix(digest, peer->id + peer->incarnation);
        else if (peer_is_dormant(peer))
            digest = hash_mix(digest, peer->id + ~node_peer_latest_start(node, peer->id));
    return digest;
}

/* ---- beginning ---- */

static void begin(struct member *member)
{
    struct node *node = member->node;
    member->rest.state = REST_RESTS;
    member->idle.set = 0; /* node_wake_parts would not find it */
    member->rest.bytes = member->service->bytes_used(member->service_self);
    member->rest.heard = nodes_heard(node);
    member->rest.resident_bytes = member_resident_bytes(member);
    node->resting_bytes += member->rest.bytes;
    node->resting_resident_bytes += member->rest.resident_bytes;
    if (node->resting_count++ == 0)
        node->patrol_ns = node->now_ns + PATROL_MS * NS_PER_MS;
}

static uint64_t activity_of(const struct member *member)
{
    return member->state_index + member->view_number + member->lanes[0].next_number + member->lanes[1].next_number;
}

static void note_activity(struct member *member)
{
    uint64_t seen = activity_of(member);
    int64_t calm_ns = member->node->now_ns + member->spec->tuning.heartbeat_ns;
    if (seen == member->rest.seen)
        return;
    member->rest.seen = seen;
    member->rest.has_beaten = false;
    if (member->rest.earliest_ns < calm_ns)
        member->rest.earliest_ns = calm_ns;
}

/* One heartbeat must have told the others what is committed, and have had its answers. */
static void lead(struct member *member)
{
    int64_t now_ns = member->node->now_ns;
    note_activity(member);
    if (runner_next_ns(&member->runner) > now_ns)
        return;
    if (member->rest.has_beaten && member->rest.earliest_ns <= now_ns && can_rest(member)) {
        say_to_all(member, WORD_REST);
        begin(member);
    }
    member->rest.has_beaten = true;
}

static void follow(struct member *member)
{
    if (!member->rest.offered || member_has_input(member))
        return;
    member->rest.offered = false;
    if (member->rest.offered_index == member->state_index && can_rest(member))
        begin(member);
    else
        say(member, member->orderer, WORD_CANNOT);
}

static void consider(struct member *member)
{
    if (member->role->compares_answers && can_rest(member))
        begin(member);
    else if (member->protocol->rests && orders(member))
        lead(member);
    else
        follow(member);
}

/* ---- ending ---- */

static void wake(struct member *member)
{
    const struct node *node = member->node;
    stop_resting(member);
    node_awake_add(member);
    member->rest.state = REST_WAKES;
    member->rest.has_beaten = false;
    member->touched = true;
    runner_postpone_overdue(&member->runner, node->now_ns); /* they are not late */
    if (!member->role->compares_answers && member_hears_node(member, member->orderer))
        member_tell_peer(member, member->orderer, PEER_RESTED);
}

void member_wake_for(struct member *member, const struct peer *from)
{
    member->rest.calm = false;
    if (member->rest.state != REST_RESTS)
        return;
    wake(member);
    /* The orderer must beat again; and if it does not, all are to miss it from the same moment on. */
    if ((from == NULL || !peer_is_node(from)) && !orders(member) && !member->role->compares_answers)
        say_to_all(member, WORD_AWAKE);
}

/* A far member's answers to the last heartbeats arrive when the rest has begun. If they ended it, the next heartbeat
 * would be sent, and so on for ever. They tell nothing new, since all had everything before. */
bool member_rest_ignores(const struct member *member, const struct peer *from, const struct header *header)
{
    return member->rest.state == REST_RESTS && from != NULL && from->round_trip_ns > 0 &&
           header->kind == HEADER_MESSAGE && header->slot == 0 && header->type < 32 &&
           (member->protocol->heartbeat_answers >> header->type & 1) != 0;
}

void member_rest_message(struct member *member, struct peer *from, struct span body)
{
    struct rest_message message;
    if (!message_decode(&rest_type, body, &message) || !member->protocol->rests) {
        node_reject(member->node, REJECT_BODY);
        return;
    }
    if (message.word == WORD_CANNOT)
        member->rest.earliest_ns = member->node->now_ns + REFUSED_MS * NS_PER_MS;
    if (message.word != WORD_REST) {
        member_wake_for(member, from);
    } else if (member->rest.state != REST_RESTS && member != member->node->members[0] && from->id == member->orderer &&
               message.instance == member->spec->instance && message.view == member->view_number) {
        member->rest.offered = true;
        member->rest.calm = false;
        member->rest.offered_index = message.index;
    }
}

bool node_is_idle(const struct node *node)
{
    return node->resting_count > 0 && node->now_ns - node->active_ns >= IDLE_AFTER_MS * NS_PER_MS;
}

static void patrol(struct node *node)
{
    uint64_t heard = nodes_heard(node), activity = heard + activity_of(node->awake);
    if (activity != node->activity)
        node->active_ns = node->now_ns;
    node->activity = activity;
    bool is_idle = node_is_idle(node);
    uint32_t count = node->member_count, most = is_idle ? IDLE_PATROL_MEMBERS : PATROL_MEMBERS;
    uint32_t piece = count < most ? count : most;
    int64_t round_ms = is_idle ? IDLE_PATROL_MS : PATROL_MS;
    node->patrol_ns = node->now_ns + earlier_ns(round_ms * NS_PER_MS * piece / count, PATROL_MS * NS_PER_MS);
    for (uint32_t i = 0; i < piece; i++) {
        bool looks_at_disk = !is_idle || node->patrolled / count % IDLE_DISK_ROUNDS == 0;
        struct member *member = node->members[node->patrolled++ % count];
        if (looks_at_disk)
            member_close_unserved(member);
        if (member->rest.state == REST_RESTS && looks_at_disk)
            member_step_stored(member);
        if (member->rest.state == REST_RESTS && (member->rest.heard == heard ? has_work(member) : !can_rest(member)))
            member_wake(member);
        member->rest.heard = heard;
    }
}

void node_rest_turn(struct node *node)
{
    if (node->awake->rest.next != NULL)
        node->active_ns = node->now_ns;
    for (struct member **link = &node->awake->rest.next; *link != NULL;) {
        if (!member_stays_calm(*link))
            consider(*link);
        if ((*link)->rest.state == REST_RESTS)
            unlink_at(node, link);
        else
            link = &(*link)->rest.next;
    }
    if (node_rest_next_ns(node) <= node->now_ns)
        patrol(node);
}

int64_t node_rest_next_ns(const struct node *node)
{
    return node->resting_count > 0 ? node->patrol_ns : INT64_MAX;
}
