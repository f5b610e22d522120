/* lockstep grade: its options, and what comes before and after the checks (grade.h). */
#define _GNU_SOURCE /* sched_getaffinity */
#include "lab/cli/grade/grade.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/time.h"
#include "lab/cli/cli.h"
#include "tools/words.h"

struct arguments {
    struct grading grading;
    const char *checks_path, *exercise, *marks_path, *only, *check;
    const char *repeated; /* the options that can change a result */
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    interrupted = number;
}

/* ---- before ---- */

/* NULL: see errno. */
static const char *whole_path(const char *path)
{
    char whole[PATH_MAX];
    return realpath(path, whole) != nullptr ? grade_text("%s", whole) : nullptr;
}

static const char *folder_of(const char *path)
{
    return whole_path(dirname(grade_text("%s", path)));
}

static void read_checks(struct arguments *arguments, const char *folder)
{
    struct grading *grading = &arguments->grading;
    const char *path = arguments->checks_path;
    if ((path == nullptr) == (arguments->exercise == nullptr))
        subcommand_refuse(&cli_grade, "it takes either --checks FILE or --exercise NAME");
    if (path != nullptr)
        grade_checks_read(&grading->checks, path);
    else
        grade_checks_of_exercise(&grading->checks, arguments->exercise);
    if (path != nullptr)
        *grade_push(&grading->walls.hidden) = folder_of(path);
    const char *source = path != nullptr ? grade_text("%s/%s", folder_of(path), basename(grade_text("%s", path)))
                                         : arguments->exercise;
    grading->command = grade_text("lockstep grade %s --%s %s%s", grade_quoted(folder),
                                  path != nullptr ? "checks" : "exercise", grade_quoted(source), arguments->repeated);
}

static void narrow(struct arguments *arguments)
{
    grade_class *class = &arguments->grading.class;
    struct grade_checks *checks = &arguments->grading.checks;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < class->count; i++)
        if (arguments->only == nullptr || strcmp(class->at[i].entry, arguments->only) == 0 ||
            strcmp(class->at[i].student, arguments->only) == 0)
            class->at[kept++] = class->at[i];
    if ((class->count = kept) == 0)
        subcommand_refuse(&cli_grade, "there is no submission '%s'; --only takes a student's name as the marks have it",
                          arguments->only);
    kept = 0;
    for (uint32_t i = 0; i < checks->list.count; i++)
        if (arguments->check == nullptr || strcmp(checks->list.at[i].name, arguments->check) == 0)
            checks->list.at[kept++] = checks->list.at[i];
    if ((checks->list.count = kept) == 0)
        subcommand_refuse(&cli_grade, "the list has no check '%s'", arguments->check);
}

static void read_arguments(struct arguments *arguments, int argc, char **argv)
{
    struct grading *grading = &arguments->grading;
    if (subcommand_read(&cli_grade, arguments, argc, argv) != 1)
        subcommand_refuse(&cli_grade, "it takes one folder, which holds a file or a folder for each student");
    const char *folder = whole_path(argv[1]);
    if (folder != nullptr)
        read_checks(arguments, folder);
    if (folder == nullptr || !grade_submissions_find(&grading->class, folder, &grading->checks, arguments->checks_path))
        subcommand_refuse(&cli_grade, "cannot read the folder %s: %s", argv[1], strerror(errno));
    if (grading->class.count == 0)
        subcommand_refuse(&cli_grade, "%s has no submission; put a file or a folder for each student there", argv[1]);
    *grade_push(&grading->walls.hidden) = folder;
    narrow(arguments);
    cpu_set_t cores;
    if (grading->jobs == 0)
        grading->jobs = sched_getaffinity(0, sizeof cores, &cores) == 0 ? (uint32_t)CPU_COUNT(&cores) : 1;
    grading->jobs = grading->jobs < GRADE_JOBS_MAX ? grading->jobs : GRADE_JOBS_MAX;
    grading->shows_output = arguments->only != nullptr;
    if (arguments->marks_path == nullptr && arguments->only == nullptr && arguments->check == nullptr)
        arguments->marks_path = "marks.csv";
}

