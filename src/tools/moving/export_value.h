/* Turns a payload of DUMP into the record of an RDB file that a given server loads. */
#ifndef LOCKSTEP_CLI_MOVING_EXPORT_VALUE_H
#define LOCKSTEP_CLI_MOVING_EXPORT_VALUE_H

#include "service/kv/dump/rdb.h"

enum export_target { FOR_REDIS, FOR_VALKEY, FOR_REDIS_8 }; /* the words of --for */

/* Returns a reader that stands before the body of a payload. */
struct rdb_reader export_body(struct span payload);
/* Fails if that server cannot hold the value. */
void export_value(struct rdb_writer *writer, enum export_target target, struct span key, struct span payload);

#endif
