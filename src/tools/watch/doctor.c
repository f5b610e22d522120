/* lockstep doctor: what is wrong with a running cluster, and what to do. */
#include <unistd.h>

#include "base/time.h"
#include "tools/cli.h"
#include "tools/watch/clock_rows.h"
#include "tools/watch/findings.h"
#include "tools/watch/terminal.h"
#include "host/real/clock.h"

struct wish {
    struct terminal_wish target;
    int64_t wait_ns;
};

static void print_remedy(const json_t *remedy)
{
    printf("    %s:\n", figure_text(remedy, .when));
    FOR_EACH (step, figure_list(remedy, .steps)) {
        fputs("      $ ", stdout);
        terminal_styled(stdout, "1", figure_text(step, .command));
        if (figure_holds(step, .node))
            printf("    # on node %u", figure_id(step, .node));
        putchar('\n');
    }
}

static void print_advice(const json_t *findings)
{
    json_t *variables = json_object(), *meaning;
    const char *name;
    FOR_EACH (finding, findings) {
        terminal_finding(stdout, finding);
        printf("    %s\n", figure_text(finding, .advice));
        FOR_EACH (remedy, figure_list(finding, .remedies))
            print_remedy(remedy);
        putchar('\n');
        json_object_update(variables, figure_at(finding, .variables));
    }
    json_object_foreach (variables, name, meaning)
        printf("$%s is %s.\n", name, json_string_value(meaning));
    if (findings_count_faults(findings) > 0)
        puts("Mend the first finding, and then run doctor again. Keep changed settings for the node's next start.\n"
             "The manual explains each finding in docs/operating/runbook.md.\n");
    json_decref(variables);
}

static void print_summary(const json_t *nodes, const json_t *findings)
{
    size_t examined = 0, count = findings_count_faults(findings);
    FOR_EACH (node, nodes) {
        examined += survey_answered(node);
        if (survey_answered(node) && !figure_holds(node, .reads_tried))
            printf("no reads were tried at node %u: the user lacks +lockstep|probe\n", figure_id(node, .node));
    }
    clock_summary_print(stdout, nodes);
    printf("examined groups, disks, network, clocks and settings of %zu of %zu nodes: ", examined,
           json_array_size(nodes));
    if (count == 0)
        puts("nothing is wrong");
    else
        printf("%zu finding%s\n", count, count == 1 ? "" : "s");
}

static void print_findings(const json_t *nodes, const json_t *findings, bool json)
{
    if (json) {
        json_dumpf(findings, stdout, JSON_INDENT(2));
        putchar('\n');
    } else {
        print_advice(findings);
        print_summary(nodes, findings);
    }
}

static int doctor(int argc, char **argv)
{
    struct wish wish = {0};
    subcommand_read(&cli_doctor, &wish, argc, argv);
    int64_t until_ns = clock_monotone_ns() + wish.wait_ns;
    for (size_t told = 0;; usleep(TERMINAL_AGAIN_US)) {
        json_t *nodes = terminal_survey("doctor", until_ns);
        if (nodes == NULL)
            return CLI_FAILED;
        json_t *findings = findings_of(nodes);
        size_t count = findings_count_faults(findings);
        bool last = count == 0 || clock_monotone_ns() >= until_ns;
        if (last)
            print_findings(nodes, findings, wish.target.json);
        else if (count != told)
            fprintf(stderr, "lockstep doctor: waiting: %s\n", figure_text(json_array_get(findings, 0), .what));
        told = count;
        json_decref(findings);
        json_decref(nodes);
        if (last)
            return count == 0 ? CLI_OK : CLI_FAILED;
    }
}

static const struct option options[] = {
    TERMINAL_OPTIONS,
    {"wait", 0, OPTION_SECONDS, "TIME", OPTION_AT(struct wish, wait_ns), 0, 86400 * NS_PER_S,
     .help = "keep examining the cluster until nothing is wrong, for at most this long"},
    {0}};

const struct subcommand cli_doctor = {
    "doctor", "say what is wrong with a running cluster, and what to do", doctor, .options = options,
    .about =
        "Examines every node, and tries a read in every group that is not idle. It names causes rather than their\n"
        "symptoms, the most urgent first, each with the commands that mend it. It changes nothing. The exit status\n"
        "is 0 if nothing is wrong, else 1. A hint, which says how the cluster could be better, does not change it."};
