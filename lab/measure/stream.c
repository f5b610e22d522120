/* `lockstep measure stream`: for each remedy a table beside theory, and a sound as it arrives without and with it. */
#include "lab/measure/stream.h"

#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>

#define NO_MEMORY "there is not enough memory for this sound; take a shorter one"

/* A trial has a whole number of every lesson's bursts, spurts and blocks. */
enum { TRIAL_FRAMES_QUICK = 6400, TRIAL_FRAMES = 128000, CURVE_POINTS = 40, PANELS_IN_ROW = 3 };

static const struct remedy *const REMEDIES[] = {&bucket_remedy,       &priority_remedy, &buffer_remedy,
                                                &interleaving_remedy, &parity_remedy,   &substreams_remedy};
enum { REMEDY_COUNT = sizeof REMEDIES / sizeof REMEDIES[0] };

void stream_compare(struct stream_bench *bench, const char *line, double x, const struct mean *found, double theory,
                    double slack)
{
    double by_chance = found->count > 1 ? 6 * mean_error(found) * found->value : 0;
    bench->agrees &= fabs(found->value - theory) <= by_chance + slack;
    if (line == NULL)
        return;
    plot_point(bench->plot, line, PLOT_MEASURED, x, found->value);
    plot_point(bench->plot, line, PLOT_THEORY, x, theory);
}

double stream_loss(const struct frames *frames)
{
    return 100.0 * frames_gaps(frames).lost / frames->count;
}

void stream_table(struct stream_bench *bench)
{
    table_write(&bench->table, bench->options->markdown, bench->options->tables);
    table_clear(&bench->table);
    fputc('\n', bench->options->tables);
}

/* ---- files ---- */

/* Writes the sound, or else the panels. NULL, or what went wrong. */
static const char *save(const char *folder, const char *name, const char *ending, const struct wav *sound,
                        const struct plot *panels, uint32_t panel_count)
{
    static char why[PATH_MAX + 256];
    char path[PATH_MAX + 64];
    if (folder == NULL)
        return NULL;
    snprintf(path, sizeof path, "%s/%s%s", folder, name, ending);
    FILE *file = fopen(path, "wb");
    if (file != NULL) {
        if (sound != NULL)
            wav_write(sound, file);
        else
            plot_write(panels, panel_count, file);
        bool failed = ferror(file) != 0;
        if (fclose(file) == 0 && !failed)
            return NULL;
    }
    snprintf(why, sizeof why, "cannot write %s: %s", path, strerror(errno));
    return why;
}

/* ---- the sound ---- */

/* The longest gap in each stretch of the sound. */
static void draw_gaps(struct plot *plot, const char *line, const struct frames *frames)
{
    uint32_t stretch = (frames->count + CURVE_POINTS - 1) / CURVE_POINTS, gap = 0, longest = 0;
    for (uint32_t done = 1; done <= frames->count; done++) {
        gap = frames->at_ns[done - 1] == FRAME_LOST ? gap + 1 : 0;
        longest = gap > longest ? gap : longest;
        if (done % stretch != 0 && done != frames->count)
            continue;
        plot_point(plot, line, PLOT_MEASURED, done * (FRAME_MS / 1000.0), longest * FRAME_MS);
        longest = 0;
    }
}

/* Both ways meet the same chances on the link. */
static bool send_sound(struct stream_bench *bench, const struct remedy *remedy, bool remedied, struct plot *plot,
                       struct wav *heard)
{
    const struct wav *sound = bench->sound;
    uint32_t length = sound->rate * FRAME_MS / 1000;
    struct frames frames;
    struct random random;
    random_seed(&random, bench->options->seed);
    bool sent = frames_create(&frames, (sound->length + length - 1) / length,
                              (size_t)length * sound->channels * sound->sample_size, wav_silence(sound));
    if (sent) {
        memcpy(frames.bytes, sound->bytes, wav_size(sound));
        sent = remedy->send(&frames, remedied, &random);
    }
    if (sent) {
        struct gaps gaps = frames_gaps(&frames);
        table_row(&bench->table, "%s-%s.wav\t%s\t%.1f\t%u\t%u", remedy->name, remedied ? "with" : "without",
                  remedy->ways[remedied], stream_loss(&frames), gaps.count, gaps.longest * FRAME_MS);
        draw_gaps(plot, remedied ? STREAM_WITH : STREAM_WITHOUT, &frames);
        *heard = *sound;
        heard->bytes = frames.bytes;
        frames.bytes = NULL;
    }
    frames_free(&frames);
    return sent;
}

