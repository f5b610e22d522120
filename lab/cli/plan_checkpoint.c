/* lockstep plan checkpoint: how often a job on many processors should take a checkpoint. */
#include <jansson.h>
#include <stdio.h>

#include "lab/cli/cli.h"
#include "lab/cli/plan_report.h"
#include "lab/plan/plan_duration.h"
#include "lab/plan/plan_interval.h"

/* Beyond this, hardly any attempt gets as far as a checkpoint, and a simulation sees nothing. */
enum { OVERHEAD_MTBFS_MAX = 5 };

struct wish {
    uint64_t cpus, failures, seed;
    double mttf_s, cost_s, restart_s, interval_s;
    bool json;
};

struct row {
    const char *key, *label;
    double interval_s;
    double waste, simulated_waste;
};

static const char *duration(char out[PLAN_DURATION_SIZE], double seconds)
{
    plan_duration_print(out, seconds);
    return out;
}

static void print_text(const struct wish *wish, const struct plan_job *job, const struct row *rows, size_t count)
{
    char first[PLAN_DURATION_SIZE], second[PLAN_DURATION_SIZE];
    printf("CPUs:       %llu, each of which fails once in %s\n", (unsigned long long)wish->cpus,
           duration(first, wish->mttf_s));
    printf("job:        fails once in %s\n", duration(first, job->mtbf_s));
    printf("checkpoint: takes %s, and a restart takes %s\n\n", duration(first, job->checkpoint_s),
           job->restart_s > 0 ? duration(second, job->restart_s) : "no time");
    printf("%-22s  %12s  %11s  IN %llu SIMULATED FAILURES\n", "", "INTERVAL", "TIME WASTED",
           (unsigned long long)wish->failures);
    for (const struct row *row = rows; row < rows + count; row++)
        printf("%-22s  %12s  %#9.4g %%  %#.4g %%\n", row->label, duration(first, row->interval_s), 100 * row->waste,
               100 * row->simulated_waste);
}

static int print_json(const struct wish *wish, const struct plan_job *job, const struct row *rows, size_t count)
{
    json_t *all = json_pack("{s:I,s:f,s:f,s:f,s:f,s:I}", "cpus", (json_int_t)wish->cpus, "mttf_s", wish->mttf_s,
                            "job_mtbf_s", job->mtbf_s, "cost_s", job->checkpoint_s, "restart_s", job->restart_s,
                            "simulated_failures", (json_int_t)wish->failures);
    int failed = all == NULL;
    for (const struct row *row = rows; row < rows + count && !failed; row++)
        failed = json_object_set_new(all, row->key,
                                     json_pack("{s:f,s:f,s:f}", "interval_s", row->interval_s, "waste", row->waste,
                                               "simulated_waste", row->simulated_waste));
    if (failed) {
        fputs("lockstep plan checkpoint: there is no memory for the result\n", stderr);
    } else {
        json_dumpf(all, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(15));
        putchar('\n');
    }
    json_decref(all);
    return failed ? CLI_FAILED : CLI_OK;
}

static int run(int argc, char **argv)
{
    struct wish wish = {.cpus = 1, .failures = 200000, .seed = 1};
    char text[PLAN_DURATION_SIZE];
    (void)subcommand_read(&cli_plan_checkpoint, &wish, argc, argv);
    if (wish.mttf_s == 0 || wish.cost_s == 0)
        subcommand_refuse(&cli_plan_checkpoint, "it needs --mttf and --cost, as in --cpus 10000 --mttf 5y --cost 60s");
    const struct plan_job job = {wish.mttf_s / (double)wish.cpus, wish.cost_s, wish.restart_s};
    if (job.checkpoint_s + job.restart_s > OVERHEAD_MTBFS_MAX * job.mtbf_s) {
        fprintf(stderr,
                "lockstep plan checkpoint: the job fails once in %s, and a restart and a checkpoint take more than %d "
                "times as long; at any interval over 99 %% of the time is wasted\n",
                duration(text, job.mtbf_s), OVERHEAD_MTBFS_MAX);
        return CLI_FAILED;
    }
    double young_s = plan_interval_young(&job);
    struct row rows[] = {
        {"young", "Young's rule", .interval_s = young_s},
        {"optimum", "exact optimum", .interval_s = plan_interval_optimum(&job)},
        {"simulated_optimum", "simulated optimum", .interval_s = plan_interval_search(&job, wish.failures, wish.seed)},
        {"quarter", "a quarter of Young's", .interval_s = young_s / 4},
        {"fourfold", "four times Young's", .interval_s = young_s * 4},
        {"given", "--interval", .interval_s = wish.interval_s},
    };
    size_t count = sizeof rows / sizeof *rows - (wish.interval_s == 0);
    for (struct row *row = rows; row < rows + count; row++) {
        row->waste = plan_interval_waste(&job, row->interval_s);
        row->simulated_waste = plan_interval_simulate(&job, row->interval_s, wish.failures, wish.seed);
    }
    if (wish.json)
        return print_json(&wish, &job, rows, count);
    print_text(&wish, &job, rows, count);
    return CLI_OK;
}

#define AT(field) OPTION_AT(struct wish, field)

static const struct option options[] = {
    {"cpus", 0, OPTION_NUMBER, "N", AT(cpus), 1, 1000000000,
     .help = "how many CPUs the job uses; the failure of any of them ends it"},
    {"mttf", 0, OPTION_OWN, "TIME", AT(mttf_s), .take = plan_take_time, .help = "the mean time to failure of one CPU"},
    {"cost", 0, OPTION_OWN, "TIME", AT(cost_s), .take = plan_take_time,
     .help = "how long a checkpoint holds up the job"},
    {"restart", 0, OPTION_OWN, "TIME", AT(restart_s), .take = plan_take_time,
     .help = "the time from a failure until the job works again (default: no time)"},
    {"interval", 0, OPTION_OWN, "TIME", AT(interval_s), .take = plan_take_time, .help = "another interval to compare"},
    {"simulate", 0, OPTION_NUMBER, "N", AT(failures), 1, 100000000, .help = "how many failures to simulate"},
    {"seed", 0, OPTION_NUMBER, "N", AT(seed), 0, UINT64_MAX, .help = "the seed of the simulation"},
    {"json", 0, OPTION_ON, NULL, AT(json), .help = "print the result as JSON"},
    {0}};

const struct subcommand cli_plan_checkpoint = {
    "plan checkpoint", NULL, run, .options = options,
    .about =
        "Says how long a job should work between two checkpoints, by Young's rule, exactly, and by simulation, and\n"
        "how much of its time then goes to checkpoints, restarts and lost work. A TIME is like 5y, 4h or 60s."};
