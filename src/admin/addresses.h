/* Lists of client addresses, such as "10.0.0.1:7001,10.0.0.2:7001", and the list that this process was given. Commas or
 * white space separate the addresses. */
#ifndef LOCKSTEP_ADMIN_ADDRESSES_H
#define LOCKSTEP_ADMIN_ADDRESSES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Copies the next address, cut to size - 1 bytes, and moves `list` past it. Returns false at the end of the list. */
bool addresses_next(const char **list, char *address, size_t size);

/* Stores the values of --address and --port. The list is borrowed. */
void addresses_choose(const char *list);
void addresses_choose_port(uint16_t port);

/* The list of --address, or else the port of --port on this machine, or else the list in LOCKSTEP_CLI_ADDRESS, or else
 * 127.0.0.1:7001. It has at least one address. */
const char *addresses_of_process(void);

#endif
