/* Clients at all consistency levels wander from node to node (lab/world/sites/wanderers.h). */
#include "lab/world/sites/wanderers.h"
#include "lab/mix/feature.h"

enum { THINK_MS = 400 };

static uint64_t local_before;

static uint64_t local_reads(void)
{
    return wanderers_seen.local[CONSISTENCY_SESSION] + wanderers_seen.local[CONSISTENCY_BOUNDED];
}

static void start(struct mix *mix)
{
    uint32_t first_line = mix_first_line(mix, FEATURE_consistency);
    wanderers_begin((struct wanderers_plot){.first_line = first_line, .line_count = 1, .think_ms = THINK_MS});
    local_before = local_reads();
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    (void)which;
    wanderers_serve(mix->world, line);
}

static void act(struct mix *mix)
{
    wanderers_attend(mix->world);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return local_reads() > local_before;
}

static bool has_settled(struct mix *mix)
{
    struct world_result why;
    return wanderers_have_converged(mix->world, &why) || UNSETTLED("EVENTUAL %.180s", why.sentence);
}

static void judge(struct mix *mix)
{
    struct world_result result = {0};
    key_acts_judge(&result, (struct pretence){0}, mix_has(mix, FEATURE_shards));
    if (result.violated)
        world_violate(mix->world, result.property, result.sentence);
}

const struct feature consistency_feature = {.name = "consistency",
                                            .evidence = "a node answered a session or bounded read from its copy",
                                            .percent = 20,
                                            .start = start,
                                            .line_count = 1,
                                            .talk = talk,
                                            .act = act,
                                            .has_occurred = has_occurred,
                                            .has_settled = has_settled,
                                            .judge = judge};
