/* At a voter: relaying topics to followers of the first group (casting.h).
 *
 * Virtual synchrony runs among the voters alone. A follower has a line to one of them, on which it hears all that the
 * voter's own fronts hear, in the same order. The voter publishes the follower's messages as its own. */
#include "base/array.h"
#include "base/time.h"
#include "node/companion/casting.h"
#include "node/kernel/node_parts.h"

enum { SILENT_S = 20 };
static const uint64_t LINE_IS_BROKEN = UINT64_MAX; /* as the number of a piece */

static const struct field piece_fields[] = {MESSAGE_FIELDS(relay_piece, RELAY_PIECE_FIELDS)};
static const struct message_type piece_type = MESSAGE_TYPE("RELAY", relay_piece, piece_fields);

void relay_send_piece(struct node *node, uint32_t to, enum companion_message type, struct line *line)
{
    const struct relay_piece piece = {line->number, line->sent, line_piece(line)};
    node_send_own(node, 0, to, (uint16_t)type, &piece_type, &piece);
    line_sent(line, piece.bytes.size);
}

static void refuse(struct node *node, uint32_t follower, uint64_t line)
{
    node_send_own(node, 0, follower, NODE_RELAY_TELL, &piece_type,
                  &(struct relay_piece){.line = line, .sequence = LINE_IS_BROKEN});
}

static void end_line(struct casting *self, struct relay *relay)
{
    struct node *node = self->companion.node;
    if (relay->line.number == 0)
        return;
    refuse(node, relay->node, relay->line.number);
    line_reset(&relay->line, node->heap, 0);
    posts_drop_from(self, relay->node);
}

void relays_tell(struct casting *self, uint32_t follower, const struct line_record *record)
{
    for (uint32_t i = 0; i < self->relay_count; i++)
        if (self->relays[i].line.number != 0 && (follower == 0 || follower == self->relays[i].node))
            line_add(&self->relays[i].line, record);
}

void relays_tell_view(struct casting *self, uint32_t follower)
{
    uint8_t members[4 * ROSTER_MEMBERS_MAX];
    for (uint32_t i = 0; i < self->view.member_count; i++)
        store_u32(members + (size_t)4 * i, self->view.members[i]);
    const struct span bytes = span_of(members, (size_t)4 * self->view.member_count);
    if (bytes.size > 0)
        relays_tell(self, follower,
                    &(struct line_record){.kind = RELAY_VIEW, .number = self->view.number, .bytes = bytes});
}

static void tell_state(struct casting *self, struct relay *relay)
{
    uint32_t flags = (self->view.works ? RELAY_WORKS : 0u) | (self->is_unsure ? RELAY_IS_UNSURE : 0u);
    const struct line_record state = {
        .kind = RELAY_STATE, .flags = flags, .number = self->tally.count, .value = self->tally.digest};
    line_add(&relay->line, &state);
    line_end_unit(&relay->line);
    relay->state_due = false;
}

/* NULL: a later incarnation is known, or there is no memory. */
static struct relay *relay_of(struct casting *self, const struct header *header)
{
    uint32_t place = 0;
    while (place < self->relay_count && self->relays[place].node != header->sender)
        place++;
    if (place == self->relay_count && !array_append(self->companion.node->heap, &self->relays, &self->relay_count,
                                                    &self->relay_capacity, (struct relay){.node = header->sender}))
        return NULL;
    struct relay *relay = &self->relays[place];
    if (header->incarnation > relay->incarnation) {
        end_line(self, relay);
        *relay = (struct relay){.node = header->sender, .incarnation = header->incarnation};
    }
    return header->incarnation == relay->incarnation ? relay : NULL;
}

static void take_posts(struct casting *self, struct relay *relay)
{
    struct line_record record;
    for (struct span unit; line_unit(&relay->line, &unit); line_take(&relay->line, unit))
        for (struct span rest = unit; line_record_next(&rest, &record);)
            if (record.kind == RELAY_POST && !posts_take(self, relay->node, &record))
                line_add(&relay->line,
                         &(struct line_record){.kind = RELAY_ANSWER, .flags = ANSWER_REFUSED, .number = record.number});
}

static void hear_piece(struct casting *self, const struct header *header, const struct relay_piece *piece)
{
    struct node *node = self->companion.node;
    struct relay *relay = relay_of(self, header);
    if (relay == NULL || piece->line == 0 || piece->line < relay->last_line)
        return;
    if (piece->line > relay->last_line && self->companion.runner.core != NULL) {
        end_line(self, relay);
        line_reset(&relay->line, node->heap, relay->last_line = piece->line);
        self->barrier.lines_opened++;
        tell_state(self, relay); /* the follower compares this tally with its own */
        relays_tell_view(self, relay->node);
    }
    if (relay->line.number != piece->line) {
        refuse(node, relay->node, piece->line);
    } else if (!line_receive(&relay->line, piece->sequence, piece->bytes)) {
        end_line(self, relay);
    } else {
        relay->heard_ns = node->now_ns;
        relay->state_due = true;
        take_posts(self, relay);
    }
}

void relay_receive(struct casting *self, const struct header *header, struct span body)
{
    struct relay_piece piece;
    if (!node_talk_decode(self->companion.node, &piece_type, body, &piece))
        return;
    if (header->type == NODE_RELAY_ASK)
        hear_piece(self, header, &piece);
    else
        uplink_hears_piece(self, header, &piece);
}

void relays_turn(struct casting *self)
{
    struct node *node = self->companion.node;
    for (uint32_t i = 0; i < self->relay_count; i++) {
        struct relay *relay = &self->relays[i];
        struct line *line = &relay->line;
        if (self->companion.runner.core == NULL || relay->heard_ns + SILENT_S * NS_PER_S <= node->now_ns ||
            line->out.size - line->out_at > node->options->peer_output_bytes_max)
            end_line(self, relay);
        if (line->number != 0 && (line->unit_at != 0 || relay->state_due))
            tell_state(self, relay);
        while (line_can_send(line, node, relay->node))
            relay_send_piece(node, relay->node, NODE_RELAY_TELL, line);
    }
}

int64_t relays_next_ns(const struct casting *self)
{
    const struct node *node = self->companion.node;
    int64_t next_ns = INT64_MAX;
    for (uint32_t i = 0; i < self->relay_count; i++) {
        const struct relay *relay = &self->relays[i];
        if (line_can_send(&relay->line, node, relay->node))
            return node->now_ns;
        if (relay->line.number != 0)
            next_ns = earlier_ns(next_ns, relay->heard_ns + SILENT_S * NS_PER_S);
    }
    return next_ns;
}
