/* A process of message logging (include/lockstep_logging.h): the station as the host of lib/protocol/logging/logger.h.
 *
 *   logging.c       its datagrams and turns, the door to the program, and what the program asks of it
 *   logging_open.c  its making, and the reading of its journal
 *
 * Its packets go past the heavy group as those of calls do (calls_internal.h), under a digest with another key. Each
 * frame of its journal (journal.h) is one of the logger's. */
#ifndef LOCKSTEP_GROUP_LOGGING_INTERNAL_H
#define LOCKSTEP_GROUP_LOGGING_INTERNAL_H

#include "lib/group/station_internal.h"
#include "lockstep_logging.h"
#include "lib/protocol/logging/logger.h"

struct lockstep_logging {
    struct lockstep_station *station;
    struct lockstep_logging *next;
    uint64_t group;
    struct lockstep_logging_options options;
    struct logger logger;
    void *file;      /* NULL: it has no disk */
    int64_t tick_ns; /* of the next; INT64_MAX: none is wanted */
    bool due;        /* another turn */
    bool in_turn;    /* of the logger */
    bool refused;    /* input, and the program has not been told of room since */
    bool was_idle;
};

struct logger_door logging_door(struct lockstep_logging *logging);

#endif
