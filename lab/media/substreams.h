/* The two channels of stereo sound as substreams, each with a path and a loudspeaker of its own. The right one arrives
 * later, and its loudspeaker's clock is slow. The *skew* is how long after the left one it plays the same instant. */
#ifndef LOCKSTEP_LAB_MEDIA_SUBSTREAMS_H
#define LOCKSTEP_LAB_MEDIA_SUBSTREAMS_H

#include "lab/media/wav.h"

enum substreams_method {
    SUBSTREAMS_FREE,        /* each begins when it arrives */
    SUBSTREAMS_SAME_START,  /* the left one waits for the right one, once */
    SUBSTREAMS_TIMESTAMPS,  /* and before each frame the right one skips the samples by which it is behind */
    SUBSTREAMS_MULTIPLEXED, /* one stream has both, so there is one path and one clock */
};

struct substreams {
    enum substreams_method method;
    double later_s;
    double slower; /* 1e-4: by 100 parts in a million */
};

/* The largest skew, in seconds, while so many samples are played. */
double substreams_skew_s(const struct substreams *substreams, uint32_t rate, uint32_t length);
/* What a listener hears of the sound's first two channels, or of its only one on both sides. False: no memory. */
bool substreams_hear(const struct substreams *substreams, const struct wav *sound, struct wav *out);

#endif
