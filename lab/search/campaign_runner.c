/* One run at a time: a region for the world, a heap for the judges, and what catches a broken invariant.
 *
 * A broken invariant, a fault of the processor and a run that never ends are violations like others: they leave the run
 * by a jump, and the next run begins in the same region from nothing. */
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>

#include "base/address_space.h"
#include "base/panic.h"
#include "lab/exercise/exercise.h"
#include "lab/exhibit/exhibit.h"
#include "lab/exhibit/facts_run.h"
#include "lab/search/campaign.h"
#include "lab/judge/judge_agreement.h"
#include "lab/judge/judge_history.h"
#include "lab/search/liveness_watch.h"
#include "lab/judge/watch_list.h"

enum { JUDGE_HEAP_MIB = 1024, RUN_CPU_SECONDS_MAX = 120 };

struct campaign_runner {
    void *region;
    size_t region_size, judge_region_size;
    struct heap *heap;
    void *judge_region;
    const struct exhibit *exhibit; /* NULL: only the world judges */
    void *judge;                   /* of its exhibit; NULL: it has none */
    struct facts_run *facts;       /* NULL: its members state none */
    struct judge_history *history; /* NULL: the service is not kv */
    struct world *made;            /* by the run under way */
    struct liveness_watch liveness;
    struct judge_agreement agreement;
    struct watch_list watches;
    struct mix_choice features; /* if any are chosen, those judge the run by themselves */
};

/* Where a broken run jumps to; process-wide, as signals and the panic hook are. */
static sigjmp_buf escape;
static char escape_line[512];

static void on_panic(const char *what, void *arg)
{
    (void)arg;
    snprintf(escape_line, sizeof escape_line, "%s", what);
    siglongjmp(escape, 1);
}

static void on_signal(int number)
{
    const char *what = number == SIGVTALRM ? "the run does not end" : number == SIGFPE ? "division by zero"
                                                                                      : "invalid memory access";
    snprintf(escape_line, sizeof escape_line, "%s", what);
    siglongjmp(escape, 2);
}

static void catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_NODEFER};
    sigemptyset(&action.sa_mask);
    sigaction(SIGVTALRM, &action, NULL);
#if !defined(__SANITIZE_ADDRESS__)
    sigaction(SIGSEGV, &action, NULL);
    sigaction(SIGBUS, &action, NULL);
    sigaction(SIGFPE, &action, NULL);
#endif
}

static void limit_time(int seconds)
{
    struct itimerval timer = {.it_value = {.tv_sec = seconds}};
    setitimer(ITIMER_VIRTUAL, &timer, NULL);
}

/* A region need not be cleared, which saves time in a browser (lab/browser/memory.c). */
#ifndef MAP_UNINITIALIZED
#define MAP_UNINITIALIZED 0
#endif

static void *reserve(size_t size)
{
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_UNINITIALIZED;
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, flags, -1, 0);
    return region == MAP_FAILED ? NULL : region;
}

static bool make_judges(struct campaign_runner *runner, const struct world_options *options)
{
    runner->heap = heap_init(runner->judge_region, runner->judge_region_size);
    judge_agreement_init(&runner->agreement, runner->heap);
    runner->exhibit = exhibit_find(options->protocol->name);
    if (runner->exhibit != NULL && strcmp(runner->exhibit->service, options->service->name) != 0)
        runner->exhibit = NULL;
    bool judges = options->founders == 0 && runner->exhibit != NULL && runner->exhibit->judge.create != NULL;
    if (judges)
        runner->judge = runner->exhibit->judge.create(runner->heap, options->node_count);
    const struct explore_property *property = runner->exhibit != NULL ? runner->exhibit->property : NULL;
    bool states = options->founders == 0 && property != NULL && property->kinds != NULL;
    if (states)
        runner->facts = facts_run_create(runner->heap, property, options->node_count);
    if (!judges)
        runner->judge = runner->facts;
    if (world_has_keys(options))
        runner->history = judge_history_create(runner->heap);
    return (!judges || runner->judge != NULL) && (!states || runner->facts != NULL) &&
           (runner->history != NULL || !world_has_keys(options));
}

struct campaign_runner *campaign_runner_create(const struct world_options *options)
{
    static struct campaign_runner only; /* as the jump is process-wide */
    struct campaign_runner *runner = &only;
    size_t least = world_region_size_min(options), share = address_space_share(world_region_size(options), 85);
    *runner = (struct campaign_runner){.region_size = share > least ? share : least};
    runner->region = reserve(runner->region_size);
    runner->judge_region_size = address_space_share((size_t)JUDGE_HEAP_MIB << 20, 50);
    runner->judge_region = reserve(runner->judge_region_size);
    if (runner->region == NULL || runner->judge_region == NULL || !make_judges(runner, options)) {
        campaign_runner_free(runner);
        return NULL;
    }
    catch_signals();
    panic_hook_set(on_panic, NULL);
    return runner;
}

struct campaign_runner *campaign_runner_for(const struct campaign_options *options)
{
    const struct world_options largest = mix_largest(options->world.protocol);
    struct campaign_runner *runner = campaign_runner_create(mix_is_chosen(options->features) ? &largest
                                                                                             : &options->world);
    if (runner != NULL)
        runner->features = options->features;
    return runner;
}

