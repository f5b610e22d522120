/* Values as bytes (include/lockstep_call.h). */
#include <limits.h>

#include "base/bytes.h"
#include "lockstep_call.h"

_Static_assert(sizeof(double) == 8, "a real is an IEEE 754 double");

/* Of what follows the kind and is always there; 0: no such kind. */
static size_t fixed_size(unsigned kind)
{
    static const uint8_t sizes[] = {
        [LOCKSTEP_INTEGER] = 8, [LOCKSTEP_REAL] = 8, [LOCKSTEP_BYTES] = 4,
        [LOCKSTEP_REFERENCE] = sizeof(struct lockstep_reference)};
    return kind < sizeof sizes ? sizes[kind] : 0;
}

static void write_value(const struct lockstep_value *value, uint8_t *out)
{
    uint64_t bits;
    *out++ = (uint8_t)value->kind;
    switch (value->kind) {
    case LOCKSTEP_INTEGER:
        store_u64(out, (uint64_t)value->integer);
        break;
    case LOCKSTEP_REAL:
        memcpy(&bits, &value->real, sizeof bits);
        store_u64(out, bits);
        break;
    case LOCKSTEP_BYTES:
        store_u32(out, (uint32_t)value->bytes.size);
        if (value->bytes.size > 0)
            memcpy(out + 4, value->bytes.data, value->bytes.size);
        break;
    case LOCKSTEP_REFERENCE:
        memcpy(out, &value->reference, sizeof value->reference);
        break;
    }
}

int lockstep_marshal(const struct lockstep_value *values, size_t count, void *out, size_t size)
{
    size_t used = 0, room = size < INT_MAX ? size : INT_MAX;
    for (size_t i = 0; i < count; i++) {
        size_t fixed = fixed_size(values[i].kind), bulk = values[i].kind == LOCKSTEP_BYTES ? values[i].bytes.size : 0;
        if (fixed == 0 || (bulk > 0 && values[i].bytes.data == NULL))
            return LOCKSTEP_ERROR_INVALID;
        if (bulk > room || 1 + fixed + bulk > room - used)
            return LOCKSTEP_ERROR_TOO_LARGE;
        write_value(&values[i], (uint8_t *)out + used);
        used += 1 + fixed + bulk;
    }
    return (int)used;
}

static bool read_value(struct span *rest, struct lockstep_value *out)
{
    const uint8_t *kind = span_take(rest, 1);
    const uint8_t *fixed = kind != NULL && fixed_size(*kind) > 0 ? span_take(rest, fixed_size(*kind)) : NULL;
    if (fixed == NULL)
        return false;
    *out = (struct lockstep_value){.kind = (enum lockstep_kind) * kind};
    switch (out->kind) {
    case LOCKSTEP_INTEGER:
        out->integer = (int64_t)load_u64(fixed);
        break;
    case LOCKSTEP_REAL:
        memcpy(&out->real, &(uint64_t){load_u64(fixed)}, sizeof out->real);
        break;
    case LOCKSTEP_BYTES:
        out->bytes = (struct lockstep_part){span_take(rest, load_u32(fixed)), load_u32(fixed)};
        return out->bytes.data != NULL;
    case LOCKSTEP_REFERENCE:
        memcpy(&out->reference, fixed, sizeof out->reference);
        break;
    }
    return true;
}

int lockstep_unmarshal(const void *data, size_t size, struct lockstep_value *values, size_t count)
{
    size_t read = 0;
    for (struct span rest = span_of(data, size); rest.size > 0; read++) {
        if (read == count || read == INT_MAX)
            return LOCKSTEP_ERROR_TOO_LARGE;
        if (!read_value(&rest, &values[read]))
            return LOCKSTEP_ERROR_CORRUPT;
    }
    return (int)read;
}
