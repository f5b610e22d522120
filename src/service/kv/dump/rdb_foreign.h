/* The parts of RDB that lockstep recognises but cannot hold: arrays, path hashes, and the data of modules, which
 * include vector sets. They can be named and passed over.
 *
 *   array    = length: count, length: 1 if a cursor follows, [length: cursor], (length: index, length: kind, element)...
 *   paths    = length: count, (path, length: count, (field, value)...)...
 *   module   = length: its id, items
 *   items    = (length: kind, item)..., 0
 *   metadata = length: count, (u32 class, items)...       stands before the tag of a key that modules have marked */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_FOREIGN_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_FOREIGN_H

#include "service/kv/dump/rdb.h"

enum rdb_foreign { FOREIGN_NOT, FOREIGN_ARRAY, FOREIGN_PATH_HASH, FOREIGN_VECTOR_SET, FOREIGN_MODULE };
enum { RDB_MODULE_NAME_SIZE = 10 };

/* The reader stands before the value of that tag. */
enum rdb_foreign rdb_foreign_of(unsigned tag, struct rdb_reader reader);
/* The name of the type of a module's value, before which the reader stands. Returns `out`. */
const char *rdb_module_name(struct rdb_reader reader, char out[RDB_MODULE_NAME_SIZE]);

/* Passes over a value of RDB_ARRAY, RDB_PATH_HASH or RDB_MODULE, or the data of RDB_MODULE_DATA. A value of
 * RDB_MODULE_DRAFT does not say where it ends, so the reader fails. */
void rdb_skip_foreign(struct rdb_reader *reader, unsigned tag);
/* Passes over what follows RDB_KEY_METADATA. True if a module forbids loading the key without it. */
bool rdb_skip_key_metadata(struct rdb_reader *reader);

#endif
