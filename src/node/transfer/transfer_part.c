/* Where the kernel and the fronts call the part that drives transfers (transfer_internal.h). */
#include <stdio.h>

#include "base/array.h"
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/transfer/transfer_internal.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"
#include "service/kv/transfer/transfer_rules.h"

/* ---- for fronts and the balancer ---- */

/* The members of a new shard follow its prefix: u8 size of the prefix, the prefix, and a u32 for each. */
static struct span describe(const struct transfer_request *request, uint8_t *out)
{
    const struct key_prefix prefix = key_prefix_of(request->prefix);
    uint8_t *at = out;
    *at++ = prefix.size;
    memcpy(at, prefix.bytes, prefix.size);
    at += prefix.size;
    for (uint32_t i = 0; request->receiver == 0 && i < request->member_count; i++, at += 4)
        store_u32(at, request->members[i]);
    return span_of(out, (size_t)(at - out));
}

static const char *begin(struct node *node, struct transfer_request request, uint64_t cookie)
{
    uint8_t bytes[1 + KEY_PREFIX_SIZE_MAX + 4 * DIRECTORY_MEMBERS_MAX];
    struct roster roster;
    if (request.prefix.size > KEY_PREFIX_SIZE_MAX)
        return "ERR a prefix has at most 32 bytes";
    if (!node_roster(node, request.giver, &roster))
        return "ERR there is no such shard; SHARD.LIST names those that there are";
    uint32_t k = request.member_count > 0 ? (request.member_count - 1) / 2 : roster.k;
    if (request.member_count == 0)
        request.member_count = roster_list(&roster, SEAT_MEMBER, request.members);
    const struct transfer_words words = {.verb = TRANSFER_VERB_BEGIN,
                                         .group = request.giver,
                                         .partner = request.receiver,
                                         .first_slot = request.first_slot,
                                         .end_slot = request.end_slot,
                                         .bytes = request.slice_bytes,
                                         .count = k};
    return transfer_say(node, 0, OP_TRANSFER_LIST, &words, describe(&request, bytes), cookie)
               ? NULL
               : "TRYAGAIN too many commands are under way at this node";
}

bool node_transfer_begin(struct node *node, const struct transfer_request *request, uint64_t cookie,
                         char why[NODE_WHY_SIZE])
{
    const char *error = node_shard_hindrance(node);
    if (error == NULL)
        error = begin(node, *request, cookie);
    if (error != NULL)
        snprintf(why, NODE_WHY_SIZE, "%s", error);
    return error == NULL;
}

bool node_transfer_split(struct node *node, uint32_t giver, uint32_t first_slot, uint64_t cookie,
                         char why[NODE_WHY_SIZE])
{
    const struct directory_shard *shard = directory_shard_of(&node->directory, giver);
    const char *error = NULL;
    if (shard == NULL)
        error = "ERR there is no such shard; SHARD.LIST names those that there are";
    else if (directory_transfer_of(&node->directory, giver) != NULL)
        error = "TRYAGAIN the group is giving or receiving keys already; wait until that has ended";
    else if (giver != 0 && (first_slot <= shard->first_slot || first_slot >= shard->end_slot))
        error = "ERR a split must leave at least one of the shard's slots to each side";
    if (error != NULL) {
        snprintf(why, NODE_WHY_SIZE, "%s", error);
        return false;
    }
    const struct transfer_request request = {.giver = giver, .first_slot = first_slot, .end_slot = shard->end_slot};
    return node_transfer_begin(node, &request, cookie, why);
}

bool node_transfer_stop(struct node *node, uint32_t number, uint64_t cookie)
{
    return transfer_say(node, 0, OP_TRANSFER_LIST,
                        &(struct transfer_words){.number = number, .verb = TRANSFER_VERB_STOP}, (struct span){0},
                        cookie);
}

const char *node_transfer_trouble(const struct node *node, uint32_t number)
{
    const struct transfers *transfers = transfers_of(node);
    const struct directory_transfer *listed = directory_find_transfer(&node->directory, number);
    for (uint32_t i = 0; listed != NULL && i < transfers->count; i++) {
        const struct driver *driver = &transfers->drivers[i];
        if (driver->group == listed->giver && driver->number == number && node->now_ns - driver->progress_ns > NS_PER_S)
            return driver->trouble[0] != '\0' ? driver->trouble : "TRYAGAIN one of the two shards does not answer";
    }
    return NULL;
}

/* ---- drivers ---- */

static bool has_driver(const struct transfers *transfers, uint32_t group)
{
    for (uint32_t i = 0; i < transfers->count; i++)
        if (transfers->drivers[i].group == group)
            return true;
    return false;
}

static bool must_look(const struct node *node)
{
    const struct transfers *transfers = transfers_of(node);
    return node->directory.latest_transfer != 0 && !node->arriving &&
           (transfers->looks || transfers->changes_seen != node_group_changes(node));
}

