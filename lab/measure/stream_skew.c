/* The remedy for two substreams that drift apart (stream.h). */
#include "lab/measure/stream.h"
#include "lab/media/substreams.h"

enum { LATER_MS = 15, SLOWER_PPM = 100, SECONDS_MAX = 100, STEREO_US = 30 };

static struct substreams substreams_by(enum substreams_method method)
{
    return (struct substreams){method, LATER_MS * 1e-3, SLOWER_PPM * 1e-6};
}

static void measure_substreams(struct stream_bench *bench)
{
    static const char *const LINES[] = {STREAM_WITHOUT, "with a common start alone", STREAM_WITH, NULL};
    uint32_t rate = bench->sound->rate;
    *bench->plot = (struct plot){.title = "Two substreams", .x = {"seconds played", true}, .y = {"skew, µs", true}};
    fprintf(bench->options->tables,
            "Two substreams. The right channel arrives %d ms after the left, and its clock is %d ppm slow. The table\n"
            "has the largest skew in µs, at %u samples a second. Stereo sound needs less than %d µs.\n\n",
            LATER_MS, SLOWER_PPM, rate, STEREO_US);
    table_row(&bench->table, "seconds played\tas they arrive\tcommon start\ttimestamps\tmultiplexed");
    for (uint32_t seconds = 1; seconds <= SECONDS_MAX; seconds *= 10) {
        /* Timestamps leave half a sample, and what the clock loses in one frame. */
        double drift_us = (double)seconds * SLOWER_PPM, frame_us = SLOWER_PPM * FRAME_MS * 1e-3;
        const double theory[] = {LATER_MS * 1e3 + drift_us, drift_us, 0.5e6 / rate + frame_us, 0};
        char cells[4][40];
        for (enum substreams_method method = SUBSTREAMS_FREE; method <= SUBSTREAMS_MULTIPLEXED; method++) {
            const struct substreams substreams = substreams_by(method);
            const struct mean skew = {.value = 1e6 * substreams_skew_s(&substreams, rate, seconds * rate)};
            stream_compare(bench, LINES[method], seconds, &skew, theory[method], 1.01 * frame_us);
            snprintf(cells[method], sizeof cells[method], "%.1f (%.1f)", skew.value, theory[method]);
        }
        table_row(&bench->table, "%u\t%s\t%s\t%s\t%s", seconds, cells[0], cells[1], cells[2], cells[3]);
    }
}

static bool hear_substreams(const struct wav *sound, bool remedied, struct wav *out)
{
    const struct substreams substreams = substreams_by(remedied ? SUBSTREAMS_TIMESTAMPS : SUBSTREAMS_FREE);
    return substreams_hear(&substreams, sound, out);
}

const struct remedy substreams_remedy = {"substreams",
                                         {"two channels, each as it arrives", "two channels, by their timestamps"},
                                         measure_substreams,
                                         .hear = hear_substreams};
