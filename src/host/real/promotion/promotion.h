/* After a standby site was promoted, its nodes stop those of the former cluster (docs/operating/standby.md).
 *
 * `lockstep recover --promote` leaves the file `predecessor` in each new data directory. A node that has it sends a
 * *notice* to the former nodes' peer ports (announcer.c). A node that gets a notice about its own cluster writes the
 * file `superseded`, cuts itself off from its peers, answers its clients with errors, and does not start again
 * (superseded.c). To the protocols that is a partition, so they need not know of it.
 *
 * The notice takes the place of a greeting, and its sender must show what a greeting must: it passes the same TLS
 * checks, knows the cluster's number and name, and, where that is demanded, the peer secret, which the promoted
 * cluster has inherited. A peer that has greeted can stop a node for good as well, by telling
 * it a roster in which it has been removed. Where rosters need signatures, notices are ignored. */
#ifndef LOCKSTEP_HOST_REAL_PROMOTION_PROMOTION_H
#define LOCKSTEP_HOST_REAL_PROMOTION_PROMOTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/crc32c.h"
#include "storage/identity.h"

/* Lines of text: the former cluster's number and the hash of its name in hexadecimal, and then one
 * "host:port" for each of its nodes. */
#define PREDECESSOR_FILE "predecessor"
/* Only its presence counts. It holds a sentence for the operator. */
#define SUPERSEDED_FILE "superseded"

/* A notice is these 8 bytes, the u64 number of the former cluster, that of the new one, and the u64 hash of the former
 * one's name. No greeting begins so, since its length would be too great. */
#define NOTICE_MAGIC "LKPROMO1"
enum { NOTICE_FORMER_AT = 8, NOTICE_SUCCESSOR_AT = 16, NOTICE_NAME_AT = 24, NOTICE_SIZE = 32 };
/* A MAC of the notice by the peer secret follows it. A node that demands no secret does not wait for that. */
enum { NOTICE_SEAL_SIZE = 32 };

/* Of as much of a cluster's name as a data directory records. */
static inline uint64_t notice_name_hash(const char *name)
{
    return crc32c(0, name, strnlen(name, IDENTITY_TEXT_MAX - 1));
}

/* The one byte that is sent back. */
enum notice_answer {
    NOTICE_OBEYED = 'S',
    NOTICE_AT_SUCCESSOR = 'N', /* a node of the new cluster has that address now */
    NOTICE_IGNORED = 'I',
    NOTICE_UNPROVED = 'U', /* its seal is wrong */
};

struct announcer;
struct host_options;
struct real_host;

/* ---- superseded.c ---- */

/* For transport_options.hear_notice; the context is the host. Returns an enum notice_answer. */
uint8_t superseded_hear(void *context, const uint8_t *notice, const char *from);
/* In the turn after a notice was obeyed, outside the transport's callbacks. */
void superseded_begin(struct real_host *host);
/* Whether the data directory or its mirror has the file. If so, `why` says what to do. */
bool superseded_is_marked(const struct host_options *options, char *why, size_t why_size);

/* ---- announcer.c ---- */

/* NULL: the directory has no predecessor, or the log says why its nodes cannot be told. */
struct announcer *announcer_open(struct real_host *host);
/* The loop must run between these two. Both take NULL. */
void announcer_close(struct announcer *announcer);
void announcer_free(struct announcer *announcer);

#endif
