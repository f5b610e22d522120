/* ISA-L returns from its AVX code without VZEROUPPER. Until someone executes that, some of Intel's processors take
 * hundreds of cycles for each change between the compiler's SSE instructions and the C library's AVX ones. */
#ifndef LOCKSTEP_BASE_VECTOR_STATE_H
#define LOCKSTEP_BASE_VECTOR_STATE_H

#ifdef __x86_64__
__attribute__((target("avx"))) static inline void vector_state_zero_upper(void)
{
    __builtin_ia32_vzeroupper();
}
#endif

/* After each call of ISA-L. */
static inline void vector_state_clean(void)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx"))
        vector_state_zero_upper();
#endif
}

#endif
