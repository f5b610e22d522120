/* The commands MQTT.*, by which operators look at the broker's sessions and end them. Any node takes them, with or
 * without a port for MQTT. */
#ifndef LOCKSTEP_FRONT_FLEET_COMMANDS_H
#define LOCKSTEP_FRONT_FLEET_COMMANDS_H

#include "front/resp/core/front_internal.h"

front_control front_fleet;

#endif
