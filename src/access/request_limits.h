/* How large a request may be, while its front reads it. */
#ifndef LOCKSTEP_ACCESS_REQUEST_LIMITS_H
#define LOCKSTEP_ACCESS_REQUEST_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

struct request_limits {
    uint64_t value_bytes_max; /* of one argument */
    uint64_t query_bytes_max; /* of one command with its framing; below 4 GiB */
    uint32_t arguments_max;
    bool strict;  /* they are those for who has not logged in, and errors say so */
    bool of_user; /* query_bytes_max is its user's, and errors say so */
};

#endif
