/* How a node takes back the memory that its groups were granted and do not use, when another group needs it or more is
 * granted than there is (node_grant.c). */
#include "node/memory/grant.h"

#include "node/node_maxmemory.h"

/* Is its history giving way to another group? */
bool member_yields(const struct member *member)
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
uint64_t member_needed_bytes(const struct member *member)
{
    const struct service_memory *memory = member->memory;
    uint64_t data = data_of(member), least = firm_of(member);
    bool is_promised = !memory->want_answered && own_grant(member) >= memory->wanted_bytes;
    if (member_yields(member))
        return larger(grant_of(member)->yields_to, least);
    return larger(larger(data + data / 32 + first_grant(member->node), least), is_promised ? memory->wanted_bytes : 0);
}

/* The member may have to wait for a leader, or for its last proposal. Waking it again meanwhile would make it spin. */
static void lower(struct member *member, uint64_t bytes)
{
    if (grant_of(member)->lower_to == bytes)
        return;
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
void node_fit_grants(struct node *node)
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
        bytes = larger(bytes, member_needed_bytes(member));
        if (bytes < own_grant(member) && bytes + unused / 16 + first_grant(node) < member_granted(member))
            lower(member, bytes);
    }
}

/* A service may have been granted memory that a cache has come to need beside its keys. Keys would be evicted if the
 * service filled it. */
void node_fit_services(struct node *node)
{
    for (size_t i = 0; i < NODE_SERVICES && grants_of(node)->limits_keys; i++) {
        struct member *member = grants_of(node)->services[i];
        if (member == NULL || !grants(member) || is_wanting(member) || is_proposing(member))
            continue;
        uint64_t bytes = larger(member_within_reserves(member, UINT64_MAX, firm_of), firm_of(member));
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
           memory->wanted_bytes + beyond(node_resident_bytes(node), data_of(member)) <= node_data_budget(node);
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
           (!member->role->is_silent || node_twin_has_room(member->node, spec->group));
}

static bool can_be_lowered(const struct member *member, const struct member *wanting)
{
    return grants(member) ? !has_precedence(member, wanting) : will_grant(member);
}

/* The most that this group could be granted once the others are lowered. */
uint64_t member_attainable_unused(const struct member *member)
{
    const struct node *node = member->node;
    uint64_t others = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i];
        if (other != member)
            others += can_be_lowered(other, member) ? smaller(held(other), member_needed_bytes(other)) : held(other);
    }
    return member_within_reserves(member, smaller(beyond(node_data_budget(node), others), share_of(member)),
                                  member_needed_bytes);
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
    uint64_t more = names != NULL ? beyond(member_needed_bytes(names), firm_of(names)) : 0;
    return smaller(member_attainable_unused(member) + more, share_of(member));
}

/* History gives way only where unused memory would not do, and then by half at least, so that this is seldom. */
void member_take_history(const struct member *member)
{
    const struct service_memory *memory = member->memory;
    struct member *names = borrower_beside(member);
    if (names == NULL || memory->want_answered || member_attainable_unused(member) >= memory->wanted_bytes ||
        member_attainable(member) < memory->wanted_bytes)
        return;
    uint64_t bytes = larger(memory->wanted_bytes - member_attainable_unused(member), member_borrowed_bytes(names) / 2);
    struct member_grant *state = grant_of(names);
    state->yields_to = larger(beyond(member_needed_bytes(names), bytes), 1);
    state->yields_for = member->spec->group;
    state->yields_index = memory->wanted_index;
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

/* Has the other groups give up what they do not use: all of it if `urgent`, else only where that is a lot. True while
 * some are still to do so. */
bool member_lower_others(const struct member *member, bool urgent)
{
    struct node *node = member->node;
    uint64_t first = first_grant(node);
    /* A node that comes after the quorum would take memory that the others have granted to another group since. */
    bool lowering = false, too_late = urgent && member->memory->want_answered;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *other = node->members[i];
        lowering |= is_joining(other) && spare_of(other) > first;
        if (other == member || !grants(other) || has_precedence(other, member))
            continue;
        uint64_t data = data_of(other), enough = larger(member_needed_bytes(other), urgent ? 0 : 2 * data + first);
        uint64_t slack = member_yields(other) ? 0 : data / 32;
        uint64_t tolerated = urgent ? enough + slack : 4 * enough + node_data_share(node) / 16;
        bool has_spare = member_granted(other) > tolerated;
        bool was_larger = urgent && grant_of(other)->peak_bytes > enough + slack;
        bool is_due = has_spare && !too_late && grant_of(other)->lower_to == 0 && !is_proposing(other);
        /* Repeating a grant that is low already would not lower the bound. It must rise first, which takes no memory
         * while it stays within the bound. */
        if (is_due && own_grant(other) > enough)
            lower(other, enough);
        else if (is_due && urgent && lowers_alone(other, member) && grant_of(other)->again_ns <= node->now_ns)
            member_grant_propose(other, smaller(other->memory->bound, tolerated + first));
        if (was_larger && data <= tolerated && other->checkpointing.writer == NULL && !other->saving.asked)
            node_checkpoint_ask(node, other->spec->group);
        other->checkpoint_is_urgent |= was_larger;
        lowering |= has_spare || was_larger;
    }
    return lowering && !too_late;
}

/* A transfer that fails and begins again, as on a full disk, gets no further. */
void member_note_filling(struct member *learner)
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

/* Is unused memory sure to come back? It may wait for a checkpoint, a leader, or a lower grant. Other nodes can
 * be relied on for such a grant only if they have this group too, since they do not hear of its want otherwise. */
bool member_lowering_is_pending(const struct member *member)
{
    const struct node *node = member->node;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i];
        if (other == member || !can_be_lowered(other, member))
            continue;
        if (is_joining(other) && !is_being_filled(other))
            continue; /* the copy or the plan may wait for a node that never comes */
        uint64_t tolerated = member_needed_bytes(other) + (member_yields(other) ? 0 : data_of(other) / 32);
        bool bound_will_fall = other->orderer == 0 || !other->role->votes ||
                               have_same_members(other->spec, member->spec) || lowers_alone(other, member);
        if ((bound_will_fall ? member_granted(other) : own_grant(other)) > tolerated ||
            (used_by(other) > tolerated && other->state_index > other->checkpoint_index))
            return true;
    }
    return false;
}
