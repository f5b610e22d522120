/* Turns a crash or an endless loop in a protocol's own code into a sentence. Signals at any other time go to whoever
 * had them before. */
#include <setjmp.h>
#include <signal.h>
#include <sys/time.h>

#include "lab/own/c/own_c.h"

/* Ticks count processor time, so a busy machine does not matter. */
enum { TICK_US = 50000, TICKS_MAX = 5, SIGNAL_STACK_SIZE = 256 << 10, LEFT = -1 };

static const struct {
    int number;
    const char *deed;
} signals[] = {
    {SIGSEGV, "used an invalid pointer, or recursed without end"},
    {SIGBUS, "used an invalid pointer"},
    {SIGFPE, "divided by zero"},
    {SIGILL, "did something that C does not define"},
    {SIGTRAP, "did something that C does not define"},
    {SIGABRT, "aborted"},
    {SIGPROF, "did not return within 0.2 s; look for an endless loop"},
};
enum { SIGNAL_COUNT = sizeof signals / sizeof signals[0] };

static struct sigaction former[SIGNAL_COUNT];
static sigjmp_buf escape;
static volatile sig_atomic_t guarding, ticks, stopped_by;
static struct own_frames *stopped_at;

static void on_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    int place = 0;
    while (signals[place].number != number)
        place++;
    if (number == SIGPROF && (!guarding || ++ticks < TICKS_MAX))
        return;
    if (guarding) {
        bool first = stopped_by == LEFT; /* a damaged stack faults again when it is walked */
        if (first)
            stopped_by = place;
        if (first && number != SIGPROF) /* where a tick finds a loop differs from run to run */
            own_frames_take(stopped_at);
        siglongjmp(escape, 1);
    }
    sigaction(number, &former[place], NULL); /* a fault of the processor comes again by itself */
    if (info->si_code <= 0 || number == SIGTRAP)
        raise(number);
}

void own_guard_install(void)
{
    static char memory[SIGNAL_STACK_SIZE]; /* for when the stack is full */
    stack_t stack;
    if (sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE) != 0)
        sigaltstack(&(stack_t){.ss_sp = memory, .ss_size = sizeof memory}, NULL);
    struct sigaction action = {.sa_sigaction = on_signal,
                               .sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK | SA_RESTART};
    sigemptyset(&action.sa_mask);
    for (int i = 0; i < SIGNAL_COUNT; i++) {
        struct sigaction before;
        if (sigaction(signals[i].number, &action, &before) == 0 && before.sa_sigaction != on_signal)
            former[i] = before;
    }
    const struct timeval tick = {.tv_usec = TICK_US};
    setitimer(ITIMER_PROF, &(struct itimerval){.it_interval = tick, .it_value = tick}, NULL);
}

const char *own_guard(void (*function)(void *context), void *context, struct own_frames *frames)
{
    frames->count = 0;
    stopped_at = frames;
    ticks = 0;
    stopped_by = LEFT;
    if (sigsetjmp(escape, 0) == 0) {
        guarding = 1;
        function(context);
    }
    guarding = 0;
    return stopped_by == LEFT ? NULL : signals[stopped_by].deed;
}

void own_guard_leave(void)
{
    siglongjmp(escape, 1);
}
