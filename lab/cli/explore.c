/* lockstep explore: every ordering of a small configuration of a protocol, with its production code. */
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lab/cli/cli.h"
#include "lab/cli/explore_options.h"
#include "lab/cli/explore_pictures.h"
#include "lab/exhibit/exhibit.h"
#include "protocol/registry.h"

enum { WHY_SIZE = 300 };

/* ---- the report ---- */

static double seconds_since(const struct timespec *start)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)(now.tv_sec - start->tv_sec) + (double)(now.tv_nsec - start->tv_nsec) / 1e9;
}

static void print_config(const struct explore_config *config)
{
    printf("%s: %u nodes, %u request%s, %u crash%s, channel %s%s", config->protocol->name, config->nodes,
           config->requests, config->requests == 1 ? "" : "s", config->crashes, config->crashes == 1 ? "" : "es",
           config->rounds     ? "rounds"
           : config->fifo     ? "fifo"
           : config->doubling ? "doubling"
                              : "any",
           config->synchronous ? ", synchronous" : config->skew ? ", skew" : "");
    if (config->settings[0] != '\0')
        printf(", with %s", config->settings);
    if (config->values > 0)
        printf(", values %u to %u", config->value_first, config->value_first + config->values - 1);
    for (uint32_t i = 0, first = 1; i < config->nodes; i++)
        if ((config->traitors >> i & 1) != 0) {
            printf("%s%u", first ? ", traitors " : ",", i + 1);
            first = 0;
        }
    for (uint32_t i = 0; protocol_timer_at(config->protocol, i) != NULL; i++) {
        printf("%s%s=", i == 0 ? ", timers " : ",", protocol_timer_at(config->protocol, i)->name);
        if (config->timers[i] == EXPLORE_UNLIMITED)
            fputs("any", stdout);
        else
            printf("%u", config->timers[i]);
    }
    putchar('\n');
    fflush(stdout);
}

static void print_counts(const struct explore_config *config, const struct explore_result *result, double seconds)
{
    printf("states %llu, transitions %llu, depth %u, %.2f s, %.0f states/s, %zu MB\n",
           (unsigned long long)result->states, (unsigned long long)result->transitions, result->depth, seconds,
           seconds > 0 ? (double)result->states / seconds : 0, result->memory_bytes >> 20);
    if (result->joint_states > 0)
        printf("different states of all members together: %llu\n", (unsigned long long)result->joint_states);
    else if (config->symmetry)
        printf("under all renamings %llu states\n", (unsigned long long)result->orbit_states);
    printf("members' states %llu, messages %llu, steps executed %llu\n", (unsigned long long)result->node_states,
           (unsigned long long)result->messages, (unsigned long long)result->steps);
    if (config->audit)
        printf("audit: %llu steps of equal states compared, %llu differ\n", (unsigned long long)result->audited,
               (unsigned long long)result->audit_failures);
}

static int print_verdict(struct explorer *explorer, const struct explore_config *config,
                         const struct explore_result *result)
{
    switch (result->verdict) {
    case EXPLORE_COMPLETE:
        printf("complete: no violation in any ordering%s\n",
               config->property != NULL ? "" : " (of each member's own invariants: across members nothing is checked)");
        break;
    case EXPLORE_BOUNDED:
        printf("no violation within the bound that was hit (%s); what lies beyond it was not explored\n",
               result->bound);
        break;
    case EXPLORE_VIOLATED:
        printf("violation after %u steps: %s\n", result->trace_length, result->violation);
        explore_print_trace(explorer, stdout);
        return CLI_FAILED;
    case EXPLORE_FAILED:
        fprintf(stderr, "lockstep explore: %s\n", result->bound);
        return CLI_FAILED;
    }
    return result->audit_failures > 0 ? CLI_FAILED : CLI_OK;
}

int explore_main(int argc, char **argv)
{
    static struct explore_options options;
    const struct explore_config *config = &options.config;
    explore_options_read(&options, argc, argv);
    if (options.deviations.plot != NULL)
        return explore_deviations(&options);
    char why[WHY_SIZE];
    struct explorer *explorer = explore_create(config, why, sizeof why);
    if (explorer == NULL)
        subcommand_refuse(&cli_explore, "%s", why);
    print_config(config);
    struct timespec start;
    clock_gettime(CLOCK_MONOTONIC, &start);
    struct explore_result result;
    explore_run(explorer, &result);
    print_counts(config, &result, seconds_since(&start));
    if (config->progress && (config->property == NULL || config->property->stuck == NULL))
        puts("progress is not checked: this protocol states no goal");
    int status = print_verdict(explorer, config, &result);
    if (result.verdict == EXPLORE_VIOLATED)
        explore_draw(explorer, config, &result, &options.pictures, "lockstep explore: the shortest violation");
    else if (pictures_wanted(&options.pictures))
        puts("there is no violation, so nothing is drawn");
    explore_destroy(explorer);
    return status;
}
