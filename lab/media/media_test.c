/* The figures of Tanenbaum and van Steen's section on streams, the remedies' invariants, and WAV files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include "lab/media/protection.h"
#include "lab/media/substreams.h"
#include "lab/media/timing.h"
#include "lab/media/wav.h"

#include <cmocka.h>

/* Frame i is the one byte i + 1. */
static struct frames numbered(uint32_t count)
{
    struct frames frames;
    assert_true(frames_create(&frames, count, 1, 0));
    for (uint32_t i = 0; i < count; i++)
        frames.bytes[i] = (uint8_t)(i + 1);
    return frames;
}

static struct frames after_burst(const struct protection *protection, uint32_t count, uint32_t first, uint32_t length)
{
    bool lost[256] = {0};
    struct frames frames = numbered(count);
    for (uint32_t slot = first; slot < first + length; slot++)
        lost[slot] = true;
    assert_true(protection_carry(protection, &frames, lost));
    return frames;
}

/* Sixteen frames travel four in a packet, and the third packet is lost. */
static void a_lost_packet_is_one_long_gap_or_four_short_ones(void **state)
{
    (void)state;
    struct frames plain = after_burst(&(struct protection){1, 4, 0}, 16, 8, 4);
    struct frames interleaved = after_burst(&(struct protection){4, 4, 0}, 16, 8, 4);
    assert_memory_equal(plain.bytes, ((uint8_t[]){1, 2, 3, 4, 5, 6, 7, 8, 0, 0, 0, 0, 13, 14, 15, 16}), 16);
    assert_memory_equal(interleaved.bytes, ((uint8_t[]){1, 2, 0, 4, 5, 6, 0, 8, 9, 10, 0, 12, 13, 14, 0, 16}), 16);
    assert_int_equal(frames_gaps(&plain).longest, 4);
    assert_int_equal(frames_gaps(&interleaved).count, 4);
    frames_free(&plain);
    frames_free(&interleaved);
}

static void interleaving_isolates_a_burst_except_between_two_blocks(void **state)
{
    (void)state;
    for (uint32_t first = 0; first <= 28; first++) {
        struct frames frames = after_burst(&(struct protection){4, 4, 0}, 32, first, 4);
        assert_int_equal(frames_gaps(&frames).longest, first > 12 && first < 16 ? 2 : 1);
        frames_free(&frames);
    }
}

/* FEC-1, at every place of a stream that ends inside a row. One more loss can be too many. */
static void parity_repairs_every_burst_of_depth_times_m(void **state)
{
    (void)state;
    enum { COUNT = 45 };
    struct frames sent = numbered(COUNT);
    for (uint32_t depth = 1; depth <= 5; depth++) {
        for (uint32_t m = 1; m <= 2; m++) {
            const struct protection protection = {depth, 4, m};
            for (uint32_t first = 0; first < protection_slot_count(&protection, COUNT); first++) {
                struct frames frames = after_burst(&protection, COUNT, first, depth * m);
                assert_memory_equal(frames.bytes, sent.bytes, COUNT);
                assert_int_equal(frames_gaps(&frames).lost, 0);
                frames_free(&frames);
            }
            struct frames frames = after_burst(&protection, COUNT, 0, depth * m + 1);
            assert_int_equal(frames_gaps(&frames).lost, m + 1);
            frames_free(&frames);
        }
    }
    frames_free(&sent);
}

/* Eight packets leave evenly and arrive unevenly. Seven wait in the buffer, and the eighth leaves a gap. */
static void a_buffer_plays_evenly_until_a_packet_is_later_than_its_delay(void **state)
{
    (void)state;
    static const int64_t DELAYS[] = {1, 2, 5, 2, 4, 7, 6, 10};
    for (int64_t buffer = 7; buffer <= 10; buffer += 3) {
        struct frames frames = numbered(8);
        for (uint32_t i = 0; i < 8; i++)
            frames.at_ns[i] += DELAYS[i] * FRAME_NS;
        jitter_buffer(&frames, buffer * FRAME_NS);
        for (uint32_t i = 0; i < 7; i++)
            assert_int_equal(frames.at_ns[i], (buffer + i) * FRAME_NS);
        assert_int_equal(frames.bytes[7], buffer == 7 ? 0 : 8);
        frames_free(&frames);
    }
}

static void an_adaptive_buffer_changes_its_delay_only_between_spurts(void **state)
{
    (void)state;
    struct frames frames = numbered(200);
    for (uint32_t i = 50; i < 200; i++)
        frames.at_ns[i] += FRAME_NS; /* the path gets longer in the first spurt */
    jitter_buffer_adaptive(&frames, 0, 100);
    for (uint32_t i = 0; i < 200; i++)
        assert_int_equal(frames.at_ns[i] == FRAME_LOST, i >= 50 && i < 100);
    assert_int_equal(frames_delay_ns(&frames, 100), frames_delay_ns(&frames, 199));
    frames_free(&frames);
}

