/* Keys, ranges and moments, as they stand in the name service's commands and answers. Private to this folder. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_WIRE_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_WIRE_H

#include "service/names/names.h"
#include "service/wire.h"

enum { WIRE_KV_SIZE = 40 }; /* of a kv, without its key and value */

static inline void wire_kv(struct wire *wire, struct names_kv *out)
{
    out->create_revision = wire_i64(wire);
    out->mod_revision = wire_i64(wire);
    out->version = wire_i64(wire);
    out->lease = wire_i64(wire);
    out->key = wire_bytes(wire);
    out->value = wire_bytes(wire);
}

static inline size_t wire_kv_size(const struct names_kv *kv)
{
    return WIRE_KV_SIZE + kv->key.size + kv->value.size;
}

static inline void wire_put_kv(uint8_t *to, const struct names_kv *kv)
{
    to = wire_put_i64(wire_put_i64(to, kv->create_revision), kv->mod_revision);
    to = wire_put_i64(wire_put_i64(to, kv->version), kv->lease);
    wire_put_bytes(wire_put_bytes(to, kv->key), kv->value);
}

enum { WIRE_MOMENT_SIZE = 12, WIRE_RANGE_SIZE = 59 }; /* the second without its key and end */

static inline struct names_moment wire_moment(struct wire *wire)
{
    struct names_moment moment = {.revision = wire_i64(wire)};
    moment.number = wire_u32(wire);
    return moment;
}

static inline uint8_t *wire_put_moment(uint8_t *to, struct names_moment moment)
{
    store_u32(wire_put_i64(to, moment.revision), moment.number);
    return to + WIRE_MOMENT_SIZE;
}

static inline void wire_range(struct wire *wire, struct names_range *range)
{
    uint8_t flags = wire_u8(wire);
    range->keys_only = (flags & 1) != 0;
    range->count_only = (flags & 2) != 0;
    range->uncounted = (flags & 4) != 0;
    range->in_steps = (flags & 8) != 0;
    range->sort_order = wire_u8(wire);
    range->sort_target = wire_u8(wire);
    range->key = wire_bytes(wire);
    range->end = wire_bytes(wire);
    range->limit = wire_i64(wire);
    range->revision = wire_i64(wire);
    range->min_mod_revision = wire_i64(wire);
    range->max_mod_revision = wire_i64(wire);
    range->min_create_revision = wire_i64(wire);
    range->max_create_revision = wire_i64(wire);
}

static inline size_t wire_range_size(const struct names_range *range)
{
    return WIRE_RANGE_SIZE + range->key.size + range->end.size;
}

/* A number that is no member of its enum must not turn into one. */
static inline uint8_t wire_enum(uint32_t number)
{
    return number < UINT8_MAX ? (uint8_t)number : UINT8_MAX;
}

static inline void wire_put_range(uint8_t *to, const struct names_range *range)
{
    *to++ = (uint8_t)(range->keys_only | range->count_only << 1 | range->uncounted << 2 | range->in_steps << 3);
    *to++ = wire_enum(range->sort_order);
    *to++ = wire_enum(range->sort_target);
    to = wire_put_bytes(wire_put_bytes(to, range->key), range->end);
    to = wire_put_i64(wire_put_i64(to, range->limit), range->revision);
    to = wire_put_i64(wire_put_i64(to, range->min_mod_revision), range->max_mod_revision);
    wire_put_i64(wire_put_i64(to, range->min_create_revision), range->max_create_revision);
}

enum { WIRE_POSTPONED = 2 };              /* in the place of a result's `more` */
#define WIRE_HAS_SKIP (UINT32_C(1) << 31) /* in the count of events */

/* In the argument of a command that lists leases or their keys: the answer may be a piece of the list. */
enum { WIRE_LIST_IN_STEPS = 2 };

static inline void wire_compare(struct wire *wire, struct names_compare *compare)
{
    compare->target = wire_u8(wire);
    compare->relation = wire_u8(wire);
    compare->key = wire_bytes(wire);
    compare->end = wire_bytes(wire);
    compare->number = wire_i64(wire);
    compare->value = wire_bytes(wire);
}

#endif
