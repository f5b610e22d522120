/* The frames of a stream (frames.h). */
#include "lab/media/frames.h"

#include <stdlib.h>
#include <string.h>

bool frames_create(struct frames *out, uint32_t count, size_t size, uint8_t silence)
{
    *out = (struct frames){count, size, silence, calloc(count, size), calloc(count, sizeof *out->at_ns)};
    if (out->bytes == NULL || out->at_ns == NULL)
        return false;
    frames_record(out);
    return true;
}

void frames_free(struct frames *frames)
{
    free(frames->bytes);
    free(frames->at_ns);
}

void frames_record(struct frames *frames)
{
    for (uint32_t i = 0; i < frames->count; i++)
        frames->at_ns[i] = (int64_t)i * FRAME_NS;
}

void frames_lose(struct frames *frames, uint32_t frame)
{
    frames->at_ns[frame] = FRAME_LOST;
    memset(frames->bytes + frame * frames->size, frames->silence, frames->size);
}

struct gaps frames_gaps(const struct frames *frames)
{
    struct gaps gaps = {0};
    for (uint32_t i = 0, run = 0; i < frames->count; i++) {
        run = frames->at_ns[i] == FRAME_LOST ? run + 1 : 0;
        gaps.lost += run > 0;
        gaps.count += run == 1;
        gaps.longest = run > gaps.longest ? run : gaps.longest;
    }
    return gaps;
}