/* Grading takes a while, so whether its result can be written is tried before. */
static void try_marks(struct arguments *arguments)
{
    const char *path = arguments->marks_path;
    subcommand_spare_files(&cli_grade, arguments->checks_path, &path, 1);
    bool there = access(path, F_OK) == 0;
    FILE *out = fopen(path, "ae");
    if (out == nullptr)
        subcommand_refuse(&cli_grade, "cannot write %s: %s; --csv names another file", path, strerror(errno));
    fclose(out);
    const char *whole = whole_path(path);
    if (whole != nullptr)
        *grade_push(&arguments->grading.walls.hidden) = folder_of(whole);
    if (!there)
        (void)remove(path);
}

/* ---- after ---- */

static bool write_marks(const struct grading *grading, const char *path)
{
    FILE *out = fopen(path, "we");
    if (out != nullptr)
        grade_marks_write(out, &grading->checks, &grading->class);
    if (out == nullptr || (ferror(out) | fclose(out)) != 0) {
        fprintf(stderr, "lockstep grade: cannot write %s: %s\n", path, strerror(errno));
        return false;
    }
    return true;
}

/* A slip in the list, or a missing compiler, looks like a class that has failed. */
static void point_at_hopeless_checks(const struct grading *grading)
{
    for (uint32_t check = 0; check < grading->checks.list.count; check++) {
        const struct grade_result *failure = nullptr;
        bool passed = false;
        for (uint32_t i = 0; i < grading->class.count; i++) {
            const struct grade_result *result = &grading->class.at[i].results[check];
            passed |= result->outcome == GRADE_PASSED;
            failure = failure == nullptr && result->outcome == GRADE_FAILED ? result : failure;
        }
        if (!passed && failure != nullptr)
            printf("nobody passes %s, so try it on your own solution. The first failure: %s\n  repeat: %s\n",
                   grading->checks.list.at[check].name, failure->why, failure->repeat);
    }
}

static bool passes_all(const struct grading *grading, const struct grade_submission *submission)
{
    for (uint32_t i = 0; i < grading->checks.list.count; i++)
        if (submission->results[i].outcome != GRADE_PASSED)
            return false;
    return true;
}

/* Marks that are not whole never take the place of earlier ones. */
static int conclude(const struct arguments *arguments, bool sound)
{
    const struct grading *grading = &arguments->grading;
    const char *path = arguments->marks_path;
    uint32_t done = 0, perfect = 0, unchecked = 0, count = grading->class.count;
    for (const struct grade_submission *at = grading->class.at; at < grading->class.at + count; at++) {
        done += grade_is_done(&grading->checks, at);
        perfect += passes_all(grading, at);
        unchecked += at->files.count == 0;
    }
    if (done < count) {
        path = path != nullptr && done > unchecked ? grade_text("%s.partial.csv", path) : nullptr;
        if (path != nullptr && write_marks(grading, path))
            printf("stopped after %u of %u submissions, whose marks are in %s\n", done, count, path);
        else if (sound)
            puts("stopped; no marks were written");
        return sound ? 128 + interrupted : CLI_FAILED;
    }
    if (path != nullptr && !write_marks(grading, path))
        return CLI_FAILED;
    if (arguments->only != nullptr)
        return perfect == count ? CLI_OK : CLI_FAILED;
    point_at_hopeless_checks(grading);
    printf("%u submissions: %u pass all checks, %u fail some, %u could not be checked%s%s\n", count, perfect,
           count - perfect - unchecked, unchecked, path != nullptr ? "; the marks are in " : "",
           path != nullptr ? path : "");
    return CLI_OK;
}

