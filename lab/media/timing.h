/* The stages that change when frames arrive. A packet carries one frame.
 *
 * The token bucket and the routers take frames in the order of their times, none of which is lost. */
#ifndef LOCKSTEP_LAB_MEDIA_TIMING_H
#define LOCKSTEP_LAB_MEDIA_TIMING_H

#include "base/random.h"
#include "lab/media/frames.h"

/* ---- the sender ---- */

/* An encoder that collects so many frames, and then hands them over at once. */
void encoder_burst(struct frames *frames, uint32_t burst);
/* A token comes every `token_ns`, the bucket holds `depth` and begins full, and a packet waits until it can take one.
 * So no more than depth + t / token_ns packets leave in any time t. */
void token_bucket(struct frames *frames, int64_t token_ns, uint32_t depth);

/* ---- the network ---- */

/* A router that needs `service_ns` for a packet, and drops one that arrives while it holds `room` of them. */
void router_drop_tail(struct frames *frames, int64_t service_ns, uint32_t room);

/* A router with room for all, whose link also carries other packets. Those arrive as a Poisson process. */
struct shared_router {
    int64_t service_ns, other_service_ns;
    double other_load; /* the share of the link's time that they take, above 0 and below 1 */
    bool stream_first; /* else first come, first served. A packet that is being sent is never interrupted */
};
void router_share(struct frames *frames, const struct shared_router *router, struct random *random);

/* Delays each packet independently, by an exponentially distributed time. */
void link_jitter(struct frames *frames, int64_t mean_ns, struct random *random);

/* ---- the receiver ---- */

/* The jitter buffer plays each frame `delay_ns` after it was recorded, so in order and evenly spaced (JB-1). It loses
 * exactly those that have not arrived by then (JB-2). */
void jitter_buffer(struct frames *frames, int64_t delay_ns);
/* The same with a delay that is chosen anew for each talk spurt of so many frames: the smoothed delay of the frames
 * before it plus four times their smoothed deviation (Ramjee, Kurose, Towsley and Schulzrinne, INFOCOM 1994). A pause
 * between two spurts, which the frames' times leave out, takes up the difference. */
void jitter_buffer_adaptive(struct frames *frames, int64_t first_delay_ns, uint32_t spurt);

#endif
