/* ONCE under all faults and across restarts (world_sites_testing.h).
 *
 * Each *task* adds one to a counter under a token of its own: by INCR, a script or a transaction. Clients at all nodes
 * and gateways send any task that has no answer, several at the same time, and answered ones again. They also misuse
 * tokens, and acknowledge those of which no copy can be on its way. In other runs each task adds one to two
 * counters in two groups, some while they watch a key of a third.
 *
 *     RPC-EO   all answers to a task are equal; in the end the counter is the number of tasks
 *     RPC-AMO  no answer is above the number of tasks, or another task's; nothing else executes under a token
 *
 * `world_once_test FIRST LAST` runs those seeds. */
#include "lab/world/world_sites_testing.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_rules.h"
#include "service/kv/kv_state.h"
#include "service/kv/once/kv_once.h"

enum { TASKS_MAX = 1024, OPEN_MAX = 4 };

struct task {
    int value;       /* that it was answered with; 0: none yet */
    uint32_t copies; /* that may be on their way */
    bool acknowledged;
};

enum request { ADDS, MISUSES, ACKNOWLEDGES, COUNTS, CREATES };

struct sender {
    struct task *task;
    enum request request;
    uint32_t awaited; /* answers, of which the last counts */
};

static struct {
    struct task tasks[TASKS_MAX];
    bool given[TASKS_MAX + 1]; /* by value */
    int count, answered;
    bool counted;
    bool spans, has_groups; /* tasks span groups; those have been created */
    struct sender callers[SITES_MAX][SITE_LINES];
} run;

static unsigned long long tasks, repetitions, doubts, misuses, acknowledgements;

/* ---- judging ---- */

static void judge_value(struct world *world, struct task *task, int value)
{
    long number = task - run.tasks;
    if (task->value != 0) {
        repetitions++;
        if (value != task->value)
            world_fail(world, "RPC-EO", "task %ld was answered %d and %d", number, task->value, value);
    } else if (value < 1 || value > run.count || run.given[value]) {
        world_fail(world, "RPC-AMO", "task %ld of %d was answered %d", number, run.count, value);
    } else {
        task->value = value;
        run.given[value] = true;
        run.answered++;
    }
}

/* Returns 0 unless the answer is what the run's tasks answer, with equal counters where there are two. */
static int value_of(const char *text)
{
    int value = 0, other = 0;
    if (run.spans)
        return sscanf(text, "*2 :%d :%d", &value, &other) == 2 && value == other ? value : 0;
    (void)sscanf(text, text[0] == '*' ? "*1 :%d" : ":%d", &value);
    return value;
}

static void judge(struct world *world, const struct sender *caller, const char *text)
{
    int value = value_of(text);
    bool refused = strncmp(text, "-TOKENUSED", 10) == 0, doubtful = strncmp(text, "-INDETERMINATE", 14) == 0;
    doubts += doubtful;
    if (caller->request <= MISUSES && !doubtful)
        caller->task->copies--;
    if ((text[0] == '-' && !refused) || (run.spans && strncmp(text, "*-1", 3) == 0))
        return;
    switch (caller->request) {
    case ADDS:
        judge_value(world, caller->task, value);
        break;
    case MISUSES:
        misuses++;
        if (!refused)
            world_fail(world, "RPC-AMO", "another command executed under token %ld", caller->task - run.tasks);
        break;
    case ACKNOWLEDGES:
        acknowledgements += text[1] == '1';
        break;
    case COUNTS:
        run.counted = true;
        if (value != run.count)
            world_fail(world, "RPC-EO", "the counter is %d after %d tasks", value, run.count);
        break;
    case CREATES:
        break;
    }
}

/* ---- asking ---- */

/* What is watched differs from one attempt to the next. */
static uint32_t add_in_two_groups(struct line *line, long number)
{
    static const char *const watched[] = {"plain", "a:#", "b:#"};
    if (number % 3 == 0) {
        line_say(line,
                 "ONCE t%ld EVAL \"return {redis.call('incr', KEYS[1]), redis.call('incr', KEYS[2])}\" 2 a:# b:#\n",
                 number);
        return 1;
    }
    uint64_t watch = random_below(&sites.random, 6);
    if (watch < 3)
        line_say(line, "WATCH %s\n", watched[watch]);
    line_say(line, "MULTI\nINCR %s\nINCR %s\nONCE t%ld EXEC\n", watched[number % 3], watched[3 - number % 3], number);
    return 4 + (watch < 3);
}

