/* How a node divides the memory for data among its groups (memory_internal.h).
 *
 * Invariant: what the groups *hold* adds up to no more than the node's budget. A group holds the greatest of its bound,
 * this node's grant, and the most data that it has had since its last checkpoint, since a restart passes through that
 * again. Only the small first grant of each group, and the reserve of a service (node_services.c), are given without
 * asking whether there is room.
 *
 * A node with one group grants everything, once. With several, a grant grows ahead of the data, out of what is free.
 * When a group wants more than is free, the node first lowers the grants that other groups do not use. If that is not
 * enough, the group refuses commands for a while without asking again, unless another group frees memory meanwhile.
 *
 * A want stays open while unused memory is sure to come back, and the command's own deadline ends its wait. That may
 * take a quorum of the other group, its checkpoint if its data has shrunk, or the end of this node's joining it. Of two
 * groups that wait for the same memory, the older one gets it.
 *
 * The bound is what a quorum has granted. So if groups compete for the last room at the same moment, a node that is
 * outvoted can end up above its share; the memory that it keeps beside the data takes that. Where that would not be
 * enough, the node caps the group (node_cap.c).
 *
 * A follower of `default` has no say in that group's bound. Rather than refuse a command, it grants what `default` does
 * not use, but only so much that it can still lend `default` all that the voters may ever grant. */
#include "node/memory/memory_internal.h"

#include "base/time.h"
#include "node/kernel/node_overtake.h"
#include "node/memory/first_grant.h"
#include "node/memory/memory_rules.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "service/directory/directory_shards.h"

enum {
    FIRST_GRANT_PARTS = 8192, /* of the share: a thousand idle groups hold an eighth of it */
    LARGE_PARTS = 16,         /* of the share: a group with so much data is large */
    AGAIN_MS = 100,           /* after a proposal that has not taken effect */
    LOOK_MS = 2,              /* while other groups are being lowered, */
    FIT_MS = 10,              /* between two looks at all grants, while a group has a surplus */
    LOWERING_MS = 1000,       /* which is waited for this long, unless it is sure to make enough room */
};
static const uint64_t MIB = UINT64_C(1) << 20, GIB = UINT64_C(1) << 30;

/* ---- what there is ---- */

/* On a large machine an operator's maxmemory may take more than half, as long as 4 GiB remain. */
uint64_t node_data_share(const struct node *node)
{
    uint64_t memory = node->options->memory_bytes, maxmemory = grants_of(node)->maxmemory;
    if (memory == 0)
        return UINT64_MAX;
    return larger(memory / 2, smaller(maxmemory + maxmemory / 7 + node_reserves(node), beyond(memory, 4 * GIB)));
}

/* A region of limited address space also holds scratch memory and the heap's own waste. */
static uint64_t share_of(const struct member *member)
{
    return smaller(node_data_share(member->node), heap_size(member->service_heap) / 8 * 5);
}

static uint64_t data_max_of(const struct member *member)
{
    const struct node_grants *grants = grants_of(member->node);
    /* Such a group of keys only has its nodes look again (service/kv/kv_maxmemory.h), so it can follow CONFIG SET. */
    if (member->admits && member->service->evicts != NULL && member_level(member) >= LEVEL_MAXMEMORY)
        return grants->maxmemory;
    return grants->has_service_limit ? grants->service_limit : member->spec->tuning.service_bytes_max;
}

void node_limit_services(struct node *node, uint64_t bytes)
{
    struct node_grants *grants = grants_of(node);
    if (grants->has_service_limit && grants->service_limit == bytes)
        return;
    grants->has_service_limit = true;
    grants->service_limit = bytes;
    for (uint32_t i = 0; i < node->member_count; i++) {
        grant_of(node->members[i])->settled = false;
        member_wake(node->members[i]);
    }
}

/* Each thread may run a script at the same time. */
static uint64_t scratch_of(const struct node *node)
{
    uint64_t bytes = node->options->memory_bytes / 8 / larger(node->options->thread_count, 1);
    return larger(smaller(bytes / MIB * MIB, GIB), MIB);
}

static uint64_t first_grant(const struct node *node)
{
    return larger(node_data_share(node) / FIRST_GRANT_PARTS, 4096);
}

static bool is_proposing(const struct member *member)
{
    return !lane_has_passed(&member->lanes[0], grant_of(member)->next_number);
}

static uint64_t own_grant(const struct member *member)
{
    return larger(member->memory->own.bytes, is_proposing(member) ? grant_of(member)->proposed.bytes : 0);
}

uint64_t member_granted(const struct member *member)
{
    return member->memory != NULL ? larger(member->memory->bound, own_grant(member)) : 0;
}

