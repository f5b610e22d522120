/* lockstep plan depends: how available a component is that depends on others. */
#include "lab/plan/plan_depends.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "lab/cli/cli.h"
#include "lab/plan/plan_duration.h"
#include "lab/plan/plan_model.h"
#include "tools/subcommand.h"

enum { LINE_SIZE = 4096, LINES_MAX = 10000 };

struct wish {
    bool json;
};

/* NULL, or why that line of the file cannot be read as one. A comment would hide all that follows a lone CR. */
static const char *form_fault(const char *line, bool whole)
{
    const char *cr = strchr(line, '\r');
    if (!whole && strlen(line) < LINE_SIZE - 1)
        return "the file has zero bytes, as UTF-16 does; save it as UTF-8";
    return cr != NULL && cr[strspn(cr, "\r\n")] != '\0' ? "lines must end in LF or CRLF" : NULL;
}

static bool read_system(FILE *in, const char *path, struct plan_system *system)
{
    char line[LINE_SIZE], why[200];
    for (unsigned number = 1; fgets(line, sizeof line, in) != NULL; number++) {
        bool whole = strchr(line, '\n') != NULL || feof(in);
        const char *fault = form_fault(line, whole);
        char *text = line + utf8_mark_size(span_string(line));
        snprintf(why, sizeof why, "the file must be text of at most %d lines of %d bytes", LINES_MAX, LINE_SIZE - 2);
        if (fault != NULL || !whole || number > LINES_MAX || !plan_system_read(system, text, why, sizeof why)) {
            fprintf(stderr, "lockstep plan depends: %s:%u: %s\n", path, number, fault != NULL ? fault : why);
            return false;
        }
    }
    if (ferror(in))
        snprintf(why, sizeof why, "%s", strerror(errno));
    else if (plan_system_solve(system, why, sizeof why))
        return true;
    fprintf(stderr, "lockstep plan depends: %s: %s\n", path, why);
    return false;
}

static void print_text(const struct plan_system *system)
{
    const struct plan_component *first = system->components, *end = first + system->count;
    int width = (int)strlen("COMPONENT"), critical = 0;
    for (const struct plan_component *at = first; at < end; at++)
        width = (int)strlen(at->name) > width ? (int)strlen(at->name) : width;
    printf("%-*s  %12s  %18s  %12s\n", width, "COMPONENT", "BY ITSELF", "WITH WHAT IT NEEDS", "DOWN A YEAR");
    for (const struct plan_component *at = first; at < end; at++) {
        char time[PLAN_DURATION_SIZE] = "never";
        if (at->down > 0)
            plan_duration_print(time, at->down * PLAN_YEAR_S);
        printf("%-*s  %10.6f %%  %16.6f %%  %12s\n", width, at->name, 100 * (1 - at->down_own), 100 * (1 - at->down),
               time);
    }
    printf("\nSingle points of failure of %s:", first->name);
    for (const struct plan_component *at = first; at < end; at++)
        if (at->is_critical)
            printf("%s %s", critical++ > 0 ? "," : "", at->name);
    puts(critical > 0 ? "" : " none");
}

static int print_json(const struct plan_system *system)
{
    json_t *all = json_array();
    int failed = all == NULL;
    for (const struct plan_component *at = system->components; at < system->components + system->count && !failed; at++)
        failed = json_array_append_new(all, json_pack("{s:s,s:f,s:f,s:f,s:b}", "name", at->name, "own_availability",
                                                      1 - at->down_own, "availability", 1 - at->down, "down_s_a_year",
                                                      at->down * PLAN_YEAR_S, "single_point", at->is_critical));
    if (failed) {
        fputs("lockstep plan depends: there is no memory for the result\n", stderr);
    } else {
        json_dumpf(all, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(15));
        putchar('\n');
    }
    json_decref(all);
    return failed ? CLI_FAILED : CLI_OK;
}

static int run(int argc, char **argv)
{
    struct plan_system system = {0};
    struct wish wish = {0};
    if (subcommand_read(&cli_plan_depends, &wish, argc, argv) != 1)
        subcommand_refuse(&cli_plan_depends, "it takes one FILE, or - for the standard input");
    FILE *in = strcmp(argv[1], "-") == 0 ? stdin : fopen(argv[1], "r");
    if (in == NULL) {
        fprintf(stderr, "lockstep plan depends: cannot read %s: %s\n", argv[1], strerror(errno));
        return CLI_USAGE;
    }
    bool good = read_system(in, argv[1], &system);
    if (in != stdin)
        fclose(in);
    if (!good)
        return CLI_USAGE;
    if (wish.json)
        return print_json(&system);
    print_text(&system);
    return CLI_OK;
}

static const struct option options[] = {
    {"json", 0, OPTION_ON, NULL, OPTION_AT(struct wish, json), .help = "print the result as JSON"}, {0}};

const struct subcommand cli_plan_depends = {
    "plan depends",
    NULL,
    run,
    "FILE",
    .options = options,
    .about =
        "Says how available each component of a system is, given those that it needs, and which of them can stop the\n"
        "first one alone. FILE, or - for the standard input, has a line for each component. It gives the component's\n"
        "own availability, or its MTTF and MTTR, and what it needs:\n"
        "\n"
        "  shop   99.99%  needs store power\n"
        "  store          needs 1 of disk1 disk2\n"
        "  disk1  4y 1d   needs power\n"
        "  disk2  4y 1d   needs power\n"
        "  power  99.9%"};
