/* The level of a group (contract/level.h): part of its replicated state, beside the sessions.
 *
 * The member that orders proposes the next one when every member of the group is connected and speaks it, so that none
 * is older that could come back unseen; if one does all the same, its greeting is refused with the level that it lacks.
 * The command is executed here, in its place in the order, by all alike. Before this node writes anything of a new
 * level its identity says so on the disk: an older build then refuses the directory, rather than misread it.
 *
 * One member that holds the level back is enough to keep it, so that the cluster can go back, until an operator asks.
 *
 * Stored data may be below LEVEL_SERVED_MIN. Then each voter proposes that level as soon as there is a leader, whoever
 * is away or holds it back: no node that speaks less is let in, and nothing is served before (member_is_outdated).
 *
 * Where lies are masked, a liar can propose too early, or a level that nobody speaks. So a member ignores one that it
 * does not speak; if others do speak it, it counts among those that fail until it is upgraded. */
#include "base/panic.h"
#include "base/time.h"
#include "node/identity/identity.h"
#include "node/level/level_rules.h"
#include "node/part.h"

enum { PROPOSE_AGAIN_S = 1, NOTE_AGAIN_S = 1 };

struct level_note {
    int64_t level_again_ns; /* to note a level that could not be written */
};

struct level_proposal {
    uint32_t raised, seen;  /* for the check: the level that a command has set last, and the one that it saw */
    int64_t level_again_ns; /* no level is proposed before */
    bool level_asked;       /* node_level_ask */
};

static inline struct level_note *note_of(const struct node *node)
{
    return node->parts[PART_level];
}

static inline struct level_proposal *proposal_of(const struct member *member)
{
    return member->parts[PART_level];
}

uint32_t node_birth_level(const struct node *node)
{
    const struct group_spec *spec = node->members[0]->spec;
    if (node_can(node)->see_levels)
        return node->identity.birth_level;
    uint32_t named[LEVEL_NEWEST + 1] = {0}, most = LEVEL_OLDEST;
    for (uint32_t i = 0; i < spec->member_count; i++) {
        const struct peer *peer = node_peer_of(node, spec->members[i]);
        if (peer != NULL && peer->connected)
            named[peer->card.birth_level < LEVEL_NEWEST ? peer->card.birth_level : LEVEL_NEWEST]++;
    }
    for (uint32_t level = LEVEL_OLDEST; level <= LEVEL_NEWEST; level++)
        if (named[level] > named[most])
            most = level;
    return most;
}

/* As the members said when they were connected. A node asks its highest level of every peer, so no group goes ahead of
 * the first, to which all belong. */
static struct node_levels levels_of(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    const struct member *first = member->node->members[0];
    struct node_levels levels = {.agreed = member_level(member),
                                 .spoken = member == first ? LEVEL_NEWEST : member_level(first),
                                 .holder = member->node->options->holds_level ? spec->self : 0};
    const struct followers *followers = member->instance.followers;
    for (uint32_t i = 0; i < spec->member_count + (followers != NULL ? followers->count : 0); i++) {
        uint32_t id = i < spec->member_count ? spec->members[i] : followers->nodes[i - spec->member_count];
        if (id == spec->self)
            continue;
        const struct peer *peer = node_peer_of(member->node, id);
        uint32_t level = peer != NULL && (peer->connected || peer_is_dormant(peer)) ? peer->card.level : 0;
        if (level < levels.spoken) {
            levels.spoken = level;
            levels.last = id;
        }
        if (levels.holder == 0 && level != 0 && peer->card.holds_level)
            levels.holder = peer->id;
    }
    return levels;
}

struct node_levels node_levels(const struct node *node)
{
    if (node->arriving || !node_can(node)->see_levels)
        return (struct node_levels){0};
    struct node_levels levels = levels_of(node->members[0]);
    if (levels.agreed < node->identity.level) /* it is executing its log again */
        levels.agreed = node->identity.level;
    return levels;
}

void node_level_ask(struct node *node)
{
    node_wake_parts(node);
    proposal_of(node->members[0])->level_asked = true;
    proposal_of(node->members[0])->level_again_ns = node->now_ns;
}

