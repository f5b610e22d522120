/* The arithmetic of x86-64, for a Lua 5.1 that is compiled from source. cmake/lua.cmake includes this in each file.
 *
 * Replicas must compute the same bytes, but C and IEEE 754 leave two things to the processor: the sign of a NaN, which
 * a script sees when it prints one, and the integer that a number out of range becomes. Scripts get what Debian's
 * libraries compute on x86-64. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_LUA51_NUMBERS_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_LUA51_NUMBERS_H

#include <math.h>
#include <stdbool.h>
#include <stdint.h>

static inline int32_t x86_int32(double x)
{
    return x > -0x1p31 && x < 0x1p31 ? (int32_t)x : INT32_MIN;
}

static inline int64_t x86_int64(double x)
{
    return x >= -0x1p63 && x < 0x1p63 ? (int64_t)x : INT64_MIN;
}

static inline uint64_t x86_uint64(double x)
{
    return x >= 0x1p63 ? (uint64_t)x86_int64(x - 0x1p63) ^ UINT64_C(1) << 63 : (uint64_t)x86_int64(x);
}

union x86_double {
    double number;
    uint64_t bits;
};

static inline union x86_double x86_quiet(double nan)
{
    return (union x86_double){.bits = (union x86_double){nan}.bits | UINT64_C(1) << 51};
}

/* The result of an operation on two operands. A NaN is the first operand that is one, or else negative. */
static inline double x86_result(double result, double first, double second)
{
    if (__builtin_expect(!isnan(result), 1))
        return result;
    return x86_quiet(isnan(first) ? first : isnan(second) ? second : -INFINITY).number;
}

/* The same for a function of binary128. Of two NaNs, it takes the one with the larger payload, or the first. */
static inline double x86_quad_result(double result, double first, double second)
{
    bool takes_second = isnan(second) && x86_quiet(second).bits << 1 > x86_quiet(first).bits << 1;
    return x86_result(result, takes_second ? second : first, second);
}

#ifdef LOCKSTEP_COMPILES_LUA51
#include <luaconf.h> /* LUA_CORE is not defined yet, so this leaves out its own arithmetic */

#define luai_numadd(a, b) x86_result((a) + (b), a, b)
#define luai_numsub(a, b) x86_result((a) - (b), a, b)
#define luai_nummul(a, b) x86_result((a) * (b), a, b)
#define luai_numdiv(a, b) x86_result((a) / (b), a, b)
#define luai_nummod(a, b) x86_result((a)-floor((a) / (b)) * (b), a, b)
#define luai_numpow(a, b) pow(a, b)
#define luai_numunm(a) (-(a))
#define luai_numeq(a, b) ((a) == (b))
#define luai_numlt(a, b) ((a) < (b))
#define luai_numle(a, b) ((a) <= (b))
#define luai_numisnan(a) isnan(a)

#undef lua_number2int
#undef lua_number2integer
#define lua_number2int(i, d) ((i) = x86_int32(d))
#define lua_number2integer(i, d) ((i) = x86_int64(d))
#endif

#endif
