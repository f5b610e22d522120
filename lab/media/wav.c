/* WAV files (wav.h): a RIFF file of chunks, of which "fmt " and "data" count and all others are skipped. */
#include "lab/media/wav.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>

#define CONVERT "convert it with `ffmpeg -i FILE -ar 48000 -ac 2 new.wav`"

enum { RIFF_SIZE = 12, CHUNK_HEAD_SIZE = 8, FORMAT_SIZE = 16, HEAD_SIZE = 44 };
enum { EXTENSIBLE = 0xfffe, EXTENSIBLE_SIZE = 40, EXTENSIBLE_ENCODING_AT = 24 };
/* A program that writes to a pipe cannot go back to fill in the size, and leaves a huge one. */
enum { SIZE_UNKNOWN_FROM = 0x7fff0000 };

__attribute__((format(printf, 3, 4))) static bool refuse(char *why, size_t why_size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, why_size, format, arguments);
    va_end(arguments);
    return false;
}

size_t wav_size(const struct wav *sound)
{
    return (size_t)sound->length * sound->channels * sound->sample_size;
}

uint8_t wav_silence(const struct wav *sound)
{
    if (sound->sample_size > 1)
        return 0;
    return sound->encoding == WAV_A_LAW ? 0xd5 : sound->encoding == WAV_MU_LAW ? 0xff : 0x80;
}

/* ---- reading ---- */

static bool is_known(uint32_t encoding, uint32_t sample_size)
{
    if (encoding == WAV_PCM)
        return sample_size >= 1 && sample_size <= 4;
    if (encoding == WAV_FLOAT)
        return sample_size == 4 || sample_size == 8;
    return (encoding == WAV_A_LAW || encoding == WAV_MU_LAW) && sample_size == 1;
}

static bool parse_format(struct span chunk, struct wav *out, char *why, size_t why_size)
{
    bool extensible = chunk.size >= FORMAT_SIZE && load_u16(chunk.data) == EXTENSIBLE;
    if (chunk.size < (extensible ? EXTENSIBLE_SIZE : FORMAT_SIZE))
        return refuse(why, why_size, "is damaged: its format chunk has only %zu bytes", chunk.size);
    uint32_t step = load_u16(chunk.data + 12), bits = load_u16(chunk.data + 14);
    out->encoding = load_u16(chunk.data + (extensible ? EXTENSIBLE_ENCODING_AT : 0));
    out->channels = load_u16(chunk.data + 2);
    out->rate = load_u32(chunk.data + 4);
    out->sample_size = (bits + 7) / 8;
    if (!is_known(out->encoding, out->sample_size))
        return refuse(
            why, why_size,
            "has samples of %u bits in the encoding 0x%04x, not PCM, floating point, A-law or mu-law; " CONVERT, bits,
            out->encoding);
    if (out->channels < 1 || out->channels > WAV_CHANNELS_MAX)
        return refuse(why, why_size, "has %u channels, not 1 to %d; " CONVERT, out->channels, WAV_CHANNELS_MAX);
    if (out->rate < WAV_RATE_MIN || out->rate > WAV_RATE_MAX)
        return refuse(why, why_size, "has %u samples a second, not %d to %d; " CONVERT, out->rate, WAV_RATE_MIN,
                      WAV_RATE_MAX);
    if (step != out->channels * out->sample_size)
        return refuse(why, why_size, "is damaged: it says that %u channels of %u bits take %u bytes", out->channels,
                      bits, step);
    return true;
}

static bool find_chunks(struct span rest, struct span *format, struct span *data, char *why, size_t why_size)
{
    while (format->data == NULL || data->data == NULL) {
        const uint8_t *head = span_take(&rest, CHUNK_HEAD_SIZE);
        if (head == NULL)
            return refuse(why, why_size, "is damaged or cut short: it has no %s chunk",
                          format->data == NULL ? "format" : "data");
        bool is_data = memcmp(head, "data", 4) == 0;
        size_t size = load_u32(head + 4);
        if (is_data && size >= SIZE_UNKNOWN_FROM)
            size = rest.size;
        if (size > rest.size)
            return refuse(why, why_size, "is damaged or cut short: a chunk should have %zu bytes, and %zu are left",
                          size, rest.size);
        struct span chunk = span_of(span_take(&rest, size), size);
        (void)span_take(&rest, size % 2); /* chunks begin at even places */
        if (is_data)
            *data = chunk;
        else if (memcmp(head, "fmt ", 4) == 0)
            *format = chunk;
    }
    return true;
}

