/* Where the front calls the part `settings` (core/part.h). */
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/settings/settings_state.h"

static void free_state(struct front *front)
{
    heap_free(front->heap, settings_of(front)->cluster_settings);
}

static bool is_idle(const struct front *front)
{
    return settings_of(front)->cluster_settings == NULL;
}

const struct front_part settings_front_part = {
    .name = "settings",
    .front_size = sizeof(struct settings_state),
    .free = free_state,
    .turn[PHASE_LOOKS] = cluster_settings_turn,
    .next_ns = cluster_settings_next_ns,
    .is_idle = is_idle,
};
