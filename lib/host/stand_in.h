/* A stand-in: a thread that works a station while the program's thread is in a slow callback (lib/group/backlog.h).
 *
 * Callbacks stay on the thread on which the program expects them. That thread *lends* the station for the time of the
 * callback, and must hold the stand-in's lock whenever it touches the station meanwhile. The stand-in exists only from
 * the first slow callback of a turn to the end of that turn, so between two calls of the library a program has no
 * thread that it did not ask for, and may fork. */
#ifndef LOCKSTEP_HOST_REAL_GROUP_STAND_IN_H
#define LOCKSTEP_HOST_REAL_GROUP_STAND_IN_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct stand_in {
    /* Its owner sets these. */
    void *context;
    bool (*work)(void *context); /* one turn; false: the station has failed */
    int due;                     /* a descriptor that is readable when there is work */
    int64_t patience_ns;         /* a callback that takes longer counts as hung, and the station falls silent */

    pthread_mutex_t lock;
    atomic_uint wanted; /* threads that wait for the lock, and go first */
    pthread_t thread;
    int stop; /* readable: the thread is to end. -1: there is no thread */
    bool lent;
    int64_t lent_ns;
};

void stand_in_init(struct stand_in *self);
void stand_in_destroy(struct stand_in *self);

/* Around a slow callback. If the system has no thread to give, the station stands still meanwhile. */
void stand_in_lend(struct stand_in *self);
void stand_in_take_back(struct stand_in *self);
/* At the end of a turn: ends the thread, if there is one. */
void stand_in_dismiss(struct stand_in *self);

/* Around any use of the station from within that callback. They nest. */
void stand_in_hold(struct stand_in *self);
void stand_in_release(struct stand_in *self);

#endif