static uint64_t used_by(const struct member *member)
{
    return larger(larger(grant_of(member)->peak_bytes, data_of(member)), member_reserve(member));
}

static uint64_t held(const struct member *member)
{
    return larger(member_granted(member), used_by(member));
}

/* Can clients fill `default` without a grant of this node? With shards, that group has no keys. */
static bool follows_keys(const struct node *node)
{
    return node_follows(node, node->options->id) && directory_slots_end(&node->directory, 0) > 0;
}

/* The share, and half of the other memory. */
static uint64_t follower_budget(const struct node *node)
{
    return node_data_share(node) + beyond(node->options->memory_bytes, node_data_share(node)) / 2;
}

/* What remains of a follower's budget for this group when `default` is full. */
static uint64_t room_beside_default(const struct member *member)
{
    const struct node *node = member->node;
    const struct member *first = node->members[0];
    if (member == first || first->memory == NULL || !follows_keys(node))
        return UINT64_MAX;
    uint64_t others = larger(used_by(first), smaller(first->memory->share, node_data_share(node)));
    for (uint32_t i = 1; i < node->member_count; i++)
        others += node->members[i] != member ? held(node->members[i]) : 0;
    return beyond(follower_budget(node), others);
}

/* Makes `bytes` what a service may have, if `kept_by` says how much the other service keeps. */
static uint64_t within_reserves(const struct member *member, uint64_t bytes, uint64_t (*kept_by)(const struct member *))
{
    if (!member_is_service(member))
        return bytes;
    uint64_t most = node_services_bytes_max(member->node);
    FOR_SERVICES(member->node, other)
    most = other != member ? beyond(most, kept_by(other)) : most;
    return larger(smaller(bytes, most), smaller(member_reserve(member), share_of(member)));
}

/* The most that this group could be granted now. It must also fit when each twin has grown as far as its parent may,
 * and the node lends all that it can. As a `last_resort`, a follower counts only what `default` uses. */
static uint64_t grantable(const struct member *member, bool last_resort)
{
    const struct node *node = member->node;
    uint64_t others = 0, others_later = 0, copies = 1;
    for (uint32_t i = 0; i < node->member_count && !rule_is_off(member->spec, SAFEGUARD_MEMORY_SHARED); i++) {
        const struct member *other = node->members[i], *parent = member_splitting_parent(other);
        bool yields = last_resort && other->spec->group == 0 && !other->role->votes;
        uint64_t bytes = other == member ? 0 : yields ? used_by(other) : held(other);
        others += bytes;
        if (parent == member)
            copies++;
        else
            others_later += parent != NULL ? larger(bytes, held(parent)) : bytes;
    }
    uint64_t now = beyond(member_data_budget(member), others);
    uint64_t later = beyond(node_budget_max(node), others_later) / copies;
    uint64_t most = smaller(smaller(now, later), smaller(share_of(member), room_beside_default(member)));
    return within_reserves(member, most, held);
}

static uint64_t available(const struct member *member)
{
    return grantable(member, false);
}

/* ---- taking back ---- */

static bool grants(const struct member *member)
{
    return member->memory != NULL && member->role->votes && member->protocol->traits.one_log &&
           member_level(member) >= LEVEL_BOUNDS;
}

static bool is_wanting(const struct member *member)
{
    return member->memory->own.answers < member->memory->wanted_index;
}

/* Is its history giving way to another group? */
static bool yields(const struct member *member)
{
    const struct member_grant *state = grant_of(member);
    const struct member *wanting = state->yields_to != 0 ? node_member_of(member->node, state->yields_for) : NULL;
    return wanting != NULL && is_wanting(wanting) && wanting->memory->wanted_index == state->yields_index;
}

/* What it keeps whatever the others need. */
static uint64_t firm_of(const struct member *member)
{
    return larger(data_of(member) - member_borrowed_bytes(member), member_reserve(member));
}

/* What a group keeps when another one is short of room. That includes a want which this node has granted, until a
 * quorum has answered it, since the lower grant would count as a refusal. */
static uint64_t needed_by(const struct member *member)
{
    const struct service_memory *memory = member->memory;
    uint64_t data = data_of(member), least = firm_of(member);
    bool is_promised = !memory->want_answered && own_grant(member) >= memory->wanted_bytes;
    if (yields(member))
        return larger(grant_of(member)->yields_to, least);
    return larger(larger(data + data / 32 + first_grant(member->node), least), is_promised ? memory->wanted_bytes : 0);
}

