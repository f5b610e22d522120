/* Shaping, queueing and buffering (timing.h). */
#include "lab/media/timing.h"

#include "base/compare.h"

#include <math.h>

enum { SMOOTHING = 64, DEVIATIONS = 4 };

static int64_t draw_exponential_ns(double mean_ns, struct random *random)
{
    return llround(-mean_ns * log(((double)(random_u64(random) >> 11) + 1) * 0x1p-53));
}

void encoder_burst(struct frames *frames, uint32_t burst)
{
    for (uint32_t i = 0; i < frames->count; i++)
        frames->at_ns[i] += (int64_t)(burst - 1 - i % burst) * FRAME_NS;
}

/* The bucket is described by the time at which it will be full again, which needs no fractions of tokens. */
void token_bucket(struct frames *frames, int64_t token_ns, uint32_t depth)
{
    int64_t full_ns = 0;
    for (uint32_t i = 0; i < frames->count; i++) {
        frames->at_ns[i] = later(frames->at_ns[i], full_ns - (depth - 1) * token_ns);
        full_ns = later(full_ns, frames->at_ns[i]) + token_ns;
    }
}

void router_drop_tail(struct frames *frames, int64_t service_ns, uint32_t room)
{
    int64_t idle_ns = 0;
    for (uint32_t i = 0; i < frames->count; i++) {
        if (idle_ns - frames->at_ns[i] > (room - 1) * service_ns)
            frames_lose(frames, i);
        else
            frames->at_ns[i] = idle_ns = later(idle_ns, frames->at_ns[i]) + service_ns;
    }
}

void router_share(struct frames *frames, const struct shared_router *router, struct random *random)
{
    double interval_ns = (double)router->other_service_ns / router->other_load;
    int64_t idle_ns = 0, other_ns = draw_exponential_ns(interval_ns, random);
    for (uint32_t i = 0; i < frames->count; i++) {
        /* Another packet goes first if it came first or, where the stream has priority, if it began first. */
        while ((router->stream_first ? later(idle_ns, other_ns) : other_ns) < frames->at_ns[i]) {
            idle_ns = later(idle_ns, other_ns) + router->other_service_ns;
            other_ns += draw_exponential_ns(interval_ns, random);
        }
        frames->at_ns[i] = idle_ns = later(idle_ns, frames->at_ns[i]) + router->service_ns;
    }
}

void link_jitter(struct frames *frames, int64_t mean_ns, struct random *random)
{
    for (uint32_t i = 0; i < frames->count; i++)
        if (frames->at_ns[i] != FRAME_LOST)
            frames->at_ns[i] += draw_exponential_ns((double)mean_ns, random);
}

static void play(struct frames *frames, uint32_t frame, int64_t delay_ns)
{
    int64_t due_ns = (int64_t)frame * FRAME_NS + delay_ns;
    if (frames->at_ns[frame] > due_ns)
        frames_lose(frames, frame);
    else
        frames->at_ns[frame] = due_ns;
}

void jitter_buffer(struct frames *frames, int64_t delay_ns)
{
    for (uint32_t i = 0; i < frames->count; i++)
        play(frames, i, delay_ns);
}

void jitter_buffer_adaptive(struct frames *frames, int64_t first_delay_ns, uint32_t spurt)
{
    double mean_ns = (double)first_delay_ns, deviation_ns = 0;
    int64_t delay_ns = 0;
    for (uint32_t i = 0; i < frames->count; i++) {
        if (i % spurt == 0)
            delay_ns = llround(mean_ns + DEVIATIONS * deviation_ns);
        if (frames->at_ns[i] == FRAME_LOST)
            continue;
        double took_ns = (double)frames_delay_ns(frames, i); /* a frame that is too late to play still counts */
        mean_ns += (took_ns - mean_ns) / SMOOTHING;
        deviation_ns += (fabs(took_ns - mean_ns) - deviation_ns) / SMOOTHING;
        play(frames, i, delay_ns);
    }
}
