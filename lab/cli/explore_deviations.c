/* lockstep explore --succession, --transaction and --lock: every way to deviate from one (lab/search/deviations.h). */
#include "lab/cli/cli.h"
#include "lab/cli/explore_options.h"

static void print_bounds(const struct deviations_bounds *bounds)
{
    printf("%s with %u members: %s; up to %u deviation%s of", bounds->protocol->name,
           deviations_members(bounds->protocol), bounds->plot->about, bounds->count, bounds->count == 1 ? "" : "s");
    for (uint32_t kind = 0, listed = 0; kind < DEVIATION_KINDS; kind++)
        if ((bounds->kinds >> kind & 1) != 0)
            printf("%c%s", listed++ == 0 ? ' ' : ',', deviation_names[kind]);
    if (bounds->settings[0] != '\0')
        printf(", with %s", bounds->settings);
    if (bounds->at_stop)
        fputs(", the first while the old group stops", stdout);
    if (bounds->reach > 0)
        printf(", at most %u moments apart", bounds->reach);
    putchar('\n');
    fflush(stdout);
}

static void report_violation(struct explore_options *options, struct deviations_result *result)
{
    const struct deviations_bounds *bounds = &options->deviations;
    struct world_tracer tracer = {0};
    char title[64];
    snprintf(title, sizeof title, "lockstep explore: a %s that fails", bounds->plot->name);
    printf("violation after %u deviation%s: %s %s\n", result->length, result->length == 1 ? "" : "s",
           result->world.property, result->world.sentence);
    for (uint32_t i = 0; i < result->length; i++)
        printf("  %s\n", result->path[i].text);
    if (!pictures_wanted(&options->pictures) ||
        pictures_begin("explore", &options->pictures, title, bounds->protocol->name, &tracer) != CLI_OK)
        return;
    if (!deviations_replay(bounds, result, &tracer))
        fputs("lockstep explore: there is no memory left to draw it\n", stderr);
    (void)pictures_end("explore", &options->pictures);
}

int explore_deviations(struct explore_options *options)
{
    struct deviations_result result;
    char why[256];
    if (!deviations_fit(&options->deviations, why, sizeof why))
        subcommand_refuse(&cli_explore, "%s", why);
    print_bounds(&options->deviations);
    if (!deviations_explore(&options->deviations, &result)) {
        fputs("lockstep explore: there is no memory for the simulated nodes\n", stderr);
        return CLI_FAILED;
    }
    printf("moments %u", result.moments);
    for (uint32_t count = 1; count <= DEVIATIONS_MAX && result.runs[count] > 0; count++)
        printf(", runs with %u: %llu", count, (unsigned long long)result.runs[count]);
    putchar('\n');
    if (result.world.violated) {
        report_violation(options, &result);
        return CLI_FAILED;
    }
    if (result.undecided > 0)
        printf("%llu histories were too much work to judge\n", (unsigned long long)result.undecided);
    puts("no violation in any placement; what lies beyond these bounds was not explored");
    if (pictures_wanted(&options->pictures))
        puts("there is no violation, so nothing is drawn");
    return CLI_OK;
}
