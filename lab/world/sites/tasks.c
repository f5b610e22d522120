/* The tasks of clients, and their checks (tasks.h). */
#include "lab/world/sites/tasks.h"

#include <stdarg.h>

#include "lab/world/sites/batons.h"

struct tasks_state tasks;

uint64_t seen[SEEN_COUNT];

/* ---- asking ---- */

static struct world *task_world(const struct task *task)
{
    return task->line->site->process->world;
}

static const struct directory *task_directory(const struct task *task)
{
    return node_directory(task->line->site->process->node);
}

/* The shard that has the key of that format and number, as far as the task's node knows. */
static uint32_t task_owner(const struct task *task, const char *name, uint32_t number)
{
    char key[32];
    snprintf(key, sizeof key, "%s%u", name, number);
    return directory_range_owner(task_directory(task), span_string(key));
}

static bool is_heir(uint32_t now, uint32_t before)
{
    return before != 0 && now > before;
}

void task_say(struct task *task, void (*hear)(struct task *, struct span), const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(task->text, sizeof task->text, format, arguments);
    va_end(arguments);
    task->hear = hear;
    task->replies = 0;
    for (const char *at = task->text; *at != '\0'; at = strchr(at, '\n') + 1, task->replies++)
        task->heeded = strncmp(at, "SELECT", 6) != 0 ? task->replies : task->heeded;
    line_say(task->line, "%s", task->text);
}

void task_fail(const struct task *task, const char *property, struct span reply)
{
    char request[64], text[96];
    snprintf(request, sizeof request, "%.*s", (int)sizeof request - 1, task->text);
    snprintf(text, sizeof text, "%.*s", (int)reply.size, (const char *)reply.data);
    for (char *at; (at = strpbrk(request, "\r\n")) != NULL || (at = strpbrk(text, "\r\n")) != NULL;)
        *at = ' ';
    world_fail(task_world(task), property, "node %u answers \"%s\" with %s", task->line->site->process->id, request,
               text);
}

uint64_t number_in(struct span value)
{
    struct span text = is_null(value) ? (struct span){0} : resp_content(value);
    uint64_t number = 0;
    for (size_t i = 0; i < text.size; i++)
        number = text.data[i] >= '0' && text.data[i] <= '9' ? 10 * number + text.data[i] - '0' : 0;
    return number;
}

static void hear_nothing(struct task *task, struct span reply)
{
    (void)task, (void)reply;
}

/* Mostly an item that was used before. */
static uint32_t old_or_new(uint32_t *count)
{
    return *count == 0 || (*count < TASK_ITEMS_MAX && draw(3) == 0) ? (*count)++ : draw(*count);
}

/* ---- ONCE ---- */

static void hear_once(struct task *task, struct span reply)
{
    static const char *const replies[] = {":1\r\n", "*2\r\n:1\r\n:1\r\n", ":2\r\n"};
    uint32_t *first = &tasks.token_owners[task->number], owner = task_owner(task, "once", task->number);
    if (!span_equal(reply, span_string(replies[task->number % 3])))
        task_fail(task, "ONCE", reply);
    seen[SEEN_ONCE] += is_heir(owner, *first);
    *first = *first != 0 ? *first : owner;
}

static void begin_once(struct task *task)
{
    static const char sum[] = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])";
    static const char undeclared_sum[] =
        "local n = ARGV[#ARGV] return redis.call('INCR', 'too' .. n) + redis.call('INCR', 'once' .. n)";
    uint32_t n = task->number = old_or_new(&tasks.token_count);
    if (n % 3 == 0)
        task_say(task, hear_once, "ONCE t%u INCR once%u\n", n, n);
    else if (n % 3 == 1)
        task_say(task, hear_once, "MULTI\nINCR once%u\nINCR too%u\nONCE t%u EXEC\n", n, n, n);
    else if (clients.undeclared)
        task_say(task, hear_once, "ONCE t%u EVAL \"%s\" %u once%u %u\n", n, undeclared_sum, n % 2, n, n);
    else
        task_say(task, hear_once, "ONCE t%u EVAL \"%s\" 2 once%u too%u\n", n, sum, n, n);
}

/* ---- locks ---- */

