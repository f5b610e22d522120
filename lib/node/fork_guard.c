/* A node across a fork (fork_guard.h). */
#include "lib/node/fork_guard.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/queue.h>

#include "host/real/disk.h"

struct fork_guard {
    LIST_ENTRY(fork_guard) of_process;
    struct real_disk *disk;
    pthread_mutex_t working; /* any thread may fork */
    bool forking;            /* the handlers of a fork hold `working` */
    bool paused, inherited;
    /* How often a process has gone on after a fork: in memory that all of them share, and as far as this one knows. */
    _Atomic uint64_t *claims;
    uint64_t claims_known;
};

static pthread_mutex_t guards_lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, fork_guard) guards;
static bool watching;

static void before_fork(void)
{
    pthread_mutex_lock(&guards_lock);
    for (struct fork_guard *guard = LIST_FIRST(&guards); guard != NULL; guard = LIST_NEXT(guard, of_process)) {
        guard->forking = pthread_mutex_trylock(&guard->working) == 0;
        if (guard->forking && !guard->paused && !guard->inherited) {
            real_disk_pause(guard->disk);
            guard->paused = true;
        }
    }
}

static void after_fork(void)
{
    for (struct fork_guard *guard = LIST_FIRST(&guards); guard != NULL; guard = LIST_NEXT(guard, of_process))
        if (guard->forking)
            pthread_mutex_unlock(&guard->working);
    pthread_mutex_unlock(&guards_lock);
}

static void in_child(void)
{
    for (struct fork_guard *guard = LIST_FIRST(&guards); guard != NULL; guard = LIST_NEXT(guard, of_process)) {
        guard->inherited = true;
        guard->paused = guard->paused && guard->forking;
    }
    after_fork();
}

static void watch_forks(void)
{
    watching = pthread_atfork(before_fork, after_fork, in_child) == 0;
}

struct fork_guard *fork_guard_open(struct real_disk *disk)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, watch_forks);
    struct fork_guard *guard = watching ? calloc(1, sizeof *guard) : NULL;
    if (guard == NULL)
        return NULL;
    void *shared = mmap(NULL, sizeof *guard->claims, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        free(guard);
        return NULL;
    }
    guard->claims = shared;
    guard->disk = disk;
    pthread_mutex_init(&guard->working, NULL);
    pthread_mutex_lock(&guards_lock);
    LIST_INSERT_HEAD(&guards, guard, of_process);
    pthread_mutex_unlock(&guards_lock);
    return guard;
}

void fork_guard_close(struct fork_guard *guard)
{
    pthread_mutex_lock(&guards_lock);
    LIST_REMOVE(guard, of_process);
    pthread_mutex_unlock(&guards_lock);
    pthread_mutex_unlock(&guard->working);
    pthread_mutex_destroy(&guard->working);
    munmap((void *)guard->claims, sizeof *guard->claims);
    free(guard);
}

/* After a failure the count stays ahead of what this process knows, so it fails again. */
static bool claim(struct fork_guard *guard)
{
    uint64_t expected = guard->claims_known;
    if (!atomic_compare_exchange_strong(guard->claims, &expected, expected + 1) ||
        !real_disk_resume(guard->disk, guard->inherited))
        return false;
    guard->claims_known++;
    guard->paused = guard->inherited = false;
    return true;
}

bool fork_guard_enter(struct fork_guard *guard)
{
    if (guard->inherited && !guard->paused)
        return false;
    pthread_mutex_lock(&guard->working);
    if (!guard->paused || claim(guard))
        return true;
    pthread_mutex_unlock(&guard->working);
    return false;
}

void fork_guard_leave(struct fork_guard *guard)
{
    pthread_mutex_unlock(&guard->working);
}

bool fork_guard_is_inherited(const struct fork_guard *guard)
{
    return guard->inherited;
}
