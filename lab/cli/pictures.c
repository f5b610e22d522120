/* Options of traces and pictures, and the files that they name. */
#include "lab/cli/pictures.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <strings.h>

#include "base/address_space.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "host/real/private.h"
#include "lab/cli/cli.h"
#include "tools/words.h"
#include "lab/trace/trace_shiviz.h"
#include "trace/trace_store.h"

/* Address space only: pages are taken as the trace grows. */
#define PICTURES_HEAP_BYTES HEAP_GIB(32)

/* ---- options ---- */

/* Seconds with up to nine decimals, exactly. */
static bool parse_seconds(const char *text, int64_t *out)
{
    int64_t whole = 0, part = 0, unit = NS_PER_S;
    const char *at = text;
    for (; *at >= '0' && *at <= '9' && at - text < 9; at++)
        whole = 10 * whole + (*at - '0');
    bool digits = at != text;
    if (*at == '.')
        for (at++; *at >= '0' && *at <= '9' && unit > 1; at++) {
            unit /= 10;
            part += (*at - '0') * unit;
            digits = true;
        }
    if (*at == 's')
        at++;
    *out = whole * NS_PER_S + part;
    return digits && *at == '\0';
}

int pictures_window(const char *who, struct pictures *pictures, const char *name, const char *value)
{
    int64_t ns;
    if (!parse_seconds(value, &ns)) {
        fprintf(stderr, "lockstep %s: %s takes seconds such as 1.25, not '%s'\n", who, name, value);
        return CLI_USAGE;
    }
    if (!pictures->diagram.window)
        pictures->diagram.to_ns = INT64_MAX;
    pictures->diagram.window = true;
    *(strcmp(name, "--from") == 0 ? &pictures->diagram.from_ns : &pictures->diagram.to_ns) = ns;
    if (pictures->diagram.from_ns > pictures->diagram.to_ns) {
        fprintf(stderr, "lockstep %s: --from is later than --to, so the diagram would be empty\n", who);
        return CLI_USAGE;
    }
    return CLI_OK;
}

bool pictures_wanted(const struct pictures *pictures)
{
    return pictures->trace_path != NULL || pictures->diagram_path != NULL || pictures->html_path != NULL ||
           pictures->shiviz_path != NULL;
}

/* ---- files ---- */

static int cannot_write(const char *who, const char *path)
{
    fprintf(stderr, "lockstep %s: cannot write %s: %s\n", who, path, strerror(errno));
    return CLI_FAILED;
}

static int no_memory(const char *who, const char *path)
{
    fprintf(stderr, "lockstep %s: no memory to make %s; a shorter run or --from and --to take less\n", who, path);
    return CLI_FAILED;
}

/* The file is made now, so that a long run does not end in an error that was there from the start. */
static int try_file(const char *who, const char *path)
{
    FILE *out = path == NULL ? NULL : private_create(path);
    if (path != NULL && (out == NULL || fclose(out) != 0))
        return cannot_write(who, path);
    return CLI_OK;
}

void pictures_warn_of_ending(const char *who, const char *path)
{
    const char *dot = path != NULL ? strrchr(path, '.') : NULL;
    if (dot != NULL && strchr(dot, '/') == NULL && strcasecmp(dot, ".svg") != 0)
        fprintf(stderr, "lockstep %s: warning: --diagram writes only SVG, so %s holds SVG; end its name in .svg\n", who,
                path);
}

enum form { FORM_STORED, FORM_TEXT, FORM_SVG, FORM_HTML, FORM_SHIVIZ, FORM_PAGE };

/* OK, no memory, or not written: 0, 1, 2, as the enums of the three writers count. */
static int write_form(enum form form, const struct pictures *pictures, const struct trace *trace, FILE *out)
{
    switch (form) {
    case FORM_STORED:
        return trace_write(trace, out) ? 0 : 2;
    case FORM_TEXT:
        return trace_write_text(trace, out) ? 0 : 2;
    case FORM_SVG:
        return (int)(pictures->run_count == 0 ? diagram_write_svg(trace, &pictures->diagram, out)
                                              : diagram_write_runs((const struct trace *const *)pictures->runs,
                                                                   pictures->run_count, &pictures->diagram, out));
    case FORM_HTML:
        return (int)diagram_write_html(trace, out);
    case FORM_PAGE:
        return (int)diagram_write_page(trace, out);
    case FORM_SHIVIZ:
        return (int)trace_write_shiviz(trace, out);
    }
    return 2;
}

static int write_file(const char *who, const struct pictures *pictures, const struct trace *trace, const char *path,
                      enum form form)
{
    if (path == NULL)
        return CLI_OK;
    FILE *out = private_create(path);
    if (out == NULL)
        return cannot_write(who, path);
    int result = write_form(form, pictures, trace, out);
    bool closed = fclose(out) == 0;
    if (result == 1)
        return no_memory(who, path);
    return result == 0 && closed ? CLI_OK : cannot_write(who, path);
}