static void lower(struct member *member, uint64_t bytes)
{
    grant_of(member)->lower_to = bytes;
    grant_of(member)->next_ns = member->node->now_ns;
    member_wake(member);
    member->touched = true;
}

static uint64_t spare_of(const struct member *member)
{
    return beyond(member_granted(member), used_by(member));
}

/* A copy of a group has that group's grant too, lent memory is taken back, and a service comes with its reserve. Each
 * can leave more granted than there is. All groups then give up the same part of what they do not use, before any
 * command has to wait for that. A node that was outvoted may have granted less already, and repeating that would not
 * lower the bound. */
static void fit_grants(struct node *node)
{
    uint64_t all = 0, spare = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        all += held(node->members[i]);
        spare += spare_of(node->members[i]);
    }
    if (all <= node_data_budget(node) || spare == 0)
        return;
    uint64_t kept_of_1000 = beyond(node_data_budget(node), all - spare) * 875 / spare;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        if (!grants(member))
            continue;
        uint64_t unused = spare_of(member), bytes = member_granted(member) - unused + unused / 1000 * kept_of_1000;
        bytes = larger(bytes, needed_by(member));
        if (bytes < own_grant(member) && bytes + unused / 16 + first_grant(node) < member_granted(member))
            lower(member, bytes);
    }
}

/* A service may have been granted memory that a cache has come to need beside its keys. Keys would be evicted if the
 * service filled it. */
static void fit_services(struct node *node)
{
    for (size_t i = 0; i < NODE_SERVICES && grants_of(node)->maxmemory != 0; i++) {
        struct member *member = grants_of(node)->services[i];
        if (member == NULL || !grants(member) || is_wanting(member) || is_proposing(member))
            continue;
        uint64_t bytes = larger(within_reserves(member, UINT64_MAX, firm_of), firm_of(member));
        if (beyond(own_grant(member), bytes) > member_reserve(member) / 8)
            lower(member, bytes);
    }
}

/* Two groups that lack memory must not wait for each other. The one with the lower number keeps what it has, unless its
 * want would not even fit beside the other groups' data, or it has history to give up. */
static bool has_precedence(const struct member *member, const struct member *rival)
{
    const struct service_memory *memory = member->memory;
    const struct node *node = member->node;
    return member->spec->group < rival->spec->group && is_wanting(member) && !memory->want_answered &&
           available(member) < memory->wanted_bytes && member_borrowed_bytes(member) == 0 &&
           memory->wanted_bytes + beyond(node_data_bytes(node), data_of(member)) <= node_data_budget(node);
}

/* Is it a learner that is to become a member? `default` is left out, since its learners yield without that. */
static bool is_joining(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    const struct roster *roster = node_known_roster(member->node, spec->group);
    return spec->group != 0 && member->role->is_fed && spec_member_place(spec, spec->self) < 0 && roster != NULL &&
           (roster_has(roster, spec->self, SEAT_PLANNED) || roster_has(roster, spec->self, SEAT_MEMBER));
}

/* Is it a member that only has to catch up before it votes, like a twin that is behind a finished split? A twin without
 * room may have to wait for an operator. */
static bool will_grant(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    return member->memory != NULL && member->role->is_fed &&
           (spec_member_place(spec, spec->self) >= 0 || is_joining(member)) &&
           member_splitting_parent(member) == NULL &&
           (!member->role->is_silent || node_twin_has_room(member->node, spec->group));
}

static bool can_be_lowered(const struct member *member, const struct member *wanting)
{
    return grants(member) ? !has_precedence(member, wanting) : will_grant(member);
}

/* The most that this group could be granted once the others are lowered. A twin is lowered along with its parent. */
static uint64_t attainable(const struct member *member)
{
    const struct node *node = member->node;
    uint64_t others = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i], *parent = member_splitting_parent(other);
        if (other == member)
            continue;
        if (parent != NULL && parent != member && can_be_lowered(parent, member))
            others += smaller(held(other), larger(used_by(other), needed_by(parent)));
        else
            others += can_be_lowered(other, member) ? smaller(held(other), needed_by(other)) : held(other);
    }
    return within_reserves(member, smaller(beyond(node_data_budget(node), others), share_of(member)), needed_by);
}

/* The name service, if it has history that could give way to this group. */
static struct member *borrower_beside(const struct member *member)
{
    struct member *names = grants_of(member->node)->services[SERVICE_NAMES];
    return names != NULL && names != member && grants(names) && member_borrowed_bytes(names) > 0 ? names : NULL;
}

uint64_t member_attainable(const struct member *member)
{
    const struct member *names = borrower_beside(member);
    uint64_t more = names != NULL ? beyond(needed_by(names), firm_of(names)) : 0;
    return smaller(attainable(member) + more, share_of(member));
}

