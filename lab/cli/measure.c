/* lockstep measure: figures of protocols with up to thousands of members, beside theory. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/measure/measure.h"
#include "lab/media/wav.h"

struct arguments {
    struct measure_options options;
    const char *plot, *wav;
    struct wav sound;
};

static void list_measurements(void)
{
    puts("\nWHAT is one of:");
    for (const struct measurement *const *at = measurements; *at != NULL; at++)
        printf("  %-12s %s\n", (*at)->name, (*at)->summary);
}

static const struct measurement *named(const char *name)
{
    for (const struct measurement *const *at = measurements; *at != NULL; at++)
        if (strcmp((*at)->name, name) == 0)
            return *at;
    subcommand_refuse(&cli_measure, "there is no measurement '%s'; `lockstep measure --help` lists them", name);
}

static int cannot_write(const char *path)
{
    fprintf(stderr, "lockstep measure: cannot write the plot to %s: %s\n", path, strerror(errno));
    return CLI_FAILED;
}

/* An existing file keeps its contents unless a plot is drawn. */
static FILE *plot_open(const char *path, bool *is_new)
{
    struct stat status;
    *is_new = lstat(path, &status) != 0;
    int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    return file >= 0 ? fdopen(file, "w") : NULL;
}

/* A new file is removed again if nothing was drawn. */
static bool plot_close(FILE *plot, const char *path, bool is_new)
{
    bool written = fflush(plot) == 0 && !ferror(plot);
    long size = ftell(plot); /* not positive for a pipe or /dev/null */
    written = written && (size <= 0 || ftruncate(fileno(plot), size) == 0);
    if (is_new && size == 0)
        (void)unlink(path);
    return fclose(plot) == 0 && written;
}

/* What `stream` alone takes. Bad input ends the process before anything is written. */
static void prepare_sound(struct arguments *arguments, const struct measurement *measurement)
{
    const char *folder = arguments->options.folder;
    char why[256];
    struct stat status;
    if ((arguments->wav != NULL || folder != NULL) && strcmp(measurement->name, "stream") != 0)
        subcommand_refuse(&cli_measure, "--wav and --output are only for `lockstep measure stream`");
    if (arguments->wav != NULL && !wav_read(arguments->wav, &arguments->sound, why, sizeof why))
        subcommand_refuse(&cli_measure, "%s %s", arguments->wav, why);
    arguments->options.sound = arguments->wav != NULL ? &arguments->sound : NULL;
    if (folder == NULL || (stat(folder, &status) == 0 && S_ISDIR(status.st_mode)) || mkdir(folder, 0777) == 0)
        return;
    subcommand_refuse(&cli_measure, "cannot make the folder %s: %s; choose another --output", folder, strerror(errno));
}

static void check_example(const struct measure_options *options, const char *name)
{
    bool playout = strcmp(name, "playout") == 0;
    if ((options->word != NULL || options->flip.count > 0) && strcmp(name, "secded") != 0)
        subcommand_refuse(&cli_measure, "--word and --flip are only for `lockstep measure secded`");
    if ((options->delays.count > 0 || options->buffer_ms != MEASURE_BUFFER_MS) && !playout)
        subcommand_refuse(&cli_measure, "--delays and --buffer are only for `lockstep measure playout`");
    if (options->lose.count > 0 && !playout && strcmp(name, "raid") != 0)
        subcommand_refuse(&cli_measure, "--lose is only for `lockstep measure raid` and `lockstep measure playout`");
}

static const char *take_list(void *field, const struct option *option, const char *value)
{
    static const char expected[] = "up to 32 whole numbers between commas, such as 2,5";
    struct measure_list *list = field;
    (void)option;
    list->count = 0;
    do {
        size_t digits = strspn(value, "0123456789");
        if (digits == 0 || digits > 9 || list->count == MEASURE_LIST_MAX)
            return expected;
        list->values[list->count++] = (uint32_t)strtoul(value, NULL, 10);
        value += digits;
    } while (*value++ == ',');
    return value[-1] == '\0' ? NULL : expected;
}

static int measure(int argc, char **argv)
{
    struct arguments arguments = {.options = {.seed = 1,
                                              .buffer_ms = MEASURE_BUFFER_MS,
                                              .tables = stdout,
                                              .progress = isatty(STDERR_FILENO) ? stderr : NULL}};
    if (subcommand_read(&cli_measure, &arguments, argc, argv) != 1)
        subcommand_refuse(&cli_measure, "name one measurement; `lockstep measure --help` lists them");
    const struct measurement *measurement = named(argv[1]);
    subcommand_spare_files(&cli_measure, arguments.wav, &arguments.plot, 1);
    check_example(&arguments.options, measurement->name);
    prepare_sound(&arguments, measurement);
    arguments.options.quick |= arguments.options.brief;
    bool is_new = false;
    if (arguments.plot != NULL && (arguments.options.plot = plot_open(arguments.plot, &is_new)) == NULL)
        return cannot_write(arguments.plot);
    const char *wrong = measurement->run(&arguments.options);
    free(arguments.sound.bytes);
    measure_progress(&arguments.options, "%s", "");
    if (wrong != NULL)
        fprintf(stderr, "lockstep measure: %s\n", wrong);
    if (arguments.plot != NULL && !plot_close(arguments.options.plot, arguments.plot, is_new))
        return cannot_write(arguments.plot);
    return wrong != NULL ? CLI_FAILED : CLI_OK;
}

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"quick", 0, OPTION_ON, NULL, AT(options.quick),
     .help = "measure only small groups, which takes seconds instead of minutes"},
    {"brief", 0, OPTION_ON, NULL, AT(options.brief),
     .help = "like --quick, and print only a few rows for detectors, overlays and commit-model"},
    {"seed", 0, OPTION_NUMBER, "S", AT(options.seed), 0, UINT64_MAX,
     .help = "the seed; the same one gives the same figures"},
    {"markdown", 0, OPTION_ON, NULL, AT(options.markdown), .help = "print the tables in Markdown, as in the manual"},
    {"plot", 0, OPTION_TEXT, "FILE", AT(plot), 1, .help = "also draw the figures, as SVG"},
    {"wav", 0, OPTION_TEXT, "FILE", AT(wav), 1, .help = "for `stream`, the sound to send instead of a tone"},
    {"output", 0, OPTION_TEXT, "DIR", AT(options.folder), 1,
     .help = "for `stream`, a directory that gets the sound that arrives, and a plot for each remedy"},
    {"word", 0, OPTION_TEXT, "BITS", AT(options.word), 1, .help = "for `secded`, the data to encode, such as 1011"},
    {"flip", 0, OPTION_OWN, "LIST", AT(options.flip), .take = take_list,
     .help = "for `secded`, the bits of the word that flip one after the other, such as 5,3,6"},
    {"lose", 0, OPTION_OWN, "LIST", AT(options.lose), .take = take_list,
     .help = "the disks that `raid` loses, or the packets that `playout` loses, such as 2,5"},
    {"delays", 0, OPTION_OWN, "LIST", AT(options.delays), .take = take_list,
     .help = "for `playout`, how many milliseconds each packet takes, such as 4,6,19"},
    {"buffer", 0, OPTION_NUMBER, "MS", AT(options.buffer_ms), 0, 1000,
     .help = "for `playout`, how many milliseconds after its sending a packet is played"},
    {0}};

const struct subcommand cli_measure = {
    "measure",
    NULL,
    measure,
    .argument = "WHAT",
    .options = options,
    .more = list_measurements,
    .about = "Runs protocols in virtual time over a simulated network, and prints what it counted beside what theory\n"
             "says. The exit status is 1 when they are too far apart."};
