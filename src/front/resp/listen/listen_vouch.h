/* A node vouches for its clients' caches only while it hears of all writes.
 *
 * While any client tracks keys, the front regularly makes a *round* of linearizable reads, one in each group with keys.
 * The invalidations for all earlier writes are pushed before a read's answer, so a round that succeeds shows that the
 * caches were right when it began. If none has shown that for VOUCHED_S, all caches are invalidated, and again after
 * each such time, since clients may fill them with local reads. An election only delays a round. */
#ifndef LOCKSTEP_FRONT_LISTEN_LISTEN_VOUCH_H
#define LOCKSTEP_FRONT_LISTEN_LISTEN_VOUCH_H

#include <stdbool.h>
#include <stdint.h>

struct front;

enum { VOUCHED_S = 9 };

struct vouching {
    int64_t until_ns; /* all caches are invalidated then; 0: there are none */
    int64_t round_ns; /* when the present round began, or the next one begins */
    uint32_t awaited; /* answers of the present round */
    bool has_failed;
};

void listen_vouch_turn(struct front *front);
int64_t listen_vouch_next_ns(const struct front *front);

#endif