static void a_bucket_lets_its_depth_through_at_once_and_then_its_rate(void **state)
{
    (void)state;
    static const int64_t LEAVES[] = {5, 5, 5, 6, 7, 8, 11, 11, 11, 12, 13, 14};
    struct frames frames = numbered(12);
    encoder_burst(&frames, 6);
    token_bucket(&frames, FRAME_NS, 3);
    for (uint32_t i = 0; i < 12; i++)
        assert_int_equal(frames.at_ns[i], LEAVES[i] * FRAME_NS);
    frames_free(&frames);
}

static void timestamps_keep_stereo_within_twenty_microseconds_for_an_hour(void **state)
{
    (void)state;
    struct substreams substreams = {SUBSTREAMS_TIMESTAMPS, 0.015, 1e-4};
    assert_true(substreams_skew_s(&substreams, 44100, 3600 * 44100) < 20e-6);
    substreams.method = SUBSTREAMS_SAME_START;
    assert_true(substreams_skew_s(&substreams, 44100, 44100) > 30e-6);
}

/* ---- WAV files ---- */

#define RIFF "RIFF\0\0\0\0WAVE"
#define MONO_16 "fmt \x10\0\0\0\1\0\1\0\x40\x1f\0\0\x80\x3e\0\0\2\0\x10\0"
#define DATA "data\6\0\0\0uvwxyz"
#define FILE_OF(text) span_of(text, sizeof(text) - 1)

static void reads(struct span file, uint32_t encoding, uint32_t channels, uint32_t length)
{
    struct wav sound;
    char why[256];
    assert_true(wav_parse(file, &sound, why, sizeof why));
    assert_true(sound.encoding == encoding && sound.channels == channels && sound.length == length);
    assert_memory_equal(sound.bytes, "uvwxyz", wav_size(&sound));
    free(sound.bytes);
}

static void files_are_read_as_programs_write_them(void **state)
{
    (void)state;
    reads(FILE_OF(RIFF MONO_16 DATA), WAV_PCM, 1, 3);
    reads(FILE_OF(RIFF "LIST\3\0\0\0odd\0" DATA MONO_16 "trailing"), WAV_PCM, 1, 3);
    reads(FILE_OF(RIFF MONO_16 "data\xff\xff\xff\xffuvwxyz!"), WAV_PCM, 1, 3);
    reads(FILE_OF(RIFF "fmt \x12\0\0\0\7\0\2\0\x40\x1f\0\0\x80\x3e\0\0\2\0\x08\0\0\0" DATA), WAV_MU_LAW, 2, 3);
    reads(FILE_OF(RIFF "fmt \x28\0\0\0\xfe\xff\2\0\x80\xbb\0\0\0\x65\4\0\6\0\x18\0\x16\0\x18\0\3\0\0\0"
                       "\1\0\0\0\0\0\x10\0\x80\0\0\xaa\0\x38\x9b\x71" DATA),
          WAV_PCM, 2, 1);
}

static void a_wrong_field_is_named(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        uint16_t value;
        const char *says;
    } CASES[] = {{2, 'X', "RIFF and WAVE"},     {12, 0, "no format chunk"}, {20, 0x55, "encoding 0x0055"},
                 {20, 0xfffe, "only 16 bytes"}, {22, 0, "0 channels"},      {22, 9, "9 channels"},
                 {24, 0, "0 samples a second"}, {32, 3, "take 3 bytes"},    {34, 0, "samples of 0 bits"},
                 {36, 0, "no data chunk"},      {40, 0, "has no samples"},  {40, 8, "cut short"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        uint8_t file[] = RIFF MONO_16 DATA;
        struct wav sound;
        char why[256];
        store_u16(file + CASES[i].at, CASES[i].value);
        assert_false(wav_parse(FILE_OF(file), &sound, why, sizeof why));
        assert_non_null(strstr(why, CASES[i].says));
    }
}

/* Each file has memory of its exact size, so that a sanitizer sees a read behind its end. */
static void no_damaged_byte_and_no_cut_yields_more_than_the_file_has(void **state)
{
    (void)state;
    static const uint8_t whole[] = RIFF MONO_16 DATA;
    for (size_t size = 1; size < sizeof whole; size++) {
        for (size_t change = 0; change < size * 256; change++) {
            uint8_t *file = memcpy(malloc(size), whole, size);
            struct wav sound;
            char why[256];
            file[change / 256] = (uint8_t)change;
            if (wav_parse(span_of(file, size), &sound, why, sizeof why))
                assert_in_range(44 + wav_size(&sound), 45, size);
            free(sound.bytes);
            free(file);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_packet_is_one_long_gap_or_four_short_ones),
        cmocka_unit_test(interleaving_isolates_a_burst_except_between_two_blocks),
        cmocka_unit_test(parity_repairs_every_burst_of_depth_times_m),
        cmocka_unit_test(a_buffer_plays_evenly_until_a_packet_is_later_than_its_delay),
        cmocka_unit_test(an_adaptive_buffer_changes_its_delay_only_between_spurts),
        cmocka_unit_test(a_bucket_lets_its_depth_through_at_once_and_then_its_rate),
        cmocka_unit_test(timestamps_keep_stereo_within_twenty_microseconds_for_an_hour),
        cmocka_unit_test(files_are_read_as_programs_write_them),
        cmocka_unit_test(a_wrong_field_is_named),
        cmocka_unit_test(no_damaged_byte_and_no_cut_yields_more_than_the_file_has),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