bool wav_parse(struct span file, struct wav *out, char *why, size_t why_size)
{
    struct span format = {0}, data = {0};
    *out = (struct wav){0};
    if (file.size == 0)
        return refuse(why, why_size, "is empty");
    if (file.size > WAV_FILE_SIZE_MAX)
        return refuse(why, why_size, "is larger than %d MiB; take a part of it", WAV_FILE_SIZE_MAX >> 20);
    const uint8_t *riff = span_take(&file, RIFF_SIZE);
    if (riff == NULL || memcmp(riff, "RIFF", 4) != 0 || memcmp(riff + 8, "WAVE", 4) != 0)
        return refuse(why, why_size, "does not begin with RIFF and WAVE, as a plain WAV file does; " CONVERT);
    if (!find_chunks(file, &format, &data, why, why_size) || !parse_format(format, out, why, why_size))
        return false;
    out->length = (uint32_t)(data.size / out->channels / out->sample_size);
    if (out->length == 0)
        return refuse(why, why_size, "has no samples");
    out->bytes = malloc(wav_size(out));
    if (out->bytes == NULL)
        return refuse(why, why_size, "does not fit into the memory that is free");
    memcpy(out->bytes, data.data, wav_size(out));
    return true;
}

bool wav_read(const char *path, struct wav *out, char *why, size_t why_size)
{
    FILE *file = fopen(path, "rb");
    uint8_t *bytes = file != NULL ? malloc(WAV_FILE_SIZE_MAX + 1) : NULL; /* touched only as far as it is filled */
    size_t size = bytes != NULL ? fread(bytes, 1, WAV_FILE_SIZE_MAX + 1, file) : 0;
    bool good = bytes == NULL || ferror(file) ? refuse(why, why_size, "cannot be read: %s", strerror(errno))
                                              : wav_parse(span_of(bytes, size), out, why, why_size);
    free(bytes);
    if (file != NULL)
        fclose(file);
    return good;
}

/* ---- making ---- */

void wav_write(const struct wav *sound, FILE *out)
{
    uint32_t size = (uint32_t)wav_size(sound), step = sound->channels * sound->sample_size;
    uint8_t head[HEAD_SIZE + 1] = "RIFF....WAVEfmt ....................data....";
    store_u32(head + 4, HEAD_SIZE - CHUNK_HEAD_SIZE + size + size % 2);
    store_u32(head + 16, FORMAT_SIZE);
    store_u16(head + 20, (uint16_t)sound->encoding);
    store_u16(head + 22, (uint16_t)sound->channels);
    store_u32(head + 24, sound->rate);
    store_u32(head + 28, sound->rate * step);
    store_u16(head + 32, (uint16_t)step);
    store_u16(head + 34, (uint16_t)(8 * sound->sample_size));
    store_u32(head + 40, size);
    fwrite(head, 1, HEAD_SIZE, out);
    fwrite(sound->bytes, 1, size, out);
    if (size % 2 != 0)
        fputc(0, out);
}

bool wav_tone(struct wav *out)
{
    enum { RATE = 48000, SECONDS = 4, PITCH_HZ = 440, AMPLITUDE = 8000 };
    *out = (struct wav){.encoding = WAV_PCM, .channels = 1, .rate = RATE, .sample_size = 2, .length = SECONDS * RATE};
    out->bytes = malloc(wav_size(out));
    for (size_t i = 0; out->bytes != NULL && i < out->length; i++)
        store_u16(out->bytes + 2 * i, (uint16_t)lround(AMPLITUDE * sin(2 * M_PI * PITCH_HZ * (double)i / RATE)));
    return out->bytes != NULL;
}