static const char *try_remedy(struct stream_bench *bench, const struct remedy *remedy, const struct plot *figures)
{
    const char *folder = bench->options->folder, *wrong = NULL;
    struct plot panels[] = {
        {.title = "Gaps in the sound", .x = {"seconds", false}, .y = {"longest gap, ms", false}}, *figures};
    uint32_t first = remedy->send != NULL ? 0 : 1;
    for (int remedied = 0; remedied < 2 && wrong == NULL; remedied++) {
        struct wav heard;
        if (remedy->send != NULL ? !send_sound(bench, remedy, remedied, &panels[0], &heard)
                                 : !remedy->hear(bench->sound, remedied, &heard))
            return NO_MEMORY;
        if (remedy->send == NULL)
            table_row(&bench->table, "%s-%s.wav\t%s", remedy->name, remedied ? "with" : "without",
                      remedy->ways[remedied]);
        wrong = save(folder, remedy->name, remedied ? "-with.wav" : "-without.wav", &heard, NULL, 0);
        free(heard.bytes);
    }
    return wrong != NULL ? wrong : save(folder, remedy->name, ".svg", NULL, panels + first, 2 - first);
}

static const char *try_remedies(struct stream_bench *bench, const struct plot *plots)
{
    const struct measure_options *options = bench->options;
    const struct wav *sound = bench->sound;
    fprintf(options->tables, "%s has %.2f s in %u channel%s, at %u samples a second. This is what arrives%s:\n\n",
            options->sound != NULL ? "The sound" : "A tone", (double)sound->length / sound->rate, sound->channels,
            sound->channels > 1 ? "s" : "", sound->rate, options->folder == NULL ? " (--output writes the files)" : "");
    table_row(&bench->table, "file\thow it is sent\t%% missing\tgaps\tlongest gap, ms");
    bench->table.alignment = "llrrr";
    const char *wrong = save(options->folder, "sent", ".wav", sound, NULL, 0);
    for (uint32_t i = 0; i < REMEDY_COUNT && wrong == NULL; i++)
        wrong = try_remedy(bench, REMEDIES[i], &plots[i]);
    if (wrong == NULL)
        table_write(&bench->table, options->markdown, options->tables);
    table_clear(&bench->table);
    return wrong;
}

static const char *run_on(struct stream_bench *bench)
{
    static char why[128];
    const struct measure_options *options = bench->options;
    struct plot plots[REMEDY_COUNT];
    const char *disagrees = NULL;
    fprintf(options->tables, "A packet carries a frame of %d ms. Theory is in brackets.\n\n", FRAME_MS);
    for (uint32_t i = 0; i < REMEDY_COUNT; i++) {
        bench->plot = &plots[i];
        bench->agrees = true;
        REMEDIES[i]->measure(bench);
        stream_table(bench);
        disagrees = bench->agrees ? disagrees : REMEDIES[i]->name;
    }
    if (options->plot != NULL)
        plot_write_rows(plots, REMEDY_COUNT, PANELS_IN_ROW, options->plot);
    const char *wrong = bench->has_memory ? try_remedies(bench, plots) : NO_MEMORY;
    if (wrong != NULL || disagrees == NULL)
        return wrong;
    snprintf(why, sizeof why, "the remedy '%s' does not do what theory says (CM-5)", disagrees);
    return why;
}

static const char *run(const struct measure_options *options)
{
    struct wav tone = {0};
    struct stream_bench bench = {.options = options, .sound = options->sound != NULL ? options->sound : &tone};
    random_seed(&bench.random, options->seed);
    bench.has_memory = frames_create(&bench.frames, options->quick ? TRIAL_FRAMES_QUICK : TRIAL_FRAMES, 8, 0) &&
                       (options->sound != NULL || wav_tone(&tone));
    const char *wrong = bench.has_memory ? run_on(&bench) : NO_MEMORY;
    frames_free(&bench.frames);
    free(tone.bytes);
    return wrong;
}

const struct measurement stream_measurement = {
    "stream", "sound over a lossy link: shaping, priorities, buffers, interleaving, parity, substreams", run};