/* ---- before and after the run ---- */

static bool wants_items(const struct pictures *pictures)
{
    return pictures->diagram_path != NULL || pictures->html_path != NULL || pictures->shiviz_path != NULL ||
           pictures->is_filled_by_items ||
           (pictures->trace_path != NULL && words_end_with(pictures->trace_path, ".jsonl"));
}

static int begin_text(const char *who, struct pictures *pictures)
{
    pictures->text = (struct trace_text){.heap = pictures->heap};
    if (pictures->trace_path == NULL || pictures->is_filled_by_items || words_end_with(pictures->trace_path, ".jsonl"))
        return CLI_OK;
    pictures->text.out = private_create(pictures->trace_path);
    return pictures->text.out != NULL ? CLI_OK : cannot_write(who, pictures->trace_path);
}

int pictures_begin(const char *who, struct pictures *pictures, const char *title, const char *protocol,
                   struct world_tracer *tracer)
{
    *tracer = (struct world_tracer){0};
    if (!pictures_wanted(pictures))
        return CLI_OK;
    if (try_file(who, pictures->trace_path) != CLI_OK || try_file(who, pictures->diagram_path) != CLI_OK ||
        try_file(who, pictures->html_path) != CLI_OK || try_file(who, pictures->shiviz_path) != CLI_OK)
        return CLI_FAILED;
    pictures->heap = heap_create_system(address_space_share(PICTURES_HEAP_BYTES, 12));
    if (pictures->heap == NULL)
        return no_memory(who, "the trace");
    trace_init(&pictures->trace, pictures->heap);
    trace_set_title(&pictures->trace, title, protocol);
    if (begin_text(who, pictures) != CLI_OK)
        return CLI_FAILED;
    if (wants_items(pictures))
        pictures->tracers[0] = trace_tracer(&pictures->trace);
    if (pictures->text.out != NULL)
        pictures->tracers[1] = trace_text_tracer(&pictures->text);
    *tracer = trace_tracer_both(pictures->tracers);
    return CLI_OK;
}

struct world_tracer pictures_add_run(struct pictures *pictures, bool main)
{
    struct trace *trace = main ? &pictures->trace : &pictures->others[pictures->run_count];
    pictures->runs[pictures->run_count++] = trace;
    if (!main) {
        trace_init(trace, pictures->heap);
        trace->title = trace_string(trace, trace_text(&pictures->trace, pictures->trace.title));
    }
    return trace_tracer(trace);
}

static int end_text(const char *who, struct pictures *pictures)
{
    if (pictures->text.out == NULL)
        return CLI_OK;
    bool good = !ferror(pictures->text.out);
    good = fclose(pictures->text.out) == 0 && good;
    pictures->text.out = NULL;
    return good ? CLI_OK : cannot_write(who, pictures->trace_path);
}

int pictures_draw(const char *who, const struct pictures *pictures, struct trace *trace)
{
    bool stored = pictures->trace_path != NULL && words_end_with(pictures->trace_path, ".jsonl");
    bool streamed = !stored && pictures->tracers[1].event != NULL; /* the text was written as the run went */
    if (trace->cut)
        fprintf(stderr, "lockstep %s: the run was too long to keep whole: the trace ends after %u items\n", who,
                trace->item_count);
    if (!trace->finished && !trace_finish(trace))
        return no_memory(who, "the trace");
    for (uint32_t i = 0; i < pictures->run_count; i++)
        if (!pictures->runs[i]->finished && !trace_finish(pictures->runs[i]))
            return no_memory(who, "the trace");
    pictures_warn_of_ending(who, pictures->diagram_path);
    int worst = CLI_OK;
    const char *trace_path = streamed ? NULL : pictures->trace_path;
    if (write_file(who, pictures, trace, trace_path, stored ? FORM_STORED : FORM_TEXT) != CLI_OK ||
        write_file(who, pictures, trace, pictures->diagram_path, FORM_SVG) != CLI_OK ||
        write_file(who, pictures, trace, pictures->html_path, FORM_HTML) != CLI_OK ||
        write_file(who, pictures, trace, pictures->shiviz_path, FORM_SHIVIZ) != CLI_OK)
        worst = CLI_FAILED;
    for (uint32_t i = 0; pictures->pages_stem != NULL && worst == CLI_OK && i < pictures->run_count; i++) {
        char path[PATH_MAX + 32];
        snprintf(path, sizeof path, "%s-%u.html", pictures->pages_stem, i + 1);
        worst = write_file(who, pictures, pictures->runs[i], path, FORM_PAGE);
    }
    return worst;
}

int pictures_end(const char *who, struct pictures *pictures)
{
    if (pictures->heap == NULL)
        return CLI_OK;
    int status = end_text(who, pictures);
    if (status == CLI_OK && wants_items(pictures))
        status = pictures_draw(who, pictures, &pictures->trace);
    heap_destroy_system(pictures->heap);
    pictures->heap = NULL;
    return status;
}
