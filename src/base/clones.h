/* A function with CLONED is compiled twice on x86-64, and the loader chooses the one with AVX2 and POPCNT where the
 * processor has them. It must compute with integers alone, so that both give the same result.
 *
 * Builds by clang and with sanitizers have only the plain one. They thereby test it on any machine, and a sanitizer's
 * run time is not ready when the loader chooses. */
#ifndef LOCKSTEP_BASE_CLONES_H
#define LOCKSTEP_BASE_CLONES_H

#if defined __x86_64__ && !defined __clang__ && !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__
#define CLONED [[gnu::target_clones("arch=x86-64-v3", "default")]]
#else
#define CLONED
#endif

#endif
