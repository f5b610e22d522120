/* Makes shards forget the prefixes that no group has (service/directory/kv_groups.h).
 *
 * A shard refuses the keys of each prefix in its state. One is left over there when its group has been dropped, or when
 * the node that was creating the group has died. The shard's leader compares its prefixes with the directory:
 *
 *   - If the directory lists the group, the prefix stays.
 *   - If the directory has used up the prefix's number without that, the group can never exist, and the prefix goes.
 *   - Otherwise the group may still be created. After a while the leader has the directory use up the number. */
#include "base/time.h"
#include "node/node_members.h"
#include "node/part.h"
#include "node/prefix/prefix_rules.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"
#include "service/kv/shard/kv_shard_state.h"

/* Each shard looks at all its keys while a group is created, and that may take seconds. */
enum { CREATION_S = 30 };

struct prefixes {
    uint64_t changes_seen; /* node_group_changes */
};

struct member_prefixes {
    uint64_t own_version, listed_version; /* of the two directories, when they were last found to agree */
    uint32_t awaited;                     /* the number of a group that may still be created, */
    int64_t awaited_since_ns;             /* and when the leader first saw it */
    int64_t next_ns;
};

static struct member_prefixes *prefixes_of(const struct member *member)
{
    return member->parts[PART_prefix];
}

/* The prefixes of a shard that this node leads, unless they are known to agree with the directory. */
static const struct directory *unchecked_prefixes(const struct member *member)
{
    if (!member->spec->is_shard || member->orderer != member->spec->self || !member->role->holds_copy)
        return NULL;
    const struct member_prefixes *state = prefixes_of(member);
    const struct directory *own = kv_groups_directory(member->service, member->service_self);
    if (own == NULL || own->count == 0)
        return NULL;
    return own->version != state->own_version || member->node->directory.version != state->listed_version ? own : NULL;
}

/* 0: all are listed. */
static uint32_t first_unlisted(const struct directory *own, const struct directory *listed)
{
    for (uint32_t i = 0; i < own->count; i++) {
        const struct directory_group *group = directory_find_number(listed, own->groups[i].number);
        if (group == NULL || group->prefix_size == 0)
            return own->groups[i].number;
    }
    return 0;
}

static void say_forget(struct node *node, uint32_t group, uint32_t number)
{
    if (!node_request_room(node, group, false))
        return;
    if (split_command_encode(node_request_begin(node, group, false), OP_PREFIX_FORGET, &number, 1))
        node_request_commit(node, group, false, NODE_COOKIE_OWN);
    else
        node_request_abandon(node, group, false);
}

static void proposes(struct member *member)
{
    struct node *node = member->node;
    struct member_prefixes *state = prefixes_of(member);
    const struct directory *own = unchecked_prefixes(member);
    if (own == NULL || state->next_ns > node->now_ns)
        return;
    uint32_t number = first_unlisted(own, &node->directory);
    if (number == 0) {
        *state = (struct member_prefixes){.own_version = own->version, .listed_version = node->directory.version};
        return;
    }
    state->next_ns = node->now_ns + member->spec->tuning.heartbeat_ns;
    if (number < node->directory.next_number || rule_is_off(member->spec, PREFIX_FORGOTTEN_EARLY)) {
        say_forget(node, member->spec->group, number);
    } else if (state->awaited != number) {
        state->awaited = number;
        state->awaited_since_ns = node->now_ns;
    } else if (node->now_ns - state->awaited_since_ns > CREATION_S * NS_PER_S) {
        state->awaited_since_ns = node->now_ns;
        say_forget(node, 0, number);
    }
}

static int64_t member_deadline_ns(const struct member *member)
{
    if (unchecked_prefixes(member) == NULL)
        return INT64_MAX;
    return prefixes_of(member)->next_ns > member->node->now_ns ? prefixes_of(member)->next_ns : member->node->now_ns;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return member->spec->is_shard && member->orderer == member->spec->self ? PART_STEADY : PART_IDLE;
}

static bool directory_has_changed(const struct node *node)
{
    const struct prefixes *prefixes = node->parts[PART_prefix];
    return node->directory.sharded && prefixes->changes_seen != node_group_changes(node);
}

/* A shard that rests would not notice that a group has been dropped. */
static void follow_directory(struct node *node)
{
    struct prefixes *prefixes = node->parts[PART_prefix];
    if (!directory_has_changed(node))
        return;
    prefixes->changes_seen = node_group_changes(node);
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct directory *own = unchecked_prefixes(node->members[i]);
        if (own != NULL && first_unlisted(own, &node->directory) != 0)
            member_wake(node->members[i]);
    }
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
};
