/* What the operating system tells of this process, for INFO. */
#ifndef LOCKSTEP_HOST_REAL_PROCESS_H
#define LOCKSTEP_HOST_REAL_PROCESS_H

#include "front/resp/core/front.h"

/* What cannot be found out stays as front.h says for what is not known. `system` and `executable` are valid until the
 * next call. */
void process_look(struct front_process *out);

/* How many of `wanted` clients may connect so that peers and files still find descriptors under the process's limit,
 * which is at `limit` then. */
uint32_t process_clients_max(uint32_t wanted, uint64_t *limit);
/* So many more are kept from clients, for something else in this process. Before its node is made. */
void process_keep_descriptors(uint32_t count);

/* True if the process cannot open `count` more files, which is a small number. */
bool process_lacks_descriptors(uint32_t count);

/* A number that differs after each boot; 0: not known. In a container it is the machine's. */
uint64_t process_boot_of_machine(void);

#endif
