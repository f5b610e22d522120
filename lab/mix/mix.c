/* One run of the mixed campaign (mix.h). */
#include "lab/world/sites/shard_clients.h"
#include "lab/mix/mix_judges.h"
#include "lab/mix/mix_state.h"
#include "service/directory/kv_groups.h"

enum { GROUPS_MAX = 2 * MIX_SHARDS_MAX + 3, DISK_BYTES = 64 << 20, FIVE_FOUNDERS_ONE_IN = 4, AMNESIA_ONE_IN = 3 };
/* Any feature without a setting of its own will do, as long as the choice stays the same. */
static const enum feature_place FOUNDERS_SETTING = FEATURE_topics;
static const int64_t CALM_NS_MAX = 2 * NS_PER_S, FAULTS_NS = 5 * NS_PER_S, SEQUEL_FAULTS_NS = 2 * NS_PER_S,
                     PATIENCE_NS = 60 * NS_PER_S, AFTER_BACKLOG_NS = 20 * NS_PER_S;

static struct {
    struct mix mix;
    struct mix_outcome *outcome;
    const struct feature *features[FEATURE_COUNT + 1]; /* that it has; ends with NULL */
    int64_t faults_at_ns, amnesia_at_ns;               /* INT64_MAX: never, or no more */
    char unconverged[200]; /* the reason given by the last has_converged that failed; empty if none has */
} run;

#define EACH_FEATURE(at) for (const struct feature *const *at = run.features; *at != NULL; at++)

/* ---- clients ---- */

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    uint32_t end = 0;
    EACH_FEATURE (at)
        if (client->number < (end += (*at)->client_count))
            return (*at)->ask(world, client, node);
    return false;
}

static void serve(struct world *world, struct line *line)
{
    uint32_t first = SITE_LINES;
    EACH_FEATURE (at) {
        if (line->number >= first && line->number < first + (*at)->line_count) {
            (*at)->talk(&run.mix, line, line->number - first);
            return;
        }
        first += (*at)->line_count;
    }
    EACH_FEATURE (at)
        if ((*at)->serve != NULL && (*at)->serve(&run.mix, line))
            return;
    shards_serve(world, line);
}

/* ---- faults ---- */

/* The features bring their own operators. The world bounds the loss of disks for its first group alone, so a run loses
 * one disk at most. */
static void begin_faults(struct world *world)
{
    int64_t duration_ns = run.mix.is_sequel ? SEQUEL_FAULTS_NS : run.mix.faults_ns + 10 * world_round_trip_ns(world);
    run.faults_at_ns = INT64_MAX;
    if ((run.mix.faults & WORLD_AMNESIA) != 0 && draw(AMNESIA_ONE_IN) == 0)
        run.amnesia_at_ns = world->now_ns + random_between(&sites.random, 0, duration_ns);
    world_begin_faults(world, run.mix.faults & ~(uint32_t)WORLD_AMNESIA, duration_ns);
    world->faults.operator_ns = 0;
}

static void strike(struct world *world)
{
    if (world->now_ns >= run.faults_at_ns)
        begin_faults(world);
    if (world->now_ns >= run.amnesia_at_ns && world->acts.forgot == 0 && !world->options.mirrored)
        faults_strike_disk_of(world, draw(world->node_count));
}

/* ---- a run ---- */

static void start(struct world *world)
{
    run.mix.world = world;
    run.mix.workload = (struct workload){.service = world->workload->service, .speaks_resp = true, .ask = ask};
    world->workload = &run.mix.workload;
    for (uint32_t place = 0; place < world->node_count; place++) {
        world->processes[place].disk.capacity_bytes = DISK_BYTES; /* the world's small disks are made for one group */
        world->processes[place].options.crew = (struct crew_door){0};
    }
    if (run.mix.is_sequel) {
        clients_begin_anew();
        tasks_begin();
    } else {
        shards_clients_begin(300u << draw(3));
    }
    clients.simple = !mix_has(&run.mix, FEATURE_transactions);
    tasks.kinds = mix_has(&run.mix, FEATURE_commands) ? tasks.kinds : 0;
    run.faults_at_ns = run.mix.is_sequel ? 0 : draw(3) * CALM_NS_MAX / 2;
    run.amnesia_at_ns = INT64_MAX;
    run.unconverged[0] = '\0';
    EACH_FEATURE (at)
        if ((*at)->start != NULL)
            (*at)->start(&run.mix);
}

static bool has_settled(struct world *world)
{
    EACH_FEATURE (at)
        if ((*at)->has_settled != NULL && !(*at)->has_settled(&run.mix))
            return false;
    if (!cluster_has_settled(world))
        return false;
    EACH_FEATURE (at) {
        if ((*at)->has_converged != NULL && !(*at)->has_converged(&run.mix)) {
            snprintf(run.unconverged, sizeof run.unconverged, "%s", unsettled);
            return false;
        }
    }
    return true;
}

/* The verdict comes before the end of the world's time, at which an unsettled run would pass. */
static bool has_stalled(const struct world *world)
{
    return world->now_ns > world->heal_at_ns + PATIENCE_NS &&
           (world->now_ns > run.mix.backlog_ns + AFTER_BACKLOG_NS || world->now_ns > world->end_ns - NS_PER_S);
}

