/* What a node tells of the room that a group has left (node/node_maxmemory.h).
 *
 * Large writes are refused well before a group of keys reaches its limit. So the node notes such a refusal, and says
 * that the group refuses writes until room has been made, or for a minute. A command that is refused although half of
 * the memory is free is simply too large, and is not noted. The services keep such a note in their own state. */
#include "base/time.h"
#include "node/memory/memory_internal.h"
#include "node/node_maxmemory.h"

enum { REFUSAL_LASTS_S = 60, MADE_PARTS = 64 /* of what the group may have: so much more room ends a refusal */ };

static uint64_t keys_of(const struct node *node)
{
    return beyond(node_resident_bytes(node), node_services_bytes(node));
}

static uint64_t room_of(const struct member *member)
{
    uint64_t room = smaller(beyond(member->memory->share, data_of(member)),
                            beyond(node_keys_bytes_max(member->node), keys_of(member->node)));
    return member->memory->disk != 0 ? smaller(room, beyond(member->memory->disk, logical_of(member))) : room;
}

static bool reply_begins(const struct member *member, const char *text)
{
    return member->reply.size >= strlen(text) && memcmp(member->reply.data, text, strlen(text)) == 0;
}

/* The last reply of a bundle stands for all of them, which is enough for a state that lasts. */
void member_note_refusal(struct member *member)
{
    if (member->memory == NULL || !reply_begins(member, "-OOM ") ||
        !(reply_begins(member, "-OOM command not allowed: ") || reply_begins(member, "-OOM the nodes ")))
        return;
    bool fills_disk = member->memory->disk != 0 && logical_of(member) >= member->memory->disk / 2;
    if (!fills_disk && data_of(member) < member->memory->share / 2 &&
        keys_of(member->node) < node_keys_bytes_max(member->node) / 2)
        return;
    grant_of(member)->refuses_until_ns = member->node->now_ns + REFUSAL_LASTS_S * NS_PER_S;
    grant_of(member)->refused_room = room_of(member);
}

static bool refuses(const struct member *member)
{
    const struct member_grant *state = grant_of(member);
    return state->refuses_until_ns > member->node->now_ns &&
           room_of(member) <= state->refused_room + member->memory->share / MADE_PARTS;
}

struct node_shares node_shares(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || member->memory == NULL)
        return (struct node_shares){0};
    struct node_shares shares = {.group_bytes = member->memory->share,
                                 .own_bytes = member->memory->own.share,
                                 .disk_bytes = member->memory->disk,
                                 .own_disk_bytes = member->memory->own.disk,
                                 .resident_bytes = data_of(member),
                                 .coolable_bytes = logical_of(member) - data_of(member),
                                 .is_service = member_is_service(member)};
    if (!shares.is_service) {
        shares.refuses = refuses(member);
        return shares;
    }
    row_store_contents(member->service_self, &shares.contents);
    shares.refuses = shares.contents.refuses;
    shares.reserve_bytes = member_reserve(member);
    shares.limit_bytes = smaller(shares.contents.bytes_max, member_attainable(member));
    shares.history_bytes = row_store_history_bytes(member->service_self);
    return shares;
}

bool node_is_overfull(const struct node *node)
{
    uint64_t share = node_data_share(node);
    return grants_of(node)->heap_bytes > share && beyond(node_resident_bytes(node), share) > node_margin(node) / 8;
}
