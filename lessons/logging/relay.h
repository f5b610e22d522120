/* The service that message logging is shown with (lessons/logging/message_logging.h). Those protocols answer its
 * command and keep their program's state themselves, so nothing is left to do here but to declare the command. */
#ifndef LOCKSTEP_SERVICE_RELAY_RELAY_H
#define LOCKSTEP_SERVICE_RELAY_RELAY_H

#include "contract/service.h"

extern const struct service relay_service;

#endif
