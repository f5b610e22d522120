/* Runs the checks, several at a time, and stops those that pass a limit (grade.h). */
#define _GNU_SOURCE /* memmem */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/time.h"
#include "lab/cli/cli.h"
#include "lab/cli/grade/grade.h"
#include "tools/words.h"

enum { MEASURE_MS = 100, PATIENCE = 3, WHY_SIZE_MAX = 400 };

struct job {
    struct grade_sandbox sandbox;
    const char *workplace;
    struct grade_submission *submission;
    uint32_t check;
    int64_t began_ns;
};

static int64_t now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

/* ---- what a check has printed ---- */

static bool next_line(struct span *rest, struct span *line)
{
    if (rest->size == 0)
        return false;
    const uint8_t *end = memchr(rest->data, '\n', rest->size);
    *line = span_of(rest->data, end != nullptr ? (size_t)(end - rest->data) : rest->size);
    (void)span_take(rest, line->size + (end != nullptr));
    return true;
}

static void show_printed(FILE *out, const struct grade_sandbox *sandbox)
{
    if (sandbox->printed_bytes > sandbox->printed.size)
        fputs("  (only the end of its output is kept)\n", out);
    for (struct span rest = buffer_span(&sandbox->printed), line; next_line(&rest, &line);)
        fprintf(out, "  %s\n", grade_escaped(line));
}

/* The first line that has the most telling of these words, or else the last. A submission can print such a line too,
 * but that changes only the explanation of its failure. */
static const char *telling_line(const struct grade_sandbox *sandbox)
{
    static const char *const signs[] = {"wrong: ", "DISAGREES: ", "seed ", " error: "};
    enum { SIGNS = sizeof signs / sizeof signs[0], ANYWHERE = SIGNS - 1 };
    struct span best = {};
    size_t best_sign = SIGNS;
    for (struct span rest = buffer_span(&sandbox->printed), line; next_line(&rest, &line);) {
        while (line.size > 0 && line.data[0] == ' ')
            (void)span_take(&line, 1);
        size_t sign = 0;
        for (; sign < SIGNS; sign++) {
            const void *at = memmem(line.data, line.size, signs[sign], strlen(signs[sign]));
            if (at != nullptr && (at == line.data || sign == ANYWHERE))
                break;
        }
        if (line.size > 0 && (sign < best_sign || best_sign == SIGNS))
            best = line, best_sign = sign;
    }
    return grade_escaped(span_of(best.data, best.size < WHY_SIZE_MAX ? best.size : WHY_SIZE_MAX));
}

static const char *explain(const struct grade_sandbox *sandbox)
{
    if (sandbox->status == 0)
        return "the submission ended the check before it was over";
    if (sandbox->status > 128)
        return grade_text("the check was ended by a signal: %s", strsignal(sandbox->status - 128));
    return sandbox->printed.size > 0 ? telling_line(sandbox) : grade_text("exit status %d", sandbox->status);
}

/* ---- a sandbox that fails is nobody's mistake ---- */

static bool cannot_start(int error)
{
    fprintf(stderr, "lockstep grade: cannot start bwrap: %s. Submissions are never run without a sandbox.%s\n",
            strerror(error), error == ENOENT ? " Install it: apt install bubblewrap" : "");
    return false;
}

static bool cannot_confine(const struct grade_sandbox *sandbox)
{
    fputs("lockstep grade: bubblewrap has made no sandbox, and submissions are never run without one. It said:\n",
          stderr);
    show_printed(stderr, sandbox);
    fputs("It needs version 0.8 or later, and the right to make namespaces. Check that the sysctls\n"
          "kernel.unprivileged_userns_clone and user.max_user_namespaces are not 0, and on Ubuntu that AppArmor has a\n"
          "profile for bwrap. Most containers lack that right, so grade outside, or in a virtual machine.\n",
          stderr);
    return false;
}

/* ---- one job ---- */

