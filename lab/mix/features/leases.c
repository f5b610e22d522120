/* Leaders serve reads under leases. The world checks LEASE-1 in every group, and keeps the clocks within their bound.
 */
#include "lab/mix/feature.h"
#include "protocol/leased.h"

static void configure(struct mix *mix)
{
    snprintf(mix->options.settings, sizeof mix->options.settings, "lease=%u",
             400u << mix_setting(mix, FEATURE_leases, 2));
}

static bool holds_a_lease(const struct process *process)
{
    const void *member = node_member(process->node, WORLD_GROUP);
    return member != NULL &&
           leased_until_ns(process->spec.protocol, member) > process_mono_ns(process, process->world->now_ns);
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, holds_a_lease);
}

const struct feature leases_feature = {.name = "leases",
                                       .evidence = "a leader held a lease",
                                       .percent = 35,
                                       .lasts = true,
                                       .configure = configure,
                                       .has_occurred = has_occurred};
