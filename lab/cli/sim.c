/* lockstep sim: runs a cluster in the simulated world, under faults drawn from seeds. */
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/time.h"
#include "tools/build.h"
#include "lab/cli/cli.h"
#include "tools/installed.h"
#include "lab/cli/sim_exercise.h"
#include "lab/cli/sim_failure.h"
#include "lab/cli/sim_options.h"
#include "lab/own/own.h"
#include "lab/search/campaign.h"
#include "lab/search/campaign_ranks.h"

enum { EXIT_INTERRUPTED = 128 + SIGINT };

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

/* The first interruption ends the campaign after the run under way, the second one ends the process. */
static void listen_to_interruptions(void)
{
    struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

static void print_features(const struct campaign_summary *summary)
{
    printf("%-12s %8s %8s\n", "feature", "drawn", "occurred");
    for (uint32_t place = 0; place < mix_feature_count(); place++)
        if (summary->drawn[place] > 0)
            printf("%-12s %8llu %8llu  %s\n", mix_feature_name(place), (unsigned long long)summary->drawn[place],
                   (unsigned long long)summary->occurred[place], mix_feature_evidence(place));
}

static int print_summary(const struct campaign_options *campaign, const struct campaign_summary *summary)
{
    double rate = summary->seconds > 0 ? (double)summary->events / summary->seconds : 0;
    if (mix_is_chosen(campaign->features))
        print_features(summary);
    if (summary->undecided > 0)
        printf("%llu histories were too much work to judge for linearizability\n",
               (unsigned long long)summary->undecided);
    if (summary->outside > 0)
        printf("%llu runs were outside the contract: faults struck that the protocol does not claim to mask\n",
               (unsigned long long)summary->outside);
    if (summary->interrupted && summary->next_seed <= campaign->seed_last &&
        (campaign->violations_max == 0 || summary->violations < campaign->violations_max))
        printf("interrupted: seeds %llu..%llu have not been run; %s\n", (unsigned long long)summary->next_seed,
               (unsigned long long)campaign->seed_last,
               campaign->journal_path != NULL ? "the same command goes on" : "--resume FILE would keep what was done");
    printf("%llu runs, %llu violations, %llu events, %.0f events/s\n", (unsigned long long)summary->runs,
           (unsigned long long)summary->violations, (unsigned long long)summary->events, rate);
    if (summary->interrupted)
        return EXIT_INTERRUPTED;
    return summary->violations == 0 ? CLI_OK : CLI_FAILED;
}

static int failed(const char *why)
{
    fprintf(stderr, "lockstep sim: %s\n", why);
    return CLI_FAILED;
}

/* Under mpirun the door to the other ranks is opened; only rank 0 speaks. */
static bool open_ranks(struct sim_options *options, struct ranks *ranks, char *why, size_t why_size)
{
    char path[INSTALLED_PATH_SIZE];
    if (!installed_find(INSTALLED_MODULE, "lockstep-mpi.so", path)) {
        snprintf(why, why_size,
                 "runs under mpirun, but the plugin for Open MPI is neither beside the program nor %.800s; build it "
                 "with libopenmpi-dev installed, or use --jobs without mpirun",
                 path);
        return false;
    }
    if (!ranks_load(ranks, path, why, why_size))
        return false;
    options->campaign.ranks = ranks;
    if (ranks->rank != 0)
        options->campaign.out = options->campaign.progress = NULL;
    return true;
}

/* What is heard of the run of a single seed. */
struct hearing {
    struct sim_options *options;
    bool stalled;
};

/* One seed's stall is explained; in a campaign of many, the replay of each does it. */
static void note_stall(void *context, const struct campaign_result *result)
{
    struct hearing *hearing = context;
    hearing->stalled = result->world.violated && strcmp(result->world.property, "PROGRESS") == 0;
}

static void take_history(void *context, const struct campaign_result *result, const struct world *world)
{
    struct hearing *hearing = context;
    sim_history_take(&hearing->options->history, &hearing->options->campaign, result, world);
}

static int run_campaign(struct sim_options *options, bool under_mpi)
{
    struct campaign_options *campaign = &options->campaign;
    struct campaign_summary summary;
    struct ranks ranks;
    char why[1024] = "";
    static char build[128]; /* a journal and all ranks must be of the same file too */
    uint64_t digest = own_digest(campaign->world.protocol);
    snprintf(build, sizeof build, digest != 0 ? "%s with the file %016llx" : "%s", cli_build(),
             (unsigned long long)digest);
    campaign->build = build;
    campaign->stop = &interrupted;
    campaign->out = stdout;
    campaign->progress = isatty(STDERR_FILENO) ? stderr : NULL;
    if (under_mpi && !open_ranks(options, &ranks, why, sizeof why))
        return failed(why);
    char title[SIM_REPLAY_SIZE + 32];
    snprintf(title, sizeof title, "%s --seed %llu", options->replay, (unsigned long long)campaign->seed_first);
    if (pictures_begin("sim", &options->pictures, title, campaign->world.protocol->name, &campaign->world.tracer) !=
        CLI_OK)
        return CLI_FAILED;
    if (sim_history_begin(&options->history) != CLI_OK)
        return CLI_FAILED;
    struct hearing hearing = {.options = options};
    if (campaign->seed_first == campaign->seed_last && !mix_is_chosen(campaign->features)) {
        campaign->seen = note_stall;
        campaign->ended = take_history;
        campaign->context = &hearing;
    }
    int error = campaign_run(campaign, &summary, why, sizeof why);
    int drawn = pictures_end("sim", &options->pictures);
    int written = sim_history_end(&options->history);
    if (campaign->ranks != NULL)
        ranks.close(ranks.context);
    if (error != 0)
        return failed(why);
    if (hearing.stalled && campaign->out != NULL)
        sim_explain_stall(options, &interrupted);
    int status = campaign->out == NULL ? CLI_OK : print_summary(campaign, &summary);
    return status != CLI_OK ? status : drawn != CLI_OK ? drawn : written;
}

/* ---- a file without a seed ---- */

static bool wants_survey(const struct sim_options *options, bool under_mpi)
{
    return own_path(options->campaign.world.protocol) != NULL && !options->given.seeds && !under_mpi &&
           !pictures_wanted(&options->pictures) && options->campaign.journal_path == NULL;
}

static void add_to_replay(struct sim_options *options, const char *name, uint32_t number, const char *unit)
{
    size_t length = strlen(options->replay);
    snprintf(options->replay + length, sizeof options->replay - length, " --%s %u%s", name, number, unit);
}

/* One campaign of a survey. What the command has given stays. */
static int survey_once(const struct sim_options *asked, uint32_t nodes, uint32_t dead, uint64_t seeds)
{
    enum { RUN_S = 5 };
    struct sim_options options = *asked;
    struct world_options *world = &options.campaign.world;
    options.campaign.replay = options.replay;
    options.campaign.seed_last = seeds;
    options.campaign.violations_max = 1;
    if (!asked->given.nodes)
        add_to_replay(&options, "nodes", world->node_count = nodes, "");
    if (!asked->given.time) {
        world->time_ns = RUN_S * NS_PER_S;
        add_to_replay(&options, "time", RUN_S, "s");
    }
    if (dead > 0)
        add_to_replay(&options, "dead", world->dead = dead, "");
    if (dead >= world->node_count)
        return CLI_OK;
    printf("%s --seeds 1..%llu\n", options.replay, (unsigned long long)seeds);
    (void)fflush(stdout);
    return run_campaign(&options, false);
}

/* Most mistakes show soonest on three nodes, and some only on an even number or on more. */
static int survey(const struct sim_options *options)
{
    static const uint64_t seeds[] = {[3] = 2000, [4] = 250, [5] = 250};
    uint32_t dead = options->given.dead ? 0 : own_dead(options->campaign.world.protocol);
    int status = CLI_OK;
    for (uint32_t nodes = 3; nodes <= (options->given.nodes ? 3 : 5) && status == CLI_OK; nodes++) {
        status = survey_once(options, nodes, 0, seeds[nodes]);
        if (status == CLI_OK && dead > 0)
            status = survey_once(options, nodes, dead, seeds[nodes]);
    }
    return status;
}

int sim_run(int argc, char **argv)
{
    static struct sim_options options;
    uint32_t rank;
    bool under_mpi = ranks_under_mpi(&rank);
    sim_options_read(&options, argc, argv);
    if (under_mpi && (options.campaign.jobs > 1 || pictures_wanted(&options.pictures) || options.shrink_path != NULL ||
                      options.history.path != NULL))
        subcommand_refuse(&cli_sim,
                          "under mpirun, the ranks are the jobs: --jobs, --shrink, --history, traces and pictures "
                          "do not go with it");
    listen_to_interruptions();
    if (options.shrink_path != NULL)
        return sim_shrink(&options, &interrupted);
    int status = wants_survey(&options, under_mpi) ? survey(&options) : run_campaign(&options, under_mpi);
    return status == CLI_OK && (!under_mpi || rank == 0) ? sim_exercise(&options.campaign.world) : status;
}
