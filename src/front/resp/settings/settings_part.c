/* Where the front calls the part `settings` (core/part.h). */
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/settings/settings_internal.h"
#include "front/resp/settings/settings_state.h"

static void free_state(struct front *front)
{
    heap_free(front->heap, settings_of(front)->cluster_settings);
}

static bool is_idle(const struct front *front)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    return settings == NULL || (settings->confirmed && !settings->arrives && settings->sweep == SWEEP_IDLE);
}

static int64_t look_ns(const struct front *front)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    return settings != NULL ? settings->look_ns : INT64_MAX;
}

const struct front_part settings_front_part = {
    .name = "settings",
    .front_size = sizeof(struct settings_state),
    .free = free_state,
    .turn[PHASE_LOOKS] = cluster_settings_turn,
    .next_ns = cluster_settings_next_ns,
    .look_ns = look_ns,
    .is_idle = is_idle,
};