static void hear_guarded(struct task *task, struct span reply)
{
    struct grant grant = {task->floor, number_in(reply)}, *grants = tasks.locks[task->number].grants;
    uint32_t *count = &tasks.locks[task->number].count;
    for (uint32_t i = 0; i < *count; i++)
        if (grants[i].token == grant.token || (grants[i].token < grant.token) != (grants[i].fence < grant.fence))
            task_fail(task, "FENCE", reply);
    if (*count < TASK_ITEMS_MAX)
        grants[(*count)++] = grant;
    task_say(task, hear_nothing, "LOCK.RELEASE %s0 %llu\n", prefixes[task->number], (unsigned long long)grant.token);
}

static void hear_grant(struct task *task, struct span reply)
{
    const char *tag = prefixes[task->number];
    uint64_t token = number_in(reply), *highest = &tasks.locks[task->number].highest;
    if (is_null(reply))
        return;
    if (token <= task->floor)
        task_fail(task, "RISE", reply);
    seen[SEEN_TOKEN] += is_heir(task_owner(task, tag, 0), tasks.locks[task->number].owner);
    tasks.locks[task->number].owner = task_owner(task, tag, 0);
    *highest = token > *highest ? token : *highest;
    task->floor = token;
    task_say(task, hear_guarded, "GUARD %s0 %llu INCR %sfence%u\n", tag, (unsigned long long)token,
             prefixes[task->number & 1], task->number); /* the last lock has it in another slot */
}

static void begin_lock(struct task *task)
{
    task->number = draw(GROUPS);
    task->floor = tasks.locks[task->number].highest;
    task_say(task, hear_grant, "LOCK.ACQUIRE %s0 TTL 400%s\n", prefixes[task->number], draw(2) ? " WAIT 500" : "");
}

static void hear_hold(struct task *task, struct span reply)
{
    uint32_t *holder = &tasks.holders[task->number], owner = task_owner(task, "held", task->number);
    if (is_null(reply))
        seen[SEEN_HELD] += *holder != 0 && is_heir(owner, *holder - 1);
    else if (*holder != 0)
        task_fail(task, "HELD", reply);
    else
        *holder = owner + 1;
}

static void begin_hold(struct task *task)
{
    task->number = old_or_new(&tasks.hold_count);
    task_say(task, hear_hold, "LOCK.ACQUIRE held%u TTL 31536000000 DETACHED\n", task->number);
}

/* ---- a bundle of keys that are always set and deleted together ---- */

static void hear_bundle(struct task *task, struct span reply)
{
    bool whole = reply.data[0] != ':' || number_in(reply) == 0 || number_in(reply) == BUNDLE_KEYS;
    if (reply.data[0] == '*') {
        struct span values = resp_elements(reply), first = resp_next(&values);
        for (uint32_t i = 1; i < BUNDLE_KEYS; i++)
            whole &= span_equal(resp_next(&values), first);
    }
    if (!whole)
        task_fail(task, "ATOMIC", reply);
    seen[SEEN_BUNDLE] += task_owner(task, "{a}v", 0) != task_owner(task, "{b}v", 0);
}

/* The script takes the keys one by one, from either end. */
static void say_bundle_script(struct task *task, uint32_t n)
{
    static const char each[] = "local r = {} for tag in ARGV[1]:gmatch('.') do "
                               "r[#r + 1] = redis.call(ARGV[2], '{' .. tag .. '}v0', unpack(ARGV, 3)) end return r";
    const char *tags = draw(2) == 0 ? "abcde" : "edcba";
    if (draw(2) == 0)
        task_say(task, hear_bundle, "EVAL \"%s\" 0 %s GETSET %u\n", each, tags, n);
    else
        task_say(task, hear_bundle, "EVAL \"%s\" 0 %s %s\n", each, tags, draw(4) == 0 ? "GETDEL" : "GET");
}

static void begin_bundle(struct task *task)
{
    static const char *const others[] = {"DEL", "MGET", "MGET", "EXISTS"};
    uint32_t n = ++tasks.numbers;
    struct task **place = &tasks.bundlers[draw(BUNDLERS_MAX)];
    if (*place != NULL && (*place)->hear == hear_bundle)
        return;
    *place = task;
    if (clients.undeclared && draw(2) == 0)
        say_bundle_script(task, n);
    else if (draw(3) == 0)
        task_say(task, hear_bundle, "MSET {a}v0 %u {b}v0 %u {c}v0 %u {d}v0 %u {e}v0 %u\n", n, n, n, n, n);
    else if (draw(8) == 0)
        task_say(task, hear_bundle, "RPUSH s%u 0\nSORT s%u GET {a}v* GET {b}v* GET {c}v* GET {d}v* GET {e}v*\n", n, n);
    else
        task_say(task, hear_bundle, "%s {a}v0 {b}v0 {c}v0 {d}v0 {e}v0\n", others[draw(4)]);
}

