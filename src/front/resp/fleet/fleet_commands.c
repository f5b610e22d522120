/* The commands MQTT.* (fleet_commands.h). The broker writes their replies. */
#include "front/resp/fleet/fleet_commands.h"

#include "access/broker_link.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_directory.h"
#include "service/broker/broker_wire.h"

_Static_assert(OP_MQTT_END - OP_MQTT_SESSIONS == BROKER_OP_END - BROKER_OP_SESSIONS, "both lists have the same order");

static enum front_outcome answered(struct front_call *call)
{
    connection_answer_new(call->connection, buffer_span(&call->connection->errand->parts[0].answer));
    return FRONT_DONE;
}

enum front_outcome front_fleet(struct front_call *call)
{
    uint16_t op = call->spec->op;
    int64_t seconds = 0;
    if (call->words.count > (op == OP_MQTT_END ? 3u : 2u))
        return front_group_error(call, "ERR syntax error");
    if (call->words.count == 3 && (!number_parse_i64(call_argument(call, 2), &seconds) || seconds < 0))
        return front_group_error(call, "ERR the time is a number of seconds");
    const struct directory_group *group = directory_find(node_directory(call->front->node), span_string(BROKER_GROUP));
    if (group == NULL || strcmp(group->service, BROKER_SERVICE) != 0)
        return front_group_error(call, "ERR the cluster has no MQTT broker; start a node with --mqtt-port");
    if (!errand_begin(call->connection, &group->number, 1))
        return FRONT_STALL;
    (void)front_encode(&call->connection->errand->command, (uint16_t)(BROKER_OP_SESSIONS + op - OP_MQTT_SESSIONS), 0,
                       &call->words, 1);
    return errand_ask(call, op == OP_MQTT_SESSIONS || op == OP_MQTT_SESSION, answered);
}
