/* The search of deviations.h: depth first, with one deviation more in each round. */
#include "lab/search/deviations.h"

#include <stdlib.h>
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "lab/search/mutants.h"

/* A held message is overtaken by a whole change of instances; a cut outlasts every election timeout. */
enum { HOLD_MS = 20, RESTART_MS = 10, CUT_MS = 1000, MOMENTS_MAX = 1 << 22 };

const char *const deviation_names[DEVIATION_KINDS] = {"lose", "omit",  "hold",    "crash",
                                                      "cut",  "power", "amnesia", "death"};

/* Of a run: for each of its moments the kinds that could be placed there, as bits. */
struct choices {
    uint32_t count;
    uint8_t kinds[MOMENTS_MAX];
};

struct search {
    const struct deviations_bounds *bounds;
    struct deviations_result *result;
    struct campaign_runner *runner;
    struct world_options options;
    struct story *story;
    uint32_t done;   /* deviations, in this run */
    uint32_t victim; /* the node that has lost its disk or died in it */
    bool omits;      /* the rest of this turn's output */
    struct choices choices[DEVIATIONS_MAX + 1];
};

uint32_t deviations_members(const struct protocol *protocol)
{
    struct mutant any;
    if (!mutant_find(protocol, "succession:executed-behind-stop", &any))
        return 0;
    return protocol->members_for_k == MEMBERS_3K_PLUS_1 ? 4 : 3;
}

/* ---- one run ---- */

/* Counts a moment that suits the kinds from `first` to `last`; returns what is placed there, or NULL. */
static struct deviation *pass_moment(struct search *search, enum deviation_kind first, enum deviation_kind last)
{
    struct deviations_result *result = search->result;
    struct choices *choices = &search->choices[result->length];
    uint32_t moment = choices->count++;
    invariant(moment < MOMENTS_MAX, "a story takes fewer than four million turns and messages");
    choices->kinds[moment] = (uint8_t)(((2u << last) - (1u << first)) & search->bounds->kinds);
    if (result->length == 0 && search->bounds->at_stop && !search->story->stopping)
        choices->kinds[moment] = 0;
    bool due = search->done < result->length && result->path[search->done].moment == moment;
    return due ? &result->path[search->done++] : NULL;
}

static double now_s(const struct search *search)
{
    return (double)world_now_ns(search->story->world) / NS_PER_S;
}

static void leaves(void *context, const struct header *header, uint32_t to, uint64_t number)
{
    struct search *search = context;
    struct plan_item fate = {
        .kind = PLAN_LOSE, .node = header->sender, .other = to, .number = number, .duration_ns = HOLD_MS * NS_PER_MS};
    if (search->omits) {
        world_do(search->story->world, &fate);
        return;
    }
    struct deviation *deviation = pass_moment(search, DEVIATION_LOSE, DEVIATION_HOLD);
    if (deviation == NULL)
        return;
    const struct message_type *type = header->kind == HEADER_MESSAGE
                                          ? protocol_message(search->bounds->protocol, header->slot, header->type)
                                          : NULL;
    snprintf(deviation->text, sizeof deviation->text, "%.6f s  %s: message %llu from node %u to node %u (%s)",
             now_s(search), deviation_names[deviation->kind], (unsigned long long)number, header->sender, to,
             type != NULL ? type->name : "none of the protocol's");
    search->omits = deviation->kind == DEVIATION_OMIT;
    if (deviation->kind == DEVIATION_HOLD)
        fate.kind = PLAN_DELAY;
    world_do(search->story->world, &fate);
}

static void strike(struct search *search, enum deviation_kind kind, uint32_t id)
{
    struct plan_item item = {.kind = kind == DEVIATION_AMNESIA ? PLAN_AMNESIA : PLAN_CRASH,
                             .node = id,
                             .duration_ns = kind == DEVIATION_DEATH ? PLAN_FOREVER : RESTART_MS * NS_PER_MS};
    if (kind == DEVIATION_CUT)
        item =
            (struct plan_item){.kind = PLAN_CUT, .set = 1u << (id - 1), .amount = 3, .duration_ns = CUT_MS * NS_PER_MS};
    if (kind >= DEVIATION_AMNESIA)
        search->victim = id;
    if (kind == DEVIATION_DEATH)
        search->story->dead = id;
    world_do(search->story->world, &item);
}

