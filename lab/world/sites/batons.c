/* Passing batons, and checking where they are found (batons.h). */
#include "lab/world/sites/batons.h"

enum { STATIONS = 5, WAYS = 3 };

/* A baton's number says which way it has. */
static const struct way {
    const char *create, *elements, *pass, *arguments, *count, *passed;
    uint32_t size;
} ways[WAYS] = {
    {"RPUSH", "x", "LMOVE", " LEFT RIGHT", "LLEN", "$1\r\nx\r\n", 1},
    {"SADD", "x", "SMOVE", " x", "SCARD", ":1\r\n", 1},
    {"RPUSH", "x y z", "RENAME", "", "LLEN", "+OK\r\n", 3},
};

struct baton {
    uint32_t reached; /* the station that a reply has shown it to be at or beyond */
    uint32_t sent;    /* the furthest to which anybody has tried to pass it */
    bool has_left[STATIONS];
};

static struct {
    uint32_t rounds;
    uint32_t in_play[WAYS]; /* 0: none */
    struct baton list[TASK_ITEMS_MAX];
} batons;

uint64_t baton_passes;

void batons_begin(void)
{
    memset(&batons, 0, sizeof batons);
}

/* ---- replies. A task's `floor` is what its baton had reached when it began, and `owner` is its station. ---- */

static const struct way *way_of(const struct task *task)
{
    return &ways[task->number % WAYS];
}

static void find_at(struct task *task, uint32_t station, struct span reply)
{
    struct baton *baton = &batons.list[task->number];
    if (station < task->floor || station > baton->sent)
        task_fail(task, "BATON", reply);
    else if (station > baton->reached)
        baton->reached = station;
}

/* It cannot be at an earlier station than the floor, so it is at a later one. */
static void miss(struct task *task, struct span reply)
{
    if (task->owner == task->floor)
        find_at(task, task->owner + 1, reply);
}

static void hear_created(struct task *task, struct span reply)
{
    if (number_in(reply) != way_of(task)->size)
        task_fail(task, "BATON", reply);
    batons.in_play[task->number % WAYS] = task->number;
}

static uint32_t shard_of(const struct task *task, uint32_t station)
{
    const char tag[] = {'{', (char)('a' + station), '}', '\0'};
    return directory_range_owner(node_directory(task->line->site->process->node), span_string(tag));
}

static void hear_passed(struct task *task, struct span reply)
{
    bool *has_left = &batons.list[task->number].has_left[task->owner];
    if (is_null(reply) || says(reply, ":0\r") || says(reply, BATON_IS_ELSEWHERE)) {
        miss(task, reply);
        return;
    }
    if (*has_left || task->owner < task->floor || !span_equal(reply, span_string(way_of(task)->passed)))
        task_fail(task, "BATON", reply);
    *has_left = true;
    find_at(task, task->owner + 1, reply);
    baton_passes += shard_of(task, task->owner) != shard_of(task, task->owner + 1);
}

static void hear_one_count(struct task *task, struct span reply)
{
    if (number_in(reply) == 0)
        miss(task, reply);
    else if (number_in(reply) == way_of(task)->size)
        find_at(task, task->owner, reply);
    else
        task_fail(task, "BATON", reply);
}

static void hear_all_counts(struct task *task, struct span reply)
{
    struct span counts = resp_elements(reply);
    uint64_t total = 0;
    uint32_t found = STATIONS;
    for (uint32_t station = 0; station < STATIONS; station++) {
        uint64_t count = number_in(resp_next(&counts));
        found = count == way_of(task)->size ? station : found;
        total += count;
    }
    find_at(task, total == way_of(task)->size ? found : STATIONS, reply);
}

/* ---- requests ---- */

static void create(struct task *task, uint32_t way)
{
    task->number = ++batons.rounds * WAYS + way;
    task_say(task, hear_created, "%s {a}baton%u %s\n", ways[way].create, task->number, ways[way].elements);
}

static void pass(struct task *task, const char *caller)
{
    struct baton *baton = &batons.list[task->number];
    int tag = 'a' + (int)task->owner;
    baton->sent = task->owner < baton->sent ? baton->sent : task->owner + 1;
    task_say(task, hear_passed, "%s%s {%c}baton%u {%c}baton%u%s\n", caller, way_of(task)->pass, tag, task->number,
             tag + 1, task->number, way_of(task)->arguments);
}

/* Without isolation, a script that goes forwards would find the baton twice, and one that goes backwards not at all. */
static void count_everywhere(struct task *task)
{
    static const char script[] = "local r = {} for tag in ARGV[1]:gmatch('.') do "
                                 "r[tag:byte() - 96] = redis.call(ARGV[2], '{' .. tag .. '}' .. ARGV[3]) end return r";
    task_say(task, hear_all_counts, "EVAL \"%s\" 0 %s %s baton%u\n", script, draw(2) == 0 ? "abcde" : "edcba",
             way_of(task)->count, task->number);
}

void batons_draw(struct task *task)
{
    uint32_t way = draw(WAYS), drawn = draw(8);
    task->number = batons.in_play[way];
    task->floor = batons.list[task->number].reached;
    bool is_spent = task->number == 0 || (task->floor == STATIONS - 1 && draw(2) == 0);
    if (is_spent && (batons.rounds + 2) * WAYS <= TASK_ITEMS_MAX)
        create(task, way);
    if (is_spent)
        return;
    task->owner = draw(3) == 0 ? draw(STATIONS) : (uint32_t)task->floor;
    if (drawn < 4 && task->owner < STATIONS - 1)
        pass(task, drawn == 0 ? IN_A_SCRIPT : "");
    else if (drawn < 6)
        task_say(task, hear_one_count, "%s {%c}baton%u\n", ways[way].count, 'a' + (int)task->owner, task->number);
    else
        count_everywhere(task);
}
