/* Lists, sets, sorted sets and streams for the verifier of witnesses (verify_object.c). */
#ifndef LOCKSTEP_CHECK_VERIFY_COLLECTION_H
#define LOCKSTEP_CHECK_VERIFY_COLLECTION_H

#include "lib/check/history/record.h"

struct plain_collection {
    const struct record *record;
    uint32_t *elements; /* borrowed; room for one an operation */
    uint32_t count, delivered;
    uint64_t last_id[2];
};

/* Executes an operation of a record that the model can read; false when it cannot have been answered so. */
bool verify_collection_step(struct plain_collection *plain, const struct record_operation *operation);

#endif
