/* Clients run transactions of all kinds (lab/world/sites/programs.h). Without this feature they send only pipelines of
 * simple commands. */
#include "lab/mix/feature.h"

/* A script must declare its keys below the newest level, and while there is a group with a prefix but no shard. The
 * workers of the feature `queues` create such a group. */
static void start(struct mix *mix)
{
    clients.undeclared = !mix_has(mix, FEATURE_upgrade) && !mix_has(mix, FEATURE_queues) &&
                         mix_setting(mix, FEATURE_transactions, 2) == 0;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return clients.spanning_ns > 0;
}

const struct feature transactions_feature = {.name = "transactions",
                                             .evidence = "a transaction over several slots committed",
                                             .percent = 70,
                                             .lasts = true,
                                             .start = start,
                                             .has_occurred = has_occurred};
