/* The prefixes that scripts and transactions use (shard_usage.h). */
#include "front/resp/shards/shard_usage.h"

#include "access/figure_writer.h"
#include "front/resp/shards/shards_state.h"
#include "node/capabilities.h"
#include "node/node_prefixes.h"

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
    const struct key_prefix *prefix = prefix_table_note(&state->prefixes, common, front->now_ns);
    if (prefix != NULL && state->counts_crossings)
        node_count_crossing(front->node, prefix);
}

void shard_usage_note_command(struct front *front, struct span command)
{
    struct command opened;
    struct key_common common = {0};
    if (!command_open(command, &opened))
        return;
    command_add_joint_keys(&opened, &common);
    shard_usage_note_keys(front, key_common_span(&common));
}

static void print_counts(const struct front *front, struct buffer *out)
{
    const struct shards_state *state = shards_of(front);
    const struct prefix_table *table = &state->prefixes;
    if (table->count == 0 || state->counts_crossings != is_sharded(front))
        return;
    FIGURES_UNDER (out, state->counts_crossings ? FIGURE(.crossing_prefixes) : FIGURE(.script_prefixes))
        for (const struct prefix_count *at = table->counts; at < table->counts + table->count; at++)
            FIGURES_OBJECT (out) {
                figure_put(out, .prefix, key_prefix_span(&at->prefix));
                figure_put(out, .uses, at->uses);
                figure_put(out, .last_minute, prefix_recent_uses(at, front->now_ns));
            }
}

/* The prefixes that are to be together, and are not yet. */
static void print_pending(const struct front *front, struct buffer *out)
{
    struct goal_entry goal;
    FIGURES_IF_ANY (out, .pending_prefixes)
        for (uint64_t place = 0; node_goal_at(front->node, place, &goal) && goal.kind <= GOAL_GATHER; place++)
            if (goal.kind == GOAL_GATHER)
                FIGURES_OBJECT (out)
                    figure_put(out, .prefix, goal.value);
}

void shard_usage_print_status(const struct front *front, struct buffer *out)
{
    print_counts(front, out);
    if (node_can(front->node)->change_cluster)
        print_pending(front, out);
}
