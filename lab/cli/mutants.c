/* lockstep mutants: how many seeds a campaign needs to notice that a rule is missing. */
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/search/mutants.h"
#include "protocol/registry.h"

enum { CAMPAIGNS = 5, SEEDS_MAX = 400 };

struct arguments {
    struct mutants_options options;
    const struct protocol *protocol; /* NULL: all */
    const char *rule;                /* NULL: all */
    bool markdown;
    uint32_t missed;
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

/* ---- the table ---- */

static void print_head(const struct arguments *arguments)
{
    if (arguments->markdown)
        puts("| protocol | rule switched off | seeds until found: median | least | most | found by |\n"
             "|---|---|---:|---:|---:|---|");
    else
        printf("%-24s %-42s %7s %7s %7s  %s\n", "PROTOCOL", "RULE", "MEDIAN", "LEAST", "MOST", "FOUND BY");
}

static void seeds_text(const struct mutants_options *options, uint64_t seeds, bool found, char out[32])
{
    if (found)
        snprintf(out, 32, "%llu", (unsigned long long)seeds);
    else
        snprintf(out, 32, ">%llu", (unsigned long long)options->seeds_max);
}

static void print_row(const struct arguments *arguments, const struct protocol *protocol,
                      const struct mutant_measure *measure)
{
    char rule[80], median[32], least[32], most[32], found_by[200];
    const struct mutants_options *options = &arguments->options;
    snprintf(rule, sizeof rule, "%s:%s", measure->mutant.owner, measure->mutant.rule);
    seeds_text(options, measure->seeds_median, measure->found > measure->campaigns / 2, median);
    seeds_text(options, measure->seeds_least, measure->found > 0, least);
    seeds_text(options, measure->seeds_most, measure->found == measure->campaigns, most);
    char explored[64] = "";
    if (measure->explored_steps > 0)
        snprintf(explored, sizeof explored, "%s%s explored, after %u steps", measure->found > 0 ? "; " : "",
                 measure->explored_property, measure->explored_steps);
    snprintf(found_by, sizeof found_by, "%s%s%s%s%s", measure->properties, explored,
             measure->note != NULL && measure->found > 0 ? "; " : "", measure->note != NULL ? "not needed: " : "",
             measure->note != NULL ? measure->note : "");
    printf(arguments->markdown ? "| %s | `%s` | %s | %s | %s | %s |\n" : "%-24s %-42s %7s %7s %7s  %s\n",
           protocol->name, rule, median, least, most, found_by);
    fflush(stdout);
}

/* ---- all rules ---- */

static void check_rule(const struct arguments *arguments, const struct protocol *const *wanted)
{
    struct mutant mutant;
    for (const struct protocol *const *at = wanted; *at != NULL; at++)
        if (arguments->rule == NULL || mutant_find(*at, arguments->rule, &mutant))
            return;
    subcommand_refuse(&cli_mutants, "there is no rule '%s'; `lockstep sim PROTOCOL --break help` lists them",
                      arguments->rule);
}

static int measure_rules(struct arguments *arguments, const struct protocol *protocol)
{
    struct mutant mutant;
    for (uint32_t i = 0; !interrupted && mutant_at(protocol, i, &mutant); i++) {
        struct mutant_measure measure;
        char why[512] = "";
        struct mutant wanted;
        if (arguments->rule != NULL &&
            (!mutant_find(protocol, arguments->rule, &wanted) || strcmp(wanted.rule, mutant.rule) != 0))
            continue;
        int error = mutants_measure(protocol, &mutant, &arguments->options, &measure, why, sizeof why);
        if (arguments->options.progress != NULL)
            fputs("\r\033[K", stderr);
        if (error != 0) {
            fprintf(stderr, "lockstep mutants: %s:%s: %s\n", mutant.owner, mutant.rule, why);
            return CLI_FAILED;
        }
        if (measure.campaigns == 0)
            break;
        print_row(arguments, protocol, &measure);
        arguments->missed += measure.needed && measure.found == 0 && measure.explored_steps == 0;
    }
    return CLI_OK;
}

static int finish(const struct arguments *arguments)
{
    if (interrupted)
        fputs("lockstep mutants: interrupted; the rows above are whole but for the last one\n", stderr);
    if (arguments->missed > 0)
        fprintf(stderr, "lockstep mutants: the laboratory did not notice that %u rules were missing\n",
                arguments->missed);
    return interrupted ? 128 + SIGINT : arguments->missed > 0 ? CLI_FAILED : CLI_OK;
}

static int mutants(int argc, char **argv)
{
    struct arguments arguments = {
        .options = {.campaigns = CAMPAIGNS, .seeds_max = SEEDS_MAX, .seed_first = 1, .jobs = 1, .stop = &interrupted,
                    .progress = isatty(STDERR_FILENO) ? stderr : NULL},
    };
    int count = subcommand_read(&cli_mutants, &arguments, argc, argv);
    if (count > 1)
        subcommand_refuse(&cli_mutants, "one protocol at a time, or all; unexpected argument '%s'", argv[2]);
    arguments.protocol = count == 1 ? subcommand_protocol(&cli_mutants, argc, argv) : NULL;
    const struct protocol *const one[] = {arguments.protocol, NULL};
    const struct protocol *const *wanted = arguments.protocol != NULL ? one : protocol_registry();
    check_rule(&arguments, wanted);
    struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    print_head(&arguments);
    for (const struct protocol *const *at = wanted; *at != NULL && !interrupted; at++) {
        int status = measure_rules(&arguments, *at);
        if (status != CLI_OK)
            return status;
    }
    return finish(&arguments);
}

#define AT(field) OPTION_AT(struct arguments, field)

static const struct option options[] = {
    {"rule", 0, OPTION_TEXT, "NAME", AT(rule), 1, .help = "switch off only this rule"},
    {"campaigns", 0, OPTION_NUMBER, "N", AT(options.campaigns), 1, MUTANTS_CAMPAIGNS_MAX,
     .help = "how many campaigns to run for each rule"},
    {"seeds", 0, OPTION_NUMBER, "N", AT(options.seeds_max), 1, 1000000, .help = "the most seeds of one campaign"},
    {"first", 0, OPTION_NUMBER, "S", AT(options.seed_first), 0, UINT64_MAX / 2,
     .help = "the first seed of the first campaign; each further campaign begins a million later"},
    {"nodes", 0, OPTION_NUMBER, "N", AT(options.node_count), 1, 64,
     .help = "how many nodes there are (default: 5, or 4 where 3k+1 are needed; for protocols with rounds, the fewest "
             "that tolerate a failure)"},
    {"jobs", 0, OPTION_NUMBER, "N", AT(options.jobs), 1, 256, .help = "how many processes share the seeds"},
    {"markdown", 0, OPTION_ON, NULL, AT(markdown), .help = "print the table in Markdown, as in the manual"},
    {0}};

const struct subcommand cli_mutants = {
    "mutants",
    NULL,
    mutants,
    .argument = "[PROTOCOL]",
    .options = options,
    .about =
        "Switches off one rule after the other (`lockstep sim PROTOCOL --break help` lists them) and runs campaigns\n"
        "until a violation is found. Prints for each rule how many seeds that took: the median of several campaigns,\n"
        "the least and the most. All rules take some minutes. What a campaign does not find under a protocol that\n"
        "agrees in rounds is explored (`lockstep explore`). The exit status is 1 when a rule was not found."};
