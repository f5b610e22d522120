/* The words that change a roster, in their place in the order.
 *
 *     OP_PLAN    the seats and the plan of a roster (bytes) replace those of its version; a replica may follow;
 *                from LEVEL_TOLERANCE on with the origin of its k (number, who)
 *     OP_READY   the speaker is filled for the plan that was made at an index (number)
 *     OP_STOP    that plan (number) is fulfilled, and a node (who) is to order first; from LEVEL_SHARDS on with starts
 *                of members that are away (bytes: u32 node and u64 start each)
 *     OP_LEAVE   a learner (who) gives up the seat that it has in an instance (number) */
#include "node/kernel/node_parts.h"
#include "node/succession/succession_internal.h"

#define PLAN_MARK UINT32_C(0x4e414c50)
#define ASKED_K_MARK UINT32_C(0x4b4b5341)
enum { PLAN_HEAD_SIZE = 12 + 8 * ROSTER_MEMBERS_MAX, ASKED_K_SIZE = 8 };

static const char done[] = "+OK\r\n";
static const char pending[] = "+PENDING\r\n";
static const char outdated[] = "-TRYAGAIN the members of the group, or its plan, have changed meanwhile\r\n";
static const char malformed[] = "-ERR a malformed plan\r\n";
static const char enrolled[] = "-ERR a gateway has been enrolled under that number meanwhile; take another\r\n";

uint64_t plan_ready(const struct plan *plan, uint32_t node)
{
    int place = roster_planned_place(&plan->roster, node);
    return place < 0 ? 0 : plan->ready[place];
}

void member_know_roster(struct member *member)
{
    if (member->role->holds_copy)
        node_know(member->node, member->spec->group, &succession_of(member)->plan.roster);
}

static void changed(struct member *member)
{
    succession_of(member)->plan.roster.version = member_word_delivery(member)->index;
    member_know_roster(member);
}

/* Who is a member only STOP changes. */
static bool take_over(const struct member *member, struct roster *roster, struct followers *followers,
                      const struct roster *wanted)
{
    bool proven = spec_proven(member->spec),
         may_follow = group_can(member->spec)->serve_outsiders && member_level(member) >= LEVEL_SHARDS;
    const uint32_t wishes = SEAT_PLANNED | SEAT_LEAVES | (may_follow ? SEAT_FOLLOWS : 0);
    for (const struct seat *wish = wanted->seats; wish < wanted->seats + wanted->seat_count; wish++) {
        struct seat *seat = followers_seat(followers, roster, wish->node);
        if (seat == NULL)
            return false;
        seat->flags = (seat->flags & ~wishes) | (wish->flags & wishes);
        if (seat->flags & (SEAT_MEMBER | SEAT_PLANNED))
            seat->flags &= ~(uint32_t)SEAT_LEAVES;
        memcpy(seat->key, wish->key, sizeof seat->key);
        memcpy(seat->address, wish->address, sizeof seat->address);
    }
    followers_settle(followers, roster);
    if (roster->seat_count + followers->count > ROSTER_NODES_MAX)
        return false;
    roster->planned_k = wanted->planned_k;
    roster->planned_first = wanted->planned_first;
    uint32_t count = roster_list(roster, SEAT_PLANNED, NULL);
    return count == 0 || (count <= ROSTER_MEMBERS_MAX && roster->planned_k <= masked_among(count, proven));
}

static bool take_replica(const struct member *member, const struct roster *roster, struct followers *followers,
                         struct span rest)
{
    struct replica replica;
    if (rest.size == 0 || !group_can(member->spec)->serve_outsiders || member_level(member) < LEVEL_REPLICAS)
        return true;
    bool taken = replica_decode(&rest, &replica) && replicas_put(followers, &replica);
    replicas_prune(followers, roster);
    return taken;
}

/* The node that made the plan could not see an enrolment that was still on its way. Only new nodes count, so that an id
 * which was given twice blocks no later plan. */
static bool admits_gateway(const struct member *member, const struct roster *wanted)
{
    const struct directory *directory = kv_groups_directory(member->service, member->service_self);
    if (member->spec->group != 0 || directory == NULL || member_level(member) < LEVEL_SHARDS)
        return false;
    for (const struct seat *seat = wanted->seats; seat < wanted->seats + wanted->seat_count; seat++)
        if (seat->node > succession_of(member)->plan.roster.highest && directory_client(directory, seat->node) != NULL)
            return true;
    return false;
}