static void follow_state(struct member *member)
{
    const struct kv_shard *shard = node_shard(member->node, member->spec->group);
    if (shard != NULL && shard->transfer.number != 0)
        node_follow_transfer(member->node, shard->transfer.number, transfer_edge(&shard->transfer));
}

/* A slice brings its giver's time, if that is later. The agreed time must go on from there, or else no deadline would
 * pass in the receiver until its own clocks had caught up. */
static void follow_time(struct member *member)
{
    const struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    if (kv != NULL && kv->now_ns > member->state_time_ns)
        member_time_heard(member, kv->now_ns);
}

static void find_drivers(struct node *node)
{
    struct transfers *transfers = transfers_of(node);
    transfers->looks = false;
    transfers->changes_seen = node_group_changes(node);
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        struct driver driver = {.group = member->spec->group};
        follow_state(member);
        follow_time(member);
        if (member_needs_driver(member) && !has_driver(transfers, driver.group))
            transfers->looks |= !array_append(node->heap, &transfers->drivers, &transfers->count, &transfers->capacity,
                                              driver);
    }
}

static void turn(struct node *node)
{
    struct transfers *transfers = transfers_of(node);
    if (transfers_must_check_loss(node))
        transfers_check_loss(node);
    if (must_look(node))
        find_drivers(node);
    for (uint32_t i = transfers->count; i-- > 0;) {
        struct driver *driver = &transfers->drivers[i];
        struct member *member = node_member_of(node, driver->group);
        if (member != NULL && member_needs_driver(member)) {
            driver_go_on(member, driver);
        } else {
            driver_reset(node, driver);
            *driver = transfers->drivers[--transfers->count];
        }
    }
}

static int64_t next_ns(const struct node *node)
{
    const struct transfers *transfers = transfers_of(node);
    int64_t due_ns = must_look(node) ? node->now_ns : INT64_MAX;
    for (uint32_t i = 0; i < transfers->count; i++)
        due_ns = earlier_ns(due_ns, transfers->drivers[i].next_ns);
    return due_ns > node->now_ns ? due_ns : node->now_ns;
}

static int64_t idle_until_ns(const struct node *node)
{
    if (must_look(node))
        return PART_BUSY;
    return transfers_of(node)->count > 0 || transfers_must_check_loss(node) ? PART_STEADY : PART_IDLE;
}

/* ---- the kernel's calls ---- */

static void made(struct node *node)
{
    node->doors[TRANSFER_DOOR] =
        (struct node_door){.context = node, .number = TRANSFER_DOOR, .answer = driver_hear_answer};
}

static void look_again(struct member *member)
{
    transfers_of(member->node)->looks = true;
}

/* A member that replays its log may come to a transfer long after the directory has ended it. */
static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    struct node *node = member->node;
    (void)deliver;
    if (node->directory.latest_transfer == 0)
        return;
    follow_time(member);
    if (node->directory.transfer_count > 0)
        follow_state(member);
    if (member_needs_driver(member) && !has_driver(transfers_of(node), member->spec->group)) {
        look_again(member);
        node_wake_parts(node);
    }
}

/* A shard hides what it has staged or given away. But a node may execute the adoption of a slice before it hears of the
 * giver's decision, and then neither hides the keys. */
static uint64_t moving_bytes(const struct member *member)
{
    const struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    if (kv == NULL || kv->shard.transfer.number == 0)
        return 0;
    const struct member *partner = node_member_of(member->node, kv->shard.transfer.partner);
    const struct kv *giver = partner != NULL ? kv_groups_keyspace(partner->service, partner->service_self) : NULL;
    return kv_shard_hidden_bytes(kv) + (giver != NULL ? kv_shard_adopted_early_bytes(kv, giver) : 0);
}

static const char *member_check(struct member *member)
{
    const struct kv_shard *shard = node_shard(member->node, member->spec->group);
    if (shard == NULL)
        return NULL;
    const struct kv_transfer *state = &shard->transfer;
    bool is_giving = state->phase >= SLICE_COPYING && state->phase <= SLICE_DECIDED;
    if (state->phase != SLICE_NONE && state->role != (is_giving ? TRANSFER_GIVES : TRANSFER_TAKES))
        return "TRANSFER-1 the phase of a slice does not fit the shard's role";
    if (state->retired && shard->first_slot != shard->end_slot)
        return "TRANSFER-2 a shard that may be dropped has slots";
    return NULL;
}

const struct node_part transfer_part = {
    .name = "transfer",
    .rules = RULE_LIST(TRANSFER_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct transfers),
    .on_node = {[NODE_MADE] = made, [TURN_RECEIVED] = turn},
    .on_member = {[MEMBER_VIEW_CHANGED] = look_again,
                  [MEMBER_LOADED] = look_again,
                  [MEMBER_DEPARTS] = transfers_spare_unexecuted},
    .next_ns = next_ns,
    .idle_until_ns = idle_until_ns,
    .before_deliver = transfers_see_drops,
    .after_bundle = after_bundle,
    .moving_bytes = moving_bytes,
};
