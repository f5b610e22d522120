/* How much address space to reserve. For the hosts, the laboratory and the command line; the cores never ask.
 *
 * Reserving costs nothing, so they ask for far more than they will use. Under `ulimit -v` each reservation counts in
 * full, and must leave room for those that follow it. */
#ifndef BASE_ADDRESS_SPACE_H
#define BASE_ADDRESS_SPACE_H

#include <stddef.h>
#include <stdint.h>

/* With 32 bits, as in a browser, nothing can be reserved generously. A heap from the system then begins small and grows
 * for as long as there is memory, and a simulated world has a fixed size, which its nodes share. */
#define ADDRESS_SPACE_IS_SMALL (SIZE_MAX <= UINT32_MAX)

/* The bytes that this process can still map under `ulimit -v`; UINT64_MAX when there is no limit. */
uint64_t address_space_left(void);

/* `wanted`, or that percentage of what is left in whole MiB, whichever is less. */
size_t address_space_share(size_t wanted, unsigned percent);

#endif
