/* Where the kernel calls the part that changes members (succession_internal.h). */
#include <string.h>

#include "base/panic.h"
#include "node/kernel/node_start.h"
#include "node/succession/succession_internal.h"

/* ---- the node ---- */

static void node_made(struct node *node)
{
    node->followers = &rosters_of(node)->followers;
    rosters_of(node)->known_note_ns = INT64_MAX;
}

static void node_turn_if_due(struct node *node)
{
    if (rosters_of(node)->known_next_ns <= node->now_ns)
        node_known_turn(node);
}

static int64_t not_past(const struct node *node, int64_t at_ns)
{
    return at_ns > node->now_ns ? at_ns : node->now_ns;
}

static int64_t next_ns(const struct node *node)
{
    return not_past(node, rosters_of(node)->known_next_ns);
}

static bool wants_turn(const struct node *node)
{
    return rosters_of(node)->known_next_ns == 0;
}

static int64_t idle_until_ns(const struct node *node)
{
    return rosters_of(node)->known_next_ns;
}

/* ---- a member ---- */

static void starts(struct member *member)
{
    member->start.kind = member_start_kind(member);
}

static void loaded(struct member *member)
{
    succession_of(member)->trail.count = 0;
    succession_of(member)->next_ns = 0;
    member_know_roster(member);
    if (member_learns(member))
        member_seat_by_state(member);
}

/* Its instance may have ended, which is to be seen before the core begins to fetch another checkpoint. */
static void adopt_failed(struct member *member)
{
    succession_of(member)->next_ns = 0;
}

/* The node may join the group again. */
static void dropped(struct member *member)
{
    struct node *node = member->node;
    member_share_forget(member);
    if (node_known_roster(node, member->spec->group) == NULL && !node_has_suspended(node, member->spec->group))
        return;
    node_known(node, member->spec->group)->next_number = member->lanes[0].next_number;
    if (!node_has_suspended(node, member->spec->group)) /* a restart needs the records of such a member */
        node_has_left_group(node, member->spec->group);
    node_keep_hosted(node);
}

static int64_t member_deadline_ns(const struct member *member)
{
    int64_t turn_ns = member->started ? not_past(member->node, succession_of(member)->next_ns) : INT64_MAX;
    int64_t release_ns = succession_of(member)->trail.release_ns, cold_ns = succession_of(member)->cold_ns;
    if (cold_ns != 0 && cold_ns < turn_ns)
        turn_ns = not_past(member->node, cold_ns);
    return release_ns != 0 && release_ns < turn_ns ? release_ns : turn_ns;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    const struct succession *state = succession_of(member);
    bool has_work = state->awaited || state->trail.release_ns != 0 || member->instance.stopped || member_learns(member);
    return has_work ? PART_BUSY : PART_IDLE;
}

static bool is_due_now(const struct member *member)
{
    return succession_of(member)->next_ns == 0;
}

static bool is_awaited(const struct member *member)
{
    return succession_of(member)->awaited_by_seat;
}

static bool admits(struct member *member, struct peer *from, const struct header *header, const uint8_t *bytes)
{
    (void)from;
    return member_takes_instance(member, header, bytes);
}

/* ---- ordered commands ---- */

static bool execute(struct member *member, const struct delivery *delivery)
{
    struct word word;
    uint64_t incarnation;
    (void)delivery;
    if (!member_word_now(member, &word, &incarnation))
        return false;
    const char *answer = member_plan_word(member, &word, incarnation);
    buffer_clear(&member->reply);
    invariant(buffer_append(&member->reply, answer, strlen(answer)), "an answer has room in the node's heap");
    return true;
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    if (member->has_stream && !member->releasing) /* else it was added when it was held back */
        member_trail_add(member, deliver);
    if (succession_of(member)->stopping != 0)
        member_plan_fulfil(member, deliver->time_ns);
}

static bool blocks_ahead(const struct member *member, const struct bundle *bundle)
{
    return bundle == NULL && succession_of(member)->stopping != 0;
}

/* ---- the data directory ---- */

static bool save(const struct member *member, struct buffer *out)
{
    return plan_write(&succession_of(member)->plan, out) && followers_write(member->instance.followers, out);
}

