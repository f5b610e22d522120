/* The value of a payload of DUMP, as a file of a certain Redis holds it. DUMP writes a hash whose fields expire in
 * Valkey's layout, and the listpacks of most streams in that of Redis 7.0. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_REDIS_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_REDIS_H

#include "service/kv/dump/rdb.h"

/* The oldest version of Redis' files that can hold a value to which DUMP gives that tag. */
unsigned rdb_redis_version_for(unsigned tag);
/* The tag that such a value has in the file. */
unsigned rdb_redis_tag(unsigned tag);
/* Does a file of that version, which can hold the value, lay it out differently? */
bool rdb_redis_differs(unsigned tag, unsigned version);
/* Writes such a value, which is what stands between a payload's tag and its trailer. A field's deadline after the year
 * 10889 is lowered to the latest that Redis can hold. */
void rdb_redis_write(struct rdb_writer *writer, unsigned tag, struct span value);

#endif