static int grade(int argc, char **argv)
{
    static struct arguments arguments = {.grading = {.time_ns = 300 * NS_PER_S, .memory_bytes = UINT64_C(2) << 30},
                                         .repeated = ""};
    read_arguments(&arguments, argc, argv);
    if (arguments.marks_path != nullptr)
        try_marks(&arguments);
    static const int endings[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++)
        if (signal(endings[i], on_interrupt) == SIG_IGN && endings[i] == SIGHUP) /* under nohup */
            (void)signal(SIGHUP, SIG_IGN);
    const char *base = getenv("TMPDIR");
    char *scratch = grade_text("%s/lockstep-grade-XXXXXX", base != nullptr && base[0] != '\0' ? base : "/tmp");
    if (mkdtemp(scratch) == nullptr) {
        fprintf(stderr, "lockstep grade: cannot make %s: %s; set TMPDIR to another folder\n", scratch, strerror(errno));
        return CLI_FAILED;
    }
    *grade_push(&arguments.grading.walls.hidden) = whole_path(scratch);
    bool sound = grade_run(&arguments.grading, scratch, &interrupted);
    grade_workplace_remove(scratch);
    return conclude(&arguments, sound);
}

/* ---- options ---- */

static const char *take_shown(void *field, const struct option *, const char *value)
{
    const char *whole = whole_path(value);
    if (whole == nullptr || strcmp(whole, "/") == 0)
        return "a folder that exists, other than /";
    *grade_push((grade_words *)field) = whole;
    return nullptr;
}

static void note_option(void *into, const struct option *option, const char *value)
{
    struct arguments *arguments = into;
    if (option->take == take_shown && whole_path(value) != nullptr)
        value = whole_path(value);
    if (option->take == take_shown || option->kind == OPTION_SECONDS || option->kind == OPTION_BYTES)
        arguments->repeated = grade_text("%s --%s %s", arguments->repeated, option->name, grade_quoted(value));
}

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"checks", 0, OPTION_TEXT, "FILE", AT(checks_path), 1, .help = "the list of checks"},
    {"exercise", 0, OPTION_TEXT, "NAME", AT(exercise), 1,
     .help = "in place of a list: one point for the scenario of that exercise and one for random runs, or with `raft` "
             "one for each stage"},
    {"csv", 0, OPTION_TEXT, "FILE", AT(marks_path), 1,
     .help = "where to write the marks (default: marks.csv, but nowhere with --only or --check)"},
    {"jobs", 0, OPTION_NUMBER, "N", AT(grading.jobs), 1, GRADE_JOBS_MAX,
     .help = "how many checks run at once (default: one for each core)"},
    {"time", 0, OPTION_SECONDS, "TIME", AT(grading.time_ns), 100 * NS_PER_MS, 24 * 3600 * NS_PER_S,
     .help = "the processor time of all processes of one check; one that waits is stopped after three times as long"},
    {"memory", 0, OPTION_BYTES, "SIZE", AT(grading.memory_bytes), 16 << 20, UINT64_C(1) << 40,
     .help = "the memory of all processes of one check"},
    {"show", 0, OPTION_OWN, "DIR", AT(grading.walls.shown), .take = take_shown,
     .help = "let checks read this folder too, such as that of an interpreter outside /usr and /opt; give the option "
             "once for each folder"},
    {"only", 0, OPTION_TEXT, "STUDENT", AT(only), 1,
     .help = "check only this submission, show the output, and exit with 1 if it fails"},
    {"check", 0, OPTION_TEXT, "NAME", AT(check), 1, .help = "run only this check"},
    {0}};

const struct subcommand cli_grade = {
    "grade",
    nullptr,
    grade,
    .argument = "FOLDER",
    .options = options,
    .seen = note_option,
    .about =
        "Marks a class. FOLDER has a file or a folder for each student. Each check of each submission runs in a\n"
        "sandbox of bubblewrap, which reaches neither other submissions, the marks nor the network. The marks are a\n"
        "CSV, with the reason for each failure and the command that repeats it. A list of checks has such lines:\n"
        "\n"
        "  file paxos.c paxos.protocol.lua               what a student submits: one of these\n"
        "  check scenario 4 run paxos.lua                a name, points, and a command that must succeed\n"
        "  check random 6 sim FILE --seeds 7001..7500    FILE is the student's file\n"
        "  given helper.h                                a further file of yours, from the folder of the list"};
