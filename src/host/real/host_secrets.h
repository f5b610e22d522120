/* The file `secrets` of a data directory: a struct secrets_note (front/resp/rights/front_secrets.h) behind its u32
 * CRC-32C. A cluster of one without a login has none. */
#ifndef LOCKSTEP_HOST_REAL_HOST_SECRETS_H
#define LOCKSTEP_HOST_REAL_HOST_SECRETS_H

#define SECRETS_FILE "secrets"

struct real_host;

/* Gives the front what the file has. Call it once the front knows its options and the kept users. 0, or a negative
 * error. */
int host_secrets_begin(struct real_host *host);

#endif