static const char *repeat_command(const struct grading *grading, const struct job *job)
{
    return grade_text("%s --only=%s --check=%s", grading->command, grade_quoted(job->submission->entry),
                      grade_quoted(grading->checks.list.at[job->check].name));
}

static bool start(const struct grading *grading, struct job *job, uint32_t place)
{
    const struct grade_check *check = &grading->checks.list.at[job->check];
    const char *file = job->submission->files.at[0].name;
    const char *why = grade_workplace_fill(job->workplace, &grading->checks, job->submission);
    if (why != nullptr) {
        fprintf(stderr, "lockstep grade: %s\n", grade_escaped(span_string(why)));
        return false;
    }
    grade_words words = {};
    for (uint32_t i = 0; i < check->words.count; i++)
        *grade_push(&words) = check->words.at[i] != nullptr ? check->words.at[i] : grade_text("./%s", file);
    /* A protocol in C runs within the laboratory anyway, and addr2line finds the line of its crash through /proc. */
    int error = grade_sandbox_start(&job->sandbox, &grading->walls, job->workplace, &words, place,
                                    words_end_with(file, ".c"));
    job->began_ns = now_ns();
    return error == 0 || cannot_start(error);
}

/* `limit` is NULL, or says why the check is stopped. */
static bool finish(const struct grading *grading, struct job *job, const char *limit)
{
    struct grade_sandbox *sandbox = &job->sandbox;
    grade_sandbox_end(sandbox);
    grade_workplace_remove(job->workplace);
    if (!sandbox->began && limit == nullptr)
        return cannot_confine(sandbox);
    struct grade_result *result = &job->submission->results[job->check];
    *result = sandbox->passed ? (struct grade_result){.outcome = GRADE_PASSED}
                              : (struct grade_result){GRADE_FAILED, limit != nullptr ? limit : explain(sandbox),
                                                      repeat_command(grading, job)};
    if (grading->shows_output) {
        show_printed(stdout, sandbox);
        printf("%s: %s: %s%s\n", job->submission->student, grading->checks.list.at[job->check].name,
               sandbox->passed ? "passed" : "failed: ", sandbox->passed ? "" : result->why);
    }
    return true;
}

static const char *passed_limit(const struct grading *grading, const struct job *job, const struct grade_usage *usage)
{
    double seconds = (double)grading->time_ns / NS_PER_S;
    if (usage->processes > GRADE_PROCESSES_MAX)
        return grade_text("stopped: it had more than %d processes", GRADE_PROCESSES_MAX);
    if (usage->resident_bytes > grading->memory_bytes)
        return grade_text("stopped: it used more than %g MiB of memory (--memory)",
                          (double)grading->memory_bytes / (1 << 20));
    if (usage->processor_ns > grading->time_ns)
        return grade_text("stopped: it used more than %g s of processor time (--time)", seconds);
    if (now_ns() - job->began_ns > PATIENCE * grading->time_ns)
        return grade_text("stopped: it was not over after %g s, which is %d times --time", PATIENCE * seconds,
                          PATIENCE);
    return nullptr;
}

/* ---- all of them ---- */

struct pool {
    const struct grading *grading;
    struct job jobs[GRADE_JOBS_MAX];
    uint32_t next, total; /* of all pairs of a submission and a check */
    uint32_t running, done, reported;
    int64_t measured_ns;
    bool sound;
};

static void fill(struct pool *pool)
{
    const struct grading *grading = pool->grading;
    uint32_t checks = grading->checks.list.count;
    for (uint32_t place = 0; place < grading->jobs && pool->sound; place++) {
        struct job *job = &pool->jobs[place];
        while (pool->next < pool->total && grading->class.at[pool->next / checks].files.count == 0)
            pool->next++, pool->done++;
        if (job->sandbox.pid != 0 || pool->next == pool->total)
            continue;
        job->submission = &grading->class.at[pool->next / checks];
        job->check = pool->next++ % checks;
        pool->sound = start(grading, job, place);
        pool->running += pool->sound;
    }
}

