/* Makes the claims that a group knows (service/kv/shard/kv_claims.h) agree with the directory.
 *
 * A group refuses the keys of each prefix that is claimed in its state. A claim is left over there when its group has
 * been dropped, or when the node that was creating the group has died. The leader compares the claims with the
 * directory:
 *
 *   - If the directory lists the group, the claim stays.
 *   - If the directory has used up the claim's number without that, the group can never exist, and the claim goes.
 *   - Otherwise the group may still be created. After a while the leader has the directory use up the number.
 *
 * A group with a prefix also gets the claims that it lacks, as it may in stored data. And if it has been closed by a
 * node that has not gone on to drop it, its leader does that. */
#include "base/time.h"
#include "contract/level.h"
#include "node/node_members.h"
#include "node/part.h"
#include "node/prefix/prefix_rules.h"
#include "service/commands.h"
#include "service/directory/directory_shards.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv.h"
#include "service/kv/shard/kv_claims.h"

/* Each shard looks at all its keys while a group is created, and that may take seconds. */
enum { CREATION_S = 30, DROP_S = 3 };

struct prefixes {
    uint64_t changes_seen; /* node_group_changes */
};

struct member_prefixes {
    uint64_t own_version, listed_version; /* of the claims and the directory, when they were last found to agree */
    uint32_t awaited;                     /* the number of a group that may still be created or dropped, */
    int64_t awaited_since_ns;             /* and when the leader first saw it */
    int64_t next_ns;
};

static struct member_prefixes *prefixes_of(const struct member *member)
{
    return member->parts[PART_prefix];
}

static bool leads_group_with_keys(const struct member *member)
{
    return member->orderer == member->spec->self && member->spec->group != 0 &&
           (member->spec->is_shard || (member->service == &kv_service && member_level(member) >= LEVEL_ONE_KEYSPACE));
}

/* It changes whenever the claims do, and is not 0. */
static uint64_t version_of_claims(const struct member *member)
{
    const struct directory *own = kv_groups_directory(member->service, member->service_self);
    return 1 + (member->spec->is_shard ? (own != NULL ? own->version : 0)
                                       : kv_shard_of(member->service_self)->others.digest);
}

static bool is_unchecked(const struct member *member)
{
    const struct member_prefixes *state = prefixes_of(member);
    return leads_group_with_keys(member) && member->role->holds_copy && member->adopting.phase == ADOPT_NONE &&
           (version_of_claims(member) != state->own_version ||
            member->node->directory.version != state->listed_version);
}

static bool claim_at(const struct member *member, uint32_t rank, uint32_t *number)
{
    const struct directory *own = kv_groups_directory(member->service, member->service_self);
    if (!member->spec->is_shard)
        return kv_claim_at(member->service_self, rank, number);
    *number = own != NULL && rank < own->count ? own->groups[rank].number : 0;
    return *number != 0;
}

/* 0: all are listed. */
static uint32_t first_unlisted(const struct member *member)
{
    for (uint32_t rank = 0, number; claim_at(member, rank, &number); rank++) {
        const struct directory_group *group = directory_find_number(&member->node->directory, number);
        if (group == NULL || group->prefix_size == 0)
            return number;
    }
    return 0;
}

/* A younger group within the member's prefix whose claim it does not know, or NULL. */
static const struct directory_group *first_unknown(const struct member *member)
{
    const struct directory *listed = &member->node->directory;
    const struct directory_group *own = directory_find_number(listed, member->spec->group);
    if (own == NULL || own->prefix_size == 0 || directory_newest_prefix(listed, directory_prefix_of(own)) < own->number)
        return NULL;
    for (const struct directory_group *at = own + 1; at < listed->groups + listed->count; at++)
        if (key_begins_with(directory_prefix_of(at), directory_prefix_of(own)) &&
            kv_claim_to(member->service_self, directory_prefix_of(at)) < at->number)
            return at;
    return NULL;
}

static bool is_closed(const struct member *member)
{
    return !member->spec->is_shard && kv_shard_of(member->service_self)->others.take_all;
}

static bool has_work(const struct member *member)
{
    return is_closed(member) || first_unlisted(member) != 0 || first_unknown(member) != NULL;
}

static void say(struct node *node, uint32_t group, uint16_t op, const struct span *arguments, uint32_t count)
{
    if (!node_request_room(node, group, false))
        return;
    struct buffer *out = node_request_begin(node, group, false);
    size_t at = command_begin(out, op, 0, count);
    bool whole = at != SIZE_MAX;
    for (uint32_t i = 0; whole && i < count; i++)
        whole = command_argument(out, arguments[i]);
    if (!whole) {
        node_request_abandon(node, group, false);
        return;
    }
    command_end(out, at);
    node_request_commit(node, group, false, NODE_COOKIE_OWN);
}

