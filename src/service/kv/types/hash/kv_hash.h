/* A hash as a row of items; this is the stored format.
 *
 *     ENCODING_PACKED    name -> value, in the order of insertion; no field expires
 *     ENCODING_INDEXED   SECTION_SORTED, deadline, name -> nothing              for each field that expires
 *                        SECTION_NAMED, hash, name      -> u8 0, value          if it does not
 *                                                          u8 1, i64 deadline in ms, value
 *
 * A hash becomes indexed when it outgrows the settings or a field gets a deadline, and stays so. A field whose deadline
 * is not after `now` is absent for all functions here, whether it has been reclaimed or not: so for a moment a key may
 * hold a hash without fields.
 *
 * What changes a hash calls kv_value_edit; the caller ends with kv_value_done or kv_value_store. */
#ifndef LOCKSTEP_SERVICE_KV_HASH_H
#define LOCKSTEP_SERVICE_KV_HASH_H

#include "service/kv/call/kv_draft.h"

struct kv_field {
    struct span name, value;
    int64_t deadline_ms; /* KV_NEVER: none */
};

uint64_t kv_hash_count(const struct kv_value *hash);

/* False when it is absent; `out` then has the name, an empty value and no deadline. */
bool kv_hash_get(const struct kv_value *hash, struct span name, struct kv_field *out);

/* A cursor before the first field, and the field that it passes; false at the end. */
struct items_cursor kv_hash_walk(const struct kv_value *hash);
bool kv_hash_next(const struct kv_value *hash, struct items_cursor *cursor, struct kv_field *out);

/* What an item from that cursor on means. False when the field has expired. */
bool kv_hash_field(const struct kv_value *hash, struct item item, struct kv_field *out);

/* Sets value and deadline, which is after `now`. True when the field is new. */
bool kv_hash_put(struct kv_value *hash, struct span name, struct span value, int64_t deadline_ms);

/* kv_hash_put for a draft, which kv_draft_lay settles. */
void kv_hash_draft(struct kv_call *call, struct kv_draft *draft, struct kv_field field);

/* Gives an existing field another deadline, after `now`. */
void kv_hash_expire(struct kv_value *hash, struct span name, int64_t deadline_ms);

/* True when it was there. */
bool kv_hash_remove(struct kv_value *hash, struct span name);

/* Before so many fields are put: takes the encoding that they are likely to need. */
void kv_hash_expect(struct kv_value *hash, uint64_t count);

/* Answers the value of a field, or null. */
void kv_hash_answer(struct kv_call *call, const struct kv_value *hash, struct span name);

#endif