static void attend(struct pool *pool)
{
    const struct grading *grading = pool->grading;
    struct pollfd outputs[GRADE_JOBS_MAX];
    struct grade_usage usages[GRADE_JOBS_MAX];
    for (uint32_t i = 0; i < grading->jobs; i++) {
        const struct grade_sandbox *sandbox = &pool->jobs[i].sandbox;
        outputs[i] = (struct pollfd){.fd = sandbox->pid != 0 ? sandbox->output : -1, .events = POLLIN};
        usages[i] = (struct grade_usage){.root = sandbox->pid};
    }
    (void)poll(outputs, grading->jobs, MEASURE_MS);
    if (now_ns() - pool->measured_ns >= MEASURE_MS * NS_PER_MS) {
        grade_usage_measure(usages, grading->jobs);
        pool->measured_ns = now_ns();
    }
    for (uint32_t i = 0; i < grading->jobs && pool->sound; i++) {
        struct job *job = &pool->jobs[i];
        if (job->sandbox.pid == 0)
            continue;
        bool over = outputs[i].revents != 0 && !grade_sandbox_read(&job->sandbox);
        const char *limit = over ? nullptr : passed_limit(grading, job, &usages[i]);
        if (job->sandbox.printed_bytes > (uint64_t)GRADE_OUTPUT_MIB_MAX << 20)
            limit = grade_text("stopped: it printed more than %d MiB", GRADE_OUTPUT_MIB_MAX);
        if (!over && limit == nullptr)
            continue;
        pool->sound = finish(grading, job, limit);
        pool->running--, pool->done++;
    }
}

static void print_marks(const struct grading *grading, uint32_t place)
{
    const struct grade_checks *checks = &grading->checks;
    const struct grade_submission *submission = &grading->class.at[place];
    printf("[%u/%u] %s: %.10g of %.10g", place + 1, grading->class.count, submission->student,
           grade_points(checks, submission), grade_points(checks, nullptr));
    for (uint32_t i = 0, failures = 0; i < checks->list.count; i++)
        if (submission->results[i].outcome == GRADE_FAILED)
            printf("%s %s", failures++ == 0 ? "; fails" : ",", checks->list.at[i].name);
    printf("%s%s\n", submission->remarks[0] != '\0' ? "; " : "", submission->remarks);
}

/* Students appear in their order. A terminal also gets a count, which the next line overwrites. */
static void report(struct pool *pool, bool counts)
{
    const struct grading *grading = pool->grading;
    while (pool->reported < grading->class.count && grade_is_done(&grading->checks, &grading->class.at[pool->reported]))
        print_marks(grading, pool->reported++);
    (void)fflush(stdout);
    if (counts && pool->running > 0)
        fprintf(stderr, "%u of %u checks done\r", pool->done, pool->total);
}

bool grade_run(const struct grading *grading, const char *scratch, const volatile sig_atomic_t *stop)
{
    static struct pool pool;
    bool counts = isatty(STDERR_FILENO) && !grading->shows_output;
    pool = (struct pool){.grading = grading, .total = grading->class.count * grading->checks.list.count, .sound = true};
    for (uint32_t i = 0; i < grading->jobs; i++)
        pool.jobs[i].workplace = grade_text("%s/%u", scratch, i);
    do {
        fill(&pool);
        report(&pool, counts);
        if (pool.running > 0)
            attend(&pool);
        if (counts)
            fputs("\033[K", stderr);
    } while ((pool.running > 0 || pool.next < pool.total) && pool.sound && !*stop);
    for (uint32_t i = 0; i < grading->jobs; i++)
        if (pool.jobs[i].sandbox.pid != 0)
            grade_sandbox_end(&pool.jobs[i].sandbox);
    report(&pool, false);
    return pool.sound;
}
