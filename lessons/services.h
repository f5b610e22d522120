/* The services that the lessons on checkpoints, the coffee shop and the overlays are shown with. Those protocols
 * answer their commands themselves, so these only declare them. */
#ifndef LOCKSTEP_SERVICE_LESSONS_LESSONS_H
#define LOCKSTEP_SERVICE_LESSONS_LESSONS_H

#include "contract/service.h"

extern const struct service letters_service, coffee_service, overlay_service;

#endif
