/* Winning the space of dead values back (cold_internal.h).
 *
 * The service moves what is live out of the files that are leaving. Their space comes back once no checkpoint lists
 * them. So when that is much, a checkpoint is asked for, and it takes the place of the older one too. */
#include "base/compare.h"
#include "base/time.h"
#include "node/cold/cold_internal.h"
#include "node/kernel/node_parts.h"

enum { RETIRED_PARTS = 8 /* of the live values */, ASK_AGAIN_MS = 1000, FIRST_PAUSE_MS = 20, PAUSE_S_MAX = 60 };

static bool keeps_much(const struct member *member)
{
    const struct value_figures figures = figures_of(member);
    return figures.retired_bytes > figures.live_bytes / RETIRED_PARTS + cold_of(member->node)->home.file_bytes;
}

void cold_space_hurry(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    state->pause_ns = FIRST_PAUSE_MS * NS_PER_MS;
    if (state->pass_ns == 0 || state->pass_ns > member->node->now_ns + state->pause_ns)
        state->pass_ns = member->node->now_ns + state->pause_ns;
    member_wake(member);
}

/* A pass may miss a value, or find it damaged. So it is repeated while files are leaving, ever more rarely. */
static void reclaim(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    struct node *node = member->node;
    if (member->memory->cache.reclaims) {
        state->pass_ns = 0;
        return;
    }
    bool has_chosen = value_files_choose_leaving(member->values);
    if (figures_of(member).leaving_files == 0) {
        state->pass_ns = state->pause_ns = 0;
    } else if (has_chosen || (state->pass_ns != 0 && state->pass_ns <= node->now_ns)) {
        member->memory->cache.reclaims = member->rest.untidy = true;
        state->pass_ns = 0;
        node->counters.reclaimings++;
    } else if (state->pass_ns == 0) {
        state->pause_ns = state->pause_ns == 0 ? NS_PER_S : earlier_ns(2 * state->pause_ns, PAUSE_S_MAX * NS_PER_S);
        state->pass_ns = node->now_ns + state->pause_ns;
    }
}

void cold_space_turn(struct member *member)
{
    struct member_cold *state = member_cold_of(member);
    struct node *node = member->node;
    if (member->adopting.phase == ADOPT_LOAD) {
        state->pass_ns = 0;
        return;
    }
    reclaim(member);
    if (state->ask_ns <= node->now_ns)
        state->ask_ns = 0;
    if (state->ask_ns != 0 || !keeps_much(member) || member->state_index == member->checkpoint_index)
        return;
    state->ask_ns = node->now_ns + ASK_AGAIN_MS * NS_PER_MS;
    if (member_may_save(member) && !member->saving.asked)
        node_checkpoint_ask(node, member->spec->group);
}

void cold_space_saved(struct member *member)
{
    if (member->values == nullptr)
        return;
    member_sweep_values(member);
    if (keeps_much(member) && checkpoint_remove_others(member->node->disk, &member->checkpoint_head) == OK)
        member_sweep_values(member);
}
