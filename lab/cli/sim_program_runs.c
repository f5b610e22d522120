/* The runs of lockstep sim --bin (sim_program.h).
 *
 * In real time each run is reported as it goes. In virtual time runs are quiet, and only the one that matters is made
 * again with logs and pictures: the first that is wrong, or else the last. That run and the first are compared with a
 * repetition, so no verdict rests on a program that is not deterministic. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/heap_system.h"
#include "base/panic.h"
#include "base/time.h"
#include "host/real/private.h"
#include "lab/cli/cli.h"
#include "lab/cli/scenario_folder.h"
#include "lab/cli/sim_program.h"
#include "tools/words.h"

enum { RAFT_SEEDS = 100, PROGRESS_S = 5, WORD_SIZE = 4 * 4096 };

static volatile sig_atomic_t interrupted;

static void on_interrupt(int)
{
    interrupted = 1;
}

static int cannot_write(const char *path)
{
    fprintf(stderr, "lockstep sim: cannot write %s: %s\n", path, strerror(errno));
    return CLI_FAILED;
}

/* ---- the command that repeats a run ---- */

/* 2 if the word is one of those options and its value follows, 1 if it has its value, else 0. */
static int words_of_choice(const char *word)
{
    static const char *const names[] = {"--seed", "--seeds", "--test-count", "--shrink", "--scenario",
                                        "--diagram", "--html",  "--trace",      "--shiviz", "--history"};
    for (size_t at = 0; at < sizeof names / sizeof names[0]; at++)
        if (strlen(names[at]) == strcspn(word, "=") && strncmp(word, names[at], strlen(names[at])) == 0)
            return strchr(word, '=') != NULL ? 1 : 2;
    return 0;
}

void sim_program_remember(struct program_arguments *arguments, int argc, char **argv)
{
    static char *texts[2], quoted[WORD_SIZE];
    size_t sizes[2];
    FILE *parts[] = {open_memstream(&texts[0], &sizes[0]), open_memstream(&texts[1], &sizes[1])};
    invariant(parts[0] != NULL && parts[1] != NULL, "PROGRAM there is memory for a command");
    fputs("lockstep sim", parts[0]);
    for (int at = 1, part = 0; at < argc; at++) {
        part |= strcmp(argv[at], "--") == 0;
        if (part == 0 && words_of_choice(argv[at]) > 0)
            at += words_of_choice(argv[at]) - 1;
        else
            fprintf(parts[part], " %s", words_for_shell(argv[at], quoted, sizeof quoted));
    }
    for (int part = 0; part < 2; part++) {
        (void)fclose(parts[part]);
        arguments->command[part] = texts[part];
    }
}

/* ---- one run, or those of one scenario ---- */

static struct program_result run_plainly(const struct program_options *options, const char *script)
{
    return script != NULL ? program_script(options, script) : program_run(options);
}

static struct program_result run_quietly(struct program_options options, const char *script)
{
    options.shows_logs = options.shows_sent = options.shows_received = false;
    return run_plainly(&options, script);
}

/* With all that the options ask to see. A file that cannot be written leaves it undecided. */
static struct program_result run_shown(const struct program_arguments *arguments, struct program_options options,
                                       const char *script)
{
    static struct pictures pictures;
    struct program_result result = {PROGRAM_UNDECIDED, .report = NULL};
    pictures = arguments->pictures;
    pictures.is_filled_by_items = true;
    pictures.diagram.hide = pictures.diagram.hide != NULL ? pictures.diagram.hide : PROGRAM_REPETITION;
    if (arguments->history_path != NULL && (options.history = private_create(arguments->history_path)) == NULL) {
        (void)cannot_write(arguments->history_path);
        return result;
    }
    bool is_written = pictures_begin("sim", &pictures, "", "program", &(struct world_tracer){0}) == CLI_OK;
    options.trace = pictures_wanted(&pictures) ? &pictures.trace : NULL;
    if (is_written)
        result = run_plainly(&options, script);
    is_written &= pictures_end("sim", &pictures) == CLI_OK;
    if (options.history != NULL && (ferror(options.history) | fclose(options.history)) != 0)
        is_written = cannot_write(arguments->history_path) == CLI_OK;
    result.verdict = result.verdict == PROGRAM_OK && !is_written ? PROGRAM_UNDECIDED : result.verdict;
    return result;
}

