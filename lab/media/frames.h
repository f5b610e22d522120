/* A continuous stream, cut into frames of equal length (CM-5; Tanenbaum and van Steen, 2nd edition, section 4.4).
 *
 * Frame i is recorded at i * FRAME_NS. Each stage on its way, such as a router or a jitter buffer, moves its time on or
 * loses it. */
#ifndef LOCKSTEP_LAB_MEDIA_FRAMES_H
#define LOCKSTEP_LAB_MEDIA_FRAMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FRAME_MS = 5, FRAME_NS = FRAME_MS * 1000000 };
#define FRAME_LOST INT64_MAX

struct frames {
    uint32_t count;
    size_t size; /* of one, in bytes */
    uint8_t silence;
    uint8_t *bytes;
    int64_t *at_ns; /* when each has passed the latest stage, or FRAME_LOST */
};

/* A gap is a run of lost frames. */
struct gaps {
    uint32_t lost, count, longest;
};

/* False: there is no memory. frames_free follows either way. */
bool frames_create(struct frames *out, uint32_t count, size_t size, uint8_t silence);
void frames_free(struct frames *frames);
/* Puts all frames back at the source. */
void frames_record(struct frames *frames);
/* The frame is lost, and silence is in its place. */
void frames_lose(struct frames *frames, uint32_t frame);
struct gaps frames_gaps(const struct frames *frames);

/* How long a frame that is not lost has been on its way. */
static inline int64_t frames_delay_ns(const struct frames *frames, uint32_t frame)
{
    return frames->at_ns[frame] - (int64_t)frame * FRAME_NS;
}

#endif
