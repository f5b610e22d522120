/* At a follower of the first group: its line to the voter that relays the topics (topic_relay.c).
 *
 * It turns to the next voter when this one is silent, or has no view that works. Each line begins with the voter's
 * tally. If that is where the last line ended, this node has missed nothing. */
#include "base/time.h"
#include "node/companion/casting.h"
#include "node/kernel/node_parts.h"

enum { DIAL_AGAIN_MS = 5 };

static int64_t patience_ns(const struct casting *self)
{
    return member_patience_ns(self->companion.node->members[0]);
}

static void hang_up(struct casting *self)
{
    struct uplink *uplink = &self->uplink;
    struct node *node = self->companion.node;
    line_reset(&uplink->line, node->heap, 0);
    uplink->dial_ns = node->now_ns + (uplink->is_open ? 0 : DIAL_AGAIN_MS * NS_PER_MS);
    uplink->is_open = self->view.works = false;
    posts_lost(self);
}

void uplink_set_active(struct casting *self, bool active)
{
    if (self->uplink.active)
        hang_up(self);
    self->uplink.active = active;
    self->uplink.tally_voter = 0;
}

void uplink_peer_lost(struct casting *self, uint32_t peer)
{
    if (self->uplink.line.number != 0 && self->uplink.voter == peer)
        hang_up(self);
}

/* The followers begin with different voters, so that these share the work. */
static void dial(struct casting *self)
{
    struct uplink *uplink = &self->uplink;
    struct node *node = self->companion.node;
    struct roster roster;
    uint32_t voters[ROSTER_MEMBERS_MAX], count = 0;
    if (node_roster(node, node->members[0]->spec->group, &roster))
        count = roster_list(&roster, SEAT_MEMBER, voters);
    uplink->dial_ns = node->now_ns + patience_ns(self);
    for (uint32_t i = 0; i < count && uplink->line.number == 0; i++) {
        uplink->voter = voters[(node->options->id + uplink->tried++) % count];
        const struct peer *peer = node_peer_of(node, uplink->voter);
        if (peer != NULL && (peer->connected || peer_is_dormant(peer)))
            line_reset(&uplink->line, node->heap, ++uplink->lines);
    }
    uplink->voter_incarnation = 0;
    uplink->worked_ns = node->now_ns;
}

/* ---- hearing ---- */

static void hear_view(struct casting *self, const struct line_record *record)
{
    bool is_outdated = record->number < self->uplink.first_view_min;
    self->uplink.first_view_min = 0;
    if (is_outdated)
        return;
    struct view_now view = {.number = record->number, .works = true};
    struct span rest = record->bytes;
    for (const uint8_t *id; view.member_count < ROSTER_MEMBERS_MAX && (id = span_take(&rest, 4)) != NULL;)
        view.members[view.member_count++] = load_u32(id);
    if (view.number == self->view.number && view.member_count == self->view.member_count &&
        memcmp(view.members, self->view.members, sizeof view.members) == 0)
        return;
    self->view = view;
    self->had_view = true;
    node_view_tell(self->companion.node, NODE_TOPICS);
}

/* Tallies begin again at 0 when no voter has a past. Only a voter that has not restarted would know of that. */
static bool goes_on(const struct casting *self, const struct line_record *state)
{
    const struct uplink *uplink = &self->uplink;
    bool same_voter = uplink->voter == uplink->tally_voter && uplink->voter_incarnation == uplink->tally_incarnation;
    return state->number == self->tally.count && state->value == self->tally.digest &&
           (state->flags & RELAY_IS_UNSURE) == 0 && (state->number > 0 || same_voter || !self->had_view);
}

/* View numbers can start again, so they are compared only if this node and the voter have messages in common. */
static void hear_first_state(struct casting *self, const struct line_record *state)
{
    bool has_missed = !goes_on(self, state);
    self->uplink.is_open = true;
    self->uplink.first_view_min = !has_missed && state->number > 0 ? self->view.number : 0;
    if (has_missed)
        casting_tell_missed(self);
}

static void hear_state(struct casting *self, const struct line_record *state)
{
    struct uplink *uplink = &self->uplink;
    if (!uplink->is_open)
        hear_first_state(self, state);
    uplink->tally_voter = uplink->voter;
    uplink->tally_incarnation = uplink->voter_incarnation;
    self->tally = (struct tally){state->number, state->value};
    self->view.works = (state->flags & RELAY_WORKS) != 0;
    if (self->view.works)
        uplink->worked_ns = self->companion.node->now_ns;
}

static void hear_record(struct casting *self, const struct line_record *record)
{
    if (record->kind == RELAY_BUNDLE)
        casting_tell_messages(self, record->bytes);
    else if (record->kind == RELAY_ANSWER)
        posts_answer(self, record->number, (enum answer_kind)record->flags);
    else if (record->kind == RELAY_MISSED)
        casting_tell_missed(self);
    else if (record->kind == RELAY_VIEW)
        hear_view(self, record);
    else if (record->kind == RELAY_STATE)
        hear_state(self, record);
}

void uplink_hears_piece(struct casting *self, const struct header *header, const struct relay_piece *piece)
{
    struct uplink *uplink = &self->uplink;
    struct line_record record;
    if (piece->line == 0 || piece->line != uplink->line.number || header->sender != uplink->voter)
        return;
    if (uplink->voter_incarnation == 0)
        uplink->voter_incarnation = header->incarnation;
    if (header->incarnation != uplink->voter_incarnation ||
        !line_receive(&uplink->line, piece->sequence, piece->bytes)) {
        hang_up(self);
        return;
    }
    for (struct span unit; line_unit(&uplink->line, &unit); line_take(&uplink->line, unit))
        for (struct span rest = unit; line_record_next(&rest, &record);)
            hear_record(self, &record);
}

/* ---- a turn ---- */

static int64_t give_up_ns(const struct casting *self)
{
    return self->uplink.worked_ns + 3 * patience_ns(self) + node_late_ns(self->companion.node);
}

/* A voter that has only just heard of the first topic ignores the follower, so the first questions come quickly. */
static int64_t ask_ns(const struct casting *self)
{
    const struct tuning *tuning = &self->companion.node->members[0]->spec->tuning;
    return self->uplink.asked_ns + (self->view.works ? patience_ns(self) : tuning->heartbeat_ns);
}

void uplink_turn(struct casting *self)
{
    struct uplink *uplink = &self->uplink;
    struct node *node = self->companion.node;
    if (!uplink->active)
        return;
    if (uplink->line.number != 0 && give_up_ns(self) <= node->now_ns)
        hang_up(self);
    if (uplink->line.number == 0 && uplink->dial_ns <= node->now_ns)
        dial(self);
    if (uplink->line.number == 0)
        return;
    bool asks = uplink->line.sent == 0 || ask_ns(self) <= node->now_ns;
    if (asks)
        uplink->asked_ns = node->now_ns;
    if (asks && uplink->line.out.size == 0)
        relay_send_piece(node, uplink->voter, NODE_RELAY_ASK, &uplink->line);
    while (line_can_send(&uplink->line, node, uplink->voter))
        relay_send_piece(node, uplink->voter, NODE_RELAY_ASK, &uplink->line);
}

int64_t uplink_next_ns(const struct casting *self)
{
    const struct uplink *uplink = &self->uplink;
    if (!uplink->active || uplink->line.number == 0)
        return uplink->active ? uplink->dial_ns : INT64_MAX;
    if (line_can_send(&uplink->line, self->companion.node, uplink->voter))
        return self->companion.node->now_ns;
    return earlier_ns(ask_ns(self), give_up_ns(self));
}