/* History gives way only where unused memory would not do, and then by half at least, so that this is seldom. */
static void take_history(const struct member *member)
{
    const struct service_memory *memory = member->memory;
    struct member *names = borrower_beside(member);
    if (names == NULL || memory->want_answered || attainable(member) >= memory->wanted_bytes ||
        member_attainable(member) < memory->wanted_bytes)
        return;
    uint64_t bytes = larger(memory->wanted_bytes - attainable(member), member_borrowed_bytes(names) / 2);
    struct member_grant *state = grant_of(names);
    state->yields_to = larger(beyond(needed_by(names), bytes), 1);
    state->yields_for = member->spec->group;
    state->yields_index = memory->wanted_index;
}

/* A twin executes a lower grant later than its parent. */
static bool lags_behind_parent(const struct member *twin, const struct member *wanting)
{
    const struct member *parent = member_splitting_parent(twin);
    return parent != NULL && parent != wanting && member_granted(twin) > member_granted(parent);
}

static bool have_same_members(const struct group_spec *a, const struct group_spec *b)
{
    return a->member_count == b->member_count &&
           memcmp(a->members, b->members, a->member_count * sizeof *a->members) == 0;
}

/* Nodes that lack the wanting group never hear of its want, so an outvoted node must lower the bound by itself. It can
 * where no member lies, since a grant that falls then cuts all others (service/bound.h). But that would turn their
 * answers to an open want into a refusal. */
static bool lowers_alone(const struct member *member, const struct member *wanting)
{
    return !have_same_members(member->spec, wanting->spec) && group_can(member->spec)->trust_one_node &&
           member->memory->want_answered;
}

static void propose(struct member *member, uint64_t bytes);

/* Has the other groups give up what they do not use: all of it if `urgent`, else only where that is a lot. True while
 * some are still to do so. */
static bool lower_others(const struct member *member, bool urgent)
{
    struct node *node = member->node;
    uint64_t first = first_grant(node);
    /* A node that comes after the quorum would take memory that the others have granted to another group since. */
    bool lowering = false, too_late = urgent && member->memory->want_answered;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *other = node->members[i];
        lowering |= lags_behind_parent(other, member) || (is_joining(other) && spare_of(other) > first);
        if (other == member || !grants(other) || has_precedence(other, member))
            continue;
        uint64_t data = data_of(other), enough = larger(needed_by(other), urgent ? 0 : 2 * data + first);
        uint64_t slack = yields(other) ? 0 : data / 32;
        uint64_t tolerated = urgent ? enough + slack : 4 * enough + node_data_share(node) / 16;
        bool has_spare = member_granted(other) > tolerated;
        bool was_larger = urgent && grant_of(other)->peak_bytes > enough + slack;
        bool is_due = has_spare && !too_late && grant_of(other)->lower_to == 0 && !is_proposing(other);
        /* Repeating a grant that is low already would not lower the bound. It must rise first, which takes no memory
         * while it stays within the bound. */
        if (is_due && own_grant(other) > enough)
            lower(other, enough);
        else if (is_due && urgent && lowers_alone(other, member) && grant_of(other)->again_ns <= node->now_ns)
            propose(other, smaller(other->memory->bound, tolerated + first));
        if (was_larger && data <= tolerated && other->checkpointing.writer == NULL && !other->saving.asked)
            node_checkpoint_ask(node, other->spec->group);
        other->checkpoint_is_urgent |= was_larger;
        lowering |= has_spare || was_larger;
    }
    return lowering && !too_late;
}

/* ---- proposing ---- */

static void propose_answering(struct member *member, uint64_t bytes, uint64_t wanted_index)
{
    struct node *node = member->node;
    struct member_grant *state = grant_of(member);
    uint32_t group = member->spec->group;
    uint64_t share = member_capped_share(member, share_of(member));
    const struct memory_grant grant = {.bytes = smaller(bytes, share),
                                       .share = share,
                                       .scratch = scratch_of(node),
                                       .answers = wanted_index,
                                       .data_max = data_max_of(member),
                                       .command_max = member->spec->tuning.command_bytes_max};
    state->proposed = grant;
    state->next_ns = state->again_ns = node->now_ns + AGAIN_MS * NS_PER_MS;
    if (!node_request_room(node, group, false))
        return;
    if (!member->service->grant(&grant, node_request_begin(node, group, false))) {
        node_request_abandon(node, group, false);
        return;
    }
    node_request_commit(node, group, false, NODE_COOKIE_OWN);
    struct lane *lane = &member->lanes[0];
    /* If a group's first grant timed out during a long election, the commands behind it would have no bound. */
    if (member->memory->share == 0 && member->stand_in == NULL)
        lane->ring[(lane->next_number - 1) & lane->mask].lasts = true;
    state->next_number = lane->next_number;
    state->lower_to = 0;
    state->grows_at = 0;
}

