/* A club: a topic whose members say when they come and go, for a protocol that heeds it.
 *
 * Its commands are PUBLISH, JOIN and LEAVE (lessons/group/membership_server.h). Nothing is kept, and each is answered
 * with OK when it is delivered where it was asked. */
#ifndef LOCKSTEP_SERVICE_CLUB_CLUB_H
#define LOCKSTEP_SERVICE_CLUB_CLUB_H

#include "contract/service.h"

extern const struct service club_service;

#endif
