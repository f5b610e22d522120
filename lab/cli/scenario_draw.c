/* A scenario and its pictures (scenario_draw.h). */
#include "lab/cli/scenario_draw.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "contract/text.h"
#include "lab/cli/cli.h"
#include "lab/cli/scenario_commands.h"
#include "lab/measure/plot.h"
#include "lab/sketch/sketch.h"

struct drawing {
    const char *who;
    struct scenario_options options;
    struct pictures *pictures;
    uint32_t run;
    struct scenario_commands commands;
    char title[TRACE_TEXT_MAX];
    struct scenario_drawn *out;
};

/* The runs that the diagram shows: the one that is asked for or disagrees, else those that the script names, else the
 * first ones. The telling run is among them unless the script says otherwise. */
static uint32_t choose_runs(const struct drawing *drawing, const struct scenario_report *report, uint32_t *runs)
{
    enum { USUAL_MAX = 4 };
    runs[0] = drawing->options.traced_run;
    if (drawing->run > 0 || report->verdict != SCENARIO_AGREES || report->runs == 0 ||
        drawing->pictures->diagram.window || drawing->pictures->diagram_path == NULL)
        return 1;
    uint32_t count = 0;
    for (uint32_t i = 0; i < report->shown_count; i++)
        if (report->shown_runs[i] < report->runs)
            runs[count++] = report->shown_runs[i];
    if (count > 0)
        return count;
    for (; count < report->runs && count < USUAL_MAX; count++)
        runs[count] = count;
    if (report->telling_run >= count)
        runs[count - 1] = report->telling_run;
    return count;
}

/* Which runs are worth a picture is known only at the end, so the script is rehearsed in silence; but not one from a
 * pipe, which can be read once. */
static void rehearse(struct scenario_options options, struct scenario_report *report)
{
    struct stat file;
    options.out = NULL;
    *report = (struct scenario_report){0};
    if (stat(options.path, &file) == 0 && S_ISREG(file.st_mode))
        scenario_run(&options, report);
}

/* The run that all files show is traced last, and is the one that prints. */
static int draw_runs(struct drawing *drawing, struct scenario_report *rehearsed)
{
    struct scenario_options *options = &drawing->options;
    struct pictures *pictures = drawing->pictures;
    struct scenario_drawn *out = drawing->out;
    uint32_t runs[SCENARIO_SHOWN_MAX];
    int status = pictures_begin(drawing->who, pictures, drawing->title, "", &options->tracer);
    if (status != CLI_OK)
        return status;
    options->traced_run = drawing->run > 0 ? drawing->run - 1 : rehearsed->telling_run;
    out->run_count = choose_runs(drawing, rehearsed, runs);
    pictures->diagram.runs = rehearsed->runs;
    for (uint32_t i = 0; i < out->run_count; i++) {
        struct scenario_options other = *options;
        other.tracer = pictures_add_run(pictures, runs[i] == options->traced_run);
        if (runs[i] == options->traced_run)
            continue;
        other.traced_run = runs[i];
        rehearse(other, rehearsed);
        memcpy(out->headings[i], rehearsed->heading, sizeof out->headings[i]);
    }
    out->began = true;
    scenario_run(options, &out->report);
    for (uint32_t i = 0; i < out->run_count; i++)
        if (runs[i] == options->traced_run)
            memcpy(out->headings[i], out->report.heading, sizeof out->headings[i]);
    status = pictures_end(drawing->who, pictures);
    if (!out->report.ran || options->traced_run < out->report.runs)
        return status;
    fprintf(stderr, "lockstep %s: %s sets up %u groups, so the pictures of --run %u are empty\n", drawing->who,
            options->path, out->report.runs, drawing->run);
    return CLI_USAGE;
}

/* Of a script without a group: its drawings, or the first plot, or else what the commands and the script have printed.
 */
