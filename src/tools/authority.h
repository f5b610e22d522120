/* A small certificate authority in a directory: ca.crt and ca.key, and NAME.crt and NAME.key of all that it issued.
 * Keys are P-256 and are never overwritten; each file appears whole or not at all. */
#ifndef LOCKSTEP_CLI_AUTHORITY_H
#define LOCKSTEP_CLI_AUTHORITY_H

#include <stdbool.h>
#include <stdint.h>

#include <openssl/types.h>

enum { AUTHORITY_USUAL_DAYS = 825, AUTHORITY_OWN_DAYS = 3650, AUTHORITY_NAME_SIZE_MAX = 64 };

struct authority {
    const char *directory;
    int fd; /* of the directory, which is locked */
    bool is_new;
    X509 *certificate;
    EVP_PKEY *key;
    char why[1024]; /* after a function has returned false */
};

/* Makes the directory and the CA where there are none. To be closed in any case. */
bool authority_open(struct authority *authority, const char *directory);
void authority_close(struct authority *authority);
/* Until the CA expires, rounded up. */
uint32_t authority_days_left(const struct authority *authority);

/* "node-7" and "gateway-101" belong to the cluster; every other name is a client's. */
bool authority_is_node(const char *name);
bool authority_is_name(const char *name);
/* DNS names and IP addresses between commas. */
bool authority_are_hosts(const char *hosts);

bool authority_has(const struct authority *authority, const char *name);
/* Makes or replaces NAME.crt. A node's is for loopback and `hosts`; NULL: for those of the one that it replaces. */
bool authority_issue(struct authority *authority, const char *name, const char *hosts, uint32_t days);

#endif
