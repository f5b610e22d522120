/* lockstep diagram: draws a stored trace, or what nodes under --record have written down. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/address_space.h"
#include "base/heap_system.h"
#include "host/real/private.h"
#include "lab/cli/cli.h"
#include "lab/cli/picture_options.h"
#include "lab/cli/recordings.h"
#include "tools/words.h"
#include "trace/trace_store.h"

/* Address space only. */
#define DIAGRAM_HEAP_BYTES ((size_t)32 << 30)

struct arguments {
    const char *trace_path; /* NULL: recordings */
    struct recordings recordings;
    struct pictures pictures;
};

/* -o: the ending says what is wanted. */
static const char *take_out(void *field, const struct option *option, const char *path)
{
    struct pictures *pictures = field;
    (void)option;
    if (words_end_with(path, ".svg"))
        pictures->diagram_path = path;
    else if (words_end_with(path, ".html"))
        pictures->html_path = path;
    else if (words_end_with(path, ".shiviz") || words_end_with(path, ".log"))
        pictures->shiviz_path = path;
    else if (words_end_with(path, ".jsonl"))
        pictures->trace_path = path;
    else
        return "a name that ends in .svg, .html, .shiviz or .jsonl";
    return NULL;
}

static int take_input(struct arguments *arguments, const char *path)
{
    bool recorded = recordings_takes(path);
    if (arguments->trace_path != NULL || (arguments->recordings.count > 0 && !recorded))
        subcommand_refuse(&cli_diagram, "one trace at a time, and this is another one: '%s'", path);
    if (recorded)
        return recordings_add("diagram", &arguments->recordings, path);
    arguments->trace_path = path;
    return CLI_OK;
}

static int parse(struct arguments *arguments, int argc, char **argv)
{
    int count = subcommand_read(&cli_diagram, arguments, argc, argv), status = CLI_OK;
    for (int i = 1; i <= count && status == CLI_OK; i++)
        status = take_input(arguments, argv[i]);
    if (status == CLI_OK && arguments->trace_path == NULL && arguments->recordings.count == 0)
        subcommand_refuse(&cli_diagram, "a trace is missing");
    const char *outputs[] = {PICTURE_PATHS(arguments->pictures)};
    size_t output_count = sizeof outputs / sizeof outputs[0];
    /* A trace is read whole, and stored again as it was. So that output, which is the first, may be the input. */
    size_t stored = outputs[0] != NULL && words_end_with(outputs[0], ".jsonl");
    subcommand_spare_files(&cli_diagram, NULL, outputs, output_count);
    subcommand_spare_files(&cli_diagram, arguments->trace_path, outputs + stored, output_count - stored);
    for (uint32_t i = 0; i < arguments->recordings.count; i++)
        subcommand_spare_files(&cli_diagram, arguments->recordings.list[i].name, outputs, output_count);
    return status;
}

/* Reads the trace; CLI_OK, or CLI_FAILED after a message. */
static int read_trace(struct trace *trace, const char *path)
{
    char why[256] = "";
    FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "r");
    if (in == NULL) {
        fprintf(stderr, "lockstep diagram: cannot read %s: %s\n", path, strerror(errno));
        return CLI_FAILED;
    }
    int error = trace_read(trace, in, why, sizeof why);
    if (in != stdin)
        fclose(in);
    if (error == 0)
        return CLI_OK;
    fprintf(stderr, "lockstep diagram: %s: %s\n", path, why);
    return CLI_FAILED;
}

static int merge_recordings(struct trace *trace, struct heap *heap, const struct recordings *recordings)
{
    char why[400];
    trace_set_title(trace, "recorded", "");
    if (trace_recordings(trace, heap, recordings->list, recordings->count, why, sizeof why) == 0)
        return CLI_OK;
    fprintf(stderr, "lockstep diagram: %s\n", why);
    return CLI_FAILED;
}

static int draw(struct arguments *arguments, struct trace *trace)
{
    if (pictures_wanted(&arguments->pictures))
        return pictures_draw("diagram", &arguments->pictures, trace);
    if (!private_keep(fileno(stdout)) || !trace_finish(trace) ||
        diagram_write_svg(trace, &arguments->pictures.diagram, stdout) != DIAGRAM_OK) {
        fputs("lockstep diagram: cannot write the diagram to the standard output\n", stderr);
        return CLI_FAILED;
    }
    return CLI_OK;
}

static int run(int argc, char **argv)
{
    static struct arguments arguments;
    int status = parse(&arguments, argc, argv);
    if (status != CLI_OK)
        return status;
    struct heap *heap = heap_create_system(address_space_share(DIAGRAM_HEAP_BYTES, 60));
    if (heap == NULL) {
        fputs("lockstep diagram: no memory for the trace\n", stderr);
        return CLI_FAILED;
    }
    struct trace trace;
    trace_init(&trace, heap);
    if (arguments.trace_path != NULL)
        status = read_trace(&trace, arguments.trace_path);
    else
        status = merge_recordings(&trace, heap, &arguments.recordings);
    if (status == CLI_OK)
        status = draw(&arguments, &trace);
    heap_destroy_system(heap);
    return status;
}

static const struct option options[] = {
    {NULL, 'o', OPTION_OWN, "FILE", OPTION_AT(struct arguments, pictures), .take = take_out,
     .help = "the file to write, whose ending chooses the format: .svg for a diagram, .html for a web page, .shiviz "
             "for ShiViz, or .jsonl for a copy of the trace"},
    PICTURE_OPTIONS("diagram", struct arguments, pictures),
    {0}};

const struct subcommand cli_diagram = {
    "diagram",
    NULL,
    run,
    .argument = "FILE...",
    .options = options,
    .about = "Draws a trace that `--trace FILE.jsonl` stored; `-` is the standard input. Without any of the files\n"
             "below, the diagram goes to the standard output as SVG. Or draws recordings: files that nodes started\n"
             "with --record DIR have made, or such directories; several become one diagram, ordered by causality."};
