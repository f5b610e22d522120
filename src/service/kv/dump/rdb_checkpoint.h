/* Turns a checkpoint of the key-value service into an RDB file that Redis 7.0 loads, a piece at a time.
 *
 * Only one key is in memory at once, beside the changed parts of large values that an increment holds. The file has the
 * keys of all databases, their deadlines, and the functions. The same checkpoint always gives the same bytes. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_CHECKPOINT_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_CHECKPOINT_H

#include "base/buffer.h"
#include "contract/spec.h"

struct rdb_conversion;

enum rdb_conversion_result {
    CONVERSION_GOES_ON,
    CONVERSION_FAILED, /* the checkpoint is malformed, or the heap is full */
    /* A value that such a file cannot hold: */
    CONVERSION_MET_QUEUE,
    CONVERSION_MET_TIMED_HASH, /* it has fields that expire */
    CONVERSION_MET_NEW_STREAM, /* it has state that only Redis 8.8 knows */
};

/* The file is appended to `out`, which the caller may empty between calls. `out` and the specification of the
 * checkpoint's group are borrowed. NULL: the heap is full. */
struct rdb_conversion *rdb_conversion_create(struct heap *heap, const struct group_spec *spec, struct buffer *out);
/* Takes the service's next bytes of the checkpoint, split anywhere. */
enum rdb_conversion_result rdb_conversion_next(struct rdb_conversion *conversion, struct span bytes);
/* Appends the end of the file. Without any bytes before, that is a file of no keys. */
enum rdb_conversion_result rdb_conversion_end(struct rdb_conversion *conversion);
/* NULL is ignored. */
void rdb_conversion_free(struct rdb_conversion *conversion);

#endif