static bool may_propose(const struct member *member)
{
    bool is_in_turn = member->orderer == member->node->options->id || proposal_of(member)->level_asked ||
                      (member_is_outdated(member) && member->orderer != 0 && member->role->votes);
    return member->sessions.level < LEVEL_NEWEST && is_in_turn && member->role->has_state &&
           member->adopting.phase == ADOPT_NONE;
}

/* Before anything newer is written: what this directory may hold from now on. */
static void note_level(struct node *node, uint32_t level)
{
    if (node->identity.level >= level || note_of(node)->level_again_ns > node->now_ns ||
        rule_is_off(&node->options->groups[0], RULE_LEVEL_RECORDED))
        return;
    struct identity identity = node->identity;
    identity.level = level;
    bool written = node_identity_write(node, &identity) == OK;
    note_of(node)->level_again_ns = written ? 0 : node->now_ns + NOTE_AGAIN_S * NS_PER_S;
}

static void member_level_turn(struct member *member)
{
    struct node *node = member->node;
    note_level(node, member_level(member));
    if (!may_propose(member) || proposal_of(member)->level_again_ns > node->now_ns)
        return;
    proposal_of(member)->level_again_ns = node->now_ns + PROPOSE_AGAIN_S * NS_PER_S;
    struct node_levels levels = levels_of(member);
    if (member != node->members[0]) /* members that are away spoke that level when the first group agreed on it */
        levels.spoken = member_level(node->members[0]);
    if (rule_is_off(member->spec, RULE_LEVEL_AWAITS_ALL))
        levels.spoken = LEVEL_NEWEST;
    bool held = levels.holder != 0 && member == node->members[0] && !proposal_of(member)->level_asked;
    proposal_of(member)->level_asked = false;
    uint32_t level = held || levels.spoken < LEVEL_SERVED_MIN ? LEVEL_SERVED_MIN : levels.spoken;
    if (level > member->sessions.level && node_request_room(node, member->spec->group, false))
        member_request_level(member, level);
}

static int64_t member_level_next_ns(const struct member *member)
{
    return may_propose(member) ? proposal_of(member)->level_again_ns : INT64_MAX;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return member->node->identity.level < member_level(member) ? PART_BUSY : PART_IDLE;
}

/* A group may rest while the cluster's level is held, since it cannot go ahead of the first. */
static bool is_behind_first(const struct member *member)
{
    return may_propose(member) &&
           (member_is_outdated(member) || member_level(member) < member_level(member->node->members[0]));
}

static void member_level_raise(struct member *member, const struct command *command)
{
    struct span rest = command->arguments, argument;
    if (!argument_next(&rest, &argument) || argument.size != 4)
        return;
    uint32_t level = load_u32(argument.data);
    if (level <= member->sessions.level)
        return;
    if (level > LEVEL_NEWEST && !group_can(member->spec)->trust_one_node)
        return;
    if (level > LEVEL_NEWEST) {
        node_fail(member->node,
                  "the group has agreed on a level that this build does not speak; start the build that the "
                  "other nodes run: %s (%s)",
                  "level", ERROR_VERSION);
        return;
    }
    member->sessions.level = proposal_of(member)->raised = level;
    note_level(member->node, level);
}

static bool execute(struct member *member, const struct delivery *delivery)
{
    if (!member->protocol->traits.one_log)
        return false;
    if (spec_member_place(member->spec, delivery->origin) >= 0)
        member_level_raise(member, &delivery->command);
    invariant(buffer_append(&member->reply, "+OK\r\n", 5), "an answer has room in the node's heap");
    return true;
}

static const char *member_check(struct member *member)
{
    struct level_proposal *state = proposal_of(member);
    if (member_level(member) < state->seen)
        return "LEVEL-1 the level of a group fell";
    state->seen = member_level(member);
    if (state->raised > member->node->identity.level && note_of(member->node)->level_again_ns == 0)
        return "LEVEL-2 a new level is not recorded in the data directory, so an older build would misread it";
    return NULL;
}

const struct node_part level_part = {
    .name = "level",
    .rules = RULE_LIST(LEVEL_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct level_note),
    .member_state_size = sizeof(struct level_proposal),
    .on_member = {[MEMBER_PROPOSES] = member_level_turn},
    .member_poll_ns = member_level_next_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .busy = {[NEEDS_WAKING] = is_behind_first},
    .op_first = OP_LEVEL,
    .op_last = OP_LEVEL,
    .execute = execute,
};
