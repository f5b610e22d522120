/* lockstep grade: runs a lecturer's checks on each submission of a class (docs/laboratory/grading.md).
 *
 *   grade.c         the options, and what comes before and after the checks
 *   jobs.c          keeps several checks running, within their limits
 *   checks.c        reads the lecturer's list
 *   submissions.c   finds each student's files
 *   workplace.c     copies those and the lecturer's into the folder that one check sees
 *   sandbox.c       starts a check under bubblewrap, and learns its result
 *   inside.c        is what runs first in there
 *   usage.c         measures what the processes of a check use
 *   marks.c         writes the CSV
 *   memory.c        keeps lists and texts
 *
 * Everything that a student has made is hostile: names, files, processes and output. */
#ifndef LOCKSTEP_LAB_CLI_GRADE_GRADE_H
#define LOCKSTEP_LAB_CLI_GRADE_GRADE_H

#include <signal.h>
#include <stdio.h>
#include <sys/types.h>

#include "base/array.h"
#include "base/buffer.h"

enum {
    GRADE_SUBMISSION_MIB_MAX = 64, /* of all its files */
    GRADE_FILES_MAX = 2000,
    GRADE_SCRATCH_MIB = 256, /* of /tmp */
    GRADE_OUTPUT_MIB_MAX = 64,
    GRADE_PROCESSES_MAX = 256,
    GRADE_THREADS_MAX = 2048,
    GRADE_JOBS_MAX = 256,
};

/* ---- memory, which lasts until the process ends; its lack ends that too ---- */

struct heap *grade_heap(void);
void *grade_need(void *block);
[[gnu::format(printf, 1, 2)]] char *grade_text(const char *format, ...);
/* The same text, safe for a terminal and valid as UTF-8. */
char *grade_escaped(struct span text);
/* The same text as one word of a shell. */
const char *grade_quoted(const char *text);

#define GRADE_LIST(type)                                                                                               \
    struct {                                                                                                           \
        type *at;                                                                                                      \
        uint32_t count, capacity;                                                                                      \
    }
/* A new element, which is unspecified. */
#define grade_push(list)                                                                                               \
    ((typeof((list)->at))grade_need(array_push(grade_heap(), &(list)->at, &(list)->count, &(list)->capacity)))
typedef GRADE_LIST(const char *) grade_words;

/* ---- the lecturer's list ---- */

struct grade_file {
    const char *source, *name; /* where it is, and its path in the workplace */
};

struct grade_check {
    const char *name;
    double points;
    grade_words words; /* of a command of the laboratory; NULL stands for the submitted file */
};

struct grade_checks {
    grade_words names; /* under which a student may submit */
    GRADE_LIST(struct grade_file) given;
    GRADE_LIST(struct grade_check) list;
};

/* A mistake ends the process. */
void grade_checks_read(struct grade_checks *checks, const char *path);
void grade_checks_of_exercise(struct grade_checks *checks, const char *name);

/* ---- submissions ---- */

enum grade_outcome { GRADE_NOT_RUN, GRADE_PASSED, GRADE_FAILED };

struct grade_result {
    enum grade_outcome outcome;
    const char *why, *repeat; /* of a failure */
};

struct grade_submission {
    const char *student, *entry;         /* escaped; the entry is the name of its file or folder */
    const char *remarks;                 /* escaped; may be empty */
    GRADE_LIST(struct grade_file) files; /* the submitted file comes first. None: the remarks say why */
    struct grade_result *results;        /* by check */
};
typedef GRADE_LIST(struct grade_submission) grade_class;

/* In the order of their names. The list at `checks_path`, which may be NULL, is no submission. False: see errno. */
bool grade_submissions_find(grade_class *class, const char *folder, const struct grade_checks *checks,
                            const char *checks_path);

/* ---- one check of one submission ---- */

/* Makes that folder. NULL, or what went wrong. */
const char *grade_workplace_fill(const char *folder, const struct grade_checks *checks,
                                 const struct grade_submission *submission);
void grade_workplace_remove(const char *folder);

/* What all sandboxes have in common. */
struct grade_walls {
    grade_words shown;  /* absolute folders beside the system's, to be read */
    grade_words hidden; /* absolute folders that must not be seen, even if they lie within those */
};

/* What the grader tells the first process in a sandbox, through a socket with this number. That process answers with
 * one byte before it begins. When its command has returned 0, it sends the secret back. So a submission does not pass
 * by ending the process, or by anything that it prints. */
enum { GRADE_SOCKET = 3 };
struct grade_orders {
    uint8_t secret[16];
    uid_t user;       /* to become, if it is root */
    bool inspectable; /* its children may look into it */
};

struct grade_sandbox {
    pid_t pid; /* of bubblewrap, which leads a session; 0: none runs */
    int output, socket;
    struct grade_orders orders;
    struct buffer printed; /* only the end, if it is much */
    uint64_t printed_bytes;
    bool began, passed; /* known after grade_sandbox_end() */
    int status;         /* the same; as a shell has it */
};

/* Runs the laboratory with these words, in a read-only view of the workplace. `place` differs among the sandboxes that
 * run at one time. 0, or an errno. */
int grade_sandbox_start(struct grade_sandbox *sandbox, const struct grade_walls *walls, const char *workplace,
                        const grade_words *words, uint32_t place, bool inspectable);
/* Waits for some output. False at its end, which is that of the check. */
bool grade_sandbox_read(struct grade_sandbox *sandbox);
/* Kills what still runs. No process of the sandbox is left when it returns. */
void grade_sandbox_end(struct grade_sandbox *sandbox);

struct grade_usage {
    pid_t root; /* the others are sums over this process and its descendants; 0: skipped */
    uint64_t processes, resident_bytes;
    int64_t processor_ns;
};
void grade_usage_measure(struct grade_usage *usages, uint32_t count);

/* ---- all checks of all submissions ---- */

struct grading {
    struct grade_checks checks;
    grade_class class;
    struct grade_walls walls;
    uint32_t jobs;
    int64_t time_ns;
    uint64_t memory_bytes;
    const char *command; /* that repeats it all */
    bool shows_output;
};

/* Fills in the results until `*stop` is set, with workplaces in the folder `scratch`. False: this machine cannot run
 * checks, and standard error says why. */
bool grade_run(const struct grading *grading, const char *scratch, const volatile sig_atomic_t *stop);

/* ---- marks ---- */

/* Without a submission, those that are possible. */
double grade_points(const struct grade_checks *checks, const struct grade_submission *submission);
/* Has each of its checks been run, if it can be checked at all? */
bool grade_is_done(const struct grade_checks *checks, const struct grade_submission *submission);
void grade_marks_write(FILE *out, const struct grade_checks *checks, const grade_class *class);

#endif
