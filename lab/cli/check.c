/* lockstep check: is a recorded history right?
 *
 * Reads each file whole, finds out what it holds, has it checked and prints one line. lib/check/history/read_history.h
 * describes the formats, lib/check/check.c says who checks what, docs/laboratory/check.md is the manual. */
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/address_space.h"
#include "base/buffer.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "host/real/private.h"
#include "lib/check/check.h"
#include "lib/check/history/read_history.h"
#include "lab/cli/check_input.h"
#include "lab/cli/check_promise.h"
#include "lab/cli/cli.h"

enum {
    LIST_SIZE = 2048,
    WHY_SIZE = 512,
};

struct check_options {
    const char *model, *level, *witness, *initial;
    struct read_options reading;
    struct verdict_bounds bounds;
    size_t memory_mib; /* 0: no bound */
    bool figures, independent;
    const char *promise; /* NULL: a history is checked */
};

static void print_models(void)
{
    char list[LIST_SIZE];
    check_list(list, sizeof list);
    puts("\nModels and their levels:\n");
    for (char *line = strtok(list, "\n"); line != NULL; line = strtok(NULL, "\n"))
        printf("  %s\n", line);
    puts("\nPromises:\n");
    check_promise_help(stdout);
    puts("\n"
         "Exit status: 0 all are ok, 1 some are illegal, 2 none is, but some are unknown or no history.\n"
         "docs/laboratory/check.md describes formats, models and verdicts.");
}

/* ---- one file ---- */

struct seconds {
    double reading, checking;
};

static bool file_load(const char *name, const struct read_options *options, struct record *record, char *why)
{
    struct read_problem problem;
    struct buffer text;
    buffer_init(&text, record->heap);
    bool good = check_input_read(name, &text, why, WHY_SIZE);
    if (good && !read_history(record, buffer_span(&text), options, &problem)) {
        snprintf(why, WHY_SIZE, "it is no history: line %" PRIu64 ": %s", problem.line, problem.why);
        good = false;
    }
    buffer_free(&text);
    return good;
}

/* Writes the verdict's operations. */
static bool witness_write(const char *path, const struct record *record, const struct verdict *verdict)
{
    char text[1024];
    FILE *file = private_create(path);
    if (file == NULL) {
        fprintf(stderr, "lockstep check: %s cannot be written: %s\n", path, strerror(errno));
        return false;
    }
    uint32_t part = 1;
    for (uint32_t at = 0; at < verdict->operation_count; at++) {
        uint32_t id = verdict->operations[at];
        for (; part < verdict->part_count && verdict->parts[part] <= at; part++)
            fputc('\n', file);
        record_print_operation(record, id, text, sizeof text);
        fprintf(file, "%" PRIu32 "\t%s\n", record->operations[id].line, text);
    }
    bool good = ferror(file) == 0;
    good = fclose(file) == 0 && good;
    if (!good)
        fprintf(stderr, "lockstep check: %s cannot be written: %s\n", path, strerror(errno));
    return good;
}

static double clock_seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static bool record_check(const char *name, const struct check_options *options, struct record *record,
                         struct verdict *verdict, struct seconds *seconds)
{
    struct check_choice choice;
    bool examined;
    double began = clock_seconds();
    bool good = file_load(name, &options->reading, record, verdict->reason);
    seconds->reading = clock_seconds() - began;
    if (!good || !check_find(options->model, options->level, record, &choice, verdict->reason, sizeof verdict->reason))
        return true;
    if (options->initial != NULL &&
        !check_begin_with(&choice, record, options->initial, verdict->reason, sizeof verdict->reason))
        return true;
    began = clock_seconds();
    check_run(&choice, record, &options->bounds, record->heap, verdict, &examined);
    seconds->checking = clock_seconds() - began;
    return options->witness == NULL || witness_write(options->witness, record, verdict);
}

/* Checks one file and prints its line; returns 0, 1 or 2 as the exit status. */
static int check_file(const char *name, const struct check_options *options)
{
    size_t wanted = options->memory_mib > 0 ? options->memory_mib << 20 : CHECK_MEMORY_USUAL;
    struct heap *heap = heap_create_system(address_space_share(wanted, 90));
    struct record *record = heap == NULL ? NULL : record_create(heap);
    struct verdict verdict = {.kind = VERDICT_UNKNOWN};
    struct seconds seconds = {0};
    bool good = true;
    if (record == NULL)
        snprintf(verdict.reason, sizeof verdict.reason, "there is not enough memory");
    else
        good = record_check(name, options, record, &verdict, &seconds);
    if (verdict.kind == VERDICT_OK && record->operation_count == 0)
        snprintf(verdict.reason, sizeof verdict.reason, "(it holds no operations)");
    printf(verdict.reason[0] != '\0' ? "%s: %s %s\n" : "%s: %s\n", name, verdict_name(verdict.kind), verdict.reason);
    fflush(stdout); /* the next file may take long */
    if (options->figures && record != NULL)
        printf("%s: operations=%" PRIu32 " read_s=%.3f check_s=%.3f work=%" PRIu64 " memory_mib=%zu\n", name,
               record->operation_count, seconds.reading, seconds.checking, verdict.work, heap_extent(heap) >> 20);
    heap_destroy_system(heap);
    if (!good)
        return CLI_USAGE;
    return verdict.kind == VERDICT_OK ? CLI_OK : verdict.kind == VERDICT_ILLEGAL ? CLI_FAILED : CLI_USAGE;
}

