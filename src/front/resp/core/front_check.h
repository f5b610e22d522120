/* The invariants of the RESP front. They hold whenever none of its functions is running, and the simulator checks them
 * after each turn. Each function returns NULL, or a tag and a sentence about the first one that is broken. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_FRONT_CHECK_H
#define LOCKSTEP_FRONT_RESP_CORE_FRONT_CHECK_H

struct front;

/* Those of the core. It takes time in proportion to the connections and their unanswered requests. */
const char *front_check_core(const struct front *front);
/* Asks each sleeping part whether it has work. */
const char *front_check_sleepers(const struct front *front);
/* Both. */
const char *front_check(const struct front *front);

/* The shares of front_reserve.c and park.c. */
const char *reserve_check(const struct front *front);
const char *park_check(const struct front *front);

#endif