static void propose(struct member *member, uint64_t bytes)
{
    propose_answering(member, bytes, member->memory->wanted_index);
}

/* This group has freed memory, so the other groups' refusals are withdrawn, by grants that answer no want. They
 * are proposed in the turn that answers the command which has freed it, and so before its client's next command. */
static void withdraw_refusals(struct member *member)
{
    struct node *node = member->node;
    grant_of(member)->frees_below = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *other = node->members[i];
        const struct service_memory *memory = other->memory;
        if (other != member && grants(other) && memory->wanted_bytes > memory->bound)
            propose_answering(other, is_proposing(other) ? grant_of(other)->proposed.bytes : memory->own.bytes, 0);
    }
}

/* Twice the data, or a good part of what is free if that is more; but never more than half of what is free. */
static uint64_t ample(const struct member *member, uint64_t most)
{
    uint64_t data = data_of(member), free = beyond(most, data);
    if (member->node->member_count == 1)
        return most;
    uint64_t bytes = data + larger(smaller(larger(data, free / 64), free / 2), first_grant(member->node));
    return larger(bytes, member_reserve(member));
}

static void note_want(struct member *member)
{
    struct node *node = member->node;
    grant_of(member)->wanted_index = member->memory->wanted_index;
    grant_of(member)->wanted_ns = node->now_ns;
    grant_of(member)->has_caught_up = false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *other = node->members[i];
        if (other != member && grants(other))
            grant_of(other)->frees_below = data_of(other) - data_of(other) / 16;
    }
}

/* Another group may have freed memory, and told its client so, before this node hears that the command is committed.
 * So before a refusal the node repeats its grant in each large group: when that has executed here, so has all that was
 * committed before it. True while some of these are under way. */
static bool catch_up_with_others(struct member *member)
{
    struct node *node = member->node;
    bool first = !grant_of(member)->has_caught_up, waiting = false;
    if (member->memory->want_answered || member->memory->wanted_bytes > share_of(member))
        return false;
    grant_of(member)->has_caught_up = true;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *other = node->members[i];
        if (other == member || !grants(other) || is_wanting(other) ||
            data_of(other) < node_data_share(node) / LARGE_PARTS)
            continue;
        if (first && !is_proposing(other))
            propose(other, other->memory->own.bytes);
        waiting |= is_proposing(other);
    }
    return waiting;
}

/* A transfer that fails and begins again, as on a full disk, gets no further. */
static void note_filling(struct member *learner)
{
    struct member_grant *state = grant_of(learner);
    uint64_t bytes = learner->adopting.phase != ADOPT_NONE ? learner->adopting.have + learner->adopting.loaded : 0;
    if (learner->state_index == state->filled_index && bytes <= state->filled_bytes)
        return;
    state->filled_index = learner->state_index;
    state->filled_bytes = bytes;
    state->filled_ns = learner->node->now_ns;
}

static bool is_being_filled(const struct member *learner)
{
    const struct node *node = learner->node;
    return !node_is_filled(node, learner->spec->group, node->options->id) &&
           node->now_ns - grant_of(learner)->filled_ns < node_request_timeout_ns(node);
}

/* Is unused memory sure to come back? It may wait for a twin, a checkpoint, a leader, or a lower grant. Other nodes can
 * be relied on for such a grant only if they have this group too, since they do not hear of its want otherwise. */
static bool lowering_is_pending(const struct member *member)
{
    const struct node *node = member->node;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i];
        if (lags_behind_parent(other, member))
            return true;
        if (other == member || !can_be_lowered(other, member))
            continue;
        if (is_joining(other) && !is_being_filled(other))
            continue; /* the copy or the plan may wait for a node that never comes */
        uint64_t tolerated = needed_by(other) + (yields(other) ? 0 : data_of(other) / 32);
        bool bound_will_fall = other->orderer == 0 || !other->role->votes ||
                               have_same_members(other->spec, member->spec) || lowers_alone(other, member);
        if ((bound_will_fall ? member_granted(other) : own_grant(other)) > tolerated ||
            (used_by(other) > tolerated && other->state_index > other->checkpoint_index))
            return true;
    }
    return false;
}

