/* Threads of the library's own. */
#ifndef LOCKSTEP_HOST_REAL_THREAD_H
#define LOCKSTEP_HOST_REAL_THREAD_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

enum { THREAD_STACK_SIZE_MIN = 4 << 20 }; /* scripts need it; under `ulimit -s unlimited` the system would give half */

/* The thread takes no signals: those belong to the program. False: the system has no more. */
static inline bool thread_start_deaf(pthread_t *thread, void *(*run)(void *context), void *context)
{
    pthread_attr_t attributes;
    size_t stack_size;
    if (pthread_attr_init(&attributes) != 0)
        return false;
    if (pthread_attr_getstacksize(&attributes, &stack_size) != 0 || stack_size < THREAD_STACK_SIZE_MIN)
        (void)pthread_attr_setstacksize(&attributes, THREAD_STACK_SIZE_MIN);
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int result = pthread_create(thread, &attributes, run, context);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return result == 0;
}

#endif
