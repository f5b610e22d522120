/* The service that remote calls are shown with (lessons/call/remote_call.h). That protocol answers its commands and
 * keeps the state of its procedures itself, so nothing is left to do here but to declare them. */
#ifndef LOCKSTEP_SERVICE_CALLS_CALLS_H
#define LOCKSTEP_SERVICE_CALLS_CALLS_H

#include "contract/service.h"

extern const struct service calls_service;

#endif