static bool has_k_from(const struct member *member, const struct word *word, enum k_origin origin)
{
    return word->number == origin && member_level(member) >= LEVEL_TOLERANCE;
}

/* This also holds if the plan changes nothing else, which is how the operator accepts the k that the group has now. The
 * new version then outdates a plan with which the balancer may just be restoring the former k. */
static void take_operators_k(struct member *member, const struct word *word)
{
    struct plan *plan = &succession_of(member)->plan;
    if (!has_k_from(member, word, K_OF_OPERATOR) || word->who >= plan->asked_k)
        return;
    plan->asked_k = word->who;
    changed(member);
}

static void remember_asked_k(struct member *member, const struct word *word)
{
    struct plan *plan = &succession_of(member)->plan;
    if (has_k_from(member, word, K_OF_BALANCER) && plan->roster.planned_k < plan->roster.k &&
        plan->asked_k < plan->roster.k && !node_lacks(member->node, SUCCESSION_K_FORGOTTEN))
        plan->asked_k = plan->roster.k;
}

/* `followers` is a copy of the member's, which is changed. */
static const char *take_plan(struct member *member, const struct word *word, struct followers *followers)
{
    const struct group_spec *spec = member->spec;
    struct plan *plan = &succession_of(member)->plan;
    struct roster wanted, next = plan->roster;
    struct span rest = word->bytes;
    uint8_t before[ROSTER_BYTES_MAX], after[ROSTER_BYTES_MAX];
    if (!roster_decode(&rest, &wanted) ||
        (next.version == 0 && !roster_found(&next, spec->members, spec->member_count, spec->k)))
        return malformed;
    bool fits = take_over(member, &next, followers, &wanted) && take_replica(member, &next, followers, rest);
    if (fits && wanted.instance == next.instance && followers_equal(member->instance.followers, followers) &&
        span_equal(roster_encode(&plan->roster, before), roster_encode(&next, after)))
        return done;
    if (wanted.version != next.version)
        return outdated;
    if (!fits)
        return malformed;
    if (admits_gateway(member, &wanted))
        return enrolled;
    if (!member_believes(member, word))
        return pending;
    *plan = (struct plan){.roster = next, .index = member_word_delivery(member)->index, .asked_k = plan->asked_k};
    remember_asked_k(member, word);
    member_set_followers(member, followers);
    succession_of(member)->say_ns = 0;
    succession_of(member)->planned_ns = member->node->now_ns;
    changed(member);
    return done;
}

static const char *execute_plan(struct member *member, const struct word *word)
{
    struct followers *followers = member_copy_followers(member);
    const char *answer = take_plan(member, word, followers);
    if (answer == done)
        take_operators_k(member, word);
    heap_free(member->node->heap, followers);
    return answer;
}

static void execute_ready(struct member *member, const struct word *word, uint64_t incarnation)
{
    struct plan *plan = &succession_of(member)->plan;
    uint32_t origin = member_word_delivery(member)->origin;
    int place = roster_planned_place(&plan->roster, origin);
    if (place < 0 || word->number != plan->index)
        return;
    plan->ready[place] = incarnation;
    if (origin == member->spec->self)
        succession_of(member)->say_ns = 0;
}

/* The latest that the state has of that seat's node. */
static uint64_t latest_start(const struct session_table *table, const struct seat *seat)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (table->sessions[i].node == seat->node && table->sessions[i].incarnation > seat->start)
            return table->sessions[i].incarnation;
    return seat->start;
}

/* A node's life is named by its first start. Where lives are not told, the start in which it last greeted will do. */
static uint64_t start_heard_of(const struct node *node, uint32_t id)
{
    const struct identity *identity = &node->identity;
    for (uint32_t i = 0; i < identity->life_count; i++)
        if (identity->lives[i].node == id)
            return node_doubts(node) ? identity->lives[i].latest : identity->lives[i].since;
    return 0;
}

