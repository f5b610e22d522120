/* What a program's options mean for a station, its wire and its key; and what is wrong with them. */
#ifndef LOCKSTEP_HOST_REAL_GROUP_STATION_SETUP_H
#define LOCKSTEP_HOST_REAL_GROUP_STATION_SETUP_H

#include "lib/host/wire.h"

struct station_setup {
    struct lockstep_station_options given; /* whole, whatever size the program knows; its texts are borrowed */
    uint32_t nodes[LOCKSTEP_STATIONS_MAX]; /* by the wire's places */
    uint32_t named[LOCKSTEP_STATIONS_MAX]; /* in `peers`, */
    struct station_address addresses[LOCKSTEP_STATIONS_MAX]; /* and with `data` where they are */
    struct station_options station;                          /* without incarnation and seed */
    struct wire_options wire;
};

/* May ask the resolver. OK; or ERROR_INVALID, ERROR_NOT_FOUND or ERROR_PERMISSION, with a sentence. */
int station_setup_read(struct station_setup *out, const struct lockstep_station_options *given, char *why,
                       size_t why_size);

/* Gives a place of the wire that address, or with NULL none. False: it gets none, since the address is beyond this
 * machine and the options do not allow that. */
bool station_setup_locate(struct station_setup *setup, uint32_t place, const struct station_address *address);

#endif
