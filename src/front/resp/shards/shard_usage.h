/* Which prefixes should be kept together? A node counts them (prefix_table.h), and tells them in LOCKSTEP STATUS.
 *
 * Without shards it counts the scripts with several keys that it executes, for the first split. With shards it counts
 * its clients' scripts and transactions that cross shards, for the balancer and `lockstep doctor`. The counts end with
 * the process. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARD_USAGE_H
#define LOCKSTEP_FRONT_SHARDS_SHARD_USAGE_H

#include "base/buffer.h"

struct front;

/* For a script that has not run in a shard: either there are none, or this front has driven it. `common` is the
 * key_common_span of its keys. */
void shard_usage_note_keys(struct front *front, struct span common);
/* For an encoded command or EXEC that runs over shards, and is not driven. */
void shard_usage_note_command(struct front *front, struct span command);
/* Members of LOCKSTEP STATUS, each after a comma. */
void shard_usage_print_status(const struct front *front, struct buffer *out);

#endif
