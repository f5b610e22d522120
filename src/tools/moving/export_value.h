/* Writes the values of an export in the encodings that its target loads, a piece at a time. */
#ifndef LOCKSTEP_CLI_MOVING_EXPORT_VALUE_H
#define LOCKSTEP_CLI_MOVING_EXPORT_VALUE_H

#include "service/kv/dump/rdb.h"
#include "tools/copy/omissions.h"

enum export_target { FOR_REDIS, FOR_VALKEY, FOR_REDIS_8 };

struct export_writer {
    struct rdb_writer rdb;
    enum export_target target;
    void (*drain)(struct export_writer *writer); /* empties the buffer into the file */
};

/* False: the target cannot load the new value, which is left out. */
bool export_holds(enum export_target target, const struct key_change *change, struct omissions *omissions);
/* The type, the key and the value. */
void export_value(struct export_writer *writer, struct span key, struct value value);

#endif