static void rests(void *context, uint32_t id, bool stored)
{
    struct search *search = context;
    search->omits = false;
    bool spared = id > search->story->nodes || (search->victim != 0 && search->victim != id);
    struct deviation *deviation = pass_moment(search, DEVIATION_CRASH, spared ? DEVIATION_POWER : DEVIATION_DEATH);
    if (deviation == NULL)
        return;
    snprintf(deviation->text, sizeof deviation->text, "%.6f s  %s: after a %s of node %u", now_s(search),
             deviation_names[deviation->kind], stored ? "write" : "turn", id);
    for (uint32_t each = 1; each <= world_process_count(&search->options); each++)
        if (each == id || deviation->kind == DEVIATION_POWER)
            strike(search, deviation->kind, each);
}

static struct story story_of(const struct deviations_bounds *bounds)
{
    return (struct story){.plot = bounds->plot,
                          .rule = bounds->rule,
                          .protocol = bounds->protocol,
                          .settings = bounds->settings,
                          .nodes = deviations_members(bounds->protocol) + bounds->plot->spare_nodes};
}

bool deviations_fit(const struct deviations_bounds *bounds, char *why, size_t why_size)
{
    struct story story = story_of(bounds);
    struct world_options options;
    story_options(&story, &options);
    return world_gateways_fit(&options, why, why_size);
}

static void begin_story(struct search *search)
{
    memset(search->story, 0, search->bounds->plot->size);
    *search->story = story_of(search->bounds);
    search->story->moments = (struct world_moments){search, rests, leaves};
}

/* With so many deviations of the path. False: it violates something. */
static bool run(struct search *search, uint32_t length)
{
    struct campaign_result judged;
    begin_story(search);
    search->done = search->victim = search->choices[length].count = 0;
    search->omits = false;
    search->result->length = length;
    campaign_runner_run(search->runner, &search->options, &judged);
    search->result->world = judged.world;
    search->result->undecided += judged.undecided;
    return !judged.world.violated;
}

/* ---- all runs ---- */

/* Those of `goal` deviations that begin with `length` of the path. */
static bool run_all(struct search *search, uint32_t length, uint32_t goal)
{
    struct deviations_result *result = search->result;
    const struct choices *choices = &search->choices[length];
    result->runs[goal] += length == goal;
    if (!run(search, length))
        return false;
    uint32_t first = length > 0 ? result->path[length - 1].moment + 1 : 0;
    uint32_t reach = length > 0 && search->bounds->reach > 0 ? search->bounds->reach : MOMENTS_MAX;
    for (uint32_t moment = first; length < goal && moment < choices->count && moment - first < reach; moment++)
        for (enum deviation_kind kind = 0; kind < DEVIATION_KINDS; kind++) {
            result->path[length] = (struct deviation){.kind = kind, .moment = moment};
            if ((choices->kinds[moment] >> kind & 1) != 0 && !run_all(search, length + 1, goal))
                return false;
        }
    return true;
}

static struct search *search_make(const struct deviations_bounds *bounds, struct deviations_result *result)
{
    struct search *search = calloc(1, sizeof *search + bounds->plot->size);
    if (search == NULL)
        return NULL;
    search->bounds = bounds;
    search->result = result;
    search->story = (struct story *)(search + 1);
    begin_story(search);
    story_options(search->story, &search->options);
    search->options.ablations |= bounds->ablations;
    for (const char *const *rule = bounds->rules_off; *rule != NULL; rule++)
        rules_add(search->options.rules_off, *rule);
    search->runner = campaign_runner_create(&search->options);
    if (search->runner != NULL)
        return search;
    free(search);
    return NULL;
}

static void search_free(struct search *search)
{
    campaign_runner_free(search->runner);
    free(search);
}

bool deviations_explore(const struct deviations_bounds *bounds, struct deviations_result *out)
{
    *out = (struct deviations_result){0};
    struct search *search = search_make(bounds, out);
    if (search == NULL)
        return false;
    for (uint32_t goal = 0; goal <= bounds->count && run_all(search, 0, goal); goal++) {
    }
    out->moments = search->choices[0].count;
    search_free(search);
    return true;
}

bool deviations_replay(const struct deviations_bounds *bounds, struct deviations_result *result,
                       const struct world_tracer *tracer)
{
    struct search *search = search_make(bounds, result);
    if (search == NULL)
        return false;
    search->options.tracer = *tracer;
    (void)run(search, result->length);
    search_free(search);
    return true;
}
