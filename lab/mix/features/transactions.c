/* Clients run transactions of all kinds (lab/world/sites/programs.h). Without this feature they send only pipelines of
 * simple commands. */
#include "lab/mix/feature.h"

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return clients.spanning_ns > 0;
}

const struct feature transactions_feature = {.name = "transactions",
                                             .evidence = "a transaction over several slots committed",
                                             .percent = 70,
                                             .lasts = true,
                                             .has_occurred = has_occurred};