/* A new member has a session, since STOP waits for its READY. */
static struct span untold_starts(const struct member *member, const struct roster *roster,
                                 uint8_t out[UNTOLD_STARTS_BYTES_MAX])
{
    size_t size = 0;
    for (const struct seat *seat = roster->seats; seat < roster->seats + roster->seat_count; seat++) {
        uint64_t start = start_heard_of(member->node, seat->node);
        bool stays = (seat->flags & SEAT_MEMBER) != 0 && (seat->flags & SEAT_PLANNED) != 0;
        if (!stays || start <= latest_start(&member->sessions, seat))
            continue;
        store_u32(out + size, seat->node);
        store_u64(out + size + 4, start);
        size += UNTOLD_START_SIZE;
    }
    return span_of(out, size);
}

struct span plan_untold_starts(const struct member *member, uint8_t out[UNTOLD_STARTS_BYTES_MAX])
{
    return untold_starts(member, &succession_of(member)->plan.roster, out);
}

/* They precede the next instance, but perhaps not this one. So only a STOP that takes effect may change them. */
static void take_starts(struct roster *roster, struct span rest)
{
    for (const uint8_t *at; (at = span_take(&rest, UNTOLD_START_SIZE)) != NULL;) {
        int place = roster_place(roster, load_u32(at));
        if (place >= 0 && load_u64(at + 4) > roster->seats[place].start)
            roster->seats[place].start = load_u64(at + 4);
    }
}

static void execute_stop(struct member *member, const struct word *word)
{
    struct plan *plan = &succession_of(member)->plan;
    uint32_t count = roster_list(&plan->roster, SEAT_PLANNED, NULL), ready = 0;
    for (uint32_t i = 0; i < count; i++)
        ready += plan->ready[i] != 0 || node_lacks(member->node, SUCCESSION_NOT_FILLED);
    if (word->number != plan->index || roster_planned_place(&plan->roster, word->who) < 0 ||
        ready < quorum_among(member->protocol, count) || parts_forbid_stop(member) || !member_believes(member, word))
        return;
    succession_of(member)->stopping = word->who;
    if (member_level(member) >= LEVEL_SHARDS)
        take_starts(&plan->roster, word->bytes);
}

static void settle_followers(struct member *member, struct roster *roster)
{
    struct followers *followers = member_copy_followers(member);
    followers_settle(followers, roster);
    replicas_prune(followers, roster);
    member_set_followers(member, followers);
    heap_free(member->node->heap, followers);
}

bool seat_is_demoted(const struct seat *seat)
{
    return seat->flags == (SEAT_FOLLOWS | SEAT_FORMER);
}

static void execute_leave(struct member *member, const struct word *word)
{
    struct roster *roster = &succession_of(member)->plan.roster;
    int place = roster_place(roster, word->who);
    if (word->number == roster->instance && place >= 0 && seat_is_demoted(&roster->seats[place])) {
        roster->seats[place].flags = SEAT_FOLLOWS;
        settle_followers(member, roster);
        changed(member);
        return;
    }
    if (word->number != roster->instance || !roster_has(roster, word->who, SEAT_LEAVES) ||
        (member_word_delivery(member)->origin != word->who && !member_believes(member, word)))
        return;
    if (!member->executing.of_node || member_word_delivery(member)->origin != word->who) /* else it stays as a remote
                                                                                            member */
        member_view_leave(member, word->who);
    roster_unseat(roster, word->who);
    settle_followers(member, roster);
    changed(member);
}

const char *member_plan_word(struct member *member, const struct word *word, uint64_t incarnation)
{
    succession_of(member)->next_ns = 0;
    if (succession_of(member)->stopping != 0)
        return outdated;
    if (word->op == OP_PLAN)
        return execute_plan(member, word);
    if (word->op == OP_READY)
        execute_ready(member, word, incarnation);
    else if (word->op == OP_STOP)
        execute_stop(member, word);
    else
        execute_leave(member, word);
    return done;
}

static void succeed_seat(const struct session_table *table, struct seat *seat)
{
    bool was = seat->flags & SEAT_MEMBER, will_be = seat->flags & SEAT_PLANNED;
    uint32_t fate = was && (seat->flags & SEAT_FOLLOWS) == 0 ? SEAT_LEAVES : seat->flags & (SEAT_LEAVES | SEAT_FOLLOWS);
    seat->flags = (will_be ? SEAT_MEMBER : fate) | (was ? SEAT_FORMER : 0);
    seat->start = latest_start(table, seat);
}