/* ---- options ---- */

static const char *take_format(void *field, const struct option *option, const char *value)
{
    (void)option;
    return read_format_find(value, field) ? NULL : "jsonl, json or edn";
}

/* In a device or a pipe, one witness follows the other. */
static bool is_stream(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && !S_ISREG(status.st_mode);
}

static int check(int argc, char **argv)
{
    char why[LIST_SIZE];
    struct check_choice choice;
    struct check_options options = {.model = "kv", .bounds = {.work_max = CHECK_WORK_USUAL}};
    int count = subcommand_read(&cli_check, &options, argc, argv);
    if (options.promise == NULL && !check_find(options.model, options.level, NULL, &choice, why, sizeof why))
        subcommand_refuse(&cli_check, "%s", why);
    if (count == 0)
        subcommand_refuse(&cli_check, "name at least one file");
    if (options.witness != NULL && (count > 1 || options.promise != NULL) && !is_stream(options.witness))
        subcommand_refuse(&cli_check, "--witness is of one history, so it goes with neither more files nor --promise");
    subcommand_spare_files(&cli_check, strcmp(argv[1], "-") == 0 ? NULL : argv[1], &options.witness, 1);
    if (options.witness != NULL && options.promise != NULL)
        fputs("lockstep check: a promise has no witness, so none is written\n", stderr);
    if (options.independent)
        options.reading.keys = READ_KEYS_IN_VALUES;
    if (options.promise != NULL)
        return check_promise_files(options.promise, count, argv + 1);
    bool illegal = false, unknown = false;
    for (int at = 1; at <= count; at++) {
        int status = check_file(argv[at], &options);
        illegal = illegal || status == CLI_FAILED;
        unknown = unknown || status == CLI_USAGE;
    }
    return illegal ? CLI_FAILED : unknown ? CLI_USAGE : CLI_OK;
}

#define AT(field) OPTION_AT(struct check_options, field)

static const struct option table[] = {
    {"model", 0, OPTION_TEXT, "MODEL", AT(model), 1, .help = "the kind of object that the operations act on"},
    {"consistency", 0, OPTION_TEXT, "LEVEL", AT(level), 1,
     .help = "the level to check (default: the model's first; strict-serializable for a kv history with transactions)"},
    {"initial", 0, OPTION_TEXT, "VALUE", AT(initial),
     .help = "what registers and keys hold before anything is written, as JSON or EDN, such as 0 or '\"\"' (default: "
             "nil)"},
    {"format", 0, OPTION_OWN, "jsonl|json|edn", AT(reading.format), .take = take_format,
     .help = "the format of the files (default: guessed)"},
    {"independent", 0, OPTION_ON, NULL, AT(independent),
     .help = "take each value as [key value], as in Jepsen's independent tests (default: guessed)"},
    {"time", 0, OPTION_SECONDS, "SECONDS", AT(bounds.time_ns_max), NS_PER_S, 1000000000 * NS_PER_S,
     .help = "the processor time after which a check gives up (default: no limit)"},
    {"memory", 0, OPTION_NUMBER, "MIB", AT(memory_mib), 1, HEAP_REGION_SIZE_MAX >> 20,
     .help = "the memory beyond which a check gives up (default: 65536)"},
    {"work", 0, OPTION_NUMBER, "N", AT(bounds.work_max), 1, UINT64_MAX,
     .help = "the number of search steps in one object after which a check gives up"},
    {"witness", 0, OPTION_TEXT, "FILE", AT(witness), 1,
     .help = "write the order that explains a legal history, or the operations that make a history illegal; each line "
             "has one operation and its line number in the history"},
    {"figures", 0, OPTION_ON, NULL, AT(figures),
     .help = "also print the number of operations, and the seconds spent reading and checking"},
    {"promise", 0, OPTION_TEXT, "NAME", AT(promise), 1,
     .help = "check this property, or `all`, on files that hold observations of a protocol's members"},
    {0}};

const struct subcommand cli_check = {
    "check",
    NULL,
    check,
    .argument = "FILE...",
    .options = table,
    .more = print_models,
    .about = "Checks recorded histories and prints one line for each file: FILE: ok, FILE: illegal REASON,\n"
             "or FILE: unknown REASON. - is the standard input."};
