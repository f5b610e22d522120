/* The messages of remote members and their replicas (remote_internal.h). */
#include "node/remote/remote_internal.h"

static const struct field ask_fields[] = {MESSAGE_FIELDS(remote_ask, REMOTE_ASK_FIELDS)};
static const struct field tell_fields[] = {MESSAGE_FIELDS(remote_tell, REMOTE_TELL_FIELDS)};
static const struct field standby_fields[] = {MESSAGE_FIELDS(remote_standby, REMOTE_STANDBY_FIELDS)};
static const struct field refuse_fields[] = {MESSAGE_FIELDS(remote_refuse, REMOTE_REFUSE_FIELDS)};
static const struct message_type messages[] = {
    MESSAGE_TYPE("REMOTE-ASK", remote_ask, ask_fields),
    MESSAGE_TYPE("REMOTE-TELL", remote_tell, tell_fields),
    MESSAGE_TYPE("REMOTE-STANDBY", remote_standby, standby_fields),
    MESSAGE_TYPE("REMOTE-REFUSE", remote_refuse, refuse_fields),
};

void remote_send(struct node *node, uint32_t group, uint32_t to, enum remote_message type, const void *body)
{
    if (to != node->options->id)
        node_send_own(node, group, to, (uint16_t)type, &messages[type - REMOTE_ASK], body);
}

bool remote_decode(struct node *node, uint16_t type, struct span bytes, void *out)
{
    return node_talk_decode(node, &messages[type - REMOTE_ASK], bytes, out);
}

struct span seats_encode(const struct node *node, uint32_t group, uint8_t out[4 * ROSTER_SEATS_MAX], uint64_t *version)
{
    struct roster roster;
    size_t size = 0;
    *version = 0;
    if (!node_roster(node, group, &roster))
        return span_of(out, 0);
    *version = roster.version;
    for (int members = 1; members >= 0; members--)
        for (const struct seat *seat = roster.seats; seat < roster.seats + roster.seat_count; seat++)
            if (((seat->flags & SEAT_MEMBER) != 0) == members) {
                store_u32(out + size, seat->node);
                size += 4;
            }
    return span_of(out, size);
}
