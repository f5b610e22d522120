/* Notices (contract/notice.h), on their way from a service to all fronts of its node. */
#include "node/kernel/node_internal.h"
#include "node/node_notices.h"
#include "node/node_rules.h"
#include "node/node_shards.h"

void node_notices_tell(struct node *node, const struct notices *notices, uint32_t origin, uint64_t cookie)
{
    for (const struct node_door *door = node->doors; door < node->doors + NODE_DOORS_MAX; door++)
        if (door->notices_wanted != 0)
            door->noticed(door->context, notices, origin, door == node_door_of(node, cookie) ? cookie : 0);
}

uint32_t node_noticing_group(const struct node *node)
{
    return node->noticing_group;
}

/* Of the request that is being executed; 0: no front waits for it. */
static uint64_t asked_cookie(const struct member *member, const struct lane *lane)
{
    const struct pending *pending = &lane->ring[member->executing.asked_number & lane->mask];
    if (!lane_waiting(lane, member->executing.asked_number) || pending->cookie == NODE_COOKIE_OWN)
        return 0;
    return lane_cookie(member, lane, member->executing.asked_number);
}

/* A silent member has a guest if a remote member stands in for it. That guest must not hear its commands either: they
 * would stay in the journal, and be told a second time when the member has become a replica. */
void member_notices_tell(struct member *member, const struct delivery *delivery, const struct notices *notices)
{
    bool read = delivery != NULL && delivery->read;
    if (member->role->is_silent && !read)
        return;
    uint64_t cookie = delivery != NULL && !member->executing.for_guest ? asked_cookie(member, &member->lanes[read]) : 0;
    if (member->guests.any)
        member->node->for_guests->notices(member, delivery, notices, cookie);
    member->node->noticing_group = member->spec->group;
    /* The notices of a forwarded read belong only to the node of its client. */
    if (read ? cookie >> NODE_DOOR_SHIFT != GUEST_DOOR
             : member->stand_in == NULL && member->state_index >= member->noticed_index)
        node_notices_tell(member->node, notices, delivery != NULL ? delivery->origin : 0, cookie);
}

void member_tell_guest(struct member *member, enum guest_news news, const struct asker_id *asker, struct span bytes)
{
    if (member->guests.any && !member->role->is_silent)
        member->node->for_guests->news(member, news, asker, bytes);
}

bool node_notices_behind(struct node *node, uint32_t group, uint64_t index)
{
    struct member *member = node_member_of(node, group);
    if (member == NULL || !member->protocol->traits.one_log)
        return member == NULL;
    member->noticed_index = index;
    return member_executed_index(member) <= index;
}

/* Only the keyspace makes notices, even in a group that owns no prefix or slots. The clients of other services learn of
 * a gap through their ties. */
static bool tells_notices(const struct member *member)
{
    return member->stand_in == NULL && member->service->speaks_on_demand;
}

void member_notices_missed(struct member *member)
{
    if (tells_notices(member) && !rule_is_off(member->spec, ABLATION_MISSED_PUSH_IGNORED))
        node_notices_tell(member->node, &(struct notices){.missed = true}, 0, 0);
}

void member_notices_dropped(struct member *member)
{
    uint8_t flushed[COMMAND_HEADER_SIZE] = {0};
    store_u16(flushed + 4, NOTICE_FLUSHED);
    if (tells_notices(member))
        node_notices_tell(member->node, &(struct notices){.list = {flushed, sizeof flushed}}, 0, 0);
}