static void answer_want(struct member *member)
{
    struct member_grant *state = grant_of(member);
    int64_t now_ns = member->node->now_ns;
    uint64_t wanted = member->memory->wanted_bytes, most = available(member);
    if (most < wanted)
        take_history(member);
    if (yields(member)) { /* it has to make room in its own history */
        propose(member, smaller(needed_by(member), most));
        return;
    }
    bool lowering_suffices = most < wanted && attainable(member) >= wanted;
    /* A refusal would tell clients that the memory is full, so a wait that will end does not count. Clients have
     * deadlines of their own. */
    bool is_pending = lowering_suffices && !member->memory->want_answered && lowering_is_pending(member);
    if (is_pending)
        state->wanted_ns = now_ns;
    /* The other waits must end in an answer, since an open want also holds up all smaller ones. */
    int64_t patience_ns = lowering_suffices ? node_request_timeout_ns(member->node)
                                            : LOWERING_MS * NS_PER_MS + 4 * node_late_ns(member->node);
    if (most < wanted && (lower_others(member, true) || is_pending || catch_up_with_others(member)) &&
        now_ns - state->wanted_ns < patience_ns) {
        state->next_ns = now_ns + LOOK_MS * NS_PER_MS;
        return;
    }
    if (most < wanted && grantable(member, true) >= wanted)
        most = grantable(member, true);
    /* A transaction that was stopped half-way needs more than it has asked for. */
    uint64_t generous = wanted + smaller(wanted, beyond(most, wanted) / 2);
    propose(member, larger(member->memory->own.bytes, smaller(larger(generous, ample(member, most)), most)));
}

static bool another_is_wanting(const struct member *member)
{
    const struct node *node = member->node;
    for (uint32_t i = 0; i < node->member_count; i++)
        if (node->members[i] != member && grants(node->members[i]) && is_wanting(node->members[i]))
            return true;
    return false;
}

static void put_off_growth(struct member *member)
{
    grant_of(member)->grows_at = data_of(member) + larger(data_of(member) / 16, first_grant(member->node) / 4);
}

static void grow_ahead(struct member *member)
{
    uint64_t own = member->memory->own.bytes, bytes = ample(member, available(member));
    put_off_growth(member);
    if (another_is_wanting(member))
        return; /* this would take back what was just given up for that group */
    if (bytes > own + own / 4 && bytes <= available(member))
        propose(member, bytes);
    else
        (void)lower_others(member, false);
}

static bool is_outdated(const struct member *member, uint64_t share)
{
    const struct service_memory *memory = member->memory;
    /* The size of a region can differ a little from start to start. */
    uint64_t slack = share / 64;
    return memory->own.share > share + slack || memory->own.share + slack < share ||
           memory->own.scratch != scratch_of(member->node) || memory->instance != member->spec->instance ||
           memory->own.data_max != data_max_of(member) ||
           memory->own.command_max != member->spec->tuning.command_bytes_max;
}

/* Also after a restart, if that came before the first entry. Nothing bounds a group that has no grant. */
static bool is_new(const struct member *member)
{
    struct member_status status;
    if (member->start.kind == START_FIRST || member->start.kind == START_AMNESIAC)
        return member->start.kind == START_FIRST;
    member_status(member, &status);
    return member->started && status.last_index == 0;
}

static void decide(struct member *member)
{
    struct member_grant *state = grant_of(member);
    const struct service_memory *memory = member->memory;
    uint64_t share = member_capped_share(member, share_of(member));
    bool outdated = is_outdated(member, share), wanted = is_wanting(member);
    uint64_t data = data_of(member), own = memory->own.bytes;
    if (own < state->own_bytes)
        put_off_growth(member); /* the group that needs this memory may be one that only another node has */
    state->own_bytes = own;
    bool grows = data >= state->grows_at && data > own / 4 * 3 && own + share_of(member) / 64 < share_of(member);
    if (wanted && state->wanted_index != memory->wanted_index)
        note_want(member);
    state->settled = !outdated && !wanted && !grows && state->lower_to == 0;
    if (state->settled) {
        state->next_ns = INT64_MAX;
        return;
    }
    /* The first grant of a new group does not wait for an election, so that it comes before this node's clients. */
    bool first = state->again_ns == 0 && is_new(member);
    if (is_proposing(member) || member->adopting.phase != ADOPT_NONE || (member->orderer == 0 && !first)) {
        state->next_ns = INT64_MAX; /* an event ends each of these */
        return;
    }
    if (memcmp(&state->proposed, &memory->own, sizeof memory->own) != 0 && state->again_ns > member->node->now_ns)
        state->next_ns = state->again_ns;
    if (state->next_ns != INT64_MAX && state->next_ns > member->node->now_ns)
        return;
    state->next_ns = INT64_MAX;
    if (share < smaller(memory->own.share, share_of(member))) /* a cap cannot wait until a want is answered */
        propose_answering(member, own, memory->own.answers);
    else if (wanted)
        answer_want(member);
    else if (state->lower_to != 0)
        propose(member, smaller(state->lower_to, own));
    else if (outdated)
        propose(member, larger(ample(member, available(member)), smaller(own, available(member))));
    else
        grow_ahead(member);
}