/* ---- commands without keys. Database 2 has *marks*, which are never deleted. ---- */

static void hear_marked(struct task *task, struct span reply)
{
    (void)reply;
    tasks.marks_stored += MARKS_AT_ONCE;
    for (uint32_t i = 0; i < MARKS_AT_ONCE; i++)
        tasks.stored[task->number + i] = tasks.marks_stored;
}

/* Returns how many had been seen before. */
static uint32_t see_marks(struct task *task, struct span array)
{
    uint32_t again = 0;
    for (struct span keys = resp_elements(array); keys.size > 0;) {
        bool *mark = &task->seen[number_in(resp_next(&keys)) % MARKS_MAX];
        again += *mark;
        *mark = true;
    }
    return again;
}

static void expect_all_marks(const struct task *task)
{
    for (uint32_t i = 0; i < MARKS_MAX; i++)
        if (tasks.stored[i] != 0 && tasks.stored[i] <= task->floor && !task->seen[i])
            world_fail(task_world(task), "COVER", "%.4s at node %u has missed the key m%u",
                       strchr(task->text, '\n') + 1, task->line->site->process->id, i);
}

static void hear_scan(struct task *task, struct span reply)
{
    struct span rest = resp_elements(reply);
    unsigned long long cursor = number_in(resp_next(&rest));
    (void)see_marks(task, rest);
    if (cursor != 0) {
        task_say(task, hear_scan, "SELECT 2\nSCAN %llu COUNT %u\nSELECT 0\n", cursor, 1 + draw(8));
        return;
    }
    expect_all_marks(task);
    seen[SEEN_SCAN] += task->floor > 0 && task_directory(task)->count > task->owner;
}

static void hear_keys(struct task *task, struct span reply)
{
    if (see_marks(task, reply) > 0)
        task_fail(task, "COVER", reply);
    expect_all_marks(task);
    seen[SEEN_WHOLE] += task->owner > 2;
}

static void hear_size(struct task *task, struct span reply)
{
    bool in_multi = reply.data[0] == '*'; /* or in a script */
    uint64_t size = number_in(in_multi ? resp_elements(reply) : reply);
    if (size < task->floor || size > tasks.marks_asked)
        task_fail(task, "COVER", reply);
    if (in_multi && size % MARKS_AT_ONCE != 0)
        task_fail(task, "ATOMIC", reply);
    seen[SEEN_EXCLUSIVE] += in_multi && task->owner > 2;
    seen[SEEN_WHOLE] += task->owner > 2;
}

/* False: too many other tasks hold all shards, or wait for that. */
static bool may_exclude(struct task *task)
{
    struct task **place = &tasks.excluders[draw(EXCLUDERS_MAX)];
    if (*place != NULL && (*place)->excludes && (*place)->hear != NULL)
        return false;
    *place = task;
    return task->excludes = true;
}

static void begin_scan(struct task *task)
{
    static const char count_by_scan[] = "local n, r = 0, {'0'} repeat r = redis.call('SCAN', r[1], 'COUNT', 30) "
                                        "n = n + #r[2] until r[1] == '0' return {n}";
    uint32_t drawn = draw(5), n = task->number = tasks.marks_asked;
    bool in_script = clients.undeclared && draw(3) == 0 && may_exclude(task);
    task->floor = tasks.marks_stored;
    task->owner = task_directory(task)->count;
    if (n < MARKS_MAX && (drawn < 2 || tasks.marks_stored < 4 * MARKS_AT_ONCE)) {
        tasks.marks_asked += MARKS_AT_ONCE;
        task_say(task, hear_marked, "SELECT 2\nMSET m%u x m%u x m%u x\nSELECT 0\n", n, n + 1, n + 2);
    } else if (drawn == 2) {
        task_say(task, hear_keys, "SELECT 2\n%sKEYS *\nSELECT 0\n", in_script ? IN_A_SCRIPT : "");
    } else if (in_script) {
        task_say(task, hear_size, "SELECT 2\nEVAL \"%s\" 0\nSELECT 0\n", count_by_scan);
    } else if (drawn == 3) {
        bool in_multi = draw(4) == 0 && may_exclude(task);
        task_say(task, hear_size, "SELECT 2\n%s\nSELECT 0\n", in_multi ? "MULTI\nDBSIZE\nEXEC" : "DBSIZE");
    } else {
        task_say(task, hear_scan, "SELECT 2\nSCAN 0 COUNT 1\nSELECT 0\n");
    }
}