static bool load(struct member *member, struct span *rest)
{
    struct followers followers;
    if (!plan_read(&succession_of(member)->plan, rest) || !followers_read(&followers, rest))
        return false;
    member_set_followers(member, &followers);
    return true;
}

static void restore_begin(struct restoring *restoring, bool has_checkpoint)
{
    struct member *member = restoring->member;
    succession_of(member)->began_alone = member->restoring == restoring && node_is_alone(member->node);
    member_restore_instance(member);
    if (!has_checkpoint && node_known_roster(member->node, member->spec->group) != NULL) /* it may have been there
                                                                                            before */
        restoring->keep_from = node_known(member->node, member->spec->group)->next_position;
}

#define MESSAGES (MESSAGE_BIT(SAY_ROSTER + 1) - MESSAGE_BIT(FILL_ASK))
#define MESSAGES_OF_FOLLOWERS (MESSAGE_BIT(SUCCESSION_MESSAGES_END) - MESSAGE_BIT(FILL_FEED))

/* ---- invariants ---- */

static const char *member_check(struct member *member)
{
    struct succession *state = succession_of(member);
    const struct trail *trail = &state->trail;
    if (state->plan.roster.version < state->version_seen)
        return "SUCCESSION-1 the roster in the state went back";
    state->version_seen = state->plan.roster.version;
    if (member->has_stream && !member_learns(member) && spec_member_place(member->spec, member->spec->self) < 0)
        return "SUCCESSION-2 a node that is no member has a core, and could vote";
    if (member->instance.closed && member->state_index != state->plan.roster.index)
        return "SUCCESSION-3 the state has gone on behind STOP";
    if (trail->count > 0 && trail->steps[trail->count - 1].index > member->state_index)
        return "SUCCESSION-4 the stream has a delivery that the state lacks";
    if (member->bundle_flags != 0 && !member_learns(member) && state->next_ns > member->node->now_ns &&
        member_is_copied_by(member, member->spec->self) &&
        roster_has(known_roster(member->node, member->spec->group), member->spec->self, SEAT_MEMBER))
        return "SUCCESSION-5 a replica that has become a member submits commands as if it had no seat";
    if (member->role->is_fed != member_learns(member))
        return "SUCCESSION-6 a member has gained or lost its core, and kept its role";
    return NULL;
}

const struct node_part succession_part = {
    .name = "succession",
    .rules = RULE_LIST(SUCCESSION_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct rosters),
    .peer_state_size = sizeof(struct peer_rosters),
    .member_state_size = sizeof(struct succession),
    .on_node = {[NODE_MADE] = node_made, [TURN_ARRIVING] = node_turn_if_due, [TURN_ENDS] = node_turn_if_due},
    .on_member = {[MEMBER_MADE] = member_succession_init,
                  [MEMBER_DROPPED] = dropped,
                  [MEMBER_FREED] = member_succession_free,
                  [MEMBER_UNSTARTED] = member_succession_turn,
                  [MEMBER_STEPPED] = member_succession_turn,
                  [MEMBER_STARTS] = starts,
                  [MEMBER_SAVED] = member_trail_release,
                  [MEMBER_LOADED] = loaded,
                  [MEMBER_ADOPT_FAILED] = adopt_failed},
    .on_peer = {[PEER_ON_CONNECTION] = node_tell_rosters_anew},
    .next_ns = next_ns,
    .member_next_ns = member_deadline_ns,
    .wants_turn = wants_turn,
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .busy = {[NEEDS_TURN_NOW] = is_due_now, [NEEDS_EVERY_TURN] = is_awaited},
    .messages = MESSAGES | MESSAGES_OF_FOLLOWERS,
    .messages_of_gateways = MESSAGES,
    .receive = succession_receive,
    .admits = admits,
    .op_first = OP_PLAN,
    .op_last = OP_LEAVE,
    .execute = execute,
    .after_bundle = after_bundle,
    .blocks_ahead = blocks_ahead,
    .save = save,
    .load = load,
    .restore_begin = restore_begin,
    .restore_record = member_restore_own,
    .restore_end = member_replay,
    .roster = known_roster,
};