/* ---- what this node really uses ---- */

/* Old versions for checkpoints may use what is free of the share, and some of the node's own memory. */
static uint64_t heaps_allowed(const struct node *node)
{
    uint64_t memory = node->options->memory_bytes;
    uint64_t allowed = larger(memory / 16 * 11, node_data_share(node) + (memory - node_data_share(node)) / 8 * 3);
    allowed = larger(allowed, node_data_budget(node) + (grants_of(node)->surplus_bytes > 0 ? memory / 16 : 0));
    if (grants_of(node)->heap_bytes > node_data_share(node) && follows_keys(node))
        allowed = larger(allowed, smaller(node_data_bytes(node), follower_budget(node)) + memory / 16);
    return allowed;
}

static void watch_heap(struct member *member)
{
    struct node *node = member->node;
    struct member_grant *state = grant_of(member);
    uint64_t used = heap_used(member->service_heap);
    grants_of(node)->heap_bytes += used - state->heap_bytes;
    state->heap_bytes = used;
    uint64_t room = beyond(heaps_allowed(node), grants_of(node)->heap_bytes) / larger(node->checkpoints_open, 1);
    member->memory->heap_max = smaller(used + room, heap_size(member->service_heap) / 8 * 7);
    if (node_is_too_small(node, 0, 0) && !rule_is_off(member->spec, SAFEGUARD_MEMORY_SHARED))
        node_note_too_small(node);
}

/* Does its running checkpoint keep much data that has been deleted? */
static bool keeps_deleted(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    uint64_t much = larger(member->node->options->memory_bytes / LARGE_PARTS, 4 * MIB);
    return member->memory != NULL && state->service_open && !member->memory->checkpoint_given_up &&
           smaller(state->data_bytes, heap_used(member->service_heap)) > data_of(member) + much;
}

/* As the service does when it needs the memory itself. */
static void give_up_checkpoint(struct member *member)
{
    const struct service *service = member->service;
    service->checkpoint_end(member->service_self);
    member->memory->checkpoint_given_up = true;
    uint64_t slack = smaller(MIB, member->node->options->memory_bytes / 64);
    while (heap_used(member->service_heap) > data_of(member) + slack && service->tidy != NULL &&
           service->tidy(member->service_self))
        continue;
}

/* A twin cannot refuse what its parent has written. The parent's checkpoint may have taken the room for that, with the
 * old versions of keys that those same commands replaced. */
static void make_room_for_twin(const struct member *twin)
{
    const struct node *node = twin->node;
    struct member *parent = member_twin_parent(twin);
    if (parent == NULL || !parent->checkpointing.service_open || parent->memory->checkpoint_given_up)
        return;
    uint64_t to_come = beyond(data_of(parent), data_of(twin)), much = node->options->memory_bytes / 16;
    if (to_come > 0 && heap_used(parent->service_heap) > data_of(parent) + much &&
        node_load(node).heap_bytes + to_come > node_heaps_max(node))
        give_up_checkpoint(parent);
}

/* A quorum grants the memory of deleted data anew when its own checkpoints are done. This node's may still run. */
void member_grant_before_update(struct member *member)
{
    const struct node *node = member->node;
    uint64_t memory = node->options->memory_bytes;
    if (node->checkpoints_open == 0 || node->member_count == 1 || member->memory == NULL || memory == 0)
        return;
    uint64_t spare = beyond(member->memory->bound, data_of(member));
    if (spare < memory / 64)
        return;
    make_room_for_twin(member);
    for (struct member *other = node->awake; other != NULL; other = other->rest.next)
        if (other != member && keeps_deleted(other) && node_load(node).heap_bytes + spare > heaps_allowed(node))
            give_up_checkpoint(other);
}

static struct grant_inputs inputs_of(const struct member *member)
{
    const struct node *node = member->node;
    return (struct grant_inputs){.updates = node->counters.updates,
                                 .state_index = member->state_index,
                                 .instance = member->spec->instance,
                                 .heap_used = heap_used(member->service_heap),
                                 .node_heap_bytes = grants_of(node)->heap_bytes,
                                 .maxmemory = grants_of(node)->maxmemory,
                                 .checkpoints_open = node->checkpoints_open};
}