/* While a feature waits, each write unsettles the cluster for a moment, so the last complaint may not be the cause. */
static void report_stall(struct world *world)
{
    char both[2 * sizeof run.unconverged + 32];
    bool has_two = run.unconverged[0] != '\0' && strcmp(run.unconverged, unsettled) != 0;
    snprintf(both, sizeof both, "%s; before that, %s", unsettled, run.unconverged);
    mix_trace_state(world);
    world_violate_tagged(world, has_two ? both : unsettled);
}

static void end_if_settled(struct world *world)
{
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    if (!has_settled(world)) {
        if (has_stalled(world))
            report_stall(world);
        return;
    }
    EACH_FEATURE (at)
        if ((*at)->judge != NULL && !world->stopped)
            (*at)->judge(&run.mix);
    end_settled_run(world);
}

static void note_occurrences(void)
{
    for (uint32_t place = 0; place < FEATURE_COUNT; place++)
        if (((run.mix.features & ~run.outcome->occurred) >> place & 1) != 0 &&
            mix_features[place]->has_occurred(&run.mix))
            run.outcome->occurred |= UINT64_C(1) << place;
}

static void attend(struct world *world)
{
    if (run.mix.world == NULL)
        start(world);
    EACH_FEATURE (at)
        if ((*at)->act != NULL)
            (*at)->act(&run.mix);
    if (world->healed)
        end_if_settled(world);
    else
        strike(world);
    note_occurrences();
}

struct world_options mix_largest(const struct protocol *protocol)
{
    return (struct world_options){.protocol = protocol,
                                  .service = &kv_groups_service,
                                  .node_count = MIX_NODES_MAX,
                                  .groups_max = GROUPS_MAX,
                                  .heal_at_ns = PLAN_FOREVER,
                                  .time_ns = 3 * PATIENCE_NS};
}

static void configure(const struct world_options *base, uint64_t features, bool is_sequel, bool is_traced)
{
    struct mix *mix = &run.mix;
    struct world_options *options = &mix->options;
    uint32_t count = 0;
    *mix = (struct mix){.features = features, .is_sequel = is_sequel, .options = mix_largest(base->protocol)};
    options->seed = base->seed ^ (uint64_t)is_sequel << 63;
    mix->faults = base->faults;
    mix->faults_ns = FAULTS_NS;
    options->ablations = base->ablations;
    memcpy(options->rules_off, base->rules_off, sizeof options->rules_off);
    options->tracer = is_traced ? base->tracer : (struct world_tracer){0};
    for (uint32_t place = 0; place < FEATURE_COUNT; place++)
        if (mix_has(mix, place))
            run.features[count++] = mix_features[place];
    run.features[count] = NULL;
    EACH_FEATURE (at) {
        options->client_count += (*at)->client_count;
        if ((*at)->configure != NULL)
            (*at)->configure(mix);
    }
    options->followers = mix->followers + mix->replicas > 0;
    options->founders = options->followers ? MIX_FOUNDERS : 0;
    options->node_count = MIX_FOUNDERS + mix->followers + mix->replicas;
    if (!options->followers && !is_sequel && mix_setting(mix, FOUNDERS_SETTING, FIVE_FOUNDERS_ONE_IN) == 0)
        options->node_count = 5;
}

/* Returns the features of the sequel, or 0 if there is none. */
static uint64_t run_world(void *region, size_t region_size, struct world_result *result, struct world **made)
{
    uint64_t lasting = 0;
    bool has_sequel = false;
    uint32_t more_lines = mix_first_line(&run.mix, FEATURE_COUNT) - SITE_LINES;
    sites_begin(&run.mix.options, (struct sites_plot){.serve = serve, .attend = attend, .more_lines = more_lines},
                made);
    run.mix.options.watch = mix_judges_begin(&run.mix);
    world_run(region, region_size, &run.mix.options, result, made);
    if (!result->violated)
        mix_judges_finish(*made);
    deeds_judge(result);
    for (uint32_t place = 0; place < FEATURE_COUNT && !result->violated; place++) {
        const struct feature *feature = mix_features[place];
        if (!mix_has(&run.mix, place))
            continue;
        lasting |= (uint64_t)feature->lasts << place;
        has_sequel |= feature->has_sequel != NULL && feature->has_sequel(&run.mix);
    }
    return has_sequel ? lasting : 0;
}

void mix_run(void *region, size_t region_size, const struct world_options *base, bool traces_sequel,
             struct mix_outcome *outcome, struct world_result *result, struct world **made)
{
    run.outcome = outcome;
    configure(base, outcome->drawn, false, !traces_sequel);
    uint64_t lasting = run_world(region, region_size, result, made);
    if (lasting == 0)
        return;
    const struct world_result first = *result;
    configure(base, lasting, true, traces_sequel);
    (void)run_world(region, region_size, result, made);
    result->steps += first.steps;
    result->hash = hash_mix(first.hash, result->hash);
    size_t length = strlen(result->sentence);
    if (result->violated)
        snprintf(result->sentence + length, sizeof result->sentence - length, " in the restored cluster");
}

bool mix_reached_sequel(void)
{
    return run.mix.is_sequel;
}