void member_plan_fulfil(struct member *member, int64_t time_ns)
{
    struct succession *state = succession_of(member);
    struct roster next = state->plan.roster;
    next.former_count = roster_list(&next, SEAT_MEMBER, NULL);
    for (uint32_t i = 0; i < next.seat_count; i++)
        succeed_seat(&member->sessions, &next.seats[i]);
    settle_followers(member, &next);
    if (node_lacks(member->node, SUCCESSION_SESSIONS_LOST))
        member->sessions.count = 0;
    next.instance++;
    next.version = next.index = member->state_index;
    next.time_ns = time_ns;
    next.k = next.planned_k;
    next.first = state->stopping;
    next.planned_k = next.planned_first = 0;
    state->plan = (struct plan){.roster = next, .asked_k = state->plan.asked_k > next.k ? state->plan.asked_k : 0};
    state->stopping = 0;
    state->say_ns = 0;
    member->instance.stopped = !member_learns(member);
    member->instance.closed = member->instance.stopped && !node_lacks(member->node, SUCCESSION_BEHIND_STOP);
    if (member_learns(member))
        member_seat_by_state(member);
}

/* As at a STOP, a member without a session keeps the start that its seat had. Otherwise a node that has been away since
 * the parent was born would begin as one that forgot. */
static void plan_heir(const struct member *member, struct roster *out)
{
    const struct group_spec *spec = member->spec;
    const struct roster *parent = &succession_of(member)->plan.roster;
    (void)roster_found(out, spec->members, spec->member_count, spec->k);
    for (uint32_t i = 0; i < out->seat_count; i++) {
        int place = roster_place(parent, out->seats[i].node);
        out->seats[i].start = place >= 0 ? parent->seats[place].start : 0;
        out->seats[i].flags |= SEAT_PLANNED;
    }
}

struct span member_untold_starts(const struct member *member, uint8_t out[UNTOLD_STARTS_BYTES_MAX])
{
    struct roster heir;
    plan_heir(member, &heir);
    return untold_starts(member, &heir, out);
}

void member_found_heir(struct member *member, uint32_t first, struct span starts, int64_t time_ns)
{
    struct roster next;
    plan_heir(member, &next);
    take_starts(&next, starts);
    for (uint32_t i = 0; i < next.seat_count; i++)
        succeed_seat(&member->sessions, &next.seats[i]);
    next.former_count = next.seat_count;
    next.instance = succession_of(member)->plan.roster.instance + 1;
    next.version = next.index = member->state_index;
    next.time_ns = time_ns;
    next.first = spec_member_place(member->spec, first) >= 0 ? first : 0;
    succession_of(member)->plan = (struct plan){.roster = next};
    member_set_followers(member, &(struct followers){0});
    member_seat_by_state(member);
}

bool plan_write(const struct plan *plan, struct buffer *out)
{
    if (plan->roster.version == 0)
        return true;
    uint8_t bytes[PLAN_HEAD_SIZE + ROSTER_BYTES_MAX + ASKED_K_SIZE];
    store_u32(bytes, PLAN_MARK);
    store_u64(bytes + 4, plan->index);
    for (uint32_t i = 0; i < ROSTER_MEMBERS_MAX; i++)
        store_u64(bytes + 12 + 8 * i, plan->ready[i]);
    size_t size = PLAN_HEAD_SIZE + roster_encode(&plan->roster, bytes + PLAN_HEAD_SIZE).size;
    store_u32(bytes + size, ASKED_K_MARK);
    store_u32(bytes + size + 4, plan->asked_k);
    return buffer_append(out, bytes, size + (plan->asked_k > 0 ? ASKED_K_SIZE : 0));
}

bool plan_read(struct plan *plan, struct span *rest)
{
    *plan = (struct plan){0};
    if (rest->size < PLAN_HEAD_SIZE || load_u32(rest->data) != PLAN_MARK)
        return true;
    const uint8_t *head = span_take(rest, PLAN_HEAD_SIZE);
    plan->index = load_u64(head + 4);
    for (uint32_t i = 0; i < ROSTER_MEMBERS_MAX; i++)
        plan->ready[i] = load_u64(head + 12 + 8 * i);
    if (!roster_decode(rest, &plan->roster))
        return false;
    if (rest->size >= ASKED_K_SIZE && load_u32(rest->data) == ASKED_K_MARK)
        plan->asked_k = load_u32(span_take(rest, ASKED_K_SIZE) + 4);
    return true;
}
