/* What `lockstep recover --promote` leaves in the new directories about the former cluster
 * (host/real/promotion/promotion.h). */
#ifndef LOCKSTEP_CLI_BACKUP_PREDECESSOR_H
#define LOCKSTEP_CLI_BACKUP_PREDECESSOR_H

#include "base/buffer.h"

struct node;

/* The text of the file, from survivors whose logs have been executed, and their cluster's name. It lives as long as
 * the process. */
struct span predecessor_describe(struct node *const *survivors, uint32_t count, const char *name);

#endif