static void add(struct line *line, struct sender *caller, struct task *task)
{
    long number = task - run.tasks;
    *caller = (struct sender){task, ADDS, number % 4 == 3 ? 3 : 1};
    task->copies++;
    if (run.spans)
        caller->awaited = add_in_two_groups(line, number);
    else if (number % 4 == 3)
        line_say(line, "MULTI\nINCR #\nONCE t%ld EXEC\n", number);
    else if (number % 4 == 2)
        line_say(line, "ONCE t%ld EVAL \"return redis.call('incr', KEYS[1])\" 1 #\n", number);
    else
        line_say(line, "ONCE t%ld INCR #\n", number);
}

static void come_back_to(struct line *line, struct sender *caller, struct task *task)
{
    if (task->acknowledged)
        return;
    if (task->value == 0 || random_chance(&sites.random, 3, 4)) {
        add(line, caller, task);
    } else if (task->copies == 0 && random_chance(&sites.random, 1, 2)) {
        *caller = (struct sender){task, ACKNOWLEDGES, 1};
        task->acknowledged = true;
        line_say(line, "ONCE.ACK %s t%ld\n", run.spans ? "b:#" : "#", task - run.tasks);
    } else {
        *caller = (struct sender){task, MISUSES, 1};
        task->copies++;
        line_say(line, "ONCE t%ld INCRBY %s 1000\n", task - run.tasks, run.spans ? "a:#" : "#");
    }
}

static struct task *any_unanswered(void)
{
    uint64_t before = random_below(&sites.random, (uint64_t)(run.count - run.answered));
    struct task *task = run.tasks;
    while (task->value != 0 || before-- > 0)
        task++;
    return task;
}

static void ask(const struct world *world, struct line *line, struct sender *caller)
{
    int open = run.count - run.answered;
    uint32_t groups = node_directory(line->site->process->node)->count;
    run.has_groups |= groups == 2;
    if (run.spans && !run.has_groups) {
        *caller = (struct sender){NULL, CREATES, 1};
        line_say(line, "GROUP.CREATE %c PROTOCOL %s PREFIX %c:\n", 'a' + groups, world->options.protocol->name,
                 'a' + groups);
    } else if (!world->healed && open < OPEN_MAX && run.count < TASKS_MAX && random_chance(&sites.random, 1, 2)) {
        add(line, caller, &run.tasks[run.count++]);
    } else if (open > 0 && random_chance(&sites.random, 1, 2)) {
        add(line, caller, any_unanswered());
    } else if (run.count > 0 && random_chance(&sites.random, 1, 2)) {
        come_back_to(line, caller, &run.tasks[random_below(&sites.random, (uint64_t)run.count)]);
    } else if (world->healed && open == 0) {
        *caller = (struct sender){NULL, COUNTS, run.spans ? 4 : 1};
        line_say(line, run.spans ? "MULTI\nINCRBY a:# 0\nINCRBY b:# 0\nEXEC\n" : "INCRBY # 0\n");
    }
}

static void serve(struct world *world, struct line *line)
{
    struct sender *caller = &run.callers[line->site->process->place][line->number];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        assert_true(caller->awaited > 0);
        if (--caller->awaited == 0)
            judge(world, caller, text);
    }
    if (line_connects(line))
        *caller = (struct sender){0};
    if (line_is_open(line) && caller->awaited == 0 && random_chance(&sites.random, 1, 6))
        ask(world, line, caller);
}

/* ---- runs ---- */

static struct world_result run_seed(uint64_t seed, const struct service *service, bool successions)
{
    struct world_options options = sites_stormy(seed);
    options.gateways = seed % 3 == 0 && !successions;
    options.service = service;
    memset(&run, 0, sizeof run);
    return sites_run(options,
                     (struct sites_plot){.serve = serve, .restarts = seed % 5 != 0, .successions = successions});
}

static void expect_sound(uint64_t seed, bool successions)
{
    sites_expect_sound("world_once_test", seed, run_seed(seed, &kv_service, successions));
    if (!run.counted)
        fail_msg("seed %llu: %d of %d tasks are answered", (unsigned long long)seed, run.answered, run.count);
}

