/* Where the front calls the part `config` (core/part.h). */
#include "front/resp/config/config_state.h"
#include "front/resp/config/front_config.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/settings/settings_state.h"
#include "node/capabilities.h"

static enum front_outcome settings_fetched(struct front_call *call)
{
    (void)front_settings_read(buffer_span(&call->connection->errand->parts[0].answer),
                              &settings_of(call->front)->heard);
    return front_execute_plain(call, front_config_get);
}

/* A gateway has no copy of the replicated settings, so CONFIG GET fetches them. */
static enum front_outcome route(struct front_call *call)
{
    uint32_t group = 0;
    if (call->spec->op != OP_CONFIG_GET || node_can(call->front->node)->keep_data || !front_config_asks_shared(call))
        return FRONT_PASSED;
    return errand_begin(call->connection, &group, 1) ? errand_look(call, OP_SETTINGS, settings_fetched) : FRONT_STALL;
}

const struct front_part config_front_part = {
    .name = "config",
    .front_size = sizeof(struct config_state),
    .gate[GATE_ROUTE] = route,
    .takes_config = front_config_check,
};
