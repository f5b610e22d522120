/* Sound in WAV files. Samples stay the bytes that they were in the file, so what is not lost arrives unchanged. */
#ifndef LOCKSTEP_LAB_MEDIA_WAV_H
#define LOCKSTEP_LAB_MEDIA_WAV_H

#include <stdbool.h>
#include <stdio.h>

#include "base/bytes.h"

enum { WAV_FILE_SIZE_MAX = 64 << 20, WAV_CHANNELS_MAX = 8, WAV_RATE_MIN = 8000, WAV_RATE_MAX = 384000 };
enum wav_encoding { WAV_PCM = 1, WAV_FLOAT = 3, WAV_A_LAW = 6, WAV_MU_LAW = 7 };

struct wav {
    uint32_t encoding, channels;
    uint32_t rate;        /* samples of one channel in a second */
    uint32_t sample_size; /* in bytes */
    uint32_t length;      /* samples of one channel; at least 1 */
    uint8_t *bytes;       /* the channels take turns. From malloc, and the caller's to free */
};

/* False, with words that go on after the file's name: "is empty". */
bool wav_parse(struct span file, struct wav *out, char *why, size_t why_size);
bool wav_read(const char *path, struct wav *out, char *why, size_t why_size);
/* Errors are left in the stream. */
void wav_write(const struct wav *sound, FILE *out);
/* Four seconds of 440 Hz, in which every gap is easy to hear. False: there is no memory. */
bool wav_tone(struct wav *out);

/* Of all samples. */
size_t wav_size(const struct wav *sound);
/* The byte of which silence consists. */
uint8_t wav_silence(const struct wav *sound);

#endif
