/* The numbers of INCRBYFLOAT, HINCRBYFLOAT and INCREX BYFLOAT. From LEVEL_LONG_FLOATS on they are those of Redis on
 * x86-64 (base/number_long.h). Below it they are doubles, printed with the fewest digits that tell them apart. */
#ifndef LOCKSTEP_SERVICE_KV_FLOAT_H
#define LOCKSTEP_SERVICE_KV_FLOAT_H

#include <float.h>

#include "base/number_long.h"
#include "service/kv/call/kv_call.h"

enum { KV_FLOAT_SIZE_MAX = LONG_FLOAT_SIZE_MAX };

/* {0} is zero at every level. */
union kv_float {
    struct long_float wide;
    double narrow;
};

static inline bool kv_floats_are_long(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_LONG_FLOATS;
}

static inline bool kv_float_parse(struct kv *kv, struct span text, union kv_float *out)
{
    return kv_floats_are_long(kv) ? long_float_parse(text, &out->wide, &kv->pool.usage.work)
                                  : number_parse_double(text, &out->narrow);
}

/* For a finite number. Returns how many bytes were written. */
static inline size_t kv_float_print(struct kv *kv, char out[KV_FLOAT_SIZE_MAX], union kv_float value)
{
    return kv_floats_are_long(kv) ? long_float_print(out, value.wide, &kv->pool.usage.work)
                                  : number_print_double(out, value.narrow);
}

static inline union kv_float kv_float_add(const struct kv *kv, union kv_float a, union kv_float b)
{
    return kv_floats_are_long(kv) ? (union kv_float){.wide = long_float_add(a.wide, b.wide)}
                                  : (union kv_float){.narrow = a.narrow + b.narrow};
}

static inline union kv_float kv_float_negate(const struct kv *kv, union kv_float value)
{
    if (kv_floats_are_long(kv))
        value.wide.negative = !value.wide.negative;
    else
        value.narrow = -value.narrow;
    return value;
}

static inline union kv_float kv_float_max(const struct kv *kv)
{
    return kv_floats_are_long(kv) ? (union kv_float){.wide = LONG_FLOAT_MAX} : (union kv_float){.narrow = DBL_MAX};
}

static inline bool kv_float_is_finite(const struct kv *kv, union kv_float value)
{
    return kv_floats_are_long(kv) ? long_float_is_finite(value.wide) : __builtin_isfinite(value.narrow);
}

static inline bool kv_float_is_less(const struct kv *kv, union kv_float a, union kv_float b)
{
    return kv_floats_are_long(kv) ? long_float_is_less(a.wide, b.wide) : a.narrow < b.narrow;
}

#endif