void member_grant_turn(struct member *member)
{
    struct member_grant *state = grant_of(member);
    if (member->memory == NULL || member->node->options->memory_bytes == 0 ||
        rule_is_off(member->spec, SAFEGUARD_MEMORY_BOUND))
        return;
    if (member->role->is_fed)
        note_filling(member);
    const struct grant_inputs inputs = inputs_of(member);
    /* Half of the heap is freed after a split. That goes back in small steps, since clients wait for each. */
    uint64_t idle_bytes = 8 * MIB + (state->has_surplus ? 0 : inputs.heap_used / 8);
    heap_trim_above(member->service_heap, smaller(node_idle_bytes_max(member->node->options), idle_bytes));
    /* Turns that only read end here. */
    if (state->settled && state->lower_to == 0 && state->frees_below == 0 && !state->has_surplus &&
        state->cap_look_ns == 0 && memcmp(&inputs, &state->inputs, sizeof inputs) == 0)
        return;
    state->settled = false;
    state->inputs = inputs;
    state->next_peak_bytes = larger(state->next_peak_bytes, data_of(member));
    state->peak_bytes = larger(state->peak_bytes, state->next_peak_bytes);
    struct node_grants *node = grants_of(member->node);
    bool has_lent = member_surplus_turn(member), is_due = node->fit_ns <= member->node->now_ns;
    if (has_lent ? is_due || !state->has_surplus : is_due && node_reserves(member->node) > 0) {
        node->fit_ns = member->node->now_ns + (has_lent ? FIT_MS : AGAIN_MS) * NS_PER_MS;
        fit_grants(member->node);
        fit_services(member->node);
    }
    watch_heap(member);
    member_save_room_for_suspended(member);
    if (state->frees_below != 0 && data_of(member) < state->frees_below)
        withdraw_refusals(member);
    bool is_capped = grants(member) && member_is_capped(member, share_of(member));
    state->cap_look_ns = is_capped ? member->node->now_ns + AGAIN_MS * NS_PER_MS : 0;
    if (grants(member))
        decide(member);
    else
        state->next_ns = INT64_MAX;
}

/* Clients can write before the member has started, for example while the node waits for the other founders. Nothing
 * would bound those commands, so the first grant overtakes them before they are handed in. */
void member_grant_before_clients(struct member *member)
{
    struct member_grant *state = grant_of(member);
    struct lane *lane = &member->lanes[0];
    if (state->again_ns != 0 || member->node->options->memory_bytes == 0 || !grants(member) ||
        member->memory->share != 0 || member->stand_in != NULL || !lane_can_be_overtaken(lane))
        return;
    lane_close_bundle(member, lane);
    uint32_t preface = lane->preface; /* it must not overtake along with the grant */
    lane->preface = 0;
    member_grant_turn(member);
    lane->preface = preface;
    if (lane->building_count == 0)
        return;
    lane_overtake(member, lane);
    state->next_number = lane->first_incomplete + 1;
}

bool member_lacks_first_grant(struct member *member)
{
    if (member->node->options->memory_bytes == 0 || !grants(member) || member->memory->share != 0 ||
        rule_is_off(member->spec, SAFEGUARD_MEMORY_BOUND))
        return false;
    const struct outgoing *grant = is_proposing(member)
                                       ? lane_find(&member->lanes[0], grant_of(member)->next_number - 1)
                                       : NULL;
    return grant == NULL || !grant->with_member;
}

void member_grant_init(struct member *member)
{
    grant_of(member)->next_ns = INT64_MAX;
    member_service_init(member);
}

void member_grant_free(struct member *member)
{
    member_service_free(member);
    grants_of(member->node)->heap_bytes -= grant_of(member)->heap_bytes;
    grants_of(member->node)->surplus_bytes -= grant_of(member)->surplus_bytes;
    grant_of(member)->heap_bytes = grant_of(member)->surplus_bytes = 0;
}

void member_grant_checkpoint_begun(struct member *member)
{
    grant_of(member)->next_peak_bytes = data_of(member);
    grant_of(member)->saves_own_alone = member_duplicate_bytes(member) == 0;
}

void member_grant_checkpoint_durable(struct member *member)
{
    grant_of(member)->peak_bytes = grant_of(member)->next_peak_bytes;
    member_surplus_saved(member);
    member->checkpoint_is_urgent = false;
}

/* A restart would now begin with this state, however much data there was before. */
void member_grant_loaded(struct member *member)
{
    grant_of(member)->peak_bytes = grant_of(member)->next_peak_bytes = data_of(member);
    member_surplus_loaded(member);
}
