/* The notes about crashes, mapped from a file, and the handler that notes a crash there (crash_file.h). */
#define _GNU_SOURCE /* mremap */
#include "host/real/crash_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "host/real/process.h"
#include "host/real/private.h"

struct crash_page {
    uint64_t format;
    /* Of the process that has the file, or had it last. */
    uint64_t boot, oom_kills_at_start;
    volatile uint64_t crashed;
    struct crash_notes notes;
};

static const uint64_t FORMAT = UINT64_C(0x3173656873617263); /* "crashes1" */
static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT};
enum { FATAL_SIGNALS = sizeof fatal_signals / sizeof fatal_signals[0], HANDLER_STACK_BYTES = 64 << 10 };
enum { FILES_MAX = 64 }; /* a program may embed several nodes, each with a thread of its own */

static struct {
    struct crash_page *_Atomic pages[FILES_MAX];
    void (*last_words)(uint32_t group, uint64_t index);
    struct sigaction former[FATAL_SIGNALS];
    atomic_bool installed;
} watch;

/* ---- the handler ---- */

/* A write to a mapped file raises SIGBUS when its disk is full or broken. The node then goes on with plain memory. */
static bool replace_mapping(struct crash_page *page, const void *address)
{
    return (uintptr_t)address - (uintptr_t)page < sizeof *page &&
           mmap(page, sizeof *page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == page;
}

static void note_crash(struct crash_page *page)
{
    if (page == NULL)
        return;
    page->crashed = 1;
    const struct entry_mark *mark = &page->notes.marks[0];
    if (watch.last_words != NULL && mark->index != 0)
        watch.last_words(mark->group, mark->index);
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0;
    (void)context;
    for (size_t i = 0; i < FILES_MAX && number == SIGBUS && !sent; i++) {
        struct crash_page *page = watch.pages[i];
        if (page != NULL && replace_mapping(page, info->si_addr))
            return;
    }
    for (size_t i = 0; i < FILES_MAX; i++)
        note_crash(watch.pages[i]);
    /* The signal takes its usual course: a fault comes again when this returns, and one that was sent is sent again. */
    for (size_t i = 0; i < FATAL_SIGNALS; i++)
        sigaction(fatal_signals[i], &watch.former[i], NULL);
    if (sent)
        raise(number);
}

void crash_file_watch(void (*last_words)(uint32_t group, uint64_t index))
{
    static char stack[HANDLER_STACK_BYTES]; /* so that the handler also runs when the loop's stack has overflowed */
    if (last_words != NULL)
        watch.last_words = last_words;
    if (atomic_exchange(&watch.installed, true))
        return;
    stack_t former;
    if (sigaltstack(NULL, &former) == 0 && (former.ss_flags & SS_DISABLE) != 0)
        sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    struct sigaction action = {.sa_sigaction = on_fatal_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t i = 0; i < FATAL_SIGNALS; i++)
        sigaction(fatal_signals[i], &action, &watch.former[i]);
}

/* Puts `page` in the place of `former`. Either may be NULL. False: there is no such place. */
static bool watch_page(struct crash_page *former, struct crash_page *page)
{
    for (size_t i = 0; i < FILES_MAX; i++) {
        struct crash_page *expected = former;
        if (atomic_compare_exchange_strong(&watch.pages[i], &expected, page))
            return true;
    }
    return false;
}

/* ---- a planted crash ---- */

#ifdef LOCKSTEP_ADVERSARY
/* In builds for tests, each command that has the argument LOCKSTEP_PLANTED_CRASH crashes the process, and each that has
 * LOCKSTEP_PLANTED_KILL is killed in its midst. */
static void planted_death(void *context, uint32_t group, uint64_t index, const struct command *command)
{
    const char *crash = getenv("LOCKSTEP_PLANTED_CRASH"), *killed = getenv("LOCKSTEP_PLANTED_KILL");
    (void)context, (void)group, (void)index;
    for (struct span rest = command->arguments, argument; argument_next(&rest, &argument);) {
        if (crash != NULL && span_equal(argument, span_string(crash)))
            raise(SIGSEGV);
        if (killed != NULL && span_equal(argument, span_string(killed)))
            raise(SIGKILL);
    }
}

static void plant(struct last_resort *resort)
{
    if (getenv("LOCKSTEP_PLANTED_CRASH") != NULL || getenv("LOCKSTEP_PLANTED_KILL") != NULL)
        resort->trap = planted_death;
}
#else
static void plant(struct last_resort *resort)
{
    (void)resort;
}
#endif

/* ---- the file ---- */

/* How many processes the kernel has killed for lack of memory since it booted, in any container. 0 if it does not say.
 */
static uint64_t oom_kills(void)
{
    static const char name[] = "oom_kill ";
    uint64_t count = 0;
    FILE *file = fopen("/proc/vmstat", "re");
    if (file == NULL)
        return 0;
    for (char line[128]; fgets(line, sizeof line, file) != NULL;)
        if (strncmp(line, name, sizeof name - 1) == 0)
            count = strtoull(line + sizeof name - 1, NULL, 10);
    fclose(file);
    return count;
}

static void path_in(const char *directory, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" CRASH_FILE_NAME, directory);
}

/* As mmap: MAP_FAILED and errno when it fails. */
static void *map_file(struct crash_file *file, const char *directory)
{
    char path[PATH_MAX];
    path_in(directory, path);
    file->created = access(path, F_OK) != 0;
    int descriptor = private_open(AT_FDCWD, path, O_RDWR | O_CREAT);
    if (descriptor < 0)
        return MAP_FAILED;
    void *page = MAP_FAILED;
    int error = posix_fallocate(descriptor, 0, sizeof *file->page);
    if (error == 0) {
        page = mmap(NULL, sizeof *file->page, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
        error = errno;
    }
    close(descriptor);
    errno = error;
    return page;
}

/* The kernel counts for the whole machine, so a kill from outside is taken for a crash if another process was killed
 * for lack of memory meanwhile. That must happen twice within one entry to matter. */
static bool lacked_memory(const struct crash_page *page)
{
    return page->boot == process_boot_of_machine() && oom_kills() > page->oom_kills_at_start;
}

static void count_last_death(struct crash_file *file)
{
    struct crash_page *page = file->page;
    uint64_t boot = process_boot_of_machine();
    if (page->format != FORMAT)
        memset(page, 0, sizeof *page);
    enum last_end end = page->boot != boot                          ? LAST_END_UNKNOWN
                        : page->crashed != 0 || lacked_memory(page) ? LAST_END_CRASHED
                                                                    : LAST_END_KILLED;
    file->resort.notes = &page->notes;
    last_resort_begin(&file->resort, end);
    page->format = FORMAT;
    page->boot = boot;
    page->oom_kills_at_start = oom_kills();
    page->crashed = 0;
}

bool crash_file_open(struct crash_file *file, const char *directory)
{
    void *page = directory != NULL
                     ? map_file(file, directory)
                     : mmap(NULL, sizeof *file->page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (page == MAP_FAILED)
        return false;
    if (!watch_page(NULL, page)) {
        munmap(page, sizeof *file->page);
        errno = EMFILE;
        return false;
    }
    file->page = page;
    plant(&file->resort);
    count_last_death(file);
    return true;
}

void crash_file_move(struct crash_file *file, const char *directory)
{
    static struct crash_page kept;
    struct crash_page *page = file->page;
    if (page == NULL)
        return;
    memcpy(&kept, page, sizeof kept);
    void *other = map_file(file, directory);
    bool moved = other != MAP_FAILED &&
                 mremap(other, sizeof *page, sizeof *page, MREMAP_MAYMOVE | MREMAP_FIXED, page) != MAP_FAILED;
    if (moved || replace_mapping(page, page))
        memcpy(page, &kept, sizeof kept);
}

void crash_file_take_back(struct crash_file *file, const char *directory)
{
    char path[PATH_MAX];
    path_in(directory, path);
    if (file->created)
        (void)unlink(path); /* if it stays, it does no harm */
}

void crash_file_note(struct crash_file *file)
{
    if (file->page != NULL)
        file->page->crashed = 1;
}

void crash_file_close(struct crash_file *file)
{
    if (file->page == NULL)
        return;
    (void)watch_page(file->page, NULL);
    munmap(file->page, sizeof *file->page);
    file->page = NULL;
}

bool crash_file_read(const char *directory, struct crash_notes *out)
{
    char path[PATH_MAX];
    struct crash_page page;
    path_in(directory, path);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    bool whole = fread(&page, sizeof page, 1, file) == 1 && page.format == FORMAT;
    fclose(file);
    if (!whole)
        return false;
    *out = page.notes;
    bool crashed = page.crashed != 0 || lacked_memory(&page);
    last_resort_begin(&(struct last_resort){.notes = out}, crashed ? LAST_END_CRASHED : LAST_END_UNKNOWN);
    return true;
}
