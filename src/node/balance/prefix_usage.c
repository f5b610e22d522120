/* What each node counts and estimates of prefixes, and the message about them (prefix_internal.h). */
#include "base/compare.h"
#include "base/hash.h"
#include "node/balance/balance_internal.h"
#include "service/commands.h"
#include "service/directory/directory_keys.h"
#include "service/directory/kv_groups.h"
#include "service/kv/shard/kv_prefix_bytes.h"

enum {
    TELL_MS = 200,
    ROW_HEAD_SIZE = 5,
    RATE_MS = 4000,     /* over which the commands of a prefix are counted, if the ring reaches so far back */
    LOOKED_KEYS = 8192, /* for one survey, in all shards of a node */
    LOOKED_KEYS_MIN = 32,
};

/* ---- counting ---- */

static void count_uses(struct node *node, const struct key_prefix *prefix, uint32_t uses)
{
    struct prefix_usage *usage = &balance_of(node)->usage;
    struct used_prefix *at = usage->used;
    while (at < usage->used + usage->used_count && !key_prefix_equal(&at->prefix, prefix))
        at++;
    if (at == usage->used + USED_PREFIXES_MAX)
        return;
    if (at == usage->used + usage->used_count)
        usage->used[usage->used_count++] = (struct used_prefix){*prefix, 0};
    at->uses += uses;
    balance_of(node)->has_news = true;
}

void node_count_crossing(struct node *node, const struct key_prefix *prefix)
{
    count_uses(node, prefix, 1);
}

/* A script may use keys that it has not declared, so every script counts. */
static bool is_joint_use(const struct command *command)
{
    const struct command_spec *spec = command_of_service(command_innermost(*command).op);
    struct key_common common = {};
    command_add_joint_keys(command, &common);
    return key_common_span(&common).size > 0 ||
           (spec != nullptr && spec->group == GROUP_SCRIPTING && command_has_keys(spec));
}

void prefix_usage_sample(struct member *member, const struct command *command, struct span key)
{
    struct node *node = member->node;
    struct prefix_usage *usage = &balance_of(node)->usage;
    const struct directory_shard *shard = directory_shard_of(&node->directory, member->spec->group);
    if (shard != nullptr && shard->prefix.size > 0 && is_joint_use(command))
        count_uses(node, &shard->prefix, COMMAND_SAMPLING);
    if (shard != nullptr && key.size > 0 && !key_has_tag(key))
        usage->sampled[usage->sampled_count++ % SAMPLED_KEYS] = (struct sampled_key){key_prefix_of(key), node->now_ns};
}

/* A gateway goes by what the node has said in its greeting. */
static bool understands(const struct node *node, uint32_t id)
{
    if (node_can(node)->see_levels)
        return member_level(node->members[0]) >= LEVEL_KEPT_PREFIXES;
    const struct peer *peer = node_peer_of(node, id);
    return peer != nullptr && peer->card.level >= LEVEL_KEPT_PREFIXES;
}

void prefix_usage_turn(struct node *node)
{
    struct prefix_usage *usage = &balance_of(node)->usage;
    if (usage->used_count == 0 || node->now_ns - usage->told_ns < TELL_MS * NS_PER_MS)
        return;
    uint8_t rows[USED_PREFIXES_MAX * (ROW_HEAD_SIZE + KEY_PREFIX_SIZE_MAX)], *end = rows;
    for (const struct used_prefix *at = usage->used; at < usage->used + usage->used_count; at++) {
        store_u32(end, at->uses);
        end[4] = at->prefix.size;
        memcpy(end + ROW_HEAD_SIZE, at->prefix.bytes, at->prefix.size);
        end += ROW_HEAD_SIZE + at->prefix.size;
    }
    usage->used_count = 0;
    usage->told_ns = node->now_ns;
    uint32_t to = node_group_leader(node, 0);
    if (to != 0 && understands(node, to))
        balance_send(node, to, BALANCE_PREFIXES,
                     &(struct balance_prefixes){PREFIXES_USED, .text = span_of(rows, (size_t)(end - rows))});
}

/* ---- answering a survey ---- */

static uint64_t commands_per_second(const struct node *node, struct span prefix)
{
    const struct prefix_usage *usage = &balance_of(node)->usage;
    int64_t span_ns = RATE_MS * NS_PER_MS, oldest_ns = usage->sampled[usage->sampled_count % SAMPLED_KEYS].at_ns;
    if (usage->sampled_count >= SAMPLED_KEYS && node->now_ns - oldest_ns < span_ns)
        span_ns = node->now_ns - oldest_ns + 1;
    uint64_t count = 0;
    for (const struct sampled_key *at = usage->sampled; at < usage->sampled + SAMPLED_KEYS; at++)
        count += node->now_ns - at->at_ns < span_ns && key_begins_with(key_prefix_span(&at->beginning), prefix);
    return count * COMMAND_SAMPLING * NS_PER_S / (uint64_t)span_ns;
}

/* In the shards that this node leads. Each survey looks at other keys. */
static uint64_t bytes_led(const struct node *node, const struct key_prefix *prefix)
{
    uint64_t bytes = 0, keys = larger(LOOKED_KEYS / node->member_count, LOOKED_KEYS_MIN);
    for (uint32_t i = 1; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        const struct kv_shard *shard = member->orderer == node->options->id ? node_shard(node, member->spec->group)
                                                                            : nullptr;
        if (shard != nullptr && shard->has_range)
            bytes += kv_prefix_bytes(kv_groups_keyspace(member->service, member->service_self), prefix,
                                     hash_mix((uint64_t)node->now_ns, i), keys);
    }
    return bytes;
}

void prefix_usage_hear(struct node *node, uint32_t from, const struct balance_prefixes *said)
{
    struct span rest = said->text;
    if (said->verb == PREFIXES_ASK && from == node->members[0]->orderer && rest.size > 0) {
        const struct key_prefix prefix = key_prefix_of(rest);
        balance_send(node, from, BALANCE_PREFIXES,
                     &(struct balance_prefixes){PREFIXES_TELL, bytes_led(node, &prefix),
                                                commands_per_second(node, rest), key_prefix_span(&prefix)});
        return;
    }
    if (!balance_of(node)->leads)
        return;
    balance_of(node)->has_news = true;
    if (said->verb == PREFIXES_TELL)
        prefix_keeper_hear_figures(node, from, said);
    for (const uint8_t *head; said->verb == PREFIXES_USED && (head = span_take(&rest, ROW_HEAD_SIZE)) != nullptr &&
                              head[4] > 0 && span_take(&rest, head[4]) != nullptr;) {
        const struct key_prefix prefix = key_prefix_of(span_of(head + ROW_HEAD_SIZE, head[4]));
        if (memchr(prefix.bytes, '{', prefix.size) == nullptr)
            prefix_keeper_hear_uses(node, &prefix, load_u32(head));
    }
}