static void hear_flushed(struct task *task, struct span reply)
{
    if (number_in(reply) != 0)
        task_fail(task, "COVER", reply);
    seen[SEEN_WHOLE] += task_directory(task)->count > 2;
}

static void hear_refilled(struct task *task, struct span reply)
{
    if (!span_equal(reply, span_string("*3\r\n+OK\r\n+OK\r\n:2\r\n")))
        task_fail(task, "ATOMIC", reply);
    seen[SEEN_EXCLUSIVE] += task_directory(task)->count > 2;
}

static void begin_flush(struct task *task)
{
    uint32_t n = ++tasks.numbers;
    if (!may_exclude(task))
        return;
    if (draw(3) == 0) {
        task_say(task, hear_refilled, "SELECT 3\nMULTI\nFLUSHDB\nMSET e%u x f%u x\nDBSIZE\nEXEC\nSELECT 0\n", n, n);
        return;
    }
    task_say(task, hear_flushed, "SELECT 3\nMSET e%u x f%u x g%u x\nFLUSHDB\nEXISTS e%u f%u g%u\nSELECT 0\n", n, n, n,
             n, n, n);
}

/* ---- blocking pops ---- */

static void hear_pushed(struct task *task, struct span reply)
{
    (void)reply;
    tasks.pushed[task->number] = true;
}

static uint64_t popped_number(struct span reply)
{
    struct span pair = resp_elements(reply);
    (void)resp_next(&pair);
    return number_in(pair);
}

static void hear_popped(struct task *task, struct span reply)
{
    if (is_null(reply))
        return;
    uint64_t job = popped_number(reply);
    if (job >= tasks.job_count || tasks.popped[job])
        task_fail(task, "QUEUE", reply);
    else
        tasks.popped[job] = true;
    seen[SEEN_POP] += task->number && task_owner(task, "{a}jobs", 0) != task_owner(task, "{b}jobs", 0);
}

static void begin_job(struct task *task)
{
    if (tasks.job_count < TASK_ITEMS_MAX && draw(5) < 2) {
        task->number = tasks.job_count++;
        task_say(task, hear_pushed, "RPUSH %sjobs0 %u\n", prefixes[draw(GROUPS)], task->number);
        return;
    }
    task->doubts = &tasks.doubtful_pops;
    tasks.doubtful_pops++;
    if ((task->number = draw(2)) != 0)
        task_say(task, hear_popped, "BLPOP %sjobs0 %sjobs0 %sjobs0 0.4\n", prefixes[0], prefixes[1], prefixes[2]);
    else
        task_say(task, hear_popped, "BLPOP %sjobs0 0.4\n", prefixes[draw(GROUPS)]);
}

void tasks_expect_no_lost_job(struct world *world, uint64_t left)
{
    uint32_t missing = 0;
    for (uint32_t job = 0; job < tasks.job_count; job++)
        missing += tasks.pushed[job] && !tasks.popped[job];
    if (missing > left + tasks.doubtful_pops)
        world_fail(world, "QUEUE", "%u elements were not popped, %u are left, and only %u pops have had no reply",
                   missing, (uint32_t)left, tasks.doubtful_pops);
}

static void hear_woken(struct task *task, struct span reply)
{
    if (is_null(reply) || popped_number(reply) != task->number)
        task_fail(task, "QUEUE", reply);
    seen[SEEN_SLEEP] += is_heir(task_owner(task, "bed", task->number), task->owner);
}

static void hear_wake_up(struct task *task, struct span reply)
{
    (void)reply;
    for (uint32_t i = 0; i < SLEEPERS_MAX; i++)
        if (tasks.sleepers[i] != NULL && tasks.sleepers[i]->number == task->number)
            tasks.sleepers[i] = NULL;
}

static bool is_asleep(const struct task *task)
{
    return task != NULL && task->hear == hear_woken;
}

static void begin_sleep(struct task *task)
{
    struct task **place = &tasks.sleepers[draw(SLEEPERS_MAX)];
    if (is_asleep(*place))
        return;
    *place = task;
    uint32_t n = task->number = ++tasks.numbers;
    task->owner = task_owner(task, "bed", n);
    task->wake_ns = task_world(task)->now_ns + draw(2000) * NS_PER_MS;
    if (draw(2) == 0)
        task_say(task, hear_woken, "BLPOP bed%u 0\n", n);
    else
        task_say(task, hear_woken, "BLPOP sofa%u bed%u 0\n", n, n);
}