/* Makes it twice. The second is the result, and is wrong if they part. */
static struct program_result run_twice(const struct program_arguments *arguments, struct program_options options,
                                       const char *script, bool shows)
{
    struct program_transcript transcript = {.text.heap = heap_create_system(HEAP_GIB(1))};
    options.transcript = transcript.text.heap != NULL ? &transcript : NULL;
    struct program_result result = run_quietly(options, script);
    if (result.verdict != PROGRAM_INTERRUPTED) {
        program_result_free(&result);
        transcript.is_compared = true;
        result = shows ? run_shown(arguments, options, script) : run_quietly(options, script);
    }
    if (transcript.text.heap != NULL)
        heap_destroy_system(transcript.text.heap);
    return result;
}

static int report(struct program_result *result)
{
    if (result->report != NULL)
        fputs(result->report, stdout);
    (void)fflush(stdout);
    program_result_free(result);
    return (int)result->verdict;
}

/* ---- real time ---- */

static int run_in_real_time(const struct program_arguments *arguments)
{
    struct program_options options = arguments->program;
    int status = CLI_OK;
    if (options.seed == 0)
        options.seed = 1 + ((uint64_t)time(NULL) * 1000003 + (uint64_t)getpid()) % 999999;
    for (uint32_t done = 0; status == CLI_OK && (done == 0 || done < arguments->test_count); done++, options.seed++) {
        struct program_result result = run_shown(arguments, options, arguments->scenario_path);
        programs_end();
        if (result.verdict == PROGRAM_HAS_KIT)
            program_result_free(&result);
        status = report(&result);
    }
    if (status == PROGRAM_WRONG && arguments->shrink_path != NULL)
        fputs("lockstep sim: nothing is shrunk, since only a program with a kit repeats its runs\n", stderr);
    return status;
}

/* ---- virtual time ---- */

static bool wants_to_see(const struct program_arguments *arguments)
{
    const struct program_options *options = &arguments->program;
    return pictures_wanted(&arguments->pictures) || arguments->history_path != NULL || options->shows_logs ||
           options->shows_sent || options->shows_received;
}

/* A run that was wrong and then is not has parted from itself where no transcript was kept. */
static int show_wrong(const struct program_arguments *arguments, const struct program_options *options,
                      const char *script, struct program_result *wrong)
{
    if (wrong->verdict != PROGRAM_WRONG || wrong->is_final || (script != NULL && !wants_to_see(arguments)))
        return report(wrong);
    struct program_result again = run_twice(arguments, *options, script, true);
    if (again.verdict == PROGRAM_OK) {
        puts("The program is not deterministic: this run went right when it was repeated.");
        program_result_free(&again);
        return report(wrong);
    }
    program_result_free(wrong);
    return report(&again);
}

static int run_scenario(const struct program_arguments *arguments, const char *script, bool is_all)
{
    struct program_options options = arguments->program;
    options.seed = is_all && options.seed != 0 ? options.seed : 1;
    struct program_result result = is_all ? run_shown(arguments, options, script) : run_quietly(options, script);
    if (result.verdict == PROGRAM_OK && (!is_all || result.run_count > 1)) {
        printf(is_all ? "all %u runs of the scenario are right\nok\n" : "all %u situations are right\n",
               result.run_count);
        program_result_free(&result);
    }
    return is_all ? report(&result) : show_wrong(arguments, &options, script, &result);
}

static int run_situations(const struct program_arguments *arguments)
{
    char folder[SCENARIO_PATH_SIZE], path[SCENARIO_PATH_SIZE + 64];
    if (arguments->program.workload != PROGRAM_RAFT)
        return CLI_OK;
    snprintf(path, sizeof path, "%s/../exercises/raft/situations.lua", scenario_folder(folder) ? folder : ".");
    char *plain = realpath(path, NULL);
    int status = run_scenario(arguments, plain != NULL ? plain : path, false);
    free(plain);
    return status;
}

