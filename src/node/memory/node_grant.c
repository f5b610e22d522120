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
 * enough, the node caps the group (node_cap.c). */
#include "base/panic.h"
#include "node/memory/grant.h"

#include "base/time.h"
#include "node/kernel/node_overtake.h"
#include "node/memory/first_grant.h"
#include "node/memory/memory_rules.h"
#include "node/node_maxmemory.h"

enum {
    AGAIN_MS = 100,     /* after a proposal that has not taken effect */
    LOOK_MS = 2,        /* while other groups are being lowered, */
    LOWERING_MS = 1000, /* which is waited for this long, unless it is sure to make enough room */
    FIT_MS = 10,        /* between two looks at all grants, while a group has a surplus */
};

/* ---- proposing ---- */

static uint64_t data_max_of(const struct member *member)
{
    const struct node_grants *grants = grants_of(member->node);
    /* Such a group of keys only has its nodes look again (service/kv/limits/kv_maxmemory.h), so it can follow CONFIG
     * SET. */
    if (member->admits && member->service->evicts != NULL)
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
    uint64_t bytes = memory_margin(node->options->memory_bytes) / 4 / larger(node->options->thread_count, 1);
    return larger(smaller(bytes / MIB * MIB, GIB), MIB);
}

static void propose_answering(struct member *member, uint64_t bytes, uint64_t wanted_index)
{
    invariant(grants(member), "MEMORY only a voter of a group with one log grants");
    struct node *node = member->node;
    struct member_grant *state = grant_of(member);
    uint32_t group = member->spec->group;
    uint64_t share = member_capped_share(member, share_of(member)), disk = member_disk_grant(member);
    const struct memory_grant grant = {.bytes = smaller(bytes, share),
                                       .share = share,
                                       .scratch = scratch_of(node),
                                       .answers = wanted_index,
                                       .data_max = data_max_of(member),
                                       .command_max = member->spec->tuning.command_bytes_max,
                                       .disk = disk,
                                       .is_crowded = disk != 0 && grants_of(node)->plan.is_crowded};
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

void member_grant_propose(struct member *member, uint64_t bytes)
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

/* ---- answering a want ---- */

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
            member_grant_propose(other, other->memory->own.bytes);
        waiting |= is_proposing(other);
    }
    return waiting;
}

static void answer_want(struct member *member)
{
    invariant(is_wanting(member) && !is_proposing(member), "MEMORY an open want gets one answer at a time");
    struct member_grant *state = grant_of(member);
    int64_t now_ns = member->node->now_ns;
    uint64_t wanted = member->memory->wanted_bytes, most = available(member);
    if (most < wanted)
        member_take_history(member);
    if (member_yields(member)) { /* it has to make room in its own history */
        member_grant_propose(member, smaller(member_needed_bytes(member), most));
        return;
    }
    bool lowering_suffices = most < wanted && member_attainable_unused(member) >= wanted;
    /* A refusal would tell clients that the memory is full, so a wait that will end does not count. Clients have
     * deadlines of their own. */
    bool is_pending = lowering_suffices && !member->memory->want_answered && member_lowering_is_pending(member);
    if (is_pending)
        state->wanted_ns = now_ns;
    /* The other waits must end in an answer, since an open want also holds up all smaller ones. */
    int64_t patience_ns = lowering_suffices ? node_request_timeout_ns(member->node)
                                            : LOWERING_MS * NS_PER_MS + 4 * node_late_ns(member->node);
    if (most < wanted && (member_lower_others(member, true) || is_pending || catch_up_with_others(member)) &&
        now_ns - state->wanted_ns < patience_ns) {
        state->next_ns = now_ns + LOOK_MS * NS_PER_MS;
        return;
    }
    if (most < wanted && member_grantable(member, true) >= wanted)
        most = member_grantable(member, true);
    /* A transaction that was stopped half-way needs more than it has asked for. */
    uint64_t generous = wanted + smaller(wanted, beyond(most, wanted) / 2);
    member_grant_propose(member,
                         larger(member->memory->own.bytes, smaller(larger(generous, ample(member, most)), most)));
}

/* ---- deciding ---- */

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
    invariant(!is_wanting(member) && grant_of(member)->lower_to == 0,
              "MEMORY a grant grows by itself only while nothing else is asked of it");
    uint64_t own = member->memory->own.bytes, bytes = ample(member, available(member));
    put_off_growth(member);
    if (another_is_wanting(member))
        return; /* this would take back what was just given up for that group */
    if (bytes > own + own / 4 && bytes <= available(member))
        member_grant_propose(member, bytes);
    else
        (void)member_lower_others(member, false);
}

static bool is_outdated(const struct member *member, uint64_t share)
{
    const struct service_memory *memory = member->memory;
    /* The size of a region can differ a little from start to start. */
    uint64_t slack = share / 64;
    return memory->own.share > share + slack || memory->own.share + slack < share ||
           memory->own.scratch != scratch_of(member->node) || memory->instance != member->spec->instance ||
           memory->own.data_max != data_max_of(member) ||
           memory->own.command_max != member->spec->tuning.command_bytes_max || member_disk_is_outdated(member);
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
        member_grant_propose(member, smaller(state->lower_to, own));
    else if (outdated)
        member_grant_propose(member, larger(ample(member, available(member)), smaller(own, available(member))));
    else
        grow_ahead(member);
}

static struct grant_inputs inputs_of(const struct member *member)
{
    const struct node *node = member->node;
    return (struct grant_inputs){.state_index = member->state_index,
                                 .executed_index = member_executed_index(member),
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
        member_note_filling(member);
    const struct grant_inputs inputs = inputs_of(member);
    /* Half of the heap is freed after a split. That goes back in small steps, since clients wait for each. */
    uint64_t idle_bytes = 8 * MIB + (state->has_surplus ? 0 : inputs.heap_used / 8);
    heap_trim_above(member->service_heap, smaller(node_idle_bytes_max(member->node->options), idle_bytes));
    /* Turns in which it has executed no update end here. */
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
        node_fit_grants(member->node);
        node_fit_services(member->node);
    }
    member_watch_heap(member);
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
    state->next_number = lane->first_incomplete + lane->building_count;
    lane_overtake(member, lane);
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
    invariant(grants_of(member->node)->heap_bytes >= grant_of(member)->heap_bytes &&
                  grants_of(member->node)->surplus_bytes >= grant_of(member)->surplus_bytes,
              "MEMORY the node's sums include each member");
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
