/* Two substreams in step (substreams.h). Times are counted in samples of the left loudspeaker, from its first. */
#include "lab/media/substreams.h"

#include <math.h>
#include <stdlib.h>

#include "lab/media/frames.h"

/* The right loudspeaker. */
struct speaker {
    double now, tick; /* when it plays its next sample, and how long that takes */
    uint32_t sample;  /* which is also the time at which the left one plays that instant */
    uint32_t frame_length;
    bool follows;
};

static struct speaker speaker_of(const struct substreams *substreams, uint32_t rate)
{
    enum substreams_method method = substreams->method;
    return (struct speaker){.now = method == SUBSTREAMS_FREE ? substreams->later_s * rate : 0,
                            .tick = method == SUBSTREAMS_MULTIPLEXED ? 1 : 1 + substreams->slower,
                            .frame_length = rate * FRAME_MS / 1000,
                            .follows = method == SUBSTREAMS_TIMESTAMPS};
}

static void play_frame(struct speaker *speaker)
{
    speaker->now += speaker->frame_length * speaker->tick;
    speaker->sample += speaker->frame_length;
}

static void compare_timestamps(struct speaker *speaker)
{
    if (speaker->follows)
        speaker->sample = (uint32_t)llround(speaker->now);
}

double substreams_skew_s(const struct substreams *substreams, uint32_t rate, uint32_t length)
{
    double most = 0;
    for (struct speaker speaker = speaker_of(substreams, rate); speaker.sample < length; compare_timestamps(&speaker)) {
        most = fmax(most, fabs(speaker.now - speaker.sample));
        play_frame(&speaker);
        most = fmax(most, fabs(speaker.now - speaker.sample));
    }
    return most / rate;
}

static void copy_sample(const struct wav *from, size_t at, uint32_t side, struct wav *to, size_t to_at)
{
    size_t size = from->sample_size, channel = side < from->channels ? side : 0;
    memcpy(to->bytes + (2 * to_at + side) * size, from->bytes + (at * from->channels + channel) * size, size);
}

bool substreams_hear(const struct substreams *substreams, const struct wav *sound, struct wav *out)
{
    *out = *sound;
    out->channels = 2;
    out->bytes = malloc(wav_size(out));
    if (out->bytes == NULL)
        return false;
    memset(out->bytes, wav_silence(sound), wav_size(out));
    struct speaker speaker = speaker_of(substreams, sound->rate);
    for (uint32_t now = 0; now < sound->length; now++) {
        if (now >= speaker.now + speaker.frame_length * speaker.tick) {
            play_frame(&speaker);
            compare_timestamps(&speaker);
        }
        int64_t right = speaker.sample + llround((now - speaker.now) / speaker.tick);
        copy_sample(sound, now, 0, out, now);
        if (right >= 0 && right < sound->length)
            copy_sample(sound, (size_t)right, 1, out, now);
    }
    return true;
}
