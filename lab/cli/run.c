/* lockstep run: runs scenarios, and says what they expected and what was seen. */
#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/cli/picture_options.h"
#include "lab/cli/scenario_draw.h"
#include "lab/cli/scenario_folder.h"
#include "lab/own/own.h"
#include "tools/words.h"
#include "lab/scenario/scenario.h"

enum { FILES_MAX = 1024, BREAKS_MAX = 16, PATH_SIZE = SCENARIO_PATH_SIZE };

struct arguments {
    const char *files[FILES_MAX];
    int file_count;
    bool all, quiet;
    uint32_t run; /* that pictures show, from 1 */
    uint64_t seed;
    bool seed_given;
    char break_names[BREAKS_MAX][80];
    const char *breaks[BREAKS_MAX + 1]; /* into break_names */
    int break_count;
    struct pictures pictures;
};

/* ---- where scenarios are ---- */

static bool is_another_file(const char *path, const char *than)
{
    struct stat a, b;
    return stat(path, &a) == 0 && stat(than, &b) == 0 && (a.st_dev != b.st_dev || a.st_ino != b.st_ino);
}

/* A name without a folder that is no file here may be one of ours, or else lack its ending. */
static const char *find_file(const char *name)
{
    char folder[PATH_SIZE], here[PATH_SIZE], ours[2 * PATH_SIZE] = "";
    if (strchr(name, '/') != NULL || access(name, F_OK) == 0)
        return name;
    snprintf(here, sizeof here, "%s%s", name, words_end_with(name, ".lua") ? "" : ".lua");
    if (scenario_folder(folder))
        snprintf(ours, sizeof ours, "%s/%s", folder, here);
    if (is_another_file(here, ours))
        fprintf(stderr, "lockstep run: %s is the scenario that came with the program; for the file here, name %s\n",
                name, here);
    const char *path = access(ours, F_OK) == 0 ? strdup(ours) : access(here, F_OK) == 0 ? strdup(here) : NULL;
    return path != NULL ? path : name;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void add_all(struct arguments *arguments)
{
    char folder[PATH_SIZE];
    DIR *directory = scenario_folder(folder) ? opendir(folder) : NULL;
    if (directory == NULL)
        subcommand_refuse(&cli_run,
                          "the folder of scenarios is neither beside the program nor in ../share/lockstep of it; "
                          "name the files instead");
    for (struct dirent *entry; (entry = readdir(directory)) != NULL && arguments->file_count < FILES_MAX;) {
        size_t length = strlen(entry->d_name);
        if (length <= 4 || strcmp(entry->d_name + length - 4, ".lua") != 0)
            continue;
        char *path = malloc(strlen(folder) + length + 2);
        if (path == NULL)
            break;
        sprintf(path, "%s/%s", folder, entry->d_name);
        arguments->files[arguments->file_count++] = path;
    }
    closedir(directory);
    qsort(arguments->files, (size_t)arguments->file_count, sizeof arguments->files[0], by_name);
}

/* ---- options ---- */

static const char *take_breaks(void *field, const struct option *option, const char *value)
{
    struct arguments *arguments = field;
    (void)option;
    while (*value != '\0') {
        if (arguments->break_count == BREAKS_MAX)
            return "fewer rules";
        char *name = arguments->break_names[arguments->break_count];
        words_next(&value, name, sizeof arguments->break_names[0]);
        arguments->breaks[arguments->break_count++] = name;
    }
    return NULL;
}

static const char *take_seed(void *field, const struct option *option, const char *value)
{
    struct arguments *arguments = field;
    (void)option;
    arguments->seed_given = words_whole(value, 0, UINT64_MAX, &arguments->seed);
    return arguments->seed_given ? NULL : "a number";
}

static void read_arguments(struct arguments *arguments, int argc, char **argv)
{
    int count = subcommand_read(&cli_run, arguments, argc, argv);
    if (count > FILES_MAX)
        subcommand_refuse(&cli_run, "at most %d files at a time; one too many is '%s'", FILES_MAX, argv[1 + FILES_MAX]);
    for (int i = 0; i < count; i++)
        arguments->files[arguments->file_count++] = find_file(argv[1 + i]);
    if (count == 1 && words_end_with(argv[1], OWN_LUA_ENDING))
        subcommand_refuse(&cli_run, "%s is a protocol, which `lockstep sim` takes; its scenario is %.*s.lua", argv[1],
                          (int)(strlen(argv[1]) - strlen(OWN_LUA_ENDING)), argv[1]);
    if (arguments->all && count > 0)
        subcommand_refuse(&cli_run, "--all runs every scenario; it goes without '%s'", argv[1]);
    if (arguments->all)
        add_all(arguments);
    if (arguments->file_count == 0)
        subcommand_refuse(&cli_run, "a file is missing; --all runs every scenario");
    if (pictures_wanted(&arguments->pictures) && arguments->file_count != 1)
        subcommand_refuse(&cli_run, "a picture shows one scenario, not several: '%s'", arguments->files[1]);
    const char *outputs[] = {PICTURE_PATHS(arguments->pictures)};
    subcommand_spare_files(&cli_run, arguments->files[0], outputs, sizeof outputs / sizeof outputs[0]);
}

/* ---- running ---- */

static int run_one(struct arguments *arguments, const char *path)
{
    struct scenario_options options = {.path = path,
                                       .breaks = arguments->breaks,
                                       .seed = arguments->seed_given ? &arguments->seed : NULL,
                                       .out = arguments->quiet ? NULL : stdout};
    struct scenario_drawn drawn;
    int status = scenario_draw("run", options, &arguments->pictures, arguments->run, &drawn);
    if (!drawn.began)
        return status;
    const struct scenario_report report = drawn.report;
    if (arguments->quiet)
        printf("%s: %s%s%s\n", path,
               report.verdict == SCENARIO_AGREES ? "agrees" : report.verdict == SCENARIO_ERROR ? "error" : "DISAGREES",
               report.sentence[0] != '\0' ? ": " : "", report.sentence);
    fflush(stdout);
    if (report.verdict == SCENARIO_ERROR) {
        bool name = strchr(path, '/') == NULL && access(path, F_OK) != 0;
        fprintf(stderr, "lockstep run: %s%s\n", report.sentence,
                name ? "; nor did a scenario of that name come with the program: `lockstep lessons` lists them" : "");
    }
    return (int)report.verdict > status ? (int)report.verdict : status;
}

static int run(int argc, char **argv)
{
    static struct arguments arguments;
    int worst = CLI_OK, agreed = 0;
    read_arguments(&arguments, argc, argv);
    for (int i = 0; i < arguments.file_count; i++) {
        int status = run_one(&arguments, arguments.files[i]);
        agreed += status == CLI_OK;
        worst = status > worst ? status : worst;
    }
    if (arguments.file_count > 1)
        printf("%d scenarios, %d agree\n", arguments.file_count, agreed);
    return worst;
}

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"all", 0, OPTION_ON, NULL, AT(all), .help = "run every scenario that came with the program"},
    {"break", 0, OPTION_OWN, "LIST", 0, 0, .take = take_breaks,
     .help = "rules to switch off in addition to the script's own, to see that the scenario then fails"},
    {"seed", 0, OPTION_OWN, "S", 0, 0, .take = take_seed,
     .help = "the seed for what the script leaves to chance, in place of its own"},
    {"quiet", 0, OPTION_ON, NULL, AT(quiet), .help = "print one line for each scenario"},
    {"run", 0, OPTION_NUMBER, "N", AT(run), 1, 1000,
     .help = "which run the pictures show, if a script sets up several groups (default: the one that goes wrong; a "
             "diagram shows several)"},
    PICTURE_OPTIONS("run", struct arguments, pictures),
    {0}};

const struct subcommand cli_run = {
    "run",
    NULL,
    run,
    .argument = "FILE...",
    .options = options,
    .about =
        "Runs scenarios: Lua scripts that set up a group in the simulated world, say what fails and when, and state\n"
        "what must be seen. FILE may be the name of one that came with the program, such as raft-figure-8. The exit\n"
        "status is 0 if what was seen agrees with what was expected, 1 if not, 2 if a script makes no sense."};