static void each_task_executes_once(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        expect_sound(seed, false);
        tasks += (unsigned)run.count;
    }
    print_message("%llu tasks, %llu repetitions answered, %llu times INDETERMINATE, %llu misuses, %llu acknowledged\n",
                  tasks, repetitions, doubts, misuses, acknowledgements);
    assert_true(tasks > 0 && repetitions > 0 && misuses > 0 && acknowledgements > 0);
}

/* The gateway begins to stop before everything heals, and ends a second afterwards. */
static void clients_go_on_after_a_late_restart(void **state)
{
    (void)state;
    expect_sound(99, false);
}

static void records_last_while_the_members_change(void **state)
{
    uint32_t successions = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        expect_sound(seed, true);
        successions += sites.instance;
    }
    print_message("%u successions\n", successions);
    assert_true(successions > 0);
}

/* The world knows for its first group alone how small a disk may be, and which one may stay full. */
static void make_room(struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].disk.capacity_bytes = 64 << 20;
    if (world->healed)
        world_undo(world, PLAN_DISK_FULL, 0);
}

static struct world_result run_spanning(uint64_t seed, const char *rule_off)
{
    struct world_options options = sites_stormy(seed);
    options.faults &= ~(uint32_t)WORLD_AMNESIA;
    options.gateways = seed % 3 == 0;
    options.service = &kv_groups_service;
    options.groups_max = 2;
    options.rules_off[0] = rule_off;
    memset(&run, 0, sizeof run);
    run.spans = true;
    return sites_run(options, (struct sites_plot){.serve = serve, .attend = make_room, .restarts = seed % 5 != 0});
}

static void each_task_over_several_groups_executes_once(void **state)
{
    (void)state;
    tasks = repetitions = doubts = misuses = acknowledgements = 0;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        sites_expect_sound("world_once_test", seed, run_spanning(seed, 0));
        if (!run.counted)
            fail_msg("seed %llu: %d of %d tasks are answered", (unsigned long long)seed, run.answered, run.count);
        tasks += (unsigned)run.count;
    }
    print_message("%llu tasks, %llu repetitions answered, %llu times INDETERMINATE, %llu misuses, %llu acknowledged\n",
                  tasks, repetitions, doubts, misuses, acknowledgements);
    assert_true(tasks > 0 && repetitions > 0 && misuses > 0 && acknowledgements > 0);
}

static void the_home_must_record_the_token(void **state)
{
    uint64_t seed = 1;
    (void)state;
    while (strncmp(run_spanning(seed, SAFEGUARD_TOKEN_AT_HOME).property, "RPC-", 4) != 0)
        assert_true(seed++ < 10);
}

static bool restore_without_records(void *self)
{
    bool whole = kv_service.restore_end(self);
    for (int number = 0; whole && number < run.count; number++) {
        char key[32];
        snprintf(key, sizeof key, ONCE_RECORD_PREFIX "t%d", number);
        struct spot spot = kv_store_find(self, KV_OWN, span_string(key));
        assert_null(kv_store_drop(self, &spot));
    }
    return whole;
}

/* The world would see that the members differ; the clients are to find it. */
static uint64_t no_digest(void *self)
{
    (void)self;
    return 0;
}

static void records_are_needed_in_checkpoints(void **state)
{
    struct service forgetful = kv_service;
    struct world_result result = {0};
    uint64_t seed = 0;
    (void)state;
    forgetful.restore_end = restore_without_records;
    forgetful.digest = no_digest;
    while (seed < 40 && strncmp(result.property, "RPC-", 4) != 0)
        result = run_seed(++seed, &forgetful, false);
    print_message("seed %llu: %s %s\n", (unsigned long long)seed, result.property, result.sentence);
    assert_memory_equal(result.property, "RPC-", 4);
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_task_executes_once),
        cmocka_unit_test(clients_go_on_after_a_late_restart),
        cmocka_unit_test(records_last_while_the_members_change),
        cmocka_unit_test(each_task_over_several_groups_executes_once),
        cmocka_unit_test(the_home_must_record_the_token),
        cmocka_unit_test(records_are_needed_in_checkpoints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
