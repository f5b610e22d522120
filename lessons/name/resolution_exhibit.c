/* Name resolution against the graphs themselves (lessons/name/resolution.h).
 *
 * The judge keeps the recent versions of every member's graph. It resolves each name again without messages or caches,
 * and may take at each server any version that was current since `ttl` before the question. */
#include "lessons/name/resolution.h"

#include "lessons/name/naming_exhibit.h"

enum { VERSIONS = 64 };

struct history {
    uint64_t count, written; /* the position of the record that holds the last version */
    struct version {
        struct name_graph graph;
        int64_t until_ns;
    } versions[VERSIONS]; /* a ring */
};

struct judge {
    struct clerk_judge clerk;
    uint32_t count;
    struct history histories[];
};

static void *create(struct heap *heap, uint32_t node_count)
{
    struct judge *judge = node_count <= CLERK_MEMBERS_MAX
                              ? heap_alloc_zero(heap, sizeof *judge + node_count * sizeof(struct history))
                              : NULL;
    if (judge != NULL)
        judge->count = node_count;
    return judge;
}

static void clear(void *self)
{
    struct judge *judge = self;
    judge->clerk = (struct clerk_judge){0};
    for (uint32_t place = 0; place < judge->count; place++)
        judge->histories[place].count = 0;
}

static void note_graph(struct history *history, const struct resolution *member, int64_t now_ns)
{
    struct version *last = &history->versions[(history->count - 1) % VERSIONS];
    if (history->count > 0 && memcmp(&last->graph, &member->kept.graph, sizeof last->graph) == 0)
        return;
    last->until_ns = now_ns;
    history->versions[history->count++ % VERSIONS] = (struct version){member->kept.graph, INT64_MAX};
}

/* Can the path lead to that end? A cache may skip a path that is too long, so such a path explains anything. */
static bool explains(const struct judge *judge, uint32_t server, const char *path, uint32_t turns, int64_t since_ns,
                     const struct name_step *end)
{
    const struct history *history = &judge->histories[server];
    struct name_step tried = {.kind = NAME_SYMLINK};
    for (uint64_t age = 0; age < history->count && age < VERSIONS; age++) {
        const struct version *version = &history->versions[(history->count - 1 - age) % VERSIONS];
        if (version->until_ns < since_ns)
            return false;
        struct name_step step = name_walk(&version->graph, server, path);
        char next[NAME_PATH_SIZE];
        if (memcmp(&step, &tried, sizeof step) == 0)
            continue;
        tried = step;
        if (turns + step.turns > NAME_TURNS_MAX)
            step = (struct name_step){.kind = NAME_LOOP};
        if (step.kind == NAME_TOO_LONG ||
            (step.kind == end->kind && step.server == end->server && strcmp(step.text, end->text) == 0))
            return true;
        if (step.kind == NAME_MOUNT && name_join(next, step.text, name_tail(path, step.rest)) &&
            explains(judge, step.server, next, turns + step.turns, since_ns, end))
            return true;
    }
    return history->count > VERSIONS && since_ns != INT64_MIN; /* it would take a version that is forgotten */
}

static const char *stepped(void *self, uint32_t place, const struct event *event)
{
    struct judge *judge = self;
    const struct resolution *member = (const struct resolution *)judge->clerk.members[place].self;
    struct history *history = &judge->histories[place];
    int64_t since_ns;
    if (member == NULL || event->kind == EVENT_RESTORE)
        return NULL;
    if (event->kind == EVENT_START || history->written != member->clerk.written)
        note_graph(history, member, world_now_ns(*judge->clerk.world));
    history->written = member->clerk.written;
    const struct resolution_job *job = member->jobs;
    if (!naming_has_ended(&judge->clerk, place, NAME_OP_RESOLVE, member->ttl_ms, &since_ns) ||
        job->ticket != member->clerk.ticket || job->question != 0)
        return NULL;
    const struct name_step *end = &job->trail[job->count - 1];
    if (explains(judge, job->trail[0].server, job->path, 0, since_ns, end))
        return NULL;
    return explains(judge, job->trail[0].server, job->path, 0, INT64_MIN, end)
               ? "NR-2 an answer is older than its lifetime allows"
               : "NR-1 an answer is not what the graphs give for the name";
}

/* Explored requests: the second member is mounted as m, then m is resolved, then removed, and so on. */
static struct explore_command command(uint32_t request)
{
    if (request % 3 == 0)
        return (struct explore_command){NAME_OP_MOUNT, 2, {'m', '2'}};
    return (struct explore_command){request % 3 == 1 ? NAME_OP_RESOLVE : NAME_OP_UNLINK, 1, {'m'}};
}

static void tell(const void *member, struct fact_rows *out)
{
    (void)member, (void)out; /* the graphs' invariants are each member's own */
}

static const struct explore_property property = {
    .name = "resolution", .kinds = (const struct fact_kind[]){{0}}, .tell = tell, .command = command, .by_place = true};

static const struct exhibit_spare spares[] = {
    CLERK_SPARES, {"ack-before-sync", "answers are judged by the graphs that the members have after a restart"}, {0}};

/* An iterative server passes on nothing that it has cached, so it lacks the first rule. */
static const struct exhibit_need needs[] = {{"lifetime-renewed", "NR-2", MISSED_IN_RUNS},
                                            {"labels-unchecked", "NG-1", MISSED_IN_RUNS},
                                            {"directories-linked", "NG-3", MISSED_IN_RUNS},
                                            {"never-expires", "NR-2", MISSED_IN_RUNS},
                                            {0}};

#define RESOLUTION_EXHIBIT                                                                                             \
    .nodes = 3, .usual = {.nodes = 2, .requests = 3, .timers = {1}, .losses = 1, .settings = "ttl=0"}, NAMING_EXHIBIT

const struct exhibit iterative_resolution_exhibit = {
    RESOLUTION_EXHIBIT,
    .protocol = &iterative_resolution_protocol,
    .needs = needs + 1,
};

const struct exhibit recursive_resolution_exhibit = {
    RESOLUTION_EXHIBIT,
    .protocol = &recursive_resolution_protocol,
    .needs = needs,
};
