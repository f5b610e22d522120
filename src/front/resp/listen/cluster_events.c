/* Keyspace notifications in cluster mode (cluster_events.h). */
#include "front/resp/listen/cluster_events.h"

#include "base/time.h"
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/listen/listen_state.h"
#include "node/node_members.h"
#include "node/shard/shard_leaders.h"

/* Making the map costs more than sending an event, so its slots are kept for so long, unless a leader changes. */
static const int64_t KEPT_NS = 10 * NS_PER_MS;

static bool take_prefix(struct span *text, const char *prefix)
{
    size_t size = strlen(prefix);
    return text->size >= size && memcmp(text->data, prefix, size) == 0 && span_take(text, size) != NULL;
}

/* False: it is no keyspace notification. */
static bool key_of_event(struct span channel, struct span message, struct span *key)
{
    bool names_key = take_prefix(&channel, "__keyspace@");
    if (!names_key && !take_prefix(&channel, "__keyevent@"))
        return false;
    while (channel.size > 0 && channel.data[0] >= '0' && channel.data[0] <= '9')
        channel = span_from(channel, 1);
    bool is_event = take_prefix(&channel, "__:");
    *key = names_key ? channel : message;
    return is_event;
}

static void find_others_slots(const struct connection *subscriber, uint8_t others[SLOT_COUNT / 8])
{
    struct slot_map map;
    slot_map_of(subscriber, &map);
    memset(others, !map.by_shards && slot_map_is_spare(&map) ? UINT8_MAX : 0, SLOT_COUNT / 8);
    for (const struct slot_range *range = map.ranges; map.by_shards && range < map.ranges + map.range_count; range++) {
        for (uint32_t slot = range->first; range->master != map.nodes[0].master && slot <= range->last;) {
            bool fills_byte = slot % 8 == 0 && slot + 7 <= range->last;
            others[slot / 8] |= (uint8_t)(fills_byte ? UINT8_MAX : 1U << slot % 8);
            slot += fills_byte ? 8 : 1;
        }
    }
}

static bool gets_share(const struct connection *subscriber)
{
    return cluster_mode_of(subscriber) == CLIENT_MODE_CLUSTER && !listen_of(subscriber->front)->sends_all_events;
}

static const struct others_events *present_share(const struct connection *subscriber)
{
    struct front *front = subscriber->front;
    struct others_events *kept = &listen_of(front)->others;
    int64_t leaders_ns = node_shard_leader_changed_ns(front->node);
    uint64_t group_changes = node_group_changes(front->node);
    if (front->now_ns >= kept->until_ns || leaders_ns != kept->leaders_ns || group_changes != kept->group_changes) {
        uint8_t others[sizeof kept->others_slots];
        find_others_slots(subscriber, others);
        kept->share_number += kept->share_number == 0 || memcmp(others, kept->others_slots, sizeof others) != 0;
        memcpy(kept->others_slots, others, sizeof others);
        kept->until_ns = front->now_ns + KEPT_NS;
        kept->leaders_ns = leaders_ns;
        kept->group_changes = group_changes;
    }
    return kept;
}

void cluster_note_subscriber(struct connection *subscriber)
{
    if (subscriber->listener != NULL)
        subscriber->listener->share_number = gets_share(subscriber) ? present_share(subscriber)->share_number : 0;
}

bool cluster_leaves_event(struct connection *subscriber, struct span channel, struct span message)
{
    struct span key;
    if (!gets_share(subscriber) || !key_of_event(channel, message, &key))
        return false;
    const struct others_events *kept = present_share(subscriber);
    struct listener *client = subscriber->listener;
    if (client->share_number == 0) /* it was handed over, or the mode has changed */
        client->share_number = kept->share_number;
    if (client->share_number != kept->share_number)
        connection_break(subscriber);
    uint32_t slot = slot_of_key(key);
    return subscriber->broken || (kept->others_slots[slot / 8] >> slot % 8 & 1) != 0;
}
