/* The prefixes that scripts and transactions use (shard_usage.h). */
#include "front/resp/shards/shard_usage.h"

#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards_state.h"
#include "node/capabilities.h"
#include "node/node_balance.h"
#include "service/directory/directory_keys.h"
#include "service/kv/shard/key_common.h"

static bool is_sharded(const struct front *front)
{
    return directory_is_sharded(node_directory(front->node));
}

/* The keys of a group with a prefix are not in shards. */
void shard_usage_note_keys(struct front *front, struct span common)
{
    struct shards_state *state = shards_of(front);
    if (common.size == 0 || directory_owner(node_directory(front->node), common) != NULL)
        return;
    if (state->counts_crossings != is_sharded(front))
        state->prefixes.count = 0;
    state->counts_crossings = is_sharded(front);
    prefix_table_note(&state->prefixes, common, front->now_ns);
}

/* The keys of these commands have nothing to do with each other, and each shard executes its own part. */
static bool is_of_independent_keys(uint16_t op)
{
    return op == OP_MGET || op == OP_MSET || op == OP_EXISTS || op == OP_DEL || op == OP_UNLINK || op == OP_TOUCH;
}

static bool add_key(void *common, struct span key)
{
    key_common_add(common, key);
    return false;
}

void shard_usage_note_command(struct front *front, struct span command)
{
    struct command opened;
    struct key_common common = {0};
    if (!command_open(command, &opened) || is_of_independent_keys(opened.op))
        return;
    (void)command_find_key(&opened, add_key, &common, &(struct span){0});
    shard_usage_note_keys(front, key_common_span(&common));
}

static void print_counts(const struct front *front, struct buffer *out)
{
    const struct shards_state *state = shards_of(front);
    const struct prefix_table *table = &state->prefixes;
    const char *comma = "";
    if (table->count == 0 || state->counts_crossings != is_sharded(front))
        return;
    front_print(out, ",\"%s\":[", state->counts_crossings ? "crossing_prefixes" : "script_prefixes");
    for (const struct prefix_count *at = table->counts; at < table->counts + table->count; at++) {
        front_print(out, "%s{\"prefix\":", comma);
        front_print_json(out, key_prefix_span(&at->prefix));
        front_print(out, ",\"uses\":%llu,\"last_minute\":%llu}", (unsigned long long)at->uses,
                    (unsigned long long)prefix_recent_uses(at, front->now_ns));
        comma = ",";
    }
    front_print(out, "]");
}

/* The prefixes that are to be together, and are not yet. */
static void print_pending(const struct front *front, struct buffer *out)
{
    struct goal_entry goal;
    uint32_t count = 0;
    for (uint64_t place = 0; node_goal_at(front->node, place, &goal) && goal.kind <= GOAL_GATHER; place++) {
        if (goal.kind != GOAL_GATHER)
            continue;
        front_print(out, "%s{\"prefix\":", count++ > 0 ? "," : ",\"pending_prefixes\":[");
        front_print_json(out, goal.value);
        front_print(out, "}");
    }
    if (count > 0)
        front_print(out, "]");
}

void shard_usage_print_status(const struct front *front, struct buffer *out)
{
    print_counts(front, out);
    if (node_can(front->node)->change_cluster)
        print_pending(front, out);
}
