/* The laboratory in a browser. An instance of the module does one of two things (web/lessons/worker.js):
 *
 *     lesson FILE SEED [RULE]...    runs a scenario; an empty SEED leaves it its own
 *     measure|plan|check|sim ...    is a command that a scenario or an exercise's page gives
 *
 * A lesson prints what `lockstep run` prints. It leaves picture.svg, trace-N.html for each run of the picture, and
 * report.json in the folder /results. */
#include <string.h>

#include "lab/cli/cli.h"
#include "lab/cli/scenario_draw.h"
#include "lab/cli/sim_program.h"
#include "tools/words.h"
#include "trace/trace_store.h"

static bool write_report(const struct scenario_drawn *drawn)
{
    FILE *out = fopen("/results/report.json", "w");
    if (out == NULL)
        return false;
    fprintf(out, "{\"verdict\":%d,\"expectations\":%u,\"sentence\":", (int)drawn->report.verdict,
            drawn->report.expectations);
    trace_write_json(out, span_string(drawn->report.sentence));
    fputs(",\"headings\":[", out);
    for (uint32_t i = 0; drawn->report.runs > 0 && i < drawn->run_count; i++) {
        fputs(i > 0 ? "," : "", out);
        trace_write_json(out, span_string(drawn->headings[i]));
    }
    fputs("]}", out);
    return fclose(out) == 0;
}

static int run_lesson(const char *path, const char *seed_text, char *const *rules)
{
    static struct pictures pictures = {.diagram_path = "/results/picture.svg", .pages_stem = "/results/trace"};
    static struct scenario_drawn drawn;
    uint64_t seed;
    bool seeded = seed_text[0] != '\0';
    if (seeded && !words_whole(seed_text, 0, UINT64_MAX, &seed)) {
        fputs("The seed must be a whole number below 2^64.\n", stderr);
        return CLI_USAGE;
    }
    struct scenario_options options = {
        .path = path, .breaks = (const char *const *)rules, .seed = seeded ? &seed : NULL, .out = stdout};
    int status = scenario_draw("run", options, &pictures, 0, &drawn);
    return drawn.began && !write_report(&drawn) ? CLI_FAILED : status;
}

int main(int argc, char **argv)
{
    static const struct subcommand *const commands[] = {&cli_measure, &cli_plan, &cli_check, &cli_sim};
    if (argc >= 4 && strcmp(argv[1], "lesson") == 0)
        return run_lesson(argv[2], argv[3], argv + 4);
    if (argc >= 2 && strcmp(argv[1], "sim") == 0 && sim_runs_program(argc - 1, argv + 1))
        return subcommand_run(&cli_sim_program, argc - 1, argv + 1);
    for (size_t i = 0; argc >= 2 && i < sizeof commands / sizeof commands[0]; i++)
        if (strcmp(argv[1], commands[i]->name) == 0)
            return subcommand_run(commands[i], argc - 1, argv + 1);
    return CLI_USAGE;
}