void campaign_runner_free(struct campaign_runner *runner)
{
    if (runner->region != NULL)
        munmap(runner->region, runner->region_size);
    if (runner->judge_region != NULL)
        munmap(runner->judge_region, runner->judge_region_size);
    panic_hook_set(NULL, NULL);
}

/* The world is whatever the last step left: only its counters are read. */
static void broken(struct world *world, int how, const struct world_tracer *tracer, struct world_result *result)
{
    char where[128] = "while it was made";
    if (world != NULL) {
        world_where(world, where, sizeof where);
        world_sum_up(world, result);
    }
    result->violated = true;
    snprintf(result->property, sizeof result->property, "%s", how == 1 ? "INVARIANT" : "CRASH");
    snprintf(result->sentence, sizeof result->sentence, "%.150s, %.90s", escape_line, where);
    if (tracer->mark != NULL)
        tracer->mark(tracer->context, result->time_ns, WORLD_NOWHERE, WORLD_MARK_VIOLATION, result->sentence);
}

/* What breaks when clients see what they must not: the protocol's own promise, or that of those who vote. */
static const char *history_tag(const struct campaign_runner *runner, const struct world_options *options)
{
    if (options->gateways > 0 && options->vote > 0)
        return "TMR-1";
    return runner->exhibit != NULL && runner->exhibit->history != NULL ? runner->exhibit->history : "LINEARIZABLE";
}

static void run_guarded(struct campaign_runner *runner, const struct world_options *options, bool traces_sequel,
                        struct campaign_result *result)
{
    runner->made = NULL;
    int how = sigsetjmp(escape, 1);
    if (how != 0) {
        broken(runner->made, how, &options->tracer, &result->world);
        return;
    }
    if (mix_is_chosen(runner->features)) {
        result->features.drawn = mix_draw(runner->features, options->seed);
        mix_run(runner->region, runner->region_size, options, traces_sequel, &result->features, &result->world,
                &runner->made);
        return;
    }
    world_run(runner->region, runner->region_size, options, &result->world, &runner->made);
    bool healed = options->heal_at_ns != PLAN_FOREVER; /* else nobody promised that it would end well */
    if (!result->world.violated && healed && runner->facts != NULL)
        facts_run_finish(runner->facts, runner->made);
    if (!result->world.violated && healed && runner->judge != NULL && runner->exhibit->judge.finish != NULL)
        runner->exhibit->judge.finish(runner->judge, runner->made);
    if (!result->world.violated && healed && exercise_has_judge(options->protocol))
        exercise_judge_finish();
    if (!result->world.violated && options->protocol->traits.one_log)
        judge_agreement_finish(&runner->agreement, runner->made);
    if (!result->world.violated && runner->history != NULL)
        result->undecided = !judge_history_check(runner->history, runner->made, history_tag(runner, options));
}

/* Begins all that judge a run. */
static struct world_watch watch_all(struct campaign_runner *runner, const struct world_options *options)
{
    struct watch_list *list = &runner->watches;
    list->count = 0;
    watch_list_add(list, runner->facts != NULL ? facts_run_begin(runner->facts) : options->watch);
    if (runner->judge != NULL) {
        struct world_watch judge = runner->exhibit->judge.watch;
        if (runner->exhibit->judge.clear != NULL)
            runner->exhibit->judge.clear(runner->judge);
        if (runner->exhibit->judge.sees != NULL)
            runner->exhibit->judge.sees(runner->judge, &runner->made);
        judge.context = runner->judge;
        watch_list_add(list, judge);
    }
    if (exercise_has_judge(options->protocol))
        watch_list_add(list, exercise_judge_begin(options, &runner->made));
    if (runner->history != NULL)
        watch_list_add(list, judge_history_begin(runner->history));
    if (options->protocol->traits.one_log) { /* else nothing is promised of what clients ask */
        watch_list_add(list, judge_agreement_begin(&runner->agreement));
        watch_list_add(
            list, liveness_watch_begin(&runner->liveness, &runner->made, options->node_count, options->client_count));
    }
    return list->count > 1 ? watch_list_all(list) : list->watches[0];
}

const struct world *campaign_runner_world(const struct campaign_runner *runner)
{
    return runner->made;
}

static void run_judged(struct campaign_runner *runner, const struct world_options *options, bool traces_sequel,
                       struct campaign_result *result)
{
    struct world_options judged = *options;
    judged.attacks = options->founders > 0 ? NULL : exhibit_find(options->protocol->name)->attacks;
    *result = (struct campaign_result){.seed = options->seed};
    judged.watch = watch_all(runner, options);
    limit_time(RUN_CPU_SECONDS_MAX);
    run_guarded(runner, &judged, traces_sequel, result);
    limit_time(0);
    result->liveness_steps = options->protocol->traits.one_log ? runner->liveness.steps : 0;
}

void campaign_runner_run(struct campaign_runner *runner, const struct world_options *options,
                         struct campaign_result *result)
{
    bool traces_sequel = false;
    if (mix_is_chosen(runner->features) && options->tracer.mark != NULL) {
        /* A trace has one cluster. A run without it shows which of the two fails. */
        struct world_options untraced = *options;
        untraced.tracer = (struct world_tracer){0};
        run_judged(runner, &untraced, false, result);
        traces_sequel = result->world.violated && mix_reached_sequel();
    }
    run_judged(runner, options, traces_sequel, result);
}
