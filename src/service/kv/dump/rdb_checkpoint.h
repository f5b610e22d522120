/* Turns a checkpoint of the key-value service into an RDB file of Redis, a piece at a time.
 *
 * Only one key is in memory at once, beside the changed parts of large values that an increment holds. The file has the
 * keys of all databases, their deadlines, and the functions. The same checkpoint always gives the same bytes. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_CHECKPOINT_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_CHECKPOINT_H

#include "base/buffer.h"
#include "contract/cold.h"
#include "contract/spec.h"

struct rdb_conversion;

enum rdb_conversion_result {
    CONVERSION_GOES_ON,
    CONVERSION_FAILED,    /* the checkpoint is malformed, a cold value cannot be read, or the heap is full */
    CONVERSION_MET_QUEUE, /* which no file can hold */
    CONVERSION_TOO_OLD,   /* a value needs a newer version of the format */
};

/* The file has that version, which is RDB_VERSION_WRITTEN or one that a conversion has needed. It is appended to `out`,
 * which the caller may empty between calls. `out`, the specification of the checkpoint's group and the door are
 * borrowed. Of the door only `claim`, `try_read` and `release` are called; it may be NULL if no value is cold. NULL:
 * the heap is full. */
struct rdb_conversion *rdb_conversion_create(struct heap *heap, const struct group_spec *spec, unsigned version,
                                             const struct cold_door *door, struct buffer *out);
/* After CONVERSION_TOO_OLD: the oldest version that can hold that value. */
unsigned rdb_conversion_needed_version(const struct rdb_conversion *conversion);
/* Takes the service's next bytes of the checkpoint, split anywhere. */
enum rdb_conversion_result rdb_conversion_next(struct rdb_conversion *conversion, struct span bytes);
/* Appends the end of the file. Without any bytes before, that is a file of no keys. */
enum rdb_conversion_result rdb_conversion_end(struct rdb_conversion *conversion);
/* NULL is ignored. */
void rdb_conversion_free(struct rdb_conversion *conversion);

#endif