static int draw_commands(struct drawing *drawing)
{
    const struct pictures *pictures = drawing->pictures;
    if (pictures->trace_path != NULL || pictures->html_path != NULL || pictures->shiviz_path != NULL) {
        fprintf(stderr, "lockstep %s: %s sets up no group, so it has no trace; --diagram draws its picture\n",
                drawing->who, drawing->options.path);
        return CLI_USAGE;
    }
    pictures_warn_of_ending(drawing->who, pictures->diagram_path);
    char *lines = NULL;
    size_t size;
    FILE *text = drawing->options.tools.lines = open_memstream(&lines, &size);
    struct sketch *sketch = drawing->options.tools.sketch = calloc(1, sizeof *sketch);
    FILE *file = text != NULL && sketch != NULL ? fopen(pictures->diagram_path, "w") : NULL;
    drawing->out->began = file != NULL;
    if (file != NULL)
        scenario_run(&drawing->options, &drawing->out->report);
    bool written = text != NULL && fclose(text) == 0 && file != NULL;
    if (written && sketch->count > 0)
        sketch_write_svg(sketch, span_string(drawing->title), file);
    else if (written && drawing->commands.plot != NULL && drawing->out->report.verdict == SCENARIO_AGREES)
        plot_write_under(drawing->title, drawing->commands.plot, file);
    else if (written)
        diagram_write_lines(drawing->title, lines, file);
    free(lines);
    free(sketch);
    written = written && !ferror(file);
    if (file != NULL && fclose(file) == 0 && written)
        return CLI_OK;
    fprintf(stderr, "lockstep %s: cannot write %s: %s\n", drawing->who, pictures->diagram_path, strerror(errno));
    return CLI_FAILED;
}

/* A script's title says what it expects, so it stands only above a run that agrees. Else the title says what went
 * wrong; but not what was seen instead, where a trace shows that. */
static void find_title(struct drawing *drawing, const struct scenario_report *report)
{
    const char *path = drawing->options.path, *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    const char *const *breaks = drawing->options.breaks;
    struct text title = text_begin(drawing->title, sizeof drawing->title);
    if (report->verdict != SCENARIO_AGREES) {
        const char *sentence = report->sentence, *saw = report->runs > 0 ? strstr(sentence, "; saw: ") : nullptr;
        text_add(&title, report->verdict == SCENARIO_ERROR ? "the script stops with an error: "
                                                           : "the run disagrees with its script: ");
        text_add_bytes(&title, sentence, saw != nullptr ? (size_t)(saw - sentence) : strlen(sentence));
        return;
    }
    if (report->title[0] != '\0')
        text_add(&title, report->title);
    else
        text_add_bytes(&title, name, strcspn(name, "."));
    for (size_t i = 0; report->runs > 0 && breaks != NULL && breaks[i] != NULL; i++) {
        text_add(&title, i == 0 ? " (broken on purpose: " : ", ");
        text_add(&title, breaks[i]);
        text_add(&title, breaks[i + 1] == NULL ? ")" : "");
    }
}

static int draw(struct drawing *drawing)
{
    struct scenario_report report;
    rehearse(drawing->options, &report);
    find_title(drawing, &report);
    return report.runs == 0 && report.commands + report.drawings > 0 ? draw_commands(drawing)
                                                                     : draw_runs(drawing, &report);
}

int scenario_draw(const char *who, struct scenario_options options, struct pictures *pictures, uint32_t run,
                  struct scenario_drawn *out)
{
    struct drawing drawing = {.who = who, .options = options, .pictures = pictures, .run = run, .out = out};
    int status = CLI_OK;
    drawing.commands.plots = pictures->diagram_path != NULL;
    drawing.options.tools = scenario_commands_tools(&drawing.commands);
    *out = (struct scenario_drawn){.began = !pictures_wanted(pictures)};
    if (pictures_wanted(pictures))
        status = draw(&drawing);
    else
        scenario_run(&drawing.options, &out->report);
    scenario_commands_free(&drawing.commands);
    return status;
}