/* Has the leader waited that long for another node to finish with that group? */
static bool has_awaited(struct member *member, uint32_t number, int64_t seconds)
{
    struct member_prefixes *state = prefixes_of(member);
    bool has_waited = state->awaited == number && member->node->now_ns - state->awaited_since_ns > seconds * NS_PER_S;
    if (state->awaited != number || has_waited)
        state->awaited_since_ns = member->node->now_ns;
    state->awaited = number;
    return has_waited;
}

static void proposes(struct member *member)
{
    struct node *node = member->node;
    struct member_prefixes *state = prefixes_of(member);
    if (!is_unchecked(member) || state->next_ns > node->now_ns)
        return;
    if (!has_work(member)) {
        *state = (struct member_prefixes){.own_version = version_of_claims(member),
                                          .listed_version = node->directory.version};
        return;
    }
    state->next_ns = node->now_ns + member->spec->tuning.heartbeat_ns;
    const struct directory_group *unknown = first_unknown(member);
    uint32_t group = member->spec->group;
    uint32_t number = is_closed(member) ? group : unknown != NULL ? unknown->number : first_unlisted(member);
    uint8_t bytes[4];
    store_u32(bytes, number);
    const struct span named = span_of(bytes, sizeof bytes);
    if (is_closed(member)) {
        if (has_awaited(member, number, DROP_S))
            say(node, 0, OP_GROUP_DROP, (struct span[]){span_string(member->spec->name), named}, 2);
    } else if (unknown != NULL) {
        say(node, group, OP_PREFIX_YIELD, (struct span[]){named, directory_prefix_of(unknown), span_string("listed")},
            3);
    } else if (number < node->directory.next_number || rule_is_off(member->spec, PREFIX_FORGOTTEN_EARLY)) {
        say(node, group, member->spec->is_shard ? OP_PREFIX_FORGET : OP_PREFIX_REGAIN, &named, 1);
    } else if (has_awaited(member, number, CREATION_S)) {
        say(node, 0, OP_PREFIX_FORGET, &named, 1);
    }
}

static int64_t member_deadline_ns(const struct member *member)
{
    if (!is_unchecked(member))
        return INT64_MAX;
    return prefixes_of(member)->next_ns > member->node->now_ns ? prefixes_of(member)->next_ns : member->node->now_ns;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    bool may_have_claims = member->spec->is_shard || (member->spec->group != 0 && member->service == &kv_service);
    return may_have_claims && member->orderer == member->spec->self ? PART_STEADY : PART_IDLE;
}

static bool is_busy(const struct member *member)
{
    return is_unchecked(member) && has_work(member);
}

static bool directory_has_changed(const struct node *node)
{
    const struct prefixes *prefixes = node->parts[PART_prefix];
    return directory_is_divided(&node->directory) && prefixes->changes_seen != node_group_changes(node);
}

/* A group that rests would not notice that a group has been dropped. */
static void follow_directory(struct node *node)
{
    struct prefixes *prefixes = node->parts[PART_prefix];
    if (!directory_has_changed(node))
        return;
    prefixes->changes_seen = node_group_changes(node);
    for (uint32_t i = 0; i < node->member_count; i++)
        if (is_busy(node->members[i]))
            member_wake(node->members[i]);
}

static int64_t next_ns(const struct node *node)
{
    return !node->arriving && directory_has_changed(node) ? node->now_ns : INT64_MAX;
}

static int64_t idle_until_ns(const struct node *node)
{
    return directory_has_changed(node) ? PART_BUSY : PART_IDLE;
}

static const char *member_check(struct member *member)
{
    bool is_shard = member->spec->is_shard && member->role->holds_copy;
    const struct directory *own = is_shard ? kv_groups_directory(member->service, member->service_self) : NULL;
    return own != NULL && own->count != own->prefix_count ? "PREFIX-1 a shard lists a group that has no prefix" : NULL;
}

const struct node_part prefix_part = {
    .name = "prefix",
    .rules = RULE_LIST(PREFIX_FORGOTTEN_EARLY),
    .member_check = member_check,
    .node_state_size = sizeof(struct prefixes),
    .member_state_size = sizeof(struct member_prefixes),
    .on_node = {[TURN_HOSTING] = follow_directory},
    .on_member = {[MEMBER_PROPOSES] = proposes},
    .next_ns = next_ns,
    .member_next_ns = member_deadline_ns,
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .busy = {[NEEDS_WAKING] = is_busy},
};
