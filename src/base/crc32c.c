/* CRC32C by ISA-L; of a few bytes, such as a header, by the instruction itself. */
#include "base/crc32c.h"

#include <isa-l/crc.h>

#include "base/bytes.h"
#include "base/vector_state.h"

/* ISA-L takes an int. */
#define STEP_SIZE_MAX ((size_t)1 << 30)

#ifdef __x86_64__
/* Up to here one chain of instructions is done before ISA-L has set up its many. */
#define SHORT_SIZE_MAX 256

__attribute__((target("sse4.2"))) static uint32_t of_short(uint32_t seed, const uint8_t *at, size_t size)
{
    unsigned long long wide = ~seed;
    for (size_t rounds = size / 32; rounds > 0; rounds--, at += 32) {
        wide = __builtin_ia32_crc32di(wide, load_u64(at));
        wide = __builtin_ia32_crc32di(wide, load_u64(at + 8));
        wide = __builtin_ia32_crc32di(wide, load_u64(at + 16));
        wide = __builtin_ia32_crc32di(wide, load_u64(at + 24));
    }
    if (size & 16) {
        wide = __builtin_ia32_crc32di(wide, load_u64(at));
        wide = __builtin_ia32_crc32di(wide, load_u64(at + 8));
        at += 16;
    }
    if (size & 8) {
        wide = __builtin_ia32_crc32di(wide, load_u64(at));
        at += 8;
    }
    uint32_t crc = (uint32_t)wide;
    if (size & 4)
        crc = __builtin_ia32_crc32si(crc, load_u32(at));
    if (size & 2)
        crc = __builtin_ia32_crc32hi(crc, load_u16(at + (size & 4)));
    if (size & 1)
        crc = __builtin_ia32_crc32qi(crc, at[size & 6]);
    return ~crc;
}
#endif

/* Not inlined, so that short ones need not save its registers. */
__attribute__((noinline)) static uint32_t of_any(uint32_t seed, const void *data, size_t size)
{
    /* ISA-L leaves both xors to its caller, and its parameter lacks a const. */
    unsigned char *at = (unsigned char *)(uintptr_t)data;
    uint32_t crc = ~seed;
    while (size > 0) {
        size_t step = size < STEP_SIZE_MAX ? size : STEP_SIZE_MAX;
        crc = crc32_iscsi(at, (int)step, crc);
        at += step;
        size -= step;
    }
    vector_state_clean();
    return ~crc;
}

uint32_t crc32c(uint32_t seed, const void *data, size_t size)
{
#ifdef __x86_64__
    if (size <= SHORT_SIZE_MAX && __builtin_cpu_supports("sse4.2"))
        return of_short(seed, data, size);
#endif
    return of_any(seed, data, size);
}
