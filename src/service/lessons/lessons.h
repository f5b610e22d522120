/* The services that the lessons on checkpoints and the coffee shop are shown with (protocol/recover/). Those protocols
 * answer their commands themselves, so these only declare them. */
#ifndef LOCKSTEP_SERVICE_LESSONS_LESSONS_H
#define LOCKSTEP_SERVICE_LESSONS_LESSONS_H

#include "contract/service.h"

extern const struct service letters_service, coffee_service;

#endif
