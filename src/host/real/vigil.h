/* Staying awake for a moment. To wake a processor that sleeps costs both sides more than a command does, so a node that
 * has just answered clients looks for its next input for a while, and gives way to every other process meanwhile.
 *
 * It does so only where that pays. Many clients share a wake-up, and gain by what gathers while the loop sleeps. Each
 * vigil in vain doubles the number of waits that are slept through before the next, and each that finds something
 * halves it. A process that is given way to and keeps the processor would have had to leave it to a sleeper that wakes:
 * then there are no vigils for many times as long. All zeros has kept none. */
#ifndef LOCKSTEP_HOST_REAL_VIGIL_H
#define LOCKSTEP_HOST_REAL_VIGIL_H

#include <stdbool.h>
#include <stdint.h>

enum {
    VIGIL_USUAL_NS = 200000,
    VIGIL_RECENT_NS = 2000000, /* after an answer */
    VIGIL_CLIENTS_MAX = 4,     /* that are answered at a time */
    VIGIL_AVERAGED = 16,       /* times */
    VIGIL_SLEEPS_MAX = 255,
    VIGIL_DISPLACED_NS = 1500000, /* beyond a vigil's time */
    VIGIL_PAUSE_TIMES = 50,
    VIGIL_PAUSE_NS_MAX = 500000000,
};

struct vigil {
    int64_t answered_ns, paused_until_ns;
    uint32_t answers; /* of the last VIGIL_AVERAGED times, about */
    uint32_t sleeps, sleeps_left;
};

static inline void vigil_answered(struct vigil *vigil, uint32_t clients, int64_t now_ns)
{
    if (clients == 0)
        return;
    vigil->answered_ns = now_ns;
    vigil->answers += clients - vigil->answers / VIGIL_AVERAGED;
}

/* Asked before each wait. */
static inline bool vigil_is_due(struct vigil *vigil, int64_t now_ns)
{
    bool many = vigil->answers / VIGIL_AVERAGED > VIGIL_CLIENTS_MAX;
    if (many || now_ns - vigil->answered_ns > VIGIL_RECENT_NS || now_ns < vigil->paused_until_ns)
        return false;
    if (vigil->sleeps_left == 0)
        return true;
    vigil->sleeps_left--;
    return false;
}

/* One that was to last `until_ns` at most has ended. */
static inline void vigil_ended(struct vigil *vigil, bool found, int64_t until_ns, int64_t now_ns)
{
    if (now_ns - until_ns > VIGIL_DISPLACED_NS) {
        int64_t pause_ns = VIGIL_PAUSE_TIMES * (now_ns - until_ns);
        vigil->paused_until_ns = now_ns + (pause_ns < VIGIL_PAUSE_NS_MAX ? pause_ns : VIGIL_PAUSE_NS_MAX);
    } else if (found) {
        vigil->sleeps /= 2;
    } else {
        vigil->sleeps_left = vigil->sleeps;
        vigil->sleeps = vigil->sleeps < VIGIL_SLEEPS_MAX / 2 ? 2 * vigil->sleeps + 1 : VIGIL_SLEEPS_MAX;
    }
}

#endif