static int shrink(const struct program_arguments *arguments, const struct program_options *options,
                  struct program_result *wrong)
{
    char quoted[WORD_SIZE];
    const char *path = arguments->shrink_path;
    FILE *out = private_create(path);
    if (out == NULL)
        return cannot_write(path);
    bool is_shrunk = program_shrink(wrong, out);
    if ((ferror(out) | fclose(out)) != 0)
        return cannot_write(path);
    if (!is_shrunk) {
        (void)unlink(path);
        puts("This run cannot be shrunk, since no single event is wrong in it.");
        return show_wrong(arguments, options, NULL, wrong);
    }
    printf("seed %llu is wrong, and has been shrunk to a scenario. This runs it:\n  %s --scenario %s%s\n",
           (unsigned long long)options->seed, arguments->command[0], words_for_shell(path, quoted, sizeof quoted),
           arguments->command[1]);
    struct program_result result = run_shown(arguments, *options, path);
    if (result.verdict != PROGRAM_WRONG) {
        program_result_free(&result);
        return show_wrong(arguments, options, NULL, wrong);
    }
    program_result_free(wrong);
    return report(&result);
}

static int run_seeds(const struct program_arguments *arguments, uint32_t count, struct program_result *last)
{
    struct program_options options = arguments->program;
    uint64_t first = options.seed != 0 ? options.seed : 1;
    int64_t passed_ns = 0;
    time_t told = time(NULL);
    for (options.seed = first; options.seed < first + count; options.seed++) {
        bool shows = options.seed == first + count - 1;
        program_result_free(last);
        *last = options.seed == first ? run_twice(arguments, options, NULL, shows)
                : shows               ? run_shown(arguments, options, NULL)
                                      : run_quietly(options, NULL);
        passed_ns += last->passed_ns;
        if (last->verdict == PROGRAM_WRONG && arguments->shrink_path != NULL && !last->is_final)
            return shrink(arguments, &options, last);
        if (last->verdict == PROGRAM_WRONG && count > 1)
            printf(
                "seed %llu is wrong. This repeats it, and with --shrink FILE.lua makes it short:\n  %s --seed %llu%s\n",
                (unsigned long long)options.seed, arguments->command[0], (unsigned long long)options.seed,
                arguments->command[1]);
        if (last->verdict != PROGRAM_OK)
            return count == 1 ? report(last) : show_wrong(arguments, &options, NULL, last);
        if (count > 1 && time(NULL) >= told + PROGRESS_S) {
            fprintf(stderr, "%llu of %u seeds\n", (unsigned long long)(options.seed - first + 1), count);
            told = time(NULL);
        }
    }
    if (count > 1) {
        program_result_free(last);
        printf("the seeds %llu..%llu are right, in %.0f s of virtual time\n", (unsigned long long)first,
               (unsigned long long)(first + count - 1), (double)passed_ns / NS_PER_S);
    }
    return CLI_OK;
}

/* The term project is never right by its seeds alone. One seed that is asked for comes first, to be repeated. */
static int run_in_virtual_time(const struct program_arguments *arguments)
{
    if (arguments->scenario_path != NULL)
        return run_scenario(arguments, arguments->scenario_path, true);
    uint32_t count = arguments->test_count != 0 ? arguments->test_count
                     : arguments->program.seed == 0 && arguments->program.workload == PROGRAM_RAFT ? RAFT_SEEDS
                                                                                                   : 1;
    struct program_result last = {0};
    int status = count > 1 ? run_situations(arguments) : CLI_OK;
    if (status == CLI_OK)
        status = run_seeds(arguments, count, &last);
    if (status == CLI_OK && count == 1)
        status = run_situations(arguments);
    if (status == CLI_OK)
        fputs(last.report != NULL ? last.report : "ok\n", stdout);
    program_result_free(&last);
    return status;
}

int sim_program_run(struct program_arguments *arguments)
{
    const struct sigaction action = {.sa_handler = on_interrupt};
    for (const int *each = (const int[]){SIGINT, SIGTERM, SIGHUP, 0}; *each != 0; each++)
        (void)sigaction(*each, &action, NULL);
    arguments->program.stop = &interrupted;
    int status = program_is_lua(arguments->path) ? PROGRAM_HAS_KIT : run_in_real_time(arguments);
    arguments->program.is_virtual = true;
    if (status == PROGRAM_HAS_KIT)
        status = run_in_virtual_time(arguments);
    programs_end();
    return status;
}
