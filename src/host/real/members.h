/* The nodes of a cluster, as people list them: "1=127.0.0.1:17001,2=127.0.0.1:17002,3=127.0.0.1:17003". */
#ifndef LOCKSTEP_HOST_REAL_MEMBERS_H
#define LOCKSTEP_HOST_REAL_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/identity.h"

enum {
    MEMBERS_MAX = 64,
    MEMBERS_ADDRESS_SIZE_MAX = 264,
};

struct members {
    uint32_t count; /* the own node included */
    uint32_t nodes[MEMBERS_MAX]; /* ascending */
    char addresses[MEMBERS_MAX][MEMBERS_ADDRESS_SIZE_MAX]; /* of the peers' port; "" for a cluster of one */
};

/* Reads the list; an empty or NULL text is a cluster of one, `self`. Who is no node of it gives 0 as `self`. 0, or ERROR_INVALID with a sentence: a malformed
 * entry, an id twice, an address twice, or `self` missing. */
int members_parse(const char *text, uint32_t self, struct members *out, char *why, size_t why_size);

/* "": it is not listed. */
const char *members_address(const struct members *members, uint32_t node);
/* An address whose host is 0.0.0.0 or :: gets the host of `seen`, if that is an address. */
void members_address_narrow(char *address, size_t size, const char *seen);
/* "1,2,3", or "-". */
void members_print(const uint32_t *nodes, uint32_t count, char *out, size_t size);

/* What makes two clusters different: a hash of the cluster's name and its first members, in whatever order they were
 * listed. */
uint64_t members_identity(const struct members *members, const char *cluster_name);
/* The tag of the files of a cluster that begins with these members and agrees by that protocol. */
uint64_t members_tag(const struct members *members, const char *cluster_name, const char *protocol);

/* Looks for the list from which a tag was computed. It tries the given list, a lone server `self`, and the nodes 1 to
 * N. An address that `given` lacks is guessed by counting on one of the numbers in another address, such as its port or
 * the last part of its host. Returns false, and leaves `out` empty, if none fits, as after a change of addresses. */
bool members_find_tagged(const struct members *given, uint32_t self, const char *cluster_name, const char *protocol,
                         uint64_t tag, struct identity_nodes *out);

#endif