/* ---- a line's tasks ---- */

struct task *task_of(const struct line *line)
{
    return &tasks.list[line->site->process->place][line->number];
}

void tasks_begin(void)
{
    size_t size = WORLD_NODES_MAX * sizeof *tasks.list;
    tasks = (struct tasks_state){.list = sites_map(tasks.list, size, size)};
    tasks.kinds = draw(1 << TASK_KINDS);
    tasks.kinds |= draw(1 << TASK_KINDS);
    tasks.kinds |= 1u << draw(TASK_KINDS);
    tasks.one_in = 2;
    batons_begin();
}

bool task_wakes_somebody(struct line *line)
{
    int64_t now_ns = line->site->process->world->now_ns;
    for (uint32_t i = 0; i < SLEEPERS_MAX; i++) {
        struct task *sleeper = tasks.sleepers[i], *task = task_of(line);
        if (!is_asleep(sleeper) || sleeper->wake_ns > now_ns)
            continue;
        sleeper->wake_ns = now_ns + NS_PER_S; /* in case this push fails */
        *task = (struct task){.line = line, .number = sleeper->number};
        task_say(task, hear_wake_up, "RPUSH bed%u %u\n", task->number, task->number);
        return true;
    }
    return false;
}

void task_draw(struct line *line)
{
    static void (*const begins[TASK_KINDS])(struct task *) = {begin_once, begin_lock,  begin_hold, begin_bundle,
                                                              begin_scan, begin_flush, begin_job,  begin_sleep};
    uint32_t kind;
    do
        kind = draw(TASK_KINDS);
    while ((tasks.kinds >> kind & 1) == 0 || (kind == TASK_FLUSH && draw(4) != 0));
    *task_of(line) = (struct task){.line = line};
    (kind == TASK_JOB && clients.undeclared && draw(3) != 0 ? batons_draw : begins[kind])(task_of(line));
}

static bool is_failure(struct span reply)
{
    return reply.data[0] == '-' && !says(reply, BATON_IS_ELSEWHERE);
}

/* False if the error may have had an effect. */
static bool task_hear_error(struct task *task, struct span error)
{
    if (says(error, "-STALE "))
        return true;
    if (task_world(task)->options.calm && !tasks.may_time_out)
        task_fail(task, "CALM", error);
    if (!has_had_no_effect(error) && !says(error, "-INDETERMINATE "))
        task_fail(task, "ANSWER", error);
    return has_had_no_effect(error);
}

/* Unless its connection has ended. */
static bool task_waits(struct task *task)
{
    if (line_is_open(task->line))
        return true;
    task->hear = NULL;
    task->line->received.size = 0;
    return false;
}

/* Judges each of these replies that is an error. Returns false if the last such one may have had an effect. */
static bool task_hear_errors(struct task *task, struct span replies)
{
    bool lacks_database = replies.data[0] == '-' && strncmp(task->text, "SELECT", 6) == 0, is_certain = true;
    while (replies.size > 0) {
        struct span reply = resp_next(&replies);
        /* A refused SELECT explains a missing database for the rest of the request, even behind other errors. */
        if (is_failure(reply) && !(lacks_database && says(reply, "-ERR no database is selected")))
            is_certain = task_hear_error(task, reply);
    }
    return is_certain;
}

bool task_goes_on(struct line *line)
{
    struct task *task = task_of(line);
    struct span rest = span_of(line->received.data, line->received.size), heeded = {0};
    void (*hear)(struct task *, struct span) = task->hear;
    bool failed = false;
    if (hear == NULL)
        return false;
    for (uint32_t i = 0; i < task->replies; i++) {
        if (resp_value_size(rest) == 0)
            return task_waits(task);
        struct span reply = resp_next(&rest);
        heeded = i == task->heeded ? reply : heeded;
        failed |= is_failure(reply);
    }
    size_t size = line->received.size - rest.size;
    task->hear = NULL;
    if (task_hear_errors(task, span_of(line->received.data, size)) && task->doubts != NULL)
        --*task->doubts;
    tasks.answered += !failed;
    if (!failed)
        hear(task, heeded);
    site_bytes_drop(&line->received, size);
    return task->hear != NULL;
}
